import { expect, test } from "vitest";
import { NEMESES } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { FEATURES, type Schedule, scheduleOf } from "./schedule.ts";
import { simulate } from "./simulate.ts";

const CALM: Schedule = {
  ...{ strikes: [], lasting: null, workloads: ["register"], features: [], faultMs: 1500, voters: 3, observers: 0 },
  ...{ load: 0.2, tickTimeMs: 200, syncLimitTicks: 5, sessionMs: 3000, networkMs: 1, diskMs: 1 },
  ...{ restores: false, checksTraces: true, seed: 1 },
};

test("the same seed gives the same run", async () => {
  const told = async () => {
    const lines: string[] = [];
    return [await simulate(scheduleOf(11), { tell: (line) => lines.push(line) }), lines];
  };
  expect(await told()).toEqual(await told());
});

test.each(NEMESES.map(({ name }) => name))("the nemesis %s strikes simulated servers", async (nemesis) => {
  const strikes = [1, 2].map((seed) => ({ atMs: 300 * seed, nemesis, holdMs: 200, seed }));
  const { failures, counts } = await simulate({ ...CALM, voters: 5, strikes });
  expect(failures).toEqual([]);
  expect(counts.faults).toBeGreaterThan(0);
});

test.each(WORKLOADS.map(({ name }) => name))("the workload %s runs through a change of the leader", async (name) => {
  const strikes = [{ atMs: 700, nemesis: "kill-leader", holdMs: 200, seed: 1 }];
  const [calm, loaded] = [
    await simulate({ ...CALM, workloads: [] }),
    await simulate({ ...CALM, load: 1, workloads: [name], strikes }),
  ];
  expect(loaded.failures).toEqual([]);
  expect(loaded.counts.leaderChanges).toBe(calm.counts.leaderChanges + 1);
  expect(loaded.counts.operations).toBeGreaterThan(calm.counts.operations + 50);
});

test("an aimed strike hits a server in the state that it waits for", async () => {
  const state = "peer: leading.synchronization";
  const when = { state, afterMs: 0, target: "that server" } as const;
  const strikes = [
    { atMs: 0, nemesis: "power-one", holdMs: 50, seed: 1, when },
    { atMs: 500, nemesis: "kill-leader", holdMs: 200, seed: 1 },
  ];
  expect((await simulate({ ...CALM, strikes })).pairs).toContain(`${state} × power-one`);
});

test("a few hundred seeds have every workload, nemesis and feature", () => {
  const schedules = Array.from({ length: 300 }, (_, seed) => scheduleOf(seed));
  const drawn = schedules.flatMap(({ workloads, features, strikes }) => [
    ...workloads,
    ...features,
    ...strikes.map(({ nemesis }) => nemesis),
  ]);
  const all = [...[...WORKLOADS, ...NEMESES].map(({ name }) => name), ...Object.keys(FEATURES)];
  expect(all.filter((name) => !drawn.includes(name))).toEqual([]);
});
