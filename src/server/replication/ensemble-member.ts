/**
 * Implements `RoleServices` for the peer's roles with the server's storage, tree, clients, timers
 * and connections to other servers. Passes received data and the passing of time to the roles.
 */
import { canLead, type QuorumConfig } from "../../../spec/quorum.ts";
import type { Epoch, ServerId, Zxid } from "../../../spec/vocabulary.ts";
import { required } from "../../common/assert.ts";
import { ChartRunners } from "../../common/charts/chart-runners.ts";
import type { ChartStepListener } from "../../common/charts/chart-trace.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { Effects, ListenPort } from "../../common/io/inputs-and-effects.ts";
import type { Timers } from "../../common/io/timers.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { decodeTxn, typeOfEntry } from "../../common/protocol/txn.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import type { MessageLog } from "../../common/telemetry/message-log.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import type { ServerConfig } from "../config/config.ts";
import { membershipOf } from "../config/config.ts";
import { bracketed, type ServerSpec } from "../config/ensemble/server-address.ts";
import type { Storage, StorageListener } from "../persistence/storage.ts";
import type { LoggedTxn } from "../persistence/storage-facts.ts";
import type { ClientService } from "../requests/client-service.ts";
import { Prepare } from "../requests/write/prepare.ts";
import { maxLearnerPacketBytes } from "../requests/write/txn-size.ts";
import {
  connectTimeoutMs,
  ElectionPort,
  type ElectionPortOptions,
} from "./election/election-port.ts";
import { ElectionRole } from "./election/election-role.ts";
import { EarlyLearners } from "./leader/early-learners.ts";
import type { LeaderRole } from "./leader/leader-role.ts";
import type { LearnerMaster } from "./leader/learner-master.ts";
import { Primary, type PrimaryOptions } from "./leader/primary.ts";
import { EnsembleIdentity } from "./membership/ensemble-identity.ts";
import { type ConfigurationHistory, EnsembleMembership } from "./membership/ensemble-membership.ts";
import { LiveReconfiguration } from "./membership/live-reconfiguration.ts";
import { ObservedServer } from "./observer/observed-server.ts";
import { OwnPorts } from "./own-ports.ts";
import { PacketLink } from "./packet-link.ts";
import { Peer, ROLE_PARTS } from "./peer.ts";
import type { PeerChart } from "./peer-chart.ts";
import type { Replica } from "./replica.ts";
import type { ElectionServices, RoleClients, RoleLinks, RoleServices } from "./role-services.ts";
import { beatMsOf, Suspicion } from "./suspicion/suspicion.ts";

export interface EnsembleMemberOptions {
  readonly config: ServerConfig;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly service: ClientService;
  readonly environment: Environment;
  readonly counters: ServerCounters;
  readonly logger: Logger;
  /** The effects array of the present step. */
  effects(): Effects;
  readonly timers: Timers;
  newSocket(owner: "election" | "leader"): number;
  /** Called when a new configuration takes effect (`reconfigEnabled`). */
  membershipChanged(configuration: string): void;
  readonly configurationHistory: ConfigurationHistory | undefined;
  unexpected(chart: string, state: string, event: string): void;
  readonly voted: ElectionPortOptions["voted"];
  /** Called for every chart step, for the trace. */
  readonly stepped: ChartStepListener;
  readonly tracer: Tracer | null;
  readonly messages: MessageLog;
}

/** At least a tick (QuorumPeer.run). */
const READ_ONLY_AFTER_MS = 2000;

export class EnsembleMember {
  /** null on a standalone server. */
  readonly election: ElectionRole | null;
  readonly membership: EnsembleMembership;
  readonly identity: EnsembleIdentity;
  readonly roles: Peer["roles"];
  /** All except the one for clients with TLS, which a reconfig cannot move. */
  readonly ports: OwnPorts;
  readonly #options: EnsembleMemberOptions;
  readonly #electionPort: ElectionPort;
  readonly #earlyLearners: EarlyLearners;
  readonly #peer: Peer;
  readonly #reconfiguration: LiveReconfiguration;
  readonly observed: ObservedServer;
  readonly suspicion: Suspicion;
  /**
   * The server that this learner has connected to: its leader, or for an observer perhaps a
   * follower.
   */
  learnsFrom: ServerId | null = null;
  #ticks = 0;

