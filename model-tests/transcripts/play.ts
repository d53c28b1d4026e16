/**
 * Executes a transcript's commands in a simulated ensemble.
 *
 * | command | meaning |
 * | --- | --- |
 * | `servers N`, `observers N`, `listed N`, `config KEY=VALUE` | configuration, before the first `start`; see `ScenarioOptions` |
 * | `start [ID…]`, `restart ID` | start servers (by default all) |
 * | `crash ID`, `power-loss ID` | kill -9; with `power-loss`, unsynced data is lost |
 * | `pause ID`, `resume ID`, `wipe ID` | SIGSTOP, SIGCONT, empty the disk of a stopped server |
 * | `cut A B`, `heal`, `reset A B` | block traffic from A to B (`s1`, `c1`); break their connections |
 * | `lead ID`, `stop ID` | tell the leader to make this server the leader; SIGTERM |
 * | `run MS`, `until serving ID…` | advance virtual time |
 * | `quiet` | discard what was recorded so far |
 * | `cN connect ID…` | a client of these servers |
 * | `cN OP PATH [DATA]` | create, ephemeral, sequential, set, get, ls, delete, sync, watch; with a trailing `&` without
 * waiting |
 * | `cN add ID`, `cN remove ID` | a reconfig that adds a voter or removes a server |
 * | `cN vanish` | the client disappears without closing its session |
 * | `trees` | zxid and digest of every running server |
 */

import { formatZxid, type ServerId } from "../../spec/vocabulary.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { ScenarioEnsemble } from "../scenarios/scenario-ensemble.ts";
import { Recorder } from "./recorder.ts";

const SERVING_WITHIN_MS = 60_000;
const ANSWER_WITHIN_MS = 60_000;
const SESSION_TIMEOUT_MS = 4000;

export async function play(blocks: readonly Block[]): Promise<Block[]> {
  const player = new Player();
  const played: Block[] = [];
  for (const block of blocks) {
    for (const command of block.commands) await player.command(command);
    played.push({ ...block, recorded: player.take() });
  }
  return played;
}

class Player {
  readonly #recorder = new Recorder();
  readonly #config: string[] = [];
  readonly #clients = new Map<string, ZooKeeper>();
  #servers = 3;
  #observers = 0;
  #listed: number | null = null;
  #ensemble: ScenarioEnsemble | null = null;

  take(): string[] {
    return this.#recorder.take();
  }

  async command(line: string): Promise<void> {
    const waits = !line.endsWith("&");
    const [name, ...args] = line.replace(/\s*&$/, "").split(/\s+/) as [string, ...string[]];
    if (/^c\d+$/.test(name)) return this.#client(name, args, waits);
    switch (name) {
      case "servers":
        this.#servers = Number(args[0]);
        return;
      case "observers":
        this.#observers = Number(args[0]);
        return;
      case "listed":
        this.#listed = Number(args[0]);
        return;
      case "config":
        this.#config.push(args[0] ?? "");
        return;
      case "start":
        for (const server of this.#those(args)) server.start();
        return;
      case "restart":
        return this.#one(args).start();
      case "crash":
      case "power-loss":
        return this.#one(args).crash(name === "power-loss");
      case "lead":
        return this.ensemble
          .leader()
          ?.input({ type: "TRANSFER_ORDERED", successor: Number(args[0]) as ServerId });
      case "stop":
        return this.#one(args).input({ type: "STOP" });
      case "pause":
        return this.#one(args).pause();
      case "resume":
        return this.#one(args).resume();
      case "wipe":
        return wipe(this.#one(args));
      case "cut":
        return this.ensemble.network.cut(args[0] ?? "", args[1] ?? "");
      case "heal":
        return this.ensemble.network.heal();
      case "reset":
        return this.ensemble.network.reset(args[0] ?? "", args[1] ?? "");
      case "run":
        return this.ensemble.run(Number(args[0]));
      case "until":
        return this.#untilServing(this.#those(args.slice(1)));
      case "quiet":
        this.#recorder.take();
        return;
      case "trees":
        return this.#trees();
      default:
        throw new Error(`There is no command ${name}.`);
    }
  }

  get ensemble(): ScenarioEnsemble {
    this.#ensemble ??= new ScenarioEnsemble({
      seed: 1,
      servers: this.#servers,
      observers: this.#observers,
      listed: this.#listed ?? this.#servers + this.#observers,
      tickTimeMs: 500,
      // The transcripts show Zab as Apache ZooKeeper speaks it. Heartbeats would draw delays from
      // the same seed.
      config: ["preAllocSize=64", "zoetrope.suspectAfter=0", ...this.#config].join("\n"),
      network: { minDelayMs: 1, maxDelayMs: 1 },
      disk: { minDelayMs: 1, maxDelayMs: 1 },
      observed: this.#recorder.observed,
    });
    return this.#ensemble;
  }

  #one(args: readonly string[]): SimServer {
    return this.ensemble.server(Number(args[0]));
  }

