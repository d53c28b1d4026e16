/**
 * Collects the changes of all watched paths while the writes are replayed. The check of watches
 * (watches.ts) then compares them with the events that the clients received.
 */

import type { Change } from "../../../../spec/models/znode-tree.ts";
import { parentOf } from "../../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import type { History } from "../../../history/history.ts";
import { Op } from "../../../history/operations.ts";
import type { HiddenTxns } from "../timeline/hidden-txns.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { UncertainState } from "../timeline/uncertain-state.ts";

/** A change that can trigger a watch. */
export interface WatchedChange {
  readonly zxid: number;
  readonly kind: Change["kind"];
  readonly path: string;
}

export class WatchedChanges {
  /** By path, in order. */
  readonly #changes = new Map<string, WatchedChange[]>();

  /** By the root of a recursive watch: all changes at or below it. */
  readonly #below = new Map<string, WatchedChange[]>();

  /** By the same lists: the different ACLs that the changed znodes had. */
  readonly #acls = new Map<readonly WatchedChange[], Map<string, readonly Acl[] | undefined>>();

  readonly #uncertain: UncertainState;

  /** The txns whose changes are missing here; null if only those of uncertain znodes are. */
  readonly hidden: HiddenTxns | null;

  /** Prepares for all watches in the history. */
  constructor({ operations }: History, { uncertain }: Timeline, hidden: HiddenTxns | null) {
    this.#uncertain = uncertain;
    this.hidden = hidden;

    for (let i = 0; i < operations.count; i++) {
      const { watches, restored } = operations.extra[i]!;
      if (operations.op[i] === Op.addWatch && watches === "persistentRecursive") {
        this.#below.set(operations.path[i]!, []);
      } else if (operations.watch[i] === 1 || operations.op[i] === Op.addWatch) {
        this.#changes.set(operations.path[i]!, []);
      }

      for (const [kind, paths] of Object.entries(restored?.watches ?? {})) {
        const lists = kind === "persistentRecursive" ? this.#below : this.#changes;
        for (const path of paths) lists.set(path, []);
      }
    }
  }

  /** Records the changes that the txn with this zxid has made. */
  record(zxid: number, changes: readonly Change[]): void {
    if (this.#changes.size === 0 && this.#below.size === 0) return;

    for (const change of changes) {
      const { kind, path } = change;
      this.#add(this.#changes.get(path), zxid, change);
      if (kind === "childrenChanged" || this.#below.size === 0) continue;

      // A recursive watch on any ancestor sees the change too.
      for (let root = path; root !== ""; root = root === "/" ? "" : parentOf(root)) {
        this.#add(this.#below.get(root), zxid, change);
      }
    }
  }

  #add(list: WatchedChange[] | undefined, zxid: number, { kind, path, acl }: Change): void {
    if (list === undefined) return;
    list.push({ zxid, kind, path });

    if (!this.#acls.has(list)) this.#acls.set(list, new Map());
    this.#acls.get(list)!.set(JSON.stringify(acl ?? null), acl);
  }

  /** The ACLs that the znodes had at these changes. undefined stands for an unknown one. */
  aclsOf(changes: readonly WatchedChange[]): (readonly Acl[] | undefined)[] {
    return [...(this.#acls.get(changes)?.values() ?? [])];
  }

  /** Whether watches on this path can be judged. */
  isCertain(path: string, recursive: boolean): boolean {
    return this.hidden !== null || !this.#uncertain.hidesChanges(path, recursive);
  }

  /** The changes of one path, in order. */
  of(path: string): readonly WatchedChange[] {
    return this.#changes.get(path) ?? [];
  }

  /** Changes of the path and everything below it, without childrenChanged. */
  below(root: string): readonly WatchedChange[] {
    return this.#below.get(root) ?? [];
  }
}
