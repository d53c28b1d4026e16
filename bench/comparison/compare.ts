/**
 * Compares two revisions within a given time. Suspected and undecided changes are measured again on
 * newly started servers, and reported only if they are confirmed.
 */

import type { Change } from "../results.ts";
import { HEADLINES } from "./headlines.ts";
import { type LookOptions, lookAt, type Measured, type Sides } from "./in-turns.ts";
import { lookAtLightLoad } from "./light-load.ts";
import { lookAtStarts } from "./starts.ts";
import { type Estimate, isSettled, judge, judgeBoth, pooled } from "./statistics.ts";

export interface CompareOptions extends Pick<LookOptions, "dataDir" | "doing"> {
  /** Total time in ms. */
  readonly withinMs: number;
}

/**
 * Share of the time for the first measurement if something is suspicious; the second one uses the
 * rest. Otherwise the first one continues.
 */
const FIRST_LOOK_IF_SUSPICIOUS = 0.5;
const FIRST_LOOK = 0.8;
const LIGHT_LOAD = 0.2;
const STARTS = 0.9;
/** Share of the time after which no further measurement begins. */
const LAST_LOOK = 0.92;

export async function compare(
  sides: Sides,
  { withinMs, dataDir, doing }: CompareOptions,
): Promise<Change[]> {
  const beganMs = performance.now();
  const isBefore = (share: number): boolean => performance.now() < beganMs + share * withinMs;
  const first = {
    dataDir,
    doing,
    isDecided: (estimate: Estimate) => judge(estimate) !== "undecided",
  };
  const light = await lookAtLightLoad(sides, { ...first, goesOn: () => isBefore(LIGHT_LOAD) });
  const loads = await lookAt(HEADLINES, sides, {
    ...first,
    goesOn: (known) => isBefore(known.some(isSuspicious) ? FIRST_LOOK_IF_SUSPICIOUS : FIRST_LOOK),
  });
  const isLate = loads.some(isSuspicious);
  const starts = await lookAtStarts(sides, {
    ...first,
    goesOn: () => isBefore(isLate ? FIRST_LOOK_IF_SUSPICIOUS + (STARTS - FIRST_LOOK) : STARTS),
  });
  let changes = [...loads, ...light, ...starts].map(
    (measured): Change => ({ ...measured, verdict: judge(measured) }),
  );
  const next = { dataDir, doing, isDecided: isSettled, goesOn: () => isBefore(1) };
  for (
    let open = changes.filter(({ verdict }) => verdict !== "same");
    open.length > 0 && isBefore(LAST_LOOK);
  ) {
    const names = open.map(({ name }) => name);
    doing(`another look, on fresh servers: ${names.join(", ")}`);
    const wanted = HEADLINES.filter(({ name }) => names.includes(name));
    const again = [
      ...(wanted.length === 0 ? [] : await lookAt(wanted, sides, next)),
      ...(light.some(({ name }) => names.includes(name)) ? await lookAtLightLoad(sides, next) : []),
      ...(starts.some(({ name }) => names.includes(name)) ? await lookAtStarts(sides, next) : []),
    ];
    changes = changes.map((change) => {
      const other = again.find(({ name }) => name === change.name);
      return other === undefined || !names.includes(change.name) ? change : both(change, other);
    });
    open = changes.filter(({ verdict }) => verdict === "undecided");
  }
  // The medians of the two sides are from different turns, so their ratio would contradict the
  // change.
  return changes.map((it) =>
    Number.isFinite(it.change) ? { ...it, now: it.before * (1 + it.change) } : it,
  );
}

function isSuspicious(estimate: Estimate): boolean {
  const verdict = judge(estimate);
  return verdict === "slower" || verdict === "faster";
}

function both(first: Change, second: Measured): Change {
  return { ...first, ...pooled([first, second]), verdict: judgeBoth(first, second) };
}
