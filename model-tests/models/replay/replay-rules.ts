/**
 * The parts of the replay model that mutants change: the database, the way snapshots are taken, and
 * what a truncation removes. The default is production's behaviour.
 */

import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import { SessionTracker } from "../../../src/server/sessions/session-tracker.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { TreeSnapshotter } from "../../../src/server/tree/tree-snapshotter.ts";

/** Returns the bytes of a snapshot's next nodes, at most as many as requested; null at its end. */
export type Slicer = (nodes: number) => Buffer | null;

export interface ReplayRules {
  readonly database: () => Database;
  readonly tracker: () => SessionTracker;

  /** Starts a snapshot, whose bytes are read in slices. */
  readonly snapshot: (database: Database) => Slicer;

  /** The steps in which a txn is applied; a snapshot may start between them. */
  readonly steps: (txn: Txn) => readonly Txn[];

  /** Whether this snapshot remains on the disk after TRUNC to `zxid`. */
  readonly survivesTrunc: (snapshotZxid: number, zxid: number) => boolean;
}

/**
 * Maximum number of databases in use at once. They are reused, because creating one allocates a
 * page of records, while emptying one is fast.
 */
const LIVE_DATABASES = 6;

/** Returns empty databases, reusing old ones in turn. */
export function databases(make: () => Database, live = LIVE_DATABASES): () => Database {
  const ring: Database[] = [];
  let next = 0;
  return () => {
    next = (next + 1) % live;
    const database = ring[next] ?? make();
    // New databases are cleared too, so that both kinds are in exactly the same state.
    database.clear();
    ring[next] = database;
    return database;
  };
}

export const PRODUCTION_REPLAY: ReplayRules = {
  database: databases(() => new Database()),
  tracker: () => new SessionTracker({ tickTimeMs: 2000 }),
  snapshot: (database) => {
    const snapshotter = new TreeSnapshotter(database);
    return (nodes) => snapshotter.next(nodes);
  },
  steps: (txn) => [txn],
  // The same condition as in Recovery (src/server/persistence/recovery.ts).
  survivesTrunc: (snapshotZxid, zxid) => snapshotZxid <= zxid,
};

export const FIRST_SESSION = 0x1000000000000a1n as SessionId;
export const SECOND_SESSION = 0x1000000000000a2n as SessionId;
