/**
 * Compares the CPU profiles of two revisions under the same load: by function for the verdict, and
 * by call stack for a differential flame graph. All times are µs per request, of all servers.
 */
import type { Profiler } from "node:inspector";
import { descending, greatest, max, median, sum } from "d3-array";
import type { FlameNode, GrownFunction } from "../results.ts";
import { type Frame, frameOf, IDLE, keyOf, labelOf } from "./frames.ts";

/** The profiles of one revision's servers, and how many requests they answered meanwhile. */
export interface Profiled {
  readonly profiles: readonly Profiler.Profile[];
  readonly requests: number;
}

/** A call stack, outermost function first, and the samples in which it was running. */
interface Stack {
  readonly frames: readonly Frame[];
  readonly side: "now" | "before";
  readonly micros: number;

  /** The variance of `micros`, since the number of samples follows a Poisson distribution. */
  readonly variance: number;
}

const SHOWN_FUNCTIONS = 5;

/** A function that grew by less than this share of the first one would only distract. */
const MIN_SHARE_OF_FIRST = 0.1;

/** A smaller growth than this many standard deviations is taken for chance. */
const MIN_DEVIATIONS = 3;

/** The flame graph leaves out calls that take less than this share of the time. */
const MIN_FLAME_SHARE = 0.001;

export function differenceOf(now: Profiled, before: Profiled) {
  // Samples are counted, and not timed: the time between two includes every freeze of the server.
  const deltas = [...now.profiles, ...before.profiles].flatMap((it) => it.timeDeltas ?? []);
  const sampleMicros = median(deltas) ?? 0;
  const stacks = [
    ...stacksOf(now, "now", sampleMicros),
    ...stacksOf(before, "before", sampleMicros),
  ];

  return {
    functions: grownFunctions(stacks),
    flames: flameOf("all", stacks, 0, MIN_FLAME_SHARE * timeOf(stacks, "now")),
  };
}

function stacksOf({ profiles, requests }: Profiled, side: Stack["side"], sampleMicros: number) {
  const weight = sampleMicros / requests;

  return profiles.flatMap(({ nodes }) => {
    const byId = new Map(nodes.map((node) => [node.id, node]));

    const visit = (id: number, callers: readonly Frame[]): Stack[] => {
      const { callFrame, hitCount = 0, children = [] } = byId.get(id)!;
      if (callFrame.functionName === IDLE) return [];

      const frames = [...callers, frameOf(callFrame)];
      const own = { frames, side, micros: hitCount * weight, variance: hitCount * weight ** 2 };
      return [...(hitCount > 0 ? [own] : []), ...children.flatMap((child) => visit(child, frames))];
    };

    // The first node is the root, which is no function.
    return (nodes[0]?.children ?? []).flatMap((id) => visit(id, []));
  });
}

function timeOf(stacks: readonly Stack[], side: Stack["side"]): number {
  return sum(stacks, (stack) => (stack.side === side ? stack.micros : 0));
}

function growthOf(stacks: readonly Stack[]): number {
  return timeOf(stacks, "now") - timeOf(stacks, "before");
}

/** Groups stacks by one frame of each. A group has that frame as it is now, if it still exists. */
function groupBy(stacks: readonly Stack[], frameIn: (stack: Stack) => Frame | undefined) {
  const groups = new Map<string, { frame: Frame; stacks: Stack[] }>();

  // Functions of one name in one file share a group, which shows the line of the costliest stack.
  const byWeight = stacks.toSorted(
    (a, b) => descending(a.side, b.side) || descending(a.micros, b.micros),
  );
  for (const stack of byWeight) {
    const frame = frameIn(stack);
    if (frame === undefined) continue;

    if (!groups.has(keyOf(frame))) groups.set(keyOf(frame), { frame, stacks: [] });
    groups.get(keyOf(frame))!.stacks.push(stack);
  }
  return [...groups.values()];
}

/** Time in Node, V8 or a library belongs to the function of ours that called it, if any did. */
function grownFunctions(all: readonly Stack[]): GrownFunction[] {
  const ownFrames = ({ frames }: Stack) => frames.filter(({ isOwn }) => isOwn);

  /** The growth of these functions together with all that they call. */
  const growthBelow = (functions: readonly Frame[]): number => {
    const keys = new Set(functions.map(keyOf));
    return growthOf(all.filter(({ frames }) => frames.some((frame) => keys.has(keyOf(frame)))));
  };

  const isSignificant = (growth: number, stacks: readonly Stack[]) =>
    growth > MIN_DEVIATIONS * Math.sqrt(sum(stacks, ({ variance }) => variance));

  const suspects = groupBy(all, (stack) => ownFrames(stack).at(-1) ?? stack.frames.at(-1))
    .filter(({ stacks }) => isSignificant(growthOf(stacks), stacks))
    .map(({ frame, stacks }) => {
      // V8 inlines other functions in each process, which moves time between a function and its
      // caller. Such time is no growth, so it counts only as far as both have grown as a whole.
      const callers = groupBy(stacks, (stack) => ownFrames(stack).at(-2));
      const families = [[frame], ...(callers.length > 0 ? [callers.map((it) => it.frame)] : [])];
      const growth = Math.min(growthOf(stacks), ...families.map(growthBelow));
      return { frame, stacks, callers, growth };
    });

  const minGrowth = MIN_SHARE_OF_FIRST * (max(suspects, ({ growth }) => growth) ?? 0);
  return suspects
    .filter(({ growth, stacks }) => isSignificant(growth, stacks) && growth >= minGrowth)
    .sort((a, b) => descending(a.growth, b.growth))
    .slice(0, SHOWN_FUNCTIONS)
    .sort((a, b) => descending(growthOf(a.stacks), growthOf(b.stacks)))
    .map(({ frame, stacks, callers }) => {
      // A function is often innocent, and only called more often than before.
      const caller = greatest(callers, (group) => growthOf(group.stacks));

      return {
        label: labelOf(frame),
        now: timeOf(stacks, "now"),
        before: timeOf(stacks, "before"),
        caller: caller === undefined ? null : labelOf(caller.frame),
      };
    });
}

function flameOf(name: string, stacks: readonly Stack[], depth: number, min: number): FlameNode {
  const children = groupBy(stacks, ({ frames }) => frames[depth])
    .filter((group) => timeOf(group.stacks, "now") > min)
    .map((group) => flameOf(labelOf(group.frame), group.stacks, depth + 1, min));

  const rounded = (micros: number) => Number(micros.toPrecision(4));
  return {
    name,
    value: rounded(timeOf(stacks, "now")),
    delta: rounded(growthOf(stacks)),
    children,
  };
}
