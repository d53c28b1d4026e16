/** Compares the nodes of two trees. */
import { type Acl, counterOf, formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { DataTree } from "../../server/tree/data-tree.ts";
import { nodesBelow } from "../../server/tree/data-tree.ts";
import { CONFIG_PATH } from "../../server/tree/database.ts";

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
    const data = first.data(node);
    const otherData = second.data(other);
    const isSame =
      data === null || otherData === null ? data === otherData : data.equals(otherData);
    if (!isSame && !isOwnConfiguration(first, path) && !isOwnConfiguration(second, path)) {
      what.push("data");
    }
    if (!isSameAcl(first.acl(node), second.acl(other))) what.push("ACL");
    if (!isWithin(path, "/zookeeper")) {
      const stat = second.stat(other);
      for (const [key, value] of Object.entries(first.stat(node))) {
        const otherValue = stat[key as keyof typeof stat];
        if (value !== otherValue) {
          what.push(`${key} ${shown(key, value)}, ${shown(key, otherValue)}`);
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
 * At the beginning of an epoch, each server writes the configuration that is in its zoo.cfg,
 * without a txn.
 */
function isOwnConfiguration(tree: DataTree, path: string): boolean {
  return path === CONFIG_PATH && counterOf(tree.stat(tree.get(path)!).mzxid as Zxid) === 0;
}

function shown(key: string, value: number | bigint): string {
  return key.endsWith("zxid") ? formatZxid(value as Zxid) : String(value);
}

/** Whether the path is `top` or below it. */
export function isWithin(path: string, top: string): boolean {
  return path === top || top === "/" || path.startsWith(`${top}/`);
}

/** Compares ACLs regardless of the order of their entries. */
export function isSameAcl(one: readonly Acl[], other: readonly Acl[]): boolean {
  return aclText(one) === aclText(other);
}

function aclText(acl: readonly Acl[]): string {
  return JSON.stringify(acl.map(({ perms, scheme, id }) => [scheme, id, perms]).sort());
}
