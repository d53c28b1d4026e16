/**
 * Collects the changes of all watched paths while the writes are replayed. The check of watches
 * (watches.ts) then compares them with the events that the clients received.
 */

import type { Change } from "../../../spec/models/znode-tree.ts";
import { parentOf } from "../../../spec/models/znode-tree.ts";
import type { History } from "../../history/history.ts";
import { Op } from "../../history/operations.ts";
import type { Timeline } from "./timeline.ts";
import type { UncertainState } from "./uncertain-state.ts";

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

  readonly #uncertain: UncertainState;

  /** Prepares for all watches in the history. */
  constructor({ operations }: History, { uncertain }: Timeline) {
    this.#uncertain = uncertain;
    for (let i = 0; i < operations.count; i++) {
      const recursive =
        operations.op[i] === Op.addWatch && operations.extra[i]!.watches === "persistentRecursive";
      if (recursive) {
        this.#below.set(operations.path[i]!, []);
      } else if (operations.watch[i] === 1 || operations.op[i] === Op.addWatch) {
        this.#changes.set(operations.path[i]!, []);
      }
    }
  }

  /** Records the changes that the txn with this zxid has made. */
  record(zxid: number, changes: readonly Change[]): void {
    if (this.#changes.size === 0 && this.#below.size === 0) return;
    for (const { kind, path } of changes) {
      this.#changes.get(path)?.push({ zxid, kind, path });
      if (kind === "childrenChanged" || this.#below.size === 0) continue;

      // A recursive watch on any ancestor sees the change too.
      for (let root = path; root !== ""; root = root === "/" ? "" : parentOf(root)) {
        this.#below.get(root)?.push({ zxid, kind, path });
      }
    }
  }

  /** Whether watches on this path can be judged. */
  isCertain(path: string, recursive: boolean): boolean {
    return !this.#uncertain.hidesChanges(path, recursive);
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
