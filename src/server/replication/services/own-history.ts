/**
 * This server's side of the rules for histories that an operator has touched
 * (spec/ensemble/histories.ts).
 *
 * - As a learner, it compares its history with the leader's, and words the refusal of a leader.
 * - In an election, it does not vote for a server that it has had to refuse.
 */
import {
  asWrittenAlone,
  type Comparison,
  compareHistories,
  isOnlyRestored,
  type Sender,
} from "../../../../spec/ensemble/histories.ts";
import { type Lineage, lastUpTo, periodsAfter } from "../../../../spec/ensemble/lineage.ts";
import { mayVoteFor } from "../../../../spec/ensemble/standing.ts";
import {
  counterOf,
  type Epoch,
  epochOf,
  formatZxid,
  type ServerId,
  type Vote,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { ServerConfig } from "../../config/config.ts";
import {
  commandFor,
  explainFailure,
  explainForgottenTxns,
  explainLoss,
  explainRefusedLeader,
  lastCopyAdvice,
  refusalToRunStandalone,
} from "../../config/operator-advice.ts";
import { originIn } from "../../persistence/epoch-metadata.ts";
import type { Storage } from "../../persistence/storage.ts";
import type { RecoveredFact, StorageFailure } from "../../persistence/storage-facts.ts";
import type { OwnStanding } from "./own-standing.ts";
import type { RoleHistory } from "./role-services.ts";

export interface OwnHistoryOptions {
  readonly config: ServerConfig;
  readonly storage: {
    readonly log: Pick<Storage["log"], "committed" | "lacksMark" | "lastAppended">;
    readonly epochs: Pick<Storage["epochs"], "storedCurrentEpoch" | "writeEpochMetadata">;
  };
  readonly replica: {
    readonly database: {
      readonly lineage: { readonly current: Lineage };
      readonly lastProcessedZxid: Zxid;
    };
  };
  readonly standing: Pick<OwnStanding, "current">;
  readonly environment: Pick<Environment, "monotonicMs">;
  readonly logger: Logger;
}

export class OwnHistory implements RoleHistory {
  readonly #options: OwnHistoryOptions;

  #hasReportedLaterVote = false;

  /** The last committed txn of a damaged history, until a leader's history has replaced it. */
  #hadCommitted: Zxid | null = null;

  /** The servers that this one does not vote for, and until when in monotonic ms. */
  readonly #avoided = new Map<ServerId, number>();

  /** The epoch of a leader that is too early, and when that is reported, in monotonic ms. */
  #outdated: { readonly epoch: Epoch; reportAtMs: number } | null = null;

  constructor(options: OwnHistoryOptions) {
    this.#options = options;
  }

  get lineage(): Lineage {
    return this.#options.replica.database.lineage.current;
  }

  get lineageAsLearner(): Lineage {
    const wasOnlyVoter = this.#options.standing.current === "onlyVoter";
    return wasOnlyVoter ? asWrittenAlone(this.lineage) : this.lineage;
  }

  get #isOnlyRestored(): boolean {
    const isRestored = this.#options.standing.current === "restored";
    return isRestored && isOnlyRestored("restored", this.lineage);
  }

  recovered(fact: RecoveredFact): string | null {
    const { epochMetadata, lastZxid, hadCommitted, declaration, truncatedTo } = fact;
    const { config, storage, standing, logger } = this.#options;
    const metadata = epochMetadata ?? null;
    this.#hadCommitted = hadCommitted ?? this.#hadCommitted;

    if (!config.standalone) {
      if (truncatedTo === null && this.#isOnlyRestored) {
        logger({ level: "info", message: restoredNotice(lastZxid, config) });
      }
      if (declaration === "initialize" && standing.current === "member") {
        logger({ level: "warn", message: NEEDLESS_INITIALIZE, data: { code: "NOT_NEW" } });
      }
      return null;
    }

    const refusal = refusalToRunStandalone(metadata, config);
    if (refusal !== null) return refusal;

    // This server is about to use zxids that its former ensemble may use too. If it ever returns,
    // its directory must say so.
    const hasBeenMember = metadata !== null || epochOf(lastZxid) > 0;
    if (hasBeenMember && originIn(metadata) === "ensemble") {
      // An epoch may have no txn. With a lower epoch than before, this server would lose an
      // election against the history that it continues.
      const epoch = Math.max(storage.epochs.storedCurrentEpoch ?? 0, epochOf(lastZxid)) as Epoch;
      storage.epochs.writeEpochMetadata(epoch, "standalone");
    }
    return null;
  }

  accepted(): void {
    this.#avoided.clear();
    this.#outdated = null;
  }

  // --- as a learner

  compareWith(sender: Sender, epoch: Epoch): Comparison {
    const { storage, standing } = this.#options;
    const { log } = storage;
    const mark = log.lacksMark ? null : log.committed;
    const isAccepted = standing.current === "member";
    return compareHistories(this.lineageAsLearner, mark, sender, epoch, { isAccepted });
  }

  checkRepair(epoch: Epoch, { isObserver }: { readonly isObserver: boolean }): void {
    const { config, storage, replica, logger } = this.#options;
    const committed = this.#hadCommitted;
    this.#hadCommitted = null;

    // The start of an epoch is no txn. Without fsync, the operator has accepted such losses.
    if (committed === null || counterOf(committed) === 0 || !config.forceSync) return;

    // An observer may learn from a follower that has not got the latest txns of this epoch yet.
    if (isObserver && epochOf(committed) >= epoch) return;

    // The leader may have sent txns that this server has logged and not applied yet.
    const isApplied = committed <= replica.database.lastProcessedZxid;
    const lastLogged = Math.max(replica.database.lastProcessedZxid, storage.log.lastAppended);
    const kept = (
      isApplied ? lastUpTo(this.lineage, committed) : Math.min(committed, lastLogged)
    ) as Zxid;
    if (kept === committed) return;

    logger({
      level: "error",
      message: explainForgottenTxns(kept, committed, config),
      data: { code: "COMMITTED_TXNS_LOST" },
    });
  }

  explainLoss(loss: Comparison): string {
    return explainLoss(loss, periodsAfter(this.lineage, loss.lastCommon), this.#options.config);
  }

  explainFailure(failure: StorageFailure): string {
    return explainFailure(failure, this.#options.config);
  }

  avoid(leader: ServerId, loss: Comparison): void {
    this.ignoreVotesFor(leader);
    this.#options.logger({
      level: "error",
      message: explainRefusedLeader(leader, loss),
      data: { code: "LEADER_REFUSED", leader },
    });
  }

  /**
   * The operator may fix that server, and a quorum may follow it after all. So it gets another
   * chance after the time in which it must have established its epoch.
   */
  ignoreVotesFor(leader: ServerId): void {
    const { config, environment } = this.#options;
    const forMs = config.initLimitTicks * config.tickTimeMs;
    this.#avoided.set(leader, environment.monotonicMs() + forMs);
  }

  leaderIsOutdated(leader: ServerId, epoch: Epoch, currentEpoch: Epoch): void {
    const { config, environment, logger } = this.#options;

    // A deposed leader is outdated too, but only until it notices that it has lost its quorum.
    const nowMs = environment.monotonicMs();
    if (this.#outdated?.epoch !== epoch) {
      this.#outdated = { epoch, reportAtMs: nowMs + 2 * config.syncLimitTicks * config.tickTimeMs };
    }
    if (nowMs < this.#outdated.reportAtMs) return;
    this.#outdated.reportAtMs = Number.POSITIVE_INFINITY;

    if (this.#isOnlyRestored) {
      const message =
        "This server has been restored, and cannot join the other servers, which have a leader " +
        "with their earlier data. To take that data, stop this server and run: " +
        commandFor(config, "rejoin");
      logger({ level: "error", message, data: { code: "OTHER_HISTORY", leader } });
      return;
    }

    // A leader makes way for a server that has only accepted a later epoch (docs/design/repair.md).
    if (currentEpoch <= epoch) return;
    logger({
      level: "error",
      message:
        `This server has the history of epoch ${currentEpoch}, and cannot join the leader of the ` +
        `earlier epoch ${epoch}. Either its files come from another ensemble, or the other ` +
        `servers have come back with older files. ${lastCopyAdvice(config)}`,
      data: { code: "OTHER_HISTORY", leader },
    });
  }

  // --- in an election

  /**
   * Whether this server takes no notice of a vote. That is always safe, because a vote may also be
   * lost on its way.
   * @param options.isLooking whether the sender still looks for a leader
   */
  ignores(
    vote: Pick<Vote, "leader" | "peerEpoch" | "zxid">,
    { isLooking }: { isLooking: boolean },
  ): boolean {
    const avoidedUntilMs = this.#avoided.get(vote.leader);
    if (avoidedUntilMs !== undefined && this.#options.environment.monotonicMs() < avoidedUntilMs) {
      return true;
    }

    const { replica, standing, logger } = this.#options;
    const { lastProcessedZxid } = replica.database;
    if (!isLooking || mayVoteFor(standing.current, lastProcessedZxid, vote)) return false;

    if (vote.zxid > lastProcessedZxid && !this.#hasReportedLaterVote) {
      this.#hasReportedLaterVote = true;
      const data = { code: "RESTORE_OVERTAKEN", candidate: vote.leader };
      logger({ level: "warn", message: overtakenNotice(vote), data });
    }
    return true;
  }
}

const NEEDLESS_INITIALIZE =
  "The file `initialize` was removed, because this server is not new. If a script creates it at " +
  "every start, change that script: after the loss of their disks, such servers would start an " +
  "empty ensemble.";

function overtakenNotice({ leader, zxid }: Pick<Vote, "leader" | "zxid">): string {
  return (
    `This server has been restored, and does not vote for server ${leader}, whose history goes ` +
    `on to ${formatZxid(zxid)}. That may be the history that the restore should replace. If no ` +
    "leader is found, start the servers that are down. If they are lost, either restore server " +
    `${leader} too, with a higher --epoch on all servers, or keep its data: stop both servers, ` +
    "and replace the version-2 directories of this one with copies of its directories."
  );
}

function restoredNotice(lastZxid: Zxid, config: ServerConfig): string {
  return (
    `This server has a restored history, at ${formatZxid(lastZxid)}. The ensemble continues from ` +
    "it only if a majority of the servers is restored, or all others are empty. If the other " +
    "servers have a leader with their earlier data, this server takes that data instead, " +
    "provided that the leader can show that it has all restored changes. Otherwise this server " +
    "does not serve. To take the leader's data in any case, stop this server and run: " +
    commandFor(config, "rejoin")
  );
}
