/**
 * Runs one server in this process. `Server` is deterministic and does no I/O: it takes inputs
 * (received bytes, a finished write, a timer) and returns effects as data (write to a socket, set a
 * timer). The host here connects it to the clock, the network and the disk.
 *
 * The host works in turns, which are usually those of the event loop. It passes each input to the
 * server at once, collects the effects, and performs them in order at the end of the turn. So the
 * replies of one turn share a write to their socket, and its txns share an fsync.
 */

import { join } from "node:path";
import type { Zxid } from "../../spec/vocabulary.ts";
import { messageOf, stackOf } from "../common/errors.ts";
import type { Logger, LogMessage } from "../common/io/environment.ts";
import type { Effect, Effects, Input } from "../common/io/inputs-and-effects.ts";
import { onProgress, reportProgress } from "../common/progress.ts";
import { TimeSlice } from "../common/time-slice.ts";
import { PRODUCT_VERSION } from "../common/version.ts";
import type { ParsedConfig, ServerConfig } from "../server/config/config.ts";
import { SECRET_FILE } from "../server/persistence/identity-file.ts";
import { firstZxidAfter } from "../server/persistence/new-history.ts";
import type { LostLog } from "../server/persistence/storage-facts.ts";
import { Server, type ServerOptions } from "../server/server.ts";
import type { Database } from "../server/tree/database.ts";
import { watchKeytab } from "./config/keytab-watch.ts";
import { prepareDirectories, recordServerId } from "./config/load-config.ts";
import { MembershipFiles } from "./config/membership-files.ts";
import { syncExistingNames } from "./disk/directories.ts";
import { lockDirectories } from "./disk/directory-lock.ts";
import { claimDirectories, writeMarks } from "./disk/directory-marks.ts";
import { type DiskDirs, diskDirs, NodeDisk } from "./disk/disk.ts";
import { closeToOthers } from "./disk/files.ts";
import { LineFile } from "./disk/line-file.ts";
import { replaceTree } from "./disk/replace-tree.ts";
import { cryptography, environment } from "./environment.ts";
import { hostFacts } from "./host-facts.ts";
import { openHttpServices } from "./http/http-services.ts";
import { type AuditLog, openAuditLog } from "./logging/audit-log.ts";
import { warnOfLowMemory } from "./logging/low-memory.ts";
import { monitoringFailure } from "./logging/monitoring-failure.ts";
import { warnWhileNotServing } from "./logging/not-serving.ts";
import { logPauses } from "./logging/pauses.ts";
import { stateReport } from "./logging/state-report.ts";
import { setLongTimeout } from "./long-timeout.ts";
import { descriptorBudget } from "./net/descriptor-budget.ts";
import { LateHeartbeats } from "./net/late-heartbeats.ts";
import { Sockets } from "./net/sockets.ts";
import { ACCEPT_SLICE_MS } from "./net/transport.ts";
import { recordedServer } from "./recording/recorder.ts";
import { manageSlabPool } from "./reusable-memory.ts";
import { transportsFor } from "./transports.ts";

/** A server that runs in this process. */
export interface RunningServer {
  /** Starts a clean shutdown; `ended` resolves when it is complete. */
  stop(): void;
  /**
   * Resolves with an exit code when the server has closed its ports and files: 0 after `stop`, 1 if
   * a port or the disk failed, and 2 after an internal error. It never rejects.
   */
  readonly ended: Promise<number>;
}

/** What the command `zoetrope server` gets, beyond what a program with an embedded server does. */
export interface HostedServer extends RunningServer {
  /** What the server is doing at this moment. */
  state(): LogMessage;
}

const INTERNAL_ERROR_EXIT_CODE = 2;

/** How many of the last steps of the statecharts are logged with an internal error. */
const STEPS_IN_CRASH_LOG = 10;

/**
 * Logs the warnings about the settings, prepares and locks the data directories, and starts a
 * server with them.
 * @throws StartError if a directory or file cannot be used, for example because another server has
 * locked it
 */
