import { expect, test, vi } from "vitest";
import { explore } from "../../model-checker/explorer.ts";
import { verdictOf } from "../../model-checker/report.ts";
import { electionModel } from "./election-model.ts";
import { CALM, MIXED } from "./election-searches.ts";
import { type ElectionBounds, orderOf } from "./election-system.ts";

vi.setConfig({ testTimeout: 120_000 });

const ONE_ROUND: ElectionBounds = {
  ...CALM,
  rounds: 1,
  spareRounds: 0,
  timersOutlastMessages: true,
};

test("three servers elect a leader, whatever the order of messages", () => {
  const model = electionModel({
    name: "calm",
    bounds: { ...CALM, histories: MIXED, timersOutlastMessages: true },
  });
  const report = explore(model);
  expect(verdictOf(report)).toBe("holds");
  expect(report).toMatchObject({ distinct: 10_409, generated: 35_946, depth: 23 });
});

// The model tries only one representative of each order of histories. This test justifies it: other
// histories in the same order differ only in the servers' names.
test("histories in the same order give the same graph, and other orders give graphs of the same size", () => {
  const values = [0, 1].flatMap((epoch) => [0, 1].map((zxid) => [epoch, zxid] as const));
  const orders = new Set<string>();
  const sizes = new Set<string>();

  for (const one of values) {
    for (const two of values) {
      for (const three of values) {
        const bounds = { ...ONE_ROUND, histories: [[one], [two], [three]] };
        const { distinct, generated, depth } = explore(
          electionModel({ name: "one", bounds, liveness: false }),
        );
        orders.add(orderOf([one, two, three]));
        sizes.add(`${distinct} ${generated} ${depth}`);
      }
    }
  }

  expect(orders.size).toBe(6);
  expect([...sizes]).toHaveLength(1);
});
