/**
 * The testbed for a "given" ensemble, one that somebody else has started (`npm run faults --
 * --connect`). Faults reach its servers only through the user's adapter (adapter.ts).
 *
 * The ensemble may be in use, so a run takes care: its clients stay below one new znode, which is
 * removed at the end, and no further fault begins once an action has failed.
 */
import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { ClusterOptions } from "../../harness/processes/cluster.ts";
import { Network } from "../../harness/processes/network/network.ts";
import { type Askable, digestsOf, Roles } from "../../harness/processes/roles.ts";
import { inSession } from "../../harness/processes/survey.ts";
import {
  type Heal,
  REAL_TIME,
  type Role,
  type Sandbox,
  type Testbed,
} from "../../harness/processes/testbed.ts";
import { until, within } from "../../harness/processes/until.ts";
import { exchange } from "../../harness/wire/tcp-client.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { askFourLetterWord } from "../../src/cli/four-letter-query.ts";
import { systemRuntime } from "../../src/client/system/system-runtime.ts";
import { messageOf } from "../../src/common/errors.ts";
import { lengthWithoutZeros } from "../../src/server/persistence/log/log-format.ts";
import { serverPath } from "../history/run-folder.ts";
import { type Action, type Adapter, type Address, faultEndedBy } from "./adapter.ts";

/** Time limits: for an action, for a stopped server to fall silent, and for the cleanup. */
const ACTION_WITHIN_MS = 120_000;
const SILENT_WITHIN_MS = 10_000;
const CLEAN_WITHIN_MS = 60_000;

/** What the command line says of the ensemble. */
export interface Given {
  readonly kind: "given";
  readonly addresses: readonly Address[];

  /** The chroot of the connect string; empty if it has none. */
  readonly chroot: string;
  readonly adapter: Adapter;

  /** The servers' data directories: one for each server, or none. */
  readonly dataDirs: readonly string[];

  /** The words of a command line that choose it. */
  readonly args: readonly string[];
}

type Options = Pick<ClusterOptions, "seed" | "directory" | "events"> & { say(text: string): void };

/** One server of the ensemble. Its state is what the run has asked for, and is not observed. */
class GivenServer implements Askable {
  readonly id: number;
  readonly address: string;
  running = true;
  heldDown = false;
  mayExitBecause: string | null = null;

  /** Resolves when all actions so far are over. Actions happen one after the other. */
  done: Promise<unknown> = Promise.resolve();
  #isPaused = false;
  readonly #at: Address;
  readonly #perform: (action: Action) => Promise<void>;

  constructor(at: Address, perform: (action: Action) => Promise<void>) {
    this.id = at.id;
    this.address = `${at.host.includes(":") ? `[${at.host}]` : at.host}:${at.port}`;
    this.#at = at;
    this.#perform = perform;
  }

  get healthy(): boolean {
    return this.running && !this.#isPaused;
  }

