/** Lets fast-check find a smaller schedule that violates the same property. */
import fc from "fast-check";
import type { Schedule } from "./schedule.ts";
import { type Outcome, simulate } from "./simulate.ts";

/**
 * Leaving out a strike changes the timing of all that follows, and with it whether a rare race happens. So a smaller
 * schedule gets several seeds before it counts as passing.
 */
const TRIES = 3;
/** A few strikes alone make a short run, which can be tried more often. */
const TRIES_OF_THE_LAST = 12;
/** The first strike of a shortened schedule comes after this time, when there are sessions and znodes. */
const WARM_UP_MS = 300;

/** Returns the smallest failing schedule that it has found within the time. */
export async function shrink(schedule: Schedule, outcome: Outcome, withinMs: number): Promise<Schedule> {
  const untilMs = performance.now() + withinMs;
  const { name } = outcome.failures[0]!;
  let smallest = schedule;
  const passes = async (parts: Partial<Schedule>, tries = TRIES): Promise<boolean> => {
    for (let tried = 0; tried < tries && performance.now() < untilMs; tried++) {
      const changed = { ...smallest, ...parts, seed: smallest.seed + tried };
      const strikes = changed.strikes.filter(({ atMs }) => atMs < changed.faultMs).sort((a, b) => a.atMs - b.atMs);
      const { failures } = await simulate({ ...changed, strikes });
      if (failures[0]?.name !== name) continue;
      smallest = { ...changed, strikes };
      return false;
    }
    return true;
  };
  /** `present`: the value that is known to fail. */
  const reduce = async <K extends keyof Schedule>(
    key: K,
    values: fc.Arbitrary<Schedule[K]>,
    present = smallest[key],
  ) => {
    const property = fc.asyncProperty(values, async (value) => value !== present && (await passes({ [key]: value })));
    await fc.check(property, { examples: [[present]], numRuns: 1 });
  };

  // These two steps change nothing that happens before the cause, so they keep even the rarest race.
  await passes({ strikes: schedule.strikes.filter((it) => it.when === undefined || outcome.struck.includes(it)) }, 1);
  for (let passingMs = 0; smallest.strikes.filter(({ atMs }) => atMs >= passingMs).length > 1; ) {
    const faultMs = Math.ceil((passingMs + smallest.faultMs) / 2);
    if (faultMs === smallest.faultMs) break;
    if (await passes({ faultMs }, 1)) passingMs = faultMs;
  }
  // Now the cause is among the last strikes.
  for (let count = 6; count < smallest.strikes.length; count *= 2) {
    const last = smallest.strikes.slice(-count);
    const earlierMs = Math.max(0, last[0]!.atMs - WARM_UP_MS);
    const strikes = last.map((strike) => ({ ...strike, atMs: strike.atMs - earlierMs }));
    await passes({ strikes, faultMs: smallest.faultMs - earlierMs }, TRIES_OF_THE_LAST);
  }
  for (let before = ""; before !== JSON.stringify(smallest) && performance.now() < untilMs; ) {
    before = JSON.stringify(smallest);
    await reduce("lasting", fc.constantFrom(null, smallest.lasting));
    await reduce("restores", fc.boolean());
    // Whole kinds of faults go first.
    for (const kind of new Set(smallest.strikes.map(({ nemesis }) => nemesis)))
      await passes({ strikes: smallest.strikes.filter(({ nemesis }) => nemesis !== kind) });
    // fast-check leaves out the first elements first, and the latest strikes disturb the rest least.
    const latestFirst = smallest.strikes.toReversed();
    await reduce("strikes", fc.subarray(latestFirst), latestFirst);
    const lastEndMs = Math.max(0, ...smallest.strikes.map(({ atMs, holdMs }) => atMs + holdMs + 1));
    if (lastEndMs < smallest.faultMs) await passes({ faultMs: lastEndMs });
    await reduce("workloads", fc.subarray([...smallest.workloads], { minLength: 1 }));
    await reduce("features", fc.subarray([...smallest.features]));
    await reduce("observers", fc.nat(smallest.observers));
    await reduce("voters", fc.constantFrom(Math.min(3, smallest.voters), smallest.voters));
  }
  return smallest;
}
