/**
 * Restores a client's watches after it has reconnected (Apache's DataTree.setWatches).
 *
 * Watches belong to a connection, so the client sends them again, with the last zxid that it has
 * seen. If a watched node has changed since that zxid, the client gets the event that it missed.
 * Otherwise the watch is registered again.
 */

import { reportProgress } from "../../../common/progress.ts";
import { EventType } from "../../../common/protocol/watch-events.ts";
import type { DataTree } from "../data-tree.ts";
import type { WatchKind, WatchTable } from "./watch-table.ts";

type Paths = readonly (string | null)[] | null;

/**
 * The watches that a client sends after it reconnected (setWatches, setWatches2). A null list is
 * empty.
 */
export interface SetWatchesLists {
  /** The last zxid that the client has seen; it knows all changes up to there. */
  readonly relativeZxid: number;

  readonly dataWatches: Paths;
  readonly existWatches: Paths;
  readonly childWatches: Paths;
  readonly persistentWatches?: Paths;
  readonly persistentRecursiveWatches?: Paths;
}

/**
 * Registers the watches that still apply, and calls `missedEvent` for the others. A node that was
 * created and deleted in the meantime is not noticed.
 */
export function setWatches<W extends object>(
  tree: DataTree,
  watches: WatchTable<W>,
  watcher: W,
  lists: SetWatchesLists,
  missedEvent: (watcher: W, type: EventType, path: string) => void,
): void {
  for (const { paths, kind, missed } of watchGroups(tree, lists)) {
    for (const path of paths ?? []) {
      reportProgress();
      if (path === null) continue;

      const event = missed(path);
      if (event === null) {
        watches.add(watcher, path, kind);
      } else {
        missedEvent(watcher, event, path);
      }
    }
  }
}

/** One list of the request, and how its watches are restored. */
interface WatchGroup {
  readonly paths: Paths | undefined;
  readonly kind: WatchKind;

  /** The event that the client has missed; null if there was none. */
  missed(path: string): EventType | null;
}

function watchGroups(tree: DataTree, lists: SetWatchesLists): readonly WatchGroup[] {
  const { relativeZxid } = lists;
  const nothing = (): null => null;

  return [
    {
      paths: lists.dataWatches,
      kind: "data",
      missed(path) {
        const node = tree.get(path);
        if (node === undefined) return EventType.deleted;
        return tree.mzxid(node) > relativeZxid ? EventType.dataChanged : null;
      },
    },
    // These watches were set by `exists` on a node that did not exist.
    {
      paths: lists.existWatches,
      kind: "data",
      missed: (path) => (tree.get(path) === undefined ? null : EventType.created),
    },
    {
      paths: lists.childWatches,
      kind: "child",
      missed(path) {
        const node = tree.get(path);
        if (node === undefined) return EventType.deleted;
        return tree.pzxid(node) > relativeZxid ? EventType.childrenChanged : null;
      },
    },
    // As in Apache, persistent watches get no events for the time without a connection.
    { paths: lists.persistentWatches, kind: "persistent", missed: nothing },
    { paths: lists.persistentRecursiveWatches, kind: "persistentRecursive", missed: nothing },
  ];
}
