/** Finds the periods without faults: rules with time limits apply only there. */
import type { History } from "../history/history.ts";
import { isWrite, Outcome } from "../history/operations.ts";

/** A period with a fault; times in µs. */
export interface Band {
  readonly from: number;
  /** Infinity if the fault was never repaired. */
  readonly to: number;
  readonly fault: string;
  readonly nemesis: string;
  readonly detail: string;
}

/**
 * A fault lasts until it is healed. A point fault (a kill) lasts only an instant, and the later
 * return of the server is not its end.
 */
export function bandsOf({ faults }: History): Band[] {
  const bands: Band[] = [];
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

/** If no client receives an answer for this time, clients are not served, µs. */
const OUTAGE_US = 1_000_000;

/** Periods in which no request was answered: there was no leader, or the machine was too busy. */
export function outagesOf({
  operations,
  endedAt,
}: History): { readonly from: number; readonly to: number }[] {
  const { count, zxid, completed, invoked } = operations;
  const answers = [...completed.subarray(0, count).filter((_, i) => zxid[i]! > 0), endedAt].sort(
    (a, b) => a - b,
  );
  const asked = invoked.slice(0, count).sort();
  const outages: { from: number; to: number }[] = [];
  let next = 0;
  for (let i = 1; i < answers.length; i++) {
    const from = answers[i - 1]!;
    const to = answers[i]!;
    if (to - from < OUTAGE_US) continue;
    while (next < count && asked[next]! <= from) next++;
    if (next < count && asked[next]! < to - OUTAGE_US) outages.push({ from, to });
  }
  return outages;
}

/**
 * For each band, the longest time in µs without a successful write from its start on, until the
 * next fault after its end has begun. null: no write was asked for in that time.
 */
export function timesWithoutWrites(
  history: History,
  bands: readonly Band[],
  untilUs: number,
): (number | null)[] {
  const { count, op, outcome, invoked, completed } = history.operations;
  const asked = invoked.subarray(0, count).filter((_, i) => isWrite(op[i]!));
  const written = completed
    .subarray(0, count)
    .filter((_, i) => isWrite(op[i]!) && outcome[i] === Outcome.ok);
  const times = [...written.sort().filter((at) => at < untilUs), untilUs];
  return bands.map(({ from, to }) => {
    const end = Math.min(untilUs, bands.find((next) => next.from > to)?.from ?? untilUs);
    if (!asked.some((at) => at >= from && at <= end)) return null;
    const first = times.findIndex((at) => at > from);
    let longest = 0;
    for (let i = first, last = from; i >= 0 && last < end; last = times[i++]!) {
      longest = Math.max(longest, Math.min(end, times[i]!) - last);
    }
    return longest;
  });
}

export class FaultFreePeriods {
  readonly #bands: readonly { readonly from: number; readonly to: number }[];

  /**
   * `graceUs`: how long after a fault its consequences are still to be expected. `more`: other
   * disturbances.
   */
  constructor(
    history: History,
    graceUs: number,
    more: readonly { readonly from: number; readonly to: number }[] = [],
  ) {
    const disturbances = history.servers.map(({ t }) => ({ from: t, to: t }));
    this.#bands = [...bandsOf(history), ...disturbances, ...more]
      .map(({ from, to }) => ({ from, to: to + graceUs }))
      .sort((a, b) => a.from - b.from);
  }

  /** Length of the longest period without a disturbance, in µs. */
  longestWithin(from: number, to: number): number {
    let calmFrom = from;
    let longest = 0;
    for (const band of this.#bands) {
      if (band.to < from || band.from > to) continue;
      longest = Math.max(longest, band.from - calmFrom);
      calmFrom = Math.max(calmFrom, band.to);
    }
    return Math.max(longest, to - calmFrom);
  }

  /** Whether there was no fault, and no server started, stopped or changed its role. */
  between(from: number, to: number): boolean {
    return !this.#bands.some((band) => band.from <= to && band.to >= from);
  }
}
