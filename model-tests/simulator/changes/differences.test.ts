/** Records a run, changes single things in a copy of the recording, and compares the two. */
import { beforeAll, expect, test } from "vitest";
import { scheduleOf } from "../generate.ts";
import { DifferenceReport } from "./difference-report.ts";
import { differencesBetween } from "./differences.ts";
import { type Narration, narrate } from "./narration.ts";
import { type Recording, record } from "./recording.ts";
import type { Action } from "./turns.ts";

const SCHEDULE = {
  ...scheduleOf(1),
  voters: 3,
  observers: 0,
  features: [],
  thresholds: [],
  workloads: [],
  operations: [],
  steps: [],
  endings: [],
  lasting: null,
};

let before: Recording;
let narration: Narration;
beforeAll(async () => {
  before = await record(SCHEDULE);
  narration = narrate(before.turns);
});

type Edit = (action: Action) => Action[];

/** A copy of the recording, in which the first action of each kind is replaced by its edit. */
function edited(edits: Readonly<Record<string, Edit>>): Recording {
  const actions = before.turns.flatMap((turn) => turn.actions);
  const replacements = new Map(
    Object.entries(edits).map(([kind, edit]) => {
      const action = actions.find((it) => narration.get(it)![0]?.kind.startsWith(kind));
      if (action === undefined) throw new Error(`No server ${kind} in this run.`);
      return [action, edit(action)];
    }),
  );

  const turns = before.turns.map((turn) => ({
    ...turn,
    actions: turn.actions.flatMap((action) => replacements.get(action) ?? [action]),
  }));
  return { ...before, turns };
}

const flipByte =
  (at: number): Edit =>
  (action) => {
    const bytes = Buffer.from(action.bytes!);
    bytes[at]! ^= 1;
    return [{ ...action, bytes }];
  };

const withFields =
  (fields: Action["fields"]): Edit =>
  (action) => [{ ...action, fields: { ...action.fields, ...fields } }];

const kindsIn = (now: Recording) =>
  differencesBetween(before, now).differences.map(({ aspect, kind }) => `${aspect}: ${kind}`);

/** The last byte of the field `timeOut`, behind the length and the version. */
const TIMEOUT_IN_HANDSHAKE = 11;

test("the same schedule gives no difference", async () => {
  expect(before.outcome.failures).toEqual([]);
  expect(kindsIn(await record(SCHEDULE))).toEqual([]);
});

test("all that the servers send in a run without faults is decoded", () => {
  const kinds = [...narration.values()].flat().map(({ what }) => what);
  expect(kinds.filter((kind) => kind.includes("no message"))).toEqual([]);
});

test("a wrong answer is told by its field, with the state and the request that led to it", () => {
  const now = edited({ "sends the response to a handshake": flipByte(TIMEOUT_IN_HANDSHAKE) });
  const [difference, ...others] = differencesBetween(before, now).differences;

  expect(difference!.kind).toBe("sends the response to a handshake, with other values in timeOut");
  expect(difference!.lines.at(-1)).toMatch(/timeOut was \d+, and is now \d+\.$/);
  expect(difference!.story.join("\n")).toMatch(/peer is in (lead|follow)ing/);
  expect(others).toEqual([]);
});

test.for([
  ["sends COMMIT", () => [], "behaviour: missing or later: sends COMMIT"],
  ["sends UPTODATE", (it) => [it, it], "behaviour: new or earlier: sends UPTODATE"],
  [
    "writes log.*",
    withFields({ sync: false }),
    "behaviour: writes log.*, with other values in sync",
  ],
  ["writes snapshot", flipByte(20), "behaviour: writes snapshot"],
  ["sets the timer tick", withFields({ delayMs: 7 }), "timers: sets the timer tick, with other"],
  ["shows zk_version", withFields({ text: "zk_a\t1" }), "monitoring: shows zk_a in mntr"],
  ["logs", withFields({ message: "hello" }), 'logs: logs "hello"; before: logs'],
] satisfies [string, Edit, string][])(
  "a change where a server %s is seen",
  ([kind, edit, seen]) => {
    expect(kindsIn(edited({ [kind]: edit }))[0]).toContain(seen);
  },
);

test("a timer with another name is no difference", () => {
  expect(kindsIn(edited({ "sets the timer": (it) => [{ ...it, timer: "renamed" }] }))).toEqual([]);
});

test("other bytes in an early packet do not hide a later difference", () => {
  const now = edited({
    "sends LEADERINFO": flipByte(16),
    "sends the response to a handshake": flipByte(TIMEOUT_IN_HANDSHAKE),
  });
  const { differences, haveParted } = differencesBetween(before, now);

  expect(differences.map(({ isLater }) => isLater)).toEqual([false, true]);
  expect(haveParted).toBe(false);
});

test("after a missing packet, the rest of the run is not compared", () => {
  const now = edited({
    "sends LEADERINFO": () => [],
    "sends the response to a handshake": flipByte(TIMEOUT_IN_HANDSHAKE),
  });
  const { differences, haveParted } = differencesBetween(before, now);

  expect(differences).toHaveLength(1);
  expect(haveParted).toBe(true);
});

test("the report shows a packet in full, and gives a log text only one line", () => {
  const printed: string[] = [];
  const report = new DifferenceReport("HEAD", (text) => printed.push(text));
  const add = (seed: number, edits: Record<string, Edit>) =>
    report.add({ seed, replay: `replay ${seed}` }, differencesBetween(before, edited(edits)));

  add(1, { logs: withFields({ message: "hello" }) });
  expect(printed).toEqual([]);
  expect(report.verdict).toBe("Only log messages differ from HEAD, in 1 of 1 compared run.");

  for (const seed of [2, 3]) {
    add(seed, { logs: withFields({ message: "hello" }), "sends COMMIT": () => [] });
  }
  expect(printed).toHaveLength(1);
  expect(printed[0]).toMatch(/DIFFERENCE from HEAD: missing or later: sends COMMIT.*replay 2/s);

  report.printKinds();
  expect(printed.join("\n")).toMatch(/2 {2}missing or later: sends COMMIT.*3 {2}logs "hello"/s);
  expect(report.verdict).toBe("The servers DIFFER from HEAD in 2 of 3 compared runs.");
});
