/**
 * Compares the costs of two revisions within a given time.
 *
 * A first pass measures every figure: the CPU time of each kind of request, of a light load and of
 * a start, and the memory of a server. Two processes of the same code can differ by chance, so
 * suspected and undecided changes are measured again on newly started servers, as long as time
 * remains.
 */

import type { Change } from "../results.ts";
import { HEADLINES } from "./headlines.ts";
import { type Measured, measureRequests, type PassOptions, type Sides } from "./in-turns.ts";
import { measureLightLoad } from "./light-load.ts";
import { measureStarts } from "./starts.ts";
import { type Estimate, isSettled, judge, judgeBoth, pooled } from "./statistics.ts";

export interface CompareOptions extends Pick<PassOptions, "dataDir" | "reportProgress"> {
  /** Total time in ms. */
  readonly withinMs: number;
}

// The schedule. Each constant is the share of the total time at which a measurement stops.
const END_OF_LIGHT_LOAD = 0.2;
const END_OF_REQUESTS = 0.8;
const END_OF_STARTS = 0.9;

/** If a change is suspected, the first pass ends early and leaves time for a second one. */
const EARLY_END_OF_REQUESTS = 0.5;
const EARLY_END_OF_STARTS = EARLY_END_OF_REQUESTS + (END_OF_STARTS - END_OF_REQUESTS);

/** No further pass begins after this share of the time. */
const LAST_PASS = 0.92;

/** Returns the change of each figure from `sides.before` to `sides.now`, with its verdict. */
export async function compare(
  sides: Sides,
  { withinMs, dataDir, reportProgress }: CompareOptions,
): Promise<Change[]> {
  const beganMs = performance.now();
  const isBefore = (share: number): boolean => performance.now() < beganMs + share * withinMs;

  const firstPass = {
    dataDir,
    reportProgress,
    isDecided: (estimate: Estimate) => judge(estimate) !== "undecided",
  };
  const light = await measureLightLoad(sides, {
    ...firstPass,
    hasTimeLeft: () => isBefore(END_OF_LIGHT_LOAD),
  });
  const requests = await measureRequests(HEADLINES, sides, {
    ...firstPass,
    hasTimeLeft: (estimates) =>
      isBefore(estimates.some(isSuspicious) ? EARLY_END_OF_REQUESTS : END_OF_REQUESTS),
  });
  const endOfStarts = requests.some(isSuspicious) ? EARLY_END_OF_STARTS : END_OF_STARTS;
  const starts = await measureStarts(sides, {
    ...firstPass,
    hasTimeLeft: () => isBefore(endOfStarts),
  });

  let changes = [...requests, ...light, ...starts].map(
    (measured): Change => ({ ...measured, verdict: judge(measured) }),
  );

  // The second pass repeats every figure that may have changed. Further passes repeat those that
  // are still undecided.
  const laterPass = {
    dataDir,
    reportProgress,
    isDecided: isSettled,
    hasTimeLeft: () => isBefore(1),
  };
  let unsettled = changes.filter(({ verdict }) => verdict !== "same");
  while (unsettled.length > 0 && isBefore(LAST_PASS)) {
    const names = unsettled.map(({ name }) => name);
    const isUnsettled = ({ name }: { readonly name: string }) => names.includes(name);
    reportProgress(`another look, on fresh servers: ${names.join(", ")}`);

    const headlines = HEADLINES.filter(isUnsettled);
    const repeated: Measured[] = [];
    if (headlines.length > 0)
      repeated.push(...(await measureRequests(headlines, sides, laterPass)));
    if (light.some(isUnsettled)) repeated.push(...(await measureLightLoad(sides, laterPass)));
    if (starts.some(isUnsettled)) repeated.push(...(await measureStarts(sides, laterPass)));

    changes = changes.map((change) => {
      const second = repeated.find(({ name }) => name === change.name);
      return second !== undefined && isUnsettled(change) ? combine(change, second) : change;
    });
    unsettled = changes.filter(({ verdict }) => verdict === "undecided");
  }

  // The medians of the two sides are from different turns, so their ratio could contradict the
  // estimated change. The cost that is shown for "now" is therefore derived from that change.
  return changes.map((figure) =>
    Number.isFinite(figure.change)
      ? { ...figure, now: figure.before * (1 + figure.change) }
      : figure,
  );
}

function isSuspicious(estimate: Estimate): boolean {
  const verdict = judge(estimate);
  return verdict === "slower" || verdict === "faster";
}

function combine(first: Change, second: Measured): Change {
  return { ...first, ...pooled([first, second]), verdict: judgeBoth(first, second) };
}
