import { expect, test } from "vitest";
import { type AnyStateMachine, createMachine } from "xstate";
import { ChartCoverage } from "../../../harness/chart-coverage.ts";
import { charts } from "../../../spec/charts.ts";
import { readJsonFile } from "../../../src/cli/json-files.ts";
import { STALE_COVERAGE } from "../../../src/web/viewer/chart-data.ts";
import { drawnChart } from "../chart-model.ts";
import { COVERAGE_FILE, CoverageData, coverageOf, fingerprintsOf } from "../coverage.ts";
import { place } from "../layout.ts";
import { SpecPlaces } from "../spec-places.ts";
import { detailSvg } from "../svg.tsx";
import { objectionsTo } from "./objections.ts";
import { unsentEventsOf } from "./unsent-events.ts";

const places = new SpecPlaces();

test.each(charts)(
  "the coverage of $machine.id is complete, or known to be stale",
  ({ machine }) => {
    const data = readJsonFile(CoverageData, COVERAGE_FILE);
    const measured = Object.keys(data.charts[machine.id] ?? {}).sort();
    const existing = [...new ChartCoverage(machine).taken.keys()].sort();

    if (!coverageOf(data, machine, places).isStale) expect(measured).toEqual(existing);
  },
);

test.each(charts)("a search or a simulated run sends each event of $machine.id", ({ machine }) => {
  expect(unsentEventsOf(machine, readJsonFile(CoverageData, COVERAGE_FILE))).toEqual([]);
});

const doorWith = (on: object): AnyStateMachine =>
  createMachine({ id: "door", initial: "shut", states: { shut: { on: { ...on } }, open: {} } });

const DOOR_DATA: CoverageData = {
  fingerprints: { door: fingerprintsOf(doorWith({ PUSH: "open" }), places) },
  charts: { door: { "shut PUSH#0": ["run"] } },
  unfired: {},
};

test.for([
  ["a new transition", { PUSH: "open", PULL: "open" }],
  ["a removed transition", {}],
  ["another target", { PUSH: "shut" }],
  ["a new guard", { PUSH: { target: "open", guard: "isUnlocked" } }],
  ["a new effect", { PUSH: { target: "open", actions: "bell.ring" } }],
] as const)("%s makes the coverage stale", ([, on]) => {
  expect(coverageOf(DOOR_DATA, doorWith(on), places).isStale).toBe(true);
});

test.for([
  ["the target's entry", { open: { entry: "bell.ring" } }],
  ["the source's exit", { shut: { exit: "bell.ring" } }],
  [
    "the entry of a state in the target",
    { open: { initial: "a", states: { a: { entry: "a.b" } } } },
  ],
  ["the kind of the target", { open: { type: "final" } }],
] as [string, { shut?: object; open?: object }][])("%s is part of a transition", ([, changed]) => {
  const states = { shut: { on: { PUSH: "open" }, ...changed.shut }, open: { ...changed.open } };
  const door = createMachine({ id: "door", initial: "shut", states });

  expect(coverageOf(DOOR_DATA, door, places).taken("shut PUSH#0")).toBeUndefined();
});

test("a new alternative inherits no coverage, and takes it from those that are tried later", () => {
  const door = doorWith({ PUSH: [{ guard: "isUnlocked", target: "open" }, "open"] });
  const { taken } = coverageOf(DOOR_DATA, door, places);

  expect(taken("shut PUSH#0")).toBeUndefined();
  expect(taken("shut PUSH#1")).toBeUndefined();
});

test("new code in a guard takes the coverage from exactly the transitions that it decides", () => {
  const { machine } = charts.find((it) => it.machine.id === "peer")!;
  const before = fingerprintsOf(machine, places);
  const after = fingerprintsOf(machine, {
    codeOf: (chart, kind, name) =>
      name === "epochEqualsAccepted" ? "true" : places.codeOf(chart, kind, name),
  });

  expect(Object.keys(before).filter((key) => before[key] !== after[key])).toEqual(
    ["following", "observing"].flatMap((role) =>
      [1, 2].map((index) => `${role}.discovery.awaitingLeaderInfo LEADERINFO#${index}`),
    ),
  );
});

test("a new delay, or an inner state that takes the event, changes a fingerprint", () => {
  const { machine } = charts.find((it) => it.machine.id === "session")!;
  const before = fingerprintsOf(machine, places);
  const after = fingerprintsOf(machine, {
    codeOf: (chart, kind, name) => (kind === "delays" ? "1" : places.codeOf(chart, kind, name)),
  });
  const changed = Object.keys(before).filter((key) => before[key] !== after[key]);
  expect(changed).toEqual(Object.keys(before).filter((key) => key.includes("after.lifetime")));
  expect(changed).not.toEqual([]);

  const ofParent = (on: object) =>
    fingerprintsOf(
      createMachine({
        on: { PUSH: ".shut" },
        initial: "shut",
        states: { shut: { on: { ...on } } },
      }),
      places,
    )[" PUSH#0"];
  expect(ofParent({ PUSH: {} })).not.toBe(ofParent({}));
});

test("the code of a guard includes the functions of spec/ that it calls", () => {
  expect(places.codeOf("peer", "guards", "quorumHasLogged")).toContain("functionisQuorum(");
});

test("an event is unsent if it is new, or if only generated tests send it", () => {
  const door = doorWith({ PUSH: "open", PULL: "open", KICK: "open" });
  const measured = { door: { "shut PUSH#0": ["run"], "shut PULL#0": ["path", "walk"] } } as const;

  expect(unsentEventsOf(door, { ...DOOR_DATA, charts: measured })).toEqual([
    expect.stringContaining("sends PULL to the chart door. Add an operation"),
    expect.stringContaining("sends KICK to the chart door"),
  ]);
});

test("a new description does not make the coverage stale", () => {
  const described = doorWith({ PUSH: { target: "open", description: "It swings." } });
  expect(coverageOf(DOOR_DATA, described, places).isStale).toBe(false);
});

test("a picture says that its coverage is stale, and does not call a new transition untaken", async () => {
  const door = doorWith({ PUSH: "open", KNOCK: { actions: "bell.ring" } });
  const placed = await place(drawnChart(door, {}), coverageOf(DOOR_DATA, door, places));
  const svg = detailSvg(placed, "door", { hasStaleCoverage: true });

  expect(svg).toContain(STALE_COVERAGE);
  expect(svg).toContain("taken in simulated runs");
  expect(svg).not.toContain("never taken");
});

test("exactly the transitions that are not taken need a reason", () => {
  const measured = { door: { "a A#0": [], "a B#0": ["walk"], "a C#0": ["path"] } } as const;
  const because = (...keys: string[]) => ({
    door: Object.fromEntries(keys.map((key) => [key, "It is locked."])),
  });

  expect(
    objectionsTo({ charts: measured, unfired: because("a A#0") }, because("a A#0", "a B#0")),
  ).toEqual([]);
  expect(objectionsTo({ charts: measured, unfired: {} }, because("a A#0", "a C#0"))).toEqual([
    expect.stringContaining('does not say why no check takes "a A#0" in door'),
    expect.stringContaining('does not say why no model-based test takes "a B#0" in door'),
    expect.stringContaining('"a C#0" in door, but that is no longer true'),
  ]);
});
