/**
 * Watch events, and the client's registry of its watches (ZKWatchManager in Apache ZooKeeper). A
 * server only says what has happened to which path. The registry knows which of the application's
 * functions want that event, and which watches must be set again on a new connection. Its paths are
 * the server's, with the chroot.
 */
import { EventType } from "../common/protocol/watch-events.ts";
import { parentOf } from "./paths.ts";

/** Connection state of the session as the application sees it (Watcher.Event.KeeperState). */
export type SessionState =
  "Disconnected" | "SyncConnected" | "AuthFailed" | "ConnectedReadOnly" | "Expired" | "Closed";

/**
 * What a watch event reports. "None" concerns no node: the session has ended, or a loop of `watch`
 * may have missed events. The types that end in "WatchRemoved" follow `removeWatches`.
 */
export type WatchedEventType =
  | "None"
  | "NodeCreated"
  | "NodeDeleted"
  | "NodeDataChanged"
  | "NodeChildrenChanged"
  | "DataWatchRemoved"
  | "ChildWatchRemoved"
  | "PersistentWatchRemoved";

/** What a watcher is called with. It has no data; read the node to get that. */
export interface WatchedEvent {
  /** What has happened. */
  readonly type: WatchedEventType;
  /** "SyncConnected", except in the last event of a session, where it says how that has ended. */
  readonly state: SessionState;
  /** The path as passed by the application; null for events of type None. */
  readonly path: string | null;
}

/**
 * Receives each event of its watch, in order with the replies before and after it. When the session
 * ends (Expired, AuthFailed, Closed), every watcher gets one last event of type None.
 * Disconnections are not reported here (see `ZooKeeper.onState`), because the watch is set again on
 * the next connection.
 */
export type Watcher = (event: WatchedEvent) => void;

/**
 * The kinds of watches, as the protocol lists them when they are restored. The first three fire
 * once. `exist` is a data watch on a node that did not exist.
 */
export type WatchKind = "data" | "exist" | "child" | "persistent" | "recursive";

export const WATCH_KINDS: readonly WatchKind[] = [
  "data",
  "exist",
  "child",
  "persistent",
  "recursive",
];

/** The watchers of one kind, by path. */
type Table = Map<string, Set<Watcher>>;

const NAMES: Readonly<Record<number, WatchedEventType>> = {
  [EventType.created]: "NodeCreated",
  [EventType.deleted]: "NodeDeleted",
  [EventType.dataChanged]: "NodeDataChanged",
  [EventType.childrenChanged]: "NodeChildrenChanged",
  [EventType.dataWatchRemoved]: "DataWatchRemoved",
  [EventType.childWatchRemoved]: "ChildWatchRemoved",
  [EventType.persistentWatchRemoved]: "PersistentWatchRemoved",
};

/** The name of an event type of the protocol; undefined if there is no such type. */
export function watchedEventType(type: number): WatchedEventType | undefined {
  return NAMES[type];
}

/**
 * The one persistent watch on a path from which all subscriptions to that path get their events
 * (events.ts).
 *
 * Up to 3.8, Apache ZooKeeper keeps one kind of watch per path and connection, and a watch of
 * another kind replaces it. So while a shared watch exists, no other watch is sent for its path,
 * and ordinary watchers get their events from it too.
 */
export interface SharedWatch {
  readonly watcher: Watcher;
  /** Becomes true as soon as any watcher of the path is recursive, and then stays true. */
  recursive: boolean;
}

/** All watches of one client. */
export class WatchRegistry {
  /** The shared watches by path. Unlike the others, they outlive a session. */
  readonly shared = new Map<string, SharedWatch>();

