/**
 * The table of the bench's events, which are the scenarios other than a steady load. This file also
 * has the smallest event, and the prepared snapshots (seeds) from which others start.
 */

import { linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execaSync } from "execa";
import type { LoadOutcome } from "../load/jobs/job.ts";
import { runLoad } from "../load/run-load.ts";
import type { EventName } from "../scenarios.ts";
import { bareSocket } from "../systems/system.ts";
import { followerJoins, growth, manyWatches } from "./at-scale.ts";
import { clientLibraries } from "./client-libraries.ts";
import type { Event, Seed } from "./event.ts";
import { figure, result, withEnsemble } from "./event.ts";
import { failover } from "./failover.ts";
import { idleServers } from "./idle-cpu.ts";
import { idle } from "./many-sessions.ts";
import { observers } from "./observers.ts";
import { backupAndRestore, shellCommands, startAndJoin } from "./operator-jobs.ts";
import { largeTree, memory } from "./tree-size.ts";

const work = { kind: "mix", readPercent: 100, valueBytes: 1024, nodes: 1000 } as const;

/**
 * Cost of reads in a minimal socket loop in Node, and the most load that the generator can produce.
 */
const bareSocketLoop: Event = (context) =>
  withEnsemble({ ...context, system: bareSocket() }, { servers: 1 }, async ({ ports, pids }) => {
    const measure = (outstanding: number) => {
      const shape = {
        sessions: 50,
        outstanding,
        warmUpMs: 700,
        windowMs: 2000,
        ratePerSecond: null,
      };
      return runLoad({ kind: "load", ports, pids, work, ...shape });
    };

    const single = await measure(1);
    const pipelined = await measure(50);
    return {
      ...result(context, [...figuresOf("50 × 1", single), ...figuresOf("50 × 50", pipelined)]),
      system: "bare-socket",
    };
  });

function figuresOf(load: string, { operations, seconds, serverCpu, generatorCpu }: LoadOutcome) {
  return [
    figure(`${load}: answers`, operations / seconds, "/s"),
    figure(`${load}: loop's CPU per request`, ((serverCpu[0] as number) / operations) * 1e6, "µs"),
    figure(`${load}: generator's CPU per request`, (generatorCpu / operations) * 1e6, "µs"),
  ];
}

export const EVENTS: Readonly<Record<EventName, Event>> = {
  "bare-socket": bareSocketLoop,
  memory,
  "idle-servers": idleServers,
  failover,
  "large-tree": largeTree,
  join: followerJoins,
  growth,
  "many-watches": manyWatches,
  observers,
  idle,
  "wide-start": startAndJoin,
  "wide-shell": shellCommands,
  "wide-backup": backupAndRestore,
  "wide-client": clientLibraries,
};

const SEEDER = fileURLToPath(new URL("./seed.ts", import.meta.url));
const SEED_NODES = 1_000_000;
const SEED_BYTES = 100;

/**
 * Creates snapshots with many znodes. Each size is created once per run, and shared by all servers
 * that start from it.
 */
export class SeedSnapshots {
  readonly #parent: string;

  /** The directory of each snapshot, by its number of znodes. */
  readonly #directories = new Map<number, string>();

  constructor(dataDir: string | null) {
    this.#parent = dataDir ?? tmpdir();
  }

  async get(nodes = SEED_NODES): Promise<Seed> {
    if (!this.#directories.has(nodes)) {
      const directory = mkdtempSync(join(this.#parent, "zoetrope-seed-"));
      this.#directories.set(nodes, directory);
      execaSync(process.execPath, [SEEDER, directory, String(nodes), String(SEED_BYTES)]);
    }

    const from = this.#directories.get(nodes)!;
    return { nodes, into: (dataDir) => linkInto(from, join(dataDir, "version-2")) };
  }

  /** Deletes all snapshots that were created. */
  remove(): void {
    for (const directory of this.#directories.values()) {
      rmSync(directory, { recursive: true, force: true });
    }
    this.#directories.clear();
  }
}

/** Uses hard links, since servers never change a snapshot. */
function linkInto(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(from)) linkSync(join(from, name), join(to, name));
}
