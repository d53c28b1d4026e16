/**
 * Prepares the data for the zoomable view in a run's report, in which each client has a lane with
 * its operations on a time axis. `lanes-main.tsx` draws it in the browser. The data uses tuples,
 * because it contains every operation of the run. Times are in µs.
 */

import type { Judgement } from "../checker/check-run.ts";
import { describeAnswer, describeRequest } from "../checker/findings/describe.ts";
import { faultPeriodsOf } from "../checker/run/fault-free-periods.ts";
import type { History } from "../history/history.ts";
import { isWrite } from "../history/operations.ts";
import { type Explanation, hex } from "./explain.ts";

/** Overlapping operations of one client are spread over at most this many rows. */
const MAX_ROWS = 5;

/** The overview strip divides the run into this many sections. */
const STRIP_SECTIONS = 600;

export interface LanesData {
  /** Whether the history has times. If not, each line counts as a millisecond. */
  readonly isTimed: boolean;
  readonly endUs: number;

  /** The period that is visible at first. */
  readonly focus: readonly [from: number, to: number];

  /** The names of the lanes. */
  readonly lanes: readonly string[];

  /**
   * `completed` is -1 without an answer. `isHighlighted` is 1 for the operations of a violation.
   */
  readonly ops: readonly (readonly [
    lane: number,
    row: number,
    invoked: number,
    completed: number,
    outcome: number,
    server: number,
    isHighlighted: number,
    text: string,
  ])[];

  /** Watch events. `cause` is an index into `ops`, or -1. */
  readonly events: readonly (readonly [lane: number, time: number, cause: number, text: string])[];

  /** The changes of a client's server; 0 means not connected. */
  readonly hops: readonly (readonly [lane: number, time: number, server: number])[];

  /** The periods of the faults. */
  readonly bands: readonly (readonly [from: number, to: number, name: string])[];

  /** The periods in which a server led. */
  readonly reigns: readonly (readonly [from: number, to: number, server: number])[];

  /** The number of requests in each section of the run. */
  readonly strip: readonly number[];

  /** The periods to which the reader can jump. */
  readonly sights?: readonly (readonly [name: string, from: number, to: number])[];
}

/** Builds the data for a run. The view opens at the first violation, or else at the first fault. */
export function lanesOf(
  { history, zxidCheck }: Judgement,
  explanations: readonly Explanation[],
): LanesData {
  const { operations, endedAt } = history;
  const { count, invoked, completed, outcome, proc } = operations;
  const highlighted = explanations.flatMap(({ minimal }) => minimal.ops);
  const focusOn = (some: readonly number[], moment = 0) =>
    focusOf(invoked, completed, some, moment, endedAt);
  const bands = faultPeriodsOf(history);
  const loadEndUs = loadEndOf(history);
  const drawn = Array.from({ length: count }, (_, i) => i);

  // The affected clients come first.
  const concerned = new Set(highlighted.map((i) => proc[i]!));
  const rank = (one: number): number => (concerned.has(one) ? 0 : 1);
  const procs = [...new Set(proc.subarray(0, count))].sort((a, b) => rank(a) - rank(b) || a - b);
  const laneOf = new Map(procs.map((one, lane) => [one, lane]));

  const rows = new Rows(procs.length);
  const ops = drawn.map((i): LanesData["ops"][number] => {
    const lane = laneOf.get(proc[i]!)!;
    const never = completed[i] === Number.POSITIVE_INFINITY;
    const row = rows.take(lane, invoked[i]!, completed[i]!);
    const zxid = operations.zxid[i]! > 0 ? ` @ ${hex(operations.zxid[i]!)}` : "";
    const words = `${describeRequest(operations, i)} ${describeAnswer(operations, i)}${zxid}`;
    const isHighlighted = highlighted.includes(i) ? 1 : 0;

    return [
      lane,
      row,
      invoked[i]!,
      never ? -1 : completed[i]!,
      outcome[i]!,
      operations.server[i]!,
      isHighlighted,
      words,
    ];
  });

  // An event is linked to its cause by the zxid.
  const writers = new Map<number, number>();
  for (const i of drawn) {
    if (zxidCheck !== null && zxidCheck.timeline.orderedAt[i]! > 0 && isWrite(operations.op[i]!)) {
      writers.set(zxidCheck.timeline.orderedAt[i]!, i);
    }
  }

  return {
    isTimed: true,
    endUs: endedAt,
    focus: focusOn(explanations[0]?.minimal.ops ?? [], bands[0]?.from ?? invoked[0]),
    sights: [
      ...explanations
        .filter(({ minimal }) => minimal.ops.length > 0)
        .map(({ violation, minimal }) => [violation.anomaly, ...focusOn(minimal.ops)] as const),
      ...bands.map(
        ({ fault, detail, from, to }) =>
          [`${fault}: ${detail}`, from - 1e6, Math.min(to + 2e6, endedAt)] as const,
      ),
    ],
    lanes: procs.map((one) => `p${one}`),
    ops,
    events: history.events.map(({ proc: who, t, type, path, zxid }) => [
      laneOf.get(who) ?? 0,
      t,
      writers.get(zxid) ?? -1,
      `${type} ${path}`,
    ]),
    hops: history.connections.flatMap(({ proc: who, t, state, server }) => {
      const lane = laneOf.get(who);
      if (lane === undefined || state === "connecting") return [];
      return [[lane, t, state === "connected" ? server : 0] as const];
    }),
    bands: bands.map((band) => [
      band.from,
      Math.min(band.to, endedAt),
      `${band.fault}: ${band.detail}`,
    ]),
    reigns: leaderTermsOf(history).map((reign) => [reign.from, reign.to, reign.server]),
    strip: stripOf(
      invoked.subarray(0, count).filter((t) => t < loadEndUs),
      endedAt,
    ),
  };
}

