/**
 * The watches that clients have set on this server. The Database reports each change of a znode to
 * the table, which passes the event and its recipients to a "sink" that sends the notifications.
 *
 * A "watcher" is a client connection. All watches of one watcher on one path form a "registration",
 * with one bit per kind of watch. A registration is a numbered record (0 means none) in the list of
 * its path and in the list of its watcher. So an event costs time only for the watchers that it
 * reaches, and a closing connection only for its own registrations.
 *
 * This class replaces Apache's two WatchManagers (the "data table" and the "child table") and its
 * WatcherModeManager.
 *
 * As from 3.9 on, the kinds of watches of one connection on one path are independent of each other
 * (ZOOKEEPER-4466, -4471).
 */

import type { Zxid } from "../../../../spec/vocabulary.ts";
import { EventType } from "../../../common/protocol/watch-events.ts";
import { threshold } from "../../../common/threshold.ts";
import { RadixTree } from "../store/radix-tree.ts";
import { WatchRecords } from "./watch-records.ts";

/** Called by the database while it applies a txn. */
export interface WatchTriggers {
  /** Whether there are no watches at all. The database then need not build paths for events. */
  readonly isEmpty: boolean;

  nodeCreated(path: string, zxid: Zxid): void;
  nodeDeleted(path: string, zxid: Zxid): void;
  nodeDataChanged(path: string, zxid: Zxid): void;
}

/** `data`: set by getData and exists. `child`: set by getChildren. The others: set by addWatch. */
export type WatchKind = "data" | "child" | "persistent" | "persistentRecursive";

/** The watches that a check or a removal refers to (WatcherType). */
export type WatchSelection = WatchKind | "any";

/**
 * Called once for each event, with all watchers that are to receive it. The
 * array is reused after the call. A sink must not apply another txn, but may remove watchers.
 */
export type WatchSink<W> = (
  watchers: readonly W[],
  type: EventType,
  path: string,
  zxid: Zxid,
) => void;

const NO_PATHS: readonly string[] = [];

// Bits of a registration: one per kind. The standard watches, DATA and CHILD, fire only once.
const DATA = 1;
const CHILD = 2;
const PERSISTENT = 4;
const RECURSIVE = 8;

// The kinds that Apache keeps in each of its two tables.
const DATA_TABLE = DATA | PERSISTENT | RECURSIVE;
const CHILD_TABLE = CHILD | PERSISTENT;

const BITS: Readonly<Record<WatchSelection, number>> = {
  data: DATA,
  child: CHILD,
  persistent: PERSISTENT,
  persistentRecursive: RECURSIVE,
  any: DATA_TABLE | CHILD_TABLE,
};

/** A path in the radix tree of recursive watches takes up to two nodes, one of them with a Map. */
const BYTES_OF_RECURSIVE_WATCH = 352;

/** The memory that a registration with these bits takes outside its record. */
function bytesOfBits(bits: number): number {
  return (bits & RECURSIVE) === 0 ? 0 : BYTES_OF_RECURSIVE_WATCH;
}

/** No watch takes more memory than this, not counting the characters of its path. */
const MAX_BYTES_OF_WATCH = 512;

/**
 * Registrations of closed connections to remove per turn of the event loop. This takes one or two
 * milliseconds.
 */
const REMOVALS_PER_TURN = threshold("removed watches", 2000, 1);

/**
 * The cost of adding or removing a watch on this path, where a short path costs 1. Every 64
 * characters count as one more watch.
 */
function weightOf(path: string): number {
  return 1 + (path.length >>> 6);
}

/** All watches of one server. W is the type of the watchers. */
export class WatchTable<W extends object> implements WatchTriggers {
  readonly #sink: WatchSink<W>;
  #records = new WatchRecords<W>(bytesOfBits);

  /**
   * Recipients of the current event. They are collected first, because the sink may change the
   * table.
   */
  readonly #reached: W[] = [];

  // Number of registrations that Apache would have in each of its two tables.
  #dataWatches = 0;
  #childWatches = 0;

  /** The paths with recursive watches, and how many watches each has. */
  readonly #recursive = new RadixTree<number>();

  /**
   * Watchers that were removed, but whose registrations are not all gone yet. They get no events.
   */
  readonly #leaving = new Set<W>();

  /** Number of registrations that may still be removed before the next `sweep`. */
  #removalsLeft = REMOVALS_PER_TURN.value;

  /** Number of calls of `add` since the last `takeGrowth`. */
  #added = 0;

  constructor(sink: WatchSink<W>) {
    this.#sink = sink;
  }

  get isEmpty(): boolean {
    return this.#records.count === 0;
  }

