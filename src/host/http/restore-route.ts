/**
 * `/commands/restore` of ZooKeeper 3.9 (RestoreCommand): the body is a snapshot, which replaces the
 * server's tree.
 */
import type { IncomingMessage } from "node:http";
import type { Zxid } from "../../../spec/vocabulary.ts";
import { OperatingError } from "../../common/errors.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { EpochError } from "../../server/persistence/new-history.ts";
import { SnapshotParser } from "../../server/persistence/snapshot/snapshot-reader.ts";
import { newestChange } from "../../server/tree/data-tree.ts";
import { Database } from "../../server/tree/database.ts";
import { withoutGzip } from "../disk/gzip.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";
import { problem } from "./snapshot-route.ts";

export interface RestoreRouteOptions {
  readonly commandUrl: string;
  readonly server: OperatedServer;
  readonly config: ServerConfig;
  /**
   * `epoch`: as the operator gave it.
   * @returns the first zxid of the server's new history.
   * @throws EpochError
   */
  readonly replaceTree: (database: Database, epoch: string | null) => Promise<Zxid>;
}

const NAMES = ["restore", "rest"];

/** Shared by the successive servers of this process. */
let lastMs = Number.NEGATIVE_INFINITY;
let replacing = false;

export function restoreRoutes({
  commandUrl,
  server: { view },
  config,
  replaceTree,
}: RestoreRouteOptions): HttpRoute[] {
  const no = (status: number, error: string): HttpAnswer => problem(status, error, "restore");
  const handle = async (request: IncomingMessage, url: URL): Promise<HttpAnswer> => {
    if (request.method !== "POST") return { status: 405, headers: { allow: "POST" }, body: "" };
    if (!config.adminRestoreEnabled) return no(503, "admin.restore.enabled=false");
    if (!config.standalone) {
      return no(
        409,
        "This server belongs to an ensemble and would receive the others' tree again: " +
          "use zoetrope restore",
      );
    }
    if (view.mode() === null) {
      return no(500, "This ZooKeeper instance is not currently serving requests");
    }
    const nowMs = view.monotonicMs();
    if (nowMs - lastMs < config.restoreIntervalMs) {
      return no(429, "Rate limited: see admin.rateLimiterIntervalInMS");
    }
    lastMs = nowMs;
    try {
      const database = await treeIn(request, config);
      // Two servers would otherwise start in the same directories.
      if (replacing) return no(409, "Nothing was restored: another tree is being restored");
      replacing = true;
      const zxid = await replaceTree(database, url.searchParams.get("epoch")).finally(() => {
        replacing = false;
      });
      const body = `{\n  "last_zxid" : ${zxid},\n  "command" : "restore",\n  "error" : null\n}`;
      return { headers: { "content-type": "application/json" }, body };
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      return no(
        error instanceof OperatingError || error instanceof EpochError ? 400 : 500,
        `Nothing was restored: ${error.message}`,
      );
    }
  };
  return NAMES.map((name) => ({ path: `${commandUrl}/${name}`, handle, outlivesServer: true }));
}

/** Reads chunks as they arrive, while the server continues to serve. */
async function treeIn(request: IncomingMessage, config: ServerConfig): Promise<Database> {
  const database = new Database({
    digest: config.digestEnabled,
    extendedTypes: config.extendedTypesEnabled,
  });
  const parser = new SnapshotParser(database);
  for await (const chunk of withoutGzip(request)) parser.push(chunk);
  database.lastProcessedZxid = Math.max(
    parser.end()?.zxid ?? 0,
    newestChange(database.tree),
  ) as Zxid;
  return database;
}