  readonly #tables: Readonly<Record<WatchKind, Table>> = {
    data: new Map(),
    exist: new Map(),
    child: new Map(),
    persistent: new Map(),
    recursive: new Map(),
  };

  /** Registers a watcher. One that is added twice is still called once. */
  add(kind: WatchKind, path: string, watcher: Watcher): void {
    const table = this.#tables[kind];
    const watchers = table.get(path);
    if (watchers === undefined) {
      table.set(path, new Set([watcher]));
    } else {
      watchers.add(watcher);
    }
  }

  /** The watchers for an event, each once. Removes the one-shot watches that it triggers. */
  trigger(type: number, path: string): ReadonlySet<Watcher> {
    const { data, exist, child, persistent, recursive } = this.#tables;
    const watchers = new Set<Watcher>();

    // The one-shot watches.
    if (type !== EventType.childrenChanged) {
      consume(data, path, watchers);
      consume(exist, path, watchers);
    }
    if (type === EventType.childrenChanged || type === EventType.deleted) {
      consume(child, path, watchers);
    }

    // The persistent watches on the node itself.
    collect(persistent, path, watchers);
    const shared = this.shared.get(path);
    if (shared !== undefined) watchers.add(shared.watcher);

    // The recursive watches on the node and its ancestors. They get no NodeChildrenChanged, because
    // they get the events of the children themselves.
    if (type !== EventType.childrenChanged && recursive.size + this.shared.size > 0) {
      for (let ancestor = path; ; ancestor = parentOf(ancestor)) {
        const sharedAbove = this.shared.get(ancestor);
        if (sharedAbove?.recursive) watchers.add(sharedAbove.watcher);
        collect(recursive, ancestor, watchers);
        if (ancestor === "/") break;
      }
    }

    return watchers;
  }

  /**
   * If the event creates or deletes a node whose parent has a recursive shared watch, returns that
   * parent; otherwise null. A server may send no NodeChildrenChanged for such a parent, although
   * its other watchers expect one.
   */
  parentWithImpliedEvent(type: number, path: string): string | null {
    const changesChildren = type === EventType.created || type === EventType.deleted;
    if (this.shared.size === 0 || !changesChildren) return null;

    const parent = parentOf(path);
    return this.shared.get(parent)?.recursive ? parent : null;
  }

  /**
   * Removes watches of these kinds on a path: all, or only those of one watcher. Returns the
   * removed watches by watcher.
   */
  remove(
    path: string,
    kinds: readonly WatchKind[],
    watcher: Watcher | undefined,
  ): ReadonlyMap<Watcher, WatchKind> {
    const removed = new Map<Watcher, WatchKind>();
    for (const kind of kinds) {
      const table = this.#tables[kind];
      const watchers = table.get(path);
      if (watchers === undefined) continue;

      for (const candidate of watchers) {
        if (watcher !== undefined && candidate !== watcher) continue;
        watchers.delete(candidate);
        removed.set(candidate, kind);
      }
      if (watchers.size === 0) table.delete(path);
    }
    return removed;
  }

  /** Whether the path has a watch of one of these kinds: any, or one of this watcher. */
  has(path: string, kinds: readonly WatchKind[], watcher?: Watcher): boolean {
    return kinds.some((kind) => {
      const watchers = this.#tables[kind].get(path);
      return watchers !== undefined && (watcher === undefined || watchers.has(watcher));
    });
  }

  /** Whether other watchers still need the server's watch if this watcher is removed. */
  isNeededWithout(
    path: string,
    kinds: readonly WatchKind[],
    watcher: Watcher | undefined,
  ): boolean {
    if (this.shared.has(path)) return true;
    if (watcher === undefined) return false;

    return kinds.some((kind) => {
      const watchers = this.#tables[kind].get(path);
      return watchers !== undefined && watchers.size > (watchers.has(watcher) ? 1 : 0);
    });
  }

  /** The paths on which a new connection must set a watch of this kind. */
  paths(kind: WatchKind): readonly string[] {
    const paths = new Set(this.#tables[kind].keys());

    // A recursive shared watch is set as a persistent watch too. Newer servers keep both, and only
    // the persistent one reports changes of children that the client may not read.
    for (const [path, { recursive }] of this.shared) {
      if (kind === "persistent" || (kind === "recursive" && recursive)) paths.add(path);
    }
    return [...paths];
  }

  /** Number of watched paths, counted once for each kind, without the shared watches. */
  get size(): number {
    return Object.values(this.#tables).reduce((sum, table) => sum + table.size, 0);
  }

  /** Removes all watches when the session has ended, and returns their watchers, each once. */
  drain(): ReadonlySet<Watcher> {
    const all = new Set<Watcher>();
    for (const table of Object.values(this.#tables)) {
      for (const path of [...table.keys()]) consume(table, path, all);
    }
    return all;
  }
}

/** Adds the watchers of a path to a set. */
function collect(table: Table, path: string, into: Set<Watcher>): void {
  const watchers = table.get(path);
  if (watchers === undefined) return;
  for (const watcher of watchers) into.add(watcher);
}

/** Like `collect`, for watches that fire only once. */
function consume(table: Table, path: string, into: Set<Watcher>): void {
  collect(table, path, into);
  table.delete(path);
}
