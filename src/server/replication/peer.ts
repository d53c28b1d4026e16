/**
 * One server's part in its ensemble: runs the peer chart and performs its effects with the roles
 * and the disk. It has no phase of its own: a role exists between the chart's effects that open and
 * close it. Production and the model checker use this same class, each with its own `RoleServices`.
 */

import { refusalToReplace } from "../../../spec/ensemble/committed-txns.ts";
import { type PeerHot, peerMachine } from "../../../spec/peer/peer.machine.ts";
import type { PeerEffect } from "../../../spec/peer/setup.ts";
import {
  formatZxid,
  makeZxid,
  NO_EPOCH,
  NO_ZXID,
  type ServerId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { assert, required } from "../../common/assert.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import type { LoggedTxn, RareFact } from "../persistence/storage-facts.ts";
import { HistorySender } from "./leader/history-sender.ts";
import { LeaderBroadcast } from "./leader/leader-broadcast.ts";
import { LeaderRole } from "./leader/leader-role.ts";
import { LearnerHandler } from "./leader/learner-handler.ts";
import type { Primary } from "./leader/primary.ts";
import { LearnerBroadcast } from "./learner/learner-broadcast.ts";
import { LearnerHistory } from "./learner/learner-history.ts";
import { LearnerRole } from "./learner/learner-role.ts";
import type { PeerChart, PeerFunctions } from "./peer-chart.ts";
import type { RoleServices } from "./role-services.ts";

// The classes that roles create. The model checker's mutants replace one of them.

export const ROLE_PARTS = {
  HistorySender,
  LeaderBroadcast,
  LeaderRole,
  LearnerBroadcast,
  LearnerHandler,
  LearnerHistory,
  LearnerRole,
};

export type RoleParts = typeof ROLE_PARTS;

type Recovered = Extract<RareFact, { type: "RECOVERED" }>;

const LAST_OF_EPOCH_0 = makeZxid(0, 0xffffffff);
/**
 * How long clients stay connected to a server without a leader. An election among servers that
 * reach each other takes much less. An observer may then need another second to find a master.
 */
const KEEP_CLIENTS_MS = { participant: 1000, observer: 2000 } as const;

export class Peer {
  readonly chart: PeerChart;
  readonly roles: Roles = { standalone: null, leader: null, learner: null };
  readonly services: RoleServices<RoleParts>;
  /**
   * Txns that the last role has logged but not committed. They are applied when the next role
   * begins.
   */
  uncommitted: readonly LoggedTxn[] = [];
  /**
   * The last zxid that is known to be committed. Txns of epoch 0 come from a standalone server,
   * which needs no quorum.
   */
  #committed: Zxid = LAST_OF_EPOCH_0;
  #doubtTold = false;
  #electionStartedMs = 0;
  /**
   * Time at which this server began to connect to its leader, whose first packet must arrive within
   * initLimit.
   */
  #leaderSoughtMs = 0;

  constructor(services: RoleServices<RoleParts>) {
    this.services = services;
    const { self, kind, standalone, quorum, limits } = services;
    this.chart = services.charts.run<typeof peerMachine, PeerEffect, PeerFunctions>(peerMachine, {
      name: "peer",
      input: () => ({ self, kind, standalone, quorum, initLimitMs: limits.initLimitMs }),
      perform: (effect) => this.perform(effect),
      handlers: () => peerHandlers(this.roles),
    });
  }

  /** Everything up to this zxid is durable in this server's log. */
  appended(upTo: Zxid): void {
    const { chart } = this;
    if (chart.hot.LOG_APPENDED !== undefined) return chart.hot.LOG_APPENDED(upTo);
    chart.send({ type: "LOG_APPENDED", upTo });
    this.#settleIfQuiet();
  }

  /** Passes any other fact reported by the storage to the chart. */
  fact(fact: RareFact): void {
    const { chart } = this;
    switch (fact.type) {
      case "RECOVERED":
        this.#recovered(fact);
        break;
      case "EPOCH_WRITTEN": {
        const { epoch } = fact;
        const type =
          fact.kind === "acceptedEpoch" ? "ACCEPTED_EPOCH_WRITTEN" : "CURRENT_EPOCH_WRITTEN";
        chart.send({ type, epoch });
        break;
      }
      case "SNAPSHOT_TAKEN":
        if (this.services.log.logsTxns) this.services.counters.snapshots++;
        if (fact.reason === "received") chart.send({ type: "SNAPSHOT_TAKEN", zxid: fact.zxid });
        break;
      case "STORAGE_FAILED": {
        const { code, file, offset, advice } = fact;
        const message = advice === undefined ? fact.message : `${fact.message} ${advice}`;
        chart.send({
          type: "STORAGE_FAILED",
          code,
          message: `${message} (${file}, byte ${offset})`,
        });
        return;
      }
    }
    this.#settleIfQuiet();
  }

  /**
   * The connection to the leader has ended, or could not be opened.
   * @returns whether it had been open
   */
  leaderClosed(reason: string): boolean {
    const connecting = this.chart.hasTag("dialing");
    if (connecting) {
      this.chart.send({ type: "LEADER_CONNECT_FAILED" });
    } else {
      learnerOf(this.roles).connection.lost(reason);
    }
    return !connecting;
  }

  /**
   * Called every half tick. Lets read-only clients connect if there has been no leader for
   * `readOnlyAfterMs`.
   */
  tick(): void {
    const { chart, services } = this;
    const { readOnlyAfterMs } = services.limits;
    if (chart.hasTag("established"))
      return services.log.markCommitted(services.state.lastProcessed);
    if (readOnlyAfterMs === null || !chart.matches("looking.voting")) return;
    if (services.nowMs() - this.#electionStartedMs < readOnlyAfterMs) return;
    // A server that has lost its history would show an empty tree.
    const hasHistory = chart.context.currentEpoch !== NO_EPOCH;
    if (hasHistory && services.state.lastProcessed <= this.#committed) {
      return chart.send({ type: "LEADER_MISSED" });
    }
    if (this.#doubtTold) return;
    this.#doubtTold = true;
    const reason = hasHistory
      ? "this server's last txns may not be committed"
      : "this server has lost its history";
    const message = `read-only clients are not served yet: ${reason}`;
    services.logger({
      level: "warn",
      message,
      data: { last: formatZxid(services.state.lastProcessed) },
    });
  }

  /**
   * The leader that this server has elected will not be established, because it or a quorum votes
   * for another one.
   */
  outvoted(): void {
    const { chart, roles } = this;
    if (roles.leader !== null) {
      chart.send({ type: "QUORUM_LOST" });
    } else {
      chart.send({ type: "LEADER_LOST", reason: "a quorum votes for another leader" });
    }
  }

  protected perform(effect: PeerEffect): void {
    const { services, roles } = this;
    const { log, storage, state, links, election, clients, membership } = services;
    switch (effect.type) {
      case "storage.recover":
        state.committedLog.clear();
        return storage.recover();
      case "storage.distrust":
        clients.close();
        this.uncommitted = [];
        return storage.distrust(effect.zxid);
      case "storage.repair":
        return storage.repair();
      case "acceptedEpoch.write":
        return storage.epochs.writeEpoch("acceptedEpoch", effect.epoch);
      case "currentEpoch.write":
        if (roles.leader === null) {
          services.identity?.told(learnerOf(roles).connection.identity);
        } else {
          services.identity?.propose(
            effect.epoch,
            roles.leader.identitiesOf(this.chart.context.epochAcked),
          );
        }
        return storage.epochs.writeEpoch(
          "currentEpoch",
          effect.epoch,
          membership.epochMetadataFor(roles.leader ? "leader" : "learner"),
        );
      case "log.truncate":
        if (this.#keepsHistory(effect.zxid)) return;
        services.logger({
          level: "warn",
          message: "truncating the log",
          data: { to: formatZxid(effect.zxid) },
        });
        state.committedLog.clear();
        // The new tree may not contain what clients have read, or the nodes they watch.
        clients.close();
        return storage.truncate(effect.zxid, { observes: this.chart.matches("observing") });
      case "snapshot.receive":
        if (this.#keepsHistory(effect.zxid)) return;
        state.committedLog.clear();
        // It is unknown which of the clients' writes are in the snapshot.
        clients.close();
        return learnerOf(roles).receiveSnapshot(effect.zxid);
      case "snapshot.take":
        state.received(effect.zxid, learnerOf(roles).connection.epochEnds);
        services.treeReplaced();
        return storage.snapshots.storeReceivedTree();
      case "election.start":
        assert(roles.leader === null && roles.learner === null, "A server that votes has no role.");
        this.#electionStartedMs = services.nowMs();
        return election.look(effect.zxid, effect.currentEpoch);
      case "role.settle":
        membership.roleEnded();
        log.flush();
        return this.#settleIfQuiet();
      case "uncommitted.apply":
        return this.applyUncommitted();
      case "readOnly.open":
        this.#told("serving read-only clients", {});
        // These clients have sessions of the ensemble and may have unanswered writes.
        clients.close();
        return clients.openReadOnly();
      case "readOnly.close":
        return clients.close();
      case "leader.connect":
        return this.#connectToLeader(effect.leader);
      case "leader.disconnect":
        return this.#disconnect();
      case "packet.send":
        return this.sendToLeader(effect);
      case "history.open":
        return learnerOf(roles).openHistory(effect.after);
      case "history.log":
        return learnerOf(roles).logHistory();
      case "learner.open":
        services.counters[
          this.chart.matches("observing") ? "observerSyncMs" : "followerSyncMs"
        ].add(Math.round(services.nowMs() - this.#leaderSoughtMs));
        this.#told("serving", { leader: this.chart.context.leader, epoch: effect.epoch });
        membership.established(effect.epoch);
        services.identity?.told(learnerOf(roles).connection.identity);
        election.established(effect.epoch);
        return learnerOf(roles).open();
      case "learner.close":
        // If moves are not in the history, this server cannot know which of its clients have left
        // for another server.
        if (learnerOf(roles).connection.recordsMoves) {
          this.#keepClients();
        } else {
          clients.close();
        }
        this.uncommitted = learnerOf(roles).close();
        this.#committed = state.lastProcessed;
        return;
      case "learners.listen":
        assert(this.uncommitted.length === 0, "A leader has applied its whole log.");
        roles.leader = new services.parts.LeaderRole(services, this.chart);
        return links.listen("quorum");
      case "learners.close":
        links.unlisten("quorum");
        leaderOf(roles).closeLearners("the leader steps down");
        roles.leader = null;
        return;
      case "learners.announceEpoch":
        return leaderOf(roles).announceEpoch(effect.epoch);
      case "learners.synchronize":
        return leaderOf(roles).synchronize();
      case "broadcast.open":
        this.#told("leading", { epoch: effect.epoch });
        membership.established(effect.epoch);
        services.identity?.established(
          effect.epoch,
          leaderOf(roles).identitiesOf(this.chart.context.synced),
        );
        election.established(effect.epoch);
        return leaderOf(roles).open(effect.epoch);
      case "broadcast.close":
        // Without a quorum, clients are disconnected, because other servers may have one.
        if (effect.followed) {
          this.#keepClients();
        } else {
          clients.close();
        }
        this.uncommitted = leaderOf(roles).close();
        this.#committed = state.lastProcessed;
        return;
      case "standalone.open":
        return this.#openStandalone();
      case "standalone.close":
        clients.close();
        roles.standalone = null;
        return;
      case "server.exit":
        return services.exit(effect.code, effect.reason);
      default:
        effect satisfies never;
    }
  }

  // --- the end of a role

  #keepClients(): void {
    const { services } = this;
    services.clients.suspend(KEEP_CLIENTS_MS[services.kind]);
  }

  /** Memory and disk contain the same txns, so this server may take part in elections again. */
  #settleIfQuiet(): void {
    const { chart, services } = this;
    if (!services.storage.isQuiet || !chart.matches("settling")) return;
    const lastLogged = this.uncommitted.at(-1)?.zxid ?? NO_ZXID;
    chart.send({
      type: "SETTLED",
      lastZxid: Math.max(lastLogged, services.state.lastProcessed) as Zxid,
    });
  }

  /**
   * Logged txns are part of this server's history, just as after a restart that replays the log
   * (ZOOKEEPER-2845).
   */
  protected applyUncommitted(): void {
    const { state } = this.services;
    state.exact(false);
    for (const { zxid, entry } of this.uncommitted) {
      if (zxid > state.lastProcessed) state.deliver(zxid, entry);
    }
    this.uncommitted = [];
  }

  /** Stops the server if a TRUNC or SNAP with this zxid would destroy acknowledged writes. */
  #keepsHistory(zxid: Zxid): boolean {
    const { chart, services, roles } = this;
    const { lastShared } = learnerOf(roles).connection;
    const replacement = {
      committed: services.log.committed,
      zxid,
      epoch: chart.context.newEpoch,
      isObserver: chart.matches("observing"),
      lastShared,
    };
    const message = services.membership.refusalToJoin ?? refusalToReplace(replacement);
    if (message !== null) chart.send({ type: "STORAGE_FAILED", code: "HISTORY_AT_STAKE", message });
    return message !== null;
  }

  #recovered({
    lastZxid,
    acceptedEpoch,
    currentEpoch,
    truncatedTo,
    epochMetadata,
    commits,
    damaged,
  }: Recovered): void {
    const { chart, services, roles } = this;
    if (commits !== undefined) {
      this.uncommitted = commits.beyond;
      this.#committed = Math.max(this.#committed, commits.upTo) as Zxid;
    }
    if (damaged) services.state.committedLog.clear();
    services.treeReplaced();
    const refusal = services.membership.recovered(epochMetadata ?? null);
    if (refusal !== null) {
      return chart.send({ type: "STORAGE_FAILED", code: "OTHER_ENSEMBLE", message: refusal });
    }
    if (truncatedTo === null) {
      return chart.send({
        type: "RECOVERED",
        lastZxid,
        acceptedEpoch,
        currentEpoch,
        ...(damaged && { damaged }),
      });
    }
    if (lastZxid === truncatedTo) {
      return chart.send({ type: "LOG_TRUNCATED", lastZxid, currentEpoch });
    }
    // The leader refers to a txn that this server never had. Reporting the true last zxid leads to
    // a better plan.
    const reason =
      `asked to truncate to ${formatZxid(truncatedTo)}, ` +
      `but the log ends at ${formatZxid(lastZxid)}`;
    // The role may have ended while the log was truncated.
    roles.learner?.connection.lost(reason);
  }

  // --- a learner's connection

  #connectToLeader(leader: ServerId): void {
    const { services, chart, roles } = this;
    const link = services.links.connect(leader);
    // That leader is only in other servers' configurations, which do not contain its address.
    if (link === null) return chart.send({ type: "LEADER_CONNECT_FAILED" });
    if (chart.context.connectAttempts === 0) this.#leaderSoughtMs = services.nowMs();
    // The time limit counts from the election: a host that does not answer connection attempts must
    // not delay the next election, however many attempts there are.
    link.lastHeardMs = this.#leaderSoughtMs;
    roles.learner = new services.parts.LearnerRole(link, services, chart);
  }

  #disconnect(): void {
    const { roles, services } = this;
    if (roles.learner === null) return;
    const { connection } = roles.learner;
    connection.detach();
    services.links.close(connection.link);
    roles.learner = null;
  }

  protected sendToLeader(effect: Extract<PeerEffect, { type: "packet.send" }>): void {
    const learner = learnerOf(this.roles);
    switch (effect.packet) {
      case "FOLLOWERINFO":
      case "OBSERVERINFO":
        return learner.connection.introduce(
          effect.packet,
          effect.epoch,
          0,
          this.services.identity?.stored,
        );
      case "ACKEPOCH":
        return learner.connection.ackEpoch(effect.epoch, effect.zxid);
      case "ACK":
        return learner.acknowledgeNewLeader(effect.epoch);
    }
  }

  // --- a server alone

  #openStandalone(): void {
    const { parts, self, quorum, log, state, clients } = this.services;
    state.exact(true);
    const broadcast = new parts.LeaderBroadcast(self, quorum, state.lastProcessed, {
      log,
      deliver: (proposal) => primary.deliver(proposal),
    });
    const nobody = { voters: () => [], ping: () => {}, exhausted: () => {} };
    const primary = clients.primary(broadcast, { mode: "standalone", ...nobody });
    this.roles.standalone = primary;
    clients.open(primary, this.chart.context.currentEpoch);
    primary.closeLostSessions();
  }

  #told(what: string, data: { readonly [name: string]: ServerId | Zxid | number | null }): void {
    const { counters, logger, nowMs, self } = this.services;
    const tookMs = Math.round(nowMs() - this.#electionStartedMs);
    counters.electionMs.add(tookMs);
    logger({ level: "info", message: what, data: { server: self, ...data, tookMs } });
  }
}

