import { expect, test } from "vitest";
import { type Incarnation, IncarnationReader } from "./incarnations.ts";
import { incidentsOf } from "./incidents.ts";
import { historyAt, linkedMoment, recordingOf } from "./recording.ts";

/** A server's trace with steps of its peer chart: `[state, ms]`. */
function traced(
  server: number,
  beganMs: number,
  ...steps: readonly (readonly [string, number])[]
): readonly Incarnation[] {
  const reader = new IncarnationReader();
  const header = { format: 1, standalone: false, kind: "participant", forceSync: true } as const;

  reader.readLine([
    1,
    "server",
    { ...header, self: server, beganMs, quorum: { voters: [1, 2, 3] } },
  ]);

  let from = "";
  for (const [to, atMs] of steps) {
    const event =
      to === "settling"
        ? { type: "LEADER_LOST", reason: "the leader closed the connection" }
        : { type: "E" };
    reader.readLine([2, "step", "peer", from, event, to, atMs - beganMs]);
    from = to;
  }

  return reader.incarnations;
}

test("the recording contains the charts at each moment, without killed servers", () => {
  const lives = [
    ...traced(1, 1000, ["looking", 1100], ["leading.broadcast", 1200]),
    ...traced(1, 9000, ["looking", 9100]),
    ...traced(
      2,
      1000,
      ["looking", 1100],
      ["following.broadcast", 1300],
      ["settling", 5000],
      ["leading.broadcast", 5200],
    ),
    ...traced(
      3,
      1000,
      ["looking", 1100],
      ["following.broadcast", 1300],
      ["settling", 5001],
      ["looking", 5002],
    ),
  ];

  const recording = recordingOf(lives, incidentsOf(lives));
  const states = (atMs: number) =>
    [1, 2, 3].map(
      (server) => historyAt(recording, atMs).historyOf(server)?.charts.get("peer")?.state ?? "down",
    );

  expect(states(1150)).toEqual(["looking", "looking", "looking"]);
  expect(states(4000)).toEqual(["leading.broadcast", "following.broadcast", "following.broadcast"]);
  expect(states(6000)).toEqual(["down", "leading.broadcast", "looking"]);
  expect(states(9500)).toEqual(["looking", "leading.broadcast", "looking"]);
});

test("problems that did not cost an ensemble its leader are listed as incidents", () => {
  const note = { server: 2, toMs: 3000, count: 1, value: 0 };
  const notes = [
    { ...note, kind: "full disk", fromMs: 3000 },
    { ...note, kind: "starts", fromMs: 1000 },
  ] as const;
  const { incidents } = recordingOf(traced(2, 1000, ["looking", 1100]), [], notes);
  expect(incidents).toEqual([{ text: "The disk of server 2 is full.", fromMs: 3000, toMs: 3000 }]);
});

test.each([
  ["#at=150&server=1", { atMs: 150, server: 1 }],
  ["#at=150", { atMs: 150, server: null }],
  ["#at=150&server=7", { atMs: 150, server: null }],
  ["#at=250&server=1", { atMs: 199.99, server: 1 }],
  ["#at=350&server=1", { atMs: 350, server: 1 }],
  ["#at=soon", null],
  ["", null],
])("the link %j opens a moment at which its server ran", (hash, moment) => {
  const lives = [
    { server: 1, beganMs: 100, endedMs: 200, steps: [] },
    { server: 1, beganMs: 300, endedMs: null, steps: [] },
  ];
  expect(linkedMoment({ incidents: [], lives }, hash)).toEqual(moment);
});
