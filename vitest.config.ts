import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";

const source = (path: string): string => fileURLToPath(new URL(`src/${path}`, import.meta.url));

/** Small files with tests of half a minute and more. */
const LONG = /(paths\/paths|self-test\/oracle|models\/zab|ensembles\/(failover|migration|observer-master))\.test\.ts$/;
/** Unit tests, most of which take less than a second. They come last, so that both workers finish at the same time. */
const SHORT = /\/(src|spec)\//;

/**
 * Without the durations of an earlier run, Vitest starts with the largest files: small ones with long tests would run
 * last, alone.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => (LONG.test(moduleId) ? 0 : SHORT.test(moduleId) ? 2 : 1);
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}

export default defineConfig({
  // As users of the package write them; the code in docs/guide does.
  resolve: {
    alias: [
      { find: /^zoetrope$/, replacement: source("client/index.ts") },
      { find: /^zoetrope\/recipes$/, replacement: source("client/recipes/index.ts") },
      { find: /^zoetrope\/compat\/(.*)$/, replacement: source("client/compat/$1.ts") },
      { find: /^zoetrope\/testing$/, replacement: source("testing/index.ts") },
    ],
  },
  test: {
    exclude: ["node_modules/**", "build/**", "dist/**", "data/**", "runs/**"],
    // A worker runs many files, and loads the modules that they share only once.
    isolate: false,
    // Servers under test are real processes: two workers keep a two-core machine from starving their heartbeats.
    maxWorkers: 2,
    sequence: { sequencer: LongestFirst },
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // The default of one second is too short for a browser or a server on a busy machine.
    expect: { poll: { timeout: 20_000 } },
  },
});
