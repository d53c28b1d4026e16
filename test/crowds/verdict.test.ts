import { expect, test } from "vitest";
import { type Limits, noLosses } from "./case.ts";
import { MIB } from "./costs/cost.ts";
import { findHarm, type Observation } from "./verdict.ts";
import { noWaits } from "./waits.ts";

const OF_CROWD: Limits = {
  waits: { read: 250, write: 250, ping: 250, connect: 250 },
  memory: { kind: "container", bytes: 512 * MIB },
  mayRefuseLoad: false,
};

const OF_COST: Limits = {
  waits: { read: 100, write: 100, ping: 100, connect: 250 },
  memory: { kind: "growth", bytes: 1024 * MIB },
  mayRefuseLoad: true,
};

const LOAD = { ...noLosses(), wasLate: false };
const peaks = (...megabytes: number[]) =>
  megabytes.map((peak) => ({ startBytes: 100 * MIB, peakBytes: peak * MIB }));

const HARMLESS: Observation = {
  longestWaits: noWaits(),
  unanswered: 0,
  bystanders: noLosses(),
  load: LOAD,
  elections: 0,
  endedServers: [],
  memory: peaks(100),
};

const harmOf = (changes: Partial<Observation>, limits = OF_CROWD): string[] =>
  findHarm({ limits }, { ...HARMLESS, ...changes });

test("a crowd may reach its limits", () => {
  const longestWaits = { read: 250, write: 250, ping: 250, connect: 250 };

  expect(harmOf({ longestWaits, memory: peaks(512, 512, 512) })).toEqual([]);
});

test.for<[string, Partial<Observation>]>([
  ["Server 2 has ended.", { endedServers: [2] }],
  ["The number of elections was 1 instead of 0.", { elections: 1 }],
  ["The bystanders lost sessions: 1.", { bystanders: { ...noLosses(), lostSessions: 1 } }],
  ["The bystanders had unanswered requests at the end: 2.", { unanswered: 2 }],
  ["The load did not finish.", { load: null }],
  ["The clients of the crowd lost connections: 3.", { load: { ...LOAD, disconnections: 3 } }],
  [
    "The clients of the crowd got replies with the error -101: 4.",
    { load: { ...LOAD, errors: { [-101]: 4 } } },
  ],
  [
    "A bystander's ping waited for 251 ms. The limit is 250 ms.",
    { longestWaits: { ...noWaits(), ping: 251 } },
  ],
  ["A server used 513 MB. The limit is 512 MB.", { memory: peaks(100, 513) }],
])("harm is reported: %s", ([sentence, changes]) => {
  expect(harmOf(changes)).toEqual([sentence]);
});

test("a killed leader explains one election, but not two", () => {
  const harmAfter = (elections: number) =>
    findHarm({ limits: OF_CROWD, kills: "leader" }, { ...HARMLESS, elections });

  expect(harmAfter(1)).toEqual([]);
  expect(harmAfter(2)).toEqual(["The number of elections was 2 instead of 1."]);
});

test("a crowd that did not ping in time cannot blame the server for its sessions", () => {
  expect(harmOf({ load: { ...LOAD, lostSessions: 5, wasLate: true } })).toEqual([]);
});

test("the sender of expensive requests may be disconnected", () => {
  expect(harmOf({ load: { ...LOAD, disconnections: 1 } }, OF_COST)).toEqual([]);
});

test("a budget below 250 ms applies to established sessions, but not to newcomers", () => {
  const longestWaits = { ...noWaits(), read: 101, connect: 250 };

  expect(harmOf({ longestWaits }, OF_COST)).toEqual([
    "A bystander's read waited for 101 ms. The limit is 100 ms.",
  ]);
});

test("the growth of all servers is added up", () => {
  expect(harmOf({ memory: peaks(700, 700) }, OF_COST)).toEqual([
    "The servers grew by 1200 MB. The limit is 1024 MB.",
  ]);
});
