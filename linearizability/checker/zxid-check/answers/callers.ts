/**
 * Works out as whom a request was made, and whether the reference tree can decide its permissions.
 * `i` is the index of an operation in the history.
 */
import type { Caller } from "../../../../spec/models/permissions.ts";
import { parentOf, type ZnodeTree } from "../../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import type { History } from "../../../history/history.ts";
import { Outcome as Ended, Op } from "../../../history/operations.ts";
import { isForLogins } from "../requests/logins.ts";
import { BEYOND_MODEL } from "../timeline/timeline.ts";
import type { Access } from "./access.ts";
import { childOf } from "./keeper.ts";
import type { TreeSettings } from "./tree-settings.ts";

export class Callers {
  readonly #history: History;
  readonly #tree: ZnodeTree;
  readonly #settings: TreeSettings;

  constructor(history: History, tree: ZnodeTree, settings: TreeSettings) {
    this.#history = history;
    this.#tree = tree;
    this.#settings = settings;
  }

  /**
   * The caller for permission checks. It is undefined if the recorded logins do not decide the ACLs
   * in the request, or those of the znodes that it concerns.
   */
  callerOf(i: number): Caller | undefined {
    const { access, logins } = this.#settings;
    const ids = access && logins.idsOf(i);
    if (ids === undefined) return undefined;

    const { path, extra } = this.#history.operations;
    const { keeperOps, ops = keeperOps ?? [] } = extra[i]!;
    const isDecided = (named: string) => logins.decide(this.#tree.nodes.get(named)?.acl);

    const named = [path[i]!, ...ops.map(({ args }) => args.path)];
    const isKnown =
      logins.decideInRequest(this.#requestedAcl(i)) &&
      named.every((one) => isDecided(one) && isDecided(parentOf(one))) &&
      this.#descendantsConcerned(i).every(isDecided);
    return isKnown ? { ...access!, ids } : undefined;
  }

  accessOf(i: number, caller: Caller): Access {
    const { path, extra } = this.#history.operations;
    const { keeperOps, ops = keeperOps } = extra[i]!;

    const acls = new Map<string, readonly Acl[]>();
    for (const named of ops?.map(({ args }) => args.path) ?? [path[i]!]) {
      for (const one of [named, parentOf(named)]) {
        const node = this.#tree.nodes.get(one);
        if (node !== undefined) acls.set(one, node.acl);
      }
    }
    return { caller, acls };
  }

  /** The znodes below its path whose ACLs a request of ClickHouse Keeper depends on. */
  #descendantsConcerned(i: number): string[] {
    const { path, op, extra } = this.#history.operations;
    const tree = this.#tree;

    if (op[i] === Op.filteredList) {
      return tree.children(path[i]!).map((name) => childOf(path[i]!, name));
    }
    if (op[i] === Op.listRecursive) return tree.subtree(path[i]!);

    const removals = extra[i]!.keeperOps?.filter((part) => part.op === "removeRecursive") ?? [];
    return removals.flatMap(({ args }) => tree.subtree(args.path));
  }

  /** Whether the operation failed for a reason that the reference tree cannot decide. */
  isBeyondModel(i: number): boolean {
    const { outcome, err } = this.#history.operations;
    if (outcome[i] !== Ended.fail) return false;
    if (this.#settings.believed.has(err[i]!)) return true;
    if (!BEYOND_MODEL.has(err[i]!)) return false;

    const caller = this.callerOf(i);
    if (caller === undefined) return true;

    // A server also refuses an ACL that becomes too long when its logins replace the `auth`
    // entries.
    const hasLogins = caller.ids.some(({ scheme }) => scheme === "digest");
    const mayGrow = hasLogins && this.#requestedAcl(i).some(isForLogins);
    return err[i] === "INVALIDACL" && mayGrow;
  }

  /** The entries of all ACLs in a request. */
  #requestedAcl(i: number): readonly Acl[] {
    const { op, extra } = this.#history.operations;
    const { acl = [], keeperOps, ops = keeperOps ?? [] } = extra[i]!;

    // For a getACL, the column has the answer.
    if (op[i] === Op.getACL) return [];
    return [...acl, ...ops.flatMap(({ args }) => ("acl" in args ? args.acl : []))];
  }
}
