/** The whole run to scale, as data for the page's script (lanes-main.tsx). */
import type { Judgement } from "../checker/check-run.ts";
import { describeAnswer, describeRequest } from "../checker/describe.ts";
import { bandsOf } from "../checker/fault-free-periods.ts";
import type { History } from "../history/history.ts";
import { type Explanation, hex } from "./explain.ts";

const MAX_ROWS = 5;
/** Longest period in µs that is visible at first. */
const FOCUS_US = 400_000;
const STRIP = 600;

export interface LanesData {
  /** Whether the history has times. If not, each line counts as a millisecond. */
  readonly isTimed: boolean;
  readonly endUs: number;
  readonly focus: readonly [from: number, to: number];
  /** Names. */
  readonly lanes: readonly string[];
  /**
   * lane, row, requested, completed (-1: never), outcome, server, whether it is one of the few
   * operations, text.
   */
  readonly ops: readonly (readonly [
    number,
    number,
    number,
    number,
    number,
    number,
    number,
    string,
  ])[];
  /** lane, time, index of the causing operation or -1, text. */
  readonly events: readonly (readonly [number, number, number, string])[];
  /** lane, time, server (0: not connected). */
  readonly hops: readonly (readonly [number, number, number])[];
  readonly bands: readonly (readonly [number, number, string])[];
  readonly reigns: readonly (readonly [number, number, number])[];
  /** Number of all operations per section of the run. */
  readonly strip: readonly number[];
  /** Periods to which the reader can jump, by name. */
  readonly sights?: readonly (readonly [string, number, number])[];
}

export function lanesOf(
  { history, witness }: Judgement,
  explanations: readonly Explanation[],
): LanesData {
  const { operations, endedAt } = history;
  const { count, invoked, completed, outcome, proc } = operations;
  const few = explanations.flatMap(({ minimal }) => minimal.ops);
  const focusOn = (some: readonly number[], moment = 0) =>
    focusOf(invoked, completed, some, moment, endedAt);
  const bands = bandsOf(history);
  const drawn = Array.from({ length: count }, (_, i) => i);
  // The affected clients come first.
  const concerned = new Set(few.map((i) => proc[i]!));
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
    const isFew = few.includes(i) ? 1 : 0;
    return [
      lane,
      row,
      invoked[i]!,
      never ? -1 : completed[i]!,
      outcome[i]!,
      operations.server[i]!,
      isFew,
      words,
    ];
  });
  const writers = new Map<number, number>();
  for (const i of drawn) {
    if (witness !== null && witness.timeline.place[i]! > 0 && operations.op[i]! <= 5) {
      writers.set(witness.timeline.place[i]!, i);
    }
  }
  return {
    isTimed: true,
    endUs: endedAt,
    focus: focusOn(explanations[0]?.minimal.ops ?? [], bands[0]?.from ?? invoked[0]),
    sights: [
      ...explanations
        .filter(({ minimal }) => minimal.ops.length > 0)
        .map((it) => [it.violation.anomaly, ...focusOn(it.minimal.ops)] as const),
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
    reigns: reignsOf(history).map((reign) => [reign.from, reign.to, reign.server]),
    strip: stripOf(invoked.subarray(0, count), endedAt),
  };
}

export interface Reign {
  readonly server: number;
  readonly epoch: number | null;
  /** In µs. */
  readonly from: number;
  readonly to: number;
}

/** A server leads from the line that says so until its next line. */
export function reignsOf({ servers, endedAt }: History): Reign[] {
  const reigns: Reign[] = [];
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

  take(lane: number, from: number, to: number): number {
    const ends = this.#ends[lane]!;
    const free = ends.findIndex((end) => end <= from);
    const row = free >= 0 ? free : ends.length < MAX_ROWS ? ends.length : MAX_ROWS - 1;
    // An operation without an answer would occupy its row forever, so others may be drawn over its
    // end.
    ends[row] = to === Number.POSITIVE_INFINITY ? from + 1 : to;
    return row;
  }
}

/** Number of requests in each section of the run. */
export function stripOf(invoked: Iterable<number>, endedAt: number): number[] {
  const strip = new Array<number>(STRIP).fill(0);
  for (const t of invoked) {
    strip[Math.min(STRIP - 1, Math.floor((t / Math.max(1, endedAt)) * STRIP))]!++;
  }
  return strip;
}

/** The period to show at first. */
function focusOf(
  invoked: Float64Array,
  completed: Float64Array,
  few: readonly number[],
  moment: number,
  endedAt: number,
): readonly [number, number] {
  if (few.length === 0) return [Math.max(0, moment - 1e6), Math.min(endedAt, moment + 3e6)];
  const answered = few.filter((i) => completed[i] !== Number.POSITIVE_INFINITY);
  const to = Math.max(...few.map((i) => invoked[i]!), ...answered.map((i) => completed[i]!));
  // The cause may be long ago; the end is more relevant.
  const from = Math.max(Math.min(...few.map((i) => invoked[i]!)), to - FOCUS_US);
  const margin = Math.max(2000, (to - from) * 0.15);
  return [Math.max(0, from - margin), to + margin];
}
