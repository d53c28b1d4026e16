import type { ClientStat } from "../../../../spec/models/znode-tree.ts";
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import type { History } from "../../../history/history.ts";
import { STAT_WIDTH, StatOffset } from "../../../history/operations.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** Returns the first field of the answer's Stat that differs. Unknown times are not compared. */
export function statDifference(
  history: History,
  timeline: Timeline,
  i: number,
  expected: ClientStat | null,
): { expected: string; actual: string } | null {
  const { operations } = history;
  const row = operations.stat[i]!;
  if (row < 0 || expected === null) return null;

  const { stats, sessions } = operations;
  const at = row * STAT_WIDTH;

  const differs = (field: Exclude<keyof typeof StatOffset, "ephemeralOwner">) => {
    const wanted = expected[field];
    const found = stats[at + StatOffset[field]]!;
    if (wanted === found || Number.isNaN(wanted)) return null;
    return {
      expected: `${field} ${formatField(field, wanted)}`,
      actual: `${field} ${formatField(field, found)}`,
    };
  };

  const owner = sessions.ids[stats[at + StatOffset.ephemeralOwner]!]!;

  if (owner !== expected.ephemeralOwner && !isContainerOrTtlOwner(owner)) {
    return {
      expected: `ephemeralOwner ${sessions.text(expected.ephemeralOwner)}`,
      actual: `ephemeralOwner ${sessions.text(owner)}`,
    };
  }

  const difference =
    differs("czxid") ??
    differs("mzxid") ??
    differs("version") ??
    differs("aversion") ??
    differs("dataLength") ??
    differs("ctime") ??
    differs("mtime");
  if (difference !== null) return difference;

  // The remaining fields depend on the children, which may have changed unnoticed.
  if (timeline.uncertain.affectsChildren(operations.path[i]!, timeline.orderedAt[i]!)) return null;
  return differs("cversion") ?? differs("pzxid") ?? differs("numChildren");
}

/** Whether an ephemeralOwner marks a container or a TTL node. The model shows 0 for these. */
function isContainerOrTtlOwner(owner: bigint): boolean {
  const top = BigInt.asUintN(64, owner) >> 56n;
  return top === 0xffn || BigInt.asUintN(64, owner) === 1n << 63n;
}

export function formatField(field: string, value: number): string {
  return field.endsWith("zxid") ? formatZxid(value as Zxid) : String(value);
}
