import { expect, test } from "vitest";
import { type Case, noLosses } from "./case.ts";
import { MIB } from "./costs/cost.ts";
import { judge, type Observation } from "./verdict.ts";
import { noWaits } from "./waits.ts";

const CONTAINER = { kind: "container", bytes: 512 * MIB } as const;

const LOAD = { ...noLosses(), wasLate: false, wrongResults: [] };
const peaks = (...megabytes: number[]) =>
  megabytes.map((peak) => ({ startBytes: 100 * MIB, peakBytes: peak * MIB }));

const HARMLESS: Observation = {
  longestWaits: noWaits(),
  overdue: [],
  wasStarved: false,
  bystanders: noLosses(),
  load: LOAD,
  elections: 0,
  endedServers: [],
  unrecoveredServers: [],
  memory: peaks(100),
  logs: "",
};

const verdictOf = (changes: Partial<Observation>, rules: Partial<Case> = {}) =>
  judge({ memoryLimit: CONTAINER, ...rules }, { ...HARMLESS, ...changes });

test("a crowd may reach the limit of memory", () => {
  expect(verdictOf({ memory: peaks(512, 512, 512) })).toEqual({ result: "ok", harm: [] });
});

test.for<[string, Partial<Observation>]>([
  ["Server 2 has ended.", { endedServers: [2] }],
  ["The number of elections was 1 instead of 0.", { elections: 1 }],
  ["The bystanders lost sessions: 1.", { bystanders: { ...noLosses(), lostSessions: 1 } }],
  ["An event is missing.", { load: { ...LOAD, wrongResults: ["An event is missing."] } }],
  ["The load did not finish.", { load: null }],
  ["The crowd lost connections: 3.", { load: { ...LOAD, disconnections: 3 } }],
  ["The crowd got replies with the error NONODE: 4.", { load: { ...LOAD, errors: { [-101]: 4 } } }],
  ["A bystander's ping waited for more than 6667 ms.", { overdue: ["ping"] }],
  ["A server used 513 MB. The limit is 512 MB.", { memory: peaks(100, 513) }],
])("harm is reported: %s", ([sentence, changes]) => {
  expect(verdictOf(changes)).toEqual({ result: "FAIL", harm: [sentence] });
});

test("a killed leader explains one election, but not two", () => {
  expect(verdictOf({ elections: 1 }, { kills: "leader" }).result).toBe("ok");
  expect(verdictOf({ elections: 2 }, { kills: "leader" }).result).toBe("FAIL");
});

test("a crowd that did not ping in time leaves its own losses unjudged, but no other harm", () => {
  const load = { ...LOAD, lostSessions: 5, wasLate: true };

  expect(verdictOf({ load }).result).toBe("UNJUDGED");
  expect(verdictOf({ load, elections: 1 }).result).toBe("FAIL");
});

test("an overloaded machine may explain an election, but not a wrong result", () => {
  const load = { ...LOAD, wrongResults: ["An event is missing."] };

  expect(verdictOf({ wasStarved: true }).result).toBe("ok");
  expect(verdictOf({ wasStarved: true, elections: 1 }).result).toBe("UNJUDGED");
  expect(verdictOf({ wasStarved: true, elections: 1, load }).result).toBe("FAIL");
});

test("a known bug explains only the harm that it names, and need not show", () => {
  const knownBug = { what: "Returning is slow.", causes: ["crowd lost sessions"] } as const;
  const load = { ...LOAD, lostSessions: 5 };

  expect(verdictOf({ load }, { knownBug }).result).toBe("KNOWN");
  expect(verdictOf({ load, elections: 1 }, { knownBug }).result).toBe("FAIL");
  expect(verdictOf({}, { knownBug }).result).toBe("ok");
});

test("an oversized crowd may cost sessions, but no server, right answer or recovery", () => {
  const rules = { isOversized: true };
  const load = { ...LOAD, disconnections: 5, lostSessions: 1 };

  expect(verdictOf({ load, elections: 1 }, rules).result).toBe("OVERSIZED");
  expect(verdictOf({ load, endedServers: [1] }, rules).result).toBe("FAIL");
  expect(verdictOf({ load, unrecoveredServers: [1] }, rules).result).toBe("FAIL");
  expect(verdictOf({ load: { ...load, errors: { [-101]: 1 } } }, rules).result).toBe("FAIL");
});

test("the growth of all servers is added up", () => {
  const memoryLimit = { kind: "growth", bytes: 1024 * MIB } as const;

  expect(verdictOf({ memory: peaks(700, 700) }, { memoryLimit }).harm).toEqual([
    "The servers grew by 1200 MB. The limit is 1024 MB.",
  ]);
});
