/**
 * Lets a test take the place of the server in a host. The host is unchanged, but `Server.step` is
 * replaced: it records each input, and returns the effects that the test has given. So the same
 * test can run on the real host (src/host) and on the simulated one (src/testing/host).
 */
import { onTestFinished, vi } from "vitest";
import type { Effect, Effects, Input } from "../../src/common/io/inputs-and-effects.ts";
import { type RunningServer, startServer } from "../../src/host/start-server.ts";
import { Server } from "../../src/server/server.ts";
import { memberConfig } from "../../src/testing/ensemble-config.ts";
import { VirtualClock } from "../../src/testing/host/clock.ts";
import { SimNetwork } from "../../src/testing/host/network.ts";
import { SimServer } from "../../src/testing/host/sim-server.ts";
import { Random } from "../../src/testing/random.ts";
import { sleep } from "../processes/until.ts";
import { temporaryDirectory } from "../temporary-directory.ts";

/** The address of both kinds of host. */
export const ADDRESS = "127.0.0.1";

/** A wait is limited by its number of polls, so a process that gets no CPU does not give up. */
const MAX_POLLS = 4000;
const POLL_MS = 5;

type InputOf<Type extends Input["type"]> = Extract<Input, { type: Type }>;

export abstract class ScriptedHost {
  /** All inputs so far. Chunks are copied, because the host reuses their memory. */
  readonly inputs: Input[] = [];

  /** The messages that the host has logged. */
  readonly logged: string[] = [];

  /** Returns the effects with which the server answers an input. */
  react: (input: Input) => readonly Effect[] = () => [];

  readonly #given: Effect[] = [];

  protected constructor() {
    // A spy of vitest would keep the arguments of every call.
    const { step } = Server.prototype;
    Server.prototype.step = (input, effects) => this.#step(input, effects);
    onTestFinished(() => {
      Server.prototype.step = step;
    });
  }

  /** The host's own time, which is virtual in the simulated host. */
  abstract get nowMs(): number;

  /** Lets at least this much of the host's time pass. */
  abstract pass(ms: number): Promise<void>;

  /** Passes the input STOP, which is the only one that a program can give to a real host. */
  protected abstract wake(): void;

  /** The server emits these effects now. The host performs them at the end of the turn. */
  emit(...effects: readonly Effect[]): void {
    this.#given.push(...effects);
    this.wake();
  }

  inputsOf<Type extends Input["type"]>(type: Type): InputOf<Type>[] {
    return this.inputs.filter((input): input is InputOf<Type> => input.type === type);
  }

  /** Waits until `find` returns something, and returns that. */
  async until<T>(what: string, find: () => T | undefined | false): Promise<T> {
    for (let polls = 0; polls < MAX_POLLS; polls++) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      await this.pass(POLL_MS);
    }
    throw new Error(`Gave up waiting for ${what}`);
  }

  #step(input: Input, effects: Effects): void {
    this.inputs.push("chunk" in input ? { ...input, chunk: Buffer.from(input.chunk) } : input);
    effects.push(...this.#given.splice(0), ...this.react(input));
  }
}

/** The host of production, which ends with the test. */
export class RealHost extends ScriptedHost {
  readonly dataDir = temporaryDirectory();
  readonly dataLogDir = temporaryDirectory();
  #server!: RunningServer;

  /** @param settings more settings of a member of an ensemble, such as those of TLS */
  static async start(settings: object = {}): Promise<RealHost> {
    const host = new RealHost();
    const { dataDir, dataLogDir } = host;

    // None of these ports is opened, unless the test emits an effect for it.
    const member = {
      clientPort: 2181,
      initLimit: 10,
      syncLimit: 5,
      standaloneEnabled: false,
      "server.1": `${ADDRESS}:2888:3888`,
    };
    host.#server = await startServer({
      settings: { ...member, dataDir, dataLogDir, "admin.enableServer": false, ...settings },
      serverId: 1,
      logger: ({ message }) => host.logged.push(message),
    });

    onTestFinished(async () => {
      host.react = () => [];
      host.emit({ type: "process.exit", code: 0, reason: "the test has ended" });
      await host.ended;
      vi.restoreAllMocks();
    });
    return host;
  }

  /** Resolves with the exit code. */
  get ended(): Promise<number> {
    return this.#server.ended;
  }

  get nowMs(): number {
    return performance.now();
  }

  pass(ms: number): Promise<void> {
    return sleep(ms);
  }

  protected wake(): void {
    this.#server.stop();
  }
}

/** The host of the simulator, on a network without faults. */
class SimulatedHost extends ScriptedHost {
  readonly #clock = new VirtualClock();
  readonly #random = new Random(1);

  readonly #machine = new SimServer({
    name: ADDRESS,
    config: memberConfig(1, 1, 0, ""),
    clock: this.#clock,
    random: this.#random,
    network: new SimNetwork({
      clock: this.#clock,
      random: this.#random,
      minDelayMs: 0.1,
      maxDelayMs: 1,
    }),
    diskDelayMs: () => 1,
    logger: ({ message }) => this.logged.push(message),
  });

  static async start(): Promise<SimulatedHost> {
    const host = new SimulatedHost();
    host.#machine.start();
    return host;
  }

  get nowMs(): number {
    return this.#clock.nowMs;
  }

  async pass(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    while (this.#clock.next(untilMs));
  }

  protected wake(): void {
    this.#machine.input({ type: "STOP" });
  }
}

/** For `describe.for`. */
export const BOTH_HOSTS = [
  { kind: "real", start: (): Promise<ScriptedHost> => RealHost.start() },
  { kind: "simulated", start: (): Promise<ScriptedHost> => SimulatedHost.start() },
];
