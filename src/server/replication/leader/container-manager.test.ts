import { expect, test } from "vitest";
import { createBody, Txns } from "../../../../harness/fixtures/tree-txns.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { Database } from "../../tree/database.ts";
import { ContainerManager, type ContainerRules } from "./container-manager.ts";

/** So many nodes have expired; the removals are not applied. */
function managerOf(nodes: number, length: number, rules: Partial<ContainerRules>) {
  const database = new Database({ extendedTypes: true });
  const txns = new Txns();

  for (let i = 0; i < nodes; i++) {
    const { ephemeral: _, ...fields } = createBody(`/${String(i).padEnd(length, "x")}`);
    database.apply(txns.of({ ...fields, type: OpCode.createTTL, ttl: 1 }));
  }

  const all = {
    containerCheckIntervalMs: 60_000,
    containersPerMinute: 10_000,
    unusedContainerMs: 0,
    ...rules,
  };
  const manager = new ContainerManager(database, all);
  return { manager, count: () => manager.removable(Number.MAX_SAFE_INTEGER).length };
}

test.each([
  { nodes: 5, length: 1, allowed: 10_000, counts: [5, 0] },
  { nodes: 5, length: 1, allowed: 3, counts: [3, 0] },
  { nodes: 1500, length: 1, allowed: 1200, counts: [1000, 200] },
  { nodes: 4, length: 600_000, allowed: 10_000, counts: [2, 2] },
])(
  "two ticks remove $counts of $nodes nodes with names of length $length",
  ({ nodes, length, allowed, counts }) => {
    const { manager, count } = managerOf(nodes, length, { containersPerMinute: allowed });
    expect(count()).toBe(0);
    manager.beginCheck();
    const removedPerTick = [count(), count()];
    expect(removedPerTick).toEqual(counts);
  },
);

test("maxPerMinute holds if the checks are more frequent", () => {
  const { manager, count } = managerOf(100, 1, {
    containersPerMinute: 15,
    containerCheckIntervalMs: 1000,
  });
  let removed = 0;
  for (let second = 0; second < 60; second++) {
    manager.beginCheck();
    removed += count();
  }
  expect(removed).toBe(15);
});
