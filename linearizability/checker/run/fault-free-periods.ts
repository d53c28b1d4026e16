/**
 * Finds the periods of a run with and without injected faults. Rules with time limits, such as "a
 * session does not expire early", apply only in periods without faults. All times are in µs since
 * the start of the run.
 */

import { bisectLeft, bisectRight, max, pairs } from "d3-array";
import type { History } from "../../history/history.ts";
import { isWrite, Outcome } from "../../history/operations.ts";

/** The period in which one injected fault was active. */
export interface FaultPeriod {
  readonly from: number;
  /** Infinity if the fault was never repaired. */
  readonly to: number;
  readonly fault: string;
  readonly nemesis: string;
  readonly detail: string;
}

/**
 * Lists the periods of all faults, by their start. A fault lasts until it is healed. A point fault
 * (a kill) lasts only an instant, and the later return of the server is not its end.
 */
export function faultPeriodsOf({ faults }: History): FaultPeriod[] {
  const bands: FaultPeriod[] = [];
  const open = new Map<string, { from: number; nemesis: string; detail: string }>();

  for (const { t, fault, nemesis, action, detail } of faults) {
    if (action === "inject") {
      open.set(fault, { from: t, nemesis, detail });
    } else if (action === "point") {
      bands.push({ from: t, to: t, fault, nemesis, detail });
    } else if (action === "heal") {
      const begun = open.get(fault);
      open.delete(fault);
      bands.push({
        from: begun?.from ?? t,
        to: t,
        fault,
        nemesis,
        detail: begun?.detail ?? detail,
      });
    }
  }

  for (const [fault, begun] of open) bands.push({ ...begun, to: Number.POSITIVE_INFINITY, fault });
  return bands.sort((a, b) => a.from - b.from);
}

/** If no client receives an answer for this long, the service counts as unavailable. */
const OUTAGE_US = 1_000_000;

/** Periods in which no request was answered: there was no leader, or the machine was too busy. */
export function outagesOf(history: History): { readonly from: number; readonly to: number }[] {
  const { operations, endedAt } = history;
  const { count, zxid, completed, invoked } = operations;
  const answers = [...completed.subarray(0, count).filter((_, i) => zxid[i]! > 0), endedAt];
  answers.sort((a, b) => a - b);

  // A client without a connection sends no request, but it asks for its session.
  const asked = Float64Array.from([
    ...invoked.subarray(0, count),
    ...connectionAttemptsOf(history),
  ]);
  asked.sort();

  const outages: { from: number; to: number }[] = [];
  let next = 0;
  for (let i = 1; i < answers.length; i++) {
    const from = answers[i - 1]!;
    const to = answers[i]!;
    if (to - from < OUTAGE_US) continue;

    // A pause between answers is an outage only if a request was sent in it and had to wait.
    while (next < asked.length && asked[next]! <= from) next++;
    if (next < asked.length && asked[next]! < to - OUTAGE_US) outages.push({ from, to });
  }
  return outages;
}

/**
 * Returns, for each fault, the longest time between two successful writes that overlaps the fault
 * or the pause after it. An outage that spans several faults counts in full for each of them. null:
 * no client wanted to write.
 */
export function timesWithoutWrites(
  history: History,
  bands: readonly FaultPeriod[],
  untilUs: number,
): (number | null)[] {
  const { count, op, outcome, invoked, completed } = history.operations;
  const asked = invoked.subarray(0, count).filter((_, i) => isWrite(op[i]!));
  const written = completed
    .subarray(0, count)
    .filter((at, i) => isWrite(op[i]!) && outcome[i] === Outcome.ok && at < untilUs)
    .sort();
  if (asked.length === 0) return bands.map(() => null);

  // The time after the last success counts if a client still tried. One without a connection sends
  // no request, but it asks for its session.
  const lastUs = written.at(-1) ?? 0;
  const isLater = (at: number): boolean => at > lastUs && at < untilUs;
  const wasStalled = asked.some(isLater) || connectionAttemptsOf(history).some(isLater);

  const firstUs = Math.min(bands[0]?.from ?? 0, written[0] ?? untilUs);
  const times = [firstUs, ...written, ...(wasStalled ? [untilUs] : [])];

  return bands.map(({ from, to }) => {
    const end = bands.find((next) => next.from > to)?.from ?? untilUs;
    const overlapping = pairs(
      times.slice(bisectRight(times, from) - 1, bisectLeft(times, end) + 1),
    );
    return max(overlapping, ([earlier, later]) => later - earlier) ?? null;
  });
}

function connectionAttemptsOf({ connections }: History): number[] {
  return connections
    .filter(({ state }) => ["connecting", "resuming"].includes(state))
    .map(({ t }) => t);
}

/**
 * Answers whether a period was undisturbed: no fault was active, and no server started, stopped or
 * changed its role.
 */
export class FaultFreePeriods {
  readonly #bands: readonly { readonly from: number; readonly to: number }[];

  /**
   * @param graceUs how long after a disturbance its consequences are still to be expected
   * @param more further periods that count as disturbed
   */
  constructor(
    history: History,
    graceUs: number,
    more: readonly { readonly from: number; readonly to: number }[] = [],
  ) {
    const disturbances = history.servers.map(({ t }) => ({ from: t, to: t }));
    this.#bands = [...faultPeriodsOf(history), ...disturbances, ...more]
      .map(({ from, to }) => ({ from, to: to + graceUs }))
      .sort((a, b) => a.from - b.from);
  }

  /** The length of the longest undisturbed period between two times. */
  longestWithin(from: number, to: number): number {
    let calmFrom = from;
    let maxLength = 0;
    for (const band of this.#bands) {
      if (band.to < from || band.from > to) continue;
      maxLength = Math.max(maxLength, band.from - calmFrom);
      calmFrom = Math.max(calmFrom, band.to);
    }
    return Math.max(maxLength, to - calmFrom);
  }

  /** Whether the whole period between two times was undisturbed. */
  isCalmBetween(from: number, to: number): boolean {
    return !this.#bands.some((band) => band.from <= to && band.to >= from);
  }
}