  constructor(options: EnsembleMemberOptions) {
    this.#options = options;
    const { config } = options;
    const charts = new ChartRunners(options);
    this.membership = new EnsembleMembership(
      membershipOf(config),
      (quorum) => this.#reconfiguration.decidedBy(quorum),
      () => this.#reconfiguration.next,
    );
    if (options.configurationHistory !== undefined) {
      this.membership.remember(options.configurationHistory);
    }
    this.identity = new EnsembleIdentity({
      ...options,
      storage: options.storage.epochs,
      membership: this.membership,
    });
    this.ports = new OwnPorts({ ...options, membership: this.membership });
    this.#earlyLearners = new EarlyLearners({ ...options, ports: this.ports });
    this.#reconfiguration = new LiveReconfiguration({
      ...options,
      storage: options.storage.epochs,
      charts,
      membership: this.membership,
      ports: this.ports,
      peer: () => this.#peer,
      uncommittedConfiguration: () => lastConfigurationIn(this.#peer.uncommitted),
      quorumChanged: (quorum) => this.election?.chart.send({ type: "MEMBERSHIP_CHANGED", quorum }),
    });
    this.#electionPort = new ElectionPort({
      ...options,
      membership: this.membership,
      identity: this.identity,
      newSocket: () => options.newSocket("election"),
      role: () => required(this.election, "A standalone server has no election port."),
      beatMs: beatMsOf(config),
      met: (peer) => this.suspicion.tell(peer),
    });
    this.observed = new ObservedServer({
      ...options,
      voters: () => this.quorum.voters,
      reaches: (id) => this.reaches(id),
      charts,
      leader: () => this.peer.context.leader,
      look: (zxid, currentEpoch) => this.election?.look(zxid, currentEpoch),
      connect: (follower) => this.#connect(follower, config.observerMasterPort),
      introduction: () => ({
        acceptedEpoch: this.peer.context.acceptedEpoch,
        configVersion: this.membership.current.version,
      }),
      clients: options.service,
      leave: (reason) => this.roles.learner?.connection.lost(reason),
      nowMs: () => options.environment.monotonicMs(),
      random: () => options.environment.random(),
    });
    const services = this.#services();
    this.election = config.standalone ? null : new ElectionRole(services);
    this.#peer = new Peer(services);
    this.roles = this.#peer.roles;
    this.suspicion = new Suspicion({
      ...options,
      storage: options.storage.health,
      identity: this.identity,
      port: this.#electionPort,
      peer: this.peer,
      roles: this.roles,
      election: this.election,
      membership: this.membership,
      learnsFrom: () => this.learnsFrom,
    });
  }

  /** The peer chart. */
  get peer(): PeerChart {
    return this.#peer.chart;
  }

  /** The quorum rule. */
  get quorum(): QuorumConfig {
    const { standalone, serverId } = this.#options.config;
    return standalone ? { voters: [serverId] } : this.membership.quorum;
  }

  /** Text of /zookeeper/config; "" on a standalone server. */
  get configText(): string {
    return this.#options.config.standalone ? "" : this.membership.text;
  }

  /** Whether there is a connection to this server's election port that has not fallen silent. */
  reaches(id: ServerId): boolean {
    return this.#electionPort.reaches(id);
  }

  /** A new election connection to this server will not begin with an old answer. */
  forgetAnswerTo(id: ServerId): void {
    this.#electionPort.channels.forget(id);
  }

  /** Voters that this server has no connection to. */
  unreachable(): readonly ServerSpec[] {
    const { standalone, serverId } = this.#options.config;
    if (standalone) return [];
    return this.membership.current.servers.filter(
      ({ id, kind }) => kind === "participant" && id !== serverId && !this.reaches(id),
    );
  }

  get primary(): Primary | null {
    return this.roles.standalone ?? this.roles.leader?.primary ?? null;
  }

  get leaderRole(): LeaderRole | null {
    return this.roles.leader;
  }

  /** Whoever serves learners: the leader, or a follower that serves observers. */
  get learnerMaster(): LearnerMaster | null {
    return this.roles.leader ?? this.roles.learner?.observers ?? null;
  }

  start(): void {
    if (this.election !== null) {
      this.election.chart.start();
      this.ports.open("election");
    }
    this.suspicion.chart.start();
    this.#reconfiguration.start();
    this.peer.start();
  }

  tick(): void {
    const { standalone, leader, learner } = this.roles;
    this.#ticks++;
    this.#electionPort.channels.tick();
    learner?.tick();
    leader?.tick(this.#ticks % 2 === 0);
    standalone?.tick();
    this.#peer.tick();
  }

  get storageListener(): StorageListener {
    return this.#peer;
  }

  // --- sockets

  accepted(
    socket: number,
    port: ListenPort,
    remote: { readonly host: string; readonly port: number },
  ): void {
    const from = `${bracketed(remote.host)}:${remote.port}`;
    if (port === "election") {
      this.#electionPort.channels.accepted(socket, from);
    } else if (this.learnerMaster !== null) {
      const master = this.learnerMaster;
      const link = this.#link(socket, `learner.${socket}`, () => master.handler(socket)?.sid ?? -1);
      master.accepted(link, from);
    } else if (port !== "quorum" || !this.#earlyLearners.accepted(socket, remote)) {
      this.#options.effects().push({ type: "socket.destroy", socket });
    }
  }

  connected(socket: number, owner: "election" | "leader"): void {
    if (owner === "election") return this.#electionPort.channels.connected(socket);
    const link = this.#linkToLeader(socket);
    if (link === null) return this.observed.connected(socket);
    link.lastHeardMs = this.#options.environment.monotonicMs();
    this.peer.send({ type: "LEADER_CONNECTED" });
  }

  data(socket: number, owner: "election" | "leader" | "learner", chunk: Buffer): void {
    if (owner === "election") {
      this.#electionPort.channels.data(socket, chunk);
    } else if (owner === "learner") {
      const { learnerMaster } = this;
      if (learnerMaster === null) {
        this.#earlyLearners.data(socket, chunk);
      } else {
        learnerMaster.handler(socket)?.data(chunk);
      }
    } else if (this.#linkToLeader(socket) !== null) {
      this.roles.learner?.connection.data(chunk);
    } else {
      this.observed.data(socket, chunk);
    }
  }

  drained(socket: number, owner: "leader" | "learner", effects: Effects): void {
    const link =
      owner === "learner" ? this.learnerMaster?.handler(socket)?.link : this.#linkToLeader(socket);
    link?.drained(effects);
    if (owner === "learner") this.learnerMaster?.drained(socket);
  }

  closed(
    socket: number,
    owner: "election" | "leader" | "learner",
    error: string | undefined,
  ): void {
    if (owner === "election") {
      this.#electionPort.channels.closed(socket);
    } else if (owner === "learner") {
      this.#earlyLearners.closed(socket);
      this.learnerMaster?.handler(socket)?.closed(error ?? "the learner closed its connection");
    } else if (this.#linkToLeader(socket) !== null) {
      const { learnsFrom } = this;
      const other = learnsFrom === this.peer.context.leader ? "the leader" : `server ${learnsFrom}`;
      const wasOpen = this.#peer.leaderClosed(error ?? `${other} closed the connection`);
      if (!wasOpen && learnsFrom !== null) this.membership.addresses.failed(learnsFrom);
    } else {
      this.observed.closed(socket);
    }
  }

  listenFailed(message: string): void {
    // The server tries again if it is elected.
    if (this.roles.leader === null) return this.#earlyLearners.close();
    const { config, logger } = this.#options;
    const number = config.servers.find((server) => server.id === config.serverId)?.quorumPort;
    logger({ level: "warn", message: `cannot lead without the quorum port ${number}: ${message}` });
    this.peer.send({ type: "LISTEN_FAILED", message });
  }

  /** Sends what the roles have written to other servers in this turn. */
  flush(effects: Effects): void {
    this.observed.chart.hot.TURN_ENDED?.();
    const { leader, learner } = this.roles;
    if (leader !== null) leader.flush(effects);
    if (learner === null) return;
    learner.connection.link.flush(effects);
    if (learner.observers !== null) learner.observers.flush(effects);
  }

  /** null if the socket belongs to an earlier attempt. */
  #linkToLeader(socket: number): PacketLink | null {
    const link = this.roles.learner?.connection.link;
    return link?.socket === socket ? link : null;
  }

  /** `peer`: id of the other server; negative until it is known. */
  #link(socket: number, name: string, peer: () => number): PacketLink {
    const { environment, tracer, messages } = this.#options;
    const traced = tracer?.link(name) ?? null;
    const link = new PacketLink(socket, environment.monotonicMs());
    link.traced = messages.traceUntilUpToDate(peer, traced, () => {
      link.traced = traced;
    });
    return link;
  }

  // --- the roles' world

  #services(): RoleServices<typeof ROLE_PARTS> & ElectionServices {
    const { config, storage, replica, environment, counters, logger, tracer, effects } =
      this.#options;
    const { tickTimeMs, initLimitTicks, syncLimitTicks } = config;
    const member = this;
    return {
      self: config.serverId,
      get kind() {
        return member.#reconfiguration.kind;
      },
      standalone: config.standalone,
      servesObservers: config.observerMasterPort !== null,
      limits: {
        tickTimeMs,
        initLimitMs: initLimitTicks * tickTimeMs,
        syncLimitMs: syncLimitTicks * tickTimeMs,
        maxPacketBytes: maxLearnerPacketBytes(config),
        learnerMemoryBytes: config.learnerMemoryBytes,
        readOnlyAfterMs: config.readOnlyModeEnabled
          ? Math.max(READ_ONLY_AFTER_MS, tickTimeMs)
          : null,
      },
      get quorum() {
        return member.quorum;
      },
      get configText() {
        return member.membership.newLeaderText;
      },
      membership: this.#reconfiguration.forRoles,
      identity: this.identity,
      log: storage.log,
      storage,
      state: replica,
      links: this.#links(),
      clients: this.#clients(),
      election: {
        look: (zxid: Zxid, currentEpoch: Epoch) => {
          if (canLead(this.quorum, config.serverId)) this.#earlyLearners.open();
          (this.#reconfiguration.kind === "observer" ? this.observed : this.election)?.look(
            zxid,
            currentEpoch,
          );
        },
        established: (epoch: Epoch) => this.election?.established(epoch),
      },
      notifications: this.#electionPort,
      elected: (leader) => {
        counters.elections++;
        if (leader !== config.serverId) this.#earlyLearners.close();
        // Only with reconfigEnabled does every observer keep a log, and return to its role
        // afterwards.
        const countsOnSelf = config.reconfigEnabled && this.#electionPort.countsOnSelf(leader);
        this.peer.send({ type: "ELECTED", leader, ...(countsOnSelf && { countsOnSelf }) });
      },
      outvoted: () => this.#peer.outvoted(),
      isBetweenRoles: () => !this.peer.matches("leading") && !this.peer.matches("looking"),
      charts: new ChartRunners({
        ...this.#options,
        stepped: (chart, from, event, to, content) => {
          this.#options.stepped(chart, from, event, to, content);
          if (chart === "peer") this.observed.peerStepped(from, to);
        },
      }),
      parts: ROLE_PARTS,
      counters,
      logger,
      tracer,
      nowMs: () => environment.monotonicMs(),
      treeReplaced: () => this.#reconfiguration.treeReplaced(),
      exit: (code, reason) => {
        logger({
          level: "error",
          message: `the server stops: ${reason}`,
          data: whereFilesAre(config),
        });
        effects().push({ type: "process.exit", code, reason });
      },
    };
  }

  /**
   * `port`: null: the one for a leader's learners. Returns null if the server's address is unknown.
   */
  #connect(to: ServerId, port: number | null): number | null {
    const { config, effects, newSocket } = this.#options;
    const address = this.membership.addresses.of(to);
    const at = port ?? address?.quorumPort ?? null;
    if (address === null || at === null) return null;
    const socket = newSocket("leader");
    const mostMs = connectTimeoutMs(config, address.others.length);
    const timeoutMs = Math.min(mostMs, config.connectToLearnerMasterLimitTicks * config.tickTimeMs);
    effects().push({
      type: "socket.connect",
      socket,
      host: address.host,
      port: at,
      to: "quorum",
      timeoutMs,
    });
    return socket;
  }

  #links(): RoleLinks {
    const { config, effects } = this.#options;
    return {
      connect: (leader: ServerId) => {
        const master = this.peer.matches("observing") ? this.observed.choose(leader) : leader;
        this.learnsFrom = master;
        const socket = this.#connect(master, master === leader ? null : config.observerMasterPort);
        if (socket === null) return null;
        return this.#link(socket, master === leader ? "leader" : `master.${master}`, () => master);
      },
      close: ({ socket }) => void effects().push({ type: "socket.destroy", socket }),
      listen: (port) => {
        const early = port === "quorum" ? this.#earlyLearners.take() : null;
        if (early === null) return this.ports.open(port);
        for (const { socket, remote, received } of early) {
          this.accepted(socket, port, remote);
          this.data(socket, "learner", received);
        }
      },
      unlisten: (port) => this.ports.close(port),
    };
  }

  #clients(): RoleClients {
    const { config, replica, service, environment, counters, logger, unexpected, effects } =
      this.#options;
    const { serverId: self, tickTimeMs } = config;
    const times = { tickTimeMs, containers: config };
    const reconfig = this.#reconfiguration;
    const given = {
      self,
      ...times,
      replica,
      service,
      environment,
      counters,
      logger,
      unexpected,
      reconfig,
    };
    const prepare: PrimaryOptions["prepare"] = (tracker) =>
      new Prepare(
        replica.database,
        tracker,
        config,
        environment,
        replica.committedLog.memory,
        reconfig.reconfigure,
      );
    return {
      open: (upstream, epoch, proposedUpTo) => service.open(upstream, epoch, proposedUpTo),
      suspend: (keepMs) => service.suspend(keepMs),
      openReadOnly: () => service.openReadOnly(self),
      close: () => service.close(effects()),
      synced: () => service.synced(),
      revalidated: (sessionId, valid) => service.revalidated(sessionId, valid),
      renewed: () => service.renewed(),
      primary: (broadcast, leadership) => new Primary({ ...given, prepare }, broadcast, leadership),
    };
  }
}

/** The configuration in the last reconfig among these txns, or null. */
function lastConfigurationIn(txns: readonly LoggedTxn[]): string | null {
  const change = txns.findLast(({ entry }) => typeOfEntry(entry) === OpCode.reconfig);
  const body = change === undefined ? null : decodeTxn(change.entry).body;
  return body?.type === OpCode.reconfig ? (body.data?.toString("utf8") ?? null) : null;
}

/** Full paths for the names that storage uses in its failures: `snap/…`, `log/…` and `data/…`. */
function whereFilesAre({ source, dataDir, dataLogDir }: ServerConfig): Record<string, string> {
  return {
    config: source,
    data: dataDir,
    snap: `${dataDir}/version-2`,
    log: `${dataLogDir}/version-2`,
  };
}
