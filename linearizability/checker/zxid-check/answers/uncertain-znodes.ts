/**
 * The part of the zxid check that handles uncertain znodes in black-box mode. A znode is uncertain
 * if an unanswered write or an unnoticed expiry may have changed it (uncertain-state.ts), so the
 * reference tree cannot predict the answers about it.
 *
 * A write to such a znode is not checked but forced: the tree is changed to match the client's
 * answer, so that the rest of the tree remains exact. A read is only required not to return a value
 * older than the last write that certainly took effect.
 */
import {
  type Change,
  type ModelNode,
  parentOf,
  type Stamp,
  type ZnodeTree,
} from "../../../../spec/models/znode-tree.ts";
import type { History } from "../../../history/history.ts";
import { Op, Outcome, STAT_WIDTH, StatOffset } from "../../../history/operations.ts";
import { hex, quote } from "../../findings/describe.ts";
import { type Effect, effectsOf } from "../requests/effects.ts";
import { OPEN } from "../requests/model-writes.ts";
import { Fate, type Timeline } from "../timeline/timeline.ts";

export interface Difference {
  readonly expected: string;
  readonly actual: string;
}

export class UncertainZnodes {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #tree: ZnodeTree;

  /**
   * By path: the last write that certainly changed it, up to the current position of the zxid
   * check.
   */
  readonly #last = new Map<string, { readonly effect: Effect; readonly zxid: number }>();

  constructor(history: History, timeline: Timeline, tree: ZnodeTree) {
    this.#history = history;
    this.#timeline = timeline;
    this.#tree = tree;
  }

  /** Whether the effect or the answer of this write depends on something uncertain. */
  isUncertainWrite(i: number, zxid: number): boolean {
    const { uncertain, fate } = this.#timeline;
    const { operations } = this.#history;
    if (fate[i] === Fate.resolved) return true;
    if (uncertain.isEmpty) return false;

    const subs = operations.op[i] === Op.multi ? (operations.extra[i]!.ops ?? []) : [];
    if (subs.some(({ op, args }) => op === "check" && uncertain.affectsNode(args.path, zxid)))
      return true;
    return effectsOf(operations, i).some((effect) => uncertain.affectsWrite(effect, zxid));
  }

  /**
   * Applies a write without checking its conditions. Returns the changes that can trigger watches.
   */
  force(i: number, stamp: Stamp): Change[] {
    const changes: Change[] = [];
    const { operations } = this.#history;
    if (operations.outcome[i] === Outcome.fail) return changes;

    for (const effect of effectsOf(operations, i)) {
      // The name of a sequential node is unknown if its create was not answered.
      if (effect.unnumbered) continue;
      if (this.#forceOne(effect, stamp)) changes.push(...this.#tree.changes);
      if (effect.kind !== "acl") this.#last.set(effect.path, { effect, zxid: stamp.zxid });
    }
    return changes;
  }

  /** Records a write that was judged and applied normally. */
  recordCertainWrite(i: number, zxid: number): void {
    const { operations } = this.#history;
    if (operations.outcome[i] !== Outcome.ok) return;
    for (const effect of effectsOf(operations, i)) {
      if (effect.kind !== "acl") this.#last.set(effect.path, { effect, zxid });
    }
  }

  /** Whether a read is about an uncertain znode, and must be judged by `judgeRead`. */
  isUncertainRead(i: number): boolean {
    return this.#timeline.uncertain.affectsNode(
      this.#history.operations.path[i]!,
      this.#timeline.orderedAt[i]!,
    );
  }

