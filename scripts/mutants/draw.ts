/**
 * Draws mechanical mutants for `npm run check -- mutants --draw`. Stryker's instrumenter lists all
 * small mechanical changes of `spec` and `src/server`. This file takes a random sample of those
 * that compile.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Instrumenter } from "@stryker-mutator/instrumenter";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { CheckoutCopy } from "../../harness/checkout-copy.ts";
import { Random } from "../../src/testing/random.ts";
import { mutatedSources, type SourceMutant } from "./catalog.ts";

/** All sources of the server and of its specification, with the invariants and the proof. */
const MUTATED = /^(spec|src\/server)\/(?!.*fixtures\/).*(?<!\.test)\.ts$/;

/** A mutant as Stryker describes it. Its lines and columns count from 0. */
type StrykerMutant = Awaited<ReturnType<typeof instrument>>["mutants"][number];

/** Returns a sample of `size` mutants that compile, and the number of all mutants. */
export async function drawMutants(seed: number, size: number) {
  const tracked = (await execa("git", ["ls-files"], { cwd: inCheckout("."), lines: true })).stdout;
  const sources = tracked
    .filter((name) => MUTATED.test(name))
    .map((name) => ({
      name,
      content: readFileSync(inCheckout(name), "utf8"),
      mutate: true as const,
    }));
  const all = (await instrument(sources)).mutants;

  const copy = new CheckoutCopy(tracked).directory;
  if ((await filesWithErrors([], copy)).length > 0) throw new Error("The sources do not compile.");

  // More than half of all mutants compile, so twice the size is enough.
  const candidates = new Random(seed).shuffled(all).slice(0, 2 * size + 10);
  const accepted: StrykerMutant[] = [];
  let untried = candidates;
  while (untried.length > 0) {
    console.error(`Compiling: ${untried.length} of ${candidates.length} candidates are left.`);

    // One run of the compiler tries one mutant in each file.
    const batch = [...new Map(untried.map((mutant) => [mutant.fileName, mutant])).values()];
    accepted.push(...(await compiling(batch, copy)));
    untried = untried.filter((mutant) => !batch.includes(mutant));
  }
  const drawn = candidates.filter((mutant) => accepted.includes(mutant)).slice(0, size);
  return { sample: drawn.map(asSourceMutant), population: all.length };
}

/** Describes the change as the catalog does: by a piece of text that occurs only once. */
function asSourceMutant(mutant: StrykerMutant): SourceMutant {
  const { fileName: file, location } = mutant;
  const code = readFileSync(inCheckout(file), "utf8");
  const from = offsetOf(code, location.start);
  const to = offsetOf(code, location.end);

  // The piece grows by whole lines on both sides. At the latest, the whole file is unique.
  let start = from;
  let end = to;
  while (code.indexOf(code.slice(start, end)) !== code.lastIndexOf(code.slice(start, end))) {
    start = Math.max(0, code.lastIndexOf("\n", start - 1));
    const lineEnd = code.indexOf("\n", end + 1);
    end = lineEnd === -1 ? code.length : lineEnd;
  }

  const short = (text: string) => text.replaceAll(/\s+/g, " ").slice(0, 60);
  const change = `\`${short(code.slice(from, to))}\` → \`${short(mutant.replacement)}\``;
  return {
    name: `${file}:${location.start.line + 1} ${change}`,
    file,
    before: code.slice(start, end),
    after: code.slice(start, from) + replacementOf(mutant) + code.slice(to, end),
  };
}

/** Stryker replaces nodes of the syntax tree, so an expression may need parentheses. */
function replacementOf({ replacement }: StrykerMutant): string {
  return /^(\{\}$|case |default:)/.test(replacement) ? replacement : `(${replacement})`;
}

/**
 * Returns the mutants that the compiler accepts. Each mutant of the batch is in a different file,
 * and is blamed for the errors in that file.
 */
async function compiling(
  batch: readonly StrykerMutant[],
  copy: string,
): Promise<readonly StrykerMutant[]> {
  const wrong = batch.length === 0 ? [] : await filesWithErrors(batch, copy);
  const rest = batch.filter(({ fileName }) => !wrong.includes(fileName));
  if (wrong.every((file) => batch.some(({ fileName }) => fileName === file))) return rest;

  // There are errors in files without a mutant. Smaller batches show which mutant causes them.
  if (rest.length < batch.length) return compiling(rest, copy);
  if (batch.length === 1) return [];
  const half = batch.length >> 1;
  return [
    ...(await compiling(batch.slice(0, half), copy)),
    ...(await compiling(batch.slice(half), copy)),
  ];
}

/**
 * Plants the batch in the copy, runs the compiler, restores the files, and lists those it blames.
 */
async function filesWithErrors(batch: readonly StrykerMutant[], copy: string): Promise<string[]> {
  for (const mutant of batch) {
    for (const [file, source] of mutatedSources(asSourceMutant(mutant))) {
      writeFileSync(join(copy, file), source);
    }
  }

  // Only types count: that a name has become unused says nothing about the behaviour.
  const options = ["--noUnusedLocals", "false", "--noUnusedParameters", "false"];
  const { stdout } = await execa("tsc", ["-p", "src", ...options], {
    cwd: copy,
    preferLocal: true,
    reject: false,
  });
  for (const { fileName } of batch) cpSync(inCheckout(fileName), join(copy, fileName));

  const files = stdout.match(/^\S+(?=\(\d+,\d+\): error)/gm) ?? [];
  // A syntax error hides all type errors, so the other mutants must be compiled again.
  const rest = batch.filter(({ fileName }) => !files.some((file) => file === fileName));
  return /error TS1\d{3}:/.test(stdout) && rest.length < batch.length
    ? [...files, ...(await filesWithErrors(rest, copy))]
    : files;
}

/** The index of a position in the text. */
function offsetOf(code: string, { line, column }: StrykerMutant["location"]["start"]): number {
  const linesBefore = code.split("\n", line);
  return [...linesBefore, ""].join("\n").length + column;
}

function instrument(files: Parameters<Instrumenter["instrument"]>[0]) {
  type StrykerLogger = ConstructorParameters<typeof Instrumenter>[0];
  const silentLogger = new Proxy({}, { get: () => () => false }) as StrykerLogger;

  return new Instrumenter(silentLogger).instrument(files, {
    plugins: null,
    legacyDecorators: false,
    excludedMutations: [],
    ignorers: [],
  });
}
