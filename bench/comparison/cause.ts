/** Says why a revision is slower, from what was found inside its servers (inspection.ts). */
import { median, sum } from "d3-array";
import { differenceOf } from "../profile/difference.ts";
import { frameOf, keyOf, labelOf } from "../profile/frames.ts";
import { duration } from "../report/table.ts";
import type { Cause, Change, FlameNode } from "../results.ts";
import type { Inspected } from "./inspection.ts";
import type { Sides } from "./pass.ts";
import { percent } from "./statistics.ts";

/** Two ensembles of the same revision can differ by this share of their CPU time. */
const CPU_NOISE = 0.04;

/** The waits are measured only briefly, so one is named only if it grew by this factor. */
const NOTABLE_GROWTH = 1.25;

/** The CPU time per request, in µs. */
type CpuTime = Pick<Change, "before" | "change" | "low">;

/**
 * @param figure the name of the figure that is worse
 * @param measured the CPU time without a profiler; null if it is not known
 */
export function causeOf(figure: string, measured: CpuTime | null, sides: Sides<Inspected>): Cause {
  const { functions, flames } = differenceOf(sides.now.profiled, sides.before.profiled);
  const { before, change, low } = measured ?? profiledTimeOf(flames);
  const hasGrown = change > CPU_NOISE && low > 0;

  const findings = [
    hasGrown
      ? `The CPU time per request grew (${percent(change)}).`
      : `The CPU time per request did not clearly grow (${percent(change)}), so the servers are ` +
        "probably waiting.",
    ...moreTimers(sides),
    ...moreDiskTime(sides),
    ...laterCommits(sides),
  ];

  // The profiler samples only the event loop's thread, whether that computes or is blocked.
  const cpuGrowth = before * Math.max(change, CPU_NOISE);
  const ofFunctions = sum(functions, (grown) => grown.now - grown.before);
  if (hasGrown && Math.max(ofFunctions, flames.delta) < cpuGrowth / 3) {
    findings.push("Most of the new CPU time seems to be in other threads, which are not profiled.");
  }
  if (Math.min(ofFunctions, flames.delta) > 2 * cpuGrowth) {
    findings.push(
      "The functions below take longer than the CPU time explains, so one of them may block the " +
        "event loop, for example in a synchronous system call.",
    );
  }

  if (!hasGrown && findings.length === 1) {
    findings.push("The bench cannot tell why: timers, disks and commits are about the same.");
  }
  return { figure, findings, functions, flames };
}

function profiledTimeOf({ value, delta }: FlameNode): CpuTime {
  const before = value - delta;
  return { before, change: delta / before, low: delta / before };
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

    return `They may be waiting for timers: ${labelOf(frame)} set ${count} (before: ${earlier}).`;
  });
}

function moreDiskTime(sides: Sides<Inspected>): string[] {
  const perThousand = ({ waits, requests }: Inspected) =>
    (1000 * sum(waits, ({ fileOperations }) => fileOperations)) / requests;
  const micros = ({ waits }: Inspected) => median(waits, ({ fileMicros }) => fileMicros) ?? 0;
  if (!hasGrownNotably(sides, (side) => perThousand(side) * micros(side))) return [];

  const { now, before } = sides;
  return [
    "They wait more for their disks. Operations per 1,000 requests: " +
      `${perThousand(now).toFixed(0)}, before ${perThousand(before).toFixed(0)}. ` +
      `Median time of one: ${duration(micros(now))}, before ${duration(micros(before))}.`,
  ];
}

function laterCommits(sides: Sides<Inspected>): string[] {
  if (!hasGrownNotably(sides, ({ commitMicros }) => commitMicros)) return [];

  return [
    `A proposal waits longer for a quorum: ${duration(sides.now.commitMicros)} on average, ` +
      `before ${duration(sides.before.commitMicros)}. That includes the followers' disks.`,
  ];
}

function hasGrownNotably({ now, before }: Sides<Inspected>, read: (side: Inspected) => number) {
  return read(now) > NOTABLE_GROWTH * read(before);
}
