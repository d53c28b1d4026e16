/**
 * Decides when a snapshot is due, and how long such a snapshot pauses between its slices. Both
 * affect only speed: snapshots cost CPU time, but without them a start has a long log to replay.
 *
 * The voters of an ensemble take turns at writing their slices, so that a quorum is always
 * undisturbed.
 */
import { isQuorum, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import type { Database } from "../../tree/database.ts";
import { snapshotBytesOf } from "../../tree/tree-snapshotter.ts";
import type { LogWriter } from "../log/log-writer.ts";
import { DEFAULT_SNAP_COUNT, type StorageConfig } from "../storage-facts.ts";

/**
 * Unless snapCount is set, a snapshot waits until the log has reached between half and all of this
 * fraction of the snapshot's size. So each write pays for a few nodes of a snapshot, whatever the
 * size of the tree.
 */
const LOG_SHARE = 0.5;

/**
 * At a start, replaying an operation takes as long as loading two or three nodes. So a snapshot
 * does not wait for more operations than this, or than a quarter of the nodes if that is more.
 * Operations are counted because a single txn (a multi) can have many.
 */
const MAX_OPERATIONS = 1_000_000;

/**
 * The pause between two slices. With slices of 2 ms, a snapshot takes about a third of the event
 * loop's time at most.
 */
const PAUSE_MS = 4;

/** The length of a turn. It is long compared with the usual difference between servers' clocks. */
const TURN_MS = 1000;

/** A server writes in one of `count` turns, which follow each other by the wall clock. */
export interface Turn {
  readonly index: number;
  readonly count: number;
}

/** The turn of this server. Voters share a turn as long as the other voters are still a quorum. */
export function turnOf(quorum: QuorumConfig, self: ServerId): Turn {
  const turns: ServerId[][] = [];
  for (const voter of votersOf(quorum).toSorted((a, b) => a - b)) {
    const shared = turns.find((turn) =>
      isQuorum(quorum, (id) => id !== voter && !turn.includes(id)),
    );

    if (shared === undefined) {
      turns.push([voter]);
    } else {
      shared.push(voter);
    }
  }

  // Nobody waits for an observer, so it writes at any time.
  const index = turns.findIndex((turn) => turn.includes(self));
  return index < 0 ? { index: 0, count: 1 } : { index, count: turns.length };
}

export class SnapshotSchedule {
  readonly #config: StorageConfig;
  readonly #environment: Environment;
  readonly #database: Database;
  readonly #log: Pick<LogWriter, "txns" | "bytes">;

  /** A snapshot is due when more txns or more bytes than this have been logged since the last. */
  #dueTxns = 0;
  #dueBytes = 0;

  /**
   * `#dueTxns` counts only once the log has reached this share of the limit that LOG_SHARE or
   * MAX_OPERATIONS sets. It is 0 if the number of txns alone decides.
   */
  #minShare = 0;

  /** @param log counts what has been logged since the last snapshot began */
  constructor(
    config: StorageConfig,
    environment: Environment,
    database: Database,
    log: Pick<LogWriter, "txns" | "bytes">,
  ) {
    this.#config = config;
    this.#environment = environment;
    this.#database = database;
    this.#log = log;
    this.chooseThresholds();
  }

  /**
   * Chooses the thresholds for the next snapshot at random between half and all of the limits, as
   * Apache ZooKeeper does, so that the servers do not all begin at once.
   */
  chooseThresholds(): void {
    const { snapCount, snapSizeLimitBytes } = this.#config;
    const share = 0.5 + this.#environment.random() / 2;

    this.#database.operations = 0;
    this.#dueTxns = Math.floor((snapCount ?? DEFAULT_SNAP_COUNT) * share);
    this.#minShare = snapCount === null ? share : 0;
    this.#dueBytes = Math.floor(snapSizeLimitBytes * share);
  }

  /** For a snapshot that was given up, and must be made up for. */
  dueWithNextTxn(): void {
    this.#dueTxns = 0;
    this.#minShare = 0;
  }

  get isDue(): boolean {
    const { txns, bytes } = this.#log;
    if (this.#minShare > 0 && this.#isLongToReplay(this.#minShare)) return true;

    return bytes > this.#dueBytes || (txns > this.#dueTxns && this.#hasGrown(this.#minShare));
  }

  /** The time until the next slice may be written. */
  pauseMs({ index, count }: Turn): number {
    // The log is already half as long as the earliest next snapshot waits for. With more pauses,
    // the snapshots would fall behind.
    if (this.#hasGrown(1 / 4)) return 0;

    // If the usual pause ends outside this server's turn, it lasts until that turn begins again.
    const roundMs = count * TURN_MS;
    const pauseEndMs = this.#environment.wallMs() + PAUSE_MS;
    const sinceTurnBeganMs = (pauseEndMs + (count - index) * TURN_MS) % roundMs;

    return PAUSE_MS + (sinceTurnBeganMs < TURN_MS ? 0 : roundMs - sinceTurnBeganMs);
  }

  /** Whether the log has reached this share of its limit in bytes or in operations. */
  #hasGrown(share: number): boolean {
    return (
      this.#log.bytes >= share * LOG_SHARE * snapshotBytesOf(this.#database) ||
      this.#isLongToReplay(share)
    );
  }

  #isLongToReplay(share: number): boolean {
    const { operations, nodeCount } = this.#database;
    const maxOperations = Math.max(MAX_OPERATIONS, nodeCount / 4);
    return Math.max(operations, this.#log.txns) >= share * maxOperations;
  }
}
