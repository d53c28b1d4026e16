/**
 * Synchronizes one learner's history with the leader's: DIFF, TRUNC or SNAP, as decided by
 * `spec/ensemble/sync-plan.ts`. The end of the transferred history and the registration for live
 * packets are determined in the same step, so no txn can be committed in between (ZOOKEEPER-3104,
 * -3589). Source: LearnerHandler.syncFollower, queueCommittedProposals.
 */
import {
  planSync,
  planWithin,
  type SyncHistory,
  type SyncPlan,
} from "../../../../spec/ensemble/sync-plan.ts";
import { NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { PacketType } from "../../../common/protocol/quorum/quorum-packet.ts";
import { threshold } from "../../../common/threshold.ts";
import type { CommittedLog } from "../committed-log.ts";
import type { PacketLink } from "../packet-link.ts";

/** The methods of a learner's link that a transfer needs. */
export type HistoryLink = Pick<PacketLink, "sendBulk" | "sendRaw" | "hold" | "congested">;

/** The tree as a stream in slices (TreeSnapshotter in src/server/tree). */
export interface SnapshotSlices {
  /** See Lineage. */
  readonly epochEnds?: Buffer;
  next(budgetNodes: number): Buffer | null;
  close(): void;
}

/** A range of the txn log that is being read (TxnLog.readLog in src/server/persistence). */
export interface LogStretch {
  resume(): void;
  cancel(): void;
}

export interface HistorySenderOptions {
  readonly committedLog: CommittedLog;
  lastProcessed(): Zxid;
  /** Set if the ensemble is known to have none of the learner's txns after this one. */
  readonly lastShared?: Zxid | undefined;
  readonly learnerAcceptedEpoch?: SyncHistory["learnerAcceptedEpoch"];
  /**
   * Reads the txn log from the newest entry not above `from`, oldest first; calls `end(false)` if
   * it is not usable. Entries are sent to the learner as committed, so none may be returned before
   * the whole range is known to be complete.
   */
  readLog(
    from: Zxid,
    to: Zxid,
    visitor: { entry(zxid: Zxid, entry: Buffer): boolean; end(complete: boolean): void },
  ): LogStretch;
  openSnapshot(): SnapshotSlices;
  /** Registers the learner for live packets, starting with the proposals in progress. */
  forward(): void;
  sent(): void;
  broken(reason: string): void;
  /** Asks for a call of `more` in a later turn. */
  later(): void;
  told(plan: SyncPlan["kind"], upTo: Zxid): void;
}

/** About 1 ms of work. */
const SLICE_NODES = threshold("sent nodes", 1000, 2);

const SIGNATURE = Buffer.from("\0\0\0\nBenWasHere", "latin1");

export class HistorySender {
  readonly #link: HistoryLink;
  readonly #options: HistorySenderOptions;
  #snapshot: SnapshotSlices | null = null;
  #log: LogStretch | null = null;
  #done = false;

  constructor(link: HistoryLink, options: HistorySenderOptions) {
    this.#link = link;
    this.#options = options;
  }

  start(learnerZxid: Zxid): void {
    const plan = this.plan(learnerZxid);
    if (plan.kind === "LOG") {
      this.#startFromLog(learnerZxid);
    } else {
      this.#follow(plan);
    }
  }

  protected plan(learnerZxid: Zxid): SyncPlan {
    const { committedLog, learnerAcceptedEpoch } = this.#options;
    return planSync(learnerZxid, {
      lastProcessed: this.#options.lastProcessed(),
      committed: committedLog.zxids(),
      logUsable: learnerZxid > 0,
      learnerAcceptedEpoch,
    });
  }

  /** Called when the link has drained or in a later turn. */
  more(): void {
    if (this.#done) return;
    if (this.#link.congested) return; // will be called again when the link has drained
    if (this.#log !== null) this.#log.resume();
    if (this.#snapshot !== null) this.#slice(this.#snapshot);
  }

  cancel(): void {
    this.#done = true;
    this.#log?.cancel();
    this.#snapshot?.close();
    this.#log = null;
    this.#snapshot = null;
  }

  /**
   * The data of TRUNC and SNAP, which Apache's learners ignore: long `lastShared` or -1, then the
   * snapshot's `epochEnds`.
   */
  #data(epochEnds: Buffer = Buffer.alloc(0)): Buffer | null {
    const { lastShared = NO_ZXID } = this.#options;
    if (lastShared === NO_ZXID && epochEnds.length === 0) return null;
    const data = Buffer.concat([Buffer.alloc(8), epochEnds]);
    data.writeBigInt64BE(BigInt(lastShared));
    return data;
  }

  #follow(plan: SyncPlan): void {
    switch (plan.kind) {
      case "DIFF":
        this.#options.told("DIFF", plan.upTo);
        this.#link.sendBulk(PacketType.DIFF, plan.upTo);
        return this.#rest(plan.after);
      case "TRUNC":
        this.#options.told("TRUNC", plan.upTo);
        this.#link.sendBulk(PacketType.TRUNC, plan.to, this.#data());
        return this.#rest(plan.to);
      default:
        return this.#startSnapshot();
    }
  }

  /** Sends the committed txns after `zxid`, then live packets. */
  #rest(zxid: Zxid): void {
    for (const txn of this.#options.committedLog.after(zxid)) this.#txn(txn.zxid, txn.entry);
    this.#options.forward();
    this.#finish();
  }

  #txn(zxid: Zxid, entry: Buffer): void {
    this.#link.sendBulk(PacketType.PROPOSAL, zxid, entry);
    this.#link.sendBulk(PacketType.COMMIT, zxid);
  }

  #startSnapshot(): void {
    const zxid = this.#options.lastProcessed();
    this.#options.told("SNAP", zxid);
    this.#snapshot = this.#options.openSnapshot();
    this.#link.sendBulk(PacketType.SNAP, zxid, this.#data(this.#snapshot.epochEnds));
    // Later txns are sent after the stream. The tree may already contain some of them, but applying
    // them twice is harmless.
    this.#link.hold();
    this.#options.forward();
    this.#slice(this.#snapshot);
  }

  #slice(snapshot: SnapshotSlices): void {
    const bytes = snapshot.next(SLICE_NODES.value);
    if (bytes !== null) {
      this.#link.sendRaw(bytes);
      this.#options.later();
      return;
    }
    this.#snapshot = null;
    this.#link.sendRaw(SIGNATURE);
    this.#finish();
  }

  /**
   * The learner is too far behind for the committed log in memory. Txns are committed while the log
   * file is read, so this window moves; reading ends where the window starts at that time.
   */
  #startFromLog(learnerZxid: Zxid): void {
    let decided = false;
    let previous: Zxid | null = null;
    let sentUpTo = learnerZxid;
    const to = this.#options.lastProcessed();
    this.#log = this.#options.readLog(learnerZxid, to, {
      entry: (zxid, entry) => {
        if (!decided && zxid <= learnerZxid) {
          previous = zxid;
          return true;
        }
        if (!decided) {
          const plan = previous === null ? null : planWithin(learnerZxid, [previous, zxid], to);
          if (plan?.kind !== "DIFF") {
            this.#giveUpLog();
            return false;
          }
          decided = true;
          this.#options.told(plan.kind, to);
          this.#link.sendBulk(PacketType.DIFF, to);
        }
        this.#txn(zxid, entry);
        sentUpTo = zxid;
        return !this.#link.congested;
      },
      end: (complete) => {
        this.#log = null;
        const first = this.#options.committedLog.first;
        if (!complete || !decided) return decided ? this.#broken() : this.#startSnapshot();
        // More txns than the window holds were committed while the log was read, so reading
        // continues.
        if (first !== undefined && first > sentUpTo + 1) return this.#continueLog(sentUpTo);
        return this.#rest(sentUpTo);
      },
    });
  }

  #continueLog(from: Zxid): void {
    let sentUpTo = from;
    this.#log = this.#options.readLog(from, this.#options.lastProcessed(), {
      entry: (zxid, entry) => {
        if (zxid > sentUpTo) {
          this.#txn(zxid, entry);
          sentUpTo = zxid;
        }
        return !this.#link.congested;
      },
      end: (complete) => {
        this.#log = null;
        const first = this.#options.committedLog.first;
        if (!complete) return this.#broken();
        if (first !== undefined && first > sentUpTo + 1 && sentUpTo > from) {
          return this.#continueLog(sentUpTo);
        }
        return this.#rest(sentUpTo);
      },
    });
  }

  /** Nothing was sent yet, so a snapshot can still be used. */
  #giveUpLog(): void {
    this.#log?.cancel();
    this.#log = null;
    this.#startSnapshot();
  }

  /** A part of the history was already sent, so only a new connection can start over. */
  #broken(): void {
    this.cancel();
    this.#options.broken("the txn log ended before the history did");
  }

  #finish(): void {
    this.#done = true;
    this.#options.sent();
  }
}
