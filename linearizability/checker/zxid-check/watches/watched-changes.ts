/**
 * Collects the changes of all watched paths while the writes are executed. The check of watches
 * (watches.ts) then compares them with the events that the clients received.
 */

import { bisector, group } from "d3-array";
import type { Change } from "../../../../spec/models/znode-tree.ts";
import { parentOf } from "../../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import type { WatchEvent } from "../../../history/format.ts";
import type { History } from "../../../history/history.ts";
import { isWrite, Op, type Operations, Outcome } from "../../../history/operations.ts";
import { withoutNumber } from "../requests/effects.ts";
import type { HiddenTxns } from "../timeline/hidden-txns.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { UncertainState } from "../timeline/uncertain-state.ts";

/** A change that can trigger a watch. */
export interface WatchedChange {
  readonly zxid: number;
  readonly kind: Change["kind"];
  readonly path: string;

  /** The znode's ACL at that moment, if it is known. */
  readonly acl?: readonly Acl[] | undefined;
}

const BY_ZXID = bisector((change: WatchedChange) => change.zxid);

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
  constructor({ operations }: History, { uncertain, txn }: Timeline, hidden: HiddenTxns | null) {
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

    if (txn === null) this.#addRequestedAcls(operations);
  }

  /** Without logs, a znode may have had any ACL that a request has asked for, even a lost one. */
  #addRequestedAcls({ count, op, outcome, path, created, extra }: Operations): void {
    // A request for a sequential znode names only the beginning of its path.
    const numbered = group(
      new Set([...this.#changes.keys(), ...this.#below.keys()]),
      withoutNumber,
    );

    for (let i = 0; i < count; i++) {
      if (!isWrite(op[i]!) || outcome[i] === Outcome.fail) continue;

      const { acl, keeperOps, ops = keeperOps } = extra[i]!;
      const targets: readonly { path: string; acl?: readonly Acl[] | undefined }[] = ops?.map(
        ({ args }) => args,
      ) ?? [{ path: created[i] ?? path[i]!, acl }];

      for (const target of targets) {
        if (target.acl === undefined || !target.path.startsWith("/")) continue;

        const paths = [target.path, ...(numbered.get(target.path) ?? [])];
        for (const list of paths.flatMap((one) => this.#listsFor(one))) {
          this.#addAcl(list, target.acl);
        }
      }
    }
  }

  /** The lists of the watches that can report a change of this path. */
  #listsFor(path: string): WatchedChange[][] {
    const lists = [this.#changes.get(path)];
    for (let root = path; root !== ""; root = root === "/" ? "" : parentOf(root)) {
      lists.push(this.#below.get(root));
    }
    return lists.filter((list) => list !== undefined);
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
    list.push({ zxid, kind, path, acl });
    this.#addAcl(list, acl);
  }

  /** The ACLs that the znodes had at these changes. undefined stands for an unknown one. */
  aclsOf(changes: readonly WatchedChange[]): (readonly Acl[] | undefined)[] {
    return [...(this.#acls.get(changes)?.values() ?? [])];
  }

  /** A setACL fires no watch. But its ACL may hide the event for a watch that is restored later. */
  recordAcl(path: string, acl: readonly Acl[]): void {
    const list = this.#changes.get(path);
    if (list !== undefined) this.#addAcl(list, acl);
  }

  #addAcl(list: WatchedChange[], acl: readonly Acl[] | undefined): void {
    if (!this.#acls.has(list)) this.#acls.set(list, new Map());
    this.#acls.get(list)!.set(JSON.stringify(acl ?? null), acl);
  }

  /** The changes that an event with a zxid may report, whichever watch has caused it. */
  reportedBy({ zxid, type, path }: WatchEvent): WatchedChange[] {
    return this.#listsFor(path)
      .flatMap((list) => list.slice(BY_ZXID.left(list, zxid), BY_ZXID.right(list, zxid)))
      .filter((change) => change.kind === type && change.path === path);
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
