/**
 * Sends one learner what it lacks of its leader's history: the first step of Zab's synchronization
 * phase (LearnerHandler.syncFollower, queueCommittedProposals). `spec/ensemble/sync-plan.ts`
 * chooses one of four plans from the learner's last zxid:
 *
 * - DIFF: send the missing txns from the committed log, the list of recent txns in memory.
 * - TRUNC: have the learner remove txns that the leader does not have.
 * - LOG: like DIFF, but the learner is so far behind that txns are read from the log on disk.
 * - SNAP: send the whole tree.
 *
 * The leader goes on committing meanwhile. So the end of the transferred history is fixed at the
 * very moment at which the learner is registered for "live packets", the new proposals and commits.
 * Otherwise a txn could be committed in between, and be missing in both (ZOOKEEPER-3104, -3589).
 */
import {
  planSync,
  planWithin,
  type SyncHistory,
  type SyncPlan,
} from "../../../../spec/ensemble/sync-plan.ts";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import { PacketType } from "../../../common/protocol/quorum/quorum-packet.ts";
import { threshold } from "../../../common/threshold.ts";
import type { PacketLink } from "../links/packet-link.ts";
import type { CommittedLog } from "../replica/committed-log.ts";
import type { SnapshotSlices } from "../replica/replica.ts";

/** The methods of a learner's link that a transfer needs. */
export type HistoryLink = Pick<PacketLink, "sendBulk" | "sendRaw" | "hold" | "congested">;

/** A range of the txn log that is being read (TxnLog.readLog in src/server/persistence). */
export interface LogStretch {
  resume(): void;
  cancel(): void;
}

type Jump = readonly [previous: Zxid, next: Zxid];

export interface HistorySenderOptions {
  readonly committedLog: CommittedLog;

  /** The last txn in the leader's tree. */
  lastProcessed(): Zxid;

  /**
   * Whether the learner's zxids name the same txns as here. If not, it gets a SNAP instead.
   * @param entry this server's txn with the learner's last zxid, if that is at hand
   */
  mayKeepHistory(plan: "DIFF" | "TRUNC", entry: Buffer | undefined): boolean;

  /**
   * The data of TRUNC and SNAP, with which a learner can refuse the loss of committed txns.
   * @param jump the two txns between which the log lacks the learner's last one, if that is known
   */
  senderData(jump?: Jump): Buffer | null;

  /** The acceptedEpoch with which the learner has connected; undefined for Apache's learners. */
  readonly learnerAcceptedEpoch?: SyncHistory["learnerAcceptedEpoch"];

  /**
   * Reads the txn log from the newest entry not above `from`, oldest first; calls `end(false)` if
   * it is not usable. Entries are sent to the learner as committed, so none may be returned before
   * the whole range is known to be complete. Reading pauses when `entry` returns false.
   */
  readLog(
    from: Zxid,
    to: Zxid,
    visitor: { entry(zxid: Zxid, entry: Buffer): boolean; end(complete: boolean): void },
  ): LogStretch;

  openSnapshot(): SnapshotSlices;

  /** Registers the learner for live packets, starting with the proposals in progress. */
  forward(): void;

  /** The whole history was written to the link. */
  sent(): void;

  /** The transfer cannot be completed, so the connection must be closed. */
  broken(reason: string): void;

  /** Asks for a call of `sendMore` in a later turn of the event loop. */
  scheduleMore(): void;

  /** For the log and the metrics: how the learner is synchronized, and up to which txn. */
  planChosen(plan: SyncPlan["kind"], upTo: Zxid): void;
}

/** Number of nodes in a slice of a snapshot: about 1 ms of work, during which clients wait. */
const SLICE_NODES = threshold("sent nodes", 1000, 2);

/** What follows a snapshot in ZooKeeper's protocol: a string, with its length before it. */
const SIGNATURE = Buffer.from("\0\0\0\nBenWasHere", "latin1");

