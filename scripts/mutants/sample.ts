/**
 * Draws mutants with Stryker's instrumenter, and builds a copy of the checkout in which each has a
 * switch.
 */
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { Instrumenter } from "@stryker-mutator/instrumenter";
import * as S from "effect/Schema";
import { execa } from "execa";
import { Random } from "../../src/testing/random.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { compiled } from "./checkout-copy.ts";

const MUTATED =
  /^(spec|src\/server\/(replication|requests|sessions|persistence))\/.*(?<!\.test)\.ts$/;
/** These parts of `spec` belong to the checks, and no server runs them. */
const OF_THE_CHECKS = /^spec\/(invariants\/|models\/|proof\/|charts\.ts|event-sources\.ts)/;

export const Mutant = S.Struct({
  id: S.String,
  file: S.String,
  line: S.Int,
  original: S.String,
  replacement: S.String,
});
export type Mutant = typeof Mutant.Type;

type Drawn = Awaited<ReturnType<typeof instrument>>["mutants"][number];

/** Returns a sample of the mutants that compile, and the number of all mutants. */
export async function buildSample(seed: number, size: number, copy: string) {
  const tracked = (await execa("git", ["ls-files"], { cwd: inCheckout("."), lines: true })).stdout;
  const sources = tracked
    .filter((name) => MUTATED.test(name) && !OF_THE_CHECKS.test(name))
    .map((name) => ({
      name,
      content: readFileSync(inCheckout(name), "utf8"),
      mutate: true as const,
    }));
  const all = (await instrument(sources)).mutants;
  for (const name of tracked) cpSync(inCheckout(name), join(copy, name));
  symlinkSync(inCheckout("node_modules"), join(copy, "node_modules"));
  if ((await filesWithErrors([], copy)).length > 0) throw new Error("The sources do not compile.");
  // More than half of all mutants compile.
  const candidates = new Random(seed).shuffled(all).slice(0, 2 * size + 10);
  const accepted: Drawn[] = [];
  for (let rest = candidates; rest.length > 0; ) {
    const batch = [...new Map(rest.map((it) => [it.fileName, it])).values()];
    accepted.push(...(await compiling(batch, copy)));
    rest = rest.filter((it) => !batch.includes(it));
  }
  const drawn = candidates.filter((it) => accepted.includes(it)).slice(0, size);
  // Only the places of the sample are instrumented, so that the checks keep their speed.
  const { files, mutants } = await instrument(
    sources
      .map((file) => ({
        ...file,
        mutate: drawn.filter((it) => it.fileName === file.name).map((it) => it.location),
      }))
      .filter(({ mutate }) => mutate.length > 0),
  );
  cpSync(inCheckout("build"), join(copy, "build"), { recursive: true });
  for (const { name, content } of files) {
    const source = withSwitches(name, content);
    writeFileSync(join(copy, name), source);
    writeFileSync(join(copy, "build", name.replace(/ts$/, "js")), compiled(name, source));
  }

  const keyOf = ({ fileName, location, replacement }: Drawn) =>
    JSON.stringify([fileName, location, replacement]);
  const ids = new Map(mutants.map((mutant) => [keyOf(mutant), mutant.id]));
  const sample = drawn.map((mutant): Mutant => {
    const { fileName: file, location, replacement } = mutant;
    const lines = sources.find(({ name }) => name === file)!.content.split("\n");
    const { start, end } = location;
    const original = lines[start.line]!.slice(
      start.column,
      start.line === end.line ? end.column : undefined,
    );
    return { id: ids.get(keyOf(mutant))!, file, line: start.line + 1, original, replacement };
  });
  return { sample, population: all.length };
}

/**
 * The mutants that the compiler accepts. Each is in another file, and is blamed for the errors
 * there.
 */
async function compiling(batch: readonly Drawn[], copy: string): Promise<readonly Drawn[]> {
  const wrong = batch.length === 0 ? [] : await filesWithErrors(batch, copy);
  const rest = batch.filter(({ fileName }) => !wrong.includes(fileName));
  if (wrong.every((file) => batch.some(({ fileName }) => fileName === file))) return rest;
  if (rest.length < batch.length) return compiling(rest, copy);
  if (batch.length === 1) return [];
  const half = batch.length >> 1;
  return [
    ...(await compiling(batch.slice(0, half), copy)),
    ...(await compiling(batch.slice(half), copy)),
  ];
}

async function filesWithErrors(batch: readonly Drawn[], copy: string): Promise<string[]> {
  for (const { fileName, location, replacement } of batch) {
    const code = readFileSync(inCheckout(fileName), "utf8");
    const [from, to] = [location.start, location.end].map(
      ({ line, column }) => [...code.split("\n", line), ""].join("\n").length + column,
    );
    // Stryker replaces nodes of the syntax tree, so an expression may need parentheses.
    const text = /^(\{\}$|case |default:)/.test(replacement) ? replacement : `(${replacement})`;
    writeFileSync(join(copy, fileName), code.slice(0, from) + text + code.slice(to));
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
  // An error of the syntax hides all errors of types.
  const rest = batch.filter(({ fileName }) => !files.some((file) => file === fileName));
  return /error TS1\d{3}:/.test(stdout) && rest.length < batch.length
    ? [...files, ...(await filesWithErrors(rest, copy))]
    : files;
}

/** Stryker's own switch holds one mutant at a time. */
function withSwitches(file: string, code: string): string {
  const switches = relative(dirname(file), "scripts/mutants/switches.ts");
  return (
    `import { isActive as isActive$ } from "${switches}";\n` +
    `${code.replaceAll(/stryMutAct_\w+\("/g, 'isActive$$("').replaceAll(/stryCov_\w+\("[^)]*\)/g, "void 0")}`
  );
}

function instrument(files: Parameters<Instrumenter["instrument"]>[0]) {
  const silent = new Proxy({}, { get: () => () => false }) as ConstructorParameters<
    typeof Instrumenter
  >[0];
  return new Instrumenter(silent).instrument(files, {
    plugins: null,
    excludedMutations: [],
    ignorers: [],
  });
}
