/** A command may meet files that a server is using. */
import { readdirSync, readlinkSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as passes } from "node:timers/promises";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import type { StorageConfig } from "../../../server/persistence/storage-facts.ts";
import { type Verdict, verdictOn } from "../damage.ts";
import type { DataDirectory } from "../data-directory.ts";
import { Refusal } from "../refusal.ts";

/** Time until a server that writes to the log has completed a txn. */
const LOOK_AGAIN_MS = 300;

/**
 * For a directory whose server may be running: a log that grows while it is read looks damaged, but
 * at another place each time.
 */
export async function verdictWhileRunning(
  directory: DataDirectory,
  config: StorageConfig,
): Promise<Verdict & { readonly grows: boolean }> {
  const verdict = await verdictOn(directory, config);
  if (verdict.failure === null) return { ...verdict, grows: false };
  await passes(LOOK_AGAIN_MS);
  const again = await verdictOn(directory, config);
  const grows = again.failure === null || again.reach > verdict.reach;
  return { ...again, grows, failure: grows ? null : again.failure };
}

/**
 * Apache ZooKeeper takes no lock. Linux shows its open log, if it runs here and this user may see
 * that.
 * @throws Refusal
 */
export function refuseOpenLog({ log }: DiskDirs): void {
  const prefix = join(realpathSync(log), "log.");
  const others = visible(() => readdirSync("/proc")).filter(
    (name) => Number(name) > 0 && Number(name) !== process.pid,
  );
  for (const pid of others) {
    const descriptors = visible(() => readdirSync(`/proc/${pid}/fd`));
    const paths = descriptors.flatMap((fd) =>
      visible(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)]),
    );
    const open = paths.find((path) => path.startsWith(prefix));
    if (open !== undefined) throw new Refusal(`Process ${pid} has ${open} open. Stop it first.`);
  }
}

function visible(look: () => string[]): string[] {
  try {
    return look();
  } catch {
    return [];
  }
}
