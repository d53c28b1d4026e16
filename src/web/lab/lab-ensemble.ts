/**
 * An ensemble of production servers in this page, with network, disks and clock in memory.
 * Everything that happens follows from the seed and the actions, so a scenario can be written as a
 * short text.
 */

import type { Zxid } from "../../../spec/vocabulary.ts";
import type { ClientRuntime } from "../../client/io.ts";
import { registerRuntime } from "../../client/runtime-registry.ts";
import { ChartHistory } from "../../common/incidents/chart-history.ts";
import { memberConfig } from "../../testing/ensemble-config.ts";
import { LogWatch } from "../../testing/host/log-watch.ts";
import { SimEnsemble } from "../../testing/host/sim-ensemble.ts";
import { type Message, messageOf } from "./messages.ts";
import { Writer } from "./writer.ts";

export type Action =
  | { readonly do: "kill" | "start" | "pause" | "resume"; readonly server: number }
  | { readonly do: "cut" | "join"; readonly between: readonly [number, number] }
  /** Duration of every operation on the server's disk in ms; 0: normal speed. */
  | { readonly do: "slowDisk"; readonly server: number; readonly ms: number }
  | { readonly do: "writer"; readonly isOn: boolean }
  /** A command line for the shell. */
  | { readonly do: "type"; readonly line: string };

export interface LabOptions {
  readonly seed: number;
  readonly servers: number;
  /** Receives the lines of every server's trace. */
  readonly traced?: (server: number, line: string) => void;
}

/** Hosts of the two clients in the simulated network. */
export const SHELL = "shell";
export const WRITER = "writer";

/** One-way delay in ms: slow enough to watch messages, fast enough not to cause timeouts. */
const NETWORK = { minDelayMs: 4, maxDelayMs: 12 };
const DISK_MS = 2;
/** Time after which arrived messages are forgotten. */
const REMEMBERED_MS = 60_000;
const MAX_TXNS = 100;
const MAX_MESSAGES = 4000;

export class LabEnsemble extends SimEnsemble {
  readonly seed: number;
  readonly film = new ChartHistory();
  readonly messages: Message[] = [];
  readonly cuts = new Set<string>();
  readonly paused = new Set<number>();
  readonly slow = new Map<number, number>();
  readonly logs: readonly LogWatch[];
  readonly writer: Writer;
  /** The last txns that any server has logged, in order. */
  readonly #txns: Zxid[] = [];
  /** The registry holds it only weakly. */
  readonly #shellRuntime: ClientRuntime;
  readonly #release: () => void;
  /** Whether a client has received something to which the application has not reacted yet. */
  #told = false;

