/**
 * The client's watches by absolute path, kept so that they can be set again on a new connection
 * (ZKWatchManager).
 */
import { EventType } from "../common/protocol/watch-events.ts";
import { parentOf } from "./paths.ts";

/** Connection state of the session as the application sees it (Watcher.Event.KeeperState). */
export type SessionState =
  | "Disconnected"
  | "SyncConnected"
  | "AuthFailed"
  | "ConnectedReadOnly"
  | "Expired"
  | "Closed";

export type WatchedEventType =
  | "None"
  | "NodeCreated"
  | "NodeDeleted"
  | "NodeDataChanged"
  | "NodeChildrenChanged"
  | "DataWatchRemoved"
  | "ChildWatchRemoved"
  | "PersistentWatchRemoved";

export interface WatchedEvent {
  readonly type: WatchedEventType;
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

/** The tables of a server's watches. `exist` is a data watch on a node that did not exist. */
export type WatchKind = "data" | "exist" | "child" | "persistent" | "recursive";

export const WATCH_KINDS: readonly WatchKind[] = [
  "data",
  "exist",
  "child",
  "persistent",
  "recursive",
];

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

export function watchedEventType(type: number): WatchedEventType | undefined {
  return NAMES[type];
}

/**
 * The one watch on a path from which all loops on that path get their events. Up to 3.8, Apache
 * ZooKeeper keeps one kind of watch per path and connection, and any other replaces it. So while
 * this watch exists, no other is sent for its path, and the others get their events from it too.
 * Before a recursive watch, a persistent one is sent as well: newer servers keep both, and only the
 * latter tells of children that the client may not read.
 */
export interface SharedWatch {
  readonly watcher: Watcher;
  recursive: boolean;
}

export class WatchRegistry {
  /** These outlive a session. */
  readonly shared = new Map<string, SharedWatch>();
  readonly #tables: Readonly<Record<WatchKind, Table>> = {
    data: new Map(),
    exist: new Map(),
    child: new Map(),
    persistent: new Map(),
    recursive: new Map(),
  };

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
  triggered(type: number, path: string): ReadonlySet<Watcher> {
    const { data, exist, child, persistent, recursive } = this.#tables;
    const watchers = new Set<Watcher>();
    if (type !== EventType.childrenChanged) {
      useUp(data, path, watchers);
      useUp(exist, path, watchers);
    }
    if (type === EventType.childrenChanged || type === EventType.deleted) {
      useUp(child, path, watchers);
    }
    collect(persistent, path, watchers);
    const own = this.shared.get(path);
    if (own !== undefined) watchers.add(own.watcher);
    // Recursive watches receive events for the children themselves; NodeChildrenChanged is only for
    // the other kinds.
    if (type !== EventType.childrenChanged && recursive.size + this.shared.size > 0) {
      for (let at = path; ; at = parentOf(at)) {
        const above = this.shared.get(at);
        if (above?.recursive) watchers.add(above.watcher);
        collect(recursive, at, watchers);
        if (at === "/") break;
      }
    }
    return watchers;
  }

  /**
   * The node whose children this event has changed, if a server will not say so because its watch
   * is recursive.
   */
  implied(type: number, path: string): string | null {
    if (this.shared.size === 0 || (type !== EventType.created && type !== EventType.deleted)) {
      return null;
    }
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
      for (const one of watchers) {
        if (watcher !== undefined && one !== watcher) continue;
        watchers.delete(one);
        removed.set(one, kind);
      }
      if (watchers.size === 0) table.delete(path);
    }
    return removed;
  }

  has(path: string, kinds: readonly WatchKind[], watcher?: Watcher): boolean {
    return kinds.some((kind) => {
      const watchers = this.#tables[kind].get(path);
      return watchers !== undefined && (watcher === undefined || watchers.has(watcher));
    });
  }

  /** Whether other watchers still need the server's watch if this watcher is removed. */
  othersThan(path: string, kinds: readonly WatchKind[], watcher: Watcher | undefined): boolean {
    if (this.shared.has(path)) return true;
    if (watcher === undefined) return false;
    return kinds.some((kind) => {
      const watchers = this.#tables[kind].get(path);
      return watchers !== undefined && watchers.size > (watchers.has(watcher) ? 1 : 0);
    });
  }

  paths(kind: WatchKind): readonly string[] {
    const paths = new Set(this.#tables[kind].keys());
    for (const [path, { recursive }] of this.shared) {
      if (kind === "persistent" || (kind === "recursive" && recursive)) paths.add(path);
    }
    return [...paths];
  }

  get size(): number {
    return Object.values(this.#tables).reduce((sum, table) => sum + table.size, 0);
  }

  /** Removes all watches when the session has ended, and returns their watchers, each once. */
  drain(): ReadonlySet<Watcher> {
    const all = new Set<Watcher>();
    for (const table of Object.values(this.#tables)) {
      for (const path of [...table.keys()]) useUp(table, path, all);
    }
    return all;
  }
}

function collect(table: Table, path: string, into: Set<Watcher>): void {
  const watchers = table.get(path);
  if (watchers !== undefined) for (const watcher of watchers) into.add(watcher);
}

function useUp(table: Table, path: string, into: Set<Watcher>): void {
  collect(table, path, into);
  table.delete(path);
}
