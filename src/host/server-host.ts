/**
 * Runs one server in this process: collects inputs during a turn of the event loop, passes each to
 * the server, and performs the effects in order. This is the only place where a server is connected
 * to the clock, the network and the disk.
 */

import { performance } from "node:perf_hooks";
import type { Zxid } from "../../spec/vocabulary.ts";
import type { Cryptography } from "../common/io/cryptography.ts";
import type { Environment, Logger } from "../common/io/environment.ts";
import type { Effect, Effects, Input } from "../common/io/inputs-and-effects.ts";
import { PRODUCT_VERSION } from "../common/version.ts";
import type { ServerConfig } from "../server/config/config.ts";
import { firstZxidAfter } from "../server/persistence/new-history.ts";
import type { LostLog } from "../server/persistence/storage-facts.ts";
import { Server } from "../server/server.ts";
import type { Database } from "../server/tree/database.ts";
import { watchKeytab } from "./config/keytab-watch.ts";
import { MembershipFiles } from "./config/membership-files.ts";
import { lockDirectories } from "./disk/directory-lock.ts";
import { claimDirectories } from "./disk/directory-marks.ts";
import { diskDirs, NodeDisk } from "./disk/disk.ts";
import { LineFile } from "./disk/line-file.ts";
import { replaceTree } from "./disk/replace-tree.ts";
import { hostFacts } from "./host-facts.ts";
import { openHttpServices } from "./http/http-services.ts";
import { type AuditLog, openAuditLog } from "./logging/audit-log.ts";
import { warnWhileNotServing } from "./logging/not-serving.ts";
import { Sockets } from "./net/sockets.ts";
import { transportsFor } from "./transports.ts";

/** A server that runs in this process. */
export interface RunningServer {
  /** Starts a clean shutdown; `ended` resolves when it is complete. */
  stop(): void;
  /** Exit code: 0 after `stop`. */
  readonly ended: Promise<number>;
}

/**
 * Maximum number of inputs collected per turn. With many thousands of readable sockets, more would
 * fill V8's young generation and survive it.
 */
const MAX_INPUTS_OF_TURN = 1024;

const environment: Environment = {
  monotonicMs: () => performance.now(),
  wallMs: Date.now,
  random: () => Math.random(),
};

/**
 * Loaded when the first client logs in, because loading it takes half as long as loading all
 * charts.
 */
const crypto = () => process.getBuiltinModule("node:crypto");
const cryptography: Cryptography = {
  hash: (algorithm, bytes) => crypto().createHash(algorithm).update(bytes).digest(),
  hmac: (algorithm, key, bytes) => crypto().createHmac(algorithm, key).update(bytes).digest(),
  aesCbc: (direction, key, bytes) => {
    const { createCipheriv, createDecipheriv } = crypto();
    const create = direction === "encrypt" ? createCipheriv : createDecipheriv;
    return create(`aes-${8 * key.length}-cbc`, key, Buffer.alloc(16))
      .setAutoPadding(false)
      .update(bytes);
  },
  randomBytes: (count) => crypto().randomBytes(count),
};

/**
 * Locks the data directories and starts a server with them.
 * @throws StartError if another server uses them, or they do not belong together
 */
