/**
 * When a snapshot is due, and when one that nobody waits for may write its next slice. This affects
 * speed alone.
 */
import { isQuorum, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import type { Database } from "../../tree/database.ts";
import { snapshotBytesOf } from "../../tree/tree-snapshotter.ts";
import type { LogWriter } from "../log/log-writer.ts";
import { DEFAULT_SNAP_COUNT, type StorageConfig } from "../storage-facts.ts";

/**
 * Unless snapCount is set, a snapshot waits until the log has between half and all of this share of
 * its size. So a write pays for a few nodes of a snapshot whatever the size of the tree.
 */
const LOG_SHARE = 0.5;
/**
 * A start takes as long to replay an operation as to load two or three nodes. So a snapshot does
 * not wait for more operations than this, or than a quarter of the nodes if that is more, however
 * few txns they make up.
 */
const MAX_OPERATIONS = 1_000_000;
/** With slices of 2 ms, a snapshot then takes less than a third of the event loop's time. */
const PAUSE_MS = 4;
/** Long beside the usual difference between the clocks of servers. */
const TURN_MS = 1000;

/** A server writes in one of `count` turns, which follow each other by the wall clock. */
export interface Turn {
  readonly index: number;
  readonly count: number;
}

/**
 * Voters share a turn as long as the others are still a quorum. Nobody waits for an observer, so it
 * writes at any time.
 */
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
  const index = turns.findIndex((turn) => turn.includes(self));
  return index < 0 ? { index: 0, count: 1 } : { index, count: turns.length };
}

export class SnapshotSchedule {
  readonly #config: StorageConfig;
  readonly #environment: Environment;
  readonly #database: Database;
  readonly #log: Pick<LogWriter, "txns" | "bytes">;
  /** A snapshot is due when the log contains this many txns or this many bytes. */
  #dueTxns = 0;
  #dueBytes = 0;
  /**
   * The share of LOG_SHARE or MAX_OPERATIONS that the log must reach besides; 0 if the count alone
   * decides.
   */
  #leastShare = 0;

  /** `log`: what has been logged since the last snapshot began. */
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
    this.draw();
  }

  /**
   * Chooses the next thresholds at random between half and all of the limits, as Apache ZooKeeper
   * does.
   */
  draw(): void {
    const { snapCount, snapSizeLimitBytes } = this.#config;
    const share = 0.5 + this.#environment.random() / 2;
    this.#database.operations = 0;
    this.#dueTxns = Math.floor((snapCount ?? DEFAULT_SNAP_COUNT) * share);
    this.#leastShare = snapCount === null ? share : 0;
    this.#dueBytes = Math.floor(snapSizeLimitBytes * share);
  }

  dueWithNextTxn(): void {
    this.#dueTxns = 0;
    this.#leastShare = 0;
  }

  get isDue(): boolean {
    const { txns, bytes } = this.#log;
    if (this.#leastShare > 0 && this.#isLongToReplay(this.#leastShare)) return true;
    return bytes > this.#dueBytes || (txns > this.#dueTxns && this.#hasGrown(this.#leastShare));
  }

  /**
   * The time until the next slice. It is 0 once the log is half as long as the next snapshot may
   * wait for: the server would fall behind otherwise.
   */
  pauseMs({ index, count }: Turn): number {
    if (this.#hasGrown(1 / 4)) return 0;
    const roundMs = count * TURN_MS;
    const inTurnMs = (this.#environment.wallMs() + PAUSE_MS + (count - index) * TURN_MS) % roundMs;
    return PAUSE_MS + (inTurnMs < TURN_MS ? 0 : roundMs - inTurnMs);
  }

  #hasGrown(share: number): boolean {
    return (
      this.#log.bytes >= share * LOG_SHARE * snapshotBytesOf(this.#database) ||
      this.#isLongToReplay(share)
    );
  }

  #isLongToReplay(share: number): boolean {
    const { operations, nodeCount } = this.#database;
    return Math.max(operations, this.#log.txns) >= share * Math.max(MAX_OPERATIONS, nodeCount / 4);
  }
}
