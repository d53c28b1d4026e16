/**
 * A site of production's servers on simulated disks and in virtual time, with our real commands.
 */

import { directoryOfRunningServer, directoryOn } from "../../harness/in-memory/data-directories.ts";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { Zxid } from "../../spec/vocabulary.ts";
import { Backup } from "../../src/cli/backup/backup.ts";
import { cutHistory } from "../../src/cli/backup/cut.ts";
import { runJob } from "../../src/cli/backup/disk-calls.ts";
import { forgetVoters, revokeVote } from "../../src/cli/backup/membership.ts";
import { Refusal } from "../../src/cli/backup/refusal.ts";
import { writeNewDirectory } from "../../src/cli/backup/restore.ts";
import { examine, planSalvage, replaceHistory } from "../../src/cli/backup/salvage.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import type { Environment } from "../../src/common/io/environment.ts";
import { parseConfig, type ServerConfig, withMyId } from "../../src/server/config/config.ts";
import { storageConfig } from "../../src/server/config/storage-config.ts";
import { firstZxidAfter } from "../../src/server/persistence/new-history.ts";
import { removeOldFiles } from "../../src/server/persistence/purge.ts";
import { asidePrefix } from "../../src/server/persistence/set-aside.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../src/testing/host/fake-disk.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import {
  type Answer,
  type Commands,
  type CopiedFile,
  type FileName,
  HOSTS,
  type Host,
  type Members,
  type SessionOptions,
  type Site,
} from "./site.ts";

const AREAS = ["snap", "log"] as const;

/** @param settings lines of zoo.cfg */
export function simulatedSite(seed: number, settings: readonly string[]): Site {
  const ensemble = new ScenarioEnsemble({ seed, servers: HOSTS });

  return {
    hosts: ensemble.servers.map((server) => new SimulatedHost(ensemble, server, settings)),
    commands: commandsOf(ensemble),
    patienceMs: 15_000,
    isSimulated: true,
    sleep: (ms) => ensemble.run(ms),
    wait: (call) => ensemble.get(call),
    [Symbol.asyncDispose]: async () => {},
  };
}

class SimulatedHost implements Host {
  readonly id: number;
  readonly server: SimServer;
  config: ServerConfig;
  readonly #ensemble: ScenarioEnsemble;
  readonly #settings: readonly string[];

  constructor(ensemble: ScenarioEnsemble, server: SimServer, settings: readonly string[]) {
    this.id = server.id;
    this.server = server;
    this.#ensemble = ensemble;
    this.#settings = settings;
    this.config = this.#configOf({ voters: [], observers: [] });
  }

  get isRunning(): boolean {
    return this.server.running;
  }

  get output(): string {
    const lines = this.server.logMessages.map(
      ({ message, data }) => `${message}${data?.["code"] ? ` code=${data["code"]}` : ""}`,
    );
    return lines.join("\n");
  }

  start(members: Members): void {
    this.config = this.#configOf(members);
    this.server.configure(this.config);
    this.server.logMessages.length = 0;
    this.server.start();
  }

  async stop(how: "SIGTERM" | "SIGKILL"): Promise<void> {
    if (how === "SIGTERM") {
      this.server.input({ type: "STOP" });
      await this.#ensemble.untilOrTimeout(() => !this.isRunning, 2000);
    }
    this.server.crash({ losesPower: false });

    // A file that is copied from now on must be younger than anything that the server has written.
    await this.#ensemble.run(5);
  }

  async serves(): Promise<boolean> {
    return this.#ensemble.serving().includes(this.server);
  }

  connect(options: SessionOptions): ZooKeeper {
    return this.#ensemble.client({ servers: `${this.server.name}:2181`, ...options });
  }

  files(): FileName[] {
    return namesOn(this.server.disk);
  }

  read({ area, name }: FileName): Buffer | null {
    const bytes = this.server.disk.files(area).get(name);
    return bytes === undefined ? null : Buffer.from(bytes);
  }

  remove({ area, name }: FileName): void {
    this.server.disk.remove(area, name);
  }

