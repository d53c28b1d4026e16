/**
 * One server without its I/O: a deterministic object that takes inputs from the operating system
 * (received bytes, a completed write, a timer) and returns effects (bytes to send, a file to
 * write). Production, simulator and tests use this same class. It creates the server's layers, and
 * routes each input to the one that it concerns.
 *
 * Output is collected during a "turn" of the host's event loop, and leaves at the input TURN_ENDED.
 * A write takes this path: SOCKET_DATA → client service → role (leader, learner or standalone) →
 * log and learners; then DISK_DONE or a learner's ACK → commit → tree, watches, reply.
 */

import { peerStates } from "../../spec/peer/peer.machine.ts";
import { isQuorum } from "../../spec/quorum.ts";
import { assert } from "../common/assert.ts";
import { ChartRunners } from "../common/charts/chart-runners.ts";
import { type ChartStepListener, ChartTrace } from "../common/charts/chart-trace.ts";
import type { Cryptography } from "../common/io/cryptography.ts";
import type { Environment, Logger, LogMessage } from "../common/io/environment.ts";
import type {
  Effects,
  Input,
  ListenPort,
  SocketId,
  SocketInput,
} from "../common/io/inputs-and-effects.ts";
import { Timers } from "../common/io/timers.ts";
import { ServerCounters } from "../common/telemetry/counters.ts";
import { MessageLog } from "../common/telemetry/message-log.ts";
import { StepClock } from "../common/telemetry/step-clock.ts";
import { TRACE_FORMAT, Tracer } from "../common/telemetry/tracer.ts";
import { type Stopwatch, TimeSlice, TXN_SLICE_MS } from "../common/time-slice.ts";
import { FourLetterWords } from "./admin/four-letter-words.ts";
import type { HostFacts, OperatedServer, ServerActions, ServerView } from "./admin/view.ts";
import type { ServerConfig } from "./config/config.ts";
import { forOperator } from "./config/operator-advice.ts";
import { storageConfig } from "./config/storage-config.ts";
import { LeadershipTransfer } from "./leadership-transfer.ts";
import { turnOf } from "./persistence/snapshot/snapshot-schedule.ts";
import { Storage } from "./persistence/storage.ts";
import { type LostLog, traceWrites } from "./persistence/storage-facts.ts";
import { EnsembleMember } from "./replication/ensemble-member.ts";
import type { ConfigurationHistory } from "./replication/membership/ensemble-membership.ts";
import { CommittedLog } from "./replication/replica/committed-log.ts";
import { Replica } from "./replication/replica/replica.ts";
import { Audit, type AuditEvent } from "./requests/audit.ts";
import { askForTurn, ClientService } from "./requests/client-service.ts";
import { operatedServer } from "./server-view.ts";
import { Database } from "./tree/database.ts";

export interface ServerOptions {
  readonly config: ServerConfig;
  readonly environment: Environment;
  readonly stopwatch: Stopwatch;
  readonly cryptography: Cryptography;

  /** Facts about the process and its machine, for monitoring commands. */
  readonly host: HostFacts;

  /** For how many connections with a session the host has descriptors. By default, for all. */
  readonly maxSessions?: () => number;

  /** Set if the host has found that this server's log is missing. */
  readonly lostLog?: LostLog | undefined;

  /** Called when a new snapshot has replaced files that were removed under this server. */
  readonly filesRewritten?: () => void;

  /** Receives audit events (`audit.enable`). */
  readonly audited?: (event: AuditEvent) => void;

  /**
   * Called with each configuration that takes effect (`reconfigEnabled`), in the format of
   * /zookeeper/config.
   */
  readonly membershipChanged?: (configuration: string) => void;

  /** Whether the list of servers in the files was edited since the last run. By default not. */
  readonly configurationHistory?: ConfigurationHistory;

  /** Called with the lines of the trace (tracer.ts), complete and in order. */
  readonly traced?: (line: string) => void;
}

type SocketAccepted = Extract<SocketInput, { type: "SOCKET_ACCEPTED" }>;

/** Whom a socket connects this server with. "election": another server's election port. */
type SocketOwner = "client" | "election" | "leader" | "learner";

/** Number of chart steps kept for assertion failures and operators. */
const TRACE_CAPACITY = 1024;

