/**
 * Records a server so that it can be replayed, if `zoetrope.recordingDir` is set. Otherwise none of
 * this runs. A recording has the data and the credentials of all clients, so it is only for tests.
 *
 * Each turn is written before the host performs its effects. So nothing leaves the process that the
 * recording lacks, even if the process is killed. The event loop waits for that write, which goes
 * to the page cache.
 */
import { closeSync, mkdirSync, openSync, writevSync } from "node:fs";
import { join } from "node:path";
import { messageOf, stackOf } from "../../common/errors.ts";
import type { Logger } from "../../common/io/environment.ts";
import type { Effect } from "../../common/io/inputs-and-effects.ts";
import { setThresholds } from "../../common/threshold.ts";
import type { ServerActions } from "../../server/admin/view.ts";
import { Server, type ServerOptions } from "../../server/server.ts";
import {
  frameOf,
  type Header,
  RECORDING_FAILED,
  RECORDING_FORMAT,
  RECORDING_SUFFIX,
  type Readings,
  type RecordedInput,
  type RecordedStep,
  type RecordedTurn,
} from "./format.ts";
import { type Read, readingThrough } from "./sources.ts";

/** Creates a server that writes a new file in `directory`. If that fails, it runs without. */
export function recordedServer(options: ServerOptions, directory: string, logger: Logger): Server {
  setThresholds(options.config.thresholds);
  return new Recorder(options, new RecordingFile(directory, logger)).server;
}

class Recorder {
  readonly server: Server;
  readonly #file: RecordingFile;

  /** The steps of this turn so far. */
  #steps: RecordedStep[] = [];

  /** Those of the running step; null between steps, when monitors read the sources too. */
  #readings: Readings | null = null;

  /** The states that the peer chart has entered in this turn. */
  #entered: string[] = [];

  #listings = 0;

  constructor(options: ServerOptions, file: RecordingFile) {
    this.#file = file;
    const host = { ...options.host, listDataFiles: this.#recordListings(options.host) };

    const readings: Readings = {};
    this.#readings = readings;
    this.server = new Server(readingThrough({ ...options, host }, this.#read));
    this.#readings = null;

    file.write(headerOf(options, readings));
    this.#recordInputs();
    this.#recordActions();
    this.#recordStates();
  }

  readonly #read: Read = (source, real) => {
    if (this.#readings === null) return real();

    this.#readings[source] ??= [];
    const results = this.#readings[source];
    try {
      const result = real();
      results.push(copyIfBuffer(result));
      return result;
    } catch (error) {
      results.push(new Error(messageOf(error)));
      throw error;
    }
  };

  /** Runs a call into the server as a step, unless it is a part of one. */
  #step(input: RecordedInput, run: () => void): void {
    if (this.#readings !== null) return run();

    this.#readings = {};
    this.#steps.push({ input: withOwnBytes(input), readings: this.#readings });
    try {
      run();
    } finally {
      this.#readings = null;
    }
  }

  #recordInputs(): void {
    const step = this.server.step.bind(this.server);

    this.server.step = (input, effects) => {
      try {
        this.#step(input, () => step(input, effects));
      } catch (error) {
        this.#endTurn({ effects: [], error: stackOf(error) });
        this.#file.close();
        throw error;
      }
      if (input.type !== "TURN_ENDED") return;

      this.#endTurn({ effects: effects.map(withoutPooledMemory) });
      if (effects.some(({ type }) => type === "process.exit")) this.#file.close();
    };
  }

  #recordActions(): void {
    const { actions } = this.server;
    for (const name of Object.keys(actions) as (keyof ServerActions)[]) {
      const act = actions[name] as (...args: unknown[]) => void;
      actions[name] = (...args: unknown[]) =>
        this.#step({ type: "ACTION", name, args }, () => act(...args));
    }
  }

  #recordStates(): void {
    let previous = "";
    this.server.trace.watchers.add((chart, state) => {
      if (chart !== "peer" || state === previous) return;
      this.#entered.push(state);
      previous = state;
    });
  }

