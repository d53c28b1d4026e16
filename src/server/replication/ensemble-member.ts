/**
 * The replication layer as the rest of the server sees it. This class creates its parts and wires
 * them together: the `Peer`, which runs Zab's roles, the election, the membership, and the failure
 * detection. It routes the events of sockets and the passing of time to them. And it gives the
 * roles their `RoleServices`, made of the server's storage, tree, clients and connections.
 *
 * The sockets between servers have one of three "owners": "election" for votes and heartbeats,
 * "leader" for a learner's connection to its leader, and "learner" for the other end of that.
 */
import { canLead, type QuorumConfig } from "../../../spec/quorum.ts";
import type { Epoch, ServerId, Zxid } from "../../../spec/vocabulary.ts";
import { required } from "../../common/assert.ts";
import { ChartRunners } from "../../common/charts/chart-runners.ts";
import type { ChartStepListener } from "../../common/charts/chart-trace.ts";
import type { Cryptography } from "../../common/io/cryptography.ts";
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
import { writeBudgetOf } from "../requests/scheduler/request-limits.ts";
import { Prepare } from "../requests/write/prepare.ts";
import { maxLearnerPacketBytes } from "../requests/write/txn-size.ts";
import { floorAsReport } from "../sessions/apache-peers.ts";
import { ExpiryFloor } from "../sessions/floor.ts";
import {
  connectTimeoutMs,
  ElectionPort,
  type ElectionPortOptions,
} from "./election/election-port.ts";
import { ElectionRole } from "./election/election-role.ts";
import { Suspicion } from "./failure-detection/suspicion.ts";
import { beatMsOf } from "./failure-detection/suspicion-options.ts";
import { WitnessWatch } from "./failure-detection/witness-watch.ts";
import { EarlyLearners } from "./leader/early-learners.ts";
import type { LeaderRole } from "./leader/leader-role.ts";
import type { LeaderClients, LeaderServices } from "./leader/leader-services.ts";
import type { LearnerMaster } from "./leader/learner-master.ts";
import { Primary, type PrimaryOptions } from "./leader/primary.ts";
import { PacketLink } from "./links/packet-link.ts";
import { EnsembleIdentity } from "./membership/ensemble-identity.ts";
import { type ConfigurationHistory, EnsembleMembership } from "./membership/ensemble-membership.ts";
import { EnsembleSecret } from "./membership/ensemble-secret.ts";
import { LiveReconfiguration } from "./membership/live-reconfiguration.ts";
import { OwnPorts } from "./membership/own-ports.ts";
import { ObservedServer } from "./observer/observed-server.ts";
import { Peer } from "./peer.ts";
import type { Replica } from "./replica/replica.ts";
import { OwnHistory } from "./services/own-history.ts";
import { OwnStanding } from "./services/own-standing.ts";
import type { PeerChart } from "./services/peer-chart.ts";
import type { ElectionServices, RoleLinks, RoleServices } from "./services/role-services.ts";

export interface EnsembleMemberOptions {
  readonly config: ServerConfig;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly prepareSlice: PrimaryOptions["slice"];
  readonly service: ClientService;
  readonly environment: Environment;
  readonly cryptography: Cryptography;
  readonly counters: ServerCounters;
  readonly logger: Logger;
  readonly timers: Timers;
  readonly tracer: Tracer | null;
  readonly messages: MessageLog;
  readonly configurationHistory: ConfigurationHistory | undefined;

  /** The list of effects of the input that is being processed. */
  effects(): Effects;

  /** Returns the id for a socket that this server is about to open. */
  newSocket(owner: "election" | "leader"): number;

  /** Called when a new configuration takes effect (`reconfigEnabled`). */
  membershipChanged(configuration: string): void;

  /** Called for the vote of a LOOKING server, before it is counted. */
  readonly voted: ElectionPortOptions["voted"];

  /** Called for every step of a chart, for the trace. */
  readonly stepped: ChartStepListener;

  /** Called for an event that a chart does not expect in its state. */
  unexpected(chart: string, state: string, event: string): void;
}

/** How long a server looks for a leader before it serves read-only, or a tick (QuorumPeer.run). */
const READ_ONLY_AFTER_MS = 2000;

export class EnsembleMember {
  /** null on a standalone server. */
  readonly election: ElectionRole | null;

  readonly membership: EnsembleMembership;
  readonly identity: EnsembleIdentity;
  readonly secret: EnsembleSecret;
  readonly standing: OwnStanding;
  readonly witnessWatch: WitnessWatch;
  readonly roles: Peer["roles"];
  readonly observed: ObservedServer;
  readonly suspicion: Suspicion;

