import { afterAll, beforeAll, expect, test } from "vitest";
import type { Ensemble } from "../../../linearizability/cluster/ensemble.ts";
import { inCheckout } from "../../../src/testing/support/checkout.ts";
import { startSystem, stopSystem, zoetrope } from "../../systems/system.ts";
import type { WorkKind } from "../requests.ts";
import type { JobContext, Moment } from "./job.ts";
import { manySessions } from "./sessions.ts";
import { load, prepare } from "./steady.ts";
import { distinctWatches, fanOut } from "./watching.ts";

const CHECKOUT = inCheckout(".");

/** A short run of every kind of load against a real server, so that the bench does not break unnoticed. */
let ensemble: Ensemble;
const moments: Moment[] = [];
const context: JobContext = {
  moment: async (moment) => void moments.push(moment),
  fail: (error) => {
    throw error;
  },
};

beforeAll(async () => {
  ensemble = await startSystem(zoetrope(CHECKOUT, { probe: false }), { servers: 1 });
});

afterAll(() => stopSystem(ensemble));

const KINDS: readonly WorkKind[] = ["mix", "exists", "children", "ephemerals", "sequential", "multi", "sync-read"];

test.each(KINDS)("%s: requests are answered without an error", async (kind) => {
  const { ports, pids } = ensemble;
  const work = { kind, readPercent: 50, valueBytes: 100, nodes: 50 };
  await prepare({ kind: "prepare", ports, work }, context);
  // On a busy machine, a shorter window might end without an answer: a list of 10,000 children has 100 KB, and a write
  // waits for the disk.
  const windowMs = kind === "children" ? 1500 : 750;
  const shape = { sessions: 3, outstanding: 4, ratePerSecond: null, warmUpMs: 20, windowMs };
  const outcome = await load({ kind: "load", ports, pids, work, ...shape }, context);
  expect(outcome.errors).toBe(0);
  expect(outcome.operations).toBeGreaterThan(0);
  expect(outcome.serverMemory[0]).toBeGreaterThan(2 ** 20);
});

test("a load with a fixed rate sends the requested number of requests and reports overload", async () => {
  const { ports, pids } = ensemble;
  const work = { kind: "mix", readPercent: 90, valueBytes: 100, nodes: 50 } as const;
  const shape = { sessions: 5, outstanding: 1, ratePerSecond: 500, warmUpMs: 100, windowMs: 1000 };
  const outcome = await load({ kind: "load", ports, pids, work, ...shape }, context);
  expect(outcome.dropped).toBe(0);
  expect(outcome.operations / outcome.seconds).toBeGreaterThan(100);
  expect(outcome.operations / outcome.seconds).toBeLessThan(750);
});

test("every watcher of a znode is notified of each write", async () => {
  const outcome = await fanOut({ kind: "fan-out", ports: ensemble.ports, watchers: 40, rounds: 3 }, context);
  expect(outcome.latency.count).toBe(120);
});

test("the watcher of each znode is notified", async () => {
  const job = { kind: "distinct-watches", ports: ensemble.ports, sessions: 7, watches: 300 } as const;
  const outcome = await distinctWatches(job, context);
  expect(outcome.fired).toBe(300);
});

test("sessions are opened, kept and closed, and each step is reported", async () => {
  moments.length = 0;
  const job = { kind: "sessions", ports: ensemble.ports, count: 60, atOnce: 20, holdMs: 50 } as const;
  const outcome = await manySessions(job, context);
  expect(outcome.latency.count).toBe(60);
  expect(moments).toEqual(["opens", "closes"]);
});