/** Number of messages kept for operators; an election takes a few dozen. */
const MESSAGE_CAPACITY = 500;

export class Server implements OperatedServer {
  readonly config: ServerConfig;
  readonly counters: ServerCounters;

  /** The tree of znodes, with the list of sessions. */
  readonly database: Database;

  /** Talks to clients. */
  readonly service: ClientService;

  /** Talks to other servers: elections, and Zab's roles. */
  readonly member: EnsembleMember;

  readonly transfer: LeadershipTransfer;
  readonly replica: Replica;
  readonly storage: Storage;

  /** The latest steps of the statecharts, and the latest messages of elections and handshakes. */
  readonly trace: ChartTrace;
  readonly messages: MessageLog;

  /** What the commands of an operator can see and do. */
  readonly view: ServerView;
  readonly actions: ServerActions;

  /** Monotonic time in ms at which the peer chart entered its state. */
  peerSinceMs: number;

  readonly #tracer: Tracer | null;
  readonly #audit: Audit | null;
  readonly #clock: StepClock;

  /** The time of each turn in which requests become txns, and that in which txns are applied. */
  readonly #prepareSlice: TimeSlice;
  readonly #applySlice: TimeSlice;

  readonly #owners = new Map<SocketId, SocketOwner>();

  readonly #timers = new Timers((id, delayMs) => {
    this.#effects.push(
      delayMs === null ? { type: "timer.clear", id } : { type: "timer.set", id, delayMs },
    );
  });

  /** The list of effects of the input that is being processed. */
  #effects: Effects = [];

  /** The sockets that this server opens have even ids; the host gives odd ones to accepted ones. */
  #nextSocket = 2;

  /** When the timer for the half tick fired; null if it did not fire in this turn. */
  #tickedMs: number | null = null;

  /** Monotonic time in ms at which the next window of the quantiles begins. */
  #rotateAtMs = 0;

  constructor(options: ServerOptions) {
    const { config, stopwatch } = options;
    const environment = new StepClock(options.environment);
    const timers = this.#timers;
    this.config = config;
    this.#clock = environment;
    this.#prepareSlice = new TimeSlice(stopwatch, TXN_SLICE_MS);
    this.#applySlice = new TimeSlice(stopwatch, TXN_SLICE_MS);

    // Telemetry, which all layers report to.
    this.counters = new ServerCounters(environment.monotonicMs());
    this.peerSinceMs = environment.monotonicMs();
    this.trace = new ChartTrace(TRACE_CAPACITY, () => environment.monotonicMs());
    this.messages = new MessageLog(MESSAGE_CAPACITY, () => environment.monotonicMs());
    const tracer = options.traced === undefined ? null : new Tracer(options.traced);
    this.#tracer = tracer;
    if (tracer !== null) this.trace.sink = (...step) => tracer.step(...step);
    this.#audit =
      options.audited === undefined ? null : new Audit(options.audited, userOf(options.host));

    const logger = this.#log;
    const stepped = this.#chartStepped;
    const unexpected = this.#unexpectedEvent;
    const charts = new ChartRunners({ timers, unexpected, stepped });

    // The tree, and the clients that read it.
    this.database = new Database({
      digest: config.digestEnabled,
      extendedTypes: config.extendedTypesEnabled,
    });
    let words: FourLetterWords | undefined;
    this.service = new ClientService({
      charts,
      database: this.database,
      environment,
      stopwatch,
      cryptography: options.cryptography,
      logger,
      config,
      counters: this.counters,
      audit: this.#audit,
      maxSessions: options.maxSessions,
      generatedSecret: () => this.member.secret,
      fourLetterWord: (word, rest) => {
        words ??= new FourLetterWords(this);
        return words.pieces(word, rest);
      },
    });

    // The disk. Damaged files may be replaced only if the other servers are a quorum without them.
    const committedLog = new CommittedLog(config.commitLogCount, config.learnerMemoryBytes);
    this.storage = new Storage({
      database: this.database,
      effects: () => this.#effects,
      replayed: (txn, entry) => committedLog.add(txn.zxid, entry),
      logger: (logMessage) => logger(forOperator(logMessage, config)),
      // Snapshots divide their work by elapsed time, so they need a clock that runs during a step.
      environment: options.environment,
      config: storageConfig(config),
      lostLog: options.lostLog,
      filesRewritten: options.filesRewritten,
      mayRepair: () => isQuorum(this.member.quorum, (id) => id !== config.serverId),
      earliestMs: () => environment.earliestInputMs(),
      pacing: {
        timers,
        turn: () => turnOf(this.member.quorum, config.serverId),
      },
      stepped,
      tracer,
      counters: this.counters,
    });

    // Replication.
    this.replica = new Replica({
      database: this.database,
      storage: this.storage,
      service: this.service,
      committedLog,
      logger,
      counters: this.counters,
      environment,
      tracer,
      slice: this.#applySlice,
      reconfigured: (configuration) => this.member.reconfigApplied(configuration),
    });
    const shared = {
      config,
      service: this.service,
      environment,
      logger,
      effects: () => this.#effects,
    };
    this.member = new EnsembleMember({
      ...shared,
      storage: this.storage,
      replica: this.replica,
      prepareSlice: this.#prepareSlice,
      cryptography: options.cryptography,
      counters: this.counters,
      timers,
      newSocket: (owner) => this.#newSocket(owner),
      configurationHistory: options.configurationHistory,
      membershipChanged: options.membershipChanged ?? (() => {}),
      voted: (from, deliver) => this.transfer.voted(from, deliver),
      unexpected,
      stepped,
      tracer,
      messages: this.messages,
    });
    this.transfer = new LeadershipTransfer({
      ...shared,
      charts,
      member: this.member,
      stop: () => this.#stop(this.#effects),
    });
    this.storage.listener = this.member.storageListener;

    const { view, actions } = operatedServer(this, options);
    this.view = view;
    this.actions = actions;
  }

  readonly #log: Logger = (logMessage) => {
    this.#effects.push({ type: "logger.write", logMessage });
  };

  /** Records each step of each chart, and logs when this server stops leading or following. */
  readonly #chartStepped: ChartStepListener = (chart, from, event, to, content) => {
    this.counters.chartSteps++;

    if (chart === "peer" && from !== to) {
      this.peerSinceMs = this.#clock.monotonicMs();
      if (peerStates.hasTag(from, "established")) {
        this.#log({ level: "info", ...endOfRole(from, event, this.member) });
      }
    }

    this.trace.record(chart, from, event, to, content);
  };

  readonly #unexpectedEvent = (chart: string, state: string, event: string): void => {
    this.counters.unexpectedEvents++;
    this.#tracer?.unexpected(chart, state, event);
    this.#log({
      level: "warn",
      message:
        "an event that its chart does not expect is ignored. Unless another server has sent " +
        "a packet out of turn, this is a bug in Zoetrope; please report it",
      data: { chart, state, event },
    });
  };

  /** Processes one input. Effects are appended to `effects` and must be performed in order. */
  step(input: Input, effects: Effects): void {
    this.#effects = effects;
    this.#clock.beginStep();

    switch (input.type) {
      case "SOCKET_DATA":
        return this.#data(input.socket, input.chunk, effects);
      case "TURN_ENDED":
        return this.#endTurn(effects, { isLast: false });
      case "DISK_DONE":
        return this.#diskDone(input);
      case "DISK_FAILED":
        return this.storage.disk.input(input);
      case "SOCKET_ACCEPTED":
        return this.#accepted(input, effects);
      case "SOCKET_CONNECTED":
        return this.#connected(input.socket);
      case "SOCKET_DRAINED":
        return this.#drained(input.socket, effects);
      case "SOCKET_CLOSED":
        return this.#closed(input.socket, input.error, effects);
      case "TIMER":
        return this.#timers.fire(input.id);
      case "STARTED":
        return this.#start();
      case "LISTENING":
        return;
      case "LISTEN_FAILED":
        return this.#listenFailed(input.port, input.error, effects);
      case "SNAPSHOT_ORDERED":
        return this.#snapshotOrdered();
      case "SHED_ORDERED":
        return this.service.shed(input.percentage, effects);
      case "TRANSFER_ORDERED":
        return this.transfer.order(input.successor);
      case "STOP":
        return this.transfer.stop();
    }
  }

  /**
   * Whether the peer of an accepted socket has asked for a session, or has named itself as a
   * member. A host that lacks descriptors closes only other sockets.
   */
  isIdentified(socket: SocketId): boolean {
    return this.service.hasSession(socket) || this.member.knowsPeerOf(socket);
  }

  #start(): void {
    if (this.#tracer !== null) this.#startTrace(this.#tracer);
    this.#startTimers();

    // Monitoring commands are answered on the client ports before there is a leader.
    this.member.ports.open("client");
    this.member.ports.open("secureClient");

    this.service.chart.start();
    this.transfer.chart.start();
    this.member.start();
    this.#audit?.logServerEvent("serverStart", "success");
  }

  /** Writes the first line of the trace, which describes this server. */
  #startTrace(tracer: Tracer): void {
    const { serverId: self, standalone, peerType: kind, forceSync } = this.config;
    const beganMs = Math.round(this.#clock.wallMs() - this.#clock.monotonicMs());
    const memoryOnly = this.storage.log.logsTxns ? {} : { logsTxns: false };

    tracer.started({
      format: TRACE_FORMAT,
      self,
      standalone,
      kind,
      quorum: this.member.quorum,
      forceSync,
      beganMs,
      ...memoryOnly,
    });
  }

  /** All inputs of this turn have been processed: sends and writes what they have produced. */
  #endTurn(effects: Effects, { isLast }: { readonly isLast: boolean }): void {
    // Time limits are checked only now, after all data that has arrived was read. A peer must not
    // count as silent if its message was waiting in a buffer because this process was busy.
    if (this.#tickedMs !== null) this.#tick(this.#tickedMs);
    if (!isLast) this.member.suspicion.turnEnded();

    // These may still propose txns, so they come before the links and the log.
    if (!isLast) this.member.continueWork();
    this.service.flush(effects);
    this.transfer.progress();

    if (!isLast && this.member.hasWorkLeft) askForTurn(effects);
    this.#prepareSlice.renew();
    this.#applySlice.renew();

    // Proposals are sent to learners before they are passed to this server's disk, so that all
    // disks write at the same time. All txns of this turn share one fsync.
    if (this.member.election !== null) this.member.flush(effects);
    this.storage.log.flush();

    if (this.#tracer !== null) traceWrites(this.#tracer, effects);
    this.#clock.turnEnded();
  }

  /** Does the periodic work of a half tick, as of the time at which its timer fired. */
  #tick(atMs: number): void {
    this.#tickedMs = null;
    this.#clock.setMonotonicMs(atMs);

    this.member.tick();
    this.service.tick();
    if (this.member.peer.hasTag("serving")) {
      this.storage.snapshots.takeIfOwed();
      this.storage.scrubber.watchFiles();
      this.storage.scrubber.step();
    }

    // The rest of the turn sees the real time again.
    this.#clock.beginStep();
  }

  #diskDone(input: Extract<Input, { type: "DISK_DONE" }>): void {
    if (this.#tracer !== null) this.#tracer.diskAnswered(input.id);
    this.storage.disk.input(input);
  }

  /** A server that does not serve may have an incomplete tree, and ignores the order. */
  #snapshotOrdered(): void {
    if (this.view.mode() !== null) this.storage.snapshots.request();
  }

  #accepted({ socket, port, remote, tls }: SocketAccepted, effects: Effects): void {
    if (port === "client" || port === "secureClient") {
      this.#owners.set(socket, "client");
      this.service.accepted(socket, remote, tls, effects);
    } else {
      this.#owners.set(socket, port === "election" ? "election" : "learner");
      this.member.accepted(socket, port, remote);
    }
  }

  #connected(socket: SocketId): void {
    const owner = this.#owners.get(socket);
    if (owner === "election" || owner === "leader") this.member.connected(socket, owner);
  }

  #data(socket: SocketId, chunk: Buffer, effects: Effects): void {
    const owner = this.#owners.get(socket);
    if (owner === "client") {
      this.service.data(socket, chunk, effects);
    } else if (owner !== undefined) {
      this.member.data(socket, owner, chunk);
    }
  }

  #drained(socket: SocketId, effects: Effects): void {
    const owner = this.#owners.get(socket);
    if (owner === "client") {
      this.service.drained(socket, effects);
    } else if (owner === "leader" || owner === "learner") {
      this.member.drained(socket, owner, effects);
    }
  }

  #closed(socket: SocketId, error: string | undefined, effects: Effects): void {
    const owner = this.#owners.get(socket);
    this.#owners.delete(socket);

    if (owner === "client") {
      this.service.closed(socket, effects);
    } else if (owner !== undefined) {
      this.member.closed(socket, owner, error);
    }
  }

  #startTimers(): void {
    const { tickTimeMs, containerCheckIntervalMs, purgeIntervalMs } = this.config;
    const timers = this.#timers;

    // This timer only leaves a mark. Its work is done at the end of the turn.
    timers.repeat("tick", tickTimeMs / 2, () => {
      this.#rotateCounters();
      this.#tickedMs = this.#clock.monotonicMs();
    });
    this.member.suspicion.startTimer();

    timers.repeat("containers", containerCheckIntervalMs, () =>
      this.member.primary?.checkContainers(),
    );
    if (purgeIntervalMs > 0) {
      timers.repeat("purge", purgeIntervalMs, () => this.storage.purge(), 0);
    }
  }

  #rotateCounters(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#rotateAtMs) return;

    this.#rotateAtMs = nowMs + this.config.quantileWindowSeconds * 1000;
    this.counters.rotate();
  }

  /** A port could not be opened. That ends the process if the server cannot work without it. */
  #listenFailed(port: ListenPort, error: string, effects: Effects): void {
    // A port that a reconfig has moved goes back to its former address.
    const wasMoved = this.member.ports.failed(port, error);
    if (wasMoved) return;

    // Without the quorum port, this server can still follow.
    if (port === "quorum") {
      this.member.listenFailed(error);
      return;
    }

    // Observers can learn from other servers.
    const { clientPort, secureClientPort, observerMasterPort } = this.config;
    if (port === "observerMaster") {
      const problem = `cannot serve observers on the observerMasterPort ${observerMasterPort}`;
      this.#log({ level: "warn", message: `${problem}: ${error}` });
      return;
    }

    const numbers = {
      client: clientPort,
      secureClient: secureClientPort,
      election: this.#ownElectionPort(),
    };
    const reason = `cannot listen on the ${port} port ${numbers[port]}: ${error}`;
    this.#log({ level: "error", message: reason });
    effects.push({ type: "process.exit", code: 1, reason });
  }

  #ownElectionPort(): number | undefined {
    return this.config.servers.find((server) => server.id === this.config.serverId)?.electionPort;
  }

  /** Ends the process. All acknowledged data is already durable, so nothing needs to be saved. */
  #stop(effects: Effects): void {
    this.#audit?.logServerEvent("serverStop", "invoked");

    // Writes that end from now on must not lead to acks or commits.
    this.storage.listener = { appended: () => {}, fact: () => {} };
    this.#tracer?.ended();

    // A last turn closes the clients' connections, and records how far the log is committed.
    this.storage.log.markStop();
    this.service.close(effects);
    this.#endTurn(effects, { isLast: true });

    this.storage.close();
    effects.push({ type: "process.exit", code: 0, reason: "stopped" });
  }

  #newSocket(owner: "election" | "leader"): SocketId {
    const socket = this.#nextSocket;
    this.#nextSocket += 2;
    assert(!this.#owners.has(socket), "Socket ids are never reused.");

    this.#owners.set(socket, owner);
    return socket;
  }
}

/** The log message for a server that leaves the state `from`, in which it has led or followed. */
function endOfRole(
  from: string,
  event: { readonly type: string },
  { learnsFrom, observed, peer }: EnsembleMember,
): Pick<LogMessage, "message" | "data"> {
  const reason = "reason" in event ? event.reason : event.type;
  if (peerStates.matches(from, "leading")) {
    return { message: "stepped down as leader", data: { reason } };
  }

  if (peerStates.matches(from, "observing") && observed.changesTo !== null) {
    return {
      message: "changing from the leader to a follower that accepts observers",
      data: { follower: observed.changesTo },
    };
  }

  // An observer can lose the follower that it learns from, while the leader continues.
  if (peerStates.matches(from, "observing") && learnsFrom !== peer.context.leader) {
    return { message: "the observer master is lost", data: { master: learnsFrom, reason } };
  }

  return { message: "the leader is lost", data: { reason } };
}

/** Name of the user that runs this server. */
function userOf(host: HostFacts): string {
  for (const [key, value] of host.environment()) {
    if (key === "user.name") return value;
  }
  return "";
}