  /** All listening ports except the one for clients with TLS, which a reconfig cannot move. */
  readonly ports: OwnPorts;

  /** The server that this learner has connected to: its leader, or for an observer a follower. */
  learnsFrom: ServerId | null = null;

  readonly #options: EnsembleMemberOptions;
  readonly #history: OwnHistory;
  readonly #floor: ExpiryFloor;
  readonly #electionPort: ElectionPort;
  readonly #earlyLearners: EarlyLearners;
  readonly #peer: Peer;
  readonly #reconfiguration: LiveReconfiguration;
  #halfTicks = 0;

  constructor(options: EnsembleMemberOptions) {
    this.#options = options;
    const { config } = options;
    const charts = new ChartRunners(options);

    // The parts refer to each other in circles, so some get functions for those created later.
    this.membership = new EnsembleMembership(
      membershipOf(config),
      (quorum) => this.#reconfiguration.changeQuorum(quorum),
      () => this.#reconfiguration.next,
    );
    if (options.configurationHistory !== undefined) {
      this.membership.remember(options.configurationHistory);
    }

    this.identity = new EnsembleIdentity({
      ...options,
      storage: options.storage.epochs,
      membership: this.membership,
      hasLeader: () => this.peer.hasTag("established"),
    });
    this.secret = new EnsembleSecret({
      ...options,
      storage: options.storage.epochs,
      membership: this.membership,
      versionOf: (id) => this.#electionPort.versionOf(id),
    });
    this.standing = new OwnStanding(this.quorum.voters.filter((id) => id !== config.serverId));
    this.#history = new OwnHistory({ ...options, standing: this.standing });
    this.#floor = new ExpiryFloor(options.environment, limitsOf(config).syncLimitMs);

    this.ports = new OwnPorts({ ...options, membership: this.membership });
    this.#earlyLearners = new EarlyLearners({ ...options, ports: this.ports });

    this.#reconfiguration = new LiveReconfiguration({
      ...options,
      storage: options.storage.epochs,
      database: options.replica.database,
      charts,
      membership: this.membership,
      ports: this.ports,
      peer: () => this.#peer,
      uncommittedConfiguration: () => lastConfigurationIn(this.#peer.uncommitted),
      quorumChanged: (quorum) => this.election?.changeQuorum(quorum),
    });

