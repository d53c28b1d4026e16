/**
 * Divides repeated work, such as mutants and seeds, into shards. `npm run check` runs only one
 * shard, which the commit chooses, so that all get their turn. The nightly run takes all.
 */
import { InvalidArgumentError } from "@commander-js/extra-typings";

/** The shard `number` of `count`, counted from 1. It is written as "2/4". */
export interface Shard {
  readonly number: number;
  readonly count: number;
}

/** The only shard of one. */
export const EVERYTHING: Shard = { number: 1, count: 1 };

/**
 * A parser for an option's value, such as "2/4".
 * @throws InvalidArgumentError
 */
export function parseShard(text: string): Shard {
  const [number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? [];
  if (number >= 1 && number <= count) return { number, count };
  throw new InvalidArgumentError("It must be a shard such as 2/4, the second of four.");
}

export function formatShard({ number, count }: Shard): string {
  return `${number}/${count}`;
}

/**
 * The items are dealt to the shards in turn, so neighbours, which tend to be alike, are spread over
 * all shards. If there are fewer items than shards, they are dealt again, so no shard is empty.
 */
export function shardOf<T>(items: readonly T[], { number, count }: Shard): T[] {
  const hands = Math.min(count, items.length);
  return items.filter((_, index) => index % hands === (number - 1) % hands);
}

/** A larger shard, for work that must have its turn in at least one of `runs` runs. */
export function atLeastOneIn(runs: number, shard: Shard): Shard {
  const count = Math.min(runs, shard.count);
  return { number: ((shard.number - 1) % count) + 1, count };
}

/**
 * The slow cases of a test that have their turn: a quarter. They differ more from each other than
 * seeds do, so their turn comes more often.
 */
export function casesInTurn<T>(cases: readonly T[], shard = testShard()): T[] {
  return shardOf(cases, atLeastOneIn(4, shard));
}

/** The shard that a test should take. `npm run check` sets the variable TEST_SHARD. */
export function testShard(): Shard {
  return parseShard(process.env["TEST_SHARD"] ?? formatShard(EVERYTHING));
}

/** The seeds that a test should try: its shard of `count` consecutive ones. */
export function testSeeds(count: number, first = 1): number[] {
  const all = Array.from({ length: count }, (_, index) => first + index);
  return shardOf(all, testShard());
}
