/**
 * Changes the members of the ensemble while it runs (`reconfigEnabled`; Leader.java,
 * QuorumPeer.processReconfig).
 *
 * A reconfig is a txn that writes the new configuration to the znode /zookeeper/config. From its
 * proposal until it is applied, every decision needs a quorum of both the old and the new
 * configuration. The reconfig chart (spec/ensemble/reconfig.machine.ts) has these phases. This
 * class runs that chart: it tells the chart what the roles and the tree have done, and passes each
 * new quorum rule on to the peer and the election.
 *
 * The configurations themselves are kept by `EnsembleMembership`. The ones that must survive a
 * crash are stored as "epoch metadata" in the second line of the file `currentEpoch`
 * (joint-configuration.ts).
 */

import {
  type ReconfigEffect,
  type ReconfigEvent,
  type ReconfigHot,
  reconfigMachine,
} from "../../../../spec/ensemble/reconfig.machine.ts";
import { isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import {
  type Epoch,
  epochOf,
  type LearnerKind,
  makeZxid,
  type ServerId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { required, unreachable } from "../../../common/assert.ts";
import type { Charts, RunningChart } from "../../../common/charts/chart-runners.ts";
import type { HandlersOf } from "../../../common/charts/hot-handlers.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import {
  type ConfigurationSettings,
  problemOfConfiguration,
  type ServerConfig,
} from "../../config/config.ts";
import {
  differences,
  type Membership,
  membershipText,
  parseMembership,
  quorumOf,
} from "../../config/ensemble/membership.ts";
import {
  applyReconfig,
  type Refusal,
  type RequestedChange,
} from "../../config/ensemble/reconfiguration.ts";
import {
  adviceToObeyFiles,
  adviceWithoutOthers,
  type ServerPaths,
} from "../../config/operator-advice.ts";
import type { EpochStore } from "../../persistence/epoch-store.ts";
import type { Reconfigure } from "../../requests/write/prepare.ts";
import type { Database } from "../../tree/database.ts";
import type { RoleMembership } from "../services/role-services.ts";
import type { EnsembleMembership } from "./ensemble-membership.ts";
import type { OwnPorts } from "./own-ports.ts";

/**
 * What a reconfiguration needs from this server's `Peer`, which has the leader's or learner's role.
 */
export interface ReconfigurablePeer {
  /** "follower" also while the server has no role. */
  readonly role: "leader" | "follower" | "observer";

  /** The epoch that the role is establishing, or serves in. */
  readonly newEpoch: Epoch;

  /** The epoch in the file `currentEpoch`. */
  readonly currentEpoch: Epoch;

  /** Whether this server is a learner that is receiving its leader's history. */
  readonly isSynchronizing: boolean;

  /** Whether the last role has left txns that are logged, but not known to be committed. */
  readonly hasUncommittedTxns: boolean;

  /** Whether this server leads, and is such a quorum together with its synchronized followers. */
  isFollowedBy(quorum: QuorumConfig): boolean;

  /** From now on, decisions need this quorum, and the next role of this server is of this kind. */
  changeMembership(quorum: QuorumConfig, kind: LearnerKind): void;

  /** Ends the role of a leader. Its clients stay connected, because a successor is expected. */
  stepDown(successor: ServerId): void;

  /** Ends the role of a learner, if there is one. */
  leaveLeader(reason: string): void;
}

export interface LiveReconfigurationOptions {
  readonly config: Pick<ServerConfig, "serverId" | "peerType" | "standalone" | "reconfigEnabled"> &
    ServerPaths &
    ConfigurationSettings;
  readonly storage: Pick<EpochStore, "writeEpochMetadata">;
  readonly database: Pick<Database, "configText" | "setConfigText">;
  readonly environment: Pick<Environment, "wallMs">;
  readonly logger: Logger;
  readonly membership: EnsembleMembership;
  readonly ports: Pick<OwnPorts, "update">;
  readonly charts: Charts;

  /** A function, because the peer is created later: its constructor needs `forRoles`. */
  peer(): ReconfigurablePeer;

  /** The configuration in the last reconfig that is logged here and not applied yet, or null. */
  uncommittedConfiguration(): string | null;

  /** Tells the election about a new quorum rule. */
  quorumChanged(quorum: QuorumConfig): void;

  /** Tells the host about a configuration that has taken effect, so that it can store the text. */
  readonly membershipChanged: (configuration: string) => void;
}

/** The chart's hot events: questions that the leader asks for a request, answered by a table. */
interface ReconfigFunctions {
  WRITE(): boolean;
  RECONFIG: Reconfigure;
}

export class LiveReconfiguration {
  readonly chart: RunningChart<typeof reconfigMachine, ReconfigFunctions>;

  readonly #options: LiveReconfigurationOptions;
  readonly #isEnabled: boolean;

  /**
   * Without reconfigs, only an observer needs the chart. If it was a voter before its zoo.cfg was
   * edited, it may have the longest history and win an election. It must then step down.
   */
  readonly #runsChart: boolean;

  /** The configuration that was last passed to `membershipChanged`. */
  #lastReportedText = "";

  /** The configuration in zoo.cfg; null once it has been compared with the one in the data. */
  #configured: Membership | null;

  constructor(options: LiveReconfigurationOptions) {
    const { config } = options;
    this.#options = options;
    this.#configured = options.membership.current;
    this.#isEnabled = config.reconfigEnabled && !config.standalone;
    this.#runsChart = this.#isEnabled || config.peerType === "observer";

    this.chart = options.charts.run(reconfigMachine, {
      name: "reconfig",
      input: () => ({ self: config.serverId }),
      perform: (effect: ReconfigEffect) => this.#perform(effect),
      handlers: (): HandlersOf<ReconfigHot, ReconfigFunctions> => ({
        "write.admit": () => true,
        "write.drop": () => false,
        "reconfig.check": (change, zxid, mayChange) =>
          this.#newConfigurationText(change, zxid, mayChange),
        "reconfig.refuse": () => ErrorCode.RECONFIGINPROGRESS,
      }),
    });
  }

  start(): void {
    if (this.#runsChart) this.chart.start();
  }

  /**
   * Whether this server votes or observes. It observes only if it is a voter in none of the
   * configurations whose quorum is needed, since that quorum might be incomplete without it. A
   * server that is not listed at all follows.
   */
  get kind(): LearnerKind {
    const { config, membership } = this.#options;
    if (!this.#isEnabled) return config.peerType;

    if (isVoter(membership.quorum, config.serverId)) return "participant";
    return this.#listedKind ?? "participant";
  }

  /** The configuration of the reconfig that is under way, or null. */
  get next(): QuorumConfig | null {
    return this.#isEnabled ? this.chart.context.next : null;
  }

  /** Whether the leader may propose a txn. It may not once it has proposed its own removal. */
  admitsWrite(): boolean {
    return this.chart.hot.WRITE?.() ?? true;
  }

  /**
   * Checks a client's reconfig request on the leader.
   * @returns the text of the new configuration, or the error for the client
   */
  readonly reconfigure: Reconfigure = (change, zxid, mayChange) => {
    const check = this.chart.hot.RECONFIG;
    if (this.#isEnabled && check !== undefined) return check(change, zxid, mayChange);

    // Reconfig is switched off, or this is a standalone server.
    const { reconfigEnabled } = this.#options.config;
    return reconfigEnabled ? ErrorCode.UNIMPLEMENTED : ErrorCode.RECONFIGDISABLED;
  };

  /** The leader is about to propose this configuration, whose quorum is needed from now on. */
  proposed(configuration: string): void {
    const next = required(
      parseMembership(configuration),
      "A leader proposes only a configuration that it has checked.",
    );
    this.#send({ type: "PROPOSED", next: quorumOf(next) });
  }

  /** The txn of a reconfig to this configuration was applied to the tree. */
  applied(configuration: string): void {
    if (!this.#isEnabled) return;

    const { membership, storage, logger } = this.#options;
    const peer = this.#options.peer();

    // A later configuration, or the operator, has replaced this one. The txn has overwritten the
    // znode all the same, so the znode is restored.
    if (membership.isReplaced(configuration)) {
      this.#writeConfigNode();
      return;
    }

    // An applied txn is not always committed, and the old configuration must keep its say until it
    // is. After an election, the txns that the last role had logged are applied, and the next
    // leader may truncate them. And the txns of earlier epochs with which a leader synchronizes a
    // learner are committed only when that leader's epoch is established.
    const { hasUncommittedTxns, isSynchronizing } = peer;
    const version = (parseMembership(configuration)?.version ?? 0) as Zxid;
    const isOfThisEpoch = epochOf(version) === peer.newEpoch;
    const isCommitted = !hasUncommittedTxns && (!isSynchronizing || isOfThisEpoch);

    const epochMetadata = membership.activate(configuration, { isCommitted });
    this.#send({ type: "APPLIED", role: peer.role, listed: this.#listedKind });
    if (hasUncommittedTxns) return;

    const removed =
      this.#listedKind === null ? "; this server is no longer in it and can be stopped" : "";
    logger({
      level: "info",
      message: `the configuration has changed${removed}`,
      data: { configuration },
    });

    // After a crash, this server must know which configuration decides. Otherwise it would ask for
    // a quorum of the old one, whose servers may have been stopped.
    storage.writeEpochMetadata(peer.currentEpoch, epochMetadata);

    // During synchronization, the host is told when the epoch is established.
    if (!isSynchronizing) this.#notifyHost();
  }

  /** The calls with which the peer's roles report their progress; see `RoleMembership`. */
  get forRoles(): RoleMembership {
    const { config, storage, membership, peer } = this.#options;

    return {
      recovered: (epochMetadata) => {
        if (config.standalone) return;

        // A reconfig in the log may have been committed before the crash, so its quorum is needed.
        membership.recovered(epochMetadata);
        this.#send({ type: "LOADED", next: this.#loggedQuorum });
        this.#logStoredConfigurations();
      },

      epochMetadataFor: (role) => {
        // Learners adopt the leader's configuration only if it has a higher version than theirs.
        if (role === "leader" && this.#isEnabled) {
          membership.assignVersion(makeZxid(peer().newEpoch, 0));
        }
        return membership.epochMetadataFor(role);
      },

      follows: (text) => {
        membership.follows(text);
        if (this.#isEnabled) this.#adopt(text);
      },

      established: (epoch) => {
        // The earlier configurations no longer decide, and must not do so after a crash either.
        const epochMetadata = membership.established();
        if (epochMetadata !== null) storage.writeEpochMetadata(epoch, epochMetadata);
        this.#established();
      },

      roleEnded: () => {
        // A reconfig that the role has logged may be committed without this server's knowledge, so
        // the next election needs its quorum too.
        this.#send({ type: "ROLE_ENDED", next: this.#loggedQuorum });
        membership.update();
      },

      get version() {
        return membership.current.version;
      },

      get deciding() {
        return membership.deciding;
      },
    };
  }

  /** Passes a new quorum rule to everything that counts acks or votes. */
  changeQuorum(quorum: QuorumConfig): void {
    this.#options.peer().changeMembership(quorum, this.kind);
    this.#options.quorumChanged(quorum);
  }

  /** Recovery or a leader's snapshot has replaced the tree. */
  treeReplaced(): void {
    const { config, membership, database, ports, uncommittedConfiguration } = this.#options;
    if (config.standalone) return;

    // The new tree may contain a reconfig that this server has missed, or lack one that was
    // truncated.
    if (this.#isEnabled) {
      membership.reloaded(database.configText, uncommittedConfiguration());
      ports.update();
    }

    this.#writeConfigNode();
  }

  /**
   * Tells the operator at the start if the configuration in the files does not decide alone, and
   * how to change that.
   */
  #logStoredConfigurations(): void {
    const { config, membership, logger } = this.#options;
    if (this.#configured === null) return;

    const found = differences(membership.current, this.#configured);
    this.#configured = null;

    const awaited = (membership.quorum.also ?? []).filter(({ voters }) =>
      voters.some((id) => id !== config.serverId),
    );
    const facts = awaited.map(
      ({ voters }) =>
        `A leader also needs a quorum of the servers ${voters.join(", ")}, ` +
        "which may have acknowledged writes.",
    );
    if (found.length > 0) {
      facts.unshift(`A reconfig has replaced the configuration in the files: ${found.join("; ")}.`);
    }
    if (facts.length === 0) return;

    const advice = awaited.length > 0 ? adviceWithoutOthers(config) : adviceToObeyFiles(config);
    logger({
      level: "warn",
      message: `${facts.join(" ")} This is normal after a change of the members. ${advice}`,
    });
  }

  /** Takes over the leader's configuration if that is newer, and logs what this changes. */
  #adopt(newLeaderText: string): void {
    const { membership, logger } = this.#options;
    const before = membership.current;
    membership.adopt(newLeaderText);

    const found = differences(membership.current, before).join("; ");
    if (found === "") return;

    const message =
      `the leader's configuration replaces this server's: ${found}. ` +
      "Use reconfig to change the configuration of a running ensemble";
    logger({ level: "warn", message });
  }

  /** The epoch is established, so the configuration is committed, and the role must match it. */
  #established(): void {
    if (this.#isEnabled) {
      this.#writeConfigNode();
      this.#notifyHost();
    }

    // If only this server's file makes it an observer, it stays a follower: the leader counts on
    // its vote. So the chart gets `kind`, which considers the leader's configuration too.
    const listed = this.#listedKind === null ? null : this.kind;
    this.#send({ type: "ESTABLISHED", role: this.#options.peer().role, listed });
  }

  /** How the current configuration lists this server; null if it does not. */
  get #listedKind(): LearnerKind | null {
    const { config, membership } = this.#options;
    return membership.current.servers.find((server) => server.id === config.serverId)?.kind ?? null;
  }

  #send(event: ReconfigEvent): void {
    if (this.#runsChart) this.chart.send(event);
  }

  #perform(effect: ReconfigEffect): void {
    const { membership, peer } = this.#options;
    const { quorum } = membership;

    switch (effect.type) {
      case "quorum.update":
        membership.update();
        return;

      case "leader.stepDown":
        // A removed leader proposes nothing more, so the remaining voters have the same history,
        // and the one with the highest id wins the election.
        peer().stepDown(Math.max(...quorum.voters) as ServerId);
        return;

      case "learner.leave":
        // The peer must know its new kind before it takes part in the next election. It has not
        // been told yet if the quorum rule has stayed the same.
        peer().changeMembership(quorum, this.kind);
        peer().leaveLeader("this server has another role in the new configuration");
        return;

      default:
        unreachable(effect.type, "Every effect of the statechart has a handler.");
    }
  }

  /**
   * The configuration that results from a reconfig request, or why it is refused.
   * @param zxid of the request's txn, which becomes the version of the configuration
   * @param mayChange whether the client is permitted to reconfigure; only then is a refusal logged
   */
  #newConfigurationText(
    change: RequestedChange,
    zxid: Zxid,
    mayChange: boolean,
  ): string | ErrorCode {
    const { config, membership, peer, logger } = this.#options;
    const refuse = ({ err, reason }: Refusal): ErrorCode => {
      if (mayChange)
        logger({ level: "warn", message: "a reconfig was rejected", data: { reason } });
      return err;
    };

    const next = applyReconfig(membership.current, change, config);
    if ("err" in next) return refuse(next);

    const text = membershipText({ ...next, version: zxid });
    const problem = problemOfConfiguration(text, config);
    if (problem !== null) return refuse({ err: ErrorCode.BADARGUMENTS, reason: problem });

    // Once it is proposed, nothing can be committed without a quorum of the new configuration. If
    // that quorum were missing, the ensemble would stop.
    if (!peer().isFollowedBy(quorumOf(next))) {
      return refuse({
        err: ErrorCode.NEWCONFIGNOQUORUM,
        reason: "too few servers of the new configuration follow this leader and are caught up",
      });
    }

    return text;
  }

  /** The quorum rule of a reconfig that this server has logged and not applied, or null. */
  get #loggedQuorum(): QuorumConfig | null {
    const { membership, uncommittedConfiguration } = this.#options;
    if (!this.#isEnabled) return null;

    const configuration = uncommittedConfiguration();
    if (configuration === null || membership.isReplaced(configuration)) return null;

    const next = parseMembership(configuration);
    return next !== null && next.version > membership.current.version ? quorumOf(next) : null;
  }

  /** Moves this server's ports and tells the host, once for each configuration. */
  #notifyHost(): void {
    const { membership, membershipChanged, ports } = this.#options;
    if (membership.text === this.#lastReportedText) return;

    this.#lastReportedText = membership.text;
    ports.update();
    membershipChanged(membership.text);
  }

  /** Writes the configuration to /zookeeper/config, unless a txn has already done so. */
  #writeConfigNode(): void {
    const { membership, database, environment } = this.#options;
    const { text, current } = membership;
    if (database.configText !== text) {
      database.setConfigText(text, current.version as Zxid, environment.wallMs());
    }
  }
}
