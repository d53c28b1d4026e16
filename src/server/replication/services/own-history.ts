/**
 * This server's side of the rules for histories that an operator has touched
 * (spec/ensemble/histories.ts). It knows who has written the server's history and how that ends.
 *
 * - As a leader, the server looks up the stamps of each learner, before it sends anything.
 * - As a learner, it tells the `Peer` how its history ends, and words the refusal of a leader.
 * - In an election, it does not vote for a server that it has had to refuse.
 */
import {
  compareStamps,
  type Finding,
  type HistoryEnd,
  isOnlyRestored,
  type Loss,
  mayTrustZxids,
  mayVoteFor,
  type Origin,
  type Relation,
  relationOf,
  type Stamp,
} from "../../../../spec/ensemble/histories.ts";
import { decidedId } from "../../../../spec/ensemble/identity.ts";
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
import { originIn, votersIn } from "../../persistence/epoch-metadata.ts";
import { findInTree, stampOf } from "../../persistence/history-end.ts";
import { type Job, run, wait } from "../../persistence/job.ts";
import type { Storage } from "../../persistence/storage.ts";
import type { LogReading, RecoveredFact, StorageFailure } from "../../persistence/storage-facts.ts";
import type { Replica } from "../replica/replica.ts";
import type { IntroducedLearner, RoleHistory } from "./role-services.ts";

export interface OwnHistoryOptions {
  readonly config: ServerConfig;
  readonly storage: Pick<Storage, "log" | "epochs" | "examineHistory">;
  readonly replica: Pick<Replica, "database" | "committedLog" | "lastUpTo">;
  readonly environment: Pick<Environment, "monotonicMs">;
  readonly logger: Logger;
}

/** A learner waits while its leader reads the log, so a larger log is not searched for a stamp. */
const MAX_SEARCHED_BYTES = 256 * 2 ** 20;

/** After this many leaders of too early an epoch, a learner pauses between its attempts to join. */
const MAX_QUICK_ATTEMPTS = 10;

export class OwnHistory implements RoleHistory {
  readonly #options: OwnHistoryOptions;

  /**
   * The end of the history as the recovery has read it from the files. It does that for every
   * standalone or restored history, and for an ensemble's only on request. It is null again once
   * the history is an ensemble's (`accepted`), because the tree's lineage then knows the end.
   */
  #examined: HistoryEnd | null = null;

  /**
   * Whether it is known to which ensemble the history belongs: the files had an id at the start, or
   * a quorum or a leader has accepted the history since. An id that this server has only adopted
   * from others during an election does not count.
   */
  #hasHadId = false;

  /**
   * Whether the files come from an ensemble of one, and no larger one has accepted them since. As a
   * learner, the server then asks for proof. As a leader, it still trusts the zxids of its
   * learners, which may be its former observers.
   */
  #hasRunAlone = false;

  #isFirstRecovery = true;

  /** The last committed txn of a damaged history, until a leader's history has replaced it. */
  #hadCommitted: Zxid | null = null;

  /** The servers that this one does not vote for, and until when in monotonic ms. */
  readonly #avoided = new Map<ServerId, number>();

  /** How often this server has met a leader of too early an epoch, since it has last had one. */
  #outdatedLeaders = 0;

  /** The latest such epoch, and when it will be reported, in monotonic ms. */
  #outdated: { readonly epoch: Epoch; reportAtMs: number } | null = null;

  constructor(options: OwnHistoryOptions) {
    this.#options = options;
  }

  get end(): HistoryEnd {
    const { lastProcessedZxid: lastZxid, lineage } = this.#options.replica.database;
    const origin = this.#hasRunAlone ? "standalone" : this.#origin;
    if (this.#examined?.lastZxid === lastZxid) return { ...this.#examined, origin };

    // A leader may have added txns, or replaced the tree, before its epoch failed.
    const { lastTxn, lastChange, changedUpTo } = lineage;
    return { origin, lastZxid, lastTxn, lastChange, changedUpTo };
  }

  get #origin(): Origin {
    return this.#examined?.origin ?? "ensemble";
  }