export async function runServer(
  { config, warnings }: ParsedConfig,
  logger: Logger,
): Promise<HostedServer> {
  for (const message of warnings) logger({ level: "warn", message });
  prepareDirectories(config);

  const unlock = await lockDirectories([config.dataDir, config.dataLogDir], {
    purpose: config.source,
    warn: (message) => logger({ level: "warn", message }),
  });

  let audit: AuditLog | null = null;
  const release = (): void => {
    audit?.close();
    unlock();
  };

  try {
    const dirs = diskDirs(config.dataDir, config.dataLogDir);
    await syncExistingNames([dirs.snap, dirs.log]);
    const lostLog = await claimDirectories(dirs, logger, {
      member: config.standalone ? null : config,
    });
    await recordServerId(config);
    protectSecret(dirs, logger);
    logStart(config, logger);

    if (config.auditEnabled) audit = openAuditLog(config, logger);
    const supervisor = new Supervisor({ config, logger, audit }, lostLog);
    return {
      stop: () => supervisor.stop(),
      state: () => supervisor.state(),
      ended: supervisor.ended.finally(release),
    };
  } catch (error) {
    // The program may go on, and try again with the same directories.
    release();
    throw error;
  }
}

/** The previous release, or a copy, may have left the session secret readable for other users. */
function protectSecret({ snap }: DiskDirs, logger: Logger): void {
  const file = join(snap, SECRET_FILE);
  try {
    closeToOthers(file);
  } catch (error) {
    const message = "Other users may be able to read the session secret. Give it the mode 0600";
    logger({ level: "warn", message, data: { file, reason: messageOf(error) } });
  }
}

/** After the directories were removed under the server: writes what the host keeps in them. */
function rewriteSmallFiles(config: ServerConfig, logger: Logger): void {
  const dirs = diskDirs(config.dataDir, config.dataLogDir);
  Promise.all([writeMarks(dirs, logger), recordServerId(config)]).catch((error: unknown) =>
    logger({ level: "warn", message: messageOf(error) }),
  );
}

function logStart(config: ServerConfig, logger: Logger): void {
  const voters = config.servers.filter(({ kind }) => kind === "participant").map(({ id }) => id);
  const data = { server: config.serverId, voters, config: config.source, pid: process.pid };
  logger({ level: "info", message: `Zoetrope ${PRODUCT_VERSION} starts`, data });

  if (config.apacheSessionPasswords && config.sessionSecret === null) {
    const message =
      "With zoetrope.apacheSessionPasswords, any client can take over any session, " +
      "as in Apache ZooKeeper.";
    logger({ level: "info", message });
  }
}

/** What the successive hosts of one running server share. */
interface HostOptions {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly audit: AuditLog | null;
}

/** Replaces the server's data by this tree, and returns the first zxid of the new history. */
type ReplaceTree = (database: Database, epoch: string | null) => Promise<Zxid>;

/**
 * Keeps one host running. Only the command `restore` makes more than one necessary: it stops the
 * server, replaces its files, and starts a new server on them.
 */
class Supervisor {
  /** Resolves with the exit code of the last host. */
  readonly ended: Promise<number>;

  readonly #options: HostOptions;
  #resolveEnded: (code: number) => void = () => {};
  #host: ServerHost;
  #isRestoring = false;
  #isStopping = false;

  /** The first zxid of the last restored history, which the server may not have loaded yet. */
  #restoredZxid = 0;

  constructor(options: HostOptions, lostLog: LostLog | undefined) {
    this.#options = options;
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
    this.#host = new ServerHost(options, lostLog);
    this.#startHost();
  }

  stop(): void {
    this.#isStopping = true;
    this.#host.input({ type: "STOP" });
  }

  state(): LogMessage {
    return this.#host.state();
  }

