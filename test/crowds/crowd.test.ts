import { expect, test } from "vitest";
import { range } from "./costs/cost.ts";
import {
  type Crowd,
  describeCrowd,
  drawCrowd,
  killsServer,
  MAX_WORK,
  MOMENTS,
  wakesClients,
} from "./crowd.ts";

const CROWDS = range(2000).map(drawCrowd);

/** The sum of the sizes of all requests of this kind that a crowd sends. */
function totalSize({ clients, operation }: Crowd, kind: string): number {
  if (operation.kind !== kind || !("count" in operation)) return 0;
  return clients * operation.count * (operation.size ?? 1);
}

test("a seed always gives the same crowd, and other seeds give other crowds", () => {
  expect(drawCrowd(7)).toEqual(CROWDS[7]);
  expect(new Set(CROWDS.map(describeCrowd)).size).toBeGreaterThan(1800);
});

test("every operation is drawn at every moment", () => {
  const operations = new Set(CROWDS.map(({ operation }) => operation.kind));
  const pairs = new Set(CROWDS.map(({ moment, operation }) => `${moment} ${operation.kind}`));

  expect(operations.size).toBe(10);
  expect(pairs.size).toBe(operations.size * Object.keys(MOMENTS).length);
});

test("the largest crowds have 10,000 clients", () => {
  expect(Math.max(...CROWDS.map(({ clients }) => clients))).toBe(10_000);
});

test.for([
  ["exists", MAX_WORK.reads],
  ["getData", MAX_WORK.readBytes],
  ["getChildren", MAX_WORK.listedChildren],
  ["setData", MAX_WORK.writtenBytes],
  ["create", MAX_WORK.nodes],
  ["multi", MAX_WORK.nodes],
] as const)("the work of %s reaches its limit, and never exceeds it", ([kind, limit]) => {
  expect(Math.max(...CROWDS.map((crowd) => totalSize(crowd, kind)))).toBe(limit);
});

test("the watches reach their limit, and never exceed it", () => {
  const totals = CROWDS.map(({ clients, watches }) => clients * (watches?.nodes ?? 0));

  expect(Math.max(...totals)).toBe(MAX_WORK.watches);
});

test("a crowd has what its moment and its operation need", () => {
  const impossible = CROWDS.filter(
    ({ moment, servers, watches, operation, ephemerals }) =>
      (killsServer(moment) && servers === 1) ||
      (wakesClients(moment) && watches === undefined) ||
      (operation.kind === "expire" && ephemerals === 0),
  );

  expect(impossible).toEqual([]);
});

test.for<[string, (crowd: Crowd) => unknown]>([
  ["long writes on a slow disk", (crowd) => crowd.syncMs && totalSize(crowd, "setData") > 2e7],
  ["readers beside the events of a multi", ({ moment, readers }) => moment === "multi" && readers],
  ["a watched writer in a failover", (it) => killsServer(it.moment) && it.background?.watchers],
  ["an observer with little CPU", ({ hasObserver, cpuShare }) => hasObserver && cpuShare],
])("crowds combine things: %s", ([, matches]) => {
  expect(CROWDS.filter(matches).length).toBeGreaterThan(10);
});