  /** Sets a watch. Setting the same watch again changes nothing. */
  add(watcher: W, path: string, kind: WatchKind): void {
    // Registrations must not be added faster than old ones are removed, so each addition raises the
    // budget for removals.
    if (this.#leaving.size > 0) this.#removalsLeft += weightOf(path);

    this.#added++;
    const record = this.#records.ensure(watcher, path);
    this.#setBits(record, this.#records.bits(record) | BITS[kind]);
  }

  /** Memory in bytes used by the watches of this watcher. */
  bytesOf(watcher: W): number {
    return this.#records.bytesOf(watcher);
  }

  /**
   * An upper bound for the bytes by which the table has grown since the last call, not counting the
   * characters of paths.
   */
  takeGrowth(): number {
    const bytes = this.#added * MAX_BYTES_OF_WATCH;
    this.#added = 0;
    return bytes;
  }

  /** Whether the watcher has such a watch on this path (the request checkWatches). */
  has(watcher: W, path: string, selection: WatchSelection): boolean {
    const record = this.#records.find(watcher, path);
    return record !== 0 && (this.#records.bits(record) & BITS[selection]) !== 0;
  }

  /** Removes watches (the request removeWatches). Returns false if there were none (NOWATCHER). */
  remove(watcher: W, path: string, selection: WatchSelection): boolean {
    if (!this.has(watcher, path, selection)) return false;

    const record = this.#records.find(watcher, path);
    this.#setBits(record, this.#records.bits(record) & ~BITS[selection]);
    return true;
  }

  /**
   * Called when the connection closed: the watcher gets no more events. If there are thousands of
   * registrations to remove, `sweep` continues with them.
   */
  removeWatcher(watcher: W): void {
    if (!this.#removeSome(watcher)) this.#leaving.add(watcher);
  }

  /**
   * Continues to remove the registrations of closed connections, and frees unused memory once that
   * is done. It must be called at the end of each turn of the event loop.
   *
   * @returns whether registrations are left for the next turn
   */
  sweep(): boolean {
    for (const watcher of this.#leaving) {
      if (!this.#removeSome(watcher)) break;
      this.#leaving.delete(watcher);
    }

    this.#removalsLeft = REMOVALS_PER_TURN.value;
    if (this.#leaving.size > 0) return true;

    if (this.#records.isMostlyUnused) this.#records = this.#records.compacted();
    return false;
  }

  /** Triggers NodeCreated, then NodeChildrenChanged on the parent. */
  nodeCreated(path: string, zxid: Zxid): void {
    if (this.#records.count === 0) return;
    this.trigger(path, EventType.created, zxid);
    this.trigger(parentOf(path), EventType.childrenChanged, zxid);
  }

  /**
   * Triggers NodeDeleted, then NodeChildrenChanged on the parent. A watcher with both a data and a
   * child watch on the node gets one NodeDeleted.
   */
  nodeDeleted(path: string, zxid: Zxid): void {
    if (this.#records.count === 0) return;
    this.trigger(path, EventType.deleted, zxid);
    this.trigger(parentOf(path), EventType.childrenChanged, zxid);
  }

  /** Triggers NodeDataChanged. */
  nodeDataChanged(path: string, zxid: Zxid): void {
    if (this.#records.count === 0) return;
    this.trigger(path, EventType.dataChanged, zxid);
  }

  /** Passes one event to the sink, if any watch matches, and removes the one-time watches. */
  trigger(path: string, type: EventType, zxid: Zxid): void {
    this.#records.startGathering();
    this.#gather(path, reachedBy(type), type);
    for (const above of this.#watchedAncestors(path, type)) {
      this.#gather(above, RECURSIVE, type);
    }

    const reached = this.#reached;
    if (reached.length === 0) return;

    this.#sink(reached, type, path, zxid);
    reached.length = 0;
  }

  /** Number of data and child watches; a registration in both tables counts twice. */
  get watchCount(): number {
    return this.#dataWatches + this.#childWatches;
  }

  /** Number of registrations with a data, persistent or recursive watch. */
  get dataWatchCount(): number {
    return this.#dataWatches;
  }

  /** Number of different paths or watchers among those registrations. It scans the whole table. */
  countWithDataWatches(what: "paths" | "watchers"): number {
    return this.#records.countDistinct(what, DATA_TABLE);
  }

  /** Watched paths with the watchers of their data. The table may change between two paths. */
  *dataWatchersByPath(): Generator<readonly [string, readonly W[]]> {
    const records = this.#records;
    for (const [path, first] of records.paths()) {
      const watchers: W[] = [];
      for (let record = first; record !== 0; record = records.nextOfPath(record)) {
        if ((records.bits(record) & DATA_TABLE) !== 0) watchers.push(records.watcher(record));
      }
      if (watchers.length > 0) yield [path, watchers];
    }
  }

  /** Paths on which this watcher has data watches, in the order of registration. */
  dataWatchesOf(watcher: W): string[] {
    const records = this.#records;
    const first = records.firstOfWatcher(watcher);

    let count = 0;
    for (let at = first; at !== 0; at = records.nextOfWatcher(at)) {
      count += oneIfAny(records.bits(at) & DATA_TABLE);
    }

    // The array gets its final size at once, since a growing array would leave twice its size as
    // garbage. It is filled from the end, because the list has the newest registration first.
    const paths = new Array<string>(count);
    for (let at = first; at !== 0; at = records.nextOfWatcher(at)) {
      if ((records.bits(at) & DATA_TABLE) === 0) continue;
      count--;
      paths[count] = records.path(at);
    }
    return paths;
  }

  /** Removes all watches. */
  clear(): void {
    this.#records = new WatchRecords(bytesOfBits);
    this.#dataWatches = 0;
    this.#childWatches = 0;
    this.#recursive.clear();
    this.#leaving.clear();
  }

  /**
   * Removes registrations of the watcher within this turn's budget. Returns whether all are gone.
   */
  #removeSome(watcher: W): boolean {
    let record = this.#records.firstOfWatcher(watcher);
    while (record !== 0 && this.#removalsLeft > 0) {
      this.#removalsLeft -= weightOf(this.#records.path(record));
      const next = this.#records.nextOfWatcher(record);
      this.#setBits(record, 0);
      record = next;
    }
    return record === 0;
  }

  /** The paths above this one whose recursive watches the event reaches. */
  #watchedAncestors(path: string, type: EventType): readonly string[] {
    if (this.#recursive.size === 0 || type === EventType.childrenChanged) return NO_PATHS;

    // A prefix is an ancestor only if it ends before a slash: /app is not above /apple.
    const prefixes = this.#recursive.prefixesOf(path);
    return prefixes.filter((above) => above === "/" || path[above.length] === "/");
  }

  /** Adds to `#reached` the watchers that have one of the kinds in `mask` on this path. */
  #gather(path: string, mask: number, type: EventType): void {
    const records = this.#records;
    let record = records.firstOfPath(path);
    while (record !== 0) {
      // The record may be removed below, so its successor is read first.
      const next = records.nextOfPath(record);
      const bits = records.bits(record);

      if ((bits & mask) !== 0) {
        const watcher = records.watcher(record);
        const hasLeft = this.#leaving.size > 0 && this.#leaving.has(watcher);
        if (!hasLeft && records.gatherOnce(record)) this.#reached.push(watcher);

        // A standard watch is used up by its event. A watcher that has left loses all its watches.
        const spent = hasLeft ? bits : bits & spentBy(type) & mask;
        if (spent !== 0) this.#setBits(record, bits & ~spent);
      }

      record = next;
    }
  }

  /** Changes the bits of a registration and updates the counts. Without bits, it is removed. */
  #setBits(record: number, bits: number): void {
    const before = this.#records.bits(record);
    this.#dataWatches += oneIfAny(bits & DATA_TABLE) - oneIfAny(before & DATA_TABLE);
    this.#childWatches += oneIfAny(bits & CHILD_TABLE) - oneIfAny(before & CHILD_TABLE);

    const recursiveChange = oneIfAny(bits & RECURSIVE) - oneIfAny(before & RECURSIVE);
    if (recursiveChange !== 0) this.#countRecursive(this.#records.path(record), recursiveChange);

    if (bits === 0) {
      this.#records.remove(record);
    } else {
      this.#records.setBits(record, bits);
    }
  }

  #countRecursive(path: string, change: number): void {
    const count = (this.#recursive.get(path) ?? 0) + change;
    if (count === 0) {
      this.#recursive.delete(path);
    } else {
      this.#recursive.set(path, count);
    }
  }
}

/**
 * Bits of the registrations on the path itself that an event reaches. Recursive watches never
 * receive NodeChildrenChanged.
 */
function reachedBy(type: EventType): number {
  if (type === EventType.deleted) return DATA_TABLE | CHILD_TABLE;
  return type === EventType.childrenChanged ? CHILD_TABLE : DATA_TABLE;
}

/** Bits of the standard watches that an event removes. */
function spentBy(type: EventType): number {
  if (type === EventType.deleted) return DATA | CHILD;
  return type === EventType.childrenChanged ? CHILD : DATA;
}

function oneIfAny(bits: number): number {
  return bits === 0 ? 0 : 1;
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}
