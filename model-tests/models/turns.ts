/** Which of the quick searches a run of `npm run check` makes. */
import { atLeastOneIn, type Shard, shardOf } from "../../harness/shard.ts";
import type { Search } from "../model-checker/search.ts";

/** The searches that take 20 s or more. Most shards make one of them. */
export const LONGEST_SEARCHES = [
  "zab/crash and break",
  "servers/transfer",
  "servers/any fault",
  "zab/three txns",
  "repair/break",
  "joined/crash",
  "servers/lock at a follower",
  "servers/reconfig of a role",
  "servers/early answer",
  "repair/crash",
  "joined/start",
  "joined/break",
  "repair/two damages",
  "election/new epoch",
  "servers/late write",
  "reconfig/two changes",
  "disks/emptied",
];

/** The shard's part of the longest searches, and a quarter of the others. */
export function searchesInTurn(searches: readonly Search[], shard: Shard): Search[] {
  const longest = LONGEST_SEARCHES.flatMap((name) => searches.filter((it) => it.name === name));
  const others = searches.filter((search) => !longest.includes(search));

  return [...shardOf(others, atLeastOneIn(4, shard)), ...shardOf(longest, shard)];
}
