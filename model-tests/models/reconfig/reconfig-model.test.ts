import { expect, test, vi } from "vitest";
import { edited } from "../../../model-tests/mutants/edited-build.ts";
import { explore } from "../../checker/explorer.ts";
import { verdictOf } from "../../checker/report.ts";
import { runMutant } from "../../checker/run-mutants.ts";
import { RECONFIG_MUTANTS, ROLE_DELETIONS } from "../../mutants/reconfig-mutants.ts";
import { MOVED, ONE_TO_TWO } from "./reconfig-checks.ts";
import { reconfigModel } from "./reconfig-model.ts";

vi.setConfig({ testTimeout: 120_000 });

test.for([
  ["a server gets a second one and is alone again", ONE_TO_TWO, "the configuration changes twice"],
  ["a server is replaced by another", MOVED, "the leader is removed"],
] as const)("%s, whoever dies meanwhile", ([, bounds, goal]) => {
  expect(verdictOf(explore(reconfigModel({ bounds, goals: [goal, "the new configuration elects"] })))).toBe("holds");
});

test("servers that are in the same configurations can change their names, which halves the search", () => {
  const membership = { voters: [1, 2], fresh: [3], requests: [[3]] };
  const bounds = { ...MOVED, crashes: 0, epochs: 3, servers: 3, serving: 0, membership };
  const [whole, reduced] = [false, true].map((symmetry) =>
    explore(reconfigModel({ bounds, goals: ["the configuration changes"], liveness: false }), { symmetry }),
  );
  expect([whole, reduced].map((report) => report && verdictOf(report))).toEqual(["holds", "holds"]);
  expect([whole?.distinct, reduced?.distinct]).toEqual([1882, 966]);
});

/** These take seconds; `npm run check:mutants` runs all. */
const SLOW = [
  "a synchronized server relies on the change at once",
  "a removed leader goes on proposing",
  "a second reconfig is not refused",
  ...ROLE_DELETIONS.map(({ name }) => name),
];

test.for(RECONFIG_MUTANTS.filter(({ name }) => !SLOW.includes(name)))(
  "$name: $killer, on its shortest trace",
  async (mutant) => {
    expect(await runMutant(mutant)).toMatchObject({ killed: true });
  },
);

test.for(ROLE_DELETIONS)("$name: the deleted code occurs exactly once in the build", (deletion) => {
  expect(() => edited(deletion)).not.toThrow();
});