/** The role that the peer chart has opened; the others are null. */
export interface Roles {
  standalone: Primary | null;
  leader: LeaderRole | null;
  learner: LearnerRole | null;
}

const leaderOf = ({ leader }: Roles): LeaderRole =>
  required(leader, "The peer chart has opened the leader's role.");
const learnerOf = ({ learner }: Roles): LearnerRole =>
  required(learner, "The peer chart has opened a learner's role.");

/** A state names the handlers of a role only while that role exists. */
function peerHandlers(roles: Roles): HandlersOf<PeerHot, PeerFunctions> {
  return {
    "standalone.appended": (upTo) =>
      required(
        roles.standalone,
        "The peer chart has opened the standalone role.",
      ).broadcast.commitUpTo(upTo),
    "leader.appended": (upTo) => leaderOf(roles).serving.broadcast.appended(upTo),
    "leader.ack": (learner, zxid) => leaderOf(roles).ack(learner, zxid),
    "leader.caughtUp": (learner) => leaderOf(roles).ack(learner, learner.highestAck),
    "leader.request": (learner, packet) => leaderOf(roles).request(learner, packet),
    "leader.ping": (_, packet) => leaderOf(roles).touched(packet),
    "leader.revalidate": (learner, packet) => leaderOf(roles).revalidate(learner, packet),
    "history.appended": (upTo) => learnerOf(roles).synchronizing.appended(upTo),
    "history.proposal": (packet) =>
      learnerOf(roles).synchronizing.proposal(packet.zxid, learnerOf(roles).entryOf(packet)),
    "history.commit": (packet) => learnerOf(roles).synchronizing.commit(packet.zxid),
    "history.inform": (packet) =>
      learnerOf(roles).synchronizing.inform(packet.zxid, learnerOf(roles).entryOf(packet)),
    "learner.appended": (upTo) => learnerOf(roles).serving.appended(upTo),
    "learner.proposal": (packet) =>
      learnerOf(roles).serving.proposal(packet.zxid, learnerOf(roles).entryOf(packet)),
    "learner.commit": (packet) => learnerOf(roles).serving.commit(packet.zxid),
    "learner.inform": (packet) =>
      learnerOf(roles).serving.inform(packet.zxid, learnerOf(roles).entryOf(packet)),
    "learner.ping": (packet) => learnerOf(roles).pinged(packet),
    "learner.sync": () => learnerOf(roles).synced(),
    "learner.revalidate": (packet) => learnerOf(roles).revalidated(packet),
  };
}
