/** Draws mutants with Stryker's instrumenter, and builds a copy of the checkout in which each has a switch. */
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { Instrumenter } from "@stryker-mutator/instrumenter";
import * as S from "effect/Schema";
import { execa } from "execa";
import { Random } from "../../src/testing/random.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const MUTATED = /^(spec|src\/server\/(replication|requests|sessions|persistence))\/.*(?<!\.test)\.ts$/;
/** These parts of `spec` belong to the checks, and no server runs them. */
const OF_THE_CHECKS = /^spec\/(invariants\/|models\/|charts\.ts|event-sources\.ts)/;

export const Mutant = S.Struct({
  id: S.String,
  file: S.String,
  line: S.Int,
  /** Offsets of the original in its file. */
  from: S.Int,
  to: S.Int,
  original: S.String,
  replacement: S.String,
});
export type Mutant = typeof Mutant.Type;

/** Returns the sample, and the number of all mutants. */
export async function buildSample(seed: number, size: number, copy: string, plainCopy: string) {
  const tracked = (await execa("git", ["ls-files"], { cwd: inCheckout("."), lines: true })).stdout;
  const sources = tracked
    .filter((name) => MUTATED.test(name) && !OF_THE_CHECKS.test(name))
    .map((name) => ({ name, content: readFileSync(inCheckout(name), "utf8"), mutate: true as const }));
  const all = (await instrument(sources)).mutants;
  const drawn = new Random(seed).shuffled(all).slice(0, size);
  // Only the places of the sample are instrumented, so that the checks keep their speed.
  const { files, mutants } = await instrument(
    sources
      .map((file) => ({ ...file, mutate: drawn.filter((it) => it.fileName === file.name).map((it) => it.location) }))
      .filter(({ mutate }) => mutate.length > 0),
  );
  for (const folder of [copy, plainCopy]) {
    for (const name of tracked) cpSync(inCheckout(name), join(folder, name));
    symlinkSync(inCheckout("node_modules"), join(folder, "node_modules"));
  }
  for (const { name, content } of files) writeFileSync(join(copy, name), withSwitches(name, content));
  await execa(process.execPath, ["bin/build.js"], { cwd: copy });

  const keyOf = ({ fileName, location, replacement }: (typeof all)[number]) =>
    JSON.stringify([fileName, location, replacement]);
  const ids = new Map(mutants.map((mutant) => [keyOf(mutant), mutant.id]));
  const sample = drawn.map((mutant): Mutant => {
    const { fileName: file, location, replacement } = mutant;
    const lines = sources.find(({ name }) => name === file)!.content.split("\n");
    const { start, end } = location;
    const original = lines[start.line]!.slice(start.column, start.line === end.line ? end.column : undefined);
    const [from, to] = [start, end].map(({ line, column }) => [...lines.slice(0, line), ""].join("\n").length + column);
    return { id: ids.get(keyOf(mutant))!, file, line: start.line + 1, from: from!, to: to!, original, replacement };
  });
  return { sample, population: all.length };
}

/** Whether the compiler accepts the mutant. Only one call may use the copy at a time. */
export async function compiles({ file, from, to, replacement }: Mutant, plainCopy: string): Promise<boolean> {
  const path = join(plainCopy, file);
  const code = readFileSync(path, "utf8");
  // Stryker replaces nodes of the syntax tree, so an expression may need parentheses.
  const text = /^(\{\}$|case |default:)/.test(replacement) ? replacement : `(${replacement})`;
  writeFileSync(path, code.slice(0, from) + text + code.slice(to));
  // Only types count: that a name has become unused says nothing about the behaviour.
  const options = ["--incremental", "--noUnusedLocals", "false", "--noUnusedParameters", "false"];
  const { failed } = await execa("tsc", ["-p", "src", ...options], {
    cwd: plainCopy,
    preferLocal: true,
    reject: false,
  });
  writeFileSync(path, code);
  return !failed;
}

/** Stryker's own switch holds one mutant at a time. */
function withSwitches(file: string, code: string): string {
  const switches = relative(dirname(file), "scripts/mutation/switches.ts");
  return `import { isActive as isActive$ } from "${switches}";\n${code.replaceAll(/stryMutAct_\w+\("/g, 'isActive$$("').replaceAll(/stryCov_\w+\("[^)]*\)/g, "void 0")}`;
}

function instrument(files: Parameters<Instrumenter["instrument"]>[0]) {
  const silent = new Proxy({}, { get: () => () => false }) as ConstructorParameters<typeof Instrumenter>[0];
  return new Instrumenter(silent).instrument(files, { plugins: null, excludedMutations: [], ignorers: [] });
}