export async function runServer(config: ServerConfig, logger: Logger): Promise<RunningServer> {
  const release = await lockDirectories([config.dataDir, config.dataLogDir], {
    purpose: config.file,
    warn: (message) => logger({ level: "warn", message }),
  });
  const dirs = diskDirs(config.dataDir, config.dataLogDir);
  const lostLog = await claimDirectories(dirs, logger, { isMember: !config.standalone }).catch(
    (error: unknown) => {
      release();
      throw error;
    },
  );
  const voters = config.servers.filter(({ kind }) => kind === "participant").map(({ id }) => id);
  const data = { server: config.serverId, voters, config: config.file, pid: process.pid };
  logger({ level: "info", message: `Zoetrope ${PRODUCT_VERSION} starts`, data });
  if (config.sessionSecret === null) {
    const message =
      "Without zoetrope.sessionSecretFile, any client can take over any session, " +
      "as in Apache ZooKeeper.";
    logger({ level: "info", message });
  }
  let end: (code: number) => void = () => {};
  const ended = new Promise<number>((resolve) => {
    end = resolve;
  }).finally(release);
  // It outlasts a restore, which replaces the host.
  const audit = config.auditEnabled ? openAuditLog(config, logger) : null;
  let host = new ServerHost(config, logger, audit, lostLog);
  let replacing = false;
  /** The beginning of the last restored history, which the server may not have loaded yet. */
  let restored = 0;
  let stopping = false;
  const run = (): void => {
    host.replaceTree = async (database, epoch) => {
      const zxid = firstZxidAfter(
        Math.max(host.lastZxid, restored, database.lastProcessedZxid) as Zxid,
        epoch,
      );
      replacing = true;
      host.input({ type: "STOP" });
      try {
        const code = await host.ended;
        if (code !== 0) throw new Error(`the server ended with ${code}`);
        await replaceTree(config, database, zxid, environment);
        restored = zxid;
        return zxid;
      } finally {
        replacing = false;
        host = new ServerHost(config, logger, audit);
        run();
      }
    };
    void host.ended.then((code) => {
      if (replacing) return;
      audit?.close();
      end(code);
    });
    host.start();
    if (stopping) host.input({ type: "STOP" });
  };
  run();
  const stop = (): void => {
    stopping = true;
    host.input({ type: "STOP" });
  };
  return { stop, ended };
}

class ServerHost {
  readonly ended: Promise<number>;
  readonly #server: Server;
  readonly #sockets: Sockets;
  readonly #disk: NodeDisk;
  readonly #logger: Logger;
  readonly #trace: LineFile | null;
  readonly #audit: AuditLog | null;
  /** Functions that clear the running timers. */
  readonly #timers = new Map<string, () => void>();
  readonly #end: (code: number) => void;
  /** Ends this server and starts another on the same files, with this tree. */
  replaceTree: (database: Database, epoch: string | null) => Promise<Zxid> = () =>
    Promise.reject(new Error("not started"));
  /** Functions that end what runs beside the server. */
  #closers: (() => void)[] = [];
  #effects: Effects = [];
  /** Whether the server is in a step; inputs that effects cause directly must wait for its end. */
  #stepping = false;
  #waiting: Input[] = [];
  #turnEndDue = false;
  #inputsOfTurn = 0;
  /**
   * Whether effects are being performed. An input caused directly by an effect does not end the
   * turn; its own effects are performed after the present ones.
   */
  #performing = false;
  #exited = false;

