/**
 * `GET /commands/snapshot` of ZooKeeper 3.9 (SnapshotCommand): makes the server write a snapshot,
 * and sends the file. With `?streaming=false`, it answers only with its zxid and size.
 */
import { createReadStream } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { OperatedServer, ServerView } from "../../server/admin/view.ts";
import { type SnapshotFile, snapshotsOf } from "../../server/persistence/file-names.ts";
import { listFiles } from "../disk/directory-listing.ts";
import { commandFailure, methodNotAllowed, NOT_SERVING } from "./command-answers.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";

const POLL_INTERVAL_MS = 20;
const SNAPSHOT_TIMEOUT_MS = 600_000;

const failure = (status: number, error: string) => commandFailure("snapshot", status, error);

export interface SnapshotRouteOptions {
  readonly path: string;
  readonly server: OperatedServer;
  /** Directory of the snapshots. */
  readonly directory: string;
  /** Starts a snapshot, unless one that was ordered earlier is being written. */
  readonly order: () => void;
}

export function snapshotRoute({
  path,
  server: { view },
  directory,
  order,
}: SnapshotRouteOptions): HttpRoute {
  let isUnderWay = false;

  const handle: HttpRoute["handle"] = async (request, url) => {
    if (request.method !== "GET") return methodNotAllowed("GET");
    if (view.mode() === null) return failure(500, NOT_SERVING);
    if (!view.config.syncEnabled) {
      return failure(500, "This observer writes no snapshots (syncEnabled=false)");
    }
    if (isUnderWay)
      return failure(
        429,
        "Rate limited: a snapshot is being taken already. Try again when it is complete",
      );

    isUnderWay = true;
    try {
      const error = await takeSnapshot(view, order);
      if (error !== null) return failure(500, error);

      const [newest] = snapshotsOf(await listFiles(directory));
      if (newest === undefined) return failure(500, `The snapshot was removed from ${directory}`);

      return snapshotAnswer(newest, directory, {
        streaming: url.searchParams.get("streaming") !== "false",
      });
    } finally {
      isUnderWay = false;
    }
  };

  return { path, handle };
}

/**
 * Orders a snapshot, and waits until the server's counters show that one has ended.
 * @returns why there is no new snapshot; null if there is one
 */
async function takeSnapshot(view: ServerView, order: () => void): Promise<string | null> {
  const completedBefore = view.counters.snapshotMs.count;
  const failedBefore = view.counters.snapshotsFailed;
  order();

  const deadlineMs = view.monotonicMs() + SNAPSHOT_TIMEOUT_MS;
  while (view.counters.snapshotMs.count === completedBefore) {
    if (view.monotonicMs() > deadlineMs)
      return `The snapshot was not complete after ${SNAPSHOT_TIMEOUT_MS / 1000} s`;
    if (view.counters.snapshotsFailed !== failedBefore)
      return "The snapshot could not be written. The server's log says why";
    await sleep(POLL_INTERVAL_MS);
  }

  return null;
}

function snapshotAnswer(
  { name, zxid, size }: SnapshotFile,
  directory: string,
  { streaming }: { streaming: boolean },
): HttpAnswer {
  const headers = { last_zxid: `0x${zxid.toString(16)}`, snapshot_size: String(size) };
  if (!streaming) {
    return {
      headers: { ...headers, "content-type": "application/json" },
      body: '{\n  "command" : "snapshot",\n  "error" : null\n}',
    };
  }

  const download = {
    "content-type": "application/octet-stream",
    "content-length": String(size),
    "content-disposition": `attachment; filename="${name}"`,
  };
  return { headers: { ...headers, ...download }, body: createReadStream(join(directory, name)) };
}
