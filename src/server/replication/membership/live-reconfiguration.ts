/**
 * Membership changes while the ensemble is running (`reconfigEnabled`; Leader.java, QuorumPeer.processReconfig). The
 * configuration is stored in a znode. Its txn is proposed like any other, needs a quorum of both the old and the new
 * configuration, and takes effect when it is committed. After a restart, a server finds its configuration in the tree,
 * unless the operator has edited the configured one; `src/server/replication/membership/joint-configuration.ts` handles
 * changes that were interrupted by a crash.
 */

import type { ElectionEvent } from "../../../../spec/election/counting.ts";
import { isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import { type Epoch, type LearnerKind, makeZxid, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import type { Environment, Reporter } from "../../../common/io/environment.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { type ConfigurationSettings, problemOfConfiguration, type ServerConfig } from "../../config/config.ts";
import {
  differences,
  type Membership,
  membershipText,
  parseMembership,
  quorumOf,
} from "../../config/ensemble/membership.ts";
import { type ReconfigAsk, type Refusal, reconfigured } from "../../config/ensemble/reconfiguration.ts";
import type { Storage } from "../../persistence/storage.ts";
import type { Database } from "../../tree/database.ts";
import type { PrimaryOptions } from "../leader/primary.ts";
import type { OwnPorts } from "../own-ports.ts";
import type { Roles } from "../peer.ts";
import type { PeerChart } from "../peer-chart.ts";
import type { Replica } from "../replica.ts";
import type { RoleMembership } from "../role-world.ts";
import type { EnsembleMembership } from "./ensemble-membership.ts";
import { forgetConfigurationsCommand, refusalToRunStandalone } from "./standalone-history.ts";

export interface LiveReconfigurationOptions {
  readonly config: Pick<ServerConfig, "serverId" | "peerType" | "standalone" | "reconfigEnabled" | "dataDir"> &
    ConfigurationSettings;
  readonly storage: Pick<Storage, "writeNote">;
  readonly replica: Pick<Replica, "reconfigured"> & {
    readonly database: Pick<Database, "configText" | "setConfigText">;
  };
  readonly environment: Pick<Environment, "wallMs">;
  readonly report: Reporter;
  readonly membership: EnsembleMembership;
  readonly membershipChanged: (configuration: string) => void;
  readonly member: {
    readonly peer: PeerChart;
    readonly roles: Roles;
    readonly appliesUncommitted: boolean;
    readonly ports: Pick<OwnPorts, "update">;
    /** The configuration in the last change that is logged here and not applied yet, or null. */
    readonly uncommittedConfiguration: string | null;
    /** null on a standalone server, and in models without elections. */
    readonly election: { readonly chart: { send(event: ElectionEvent): void } } | null;
  };
  readonly timer: (id: string, delayMs: number) => void;
}

/**
 * Timer that ends a learner's role after a change of the configuration, so that a new voter follows as a voter at once.
 */
export const ROLE_CHANGE = "membership:part";
/** Timer that ends the role of a leader that was removed. Its learners hear of the change in the meantime. */
export const STEP_DOWN = "membership:removed";
const STEP_DOWN_MS = 20;

export class LiveReconfiguration {
  readonly #options: LiveReconfigurationOptions;
  readonly #enabled: boolean;
  /** The configuration that was last passed to `membershipChanged`. */
  #reported = "";
  /** The configuration in the files; null once it has been compared with the data. */
  #configured: Membership | null;

  constructor(options: LiveReconfigurationOptions) {
    this.#options = options;
    const { config, replica } = options;
    this.#configured = options.membership.current;
    this.#enabled = config.reconfigEnabled && !config.standalone;
    if (this.#enabled) replica.reconfigured = (configuration) => this.#activated(configuration);
  }

  /** This server's role in the present configuration; a server that is not in it follows without a vote. */
  get kind(): LearnerKind {
    const { config, membership } = this.#options;
    if (!this.#enabled) return config.peerType;
    return membership.current.servers.find((server) => server.id === config.serverId)?.kind ?? "participant";
  }

  /**
   * Whether a reconfig has removed this leader, so that it may propose no more txns. The new configuration decides
   * about these alone. If this server had logged one and all others had lost it in a crash, nobody could lead: they
   * would need the vote of this server, whose history is longer, and which has no vote any more.
   */
  get isRemoved(): boolean {
    const { membership, config } = this.#options;
    return this.#enabled && !membership.keeps(config.serverId);
  }

  /** The functions that a leader's primary needs for a client's reconfig. */
  get forPrimary(): Pick<PrimaryOptions, "reconfigure" | "reconfigProposed" | "isRemoved"> {
    return {
      reconfigure: (ask, zxid, mayChange) => this.#newConfigurationText(ask, zxid, mayChange),
      isRemoved: () => this.isRemoved,
      reconfigProposed: (configuration) => {
        const next = parseMembership(configuration);
        const { membership, member } = this.#options;
        if (next === null) return;
        membership.propose(next);
        const { leader } = member.roles;
        if (leader?.broadcast != null) leader.broadcast.next = quorumOf(next);
      },
    };
  }

  /** The configurations, for the peer's roles. */
  get forRoles(): RoleMembership {
    const { config, storage, membership, member } = this.#options;
    return {
      recovered: (note) => {
        if (config.standalone) return refusalToRunStandalone(note, config.dataDir);
        membership.recovered(note);
        this.#awaitsCommit();
        this.#reportStoredConfigurations();
        return null;
      },
      noteFor: (role) => {
        if (role === "leader") this.#leads(member.peer.context.newEpoch);
        return membership.noteFor(role);
      },
      follows: (text) => {
        membership.follows(text);
        if (this.#enabled) this.#adopt(text);
      },
      established: (epoch) => {
        this.#established();
        const note = membership.established();
        if (note !== null) storage.writeNote(epoch, note);
      },
      roleEnded: () => {
        this.#awaitsCommit();
        membership.roleEnded();
      },
      get version() {
        return membership.current.version;
      },
      get refusalToJoin() {
        return membership.refusalToJoin;
      },
    };
  }

  /** Another set of servers decides. */
  decidedBy(quorum: QuorumConfig): void {
    const { peer, roles, election } = this.#options.member;
    const { leader } = roles;
    if (leader?.broadcast != null) leader.broadcast.quorum = quorum;
    peer.send({ type: "MEMBERSHIP_CHANGED", quorum, kind: this.kind });
    election?.chart.send({ type: "MEMBERSHIP_CHANGED", quorum });
  }

  treeReplaced(): void {
    const { config, membership, replica, member } = this.#options;
    if (config.standalone) return;
    if (this.#enabled) {
      membership.reloaded(replica.database.configText, member.uncommittedConfiguration);
      member.ports.update();
    }
    this.#writeConfigNode();
  }

  /**
   * Tells the operator at the start if the configuration in the files does not decide alone, and how to change that.
   */
  #reportStoredConfigurations(): void {
    const { config, membership, report } = this.#options;
    if (this.#configured === null) return;
    const found = differences(membership.current, this.#configured);
    this.#configured = null;
    const facts = (membership.quorum.also ?? []).map(
      ({ voters }) =>
        `A leader also needs a quorum of the servers ${voters.join(", ")}, which may have acknowledged writes.`,
    );
    if (found.length > 0) facts.unshift(`A reconfig has replaced the configuration in the files: ${found.join("; ")}.`);
    if (facts.length === 0) return;
    const advice =
      "This is normal after a change of the members. To use only the configuration in the files, at the risk of losing writes that only " +
      "other servers have, stop this server and run:";
    report({ level: "warn", message: `${facts.join(" ")} ${advice} ${forgetConfigurationsCommand(config.dataDir)}` });
  }

  #adopt(newLeaderText: string): void {
    const { membership, report } = this.#options;
    const before = membership.current;
    membership.adopt(newLeaderText);
    const found = differences(membership.current, before).join("; ");
    const message = `the leader's configuration replaces this server's: ${found}. Use reconfig to change the configuration of a running ensemble`;
    if (found !== "") report({ level: "warn", message });
  }

  #leads(epoch: Epoch): void {
    if (this.#enabled) this.#options.membership.establish(makeZxid(epoch, 0));
  }

  #established(): void {
    if (!this.#enabled) return;
    this.#writeConfigNode();
    this.#notifyHost();
    // The leader's configuration may give a joining server another role. It must not serve in the old one: whoever sees
    // it serve may make it a voter, and an observer does not count for the new quorum.
    this.changeRole();
  }

  tick(): void {
    this.stepDown();
    this.changeRole();
  }

  /**
   * A leader that is not in the new configuration steps down. Its clients stay connected, as it follows the next
   * leader.
   */
  stepDown(): void {
    const { member, membership, config } = this.#options;
    const isLeader = this.#enabled && member.roles.leader?.primary != null;
    if (!isLeader || isVoter(membership.quorum, config.serverId)) return;
    // All have the same history, so the highest number wins.
    const successor = Math.max(...membership.quorum.voters) as ServerId;
    member.peer.send({ type: "LEADERSHIP_TRANSFERRED", successor });
  }

  /** If this learner becomes a voter or stops being one, it ends its role and starts the new one. */
  changeRole(): void {
    const { member, membership } = this.#options;
    const { peer, roles } = member;
    if (!this.#enabled || roles.learner === null || peer.matches("observing") === (this.kind === "observer")) return;
    // If the quorum rule has not changed, the chart has not been notified of the new configuration.
    peer.send({ type: "MEMBERSHIP_CHANGED", quorum: membership.quorum, kind: this.kind });
    roles.learner.connection.lost("this server has another role in the new configuration");
  }

  #newConfigurationText(ask: ReconfigAsk, zxid: Zxid, mayChange: boolean): string | ErrorCode {
    const { config, membership, member, report } = this.#options;
    const refuse = ({ err, reason }: Refusal): ErrorCode => {
      if (mayChange) report({ level: "warn", message: "a reconfig is refused", data: { reason } });
      return err;
    };
    if (!config.reconfigEnabled) return ErrorCode.RECONFIGDISABLED;
    if (config.standalone) return ErrorCode.UNIMPLEMENTED;
    if (membership.changing) return ErrorCode.RECONFIGINPROGRESS;
    const next = reconfigured(membership.current, ask, config);
    if ("err" in next) return refuse(next);
    const text = membershipText({ ...next, version: zxid });
    const problem = problemOfConfiguration(text, config);
    if (problem !== null) return refuse({ err: ErrorCode.BADARGUMENTS, reason: problem });
    if (member.roles.leader?.isFollowedBy(quorumOf(next)) !== true)
      return refuse({
        err: ErrorCode.NEWCONFIGNOQUORUM,
        reason: "too few servers of the new configuration follow this leader and are caught up",
      });
    return text;
  }

  /**
   * A change that this server has logged and not applied may be committed, and all servers of the old configuration may
   * have left: the new configuration takes part in the election.
   */
  #awaitsCommit(): void {
    const { membership, member } = this.#options;
    const configuration = this.#enabled ? member.uncommittedConfiguration : null;
    const next = configuration === null || membership.isReplaced(configuration) ? null : parseMembership(configuration);
    if (next !== null && next.version > membership.current.version) membership.propose(next);
  }

  #activated(configuration: string): void {
    const { membership, member, storage, report, config } = this.#options;
    if (membership.isReplaced(configuration)) return this.#writeConfigNode();
    // After an election, the txns that the last role logged are applied; the next leader decides whether they are committed.
    const { appliesUncommitted } = member;
    // A leader's initial history is committed when its epoch is established, and not before.
    const synchronizes = member.roles.learner?.history != null;
    const note = membership.activate(configuration, !appliesUncommitted && !synchronizes);
    if (appliesUncommitted) return;
    const isListed = membership.current.servers.some(({ id }) => id === config.serverId);
    const removed = isListed ? "" : "; this server is no longer in it and can be stopped";
    report({ level: "info", message: `the configuration has changed${removed}`, data: { configuration } });
    // Deferred, because the learner is still processing its leader's packets.
    this.#options.timer(ROLE_CHANGE, 0);
    if (member.roles.leader !== null && this.isRemoved) this.#options.timer(STEP_DOWN, STEP_DOWN_MS);
    storage.writeNote(member.peer.context.currentEpoch, note);
    if (!synchronizes) this.#notifyHost();
  }

  #notifyHost(): void {
    const { membership, membershipChanged, member } = this.#options;
    if (membership.text === this.#reported) return;
    this.#reported = membership.text;
    member.ports.update();
    membershipChanged(membership.text);
  }

  /** Writes the configuration to /zookeeper/config, unless a txn has already done so. */
  #writeConfigNode(): void {
    const { membership, replica, environment } = this.#options;
    const { text, current } = membership;
    if (replica.database.configText !== text)
      replica.database.setConfigText(text, current.version as Zxid, environment.wallMs());
  }
}
