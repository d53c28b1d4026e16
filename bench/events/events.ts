/**
 * The table of the bench's events, which are the scenarios other than a steady load. This file also
 * has the prepared snapshots (seeds) from which others start.
 */

import { linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execaSync } from "execa";
import type { EventName } from "../scenarios.ts";
import { followerJoins, growth, manyWatches } from "./at-scale.ts";
import { clientLibraries } from "./client-libraries.ts";
import type { Event, Seed } from "./event.ts";
import { failover } from "./failover.ts";
import { idleServers } from "./idle-cpu.ts";
import { idle } from "./many-sessions.ts";
import { observers } from "./observers.ts";
import { backupAndRestore, shellCommands, startAndJoin } from "./operator-jobs.ts";
import { largeTree, memory } from "./tree-size.ts";

export const EVENTS: Readonly<Record<EventName, Event>> = {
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
