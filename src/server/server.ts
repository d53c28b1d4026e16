/**
 * One server without its I/O: a deterministic object that takes inputs from the operating system
 * and returns effects. Production, simulator and tests use this same class.
 *
 * The path of a request: SOCKET_DATA → client service → (role) → log and learners, collected until
 * TURN_ENDED; LOG_APPENDED or ACK → commit → tree, watches, reply.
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
import { FourLetterWords } from "./admin/four-letter-words.ts";
import type { HostFacts, OperatedServer, ServerActions, ServerView } from "./admin/view.ts";
import type { ServerConfig } from "./config/config.ts";
import { storageConfig } from "./config/storage-config.ts";
import { LeadershipTransfer } from "./leadership-transfer.ts";
import { turnOf } from "./persistence/snapshot/snapshot-schedule.ts";
import { Storage } from "./persistence/storage.ts";
import { type LostLog, traceWrites } from "./persistence/storage-facts.ts";
import { CommittedLog } from "./replication/committed-log.ts";
import { EnsembleMember } from "./replication/ensemble-member.ts";
import type { ConfigurationHistory } from "./replication/membership/ensemble-membership.ts";
import { Replica } from "./replication/replica.ts";
import { beatMsOf } from "./replication/suspicion/suspicion.ts";
import { Audit, type AuditEvent } from "./requests/audit.ts";
import { ClientService } from "./requests/client-service.ts";
import { operatedServer } from "./server-view.ts";
import { Database } from "./tree/database.ts";

export interface ServerOptions {
  readonly config: ServerConfig;
  readonly environment: Environment;
  readonly cryptography: Cryptography;
  readonly host: HostFacts;
  readonly lostLog?: LostLog | undefined;
  /** Receives audit events (`audit.enable`). */
  readonly audited?: (event: AuditEvent) => void;
  /**
   * Called with each configuration that takes effect (`reconfigEnabled`), in the format of
   * /zookeeper/config.
   */
  readonly membershipChanged?: (configuration: string) => void;
  /** Default: the configuration in the files was never edited. */
  readonly configurationHistory?: ConfigurationHistory;
  /** Called with the lines of the trace (tracer.ts), complete and in order. */
  readonly traced?: (line: string) => void;
}

type SocketAccepted = Extract<SocketInput, { type: "SOCKET_ACCEPTED" }>;
type SocketOwner = "client" | "election" | "leader" | "learner";

/** Number of chart steps kept for assertion failures and operators. */
const TRACE_CAPACITY = 1024;

/** Number of messages kept for operators; an election takes a few dozen. */
const MESSAGE_CAPACITY = 500;

const MS_PER_HOUR = 3_600_000;

/** Quantiles cover five to ten minutes; in Apache's exporter, ten. */
const QUANTILE_WINDOW_MS = 300_000;

