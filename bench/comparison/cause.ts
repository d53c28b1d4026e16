/** Says why a revision is slower, from what was found inside its servers (inspection.ts). */
import { median, sum } from "d3-array";
import { differenceOf } from "../profile/difference.ts";
import { frameOf, keyOf, labelOf } from "../profile/frames.ts";
import { duration } from "../report/table.ts";
import type { Cause, Estimate, FlameNode } from "../results.ts";
import type { Inspected } from "./inspection.ts";
import type { Sides } from "./pass.ts";
import { percent } from "./statistics.ts";

/** Two ensembles of the same revision can differ by this share of their CPU time. */
const CPU_NOISE = 0.04;

/** The waits are measured only briefly, so one is named only if it grew by this factor. */
const NOTABLE_GROWTH = 1.25;

/**
 * @param figure the name of the figure that is worse
 * @param cpu the change of the CPU time per request, without a profiler; null if it is not known
 */
export function causeOf(figure: string, cpu: Estimate | null, sides: Sides<Inspected>): Cause {
  const { functions, flames } = differenceOf(sides.now.profiled, sides.before.profiled);
  const waits = [...moreTimers(sides), ...moreDiskTime(sides), ...laterCommits(sides)];

  const profiledChange = changeOf(flames);
  const { change, low } = cpu ?? { change: profiledChange, low: profiledChange };
  const hasGrown = change > CPU_NOISE && low > 0;

  const findings = [
    hasGrown
      ? `The CPU time per request grew (${percent(change)}).`
      : `The CPU time per request did not grow measurably (${percent(change)}), so the servers ` +
        "are waiting.",
  ];

  // The profiler samples only the event loop's thread, whether that computes or is blocked.
  if (hasGrown && profiledChange < change / 2) {
    findings.push("Most of that growth seems to be in other threads, which are not profiled.");
  }
  if (profiledChange > 2 * Math.max(change, CPU_NOISE) && functions.length > 0) {
    findings.push(
      `The event loop is busy for longer than that explains (${percent(profiledChange)}), so ` +
        "a function below may block it, for example in a synchronous system call.",
    );
  }

  if (!hasGrown && findings.length === 1 && waits.length === 0) {
    findings.push("The bench cannot tell for what: timers, disks and commits are about as before.");
  }
  return { figure, findings: [...findings, ...waits], functions, flames };
}

function changeOf({ value, delta }: FlameNode): number {
  return delta / (value - delta);
}

/** A sentence for each function that sets more timers than before. */
function moreTimers({ now, before }: Sides<Inspected>): string[] {
  const timersOf = ({ waits }: Inspected) =>
    waits.flatMap(({ timers }) => timers).map((it) => ({ ...it, frame: frameOf(it.place) }));
  const countOf = (side: Inspected, key: string) =>
    sum(timersOf(side), ({ frame, count }) => (keyOf(frame) === key ? count : 0));

  // A periodic timer is set more often per request if a server is slower, but not more often in
  // all. Both revisions had the same time, so the totals are compared.
  const functions = new Map(timersOf(now).map(({ frame }) => [keyOf(frame), frame]));
  return [...functions].flatMap(([key, frame]) => {
    const count = countOf(now, key);
    const earlier = countOf(before, key);
    const isBeyondChance = count - earlier > 3 * Math.sqrt(count + earlier);
    if (!isBeyondChance || count < NOTABLE_GROWTH * earlier) return [];

    return `They may wait for timers: ${labelOf(frame)} set ${count} of them, before ${earlier}.`;
  });
}

function moreDiskTime(sides: Sides<Inspected>): string[] {
  const perThousand = ({ waits, requests }: Inspected) =>
    (1000 * sum(waits, ({ fileOperations }) => fileOperations)) / requests;
  const micros = ({ waits }: Inspected) => median(waits, ({ fileMicros }) => fileMicros) ?? 0;
  if (!hasGrownNotably(sides, (side) => perThousand(side) * micros(side))) return [];

  const describe = (side: Inspected) =>
    `${perThousand(side).toFixed(0)} operations of typically ${duration(micros(side))}`;
  return [
    `They wait longer for their disks: ${describe(sides.now)} per 1,000 requests, before ` +
      `${describe(sides.before)}.`,
  ];
}

function laterCommits(sides: Sides<Inspected>): string[] {
  if (!hasGrownNotably(sides, ({ commitMicros }) => commitMicros)) return [];

  return [
    `A proposal waits longer for a quorum: ${duration(sides.now.commitMicros)} on average, ` +
      `before ${duration(sides.before.commitMicros)}.`,
  ];
}

function hasGrownNotably({ now, before }: Sides<Inspected>, read: (side: Inspected) => number) {
  return read(now) > NOTABLE_GROWTH * read(before);
}
