import { expect, test } from "vitest";
import { planSync, planWithin } from "../../spec/ensemble/sync-plan.ts";
import { checkSyncPlans, type Planner } from "./sync-plans.ts";

test("the proof allows each of production's plans", () => {
  expect(checkSyncPlans().counterexample).toBeNull();
});

test.for<[string, Partial<Planner>, string]>([
  [
    "always a DIFF",
    { planSync: (after, { lastProcessed }) => ({ kind: "DIFF", after, upTo: lastProcessed }) },
    'sendDiff needs "the leader\'s log has g"',
  ],
  [
    "a DIFF from the log without a look at the log",
    { planWithin: (after, _, upTo) => ({ kind: "DIFF", after, upTo }) },
    'sendDiff needs "the leader\'s log has g"',
  ],
  [
    "a TRUNC whatever the learner has accepted",
    { planSync: (zxid, known) => planSync(zxid, { ...known, learnerAcceptedEpoch: undefined }) },
    'sendTrunc needs "s had accepted no epoch after that of its last txn"',
  ],
])("%s has a counterexample", ([, wrong, reason]) => {
  const { counterexample } = checkSyncPlans({ planSync, planWithin, ...wrong });
  expect(counterexample?.at(-1)).toContain(reason);
});