  act(action: Action): Promise<unknown> {
    this.done = this.done.then(() => this.#perform(action));
    return this.done;
  }

  start(): void {
    this.running = true;
    void this.act("start");
  }

  async kill(): Promise<void> {
    this.running = false;
    await this.act("stop");
  }

  stop(): Promise<void> {
    return this.kill();
  }

  pause(): void {
    this.#isPaused = true;
    void this.act("pause");
  }

  resume(): void {
    this.#isPaused = false;
    void this.act("resume");
  }

  ask(word: string): Promise<string> {
    return askFourLetterWord(this.#at.host, this.#at.port, word);
  }

  /** Whether it gives a session and reaches its leader. This needs no four-letter word. */
  serves(): Promise<boolean> {
    return inSession(this.address, (zk) => zk.sync("/")).then(
      () => true,
      () => false,
    );
  }
}

function unavailable(): never {
  throw new Error(
    "This fault works only on servers that the run started itself, not with --connect",
  );
}

export class GivenEnsemble implements Testbed, AsyncDisposable {
  readonly time = REAL_TIME;
  readonly timeoutClockMs = REAL_TIME.nowMs;
  readonly repairsItself = false;
  readonly servers: readonly GivenServer[];
  readonly ids: readonly number[];
  readonly addresses: string;
  readonly network: Network;
  readonly sandbox: Sandbox;

  /** For reports: the connect string, and the version if a server tells it. */
  name = "";

  /** Sentences about actions that have failed, and about a znode that is left behind. */
  readonly mishaps: string[] = [];

  readonly #halt = new AbortController();

  /**
   * Aborted when an action has failed, or a server has not come back. Another fault could then take
   * the ensemble's quorum.
   */
  readonly halted = this.#halt.signal;

  /** The faults that were tried and not ended yet, such as "stop 2". */
  readonly #faults = new Set<string>();

  /** Resolves when all actions that end a fault are over. */
  #cures: Promise<unknown> = Promise.resolve();

  readonly #given: Given;
  readonly #options: Options;
  readonly #roles: Roles<GivenServer>;

  /** The modification time of each log and snapshot before the run. */
  readonly #modifiedBefore: ReadonlyMap<string, number>;

  private constructor(given: Given, options: Options) {
    this.#given = given;
    this.#options = options;
    this.servers = given.addresses.map(
      (at) => new GivenServer(at, (action) => this.#perform(action, at)),
    );
    this.ids = this.servers.map(({ id }) => id);
    this.addresses = this.servers.map(({ address }) => address).join() + given.chroot;

    const ports = given.addresses.map(({ id, host, port }) => ({
      id,
      host,
      client: port,
      quorum: 0,
      election: 0,
      admin: 0,
    }));
    this.network = new Network(ports, options.seed);

    this.sandbox = { chroot: given.chroot, root: `/zoetrope-${randomUUID().slice(0, 8)}` };
    this.#modifiedBefore = new Map(
      given.dataDirs.flatMap(filesIn).map((file) => [file, statSync(file).mtimeMs]),
    );
    this.#roles = new Roles(this.servers, options.events.role);
  }

  /**
   * Checks that every server serves clients.
   * @throws UsageError if one does not
   */
  static async attach(given: Given, options: Options): Promise<GivenEnsemble> {
    const ensemble = new GivenEnsemble(given, options);
    const { servers, addresses } = ensemble;

    const serving = await Promise.all(servers.map((server) => server.serves()));
    const silent = servers.filter((_, at) => !serving[at]).map(({ address }) => address);
    if (silent.length > 0) {
      ensemble.#roles.stop();
      throw new UsageError(
        `No session can be opened at ${silent.join(", ")}. ` +
          "Each address must serve clients, without TLS or authentication.",
      );
    }

    const version = /version: ([^\s,-]+)/.exec(await servers[0]!.ask("srvr").catch(() => ""))?.[1];
    ensemble.name = `${addresses}${version ? ` (version ${version})` : ""}`;
    return ensemble;
  }

  get voters(): readonly GivenServer[] {
    return this.servers.filter((server) => this.role(server) !== "observing");
  }

  get quorum(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  get disks(): never {
    return unavailable();
  }

  readonly setMembers = unavailable;
  readonly memberLine = unavailable;
  readonly transfer = unavailable;
  readonly drift = unavailable;
  readonly clientRuntime = () => systemRuntime;
  readonly digests = digestsOf;

  /** Other clients may write at any time, so the servers need not come to one zxid. */
  readonly lastZxid = async () => null;

  role(server: GivenServer): Role {
    return this.#roles.of(server);
  }

  leader(timeoutMs?: number): Promise<GivenServer> {
    return this.#roles.leader(timeoutMs);
  }

  async serves(timeoutMs: number): Promise<void> {
    await Promise.all(
      this.servers.map((server) =>
        server.done.then(() =>
          until(`${server.address} to serve`, () => server.serves(), {
            timeoutMs,
            nowMs: this.timeoutClockMs,
          }),
        ),
      ),
    ).catch((error: unknown) => {
      this.#halt.abort();
      throw error;
    });
  }

  async isolate(server: GivenServer): Promise<Heal> {
    await server.act("isolate");
    return () => server.act("rejoin");
  }

  probe({ id }: GivenServer, _port: unknown, bytes: Buffer, forMs: number): Promise<unknown> {
    return exchange(this.network.clientLinks.find(({ to }) => to === id)!.port, [bytes], forMs);
  }

  /**
   * Copies the logs that were written during the run. Of a snapshot only the name is needed: it
   * explains a gap.
   */
  copyLogs(): void {
    const isModified = (file: string) => statSync(file).mtimeMs !== this.#modifiedBefore.get(file);

    for (const [index, dataDir] of this.#given.dataDirs.entries()) {
      const folder = serverPath(this.#options.directory, index + 1);
      mkdirSync(folder, { recursive: true });
      for (const file of filesIn(dataDir).filter(isModified)) {
        const bytes = basename(file).startsWith("log.") ? readFileSync(file) : Buffer.alloc(0);
        writeFileSync(join(folder, basename(file)), bytes.subarray(0, lengthWithoutZeros(bytes)));
      }
    }
  }

  /** Waits for the last actions, and removes the run's znode. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#roles.stop();
    await Promise.all([this.network.close(), ...this.servers.map(({ done }) => done)]);

    const { chroot, root } = this.sandbox;
    const isGone = () =>
      inSession(
        this.addresses,
        async (zk) => {
          await zk.sync(root);
          if (await zk.exists(root)) await zk.deleteAll(root);
          return true;
        },
        CLEAN_WITHIN_MS,
      ).catch(() => false);

    await until("the run's znode to be removed", isGone, {
      timeoutMs: CLEAN_WITHIN_MS,
      everyMs: 1000,
    }).catch(() =>
      this.#failed(
        "The run's znode could not be removed. " +
          `In a ZooKeeper shell, type: deleteall ${chroot}${root}`,
      ),
    );
  }

  #failed(sentence: string): void {
    this.#halt.abort();
    this.mishaps.push(sentence);
    this.#options.say(sentence);
  }

  /**
   * A fault begins only after earlier faults have been ended, and not at all after a failure. Only
   * a fault that was tried is ended.
   */
  async #perform(action: Action, at: Address): Promise<void> {
    const fault = faultEndedBy(action);
    if (fault === undefined) {
      await this.#cures;
      if (this.halted.aborted) return;
      this.#faults.add(`${action} ${at.id}`);
      await this.#attempt(action, at);
    } else if (this.#faults.delete(`${fault} ${at.id}`)) {
      this.#cures = Promise.all([this.#cures, this.#attempt(action, at)]);
      await this.#cures;
    }
  }

  /** Calls the adapter, and checks its effect. A failure becomes a mishap, and halts all faults. */
  async #attempt(action: Action, at: Address): Promise<void> {
    const server = this.servers[at.id - 1]!;
    const call = async () =>
      within(
        ACTION_WITHIN_MS,
        "the action to finish",
        Promise.resolve(this.#given.adapter[action]!(at)),
      );
    const isSilent = async () => (await server.ask("srvr").catch(() => "")) === "";

    try {
      // A Ctrl-C also ends the programs that a module has started, so the end of a fault is tried
      // twice.
      await (faultEndedBy(action) ? call().catch(call) : call());
      if (action === "stop" || action === "pause") {
        await until("the server to stop responding", isSilent, { timeoutMs: SILENT_WITHIN_MS });
      }

      if (action === "start") this.#options.events.started(server);
      if (action === "stop") {
        this.#roles.forget(server);
        this.#options.events.ended(server, "by the adapter", true);
      }
    } catch (error) {
      this.#failed(
        `"${action}" of server ${at.id} (${server.address}) failed: ${messageOf(error)}`,
      );
    }
  }
}

/** The paths of the logs and snapshots in a directory, at any depth. */
export function filesIn(dataDir: string): string[] {
  const names = readdirSync(dataDir, { recursive: true, encoding: "utf8" });
  return names
    .filter((name) => /^(log|snapshot)\.[0-9a-f]+/.test(basename(name)))
    .map((name) => join(dataDir, name));
}
