/**
 * One server's part in Zab (QuorumPeer.java). It runs the peer chart (spec/peer), which goes from
 * recovery through election, discovery and synchronization to broadcast, and back to the election.
 *
 * The chart decides, and this class performs the chart's effects: it writes the epoch files, and
 * creates and ends the server's role as a leader, a learner (follower or observer) or a standalone
 * server. It has no phase of its own. Production and the model checker use this same class, each
 * with its own `LeaderServices`.
 */

import { decidedId } from "../../../spec/ensemble/identity.ts";
import { isAlone } from "../../../spec/ensemble/lineage.ts";
import { WORTH } from "../../../spec/ensemble/standing.ts";
import type { PastVoters } from "../../../spec/ensemble/witnesses.ts";
import { type PeerHot, peerMachine } from "../../../spec/peer/peer.machine.ts";
import { lacksWitnesses, type PeerEffect } from "../../../spec/peer/setup.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import {
  type Epoch,
  formatZxid,
  type LearnerKind,
  makeZxid,
  NO_ZXID,
  type ServerId,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { assert, required, unreachable } from "../../common/assert.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import type { QuorumPacket } from "../../common/protocol/quorum/quorum-packet.ts";
import type { LoggedTxn, RareFact, RecoveredFact } from "../persistence/storage-facts.ts";
import { LeaderBroadcast } from "./leader/leader-broadcast.ts";
import { LeaderRole } from "./leader/leader-role.ts";
import type { LeaderServices } from "./leader/leader-services.ts";
import type { LearnerHandler } from "./leader/learner-handler.ts";
import type { Primary } from "./leader/primary.ts";
import type { LearnerBroadcast } from "./learner/learner-broadcast.ts";
import type { LearnerHistory } from "./learner/learner-history.ts";
import { LearnerRole } from "./learner/learner-role.ts";
import type { ReconfigurablePeer } from "./membership/live-reconfiguration.ts";
import type { PeerChart, PeerFunctions } from "./services/peer-chart.ts";

const LAST_OF_EPOCH_0 = makeZxid(0, 0xffffffff);

/**
 * How long clients stay connected to a server without a leader. An election among servers that
 * reach each other takes much less. An observer may then need another second to find a master.
 */
const KEEP_CLIENTS_MS = { participant: 1000, observer: 2000 } as const;

export class Peer implements ReconfigurablePeer {
  readonly chart: PeerChart<LearnerHandler>;
  readonly roles: Roles = { standalone: null, leader: null, learner: null };
  readonly services: LeaderServices;

  /**
   * Txns that the last role has logged but not committed. They are applied only when the next role
   * begins, because clients may read the tree until then.
   */
  uncommitted: readonly LoggedTxn[] = [];

  /**
   * The last zxid that was known to be committed when the last role ended, or at recovery. Txns of
   * epoch 0 come from a standalone server, which needs no quorum.
   */
  #lastCommitted: Zxid = LAST_OF_EPOCH_0;

  /** Whether the log has already said why read-only clients are not served. */
  #hasLoggedNoReadOnly = false;

  /** Monotonic time in ms at which the last election began. */
  #electionStartedMs = 0;

  /** Monotonic time in ms of the first attempt to connect to the elected leader. */
  #firstConnectMs = 0;

  constructor(services: LeaderServices) {
    this.services = services;
    const { self, kind, standalone, quorum, limits } = services;
    this.chart = services.charts.run<typeof peerMachine, PeerEffect, PeerFunctions<LearnerHandler>>(
      peerMachine,
      {
        name: "peer",
        input: () => ({ self, kind, standalone, quorum, initLimitMs: limits.initLimitMs }),
        perform: (effect) => this.#perform(effect),
        handlers: () => peerHandlers(this.roles),
      },
    );
  }

  // --- reports of the disk and the network

  /** Everything up to this zxid is durable in this server's log. */
  appended(upTo: Zxid): void {
    const { chart } = this;
    if (chart.hot.LOG_APPENDED !== undefined) {
      chart.hot.LOG_APPENDED(upTo);
      return;
    }

    // No role waits for this write, but the next election may.
    chart.send({ type: "LOG_APPENDED", upTo });
    this.#settleIfQuiet();
  }