  constructor({ seed, servers, traced }: LabOptions) {
    super(seed, { ...NETWORK, observed: (sent) => this.#sent(messageOf(sent)) });
    this.seed = seed;
    for (let id = 1; id <= servers; id++) {
      this.add({
        config: memberConfig(id, servers, 0, CONFIG),
        diskDelayMs: () => this.slow.get(id) ?? DISK_MS,
        traced: (server, line) => {
          this.film.line(server, line);
          traced?.(server, line);
        },
      });
    }
    const hosts = this.servers.map((server) => server.name);
    const told = (): void => {
      this.#told = true;
    };
    this.#shellRuntime = this.clientRuntime({ host: () => SHELL, told });
    this.#release = registerRuntime(hosts, this.#shellRuntime);
    this.writer = new Writer(this, this.clientRuntime({ host: () => WRITER, told }));
    this.logs = this.servers.map((server) => new LogWatch(server, (zxid) => this.#logged(zxid)));
    for (const server of this.servers) server.start();
  }

  /** Performs an action now. Command lines are handled by the page. */
  act(action: Exclude<Action, { do: "type" }>): void {
    switch (action.do) {
      case "writer":
        this.writer.isOn = action.isOn;
        return;
      case "kill":
        this.server(action.server).crash(false);
        this.paused.delete(action.server);
        this.film.ended(action.server, this.clock.nowMs);
        return;
      case "start":
        if (!this.server(action.server).running) this.server(action.server).start();
        return;
      case "pause":
        this.server(action.server).pause();
        this.paused.add(action.server);
        return;
      case "resume":
        this.server(action.server).resume();
        this.paused.delete(action.server);
        return;
      case "slowDisk":
        if (action.ms === 0) {
          this.slow.delete(action.server);
        } else {
          this.slow.set(action.server, action.ms);
        }
        return;
      case "cut":
      case "join": {
        const [a, b] = action.between.map((id) => this.server(id).name) as [string, string];
        if (action.do === "join") {
          this.network.join(a, b);
        } else {
          this.network.cut(a, b);
          this.network.cut(b, a);
        }
        const cable = cableOf(action.between);
        if (action.do === "join") {
          this.cuts.delete(cable);
        } else {
          this.cuts.add(cable);
        }
      }
    }
  }

  /**
   * Advances time to the given moment, or until `enough` returns true. Applications react to each
   * message before the next event, so a run is the same at any pace.
   */
  async run(untilMs: number, enough: () => boolean = () => false): Promise<void> {
    await reactions();
    while (this.clock.next(untilMs)) {
      if (this.#told) {
        this.#told = false;
        await reactions();
      }
      for (const log of this.logs) log.noteCommits(this.#txns);
      if (enough()) return;
    }
  }

  /**
   * Whether something is in progress that should be shown slowly: an election, a synchronization,
   * or a write.
   */
  busy(): boolean {
    const { nowMs } = this.clock;
    if (this.messages.some((message) => !message.routine && message.arrivesMs > nowMs)) return true;
    return this.film.lastStepMs > nowMs - LINGER_MS;
  }

  /**
   * At most so many txns, in order. Up to a third are older ones that no server has committed, so
   * that their end is seen.
   */
  lastTxns(count: number): Zxid[] {
    const isOpen = (zxid: Zxid): boolean =>
      this.logs.every((log) => log.stateOf(zxid) !== "committed");
    const open = this.#txns.filter(isOpen).slice(-count / 3);
    const others = this.#txns.filter((zxid) => !open.includes(zxid)).slice(open.length - count);
    return [...open, ...others].sort((a, b) => a - b);
  }

  stop(): void {
    this.#release();
    for (const server of this.servers) if (server.running) server.crash(false);
  }

  #logged(zxid: Zxid): void {
    if (this.#txns.includes(zxid)) return;
    this.#txns.push(zxid);
    if (this.#txns.sort((a, b) => a - b).length > MAX_TXNS) this.#txns.shift();
  }

  #sent(message: Message | null): void {
    if (message === null) return;
    this.messages.push(message);
    if (this.messages.length <= MAX_MESSAGES) return;
    const oldestMs = this.clock.nowMs - REMEMBERED_MS;
    const kept = this.messages.findIndex(({ arrivesMs }) => arrivesMs >= oldestMs);
    this.messages.splice(0, Math.max(kept, MAX_MESSAGES / 2));
  }
}

/**
 * Upper limit for the number of promises through which an answer passes before the shell receives
 * it.
 */
const REACTION_ROUNDS = 30;
/** Time in ms after a chart's last step during which the page stays slow. */
const LINGER_MS = 15;

/**
 * Sessions and links time out within seconds, as with ZooKeeper's usual tick. A log file stays
 * short enough to read often.
 */
const CONFIG = "tickTime=1000\ninitLimit=10\nsyncLimit=5\nsnapCount=1000";

async function reactions(): Promise<void> {
  for (let round = 0; round < REACTION_ROUNDS; round++) await Promise.resolve();
}

/** Cuts or joins all cables of a server. */
export function allCables(ensemble: LabEnsemble, server: number, verb: "cut" | "join"): Action[] {
  return ensemble.servers
    .filter(({ id }) => id !== server)
    .map(({ id }) => ({ do: verb, between: [server, id] }));
}

/** Key of the link between two servers: "1-3", the smaller id first. */
export function cableOf([a, b]: readonly [number, number]): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}