/** When the final reads begin. They come all at once, and would dwarf the load in a plot. */
export function loadEndOf({ phases }: History): number {
  return phases.find(({ phase }) => phase === "final")?.t ?? Number.POSITIVE_INFINITY;
}

/** A period in which one server considered itself the leader. */
export interface LeaderTerm {
  readonly server: number;
  readonly epoch: number | null;
  /** In µs. */
  readonly from: number;
  readonly to: number;
}

/**
 * Lists the periods of leadership. A server leads from the line that says so until its next line.
 */
export function leaderTermsOf({ servers, endedAt }: History): LeaderTerm[] {
  const reigns: LeaderTerm[] = [];
  const open = new Map<number, { readonly from: number; readonly epoch: number | null }>();
  const close = (server: number, to: number): void => {
    const begun = open.get(server);
    if (begun !== undefined) reigns.push({ server, ...begun, to });
    open.delete(server);
  };

  for (const { t, server, state, epoch } of servers) {
    // A paused leader still considers itself the leader.
    if (state === "paused" || state === "resumed") continue;
    close(server, t);
    if (state === "leading") open.set(server, { from: t, epoch: epoch ?? null });
  }

  for (const server of [...open.keys()]) close(server, endedAt);
  return reigns.sort((a, b) => a.from - b.from);
}

/** Places overlapping operations of one client in different rows. */
export class Rows {
  readonly #ends: number[][];

  constructor(lanes: number) {
    this.#ends = Array.from({ length: lanes }, () => []);
  }

  /** Returns the first row of the lane that is free at `from`, and occupies it until `to`. */
  take(lane: number, from: number, to: number): number {
    const ends = this.#ends[lane]!;
    const free = ends.findIndex((end) => end <= from);
    const row = free >= 0 ? free : Math.min(ends.length, MAX_ROWS - 1);

    // An operation without an answer would occupy its row forever, so others may be drawn over its
    // end.
    ends[row] = to === Number.POSITIVE_INFINITY ? from + 1 : to;
    return row;
  }
}

/** Number of requests in each section of the run. */
export function stripOf(invoked: Iterable<number>, endedAt: number): number[] {
  const strip = new Array<number>(STRIP_SECTIONS).fill(0);
  for (const t of invoked) {
    strip[Math.min(STRIP_SECTIONS - 1, Math.floor((t / Math.max(1, endedAt)) * STRIP_SECTIONS))]!++;
  }
  return strip;
}

/** The period that shows these operations; without any, the period around `moment`. */
function focusOf(
  invoked: Float64Array,
  completed: Float64Array,
  highlighted: readonly number[],
  moment: number,
  endedAt: number,
): readonly [number, number] {
  if (highlighted.length === 0) return [Math.max(0, moment - 1e6), Math.min(endedAt, moment + 3e6)];

  const answered = highlighted.filter((i) => completed[i] !== Number.POSITIVE_INFINITY);
  const to = Math.max(
    ...highlighted.map((i) => invoked[i]!),
    ...answered.map((i) => completed[i]!),
  );

  const from = Math.min(...highlighted.map((i) => invoked[i]!));
  const margin = Math.max(2000, (to - from) * 0.15);
  return [Math.max(0, from - margin), to + margin];
}