export class HistorySender {
  readonly #link: HistoryLink;
  readonly #options: HistorySenderOptions;

  /** Where a transfer that takes several turns reads from. */
  #snapshot: SnapshotSlices | null = null;
  #log: LogStretch | null = null;

  #isDone = false;

  constructor(link: HistoryLink, options: HistorySenderOptions) {
    this.#link = link;
    this.#options = options;
  }

  /** Begins the transfer for a learner whose history ends with this zxid. */
  start(learnerZxid: Zxid): void {
    const plan = this.#plan(learnerZxid);
    if (plan.kind === "LOG") {
      this.#startFromLog(learnerZxid);
    } else {
      this.#execute(plan);
    }
  }

  #plan(learnerZxid: Zxid): SyncPlan {
    const { committedLog, learnerAcceptedEpoch } = this.#options;
    return planSync(learnerZxid, {
      lastProcessed: this.#options.lastProcessed(),
      committed: committedLog.zxids(),
      logUsable: learnerZxid > 0,
      learnerAcceptedEpoch,
    });
  }

  /** Continues the transfer. Called when the link has drained, or in a later turn. */
  sendMore(): void {
    if (this.#isDone) return;

    // A slow learner must not fill the memory. This is called again when the link has drained.
    if (this.#link.congested) return;

    if (this.#log !== null) this.#log.resume();
    if (this.#snapshot !== null) this.#sendSlice(this.#snapshot);
  }

  /** Gives up the transfer, and releases what it reads from. */
  cancel(): void {
    this.#isDone = true;
    this.#log?.cancel();
    this.#snapshot?.close();
    this.#log = null;
    this.#snapshot = null;
  }

  #execute(plan: SyncPlan): void {
    const { committedLog, mayKeepHistory, planChosen, senderData } = this.#options;

    if (plan.kind === "DIFF" && mayKeepHistory("DIFF", committedLog.entryOf(plan.after))) {
      planChosen("DIFF", plan.upTo);
      this.#link.sendBulk(PacketType.DIFF, plan.upTo);
      this.#sendRecentTxns(plan.after);
    } else if (plan.kind === "TRUNC" && mayKeepHistory("TRUNC", undefined)) {
      planChosen("TRUNC", plan.upTo);
      this.#link.sendBulk(PacketType.TRUNC, plan.to, senderData());
      this.#sendRecentTxns(plan.to);
    } else {
      this.#startSnapshot();
    }
  }

  /**
   * Sends the txns after `zxid` from the committed log, and registers the learner for live packets.
   * Nothing can be committed in between, because this is one synchronous call.
   */
  #sendRecentTxns(zxid: Zxid): void {
    for (const txn of this.#options.committedLog.after(zxid)) this.#sendTxn(txn.zxid, txn.entry);
    this.#options.forward();
    this.#finish();
  }

  /** A committed txn is sent like a new one: as a proposal and its commit. */
  #sendTxn(zxid: Zxid, entry: Buffer): void {
    this.#link.sendBulk(PacketType.PROPOSAL, zxid, entry);
    this.#link.sendBulk(PacketType.COMMIT, zxid);
  }

  #startSnapshot(jump?: Jump): void {
    assert(this.#snapshot === null, "A learner is sent at most one snapshot at a time.");

    const zxid = this.#options.lastProcessed();
    this.#options.planChosen("SNAP", zxid);

    this.#snapshot = this.#options.openSnapshot();
    this.#link.sendBulk(PacketType.SNAP, zxid, this.#options.senderData(jump));

    // The tree changes while it is sent. So the learner gets all txns after `zxid` as live packets,
    // which are held back until the stream has ended. The snapshot may already contain some of
    // these txns, but applying them twice is harmless.
    this.#link.hold();
    this.#options.forward();

    this.#sendSlice(this.#snapshot);
  }

  /** Sends one slice per turn, so that the leader serves its clients in between. */
  #sendSlice(snapshot: SnapshotSlices): void {
    const bytes = snapshot.next(SLICE_NODES.value);
    if (bytes !== null) {
      this.#link.sendRaw(bytes);
      this.#options.scheduleMore();
      return;
    }

    this.#snapshot = null;
    this.#link.sendRaw(SIGNATURE);
    this.#finish();
  }

  /**
   * Sends a DIFF from the log on disk, because the committed log in memory does not reach back to
   * the learner's last txn. Falls back to a snapshot if the log does not either.
   */
  #startFromLog(learnerZxid: Zxid): void {
    const to = this.#options.lastProcessed();
    let isDiffSent = false;
    let previous: Zxid | null = null;
    let learnersLast: Buffer | undefined;
    let sentUpTo = learnerZxid;

    this.#log = this.#options.readLog(learnerZxid, to, {
      entry: (zxid, entry) => {
        if (!isDiffSent) {
          if (zxid <= learnerZxid) {
            previous = zxid;
            if (zxid === learnerZxid) learnersLast = Buffer.from(entry);
            return true;
          }

          // This is the first txn that the learner lacks. A DIFF is right only if the learner's
          // last txn is the one before it; otherwise the two histories have diverged.
          const plan = previous === null ? null : planWithin(learnerZxid, [previous, zxid], to);
          if (plan?.kind !== "DIFF" || !this.#options.mayKeepHistory("DIFF", learnersLast)) {
            this.#giveUpLog(
              previous !== null && previous < learnerZxid ? [previous, zxid] : undefined,
            );
            return false;
          }

          isDiffSent = true;
          this.#options.planChosen(plan.kind, to);
          this.#link.sendBulk(PacketType.DIFF, to);
        }

        this.#sendTxn(zxid, entry);
        sentUpTo = zxid;
        return !this.#link.congested;
      },

      end: (isComplete) => {
        this.#log = null;
        if (!isDiffSent) {
          this.#startSnapshot();
        } else if (!isComplete) {
          this.#abort();
        } else if (this.#isBeforeCommittedLog(sentUpTo)) {
          this.#continueLog(sentUpTo);
        } else {
          this.#sendRecentTxns(sentUpTo);
        }
      },
    });
  }

  /**
   * Reads on in the log. This is needed if more txns were committed during the last read than the
   * committed log holds, so that it has dropped some that the learner lacks.
   */
  #continueLog(from: Zxid): void {
    let sentUpTo = from;

    this.#log = this.#options.readLog(from, this.#options.lastProcessed(), {
      entry: (zxid, entry) => {
        if (zxid > sentUpTo) {
          this.#sendTxn(zxid, entry);
          sentUpTo = zxid;
        }
        return !this.#link.congested;
      },

      end: (isComplete) => {
        this.#log = null;
        const hasAdvanced = sentUpTo > from;
        if (!isComplete) {
          this.#abort();
        } else if (this.#isBeforeCommittedLog(sentUpTo) && hasAdvanced) {
          this.#continueLog(sentUpTo);
        } else {
          this.#sendRecentTxns(sentUpTo);
        }
      },
    });
  }

  /** Whether there may be txns between this one and the oldest one in the committed log. */
  #isBeforeCommittedLog(zxid: Zxid): boolean {
    const { first } = this.#options.committedLog;
    return first !== undefined && first > zxid + 1;
  }

  /** Nothing was sent yet, so a snapshot can still be used. */
  #giveUpLog(jump: Jump | undefined): void {
    this.#log?.cancel();
    this.#log = null;
    this.#startSnapshot(jump);
  }

  /** A part of the history was already sent, so only a new connection can start over. */
  #abort(): void {
    this.cancel();
    this.#options.broken("the transaction log ends before the last transaction that must be sent");
  }

  #finish(): void {
    assert(this.#snapshot === null, "The transfer of a history never ends within a snapshot.");

    this.#isDone = true;
    this.#options.sent();
  }
}
