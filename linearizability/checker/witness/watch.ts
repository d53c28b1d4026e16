/** One watch of a client, and the next event that it must receive. */
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { WatchEvent } from "../../history/format.ts";
import type { WatchedChange } from "./watched-changes.ts";

/** `exist`: set on a node that did not exist. */
export type WatchKind = "data" | "exist" | "child" | "persistent" | "persistentRecursive";

const NEVER = Number.POSITIVE_INFINITY;

export class Watch {
  readonly kind: WatchKind;
  readonly path: string;
  /** The operation that set it. */
  readonly op: number;
  /** The reply that arrived although the event should have come before it. */
  overdueBy = -1;
  readonly #changes: readonly WatchedChange[];
  /** Index of the next change that it must report. */
  #next: number;

  constructor(
    kind: WatchKind,
    path: string,
    op: number,
    changes: readonly WatchedChange[],
    since: number,
  ) {
    this.kind = kind;
    this.path = path;
    this.op = op;
    this.#changes = changes;
    this.#next = this.#firstAfter(since);
  }

  get isPersistent(): boolean {
    return this.kind === "persistent" || this.kind === "persistentRecursive";
  }

  /** Zxid of the next change; Infinity if there is none. */
  get due(): number {
    return this.#changes[this.#next]?.zxid ?? NEVER;
  }

  /** A copy of the watch with its overdue event, while the original continues. */
  asOverdue(): Watch {
    const copy = new Watch(this.kind, this.path, this.op, this.#changes, -1);
    copy.overdueBy = this.overdueBy;
    copy.#next = this.#next;
    return copy;
  }

  advance(): void {
    this.#next = this.#matching(this.#next + 1);
  }

  skipTo(zxid: number): void {
    this.#next = this.#firstAfter(zxid);
  }

  /** Whether the watch can receive this event. */
  concerns({ type, path }: WatchEvent): boolean {
    if (this.kind === "persistentRecursive") {
      return (
        type !== "childrenChanged" &&
        (path === this.path || path.startsWith(`${this.path === "/" ? "" : this.path}/`))
      );
    }
    return path === this.path && this.#hears(type);
  }

  /**
   * Zxid of the change that the event reports to this watch; Infinity if it is not the next change
   * that the watch must report. `catchingUp`: the watch was just set again, so the event may report
   * the present state instead.
   */
  tells(event: WatchEvent, catchingUp: boolean): number {
    if (!this.concerns(event)) return NEVER;
    if (catchingUp && event.zxid < 0 && !this.isPersistent) return this.#tellsState(event);
    // When a persistent watch is set again, it reports changes from an unknown point on; the same
    // applies to a watch on a node that was created and deleted in the meantime.
    const anyLater = catchingUp && (this.isPersistent || this.kind === "exist");
    const last = anyLater ? this.#changes.length : this.#next + 1;
    for (let at = this.#next; at < last && at < this.#changes.length; at++) {
      const change = this.#changes[at]!;
      if (change.kind !== event.type || change.path !== event.path) continue;
      if (event.zxid >= 0 && event.zxid !== change.zxid) continue;
      if (catchingUp) this.#next = at;
      return change.zxid;
    }
    return NEVER;
  }

  // ---- set again

  /** Called for a new connection of a client that has seen everything up to `relativeZxid`. */
  setAgain(relativeZxid: number): void {
    this.#next = this.#firstAfter(relativeZxid);
  }

  /**
   * Called for the first reply on a new connection, at `zxid`: earlier changes need not be reported
   * any more.
   */
  caughtUp(zxid: number): void {
    if (this.isPersistent) {
      this.#next = this.#firstAfter(zxid);
    }
    // The node was created and deleted; whether this is reported depends on timing.
    else if (this.kind === "exist" && this.#goneBy(zxid)) {
      this.#next = this.#firstAfter(zxid);
    }
  }

  describeNext(): string {
    const change = this.#changes[this.#next];
    return change === undefined
      ? "nothing"
      : `${change.kind} ${change.path} at ${formatZxid(change.zxid as Zxid)}`;
  }

  /**
   * setWatches compares the present state with what the client has seen; that state may result from
   * any later change.
   */
  #tellsState({ type }: WatchEvent): number {
    const first = this.#next;
    for (let at = first; at < this.#changes.length; at++) {
      const { kind } = this.#changes[at]!;
      // Without a difference, the watch is set silently, and reports the next change as usual.
      const told = stateEvent(this.kind, kind);
      if (told === type || (at === first && kind === type)) return this.#changes[first]!.zxid;
    }
    return NEVER;
  }

  #goneBy(zxid: number): boolean {
    let gone = false;
    for (let at = this.#next; at < this.#changes.length && this.#changes[at]!.zxid <= zxid; at++) {
      const { kind } = this.#changes[at]!;
      if (kind === "created" || kind === "dataChanged") {
        gone = false;
      } else if (kind === "deleted") {
        gone = true;
      }
    }
    return gone;
  }

  #firstAfter(zxid: number): number {
    let low = 0;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#changes[middle]!.zxid <= zxid) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return this.#matching(low);
  }

  #matching(from: number): number {
    let at = from;
    while (at < this.#changes.length && !this.#hears(this.#changes[at]!.kind)) at++;
    return at;
  }

  #hears(kind: WatchedChange["kind"]): boolean {
    switch (this.kind) {
      case "persistent":
        return true;
      case "persistentRecursive":
        return kind !== "childrenChanged";
      case "child":
        return kind === "childrenChanged" || kind === "deleted";
      default:
        return kind !== "childrenChanged";
    }
  }
}

/**
 * The event that setWatches reports for a node whose last change was this; null if the watch is set
 * silently.
 */
function stateEvent(kind: WatchKind, last: WatchedChange["kind"]): WatchedChange["kind"] | null {
  if (kind === "exist") return last === "deleted" ? null : "created";
  if (last === "deleted") return "deleted";
  return kind === "child" ? "childrenChanged" : "dataChanged";
}
