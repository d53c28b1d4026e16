/**
 * Tracks which znodes are uncertain in black-box mode, where the servers' logs are not available. A
 * write whose answer was lost may have taken effect or not; a session may have expired unnoticed,
 * together with its ephemeral nodes. The affected znodes are uncertain from the earliest zxid at
 * which this can have happened. For them, the zxid check accepts all answers that do not contradict
 * writes that certainly took effect; everything else is judged as strictly as with logs.
 */
import { parentOf } from "../../../../spec/models/znode-tree.ts";
import { type Effect, withoutNumber } from "../requests/effects.ts";

/** By path: the largest zxid up to which the state is certain. */
type Limits = Map<string, number>;

export class UncertainState {
  /** Limits for data, Stat and existence of a node. */
  readonly #nodes: Limits = new Map();

  /** Limits for the list of children and the parts of the Stat that depend on it. */
  readonly #lists: Limits = new Map();

  /** Names without numbers that unanswered sequential creates may have used. */
  readonly #prefixes: Limits = new Map();

  /** Limits for the existence of the nodes that unanswered deletes name. */
  readonly #deletes: Limits = new Map();

  get isEmpty(): boolean {
    return this.#nodes.size === 0 && this.#prefixes.size === 0;
  }

  /** Records that this change may have happened after `zxid`. */
  add(
    { path, kind, unnumbered }: Pick<Effect, "path" | "kind" | "unnumbered">,
    zxid: number,
  ): void {
    lower(unnumbered ? this.#prefixes : this.#nodes, path, zxid);
    if (kind === "create" || kind === "delete") lower(this.#lists, parentOf(path), zxid);
  }

  /** Records that an unanswered request may have deleted this node after `zxid`. */
  addDelete(path: string, zxid: number): void {
    lower(this.#deletes, path, zxid);
  }

  /** Whether an unanswered request may have deleted the node by `zxid`. */
  mayDelete(path: string, zxid: number): boolean {
    return (this.#deletes.get(path) ?? Number.POSITIVE_INFINITY) < zxid;
  }

  /** Whether the node itself may have changed unnoticed by `zxid`. */
  affectsNode(path: string, zxid: number): boolean {
    if ((this.#nodes.get(path) ?? Number.POSITIVE_INFINITY) < zxid) return true;
    if (this.#prefixes.size === 0) return false;
    const prefix = withoutNumber(path);
    return prefix !== null && (this.#prefixes.get(prefix) ?? Number.POSITIVE_INFINITY) < zxid;
  }

  /** Whether the node's list of children may have changed unnoticed by `zxid`. */
  affectsChildren(path: string, zxid: number): boolean {
    return (this.#lists.get(path) ?? Number.POSITIVE_INFINITY) < zxid;
  }

  /** Whether the effect or the answer of a write at `zxid` depends on something uncertain. */
  affectsWrite({ path, kind, unnumbered, isSelfDeleting }: Effect, zxid: number): boolean {
    if (isSelfDeleting || this.affectsNode(path, zxid)) return true;
    if (kind === "delete") return this.affectsChildren(path, zxid);

    // The number in an answered name comes from the parent's counter, which includes unanswered
    // creates.
    const numbered = unnumbered || withoutNumber(path) !== null;
    return (
      kind === "create" &&
      (this.affectsNode(parentOf(path), zxid) ||
        (numbered && this.affectsChildren(parentOf(path), zxid)))
    );
  }

  /** Whether watches on this path cannot be judged. */
  hidesChanges(path: string, recursive: boolean): boolean {
    const ever = Number.POSITIVE_INFINITY;
    if (this.affectsNode(path, ever) || this.affectsChildren(path, ever)) return true;
    if (!recursive || this.isEmpty) return false;

    const below = path === "/" ? "/" : `${path}/`;
    const isBelow = (other: string): boolean => other.startsWith(below);
    return [...this.#nodes.keys()].some(isBelow) || [...this.#prefixes.keys()].some(isBelow);
  }
}

function lower(limits: Limits, path: string, zxid: number): void {
  limits.set(path, Math.min(limits.get(path) ?? Number.POSITIVE_INFINITY, zxid));
}