export class Server implements OperatedServer {
  readonly config: ServerConfig;
  readonly counters: ServerCounters;
  readonly database: Database;
  readonly service: ClientService;
  readonly member: EnsembleMember;
  readonly transfer: LeadershipTransfer;
  readonly replica: Replica;
  readonly storage: Storage;
  readonly trace: ChartTrace;
  readonly messages: MessageLog;
  /** Monotonic time in ms at which the peer chart entered its state. */
  peerSinceMs: number;
  readonly view: ServerView;
  readonly acts: ServerActions;
  readonly #tracer: Tracer | null;
  readonly #audit: Audit | null;
  readonly #clock: StepClock;
  readonly #owners = new Map<SocketId, SocketOwner>();
  readonly #timers = new Timers((id, delayMs) => {
    this.#effects.push(
      delayMs === null ? { type: "timer.clear", id } : { type: "timer.set", id, delayMs },
    );
  });
  #effects: Effects = [];
  #nextSocket = 2;
  /** When the timer for member.tick fired; null if it did not fire in this turn. */
  #tickedMs: number | null = null;
  #isBeatDue = false;
  #rotateAtMs = 0;

  constructor(options: ServerOptions) {
    const { config } = options;
    const environment = new StepClock(options.environment);
    this.#clock = environment;
    this.config = config;
    this.counters = new ServerCounters(environment.monotonicMs());
    this.peerSinceMs = environment.monotonicMs();
    this.trace = new ChartTrace(TRACE_CAPACITY, () => environment.monotonicMs());
    this.messages = new MessageLog(MESSAGE_CAPACITY, () => environment.monotonicMs());
    const tracer = options.traced === undefined ? null : new Tracer(options.traced);
    this.#tracer = tracer;
    if (tracer !== null) this.trace.sink = (...step) => tracer.step(...step);
    const stepped: ChartStepListener = (chart, from, event, to, content) => {
      this.counters.chartSteps++;
      if (chart === "peer" && from !== to) {
        this.peerSinceMs = environment.monotonicMs();
        if (peerStates.hasTag(from, "established")) {
          logger({ level: "info", ...endOfRole(from, event, this.member) });
        }
      }
      this.trace.record(chart, from, event, to, content);
    };
    this.database = new Database({
      digest: config.digestEnabled,
      extendedTypes: config.extendedTypesEnabled,
    });
    const logger: Logger = (line) =>
      void this.#effects.push({ type: "logger.write", logMessage: line });
    this.#audit =
      options.audited === undefined ? null : new Audit(options.audited, userOf(options.host));
    const timers = this.#timers;
    const unexpected = (chart: string, state: string, event: string): void => {
      this.counters.unexpectedEvents++;
      tracer?.unexpected(chart, state, event);
      logger({
        level: "warn",
        message: "an event that its chart does not expect",
        data: { chart, state, event },
      });
    };
    const charts = new ChartRunners({ timers, unexpected, stepped });
    let words: FourLetterWords | undefined;
    this.service = new ClientService({
      charts,
      database: this.database,
      environment,
      cryptography: options.cryptography,
      logger,
      config,
      counters: this.counters,
      audit: this.#audit,
      fourLetterWord: (word, rest) => {
        words ??= new FourLetterWords(this);
        return words.pieces(word, rest);
      },
    });
    const committedLog = new CommittedLog(config.commitLogCount, config.learnerMemoryBytes);
    this.storage = new Storage({
      database: this.database,
      effects: () => this.#effects,
      replayed: (txn, entry) => committedLog.add(txn.zxid, entry),
      logger,
      // Snapshots divide their work by elapsed time, so they need a clock that runs during a step.
      environment: options.environment,
      config: storageConfig(config),
      lostLog: options.lostLog,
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
    this.replica = new Replica({
      database: this.database,
      storage: this.storage,
      service: this.service,
      committedLog,
      logger,
      counters: this.counters,
      environment,
      tracer,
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
    const { view, acts } = operatedServer(this, options);
    this.view = view;
    this.acts = acts;
  }

  /** Processes one input. Effects are appended to `effects` and must be performed in order. */
  step(input: Input, effects: Effects): void {
    this.#effects = effects;
    this.#clock.beginStep();
    switch (input.type) {
      case "SOCKET_DATA": {
        const owner = this.#owners.get(input.socket);
        if (owner === "client") {
          this.service.data(input.socket, input.chunk, effects);
        } else if (owner !== undefined) {
          this.member.data(input.socket, owner, input.chunk);
        }
        return;
      }
      case "TURN_ENDED":
        return this.#endTurn(effects);
      case "DISK_DONE":
        if (this.#tracer !== null) this.#tracer.diskAnswered(input.id);
        return this.storage.disk.input(input);
      case "DISK_FAILED":
        return this.storage.disk.input(input);
      case "SOCKET_ACCEPTED":
        return this.#accepted(input, effects);
      case "SOCKET_CONNECTED": {
        const owner = this.#owners.get(input.socket);
        if (owner === "election" || owner === "leader") this.member.connected(input.socket, owner);
        return;
      }
      case "SOCKET_DRAINED": {
        const owner = this.#owners.get(input.socket);
        if (owner === "client") {
          this.service.drained(input.socket, effects);
        } else if (owner === "leader" || owner === "learner") {
          this.member.drained(input.socket, owner, effects);
        }
        return;
      }
      case "SOCKET_CLOSED": {
        const owner = this.#owners.get(input.socket);
        this.#owners.delete(input.socket);
        if (owner === "client") {
          this.service.closed(input.socket, effects);
        } else if (owner !== undefined) {
          this.member.closed(input.socket, owner, input.error);
        }
        return;
      }
      case "TIMER":
        return this.#timers.fire(input.id);
      case "STARTED":
        return this.#start(effects);
      case "LISTENING":
        return;
      case "LISTEN_FAILED":
        return this.#listenFailed(input.port, input.error, effects);
      case "SNAPSHOT_ORDERED":
        if (this.view.mode() !== null) this.storage.snapshots.request();
        return;
      case "TRANSFER_ORDERED":
        return this.transfer.order(input.successor);
      case "STOP":
        return this.transfer.stop();
    }
  }

  #start(effects: Effects): void {
    const { serverId: self, standalone, peerType: kind, forceSync } = this.config;
    if (this.#tracer !== null) {
      const beganMs = Math.round(this.#clock.wallMs() - this.#clock.monotonicMs());
      const { quorum } = this.member;
      const memoryOnly = this.storage.log.logsTxns ? {} : { logsTxns: false };
      this.#tracer.started({
        format: TRACE_FORMAT,
        self,
        standalone,
        kind,
        quorum,
        forceSync,
        beganMs,
        ...memoryOnly,
      });
    }
    this.#startTimers();
    const { secureClientPort, secureClientPortAddress } = this.config;
    this.member.ports.open("client");
    if (secureClientPort !== null) {
      effects.push({
        type: "listen",
        port: "secureClient",
        host: secureClientPortAddress,
        number: secureClientPort,
      });
    }
    this.service.chart.start();
    this.transfer.chart.start();
    this.member.start();
    this.#audit?.logServerEvent("serverStart", "success");
  }

  #endTurn(effects: Effects): void {
    if (this.#tickedMs !== null) this.#tick(this.#tickedMs);
    if (this.#isBeatDue) {
      this.member.suspicion.beat();
      this.storage.log.catchUpMark();
    }
    this.#isBeatDue = false;
    this.service.flush(effects);
    this.transfer.progress();
    // Proposals are sent to learners before they are passed to this server's disk, so that all
    // disks write at the same time.
    if (this.member.election !== null) this.member.flush(effects);
    this.storage.log.flush();
    if (this.#tracer !== null) traceWrites(this.#tracer, effects);
    this.#clock.turnEnded();
  }

  #tick(atMs: number): void {
    this.#tickedMs = null;
    this.#clock.setMonotonicMs(atMs);
    this.member.tick();
    this.service.leases.tick();
    if (this.member.peer.hasTag("serving")) this.storage.scrubber.step();
    this.#clock.beginStep();
  }

  #accepted({ socket, port, remote, tls }: SocketAccepted, effects: Effects): void {
    if (port === "client" || port === "secureClient") {
      this.#owners.set(socket, "client");
      this.service.accepted(socket, remote, tls, effects);
      return;
    }
    this.#owners.set(socket, port === "election" ? "election" : "learner");
    this.member.accepted(socket, port, remote);
  }

  #startTimers(): void {
    const { tickTimeMs, containerCheckIntervalMs, purgeIntervalHours } = this.config;
    const timers = this.#timers;
    timers.repeat("tick", tickTimeMs / 2, () => {
      this.#rotateCounters();
      // Data that has already arrived is read first: a peer must not count as silent if its ping is
      // waiting in a buffer because this process was busy.
      this.#tickedMs = this.#clock.monotonicMs();
    });
    timers.repeat("beat", beatMsOf(this.config), () => {
      this.#isBeatDue = true;
    });
    timers.repeat("containers", containerCheckIntervalMs, () =>
      this.member.primary?.checkContainers(),
    );
    if (purgeIntervalHours > 0) {
      timers.repeat("purge", purgeIntervalHours * MS_PER_HOUR, () => this.storage.purge(), 0);
    }
  }

  #rotateCounters(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#rotateAtMs) return;
    this.#rotateAtMs = nowMs + QUANTILE_WINDOW_MS;
    this.counters.rotate();
  }

  #listenFailed(port: ListenPort, error: string, effects: Effects): void {
    if (port !== "secureClient" && this.member.ports.failed(port, error)) return;
    if (port === "quorum") return this.member.listenFailed(error);
    const { clientPort, secureClientPort, observerMasterPort } = this.config;
    if (port === "observerMaster") {
      const message = `cannot serve observers on the observerMasterPort ${observerMasterPort}: ${error}`;
      effects.push({ type: "logger.write", logMessage: { level: "warn", message } });
      return;
    }
    const number = {
      client: clientPort,
      secureClient: secureClientPort,
      election: this.#ownElectionPort(),
    }[port];
    const reason = `cannot listen on the ${port} port ${number}: ${error}`;
    effects.push({ type: "logger.write", logMessage: { level: "error", message: reason } });
    effects.push({ type: "process.exit", code: 1, reason });
  }

  #ownElectionPort(): number | undefined {
    return this.config.servers.find((server) => server.id === this.config.serverId)?.electionPort;
  }

  /**
   * All acknowledged data is already durable, so nothing needs to be saved. Clients see their
   * connection close.
   */
  #stop(effects: Effects): void {
    this.#audit?.logServerEvent("serverStop", "invoked");
    this.storage.listener = { appended: () => {}, fact: () => {} };
    this.#tracer?.ended();
    this.#isBeatDue = false;
    this.storage.log.catchUpMark();
    this.service.close(effects);
    this.#endTurn(effects);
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

/** Message for the operator when a server stops leading or following. */
function endOfRole(
  from: string,
  event: { readonly type: string },
  { learnsFrom, observed, peer }: EnsembleMember,
): Pick<LogMessage, "message" | "data"> {
  const reason = "reason" in event ? event.reason : event.type;
  if (peerStates.matches(from, "leading")) {
    return { message: "leading no longer", data: { reason } };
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
  for (const [key, value] of host.environment()) if (key === "user.name") return value;
  return "";
}