    this.#electionPort = new ElectionPort({
      ...options,
      membership: this.membership,
      identity: this.identity,
      history: this.#history,
      newSocket: () => options.newSocket("election"),
      role: () => required(this.election, "Only a member of an ensemble uses the election port."),
      beatMs: beatMsOf(config),
      peerAppeared: (peer) => this.suspicion.sendHeartbeat(peer),
    });
    this.observed = this.#createObservedServer(charts);

    const services = this.#services();
    this.election = config.standalone ? null : new ElectionRole(services);
    this.#peer = new Peer(services);
    this.roles = this.#peer.roles;

    this.suspicion = new Suspicion({
      ...options,
      storage: options.storage.health,
      log: options.storage.log,
      identity: this.identity,
      history: this.#history,
      floor: this.#floor,
      port: this.#electionPort,
      peer: this.peer,
      roles: this.roles,
      election: this.election,
      membership: this.membership,
      learnsFrom: () => this.learnsFrom,
    });
    this.witnessWatch = new WitnessWatch({
      ...options,
      peer: this.peer,
      standing: this.standing,
      membership: this.membership,
      reaches: (id) => this.reaches(id),
      isLooking: () => this.suspicion.isLooking,
      vote: () => this.election?.chart.context.proposal ?? null,
      heartbeatOf: (id) => this.#electionPort.detectors.get(id)?.latest ?? null,
    });
  }

  #createObservedServer(charts: ChartRunners): ObservedServer {
    const { config, service, environment } = this.#options;

    return new ObservedServer({
      ...this.#options,
      charts,
      voters: () => this.quorum.voters,
      reaches: (id) => this.reaches(id),
      leader: () => this.peer.context.leader,
      look: (zxid, currentEpoch) => this.election?.look(zxid, currentEpoch),
      connect: (follower) => this.#connect(follower, config.observerMasterPort),
      introduction: () => ({
        acceptedEpoch: this.peer.context.acceptedEpoch,
        configVersion: this.membership.current.version,
      }),
      clients: service,
      leave: (reason) => this.#peer.leaveLeader(reason),
      nowMs: () => environment.monotonicMs(),
      random: () => environment.random(),
    });
  }

  /** The peer chart, which knows this server's phase: looking, leading, following, and so on. */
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

  /** Whether there is a connection to that server's election port that has not fallen silent. */
  reaches(id: ServerId): boolean {
    return this.#electionPort.reaches(id);
  }

  /** A new election connection to that server will not begin with this server's last answer. */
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

  /** The object that orders writes, if this server is standalone or leads an established epoch. */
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

  /** Receives the reports of the storage. */
  get storageListener(): StorageListener {
    return this.#peer;
  }

  start(): void {
    if (this.election !== null) {
      this.election.chart.start();
      this.ports.open("election");
    }
    this.suspicion.chart.start();
    this.#reconfiguration.start();

    // The peer comes last, because its recovery leads to events for the other charts.
    this.peer.start();
  }

  /** Called every half tick: sends pings, and checks time limits. */
  tick(): void {
    const { standalone, leader, learner } = this.roles;
    this.#halfTicks++;

    this.#electionPort.channels.tick();
    learner?.tick();
    leader?.tick({ isFullTick: this.#halfTicks % 2 === 0 });
    standalone?.tick();
    this.#peer.tick();
    this.witnessWatch.tick();
  }

  /** The txn of a reconfig to this configuration was applied to the tree. */
  reconfigApplied(configuration: string): void {
    this.#reconfiguration.applied(configuration);
  }

  // --- sockets

  /** Another server has connected to one of this server's ports. */
  accepted(
    socket: number,
    port: ListenPort,
    remote: { readonly host: string; readonly port: number },
  ): void {
    const from = `${bracketed(remote.host)}:${remote.port}`;
    if (port === "election") {
      this.#electionPort.channels.accepted(socket, from);
      return;
    }

    const master = this.learnerMaster;
    if (master !== null) {
      const link = this.#link(socket, `learner.${socket}`, () => master.handler(socket)?.sid ?? -1);
      master.accepted(link, from);
      return;
    }

    // A learner may know before this server does that this server is elected.
    const mayWait = port === "quorum" && this.#earlyLearners.accepted(socket, remote);
    if (!mayWait) this.#options.effects().push({ type: "socket.destroy", socket });
  }

  /**
   * Whether a member has named itself on this connection, and was admitted. Other ids do not count,
   * because a peer can invent any number of them.
   */
  knowsPeerOf(socket: number): boolean {
    const learner = this.learnerMaster?.handler(socket);
    const peer = learner?.sid ?? this.#electionPort.channels.peerOf(socket);
    return peer !== null && this.membership.knows(peer);
  }

  /** A connection that this server has opened is ready. */
  connected(socket: number, owner: "election" | "leader"): void {
    if (owner === "election") {
      this.#electionPort.channels.connected(socket);
      return;
    }

    const link = this.#linkToLeader(socket);
    if (link === null) {
      this.observed.connected(socket);
      return;
    }

    link.markActive(this.#options.environment.monotonicMs());
    this.peer.send({ type: "LEADER_CONNECTED" });
  }

  /** Bytes have arrived. `chunk` is valid only during this call. */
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

  /** The socket has sent what it was given, so a history transfer may continue. */
  drained(socket: number, owner: "leader" | "learner", effects: Effects): void {
    if (owner === "leader") {
      this.#linkToLeader(socket)?.drained(effects);
      return;
    }

    const master = this.learnerMaster;
    master?.handler(socket)?.link.drained(effects);
    master?.drained(socket);
  }

  /** A connection has ended, or could not be opened. */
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
      this.#leaderClosed(error);
    } else {
      this.observed.closed(socket);
    }
  }

  #leaderClosed(error: string | undefined): void {
    const { learnsFrom } = this;
    const other = learnsFrom === this.peer.context.leader ? "the leader" : `server ${learnsFrom}`;
    const wasOpen = this.#peer.leaderClosed(error ?? `${other} closed the connection`);
    if (wasOpen || learnsFrom === null) return;

    // The next attempt uses that server's next address, if it has several.
    this.membership.addresses.failed(learnsFrom);

    // Further attempts would only delay the next election if the elected server no longer runs.
    if (this.peer.matches("following") && this.#electionPort.hasEnded(learnsFrom)) {
      this.peer.send({
        type: "LEADER_LOST",
        reason: "the server that was elected as leader is no longer running",
      });
    }
  }

  /** The quorum port could not be opened. */
  listenFailed(message: string): void {
    // It was opened in advance, during an election. The server tries again if it is elected.
    if (this.roles.leader === null) {
      this.#earlyLearners.close();
      return;
    }

    const { config, logger } = this.#options;
    const port = config.servers.find((server) => server.id === config.serverId)?.quorumPort;
    logger({
      level: "warn",
      message: `this server cannot lead without its quorum port ${port}: ${message}`,
    });
    this.peer.send({ type: "LISTEN_FAILED", message });
  }

  /** Called at the end of each turn: goes on with the txns for which there was no time. */
  continueWork(): void {
    // The commit of a reconfig can end the role, so the primary is looked up again.
    this.primary?.broadcast.continueCommits();
    this.primary?.continueRequests();
    this.roles.learner?.connection.continuePackets();
  }

  /** Whether txns wait for nothing but the next turn. */
  get hasWorkLeft(): boolean {
    return this.primary?.hasWorkLeft ?? this.roles.learner?.connection.isBehind ?? false;
  }

  /** Sends what the roles have written to other servers in this turn of the event loop. */
  flush(effects: Effects): void {
    this.observed.chart.hot.TURN_ENDED?.();

    const { leader, learner } = this.roles;
    leader?.flush(effects);
    learner?.connection.link.flush(effects);
    learner?.observers?.flush(effects);
  }

  /**
   * null if the socket belongs to an earlier attempt, or to an observer's search for a follower to
   * learn from.
   */
  #linkToLeader(socket: number): PacketLink | null {
    const link = this.roles.learner?.connection.link;
    return link?.socket === socket ? link : null;
  }

  /**
   * Creates the link for a socket. Its handshake is recorded for the operator.
   * @param name the link's name in the trace
   * @param peer returns the id of the other server; negative until that is known
   */
  #link(socket: number, name: string, peer: () => number): PacketLink {
    const { environment, tracer, messages } = this.#options;
    const trace = tracer?.link(name) ?? null;
    const link = new PacketLink(socket, environment.monotonicMs());
    link.traceTo(messages.traceUntilUpToDate(peer, trace, () => link.traceTo(trace)));
    return link;
  }

  // --- the services for the roles

  #services(): LeaderServices & ElectionServices {
    const { config, storage, replica, environment, counters, logger, tracer, effects } =
      this.#options;
    const member = this;

    return {
      self: config.serverId,
      get kind() {
        return member.#reconfiguration.kind;
      },
      standalone: config.standalone,
      servesObservers: config.observerMasterPort !== null,
      limits: limitsOf(config),
      get quorum() {
        return member.quorum;
      },
      get configText() {
        return member.membership.newLeaderText;
      },
      membership: this.#reconfiguration.forRoles,
      standing: this.standing,
      identity: this.identity,
      secret: this.secret,
      floor: this.#floor,
      history: this.#history,
      log: storage.log,
      storage,
      state: replica,
      links: this.#links(),
      clients: this.#clients(),
      election: {
        look: (zxid: Zxid, currentEpoch: Epoch) => this.#look(zxid, currentEpoch),
        established: (epoch: Epoch) => this.election?.established(epoch),
        showsWitnesses: (own) => this.election?.showsWitnesses(own) ?? false,
      },
      notifications: this.#electionPort,
      elected: (leader) => this.#elected(leader),
      outvoted: () => this.#peer.outvoted(),
      isBetweenRoles: () => !this.peer.matches("leading") && !this.peer.matches("looking"),
      charts: new ChartRunners({
        ...this.#options,
        stepped: (chart, from, event, to, content) => {
          this.#options.stepped(chart, from, event, to, content);
          if (chart === "peer") this.observed.peerStepped(from, to);
        },
      }),
      counters,
      logger,
      tracer,
      nowMs: () => environment.monotonicMs(),
      treeReplaced: () => {
        this.#reconfiguration.treeReplaced();

        // A standalone server records no moves, so its tree can hide none.
        const { config, service } = this.#options;
        if (!config.standalone) service.sessions.fence.treeReplaced(replica.lastProcessed);
      },
      exit: (code, reason) => {
        logger({ level: "error", message: `the server stops: ${reason}` });
        effects().push({ type: "process.exit", code, reason });
      },
    };
  }

  /** Begins an election. */
  #look(zxid: Zxid, currentEpoch: Epoch): void {
    // If this server wins, its learners may connect before it has counted their votes.
    if (canLead(this.quorum, this.#options.config.serverId)) this.#earlyLearners.open();

    // An observer may wait first, so that many of them do not burden the voters at once.
    if (this.#reconfiguration.kind === "observer") {
      this.observed.look(zxid, currentEpoch);
    } else {
      this.election?.look(zxid, currentEpoch);
    }
  }

  /** The election has ended. */
  #elected(leader: ServerId): void {
    const { config, counters } = this.#options;
    counters.elections++;
    if (leader !== config.serverId) this.#earlyLearners.close();

    // The leader may need a quorum of a configuration in which this observer is a voter. Then the
    // observer must follow, or that quorum might never be complete. Only with reconfigEnabled does
    // every observer keep a log, and return to its role afterwards.
    const countsOnSelf = config.reconfigEnabled && this.#electionPort.countsOnSelf(leader);
    this.#peer.elected(leader, { countsOnSelf });
  }

  /**
   * Opens a learner's connection to a leader or to an observer master.
   * @param port null for the server's quorum port
   * @returns the socket; null if the server's address is unknown
   */
  #connect(to: ServerId, port: number | null): number | null {
    const { config, effects, newSocket } = this.#options;
    const address = this.membership.addresses.of(to);
    const portNumber = port ?? address?.quorumPort ?? null;
    if (address === null || portNumber === null) return null;

    const socket = newSocket("leader");
    const timeoutMs = Math.min(
      connectTimeoutMs(config, address.others.length),
      config.connectToLearnerMasterLimitTicks * config.tickTimeMs,
    );
    effects().push({
      type: "socket.connect",
      socket,
      host: address.host,
      port: portNumber,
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
        const isLeader = master === leader;
        this.learnsFrom = master;

        const socket = this.#connect(master, isLeader ? null : config.observerMasterPort);
        if (socket === null) return null;
        return this.#link(socket, isLeader ? "leader" : `master.${master}`, () => master);
      },

      close: ({ socket }) => {
        effects().push({ type: "socket.destroy", socket });
      },

      listen: (port) => {
        const early = port === "quorum" ? this.#earlyLearners.take() : null;
        if (early === null) {
          this.ports.open(port);
          return;
        }

        // The port has been open since the election. Its learners are treated as if they came now.
        for (const { socket, remote, received } of early) {
          this.accepted(socket, port, remote);
          this.data(socket, "learner", received);
        }
      },

      unlisten: (port) => this.ports.close(port),
    };
  }

  #clients(): LeaderClients {
    const { config, replica, service, environment, counters, logger, unexpected, effects } =
      this.#options;
    const reconfig = this.#reconfiguration;

    const primaryOptions: PrimaryOptions = {
      self: config.serverId,
      tickTimeMs: config.tickTimeMs,
      containers: config,
      replica,
      service,
      environment,
      slice: this.#options.prepareSlice,
      writeBudgetBytes: writeBudgetOf(config),
      counters,
      logger,
      unexpected,
      floorMs: () => this.#floor.remainingMs(this.peer.context.newEpoch),
      tracer: this.#options.tracer,
      reconfig,
      prepare: (tracker) =>
        new Prepare(
          replica.database,
          tracker,
          config,
          environment,
          replica.committedLog.memory,
          reconfig.reconfigure,
        ),
    };

    return {
      open: (upstream, epoch, proposedUpTo) => {
        if (upstream.ignoresFloor) {
          const report = floorAsReport(replica.database.sessions, this.#floor.remainingMs(epoch));
          upstream.authority?.keepAlive(report);
        }
        service.open(upstream, epoch, proposedUpTo);
      },
      suspend: (keepMs) => service.suspend(keepMs),
      openReadOnly: () => service.openReadOnly(config.serverId),
      close: () => service.close(effects()),
      synced: () => service.synced(),
      revalidated: (sessionId, valid) => service.sessions.revalidated(sessionId, valid),
      renewed: (expiring) => service.sessions.renewed(expiring),
      primary: (broadcast, leadership) => new Primary(primaryOptions, broadcast, leadership),
    };
  }
}

function limitsOf(config: ServerConfig): RoleServices["limits"] {
  const { tickTimeMs, initLimitTicks, syncLimitTicks, readOnlyModeEnabled } = config;
  return {
    tickTimeMs,
    initLimitMs: initLimitTicks * tickTimeMs,
    syncLimitMs: syncLimitTicks * tickTimeMs,
    maxPacketBytes: maxLearnerPacketBytes(config),
    learnerMemoryBytes: config.learnerMemoryBytes,
    readOnlyAfterMs: readOnlyModeEnabled ? Math.max(READ_ONLY_AFTER_MS, tickTimeMs) : null,
  };
}

/** The configuration in the last reconfig among these txns, or null. */
function lastConfigurationIn(txns: readonly LoggedTxn[]): string | null {
  const change = txns.findLast(({ entry }) => typeOfEntry(entry) === OpCode.reconfig);
  if (change === undefined) return null;

  const { body } = decodeTxn(change.entry);
  return body.type === OpCode.reconfig ? (body.data?.toString("utf8") ?? null) : null;
}
