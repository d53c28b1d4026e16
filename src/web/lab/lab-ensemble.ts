/**
 * The ensemble of the lab, a page on which the reader experiments with faults: production servers,
 * with network, disks and clock in memory. It also records what the page draws: messages, logs and
 * the states of the charts. Everything that happens follows from the seed and the actions, so a
 * scenario can be written as a short text.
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

/** What the reader can do. A "cable" is the network between two servers, in both directions. */
export type Action =
  | { readonly do: "kill" | "start" | "pause" | "resume"; readonly server: number }
  | { readonly do: "cut" | "join"; readonly between: readonly [number, number] }
  /** Duration of every operation on the server's disk in ms; 0: normal speed. */
  | { readonly do: "slowDisk"; readonly server: number; readonly ms: number }
  /** Switches the client that writes twice a second on or off. */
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

/** When there are too many messages, at least those that arrived this long ago are dropped. */
const MESSAGE_RETENTION_MS = 60_000;
const MAX_MESSAGES = 4000;
const MAX_TXNS = 100;

/** An upper limit for the number of promises between an answer and the shell that receives it. */
const MAX_PROMISE_CHAIN = 30;

/** How long the ensemble counts as busy after the last transition of a chart. */
const BUSY_AFTER_STEP_MS = 15;

/**
 * Sessions and links time out within seconds, as with ZooKeeper's usual tick. A log file stays
 * short enough to read often.
 */
const CONFIG = "tickTime=1000\ninitLimit=10\nsyncLimit=5\nsnapCount=1000";

/** Simulated servers, which start at once. Time passes only in `run`. */
export class LabEnsemble extends SimEnsemble {
  readonly seed: number;
  readonly writer: Writer;

  /** The transitions of all servers' charts. */
  readonly chartHistory = new ChartHistory();

  /** The latest messages, in the order in which they were sent. */
  readonly messages: Message[] = [];

  /** The state of the txns in each server's log, in the order of the servers. */
  readonly logs: readonly LogWatch[];

  /** The current faults: cut cables (see `cableOf`), paused servers, and ms per disk operation. */
  readonly cutCables = new Set<string>();
  readonly paused = new Set<number>();
  readonly slowDisks = new Map<number, number>();

  /** The last txns that any server has logged, in order. */
  readonly #txns: Zxid[] = [];

  /** The shell finds its runtime in a registry, which holds it only weakly. */
  readonly #shellRuntime: ClientRuntime;
  readonly #unregisterRuntime: () => void;

  /** Whether a client has received something to which the application has not reacted yet. */
  #hasClientInput = false;

