/**
 * Restores a client's watches after it has reconnected (Apache's DataTree.setWatches).
 *
 * Watches belong to a connection, so the client sends them again, with the last zxid that it has
 * seen. If a watched node has changed since that zxid, the client gets the event that it missed.
 * Otherwise the watch is registered again.
 */

import { EventType } from "../../../common/protocol/watch-events.ts";
import { threshold } from "../../../common/threshold.ts";
import type { DataTree } from "../data-tree.ts";
import { type WatchKind, type WatchTable, weightOf } from "./watch-table.ts";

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

/** The work is paused after this many watches, which take about a millisecond to register. */
const WATCHES_PER_SLICE = threshold("restored watches", 1000, 1);

/**
 * Registers the watches that still apply, and calls `missedEvent` for the others. A node that was
 * created and deleted in the meantime is not noticed.
 *
 * There may be tens of thousands of watches, so the generator yields after each slice, and the
 * caller may then apply txns. If a txn changes a path that has not been handled yet, that change is
 * reported as missed too.
 */
export function* setWatches<W extends object>(
  tree: DataTree,
  watches: WatchTable<W>,
  watcher: W,
  lists: SetWatchesLists,
  missedEvent: (watcher: W, type: EventType, path: string) => void,
): Generator<void, void> {
  let budget = WATCHES_PER_SLICE.value;

  for (const { paths, kind, missed } of watchGroups(tree, lists)) {
    for (const path of paths ?? []) {
      if (path === null) continue;

      const event = missed(path);
      if (event === null) {
        watches.add(watcher, path, kind);
      } else {
        missedEvent(watcher, event, path);
      }

      budget -= weightOf(path);
      if (budget <= 0) {
        budget = WATCHES_PER_SLICE.value;
        yield;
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