  /** The storage reports that another operation has ended: passes this fact to the chart. */
  fact(fact: RareFact): void {
    const { chart, services } = this;

    switch (fact.type) {
      case "RECOVERED":
        this.#recovered(fact);
        break;

      case "EPOCH_WRITTEN": {
        const type =
          fact.kind === "acceptedEpoch" ? "ACCEPTED_EPOCH_WRITTEN" : "CURRENT_EPOCH_WRITTEN";
        chart.send({ type, epoch: fact.epoch });
        break;
      }

      case "SNAPSHOT_TAKEN":
        // The chart waits only for the snapshot of a tree that the leader has sent.
        if (services.log.logsTxns) services.counters.snapshots++;
        if (fact.reason === "received") chart.send({ type: "SNAPSHOT_TAKEN", zxid: fact.zxid });
        break;

      case "STORAGE_FAILED": {
        const message = services.history.explainFailure(fact);
        chart.send({ type: "STORAGE_FAILED", code: fact.code, message });
        return;
      }
    }

    this.#settleIfQuiet();
  }

  /**
   * The connection to the leader has ended, or could not be opened. Only a failed attempt is
   * repeated, because the leader may not have been listening yet.
   * @returns whether the connection had been open
   */
  leaderClosed(reason: string): boolean {
    if (this.chart.hasTag("dialing")) {
      this.chart.send({ type: "LEADER_CONNECT_FAILED" });
      return false;
    }

    learnerOf(this.roles).connection.lost(reason);
    return true;
  }

  /**
   * The leader that this server has elected will not be established, because it or a quorum votes
   * for another one. The role ends now, instead of waiting for initLimit.
   */
  outvoted(): void {
    const { chart, roles } = this;
    if (roles.leader !== null) {
      chart.send({ type: "OUTVOTED" });
    } else {
      chart.send({
        type: "LEADER_LOST",
        reason: "a quorum of the servers votes for another leader",
      });
    }
  }

  /** The election has ended; see ELECTED for `countsOnSelf`. */
  elected(leader: ServerId, { countsOnSelf = false } = {}): void {
    const { self, election } = this.services;
    const standing = this.services.standing.current;
    const leads = leader === self;

    const isEmpty = WORTH[standing].history === "none";
    const doubtsLeader = !leads && isEmpty && !election.showsWitnesses(standing);
    this.chart.send({
      type: "ELECTED",
      leader,
      standing,
      pastVoters: leads ? this.#pastVoters : [],
      ...(doubtsLeader && { doubtsLeader }),
      ...(countsOnSelf && { countsOnSelf }),
    });
  }

  get #pastVoters(): PastVoters[] {
    const { membership, quorum, history, identity, standing, state } = this.services;
    const { deciding } = membership;

    // What a standalone server or a restore has written is no txn of any configuration.
    const lastPeriod = history.lineage.periods.at(-1);
    const isWrittenAlone = lastPeriod !== undefined && isAlone(lastPeriod);
    const hasTxns = this.hasUncommittedTxns || (state.lastProcessed > 0 && !isWrittenAlone);

    // A decided id shows that the ensemble has served, even if this server has missed all its txns.
    const hasServed = standing.current === "member" && decidedId(identity.stored) !== null;