  #startHost(): void {
    void this.#host.ended.then((code) => {
      if (!this.#isRestoring) this.#resolveEnded(code);
    });
    this.#host.start(this.#restore);

    // `stop` may have been called during a restore, when no server was running.
    if (this.#isStopping) this.#host.input({ type: "STOP" });
  }

  readonly #restore: ReplaceTree = async (database, epoch) => {
    // A client refuses a server whose zxid is lower than one that it has seen, so the new history
    // begins above all earlier ones.
    const highest = Math.max(this.#host.lastZxid, this.#restoredZxid, database.lastProcessedZxid);
    const zxid = firstZxidAfter(highest as Zxid, epoch);

    this.#isRestoring = true;
    this.#host.input({ type: "STOP" });
    try {
      const code = await this.#host.ended;
      if (code !== 0)
        throw new Error(
          `the server could not be stopped cleanly for the restore (exit code ${code})`,
        );

      await replaceTree(this.#options.config, database, zxid, environment);
      this.#restoredZxid = zxid;
      return zxid;
    } finally {
      // A server runs again even if the restore has failed.
      this.#isRestoring = false;
      this.#host = new ServerHost(this.#options);
      this.#startHost();
    }
  };
}

/** One `Server` with its sockets, files and timers, from its start to its exit. */
class ServerHost {
  /** Resolves with the exit code when the server has stopped, and all its writes have ended. */
  readonly ended: Promise<number>;

  readonly #server: Server;
  readonly #sockets: Sockets;
  readonly #lateHeartbeats: LateHeartbeats;
  readonly #disk: NodeDisk;
  readonly #membershipFiles: MembershipFiles;
  readonly #logger: Logger;
  readonly #trace: LineFile | null;
  readonly #audit: AuditLog | null;
  #resolveEnded: (code: number) => void = () => {};

  /** For each running timer, the function that cancels it. */
  readonly #timers = new Map<string, () => void>();

  /** Functions that stop what runs beside the server, such as its HTTP ports. */
  #closers: (() => void)[] = [];

  /** The effects of this turn, which have not been performed yet. */
  #effects: Effects = [];

  /** How many of them `#fire` has searched for timers. Thousands of those can fire in one turn. */
  #searchedEffects = 0;

  /** Whether the server is processing an input. It is not reentrant. */
  #isStepping = false;

  /** Inputs that arrived while the server was processing another one. */
  readonly #waitingInputs: Input[] = [];

  #isTurnEndDue = false;
  readonly #acceptSlice = new TimeSlice(environment.monotonicMs, ACCEPT_SLICE_MS);

  #hasExited = false;

