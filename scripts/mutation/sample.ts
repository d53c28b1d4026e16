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
  original: S.String,
  replacement: S.String,
});
export type Mutant = typeof Mutant.Type;

/** Returns the sample, and the number of all mutants. */
export async function buildSample(seed: number, size: number, copy: string) {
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
  for (const name of tracked) cpSync(inCheckout(name), join(copy, name));
  for (const { name, content } of files) writeFileSync(join(copy, name), withSwitches(name, content));
  symlinkSync(inCheckout("node_modules"), join(copy, "node_modules"));
  await execa(process.execPath, ["bin/build.js"], { cwd: copy });

  const keyOf = ({ fileName, location, replacement }: (typeof all)[number]) =>
    JSON.stringify([fileName, location, replacement]);
  const ids = new Map(mutants.map((mutant) => [keyOf(mutant), mutant.id]));
  const sample = drawn.map((mutant): Mutant => {
    const { fileName: file, location, replacement } = mutant;
    const lines = sources.find(({ name }) => name === file)!.content.split("\n");
    const { start, end } = location;
    const original = lines[start.line]!.slice(start.column, start.line === end.line ? end.column : undefined);
    return { id: ids.get(keyOf(mutant))!, file, line: start.line + 1, original, replacement };
  });
  return { sample, population: all.length };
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