  #those(args: readonly string[]): readonly SimServer[] {
    return args.length === 0
      ? this.ensemble.servers
      : args.map((id) => this.ensemble.server(Number(id)));
  }

  async #untilServing(servers: readonly SimServer[]): Promise<void> {
    const serving = (): boolean =>
      servers.every(({ server }) => server !== null && server.view.mode() !== null);
    if (!(await this.ensemble.untilOrTimeout(serving, SERVING_WITHIN_MS))) {
      this.#recorder.line("not everybody serves");
    }
    // Allows time for the effects of the last synchronization packets.
    await this.ensemble.run(20);
  }

  #trees(): void {
    for (const { id, server } of this.ensemble.servers) {
      if (server === null) continue;
      const { database } = server;
      const { hi, lo } = database.digest ?? { hi: 0, lo: 0 };
      const hex = (part: number): string => part.toString(16).padStart(8, "0");
      this.#recorder.line(
        `${id} at ${formatZxid(database.lastProcessedZxid)} digest ${hex(hi)}${hex(lo)}`,
      );
    }
  }

  async #client(name: string, args: readonly string[], waits: boolean): Promise<void> {
    const [op, path = "/", ...data] = args;
    if (op === "connect") {
      const servers = args.slice(1).map((id) => `s${id}:2181`);
      const zk = this.ensemble.client({
        name,
        timeoutMs: SESSION_TIMEOUT_MS,
        servers: servers.join(","),
      });
      this.#clients.set(name, zk);
      return this.#told(`${name} connect`, zk.connected(), waits);
    }
    const zk = this.#clients.get(name);
    if (zk === undefined) throw new Error(`${name} has not connected.`);
    if (op === "vanish") {
      // Blocks all traffic of the client for good.
      for (const server of this.ensemble.servers) {
        this.ensemble.network.cut(name, server.name);
        this.ensemble.network.cut(server.name, name);
      }
      return;
    }
    const bytes = Buffer.from(data.join(" "));
    const what = [name, ...args].join(" ");
    switch (op) {
      case "create":
        return this.#told(what, zk.create(path, bytes), waits);
      case "ephemeral":
        return this.#told(what, zk.create(path, bytes, { ephemeral: true }), waits);
      case "sequential":
        return this.#told(what, zk.create(path, bytes, { sequential: true }), waits);
      case "set":
        return this.#told(
          what,
          zk.setData(path, bytes).then((stat) => `version ${stat.version}`),
          waits,
        );
      case "get":
        return this.#told(
          what,
          zk.getData(path).then(({ data }) => String(data)),
          waits,
        );
      case "ls":
        return this.#told(
          what,
          zk.getChildren(path).then((children) => [...children].sort().join(" ")),
          waits,
        );
      case "delete":
        return this.#told(what, zk.delete(path), waits);
      case "sync":
        return this.#told(what, zk.sync(path), waits);
      case "add":
      case "remove": {
        const change =
          op === "add"
            ? { joining: [`server.${path}=s${path}:2888:3888;2181`] }
            : { leaving: [path] };
        return this.#told(
          what,
          zk.reconfig(change).then(() => ""),
          waits,
        );
      }
      case "close":
        return this.#told(what, zk.close(), waits);
      case "watch":
        return this.#told(
          what,
          zk
            .exists(path, (event) =>
              this.#recorder.line(`${name} sees ${event.type} ${event.path}`),
            )
            .then(() => ""),
          waits,
        );
      default:
        throw new Error(`A client cannot ${op}.`);
    }
  }

  async #told(what: string, promise: Promise<unknown>, waits: boolean): Promise<void> {
    const outcome = promise.then(
      (value) =>
        this.#recorder.line(
          `${what}: ${value === undefined || value === "" ? "ok" : String(value)}`,
        ),
      (error: Error) => this.#recorder.line(`${what}: ${error.name}`),
    );
    if (!waits) return;
    await this.ensemble.get(outcome, ANSWER_WITHIN_MS);
    await this.ensemble.run(20);
  }
}

function wipe(server: SimServer): void {
  for (const area of ["log", "snap"] as const) {
    for (const file of [...server.disk.files(area).keys()]) server.disk.remove(area, file);
  }
}

// Scenario transcripts: prose, commands and, below a line of dashes, the recorded events. A
// transcript is both a test (the events must be the same again) and documentation (readers who know
// the Zab paper can follow it).

export interface Block {
  /** Comment lines, including their `#`. */
  readonly prose: readonly string[];
  readonly commands: readonly string[];
  /** null if nothing was recorded yet. */
  readonly recorded: readonly string[] | null;
}

const RULE = "----";

export function parseTranscript(text: string): Block[] {
  return text
    .split(/\n{2,}/)
    .map((part) => part.split("\n").filter((line) => line.trim() !== ""))
    .filter((lines) => lines.length > 0)
    .map((lines) => {
      const rule = lines.indexOf(RULE);
      const above = rule < 0 ? lines : lines.slice(0, rule);
      return {
        prose: above.filter((line) => line.startsWith("#")),
        commands: above.filter((line) => !line.startsWith("#")),
        recorded: rule < 0 ? null : lines.slice(rule + 1),
      };
    });
}

export function formatTranscript(blocks: readonly Block[]): string {
  const parts = blocks.map(({ prose, commands, recorded }) => {
    const lines = [...prose, ...commands];
    if (recorded !== null && commands.length > 0) lines.push(RULE, ...recorded);
    return lines.join("\n");
  });
  return `${parts.join("\n\n")}\n`;
}
