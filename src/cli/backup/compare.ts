/** Finds where two histories fork, and the znodes that differ between two trees. */
import {
  findingOf,
  haveSamePeriodAt,
  type Lineage,
  lastCommon,
  lastUpTo,
  lastZxidOf,
  withJump,
} from "../../../spec/ensemble/lineage.ts";
import { type Acl, counterOf, formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { txnIdOfEntry } from "../../common/protocol/lineage-text.ts";
import { logsFrom } from "../../server/persistence/file-names.ts";
import type { DataTree } from "../../server/tree/data-tree.ts";
import { nodesBelow } from "../../server/tree/data-tree.ts";
import { CONFIG_PATH } from "../../server/tree/database.ts";
import type { DataDirectory } from "./data-directory.ts";

/**
 * The last zxid that two histories have in common. As a leader does, this also looks up the last
 * txn of `own` in the logs of `other`, which are in `directory`.
 *
 * `isByZxids` is true if nothing but equal zxids speaks for the result.
 */
export async function lastCommonIn(
  own: Lineage,
  other: Lineage,
  directory: DataDirectory,
): Promise<{ readonly common: Zxid; readonly isByZxids: boolean }> {
  const last = lastZxidOf(own);
  let found = last === lastZxidOf(other) ? other.lastTxnId : null;
  let refined = other;

  if (found === null && counterOf(last) > 0 && lastUpTo(other, last) === last) {
    let previous: Zxid | null = null;
    await directory.walk(logsFrom(await directory.logs(), last).slice(0, 2), ({ zxid, entry }) => {
      if (zxid === last) found = txnIdOfEntry(entry);

      // Within an epoch, a jump only shows that a log is missing.
      const beginsEpoch = previous !== null && counterOf(zxid) === 1;
      if (zxid > last && beginsEpoch) refined = withJump(other, previous!, zxid);

      previous = zxid;
      return zxid < last;
    });
  }

  const finding = findingOf(own.lastTxnId, found);
  const common = lastCommon(own, refined, finding);
  const isShown = common === 0 || finding === "same" || haveSamePeriodAt(own, other, common);
  return { common, isByZxids: !isShown };
}

/** A node that is not the same in both trees. */
export interface Difference {
  readonly path: string;
  /** "first" or "second" if only that tree has the node. */
  readonly only: "first" | "second" | null;
  /** Differences of a node that is in both trees: "data", "ACL", "version 3, 4". */
  readonly what: readonly string[];
}

/**
 * Compares depth first. Below /zookeeper, each server has its own counters and times, so only data
 * and ACLs are compared there. The data of a configuration is compared only if a reconfig has
 * written it.
 */
export function* differences(first: DataTree, second: DataTree): Generator<Difference> {
  for (const node of nodesBelow(first, first.root)) {
    const path = first.path(node);
    const other = second.get(path);
    if (other === undefined) {
      yield { path, only: "first", what: [] };
      continue;
    }

    const what: string[] = [];
    const isDataComparable =
      !isLocalConfiguration(first, path) && !isLocalConfiguration(second, path);
    if (isDataComparable && !isSameData(first.data(node), second.data(other))) what.push("data");
    if (!isSameAcl(first.acl(node), second.acl(other))) what.push("ACL");

    if (!isWithin(path, "/zookeeper")) {
      const otherStat = second.stat(other);
      for (const [field, value] of Object.entries(first.stat(node))) {
        const otherValue = otherStat[field as keyof typeof otherStat];
        if (value !== otherValue) {
          what.push(
            `${field} ${formatStatField(field, value)}, ${formatStatField(field, otherValue)}`,
          );
        }
      }
    }

    if (what.length > 0) yield { path, only: null, what };
  }

  for (const node of nodesBelow(second, second.root)) {
    const path = second.path(node);
    if (first.get(path) === undefined) yield { path, only: "second", what: [] };
  }
}

/**
 * Whether this is /zookeeper/config as a server wrote it from its own zoo.cfg. Each server does
 * that at the beginning of an epoch, without a txn, so the counter of the node's mzxid is 0.
 */
function isLocalConfiguration(tree: DataTree, path: string): boolean {
  return path === CONFIG_PATH && counterOf(tree.stat(tree.get(path)!).mzxid as Zxid) === 0;
}

function isSameData(one: Buffer | null, other: Buffer | null): boolean {
  return one === null || other === null ? one === other : one.equals(other);
}

function formatStatField(field: string, value: number | bigint): string {
  return field.endsWith("zxid") ? formatZxid(value as Zxid) : String(value);
}

/** Whether the path is `top` or below it. */
export function isWithin(path: string, top: string): boolean {
  return path === top || top === "/" || path.startsWith(`${top}/`);
}

/** Compares ACLs regardless of the order of their entries. */
export function isSameAcl(one: readonly Acl[], other: readonly Acl[]): boolean {
  return canonicalAcl(one) === canonicalAcl(other);
}

function canonicalAcl(acl: readonly Acl[]): string {
  return JSON.stringify(acl.map(({ perms, scheme, id }) => [scheme, id, perms]).sort());
}
