/**
 * The load of the ensemble tests: a client that writes continuously while servers are killed, and
 * records which writes were acknowledged. Afterwards, `loadOf` and `differences` show whether a
 * server has lost any of them.
 */

import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep } from "../../harness/processes/until.ts";
import { ConnectionLoss, type ZooKeeper } from "../../src/client/index.ts";
import { connect } from "./one-session.ts";

/** Number of concurrent writes, so that some are in progress at every crash. */
const DEPTH = 8;

/**
 * Each of the concurrent loops pauses for this long between two writes. Without the pause, most of
 * the tests' time would go into more writes than they need.
 */
const PAUSE_MS = 40;
const PAUSE_AFTER_LOSS_MS = 20;

export class SteadyWriter {
  readonly zk: ZooKeeper;
  readonly name: string;

  /** Data of acknowledged creates by path, and paths whose result is unknown. */
  readonly acknowledged = new Map<string, string>();
  readonly unknown = new Set<string>();

  /** Longest time in ms between two acknowledgements; set it to 0 to measure from now on. */
  pauseMs = 0;

  #acknowledgedAtMs = performance.now();
  #stopped = false;
  #sequence = 0;
  readonly #lanes: Promise<void>[] = [];

  private constructor(addresses: string, name: string, timeoutMs: number) {
    this.name = name;
    this.zk = connect(addresses, { sessionTimeoutMs: timeoutMs });
  }

  /** The session owns the ephemeral node /alive-NAME; writes are below /load. */
  static async start(addresses: string, name: string, timeoutMs = 10_000): Promise<SteadyWriter> {
    const writer = new SteadyWriter(addresses, name, timeoutMs);
    await writer.zk.connected();
    await writer.zk.create(writer.ephemeral, name, { ephemeral: true });
    for (let i = 0; i < DEPTH; i++) writer.#lanes.push(writer.#write());
    return writer;
  }

  get ephemeral(): string {
    return `/alive-${this.name}`;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#lanes);
  }

  async #write(): Promise<void> {
    while (!this.#stopped) {
      this.#sequence += 1;
      const path = `/load/${this.name}-${this.#sequence}`;

      try {
        await this.zk.create(path, path);
        this.acknowledged.set(path, path);
        const nowMs = performance.now();
        this.pauseMs = Math.max(this.pauseMs, nowMs - this.#acknowledgedAtMs);
        this.#acknowledgedAtMs = nowMs;
        await sleep(PAUSE_MS);
      } catch (error) {
        if (!(error instanceof ConnectionLoss)) throw error;
        this.unknown.add(path);
        await sleep(PAUSE_AFTER_LOSS_MS);
      }
    }
  }
}

/** All children of /load with their data, as one server returns them after a sync. */
export async function loadOf(server: ServerProcess): Promise<Map<string, string>> {
  const zk = connect(server.address, { sessionTimeoutMs: 10_000 });
  try {
    await zk.connected();
    await zk.sync("/load");
    const paths = (await zk.getChildren("/load")).map((name) => `/load/${name}`);

    const found = new Map<string, string>();
    const read = async (path: string) => {
      found.set(path, (await zk.getData(path)).data?.toString() ?? "");
    };

    // Read in batches, so that not all replies are in memory at once.
    for (let i = 0; i < paths.length; i += 1000) {
      await Promise.all(paths.slice(i, i + 1000).map(read));
    }
    return found;
  } finally {
    await zk.close();
  }
}

/** Acknowledged writes that are missing on a server, and nodes that no client tried to create. */
export function differences(
  writers: readonly SteadyWriter[],
  found: ReadonlyMap<string, string>,
): { lost: string[]; invented: string[] } {
  const lost: string[] = [];
  const known = new Set<string>();
  for (const { acknowledged, unknown } of writers) {
    for (const [path, data] of acknowledged) {
      known.add(path);
      if (found.get(path) !== data) lost.push(path);
    }
    for (const path of unknown) known.add(path);
  }

  return { lost, invented: [...found.keys()].filter((path) => !known.has(path)) };
}
