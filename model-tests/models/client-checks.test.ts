import { expect, test, vi } from "vitest";
import { explore } from "../checker/explorer.ts";
import { verdictOf } from "../checker/report.ts";
import { runMutant } from "../checker/run-mutants.ts";
import { CLIENT_MUTANTS } from "../mutants/client-mutants.ts";
import { CLIENT_CHECKS } from "./client-checks.ts";

// Runs production code thousands of times, possibly on a busy machine.
vi.setConfig({ testTimeout: 120_000 });

const SHORT = ["replay/short", "counter", "sync"];

test.for(CLIENT_CHECKS.filter(({ name }) => SHORT.includes(name)))("$name holds", async ({ load }) => {
  expect(verdictOf(explore(await load()))).toBe("holds");
});

/** These take seconds each; `npm run check:mutants` runs all. */
const SLOW = [
  "M21 a multi's first operation already sets the zxid",
  "M23 a replayed create counts the child again",
  "M28 late writes of the old connection",
  "M30 relativeZxid is newer than what the client has seen",
  "the client does not send its last zxid",
];

test.for(CLIENT_MUTANTS.filter(({ name }) => !SLOW.includes(name)))(
  "$name is killed by $killer, on its shortest trace",
  async (mutant) => {
    expect(await runMutant(mutant)).toMatchObject({ killed: true });
  },
);