  #recordListings({ listDataFiles }: ServerOptions["host"]) {
    return (done: () => void): void => {
      // The AdminServer asks between steps, and its callback does not enter the server.
      if (this.#readings === null) return listDataFiles(done);

      const call = this.#listings++;
      listDataFiles(() => this.#step({ type: "FILES_LISTED", call }, done));
    };
  }

  #endTurn(outcome: Pick<RecordedTurn, "effects" | "error">): void {
    this.#file.write({ atMs: wallMs(), steps: this.#steps, entered: this.#entered, ...outcome });
    this.#steps = [];
    this.#entered = [];
  }
}

function headerOf(options: ServerOptions, readings: Readings): Header {
  const { authProviders, ...config } = options.config;
  const { configurationHistory } = options;

  return {
    format: RECORDING_FORMAT,
    config,
    authSchemes: [...authProviders.keys()],
    ...(configurationHistory && { configurationHistory }),
    lostLog: options.lostLog?.damage,
    isAudited: options.audited !== undefined,
    isTraced: options.traced !== undefined,
    clockZero: { wallMs: performance.timeOrigin, machineMs: machineMsAtZero() },
    readings,
  };
}

/** In ms since 1970. Unlike `Date.now`, it does not jump when the machine's clock is set. */
const wallMs = (): number => performance.timeOrigin + performance.now();

/**
 * `performance.now` is `hrtime` minus a constant. The time between two readings can only make that
 * constant seem larger, so the least of several results is the best.
 */
function machineMsAtZero(): number {
  const measure = () => -performance.now() + Number(process.hrtime.bigint()) / 1e6;
  return Math.min(...Array.from({ length: 20 }, measure));
}

const copyIfBuffer = (value: unknown) => (Buffer.isBuffer(value) ? Buffer.from(value) : value);

/** The host or the server may overwrite these bytes before the turn ends. */
function withOwnBytes(input: RecordedInput): RecordedInput {
  if (input.type === "SOCKET_DATA") return { ...input, chunk: Buffer.from(input.chunk) };

  const hasBytes = input.type === "DISK_DONE" && input.bytes !== undefined;
  return hasBytes ? { ...input, bytes: Buffer.from(input.bytes!) } : input;
}

/** Leaves out the memory that an effect only lends to the host. */
function withoutPooledMemory(effect: Effect): Effect {
  if (effect.type === "socket.write") return { ...effect, slab: null };
  if (effect.type !== "disk.read") return effect;

  const { spare: _, ...rest } = effect;
  return rest;
}

/** A file that only its owner can read. After a failure, nothing more is written to it. */
class RecordingFile {
  readonly #path: string;
  readonly #logger: Logger;
  #fd: number | null = null;

  constructor(directory: string, logger: Logger) {
    this.#path = join(directory, `${Math.round(wallMs())}${RECORDING_SUFFIX}`);
    this.#logger = logger;

    const message =
      "This server records all its inputs, including the data and credentials of clients. That " +
      "is only for tests: the file grows without limit. To stop it, remove zoetrope.recordingDir.";
    logger({ level: "warn", message, data: { file: this.#path } });

    this.#attempt(() => {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      this.#fd = openSync(this.#path, "wx", 0o600);
    });
  }

  write(value: Header | RecordedTurn): void {
    const fd = this.#fd;
    if (fd === null) return;

    this.#attempt(() => {
      const frame = frameOf(value);
      const length = frame.reduce((sum, part) => sum + part.length, 0);
      if (writevSync(fd, frame) < length) throw new Error("only a part of a turn was written");
    });
  }

  close(): void {
    const fd = this.#fd;
    this.#fd = null;
    if (fd !== null) this.#attempt(() => closeSync(fd));
  }

  #attempt(operation: () => void): void {
    try {
      operation();
    } catch (error) {
      const message = `${RECORDING_FAILED}: ${messageOf(error)}`;
      this.#logger({ level: "error", message, data: { file: this.#path } });
      this.close();
    }
  }
}