  constructor(config: ServerConfig, logger: Logger, audit: AuditLog | null, lostLog?: LostLog) {
    this.#logger = logger;
    let end: (code: number) => void = () => {};
    this.ended = new Promise((resolve) => {
      end = resolve;
    });
    this.#end = end;
    const trace =
      config.traceFile === null ? null : new LineFile(config.traceFile, "trace", logger);
    this.#audit = audit;
    this.#trace = trace;
    const files = new MembershipFiles(config, logger);
    this.#server = new Server({
      config,
      environment,
      cryptography,
      host: hostFacts(config),
      lostLog,
      ...(audit === null ? {} : { audited: (event) => audit.add(event) }),
      configurationHistory: files.history,
      membershipChanged: (configuration) => files.keep(configuration),
      ...(trace === null ? {} : { traced: (line) => trace.add(line) }),
    });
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
      peerHosts: () => this.#server.view.members().map(({ host }) => host),
      bindRetries: config.electionPortBindRetry,
    });
    this.#disk = new NodeDisk(diskDirs(config.dataDir, config.dataLogDir), this.input);
  }

  get lastZxid(): Zxid {
    return this.#server.database.lastProcessedZxid;
  }

  start(): void {
    const { config } = this.#server;
    const closeHttpServices = openHttpServices(this.#server, config, this.#logger, {
      orderSnapshot: () => this.input({ type: "SNAPSHOT_ORDERED" }),
      transferLeadership: (successor) => this.input({ type: "TRANSFER_ORDERED", successor }),
      replaceTree: (database, epoch) => this.replaceTree(database, epoch),
      join: (stream, carrier) => this.#sockets.join(stream, carrier),
      audit: (event) => {
        this.#audit?.add(event);
        this.#audit?.flush();
      },
    });
    this.#closers = [closeHttpServices, warnWhileNotServing(this.#server.view, this.#logger)];
    if (config.kerberos !== null) {
      this.#closers.push(watchKeytab(config.kerberos.keytab, this.#logger));
    }
    this.input({ type: "STARTED" });
  }

  readonly input = (input: Input): void => {
    if (this.#exited) return;
    if (this.#stepping) {
      this.#waiting.push(input);
      return;
    }
    this.#stepping = true;
    try {
      this.#server.step(input, this.#effects);
      for (let i = 0; i < this.#waiting.length; i++) {
        this.#server.step(this.#waiting[i] as Input, this.#effects);
      }
      this.#waiting.length = 0;
    } catch (error) {
      this.#crash(error);
      return;
    } finally {
      this.#stepping = false;
    }
    if (++this.#inputsOfTurn >= MAX_INPUTS_OF_TURN && !this.#performing) {
      this.#turnEndDue = true;
      this.#endTurn();
    } else if (!this.#turnEndDue) {
      this.#turnEndDue = true;
      // Runs after the poll phase, when every socket that was readable in this turn has been read.
      setImmediate(this.#endTurn);
    }
  };

  readonly #endTurn = (): void => {
    if (!this.#turnEndDue || this.#exited) return;
    this.#turnEndDue = false;
    this.#inputsOfTurn = 0;
    this.#stepping = true;
    try {
      this.#server.step({ type: "TURN_ENDED" }, this.#effects);
    } catch (error) {
      this.#crash(error);
      return;
    } finally {
      this.#stepping = false;
    }
    this.#trace?.flush();
    this.#audit?.flush();
    const effects = this.#effects;
    this.#effects = [];
    this.#performing = true;
    // Inputs may follow the server's end in the same turn. A port that they opened would keep the
    // process alive.
    for (const effect of effects) if (!this.#exited) this.#perform(effect);
    this.#performing = false;
  };

  #perform(effect: Effect): void {
    switch (effect.type) {
      case "socket.write":
        return this.#sockets.write(effect.socket, effect.bytes, effect.slab ?? null);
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
    const fire = (): void => {
      this.#timers.delete(id);
      // The timer was cleared or set again in this turn, but this effect has not been performed
      // yet.
      if (this.#effects.some((effect) => "id" in effect && effect.id === id)) return;
      this.input({ type: "TIMER", id });
    };
    if (delayMs === 0) {
      // Work divided into slices continues as soon as every socket has been read.
      const immediate = setImmediate(fire);
      this.#timers.set(id, () => clearImmediate(immediate));
    } else {
      const timeout = setTimeout(fire, delayMs);
      this.#timers.set(id, () => clearTimeout(timeout));
    }
  }

  #clearTimer(id: string): void {
    this.#timers.get(id)?.();
    this.#timers.delete(id);
  }

  /**
   * A violated assertion: stops at once and recovers from the log, which is safer than serving from
   * an unknown state.
   */
  #crash(error: unknown): void {
    this.#trace?.flush();
    const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const lastSteps = this.#server.trace
      .steps()
      .slice(-10)
      .map((line) => `${line.chart}: ${line.from} --${line.event}--> ${line.to}`);
    this.#logger({
      level: "error",
      message: "the server stops on an internal error",
      data: { error: stack, lastSteps },
    });
    this.#exit(2);
  }

  #exit(code: number): void {
    if (this.#exited) return;
    this.#exited = true;
    for (const clear of this.#timers.values()) clear();
    this.#timers.clear();
    this.#sockets.closeAll();
    for (const close of this.#closers) close();
    this.#trace?.close();
    this.#audit?.flush();
    // A write that is still under way must not land in the files of the next server, or of a
    // restore.
    const end = (): void => this.#end(code);
    this.#disk.close().then(end, end);
  }
}
