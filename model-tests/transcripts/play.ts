/**
 * Reads, executes and writes transcripts (the .txt files of this folder). A transcript consists of
 * blocks with prose, commands and, below a line of dashes, the events that the commands caused in a
 * simulated ensemble. It is both a test (the events must be the same again) and documentation
 * (readers who know the Zab paper can follow it).
 *
 * Configuration, before the first `start` (see `ScenarioOptions`):
 * - `servers N`, `observers N`, `listed N`, `config KEY=VALUE`
 *
 * Servers and network:
 * - `start [ID…]`, `restart ID`: start servers (by default all)
 * - `crash ID`, `power-loss ID`: kill -9; with `power-loss`, unsynced data is lost
 * - `pause ID`, `resume ID`, `stop ID`: SIGSTOP, SIGCONT, SIGTERM
 * - `wipe ID`: empty the disk of a stopped server
 * - `lead ID`: tell the leader to make this server the leader
 * - `cut A B`, `heal`: block the traffic from A to B (`s1`, `c1`); unblock all traffic
 * - `reset A B`: break the connections between A and B
 *
 * Clients (with a trailing `&`, a command does not wait for its answer):
 * - `cN connect ID…`: create a client of these servers
 * - `cN OP PATH [DATA]`: create, ephemeral, sequential, set, get, ls, delete, sync, watch
 * - `cN add ID`, `cN remove ID`: a reconfig that adds a voter or removes a server
 * - `cN close`, `cN vanish`: close the session; disappear without closing it
 *
 * Time and recording:
 * - `run MS`, `until serving ID…`: advance virtual time
 * - `quiet`: discard what was recorded so far
 * - `trees`: record the zxid and digest of every running server
 */

import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { formatZxid, type ServerId } from "../../spec/vocabulary.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { Recorder } from "./recorder.ts";

const SERVING_WITHIN_MS = 60_000;
const ANSWER_WITHIN_MS = 60_000;
const SESSION_TIMEOUT_MS = 4000;

/** Executes the blocks' commands, and returns the blocks with the events that were recorded. */
export async function play(blocks: readonly Block[]): Promise<Block[]> {
  const player = new Player();
  const played: Block[] = [];
  for (const block of blocks) {
    for (const command of block.commands) await player.command(command);
    played.push({ ...block, recorded: player.take() });
  }
  return played;
}

/** Executes one command at a time. */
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
    if (/^c\d+$/.test(name)) return this.#client(name, args, { waits });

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
        return this.#one(args).crash({ losesPower: name === "power-loss" });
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

  /** Created at its first use, when the commands that configure it have been read. */
  get ensemble(): ScenarioEnsemble {
    this.#ensemble ??= new ScenarioEnsemble({
      seed: 1,
      servers: this.#servers,
      observers: this.#observers,
      listed: this.#listed ?? this.#servers + this.#observers,
      tickTimeMs: 500,
      // The transcripts show Zab as Apache ZooKeeper speaks it. Heartbeats and the session
      // secret would draw delays from the same seed.
      config: [
        "preAllocSize=64",
        "zoetrope.suspectAfter=0",
        "zoetrope.apacheSessionPasswords=true",
        ...this.#config,
      ].join("\n"),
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
    const allServe = await this.ensemble.untilOrTimeout(serving, SERVING_WITHIN_MS);
    if (!allServe) this.#recorder.line("not everybody serves");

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

  async #client(
    name: string,
    args: readonly string[],
    { waits }: { waits: boolean },
  ): Promise<void> {
    const [op, path = "/", ...data] = args;
    if (op === "connect") {
      const servers = args.slice(1).map((id) => `s${id}:2181`);
      const zk = this.ensemble.client({
        name,
        timeoutMs: SESSION_TIMEOUT_MS,
        servers: servers.join(","),
      });
      this.#clients.set(name, zk);
      return this.#recordAnswer(`${name} connect`, zk.connected(), { waits });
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

    const answer = this.#call(name, zk, { op, path, bytes: Buffer.from(data.join(" ")) });
    return this.#recordAnswer([name, ...args].join(" "), answer, { waits });
  }

  /** Makes a client's call. The promise's value is the text that the transcript shows for it. */
  #call(
    name: string,
    zk: ZooKeeper,
    { op, path, bytes }: { op: string | undefined; path: string; bytes: Buffer },
  ): Promise<unknown> {
    switch (op) {
      case "create":
        return zk.create(path, bytes);
      case "ephemeral":
        return zk.create(path, bytes, { ephemeral: true });
      case "sequential":
        return zk.create(path, bytes, { sequential: true });
      case "set":
        return zk.setData(path, bytes).then((stat) => `version ${stat.version}`);
      case "get":
        return zk.getData(path).then(({ data }) => String(data));
      case "ls":
        return zk.getChildren(path).then((children) => [...children].sort().join(" "));
      case "delete":
        return zk.delete(path);
      case "sync":
        return zk.sync(path);
      case "close":
        return zk.close();

      // For these two, the argument is a server's id.
      case "add":
        return zk.reconfig({ joining: [`server.${path}=s${path}:2888:3888;2181`] }).then(() => "");
      case "remove":
        return zk.reconfig({ leaving: [path] }).then(() => "");

      case "watch":
        return zk
          .exists(path, (event) => this.#recorder.line(`${name} sees ${event.type} ${event.path}`))
          .then(() => "");
      default:
        throw new Error(`A client cannot ${op}.`);
    }
  }

  /** Records a call's answer or error when it arrives. With `waits`, time advances until then. */
  async #recordAnswer(
    what: string,
    promise: Promise<unknown>,
    { waits }: { waits: boolean },
  ): Promise<void> {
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

/** A paragraph of a transcript. */
export interface Block {
  /** Comment lines, including their `#`. */
  readonly prose: readonly string[];
  readonly commands: readonly string[];
  /** null if nothing was recorded yet. */
  readonly recorded: readonly string[] | null;
}

/** The line between a block's commands and its recorded events. */
const RULE = "----";

/** Splits a transcript's text into its blocks, at blank lines. */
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

/** The inverse of `parseTranscript`. */
export function formatTranscript(blocks: readonly Block[]): string {
  const parts = blocks.map(({ prose, commands, recorded }) => {
    const lines = [...prose, ...commands];
    if (recorded !== null && commands.length > 0) lines.push(RULE, ...recorded);
    return lines.join("\n");
  });
  return `${parts.join("\n\n")}\n`;
}
