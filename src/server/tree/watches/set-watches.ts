import { EventType } from "../../../common/protocol/watch-events.ts";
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

/** Registering so many watches takes about a millisecond. */
const WATCHES_OF_PIECE = 1000;

/**
 * Registers the watches that still apply, and reports the events that the client missed
 * (DataTree.setWatches). A node that was created and deleted in the meantime is not noticed.
 *
 * There may be tens of thousands, so the caller may apply txns after each piece: a path that
 * changes before its turn has been missed too.
 */
export function* setWatches<W extends object>(
  tree: DataTree,
  watches: WatchTable<W>,
  watcher: W,
  lists: SetWatchesLists,
  missedEvent: (watcher: W, type: EventType, path: string) => void,
): Generator<void, void> {
  let left = WATCHES_OF_PIECE;
  for (const { paths, kind, missed } of missedBy(tree, lists)) {
    for (const path of paths ?? []) {
      if (path === null) continue;
      const event = missed(path);
      if (event === null) {
        watches.add(watcher, path, kind);
      } else {
        missedEvent(watcher, event, path);
      }
      left -= weightOf(path);
      if (left > 0) continue;
      left = WATCHES_OF_PIECE;
      yield;
    }
  }
}

interface Kind {
  readonly paths: Paths | undefined;
  readonly kind: WatchKind;
  /** The event that the client has missed; null if there was none. */
  missed(path: string): EventType | null;
}

function missedBy(tree: DataTree, lists: SetWatchesLists): readonly Kind[] {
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
    { paths: lists.persistentWatches, kind: "persistent", missed: nothing },
    { paths: lists.persistentRecursiveWatches, kind: "persistentRecursive", missed: nothing },
  ];
}