  /**
   * Compares a read of an uncertain znode with the last certain write. Returns null if the answer
   * is possible.
   */
  judgeRead(i: number): Difference | null {
    const { operations } = this.#history;
    const row = operations.stat[i]!;
    const last = this.#last.get(operations.path[i]!);
    if (row < 0 || operations.outcome[i] !== Outcome.ok) return null;

    const mzxid = operations.stats[row * STAT_WIDTH + StatOffset.mzxid]!;
    const version = operations.stats[row * STAT_WIDTH + StatOffset.version]!;
    const data = operations.op[i] === Op.getData ? `${quote(operations.data[i]!)}, ` : "";
    const actual = `${data}version ${version}, mzxid ${hex(mzxid)}`;
    if (mzxid > this.#timeline.orderedAt[i]!) {
      return { expected: "nothing newer than the reply itself", actual };
    }

    // A value that is newer than the last certain write may come from an unanswered one.
    if (last === undefined || mzxid > last.zxid) return null;

    const { kind, data: written, version: writtenVersion, owner, isSelfDeleting } = last.effect;
    if (mzxid < last.zxid) {
      const what = kind === "delete" ? "deleted" : `written as ${quote(written)}`;
      return { expected: `what was ${what} at ${hex(last.zxid)}`, actual };
    }

    // The read shows the last certain write itself, so it must agree with that write.
    if (kind === "delete") return { expected: `deleted at ${hex(last.zxid)}`, actual };
    if (operations.op[i] === Op.getData && operations.data[i] !== written) {
      return { expected: quote(written), actual };
    }
    const found = operations.stats[row * STAT_WIDTH + StatOffset.ephemeralOwner]!;
    if (kind === "create" && !isSelfDeleting && owner !== found) {
      const name = (session: number): string =>
        operations.sessions.text(operations.sessions.ids[session]!);

      return { expected: `ephemeralOwner ${name(owner)}`, actual: `ephemeralOwner ${name(found)}` };
    }
    const expected = kind === "create" ? 0 : writtenVersion;
    return expected === null || expected === version
      ? null
      : { expected: `version ${expected}`, actual };
  }

  /** Whether a list of children matches the tree, apart from uncertain children. */
  fitsChildren(i: number, node: ModelNode): boolean {
    const path = this.#history.operations.path[i]!;
    const zxid = this.#timeline.orderedAt[i]!;
    const below = path === "/" ? "/" : `${path}/`;
    const names = this.#history.operations.extra[i]!.children ?? [];
    const found = new Set(names);
    const isUncertain = (name: string): boolean =>
      this.#timeline.uncertain.affectsNode(below + name, zxid);
    return (
      found.size === names.length &&
      [...found].every((name) => node.children.has(name) || isUncertain(name)) &&
      [...node.children].every((name) => found.has(name) || isUncertain(name))
    );
  }

  /** Returns false if nothing changed. */
  #forceOne({ path, kind, data, owner, version, isSelfDeleting }: Effect, stamp: Stamp): boolean {
    const tree = this.#tree;
    switch (kind) {
      case "create": {
        this.#deleteSubtree(path, stamp);
        this.#ensureExists(parentOf(path), stamp);
        const mode = owner !== 0 ? "ephemeral" : "persistent";
        tree.write(
          { op: "create", path, data, acl: OPEN, mode: isSelfDeleting ? "container" : mode },
          stamp,
        );
        return true;
      }

      case "set": {
        if (!tree.nodes.has(path)) this.#ensureExists(path, stamp);
        tree.write({ op: "setData", path, data, version: -1 }, stamp);
        if (version !== null) tree.nodes.set(path, { ...tree.nodes.get(path)!, version });
        return true;
      }

      case "delete": {
        if (!tree.nodes.has(path)) return false;
        for (const name of tree.children(path)) this.#deleteSubtree(`${path}/${name}`, stamp);
        tree.write({ op: "delete", path, version: -1 }, stamp);
        return true;
      }

      case "acl":
        return false;
    }
  }

  /** Removes the node and everything below it, since they must have been deleted. */
  #deleteSubtree(path: string, stamp: Stamp): void {
    if (!this.#tree.nodes.has(path)) return;
    for (const name of this.#tree.children(path)) this.#deleteSubtree(`${path}/${name}`, stamp);
    this.#tree.write({ op: "delete", path, version: -1 }, stamp);
  }

  /** Creates the node if necessary, since it must exist and be able to have children. */
  #ensureExists(path: string, stamp: Stamp): void {
    const { nodes } = this.#tree;
    const node = nodes.get(path);
    if (node === undefined) {
      this.#ensureExists(parentOf(path), stamp);
      this.#tree.write({ op: "create", path, data: null, acl: OPEN, mode: "persistent" }, stamp);
    } else if (typeof node.owner === "bigint") {
      nodes.set(path, { ...node, owner: null });
    }
  }
}