  /** @param lostLog set if the start has found that the directory of the log was lost */
  constructor({ config, logger, audit }: HostOptions, lostLog?: LostLog) {
    this.#logger = logger;
    this.#audit = audit;
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });

    const trace =
      config.traceFile === null ? null : new LineFile(config.traceFile, "trace", logger);
    this.#trace = trace;

    const files = new MembershipFiles(config, logger);
    this.#membershipFiles = files;

    const dirs = diskDirs(config.dataDir, config.dataLogDir);
    const options: ServerOptions = {
      config,
      environment,
      stopwatch: environment.monotonicMs,
      cryptography,
      host: hostFacts(dirs, this.#askForTurn),
      maxSessions: () => descriptorBudget.maxSessions,
      lostLog,
      filesRewritten: () => rewriteSmallFiles(config, logger),
      ...(audit === null ? {} : { audited: (event) => audit.add(event) }),
      configurationHistory: files.history,
      membershipChanged: (configuration) => files.store(configuration),
      ...(trace === null ? {} : { traced: (line) => trace.add(line) }),
    };
    this.#server =
      config.recordingDir === null
        ? new Server(options)
        : recordedServer(options, config.recordingDir, logger);

    const syncLimitMs = config.syncLimitTicks * config.tickTimeMs;
    this.#lateHeartbeats = new LateHeartbeats(syncLimitMs, environment.monotonicMs);

    this.#sockets = new Sockets({
      deliver: this.input,
      logger,
      transports: transportsFor(
        config,
        () => this.#server.view.members(),
        cryptography,
        logger,
        this.#server.trace.sink,
      ),
      clientBacklog: config.clientPortListenBacklog,
      anonymousBytes: config.clientMemoryBytes,
      isIdentified: (socket) => this.#server.isIdentified(socket),
      peerHosts: () => this.#server.view.members().map(({ host }) => host),
      bindRetries: config.electionPortBindRetry,
      lateHeartbeats: this.#lateHeartbeats,
    });

    this.#disk = new NodeDisk(dirs, this.input);
  }

  get lastZxid(): Zxid {
    return this.#server.database.lastProcessedZxid;
  }

  state(): LogMessage {
    try {
      return stateReport(this.#server.view);
    } catch (error) {
      return monitoringFailure(error);
    }
  }

  /** Opens the HTTP ports, and lets the server begin to recover its data. */
  start(restore: ReplaceTree): void {
    const { config } = this.#server;
    const closeHttpServices = openHttpServices(this.#server, config, this.#logger, {
      orderSnapshot: () => this.input({ type: "SNAPSHOT_ORDERED" }),
      transferLeadership: (successor) => this.input({ type: "TRANSFER_ORDERED", successor }),
      shedConnections: (percentage) => this.input({ type: "SHED_ORDERED", percentage }),
      replaceTree: restore,
      join: (stream, carrier) => this.#sockets.join(stream, carrier),
      audit: (event) => {
        this.#audit?.add(event);
        this.#audit?.flush();
      },
    });

    this.#closers = [
      closeHttpServices,
      warnWhileNotServing(this.#server.view, this.#logger),
      warnOfLowMemory(this.#server.view, this.#logger),
      logPauses(this.#logger),
      manageSlabPool(config.clientMemoryBytes),
    ];
    this.#closers.push(onProgress(this.#lateHeartbeats.announce));
    if (config.kerberos !== null) {
      this.#closers.push(watchKeytab(config.kerberos.keytab, this.#logger));
    }

    this.input({ type: "STARTED" });
  }

  /** Passes an input to the server, and makes sure that the turn will end. */
  readonly input = (input: Input): void => {
    if (this.#hasExited) return;
    if (this.#isStepping) {
      this.#waitingInputs.push(input);
      return;
    }

    this.#isStepping = true;
    try {
      this.#server.step(input, this.#effects);
      while (this.#waitingInputs.length > 0) {
        this.#server.step(this.#waitingInputs.shift() as Input, this.#effects);
      }
    } catch (error) {
      this.#crash(error);
      return;
    } finally {
      this.#isStepping = false;
    }

    // Node would go on reading a busy socket, up to 32 times in this turn. So its pause cannot wait
    // for the other effects. Performing it again with them does no harm.
    const last = this.#effects.at(-1);
    const isPausedByInput =
      input.type === "SOCKET_DATA" && last?.type === "socket.pause" && last.socket === input.socket;
    if (isPausedByInput) this.#perform(last);

    // Thousands of readable sockets hold up the heartbeats as one long txn does.
    reportProgress();

    this.#askForTurn();
  };

  /** Makes sure that the current turn ends. If none is under way, one begins. */
  readonly #askForTurn = (): void => {
    if (this.#isTurnEndDue) return;
    this.#isTurnEndDue = true;

    // Runs after the poll phase, when every socket that was readable in this turn has been read.
    setImmediate(this.#endTurnUnlessAccepting);
  };

  /**
   * Node accepts only one connection in each iteration of its event loop. If each iteration were a
   * busy turn, the sessions of a fleet that returns would expire in the kernel's queue. So the turn
   * goes on while connections keep coming. These further iterations are short, because nothing is
   * sent in them, and the server gets no new time for its work.
   */
  readonly #endTurnUnlessAccepting = (): void => {
    if (this.#sockets.takeHasAccepted() && !this.#acceptSlice.isOver()) {
      setImmediate(this.#endTurnUnlessAccepting);
    } else {
      this.#endTurn();
    }
  };

  /** Lets the server flush its buffers, and performs all effects of the turn. */
  #endTurn(): void {
    if (this.#hasExited) return;
    this.#isTurnEndDue = false;
    this.#acceptSlice.renew();

    this.#isStepping = true;
    try {
      this.#server.step({ type: "TURN_ENDED" }, this.#effects);
    } catch (error) {
      this.#crash(error);
      return;
    } finally {
      this.#isStepping = false;
    }

    this.#trace?.flush();
    this.#audit?.flush();

    const effects = this.#effects;
    this.#effects = [];
    this.#searchedEffects = 0;
    for (const [index, effect] of effects.entries()) {
      // Effects may follow the server's exit in the same turn. A port that they opened would keep
      // the process alive.
      if (this.#hasExited) break;
      this.#perform(effect, effects[index + 1]);
      reportProgress();
    }

    this.#sockets.turnEnded();
  }

  /** @param next the effect that is performed immediately after this one */
  #perform(effect: Effect, next?: Effect): void {
    switch (effect.type) {
      case "socket.write": {
        const hasMore = next?.type === "socket.write" && next.socket === effect.socket;
        return this.#sockets.write(effect.socket, effect.bytes, effect.slab ?? null, { hasMore });
      }
      case "socket.drain":
        return this.#sockets.drain(effect.socket);
      case "socket.connect":
        return this.#sockets.connect(effect);
      case "socket.close":
        return this.#sockets.close(effect.socket);
      case "socket.destroy":
        return this.#sockets.destroy(effect.socket);
      case "socket.pause":
        return this.#sockets.pause(effect.socket);
      case "socket.resume":
        return this.#sockets.resume(effect.socket);
      case "listen":
        return this.#sockets.listen(effect);
      case "unlisten":
        return this.#sockets.unlisten(effect.port);
      case "timer.set":
        return this.#setTimer(effect.id, effect.delayMs);
      case "timer.clear":
        return this.#clearTimer(effect.id);
      case "logger.write":
        return this.#logger(effect.logMessage);
      case "process.exit":
        return this.#exit(effect.code);
      default:
        return this.#disk.perform(effect);
    }
  }

  #setTimer(id: string, delayMs: number): void {
    this.#clearTimer(id);

    const fire = (): void => this.#fire(id);

    if (delayMs === 0) {
      // The server divides long work into slices with such timers. The next slice runs as soon as
      // every socket has been read.
      const immediate = setImmediate(fire);
      this.#timers.set(id, () => clearImmediate(immediate));
    } else {
      this.#timers.set(id, setLongTimeout(fire, delayMs));
    }
  }

  #fire(id: string): void {
    // A timer must not fire if the server has cleared or reset it in the current turn, although
    // that effect has not been performed yet.
    for (const effect of this.#effects.slice(this.#searchedEffects)) {
      if (effect.type === "timer.set" || effect.type === "timer.clear") this.#clearTimer(effect.id);
    }
    this.#searchedEffects = this.#effects.length;
    if (!this.#timers.has(id)) return;

    this.#clearTimer(id);
    this.input({ type: "TIMER", id });
  }

  #clearTimer(id: string): void {
    this.#timers.get(id)?.();
    this.#timers.delete(id);
  }

  /**
   * Handles an exception of the server, such as a violated assertion, by stopping at once. A
   * restart recovers from the log, which is safer than serving from an unknown state.
   */
  #crash(error: unknown): void {
    this.#trace?.flush();
    const lastSteps = this.#server.trace
      .steps()
      .slice(-STEPS_IN_CRASH_LOG)
      .map((line) => `${line.chart}: ${line.from} --${line.event}--> ${line.to}`);

    this.#logger({
      level: "error",
      message: "the server is stopping because of an internal error",
      data: { error: stackOf(error), lastSteps },
    });
    this.#exit(INTERNAL_ERROR_EXIT_CODE);
  }

  #exit(code: number): void {
    if (this.#hasExited) return;
    this.#hasExited = true;

    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
    this.#sockets.closeAll();
    for (const close of this.#closers) close();
    this.#trace?.close();
    this.#audit?.flush();

    // A write that is still under way must not land in the files of the next server, or of a
    // restore. And the next server must find the last reconfig.
    const writes = [this.#disk.close(), this.#membershipFiles.settled()];
    void Promise.allSettled(writes).then(() => this.#resolveEnded(code));
  }
}