  constructor({ seed, servers, traced }: LabOptions) {
    super(seed, { ...NETWORK, observed: (sent) => this.#recordMessage(messageOf(sent)) });
    this.seed = seed;

    for (let id = 1; id <= servers; id++) {
      this.add({
        config: memberConfig(id, servers, 0, CONFIG),
        diskDelayMs: () => this.slowDisks.get(id) ?? DISK_MS,
        traced: (server, line) => {
          this.chartHistory.line(server, line);
          traced?.(server, line);
        },
      });
    }

    const hosts = this.servers.map((server) => server.name);
    const onClientInput = (): void => {
      this.#hasClientInput = true;
    };
    this.#shellRuntime = this.clientRuntime({ host: () => SHELL, onClientInput });
    this.#unregisterRuntime = registerRuntime(hosts, this.#shellRuntime);
    this.writer = new Writer(this, this.clientRuntime({ host: () => WRITER, onClientInput }));

    this.logs = this.servers.map((server) => new LogWatch(server, (zxid) => this.#recordTxn(zxid)));
    for (const server of this.servers) server.start();
  }

  /** Performs an action now. Command lines are handled by the page. */
  act(action: Exclude<Action, { do: "type" }>): void {
    switch (action.do) {
      case "writer":
        this.writer.isOn = action.isOn;
        return;

      case "kill":
        this.server(action.server).crash({ losesPower: false });
        this.paused.delete(action.server);
        this.chartHistory.ended(action.server, this.clock.nowMs);
        this.#markLost(this.messages);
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
          this.slowDisks.delete(action.server);
        } else {
          this.slowDisks.set(action.server, action.ms);
        }
        return;

      case "cut": {
        const [one, other] = this.#hostsOf(action.between);
        this.network.cut(one, other);
        this.network.cut(other, one);
        this.cutCables.add(cableOf(action.between));
        this.#markLost(this.messages);
        return;
      }

      case "join":
        this.network.join(...this.#hostsOf(action.between));
        this.cutCables.delete(cableOf(action.between));
        return;
    }
  }

  /**
   * Advances time to the given moment, or until `shouldStop` returns true. Applications react to
   * each message before the next event, so a run is the same at any pace.
   */
  async run(untilMs: number, shouldStop: () => boolean = () => false): Promise<void> {
    await letPromisesSettle();

    while (this.clock.next(untilMs)) {
      if (this.#hasClientInput) {
        this.#hasClientInput = false;
        await letPromisesSettle();
      }

      for (const log of this.logs) log.updateCommits(this.#txns);
      if (shouldStop()) return;
    }
  }

  /**
   * Whether something is in progress that should be shown slowly: an election, a synchronization,
   * or a write.
   */
  isBusy(): boolean {
    const { nowMs } = this.clock;
    if (this.messages.some((message) => !message.isRoutine && message.arrivesMs > nowMs))
      return true;
    return this.chartHistory.lastStepMs > nowMs - BUSY_AFTER_STEP_MS;
  }

  /**
   * The last `count` txns, in order. Up to a third of them may be older txns that no server has
   * committed, so that the reader sees what becomes of those.
   */
  lastTxns(count: number): Zxid[] {
    const isUncommitted = (zxid: Zxid): boolean =>
      this.logs.every((log) => log.stateOf(zxid) !== "committed");

    const uncommitted = this.#txns.filter(isUncommitted).slice(-count / 3);
    const others = this.#txns
      .filter((zxid) => !uncommitted.includes(zxid))
      .slice(uncommitted.length - count);
    return [...uncommitted, ...others].sort((a, b) => a - b);
  }

  /** The hosts of the servers on which this client has a connection. */
  hostsServing(client: string): string[] {
    return this.servers
      .filter(({ server, peers }) =>
        [...(server?.view.connections() ?? [])].some(
          ({ remote }) => peers.get(remote.port) === client,
        ),
      )
      .map(({ name }) => name);
  }

  /** Ends all servers. The ensemble cannot be used afterwards. */
  stop(): void {
    this.#unregisterRuntime();
    for (const server of this.servers) {
      if (server.running) server.crash({ losesPower: false });
    }
  }

  #hostsOf([one, other]: readonly [number, number]): [string, string] {
    return [this.server(one).name, this.server(other).name];
  }

  #recordTxn(zxid: Zxid): void {
    if (this.#txns.includes(zxid)) return;

    this.#txns.push(zxid);
    this.#txns.sort((a, b) => a - b);
    if (this.#txns.length > MAX_TXNS) this.#txns.shift();
  }

  /** Marks those of the messages that are under way and cannot arrive. */
  #markLost(messages: readonly Message[]): void {
    const serverOn = (host: string) => this.servers.find(({ name }) => name === host);

    for (const message of messages.filter(({ arrivesMs }) => arrivesMs > this.clock.nowMs)) {
      const from = serverOn(message.from);
      const to = serverOn(message.to);
      const isCut = from && to && this.cutCables.has(cableOf([from.id, to.id]));
      if (isCut || to?.running === false) message.isLost = true;
    }
  }

  #recordMessage(message: Message | null): void {
    if (message === null) return;

    this.messages.push(message);
    this.#markLost([message]);
    if (this.messages.length <= MAX_MESSAGES) return;

    // At least half are dropped, so that this is rarely needed.
    const oldestMs = this.clock.nowMs - MESSAGE_RETENTION_MS;
    const firstRecent = this.messages.findIndex(({ arrivesMs }) => arrivesMs >= oldestMs);
    this.messages.splice(0, Math.max(firstRecent, MAX_MESSAGES / 2));
  }
}

/** Lets the code that awaits a client's answers run, without waiting for any real time. */
async function letPromisesSettle(): Promise<void> {
  for (let round = 0; round < MAX_PROMISE_CHAIN; round++) await Promise.resolve();
}

/** The actions that cut or join all cables of a server. */
export function allCables(ensemble: LabEnsemble, server: number, verb: "cut" | "join"): Action[] {
  return ensemble.servers
    .filter(({ id }) => id !== server)
    .map(({ id }) => ({ do: verb, between: [server, id] }));
}

/** The key of the cable between two servers: "1-3", the smaller id first. */
export function cableOf([a, b]: readonly [number, number]): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}
