/**
 * One watch of a client, for the check of watch events (watches.ts). The zxid check has already
 * listed all changes of the watched path, so a watch is a cursor in that list: it points at the
 * next change for which the client must receive an event.
 */

import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import type { WatchEvent } from "../../../history/format.ts";
import { describeChange } from "../../findings/phrases.ts";
import type { WatchedChange } from "./watched-changes.ts";

/** The kinds of watches. `exist` is a watch that `exists` has set on a missing node. */
export type WatchKind = "data" | "exist" | "child" | "persistent" | "persistentRecursive";

const NEVER = Number.POSITIVE_INFINITY;

export class Watch {
  readonly kind: WatchKind;
  readonly path: string;

  /** The operation that set it. */
  readonly op: number;

  /** The operation whose reply arrived although the event should have come before it; else -1. */
  overdueBy = -1;

  /** Whether it is being set again on a new connection, and the server has not confirmed that. */
  isCatchingUp = false;

  readonly #changes: readonly WatchedChange[];

  /** Index of the next change that it must report. */
  #next: number;

  /**
   * `changes` are those of the watched path, and `since` is the zxid at which the watch was set.
   */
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

  /** Moves a persistent watch on to its next change, after an event. */
  advance(): void {
    this.#next = this.#matching(this.#next + 1);
  }

  /** Skips all changes up to and including `zxid`. */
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
    return path === this.path && this.#isTriggeredBy(type);
  }

  /**
   * Returns the zxid of the change that the event reports to this watch; Infinity if it is not the
   * next change that the watch must report. While the watch is catching up, the event may report
   * the node's current state instead.
   */
  match(event: WatchEvent): number {
    const catchingUp = this.isCatchingUp;
    if (!this.concerns(event)) return NEVER;
    if (catchingUp && event.zxid < 0 && !this.isPersistent) return this.#matchCurrentState(event);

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

  /** Whether the event reports exactly the change that is due. */
  isNext({ zxid, type, path }: WatchEvent): boolean {
    const next = this.#changes[this.#next];
    return next?.zxid === zxid && next.kind === type && next.path === path;
  }

  /** Whether the event fits any change that the watch has not reported, and not only the next. */
  mayReport(event: WatchEvent): boolean {
    const fits = ({ kind, path, zxid }: WatchedChange): boolean => {
      if (path !== event.path) return false;
      if (event.zxid >= 0) return zxid === event.zxid && kind === event.type;
      return kind === event.type || stateEvent(this.kind, kind) === event.type;
    };
    return this.concerns(event) && this.#changes.slice(this.#next).some(fits);
  }

  // ---- after a reconnection, when the client sets its watches again

  /** Called for a new connection of a client that has seen everything up to `relativeZxid`. */
  setAgain(relativeZxid: number): void {
    this.#next = this.#firstAfter(relativeZxid);
    this.isCatchingUp = true;
  }

  /**
   * Called for the reply that confirms the watch on a new connection, at `zxid`. Some earlier
   * changes need not be reported any more.
   */
  caughtUp(zxid: number, { knowsAllChanges }: { readonly knowsAllChanges: boolean }): void {
    this.isCatchingUp = false;

    // If the node of an `exist` watch was created and deleted again, timing decides whether that is
    // reported.
    const mayBeGone = !knowsAllChanges || this.#isDeletedBy(zxid);
    if (this.isPersistent || (this.kind === "exist" && mayBeGone)) {
      this.#next = this.#firstAfter(zxid);
    }
  }

  /** The change that is due, as a part of a sentence. There must be one. */
  describeNext(): string {
    const next = this.#changes[this.#next]!;
    const what = describeChange({ type: next.kind, path: next.path });
    return `${what} (transaction ${formatZxid(next.zxid as Zxid)})`;
  }

  /**
   * Like `match`, for an event that setWatches has triggered. The server compares the node's
   * current state with what the client has seen, and that state may result from any later change.
   */
  #matchCurrentState({ type }: WatchEvent): number {
    const first = this.#next;
    for (let at = first; at < this.#changes.length; at++) {
      const { kind } = this.#changes[at]!;
      // Without a difference, the watch is set silently, and reports the next change as usual.
      const reported = stateEvent(this.kind, kind);
      if (reported === type || (at === first && kind === type)) return this.#changes[first]!.zxid;
    }
    return NEVER;
  }

  /** Whether the last of the unreported changes up to `zxid` has left the node deleted. */
  #isDeletedBy(zxid: number): boolean {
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

  /** The index of the first change after `zxid` that triggers this watch. */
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

  /** The index of the first change from the index `from` on that triggers this watch. */
  #matching(from: number): number {
    let at = from;
    while (at < this.#changes.length && !this.#isTriggeredBy(this.#changes[at]!.kind)) at++;
    return at;
  }

  #isTriggeredBy(kind: WatchedChange["kind"]): boolean {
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