    const configurations = deciding.length > 0 ? deciding : [{ quorum, isUsed: true }];
    return configurations.map((past) => ({
      ...past,
      isUsed: past.isUsed && (hasTxns || hasServed),
    }));
  }

  /** Called every half tick. */
  tick(): void {
    const { log, state } = this.services;
    if (this.chart.hasTag("established")) {
      // The initial history of an epoch is committed too, even if no new txn follows it.
      log.markCommitted(state.lastProcessed);
    } else {
      this.#serveReadOnlyIfDue();
    }
  }

  /** Whether this server has no leader, or is one that waits for witnesses. */
  get #isLeaderless(): boolean {
    const { chart } = this;
    const mayWait = chart.matches("leading.discovery.awaitingFollowers");
    return chart.matches("looking.voting") || (mayWait && lacksWitnesses(chart.context));
  }

  /** Lets read-only clients connect if there has been no leader for `readOnlyAfterMs`. */
  #serveReadOnlyIfDue(): void {
    const { chart, services } = this;
    const { readOnlyAfterMs } = services.limits;
    if (readOnlyAfterMs === null || !this.#isLeaderless) return;
    if (services.nowMs() - this.#electionStartedMs < readOnlyAfterMs) return;

    // Clients must not read txns that a later leader may truncate, nor the empty tree of a server
    // that has lost the ensemble's history, or has not received it yet.
    const hasHistory = WORTH[services.standing.current].history !== "none";
    const isTreeCommitted = services.state.lastProcessed <= this.#lastCommitted;
    if (hasHistory && isTreeCommitted) {
      chart.send({ type: "LEADER_MISSED" });
      return;
    }

    if (this.#hasLoggedNoReadOnly) return;
    this.#hasLoggedNoReadOnly = true;

    const reason = hasHistory
      ? "this server's last transactions may not be committed"
      : "this server lacks the ensemble's history";
    services.logger({
      level: "warn",
      message: `read-only clients are not served yet: ${reason}`,
      data: { last: formatZxid(services.state.lastProcessed) },
    });
  }

  // --- for changes of the members; see `ReconfigurablePeer`

  get role(): ReconfigurablePeer["role"] {
    if (this.chart.matches("leading")) return "leader";
    return this.chart.matches("observing") ? "observer" : "follower";
  }

  get newEpoch(): Epoch {
    return this.chart.context.newEpoch;
  }

  get currentEpoch(): Epoch {
    return this.chart.context.currentEpoch;
  }

  get isSynchronizing(): boolean {
    const { learner } = this.roles;
    return learner !== null && learner.history !== null;
  }

  get hasUncommittedTxns(): boolean {
    return this.uncommitted.length > 0;
  }

  isFollowedBy(quorum: QuorumConfig): boolean {
    return this.roles.leader?.isFollowedBy(quorum) ?? false;
  }

  /** The leader counts acks by this rule, and the chart the learners of a new epoch. */
  changeMembership(quorum: QuorumConfig, kind: LearnerKind): void {
    this.roles.leader?.changeQuorum(quorum);
    this.chart.send({ type: "MEMBERSHIP_CHANGED", quorum, kind });
  }

  stepDown(successor: ServerId): void {
    this.chart.send({ type: "LEADERSHIP_TRANSFERRED", successor });
  }

  leaveLeader(reason: string): void {
    this.roles.learner?.connection.lost(reason);
  }

  // --- the effects of the peer chart

  #perform(effect: PeerEffect): void {
    const { services, roles } = this;

    switch (effect.type) {
      // Recovery.
      case "storage.recover":
        return this.#recover();
      case "storage.distrust":
        return this.#distrustTree(effect.zxid);
      case "storage.repair":
        return services.storage.repair();
      case "server.exit":
        return services.exit(effect.code, effect.reason);

      // Between two roles.
      case "role.settle":
        return this.#settle();
      case "election.start":
        return this.#startElection(effect.zxid, effect.currentEpoch);
      case "readOnly.open":
        return this.#openReadOnly();
      case "readOnly.close":
        return services.clients.close();
      case "uncommitted.apply":
        return this.#applyUncommitted();

      // Leaders and learners.
      case "acceptedEpoch.write":
        return services.storage.epochs.writeEpoch("acceptedEpoch", effect.epoch);
      case "currentEpoch.write":
        return this.#writeCurrentEpoch(effect.epoch);

      // A leader.
      case "learners.listen":
        return this.#startLeading();
      case "learners.announceEpoch":
        return leaderOf(roles).announceEpoch(effect.epoch);
      case "learners.synchronize":
        return leaderOf(roles).synchronize();
      case "broadcast.open":
        return this.#openLeader(effect.epoch);
      case "broadcast.close":
        return this.#closeLeader({ keepsClients: effect.followed });
      case "learners.close":
        return this.#stopLeading();

      // A learner.
      case "leader.connect":
        return this.#connectToLeader(effect.leader);
      case "packet.send":
        return this.#sendToLeader(effect);
      case "leader.avoid":
        return services.history.avoid(effect.leader, effect.comparison);
      case "history.keep":
        return services.exit(
          1,
          `HISTORY_AT_STAKE: ${services.history.explainLoss(effect.comparison)}`,
        );
      case "log.truncate":
        return this.#truncate(effect.zxid);
      case "snapshot.receive":
        return this.#receiveSnapshot(effect.zxid);
      case "snapshot.take":
        return this.#storeSnapshot(effect.zxid);
      case "history.open":
        return learnerOf(roles).openHistory(effect.after);
      case "history.log":
        return learnerOf(roles).logHistory();
      case "learner.open":
        return this.#openLearner(effect.epoch);
      case "learner.close":
        return this.#closeLearner();
      case "leader.disconnect":
        return this.#disconnect();

      // A standalone server.
      case "standalone.open":
        return this.#openStandalone();
      case "standalone.close":
        return this.#closeStandalone();

      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  // --- recovery

  #recover(): void {
    // Recovery fills the committed log again, with the txns that it replays.
    const { state, storage } = this.services;
    state.committedLog.clear();
    storage.recover();
  }

  /** A quorum has another tree than this server after this txn, so nothing here can be trusted. */
  #distrustTree(zxid: Zxid): void {
    const { clients, storage } = this.services;
    clients.close();
    this.uncommitted = [];
    storage.distrust(zxid);
  }

  /** The tree was loaded from the disk: at the start, after a repair, or after a truncation. */
  #recovered(recovered: RecoveredFact): void {
    const { chart, services } = this;
    const { lastZxid, acceptedEpoch, currentEpoch, truncatedTo, commits, damaged } = recovered;

    // If the disk shows how far the log is committed, the tree ends there, and the rest waits.
    if (commits !== undefined) {
      this.uncommitted = commits.beyond;
      this.#lastCommitted = Math.max(this.#lastCommitted, commits.upTo) as Zxid;
    }

    // Txns from damaged or discarded files must never be passed on to a learner.
    if (damaged || lastZxid === ZERO_ZXID) services.state.committedLog.clear();

    // The configurations on the disk decide whose votes count, so they are taken before any vote.
    services.treeReplaced();
    services.membership.recovered(recovered.epochMetadata ?? null);
    services.standing.recovered(recovered, services.identity.stored);

    const refusal = services.history.recovered(recovered);
    if (refusal !== null) {
      chart.send({ type: "STANDALONE_REFUSED", message: refusal });
      return;
    }

    if (truncatedTo === null) {
      chart.send({
        type: "RECOVERED",
        lastZxid,
        acceptedEpoch,
        currentEpoch,
        ...(damaged && { damaged }),
      });
    } else if (lastZxid !== truncatedTo) {
      // The leader's TRUNC has named a txn that this server never had, so the txns that follow
      // would leave a gap. This server connects again, and gets a better plan for its true last
      // zxid.
      this.leaveLeader(
        `the leader asked this server to truncate its log to ${formatZxid(truncatedTo)}, but ` +
          `the log does not contain that transaction and now ends at ${formatZxid(lastZxid)}`,
      );
    } else {
      chart.send({ type: "LOG_TRUNCATED", lastZxid, currentEpoch });
    }
  }

  // --- between two roles

  /**
   * The role has ended. Before this server votes, its disk must finish all writes: a vote must not
   * name a txn that a crash could still lose, nor omit one that is about to become durable.
   */
  #settle(): void {
    const { membership, log } = this.services;
    membership.roleEnded();
    log.flush();
    this.#settleIfQuiet();
  }

  /** Lets the election begin if it waits for the disk, and the disk has nothing left to do. */
  #settleIfQuiet(): void {
    const { chart, services } = this;
    if (!services.storage.isQuiet || !chart.matches("settling")) return;

    // The vote includes the uncommitted txns. This server may have acknowledged them, and the last
    // leader may have committed them on that promise.
    const lastLogged = this.uncommitted.at(-1)?.zxid ?? NO_ZXID;
    chart.send({
      type: "SETTLED",
      lastZxid: Math.max(lastLogged, services.state.lastProcessed) as Zxid,
      sinceElectionMs: Math.floor(services.nowMs() - this.#electionStartedMs),
    });
  }

  #startElection(zxid: Zxid, currentEpoch: Epoch): void {
    const { services, roles } = this;
    assert(
      roles.leader === null && roles.learner === null,
      "A server that takes part in an election is neither leader, follower nor observer.",
    );

    this.#electionStartedMs = services.nowMs();
    services.election.look(zxid, currentEpoch);
  }

  #openReadOnly(): void {
    const { clients } = this.services;
    this.#logServing("serving read-only clients", {});

    // The clients of the last role have sessions of the ensemble, and may have unanswered writes.
    clients.close();
    clients.openReadOnly();
  }

  /**
   * The election has ended. The logged txns are part of the history with which this server has
   * voted, so its tree must have them too, just as after a restart that replays the log
   * (ZOOKEEPER-2845). The next leader either commits them, or has them truncated.
   */
  #applyUncommitted(): void {
    const { state } = this.services;
    state.setExact(false);

    for (const { zxid, entry } of this.uncommitted) {
      if (zxid > state.lastProcessed) state.deliver(zxid, entry);
    }
    this.uncommitted = [];
  }

  // --- leaders and learners

  /**
   * Records that this server has the initial history of the epoch. The ensemble's id, its secret
   * and the deciding configurations are stored in the same step, so that a quorum that has the
   * epoch has them too.
   */
  #writeCurrentEpoch(epoch: Epoch): void {
    const { identity, secret, history, standing, membership, storage } = this.services;
    const { leader } = this.roles;

    if (leader === null) {
      const { connection } = learnerOf(this.roles);
      standing.send({ type: "ACCEPTED" });
      history.accepted();
      identity.store(connection.identity);
      secret.store(connection.secret);
    } else {
      const { epochAcked } = this.chart.context;
      standing.send({ type: "EPOCH_BEGUN" });
      identity.propose(epoch, leader.identitiesOf(epochAcked));
      secret.choose(leader.secretsOf(epochAcked));
    }

    const epochMetadata = membership.epochMetadataFor(leader === null ? "learner" : "leader");
    storage.epochs.writeEpoch("currentEpoch", epoch, epochMetadata);
  }

  /**
   * A role stops serving. Its clients may wait for the next leader, or must find another server.
   */
  #releaseClients({ keepsClients }: { readonly keepsClients: boolean }): void {
    const { clients, kind } = this.services;
    if (keepsClients) {
      clients.suspend(KEEP_CLIENTS_MS[kind]);
    } else {
      clients.close();
    }
  }

  /** Logs that this server begins to serve, and measures how long it has not. */
  #logServing(message: string, data: { readonly [name: string]: number | null }): void {
    const { counters, logger, nowMs, self } = this.services;
    const tookMs = Math.round(nowMs() - this.#electionStartedMs);
    counters.electionMs.add(tookMs);
    logger({ level: "info", message, data: { server: self, ...data, tookMs } });
  }

  // --- a leader

  #startLeading(): void {
    const { services, roles } = this;

    // Learners are synchronized from the tree, so it must show all that this server has voted with.
    assert(this.uncommitted.length === 0, "A new leader has applied all transactions in its log.");

    // The role comes first, because the connections of learners may already be waiting.
    roles.leader = new LeaderRole(services, this.chart);
    services.links.listen("quorum");
  }

  /** A quorum has stored this leader's epoch and history. */
  #openLeader(epoch: Epoch): void {
    const { membership, identity, history, standing, election } = this.services;
    const leader = leaderOf(this.roles);
    this.#logServing("leading", { epoch });
    standing.send({ type: "ACCEPTED" });
    history.accepted();

    // That quorum has also decided the configuration and the id. Both are settled before the role
    // opens: the broadcast starts with the new quorum rule, and UPTODATE names the id.
    membership.established(epoch);
    identity.established(epoch, leader.identitiesOf(this.chart.context.synced));

    // Servers that are still looking for a leader must be answered with the new epoch.
    election.established(epoch);

    leader.open(epoch);
  }

  /**
   * Ends the broadcast. A leader keeps its clients only if it steps down with a quorum behind it.
   * If it has lost its quorum, the other servers may have one, and the clients should go there.
   */
  #closeLeader(options: { readonly keepsClients: boolean }): void {
    this.#releaseClients(options);
    this.uncommitted = leaderOf(this.roles).close();
    this.#lastCommitted = this.services.state.lastProcessed;
  }

  /** Closes the connections of the learners, so that they begin an election at once. */
  #stopLeading(): void {
    this.services.links.unlisten("quorum");
    leaderOf(this.roles).closeLearners("the leader steps down");
    this.roles.leader = null;
  }

  // --- a learner

  #connectToLeader(leader: ServerId): void {
    const { services, chart, roles } = this;

    // The leader may be known only from other servers' configurations, without its address.
    const link = services.links.connect(leader);
    if (link === null) {
      chart.send({ type: "LEADER_CONNECT_FAILED" });
      return;
    }

    // The time limit (initLimit) counts from the first attempt: a host that does not answer must
    // not delay the next election, however many attempts there are.
    if (chart.context.connectAttempts === 0) this.#firstConnectMs = services.nowMs();
    link.markActive(this.#firstConnectMs);

    roles.learner = new LearnerRole(link, services, chart);
  }

  /** Sends a packet of the handshake. */
  #sendToLeader(effect: Extract<PeerEffect, { type: "packet.send" }>): void {
    const learner = learnerOf(this.roles);

    switch (effect.packet) {
      case "FOLLOWERINFO":
      case "OBSERVERINFO": {
        const configVersion = 0;
        learner.connection.introduce(effect.packet, effect.epoch, configVersion, {
          identity: this.services.identity.stored,
          lineage: this.services.history.lineageAsLearner,
          secret: this.services.secret.stored,
          standing: this.services.standing.current,
        });
        return;
      }

      case "ACKEPOCH": {
        const floorMs = this.services.floor.remainingMs(this.chart.context.newEpoch);
        learner.connection.ackEpoch(effect.epoch, effect.zxid, floorMs);
        return;
      }

      case "ACK":
        learner.acknowledgeNewLeader(effect.epoch);
        return;
    }
  }

  /** TRUNC: removes the txns after `zxid`, which the leader lacks, and loads the tree again. */
  #truncate(zxid: Zxid): void {
    const { logger, state, clients, storage } = this.services;

    // The new tree may not contain what clients have read, or the nodes that they watch.
    clients.close();

    logger({
      level: "warn",
      message: "truncating the log, to remove transactions that the leader does not have",
      data: { to: formatZxid(zxid) },
    });

    // If this server led later, it would send the removed txns to its learners as committed.
    state.committedLog.clear();

    storage.truncate(zxid, { observes: this.chart.matches("observing") });
  }

  /** SNAP: the leader's tree, as of `zxid`, replaces this server's. */
  #receiveSnapshot(zxid: Zxid): void {
    const { state, clients } = this.services;

    // It is unknown which of the clients' writes are in the snapshot, so they cannot be answered.
    clients.close();

    // The recent txns do not lead to the new tree, so a DIFF made of them would have a gap.
    state.committedLog.clear();

    learnerOf(this.roles).receiveSnapshot(zxid);
  }

  /**
   * The leader's tree has arrived. It must be on the disk before later txns are logged, or a crash
   * would leave a log with a gap (ZOOKEEPER-3642).
   */
  #storeSnapshot(zxid: Zxid): void {
    const { services } = this;
    const isOtherHistory = learnerOf(this.roles).comparison?.isOtherHistory ?? false;
    services.state.received(zxid);
    services.treeReplaced();

    services.standing.send({ type: "TREE_REPLACED" });
    services.storage.snapshots.storeReceivedTree({ isOtherHistory });
  }

  /** UPTODATE: a quorum has the leader's epoch and history. */
  #openLearner(epoch: Epoch): void {
    const { services, chart, roles } = this;
    const { counters, membership, identity, election } = services;

    const syncMs = chart.matches("observing") ? counters.observerSyncMs : counters.followerSyncMs;
    syncMs.add(Math.round(services.nowMs() - this.#firstConnectMs));
    this.#logServing("serving", { leader: chart.context.leader, epoch });

    // That quorum has also decided the leader's configuration, and the id that UPTODATE names.
    membership.established(epoch);
    identity.store(learnerOf(roles).connection.identity);

    // Servers that are still looking for a leader must be answered with the new epoch.
    election.established(epoch);

    learnerOf(roles).open();
    services.history.checkRepair(epoch, { isObserver: chart.matches("observing") });
  }

  #closeLearner(): void {
    const learner = learnerOf(this.roles);

    // Apache's leader does not record in the history that a session has moved. This server then
    // cannot know which of its clients have left for another server, and must not submit their
    // writes again.
    this.#releaseClients({ keepsClients: learner.connection.recordsMoves });

    this.uncommitted = learner.close();
    this.#lastCommitted = this.services.state.lastProcessed;
  }

  #disconnect(): void {
    const { roles, services } = this;
    if (roles.learner === null) return;

    // Packets that have already arrived must not reach the next role.
    const { connection } = roles.learner;
    connection.detach();
    services.links.close(connection.link);
    roles.learner = null;
  }

  // --- a standalone server

  /** A standalone server works like a leader without learners: its own log is the quorum. */
  #openStandalone(): void {
    const { self, quorum, log, state, clients, secret } = this.services;
    state.setExact(true);
    secret.choose([]);

    const broadcast = new LeaderBroadcast(self, quorum, state.lastProcessed, {
      openedBy: "standalone",
      log,
      deliver: (proposal) => primary.deliver(proposal),
      hasTime: () => state.hasTime(),
    });
    const primary = clients.primary(broadcast, {
      mode: "standalone",
      voters: () => [],
      ping: () => {},
      exhausted: () => this.chart.send({ type: "COUNTER_EXHAUSTED" }),
    });
    this.roles.standalone = primary;

    clients.open(primary, this.chart.context.currentEpoch);
    primary.authority.closeLostSessions();
  }

  #closeStandalone(): void {
    this.services.clients.close();
    this.roles.standalone = null;
  }
}

