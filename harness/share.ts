/**
 * Divides repeated work, such as mutants and seeds, into shares. `npm run check` runs only one
 * share, which the commit chooses, so that all get their turn. The nightly run takes all.
 */
import { InvalidArgumentError } from "@commander-js/extra-typings";

/** The share `number` of `count`, counted from 1. It is written as "2/4". */
export interface Share {
  readonly number: number;
  readonly count: number;
}

/** The only share of one. */
export const EVERYTHING: Share = { number: 1, count: 1 };

/**
 * A parser for an option's value, such as "2/4".
 * @throws InvalidArgumentError
 */
export function parseShare(text: string): Share {
  const [number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? [];
  if (number >= 1 && number <= count) return { number, count };
  throw new InvalidArgumentError("It must be a share such as 2/4, the second of four.");
}

export function formatShare({ number, count }: Share): string {
  return `${number}/${count}`;
}

/**
 * The items are dealt to the shares in turn, so neighbours, which tend to be alike, are spread over
 * all shares. If there are fewer items than shares, they are dealt again, so no share is empty.
 */
export function shareOf<T>(items: readonly T[], { number, count }: Share): T[] {
  const hands = Math.min(count, items.length);
  return items.filter((_, index) => index % hands === (number - 1) % hands);
}

/** A larger share, for work that must have its turn in at least one of `runs` runs. */
export function atLeastOneIn(runs: number, share: Share): Share {
  const count = Math.min(runs, share.count);
  return { number: ((share.number - 1) % count) + 1, count };
}

/**
 * The slow cases or test files that have their turn: a quarter. They differ more from each other
 * than seeds do, so their turn comes more often.
 */
export function casesInTurn<T>(cases: readonly T[], share = testShare()): T[] {
  return shareOf(cases, atLeastOneIn(4, share));
}

/** The share that a test should take. `npm run check` sets the variable TEST_SHARE. */
export function testShare(): Share {
  return parseShare(process.env["TEST_SHARE"] ?? formatShare(EVERYTHING));
}

/** The seeds that a test should try: its share of `count` consecutive ones. */
export function testSeeds(count: number, first = 1): number[] {
  const all = Array.from({ length: count }, (_, index) => first + index);
  return shareOf(all, testShare());
}