  put({ area, name, bytes }: CopiedFile): void {
    this.server.disk.put(area, name, bytes, this.#ensemble.clock.wallMs);
  }

  initialize(): void {
    this.server.disk.put("data", "initialize", Buffer.alloc(0));
  }

  overwrite({ area, name, bytes }: CopiedFile): void {
    this.server.disk.put(area, name, bytes);
  }

  link(): void {}

  #configOf({ voters, observers, myid = this.id }: Members): ServerConfig {
    const addressOf = (id: number) => `s${id === myid ? this.id : id}:2888:3888`;
    const lines = [
      "dataDir=/data",
      "clientPort=2181",
      `standaloneEnabled=${voters.length === 0}`,
      ...this.#settings,
      ...voters.map((id) => `server.${id}=${addressOf(id)}`),
      ...observers.map((id) => `server.${id}=${addressOf(id)}:observer`),
    ];
    return withMyId(parseConfig(lines.join("\n"), "zoo.cfg"), String(myid)).config;
  }
}

function namesOn(disk: FakeDisk): FileName[] {
  return AREAS.flatMap((area) => [...disk.files(area).keys()].map((name) => ({ area, name })));
}

function emptyDisk(): FakeDisk {
  return new FakeDisk({ random: LOSES_UNSYNCED });
}

/** The commands without their command lines, locks and file permissions, which need real files. */
function commandsOf({ clock, random }: ScenarioEnsemble): Commands {
  const environment: Environment = {
    monotonicMs: () => 0,
    wallMs: () => clock.wallMs,
    random: random.next,
  };
  const diskOf = (host: Host): FakeDisk => (host as SimulatedHost).server.disk;
  const open = (host: Host) => directoryOn(diskOf(host));

  return {
    type: (host, commandLine) =>
      answerOf(async () => {
        const directory = open(host);
        const [, after] = /^zoetrope cut --after (\w+) zoo\.cfg$/.exec(commandLine) ?? [];

        if (after !== undefined) {
          const aside = directoryOn(emptyDisk());
          await cutHistory({ directory, after: Number(after) as Zxid, aside, environment });
        } else if (commandLine === "zoetrope rejoin zoo.cfg") {
          await revokeVote(directory);
        } else if (commandLine === "zoetrope force-new-ensemble zoo.cfg") {
          await forgetVoters(directory);
        } else {
          throw new Error(`The simulation does not know the command: ${commandLine}`);
        }
      }),

    purge: (host) =>
      answerOf(async () => {
        // The server may be running, so the command works on a copy, whose result is taken over.
        const copy = diskOf(host).clone(LOSES_UNSYNCED);
        await runJob(removeOldFiles(directoryOn(copy).disk, 3, () => {}));
        for (const file of host.files()) {
          if (!copy.files(file.area).has(file.name)) host.remove(file);
        }
      }),

    async backup(host) {
      const disk = emptyDisk();
      await new Backup({
        source: directoryOfRunningServer(diskOf(host)),
        target: directoryOn(disk),
        aside: () => directoryOn(emptyDisk()),
        logger: () => {},
      }).pass();
      return namesOn(disk).map((file) => ({
        ...file,
        bytes: disk.files(file.area).get(file.name)!,
      }));
    },

    restore: (host, backup, options) =>
      answerOf(async () => {
        const disk = emptyDisk();
        for (const { area, name, bytes } of backup) disk.put(area, name, bytes, clock.wallMs);

        const source = directoryOn(disk);
        await writeNewDirectory({
          database: (await source.treeAt(null)).database,
          subtree: "/",
          zxid: firstZxidAfter(await source.lastZxid()),
          ensembleId: options?.isSeparate ? "0123456789abcdef" : null,
          target: open(host),
          environment,
        });
      }),

    salvage: (hosts, from) =>
      answerOf(async () => {
        const copies = [];
        for (const host of hosts) {
          const config = storageConfig((host as SimulatedHost).config);
          copies.push(await examine(`host ${host.id}`, open(host), config));
        }

        const plan = await planSalvage(copies, from && copies[hosts.indexOf(from)]);
        const prefix = asidePrefix(clock.wallMs);
        for (const { directory } of copies) {
          await replaceHistory(directory, plan, prefix, environment);
        }
        return plan.losses.join("\n");
      }),

    forceNewEnsemble: (host) =>
      answerOf(async () => {
        await forgetVoters(open(host));
      }),
  };
}

async function answerOf(command: () => Promise<string | undefined>): Promise<Answer> {
  try {
    return { isDone: true, output: (await command()) ?? "" };
  } catch (error) {
    if (error instanceof Refusal) return { isDone: false, output: error.message };
    throw error;
  }
}