  recovered(fact: RecoveredFact): string | null {
    const { ownHistory, epochMetadata, lastZxid, hadCommitted } = fact;
    const { config, storage } = this.#options;
    const metadata = epochMetadata ?? null;
    this.#hadCommitted = hadCommitted ?? this.#hadCommitted;

    if (!config.standalone) {
      this.#hasRunAlone ||= this.#isFirstRecovery && isOfEnsembleOfOne(metadata, config);
      this.#takeRecovered(ownHistory ?? null, lastZxid);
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

  #takeRecovered(found: HistoryEnd | null, lastZxid: Zxid): void {
    const { config, storage, logger } = this.#options;
    this.#hasHadId ||= this.#isFirstRecovery && storage.epochs.identity !== null;

    if (this.#isFirstRecovery && found !== null && isOnlyRestored(found)) {
      logger({ level: "info", message: restoredNotice(found, config) });
    }
    this.#isFirstRecovery = false;

    // A server that tries to lead stores its new epoch, and its files then say "ensemble". If no
    // quorum has followed it, its history is what it was, so the earlier finding stays.
    const isUnchanged = this.#origin !== "ensemble" && this.#examined?.lastZxid === lastZxid;
    if (!isUnchanged) this.#examined = found;
  }

  accepted(): void {
    this.#examined = null;
    this.#hasRunAlone = false;
    this.#hasHadId = true;
    this.#avoided.clear();
    this.#outdatedLeaders = 0;
    this.#outdated = null;
  }

  // --- as a leader

  compare(learner: IntroducedLearner, done: (relation: Relation) => void): () => void {
    return run(this.#compare(learner), done, () => done("unproven"));
  }

  *#compare({ historyEnd: theirs, identity }: IntroducedLearner): Job<Relation> {
    const lastTxn = yield* this.#find(theirs?.lastTxn ?? null);

    // The log is read again only if the result matters, and if the change is another txn. The tree
    // is always asked, because only the stamp of the change has a path.
    const readsLog = lastTxn !== "same" && theirs?.lastChange?.zxid !== theirs?.lastTxn?.zxid;
    const lastChange = yield* this.#find(theirs?.lastChange ?? null, { readsLog });

    // Files without the id of the learner's ensemble may have been copied from anywhere.
    const areOfOneEnsemble = this.#hasHadId || theirs === null || decidedId(identity) === null;
    const origins = [this.#origin, theirs?.origin ?? "ensemble"] as const;
    return relationOf({ lastTxn, lastChange }, mayTrustZxids(origins, areOfOneEnsemble));
  }

  /** Looks for the txn of a stamp in memory, and then in the log. */
  *#find(stamp: Stamp | null, { readsLog = true } = {}): Job<Finding> {
    const { replica, storage } = this.#options;
    if (stamp === null || replica.lastUpTo(stamp.zxid) !== stamp.zxid) return "unknown";

    const inMemory = this.#findInMemory(stamp);
    if (inMemory !== "unknown" || !readsLog) return inMemory;

    const { zxid } = stamp;
    let finding: Finding = "unknown";
    let reading: LogReading | undefined;
    const entry = (found: Zxid, bytes: Buffer): boolean => {
      if (found === zxid) finding = compareStamps(stamp, stampOf(zxid, bytes));
      return true;
    };

    try {
      yield* wait((resume) => {
        const visitor = { entry, end: () => resume(null) };
        reading = storage.log.readLog(zxid, zxid, visitor, MAX_SEARCHED_BYTES);
      });
    } finally {
      reading?.cancel();
    }
    return finding;
  }

  #findInMemory(stamp: Stamp): Finding {
    const own = this.stampAt(stamp.zxid);
    return own ? compareStamps(stamp, own) : findInTree(this.#options.replica.database.tree, stamp);
  }

  stampAt(zxid: Zxid): Stamp | null {
    const entry = this.#options.replica.committedLog.entryOf(zxid);
    if (entry !== undefined) return stampOf(zxid, entry);

    const { lastTxn, lastChange } = this.end;
    return [lastTxn, lastChange].find((own) => own?.zxid === zxid) ?? null;
  }

  // --- as a learner

  /** @returns true if the next recovery must first find the last change in the older logs */
  examineIfInDoubt(): boolean {
    const { replica, storage } = this.#options;
    const { lastProcessedZxid, lineage } = replica.database;
    const isKnown = this.#examined?.lastZxid === lastProcessedZxid || lineage.lastChange !== null;

    if (!isKnown) storage.examineHistory();
    return !isKnown;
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
    const { lineage, lastProcessedZxid } = replica.database;
    const last = Math.max(lastProcessedZxid, storage.log.lastAppended);
    const kept = Math.min(lineage.lastUpTo(committed), last) as Zxid;
    if (kept === committed) return;

    logger({
      level: "error",
      message: explainForgottenTxns(kept, committed, config),
      data: { code: "COMMITTED_TXNS_LOST" },
    });
  }

  explainLoss(loss: Loss): string {
    return explainLoss(loss, this.end.origin, this.#options.config);
  }

  explainFailure(failure: StorageFailure): string {
    return explainFailure(failure, this.#options.config);
  }

  avoid(leader: ServerId, loss: Loss): void {
    const { config, environment, logger } = this.#options;

    // The operator may fix that server, and a quorum may follow it after all. So it gets another
    // chance after the time in which it must have established its epoch.
    const forMs = config.initLimitTicks * config.tickTimeMs;
    this.#avoided.set(leader, environment.monotonicMs() + forMs);

    logger({
      level: "error",
      message: explainRefusedLeader(leader, loss),
      data: { code: "LEADER_REFUSED", leader },
    });
  }

  leaderIsOutdated(leader: ServerId, epoch: Epoch, currentEpoch: Epoch): void {
    const { config, environment, logger } = this.#options;

    // After a failed election this happens once or twice, and the next election fixes it.
    this.#outdatedLeaders++;
    if (this.#outdatedLeaders < MAX_QUICK_ATTEMPTS) return;
    this.#avoided.set(leader, environment.monotonicMs() + config.tickTimeMs / 2);

    // A deposed leader is outdated too, but only until it notices that it has lost its quorum.
    const nowMs = environment.monotonicMs();
    if (this.#outdated?.epoch !== epoch) {
      this.#outdated = { epoch, reportAtMs: nowMs + 2 * config.syncLimitTicks * config.tickTimeMs };
    }
    if (nowMs < this.#outdated.reportAtMs) return;
    this.#outdated.reportAtMs = Number.POSITIVE_INFINITY;

    if (isOnlyRestored(this.end)) {
      const message =
        "This server has been restored, and cannot join the other servers, which have a leader " +
        "with their earlier data. To take that data, stop this server and run: " +
        commandFor(config, "rejoin");
      logger({ level: "error", message, data: { code: "OTHER_HISTORY", leader } });
      return;
    }

    // A leader makes way for a server that has only accepted a later epoch (decision 14).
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
    vote: Pick<Vote, "leader" | "peerEpoch">,
    { isLooking }: { isLooking: boolean },
  ): boolean {
    const avoidedUntilMs = this.#avoided.get(vote.leader);
    if (avoidedUntilMs !== undefined && this.#options.environment.monotonicMs() < avoidedUntilMs) {
      return true;
    }

    return isLooking && this.#examined !== null && !mayVoteFor(this.#examined, vote);
  }
}

/**
 * Whether these files had a single voter, which is not one of the other voters in zoo.cfg.
 * Like a standalone server, it may have used the epochs and zxids that they have used too.
 */
function isOfEnsembleOfOne(epochMetadata: string | null, config: ServerConfig): boolean {
  const [voter, ...more] = votersIn(epochMetadata);
  if (voter === undefined || more.length > 0) return false;

  const others = config.servers.filter(
    ({ id, kind }) => kind === "participant" && id !== config.serverId,
  );
  return others.length > 0 && others.every(({ id }) => id !== voter);
}

function restoredNotice({ lastZxid }: HistoryEnd, config: ServerConfig): string {
  return (
    `This server has a restored history, at ${formatZxid(lastZxid)}. The ensemble continues from ` +
    "it only if a majority of the servers is restored. If the other servers have a leader with " +
    "their earlier data, this server takes that data instead, provided that the leader can show " +
    "that it has all restored changes. Otherwise this server does not serve. To take the " +
    `leader's data in any case, stop this server and run: ${commandFor(config, "rejoin")}`
  );
}
