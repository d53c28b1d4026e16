/**
 * Clients that accept a server without a quorum. Their reads must never go back in time, every later leader must have
 * what they read, and writes there must never be acknowledged.
 */
import type { World } from "./world.ts";

export const READ_ONLY_MODE = "readonlymode.enabled=true";

export interface ReadOnlyClientOptions {
  readonly world: World;
  /** A node that is written but never deleted. */
  readonly path: string;
  working(): boolean;
  /** Records that this version is committed. */
  read(version: number): void;
  wrong(violation: string): void;
}

/** Starts one client per server, so that every server is read. */
export function readEverywhere(options: ReadOnlyClientOptions): void {
  for (const { name } of options.world.servers) void readAt(name, options);
}

async function readAt(server: string, options: ReadOnlyClientOptions): Promise<void> {
  const { world, path, working, read, wrong } = options;
  while (working()) {
    const zk = world.client({ servers: `${server}:2181`, timeoutMs: 4000, readOnly: true });
    let seen = -1;
    while (working() && zk.state !== "expired") {
      const { state, generation } = zk;
      try {
        const { stat } = await zk.getData(path);
        if (stat.version < seen)
          wrong(`${path} at ${server} is at version ${stat.version}, its client has seen ${seen}`);
        seen = stat.version;
        read(seen);
        if (state === "readOnly" && zk.state === state && zk.generation === generation) {
          await zk.create("/never-", "", { ephemeral: true, sequential: true });
          if (zk.generation === generation) wrong(`${server} is read-only and has taken a write`);
        }
      } catch (error) {
        const { name } = error as Error;
        if (!["ConnectionLoss", "SessionExpired", "NoNode", "NotReadOnly"].includes(name))
          wrong(`${server}: ${String(error)}`);
      }
      await new Promise<void>((wake) => void world.clock.after(50 + world.random.next() * 100, wake));
    }
    void zk.close();
  }
}