/** The role that the peer chart has opened; the others are null. */
export interface Roles {
  standalone: Primary | null;
  leader: LeaderRole | null;
  learner: LearnerRole | null;
}

function standaloneOf({ standalone }: Roles): Primary {
  return required(standalone, "This server is running standalone at this point.");
}

function leaderOf({ leader }: Roles): LeaderRole {
  return required(leader, "This server is the leader at this point.");
}

function learnerOf({ learner }: Roles): LearnerRole {
  return required(learner, "This server is a follower or an observer at this point.");
}

/**
 * The functions for the chart's hot events: frequent ones that leave the phase as it is, and skip
 * the interpreter. A state of the chart names the functions of a role only while that role exists.
 */
function peerHandlers(roles: Roles): HandlersOf<PeerHot, PeerFunctions<LearnerHandler>> {
  const history = (): LearnerHistory => learnerOf(roles).synchronizing;
  const broadcast = (): LearnerBroadcast => learnerOf(roles).serving;
  const entryOf = (packet: QuorumPacket): Buffer => learnerOf(roles).entryOf(packet);

  return {
    "standalone.appended": (upTo) => standaloneOf(roles).broadcast.appended(upTo),

    // A leader in the broadcast phase. A follower may have acknowledged proposals before it was
    // caught up, and does not repeat these acks, so they are counted at that moment.
    "leader.appended": (upTo) => leaderOf(roles).serving.broadcast.appended(upTo),
    "leader.ack": (learner, zxid) => leaderOf(roles).ack(learner, zxid),
    "leader.caughtUp": (learner) => leaderOf(roles).ack(learner, learner.highestAck),
    "leader.request": (learner, packet) => leaderOf(roles).request(learner, packet),
    "leader.ping": (handler, packet) => leaderOf(roles).pingReceived(handler, packet),
    "leader.revalidate": (learner, packet) => leaderOf(roles).revalidate(learner, packet),

    // A learner that is being synchronized.
    "history.appended": (upTo) => history().appended(upTo),
    "history.proposal": (packet) => history().proposal(packet.zxid, entryOf(packet)),
    "history.commit": (packet) => history().commit(packet.zxid),
    "history.inform": (packet) => history().inform(packet.zxid, entryOf(packet)),

    // A learner in the broadcast phase.
    "learner.appended": (upTo) => broadcast().appended(upTo),
    "learner.proposal": (packet) => broadcast().proposal(packet.zxid, entryOf(packet)),
    "learner.commit": (packet) => broadcast().commit(packet.zxid),
    "learner.inform": (packet) => broadcast().inform(packet.zxid, entryOf(packet)),
    "learner.ping": (packet) => learnerOf(roles).pinged(packet),
    "learner.sync": () => learnerOf(roles).synced(),
    "learner.revalidate": (packet) => learnerOf(roles).revalidated(packet),
  };
}
