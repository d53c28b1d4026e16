/**
 * Mutants of snapshots and replay: known bugs, as variants of production's parts. `killer` is the
 * invariant that must detect a mutant, and `depth` the length of the shortest counterexample.
 */

import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { makeTxn, type Txn } from "../../src/common/protocol/txn.ts";
import { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import type { ApplyResult } from "../../src/server/tree/apply-result.ts";
import { Database } from "../../src/server/tree/database.ts";
import { TreeSnapshotter } from "../../src/server/tree/tree-snapshotter.ts";
import type { Mutant } from "../checker/search.ts";
import { COUNTER_BOUNDS, counterBoundsText, counterModel } from "../models/replay/counter-model.ts";
import {
  QUICK_REPLAY_BOUNDS,
  type ReplayBounds,
  replayBoundsText,
  replayModel,
} from "../models/replay/replay-model.ts";
import { databases, PRODUCTION_REPLAY, type ReplayRules } from "../models/replay/replay-rules.ts";

interface ReplayMutant {
  readonly story: string;
  readonly killer: string;
  readonly depth: number;
  readonly rules: Partial<ReplayRules>;
  readonly bounds?: ReplayBounds;
  /** Whether to check only the assigned invariant, because another one fails in fewer steps. */
  readonly checksKillerOnly?: boolean;
}

function mutant(
  name: string,
  { rules, bounds = QUICK_REPLAY_BOUNDS, checksKillerOnly, ...known }: ReplayMutant,
): Mutant {
  const only = checksKillerOnly === true ? known.killer : undefined;
  const load = async () => replayModel({ bounds, rules: { ...PRODUCTION_REPLAY, ...rules }, only });
  return { name, bounds: replayBoundsText(bounds), load, ...known };
}

/** Creates databases whose edit functions `change` has replaced. */
function edited(change: (database: Database) => void): () => Database {
  return databases(() => {
    const database = new Database();
    change(database);
    return database;
  });
}

/** As in Apache ZooKeeper before 3.8, deleting a missing node has no effect at all. */
function deleteNeedsNode(database: Database): void {
  const { edits } = database;
  const production = edits.delete.bind(edits);
  edits.delete = (path, zxid) =>
    database.tree.get(path) === undefined ? ErrorCode.NONODE : production(path, zxid);
}

/** A create computes the parent's cversion itself instead of using the one in the txn. */
function createCountsAnew(database: Database): void {
  const { edits } = database;
  const production = edits.create.bind(edits);
  edits.create = (path, data, acl, owner, _parentCVersion, zxid, time) =>
    production(path, data, acl, owner, -1, zxid, time);
}

/** closeSession has no effect if the session is not in the session map. */
class CloseNeedsSession extends Database {
  override apply(txn: Txn): ApplyResult {
    const unknown = txn.type === OpCode.closeSession && !this.sessions.has(txn.sessionId);
    return super.apply(
      unknown ? makeTxn(txn.sessionId, txn.cxid, txn.zxid, txn.time, NOTHING, null) : txn,
    );
  }
}

/** The body of a txn that changes nothing. */
const NOTHING = { type: OpCode.error, err: ErrorCode.OK } as const;

/**
 * Nodes are written as in production, but sessions and ACLs are those at the end of the snapshot.
 */
function sessionsLast(database: Database) {
  const snapshotter = new TreeSnapshotter(database);
  snapshotter.next(1);

  const nodes: Buffer[] = [];
  let ended = false;

  return (budget: number): Buffer | null => {
    const part = ended ? null : snapshotter.next(budget);
    if (part !== null) {
      nodes.push(part);
      return Buffer.alloc(0);
    }

    // The first slice of a new snapshot has the sessions and ACLs as they are now.
    if (ended) return null;
    ended = true;
    const late = new TreeSnapshotter(database);
    const head = late.next(1) as Buffer;
    late.close();
    return Buffer.concat([head, ...nodes]);
  };
}

/** Lets a session write until its closeSession is applied. */
class LateClosingTracker extends SessionTracker {
  override setClosing(): void {}
}

/**
 * Refuses requests after a closeSession that it has applied itself; a restarted server has not
 * applied it.
 */
class RefusesAfterClose extends Database {
  readonly #closed = new Set<bigint>();

  override apply(txn: Txn): ApplyResult {
    if (txn.type === OpCode.closeSession) this.#closed.add(txn.sessionId);
    const refused = txn.type !== OpCode.closeSession && this.#closed.has(txn.sessionId);
    return super.apply(
      refused ? makeTxn(txn.sessionId, txn.cxid, txn.zxid, txn.time, NOTHING, null) : txn,
    );
  }

  override clear(): void {
    super.clear();
    this.#closed.clear();
  }
}

export const REPLAY_MUTANTS: readonly Mutant[] = [
  mutant("replay: a multi's first operation already sets the zxid", {
    story:
      "ZOOKEEPER-3127: a snapshot that starts during a multi contains half of it, " +
      "and the replay skips the other half.",
    killer: "MultiIsAtomic",
    depth: 8,
    rules: {
      steps: (txn) =>
        txn.body.type === OpCode.multi && txn.body.txns.every(({ type }) => type !== OpCode.error)
          ? txn.body.txns.map((sub) =>
              makeTxn(txn.sessionId, txn.cxid, txn.zxid, txn.time, sub, null),
            )
          : [txn],
    },
  }),
  mutant("replay: a replayed delete does not update the parent's pzxid", {
    story:
      "ZOOKEEPER-3249: the snapshot contains the parent as it was before the delete, " +
      "but no longer the child.",
    killer: "ReplayIdempotence",
    depth: 6,
    rules: { database: edited(deleteNeedsNode) },
  }),
  mutant("replay: a replayed closeSession relies on the session list", {
    story:
      "ZOOKEEPER-3144: a snapshot stores the sessions after the nodes. " +
      "If a session is no longer listed, the replay of its closeSession deletes nothing.",
    killer: "EphemeralsHaveSessions",
    depth: 10,
    checksKillerOnly: true,
    rules: { database: databases(() => new CloseNeedsSession()), snapshot: sessionsLast },
    bounds: { scripts: [{ letters: "EX", maxLength: 2 }] },
  }),
  mutant("replay: a replayed create counts the child again", {
    story:
      "ZOOKEEPER-1046: the snapshot contains the parent as it was after a create, " +
      "and the replay counts this create again.",
    killer: "SequentialNamesNotReused",
    depth: 8,
    rules: { database: edited(createCountsAnew) },
  }),
  {
    name: "counter: the counter overflows into the epoch",
    story: "ZOOKEEPER-1277: the leader does not check how many zxids are left in its epoch.",
    bounds: counterBoundsText(COUNTER_BOUNDS),
    killer: "CounterBound",
    depth: 5,
    load: async () =>
      counterModel(COUNTER_BOUNDS, (broadcast) => (Number(broadcast.lastProposed) + 1) as never),
  },
  mutant("replay: TRUNC keeps newer snapshots", {
    story:
      "ZOOKEEPER-4837: after TRUNC the server loads a snapshot with txns that " +
      "it should have removed.",
    killer: "ReplayIdempotence",
    depth: 7,
    rules: { survivesTrunc: () => true },
  }),
  mutant("replay: writes after a closeSession are rejected only by the server that prepared it", {
    story:
      "ClickHouse Keeper 65198: after a closeSession was prepared, " +
      "a server that restarted in the meantime applies a later write of this session.",
    killer: "DigestAgreement",
    depth: 7,
    rules: {
      database: databases(() => new RefusesAfterClose()),
      tracker: () => new LateClosingTracker({ tickTimeMs: 2000 }),
    },
    bounds: { scripts: [{ letters: "EQX", maxLength: 2 }] },
  }),
];
