/**
 * Membership changes while the ensemble is running (`reconfigEnabled`; Leader.java,
 * QuorumPeer.processReconfig). The configuration is stored in a znode, and the reconfig chart has
 * the phases of a change. After a restart, a server finds its configuration in the tree, unless the
 * operator has edited the configured one; joint-configuration.ts handles changes that were
 * interrupted by a crash.
 */

import {
  type ReconfigEffect,
  type ReconfigEvent,
  type ReconfigHot,
  reconfigMachine,
} from "../../../../spec/ensemble/reconfig.machine.ts";
import { isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import {
  epochOf,
  type LearnerKind,
  makeZxid,
  type ServerId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { required } from "../../../common/assert.ts";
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
import type { EpochStore } from "../../persistence/epoch-store.ts";
import type { Reconfigure } from "../../requests/write/prepare.ts";
import type { Database } from "../../tree/database.ts";
import type { OwnPorts } from "../own-ports.ts";
import type { Peer } from "../peer.ts";
import type { Replica } from "../replica.ts";
import type { RoleMembership } from "../role-services.ts";
import type { EnsembleMembership } from "./ensemble-membership.ts";
import { forgetConfigurationsCommand, refusalToRunStandalone } from "./standalone-history.ts";

export interface LiveReconfigurationOptions {
  readonly config: Pick<
    ServerConfig,
    "serverId" | "peerType" | "standalone" | "reconfigEnabled" | "dataDir"
  > &
    ConfigurationSettings;
  readonly storage: Pick<EpochStore, "writeEpochMetadata">;
  readonly replica: Pick<Replica, "reconfigured"> & {
    readonly database: Pick<Database, "configText" | "setConfigText">;
  };
  readonly environment: Pick<Environment, "wallMs">;
  readonly logger: Logger;
  readonly membership: EnsembleMembership;
  readonly membershipChanged: (configuration: string) => void;
  readonly ports: Pick<OwnPorts, "update">;
  /** A function, because the peer is created later: it needs `forRoles`. */
  peer(): Pick<Peer, "chart" | "roles" | "uncommitted">;
  /** The configuration in the last change that is logged here and not applied yet, or null. */
  uncommittedConfiguration(): string | null;
  /** Tells the election. */
  quorumChanged(quorum: QuorumConfig): void;
  readonly charts: Charts;
}

interface ReconfigFunctions {
  WRITE(): boolean;
  RECONFIG: Reconfigure;
}

export class LiveReconfiguration {
  /** Runs only with `reconfigEnabled`. */
  readonly chart: RunningChart<typeof reconfigMachine, ReconfigFunctions>;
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
    this.chart = options.charts.run(reconfigMachine, {
      name: "reconfig",
      input: () => ({ self: config.serverId }),
      perform: (effect: ReconfigEffect) => this.#perform(effect),
      handlers: (): HandlersOf<ReconfigHot, ReconfigFunctions> => ({
        "write.admit": () => true,
        "write.drop": () => false,
        "reconfig.check": (ask, zxid, mayChange) =>
          this.#newConfigurationText(ask, zxid, mayChange),
        "reconfig.refuse": () => ErrorCode.RECONFIGINPROGRESS,
      }),
    });
  }

  start(): void {
    if (this.#enabled) this.chart.start();
  }

  /**
   * This server observes only if no configuration that may decide has it as a voter. If it is not
   * listed, it follows.
   */
  get kind(): LearnerKind {
    const { config, membership } = this.#options;
    if (!this.#enabled) return config.peerType;
    return isVoter(membership.quorum, config.serverId)
      ? "participant"
      : (this.#listed ?? "participant");
  }

  /** The configuration of the reconfig that is under way, or null. */
  get next(): QuorumConfig | null {
    return this.#enabled ? this.chart.context.next : null;
  }

  admitsWrite(): boolean {
    return this.chart.hot.WRITE?.() ?? true;
  }

  readonly reconfigure: Reconfigure = (ask, zxid, mayChange) =>
    this.chart.hot.RECONFIG?.(ask, zxid, mayChange) ??
    (this.#options.config.reconfigEnabled ? ErrorCode.UNIMPLEMENTED : ErrorCode.RECONFIGDISABLED);

  proposed(configuration: string): void {
    this.#send({
      type: "PROPOSED",
      next: quorumOf(
        required(parseMembership(configuration), "A leader proposes only what it has checked."),
      ),
    });
  }

  /** The configurations, for the peer's roles. */
  get forRoles(): RoleMembership {
    const { config, storage, membership, peer } = this.#options;
    return {
      recovered: (epochMetadata) => {
        if (config.standalone) return refusalToRunStandalone(epochMetadata, config.dataDir);
        membership.recovered(epochMetadata);
        this.#send({ type: "LOADED", next: this.#logged });
        this.#reportStoredConfigurations();
        return null;
      },
      epochMetadataFor: (role) => {
        if (role === "leader" && this.#enabled) {
          membership.establish(makeZxid(peer().chart.context.newEpoch, 0));
        }
        return membership.epochMetadataFor(role);
      },
      follows: (text) => {
        membership.follows(text);
        if (this.#enabled) this.#adopt(text);
      },
      established: (epoch) => {
        const epochMetadata = membership.established();
        if (epochMetadata !== null) storage.writeEpochMetadata(epoch, epochMetadata);
        this.#established();
      },
      roleEnded: () => {
        this.#send({ type: "ROLE_ENDED", next: this.#logged });
        membership.update();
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
    const { chart, roles } = this.#options.peer();
    const { leader } = roles;
    if (leader?.broadcast != null) leader.broadcast.quorum = quorum;
    chart.send({ type: "MEMBERSHIP_CHANGED", quorum, kind: this.kind });
    this.#options.quorumChanged(quorum);
  }

  treeReplaced(): void {
    const { config, membership, replica, ports, uncommittedConfiguration } = this.#options;
    if (config.standalone) return;
    if (this.#enabled) {
      membership.reloaded(replica.database.configText, uncommittedConfiguration());
      ports.update();
    }
    this.#writeConfigNode();
  }

  /**
   * Tells the operator at the start if the configuration in the files does not decide alone, and
   * how to change that.
   */
  #reportStoredConfigurations(): void {
    const { config, membership, logger } = this.#options;
    if (this.#configured === null) return;
    const found = differences(membership.current, this.#configured);
    this.#configured = null;
    const facts = (membership.quorum.also ?? []).map(
      ({ voters }) =>
        `A leader also needs a quorum of the servers ${voters.join(", ")}, ` +
        "which may have acknowledged writes.",
    );
    if (found.length > 0) {
      facts.unshift(`A reconfig has replaced the configuration in the files: ${found.join("; ")}.`);
    }
    if (facts.length === 0) return;
    const advice =
      "This is normal after a change of the members. " +
      "To use only the configuration in the files, at the risk of losing writes that only " +
      "other servers have, stop this server and run:";
    logger({
      level: "warn",
      message: `${facts.join(" ")} ${advice} ${forgetConfigurationsCommand(config.dataDir)}`,
    });
  }

  #adopt(newLeaderText: string): void {
    const { membership, logger } = this.#options;
    const before = membership.current;
    membership.adopt(newLeaderText);
    const found = differences(membership.current, before).join("; ");
    const message =
      `the leader's configuration replaces this server's: ${found}. ` +
      "Use reconfig to change the configuration of a running ensemble";
    if (found !== "") logger({ level: "warn", message });
  }

  #established(): void {
    if (!this.#enabled) return;
    this.#writeConfigNode();
    this.#notifyHost();
    // If only this server's file makes it an observer, it stays a follower: the leader would count
    // on it again.
    this.#reached("ESTABLISHED", this.#listed && this.kind);
  }

  get #listed(): LearnerKind | null {
    const { config, membership } = this.#options;
    return membership.current.servers.find((server) => server.id === config.serverId)?.kind ?? null;
  }

  #send(event: ReconfigEvent): void {
    if (this.#enabled) this.chart.send(event);
  }

  #reached(type: "APPLIED" | "ESTABLISHED", listed: LearnerKind | null): void {
    const peer = this.#options.peer().chart;
    const role = peer.matches("leading")
      ? "leader"
      : peer.matches("observing")
        ? "observer"
        : "follower";
    this.#send({ type, role, listed });
  }

  #perform(effect: ReconfigEffect): void {
    const { membership, peer } = this.#options;
    const { quorum } = membership;
    switch (effect.type) {
      case "quorum.update":
        return membership.update();
      case "leader.stepDown":
        // All have the same history, so the highest number wins.
        return peer().chart.send({
          type: "LEADERSHIP_TRANSFERRED",
          successor: Math.max(...quorum.voters) as ServerId,
        });
      case "learner.leave":
        // If the quorum rule has not changed, the peer chart has not been notified of the new
        // configuration.
        peer().chart.send({ type: "MEMBERSHIP_CHANGED", quorum, kind: this.kind });
        return peer().roles.learner?.connection.lost(
          "this server has another role in the new configuration",
        );
      default:
        effect.type satisfies never;
    }
  }

  #newConfigurationText(ask: RequestedChange, zxid: Zxid, mayChange: boolean): string | ErrorCode {
    const { config, membership, peer, logger } = this.#options;
    const refuse = ({ err, reason }: Refusal): ErrorCode => {
      if (mayChange) logger({ level: "warn", message: "a reconfig is refused", data: { reason } });
      return err;
    };
    const next = applyReconfig(membership.current, ask, config);
    if ("err" in next) return refuse(next);
    const text = membershipText({ ...next, version: zxid });
    const problem = problemOfConfiguration(text, config);
    if (problem !== null) return refuse({ err: ErrorCode.BADARGUMENTS, reason: problem });
    if (peer().roles.leader?.isFollowedBy(quorumOf(next)) !== true) {
      return refuse({
        err: ErrorCode.NEWCONFIGNOQUORUM,
        reason: "too few servers of the new configuration follow this leader and are caught up",
      });
    }
    return text;
  }

  /** The configuration of a reconfig that this server has logged and not applied, or null. */
  get #logged(): QuorumConfig | null {
    const { membership, uncommittedConfiguration } = this.#options;
    const configuration = this.#enabled ? uncommittedConfiguration() : null;
    const next =
      configuration === null || membership.isReplaced(configuration)
        ? null
        : parseMembership(configuration);
    return next !== null && next.version > membership.current.version ? quorumOf(next) : null;
  }

  #activated(configuration: string): void {
    const { membership, peer, storage, logger } = this.#options;
    if (membership.isReplaced(configuration)) return this.#writeConfigNode();
    // After an election, the txns that the last role logged are applied; the next leader decides
    // whether they are committed.
    const appliesUncommitted = peer().uncommitted.length > 0;
    // A leader's initial history is committed when its epoch is established, and not before.
    const synchronizes = peer().roles.learner?.history != null;
    const isOfThisEpoch =
      epochOf((parseMembership(configuration)?.version ?? 0) as Zxid) ===
      peer().chart.context.newEpoch;
    const epochMetadata = membership.activate(
      configuration,
      !appliesUncommitted && (!synchronizes || isOfThisEpoch),
    );
    this.#reached("APPLIED", this.#listed);
    if (appliesUncommitted) return;
    const removed =
      this.#listed === null ? "; this server is no longer in it and can be stopped" : "";
    logger({
      level: "info",
      message: `the configuration has changed${removed}`,
      data: { configuration },
    });
    storage.writeEpochMetadata(peer().chart.context.currentEpoch, epochMetadata);
    if (!synchronizes) this.#notifyHost();
  }

  #notifyHost(): void {
    const { membership, membershipChanged, ports } = this.#options;
    if (membership.text === this.#reported) return;
    this.#reported = membership.text;
    ports.update();
    membershipChanged(membership.text);
  }

  /** Writes the configuration to /zookeeper/config, unless a txn has already done so. */
  #writeConfigNode(): void {
    const { membership, replica, environment } = this.#options;
    const { text, current } = membership;
    if (replica.database.configText !== text) {
      replica.database.setConfigText(text, current.version as Zxid, environment.wallMs());
    }
  }
}
