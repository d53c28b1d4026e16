/** `/commands/snapshot` of ZooKeeper 3.9 (SnapshotCommand): takes a snapshot and sends the file. */
import { createReadStream, statSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ZERO_ZXID } from "../../../spec/vocabulary.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import { snapshotName } from "../../server/persistence/file-names.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";

const POLL_MS = 20;
const PATIENCE_MS = 600_000;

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
  let underWay = false;
  return {
    path,
    handle: async (request, url) => {
      if (request.method !== "GET") return { status: 405, headers: { allow: "GET" }, body: "" };
      if (view.mode() === null) {
        return problem(500, "This ZooKeeper instance is not currently serving requests");
      }
      if (!view.config.syncEnabled) {
        return problem(500, "This observer writes no snapshots (syncEnabled=false)");
      }
      if (underWay) return problem(429, "Rate limited: a snapshot is being taken");
      underWay = true;
      try {
        const { snapshotMs, snapshotsFailed } = view.counters;
        const taken = snapshotMs.count;
        order();
        const deadlineMs = view.monotonicMs() + PATIENCE_MS;
        while (view.counters.snapshotMs.count === taken) {
          if (view.monotonicMs() > deadlineMs) return problem(500, "No snapshot was taken in time");
          if (view.counters.snapshotsFailed !== snapshotsFailed) {
            return problem(500, "The snapshot failed: see the log");
          }
          await sleep(POLL_MS);
        }
        const zxid = view.host.lastSnapshot()?.zxid ?? ZERO_ZXID;
        return file(
          zxid,
          join(directory, snapshotName(zxid, view.config.snapshotCompression)),
          url.searchParams.get("streaming") !== "false",
        );
      } finally {
        underWay = false;
      }
    },
  };
}

function file(zxid: number, path: string, streaming: boolean): HttpAnswer {
  const { size } = statSync(path);
  const headers = { last_zxid: `0x${zxid.toString(16)}`, snapshot_size: String(size) };
  if (!streaming) {
    return {
      headers: { ...headers, "content-type": "application/json" },
      body: '{\n  "command" : "snapshot",\n  "error" : null\n}',
    };
  }
  const type = {
    "content-type": "application/octet-stream",
    "content-length": String(size),
    "content-disposition": `attachment; filename="${basename(path)}"`,
  };
  return { headers: { ...headers, ...type }, body: createReadStream(path) };
}

export function problem(status: number, error: string, command = "snapshot"): HttpAnswer {
  const body = `{\n  "command" : "${command}",\n  "error" : ${JSON.stringify(error)}\n}`;
  return { status, headers: { "content-type": "application/json" }, body };
}
