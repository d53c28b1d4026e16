/**
 * `POST /commands/restore` of ZooKeeper 3.9 (RestoreCommand). The body of the request is a
 * snapshot, which replaces the tree of a standalone server.
 */
import type { IncomingMessage } from "node:http";
import { lastZxidOf } from "../../../spec/ensemble/lineage.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import { OperatingError } from "../../common/errors.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { EpochError } from "../../server/persistence/new-history.ts";
import { SnapshotParser } from "../../server/persistence/snapshot/snapshot-reader.ts";
import { newestChange } from "../../server/tree/data-tree.ts";
import { Database } from "../../server/tree/database.ts";
import { withoutGzip } from "../disk/gzip.ts";
import { commandFailure, methodNotAllowed, NOT_SERVING } from "./command-answers.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";

export interface RestoreRouteOptions {
  readonly commandUrl: string;
  readonly server: OperatedServer;
  readonly config: ServerConfig;
  /**
   * Restarts the server with this tree.
   * @param epoch the epoch for the new history as the operator wrote it, if there is one
   * @returns the first zxid of the server's new history
   * @throws EpochError
   */
  readonly replaceTree: (database: Database, epoch: string | null) => Promise<Zxid>;
}

/** The command's name, and Apache's short form of it. */
const NAMES = ["restore", "rest"];

// A restore replaces the server together with its routes, so this state must live outside them.
let lastRestoreMs = Number.NEGATIVE_INFINITY;
let isReplacing = false;

const failure = (status: number, error: string) => commandFailure("restore", status, error);

export function restoreRoutes({
  commandUrl,
  server: { view },
  config,
  replaceTree,
}: RestoreRouteOptions): HttpRoute[] {
  const handle = async (request: IncomingMessage, url: URL): Promise<HttpAnswer> => {
    if (request.method !== "POST") return methodNotAllowed("POST");
    if (!config.adminRestoreEnabled)
      return failure(503, "Restoring is turned off on this server (admin.restore.enabled=false)");
    if (!config.standalone) {
      return failure(
        409,
        "Only a standalone server can be restored here: a member of an ensemble would get " +
          "the old data back from the other servers. Use the command zoetrope restore instead",
      );
    }
    if (view.mode() === null) return failure(500, NOT_SERVING);

    const nowMs = view.monotonicMs();
    if (nowMs - lastRestoreMs < config.restoreIntervalMs) {
      return failure(
        429,
        `Rate limited: the last restore was less than ${config.restoreIntervalMs} ms ago ` +
          "(admin.rateLimiterIntervalInMS). Try again later",
      );
    }
    lastRestoreMs = nowMs;

    try {
      // The whole snapshot is read first, so that a damaged one leaves the server untouched.
      const database = await readTree(request, config);

      // Two restores at the same time would start two servers in the same directories.
      if (isReplacing)
        return failure(409, "Nothing was restored, because another restore is in progress");
      isReplacing = true;
      const zxid = await replaceTree(database, url.searchParams.get("epoch")).finally(() => {
        isReplacing = false;
      });

      const body = `{\n  "last_zxid" : ${zxid},\n  "command" : "restore",\n  "error" : null\n}`;
      return { headers: { "content-type": "application/json" }, body };
    } catch (error) {
      if (!(error instanceof Error)) throw error;

      const isBadRequest = error instanceof OperatingError || error instanceof EpochError;
      const cause = error instanceof OperatingError ? "the snapshot is not usable: " : "";
      return failure(isBadRequest ? 400 : 500, `Nothing was restored: ${cause}${error.message}`);
    }
  };

  return NAMES.map((name) => ({ path: `${commandUrl}/${name}`, handle, outlivesServer: true }));
}

/** Parses the snapshot as its chunks arrive, while the server continues to serve. */
async function readTree(request: IncomingMessage, config: ServerConfig): Promise<Database> {
  // A restore needs the digest, even if this server keeps none.
  const database = new Database({
    digest: true,
    extendedTypes: config.extendedTypesEnabled,
  });
  const parser = new SnapshotParser(database);
  for await (const chunk of withoutGzip(request)) parser.push(chunk);

  // The stream does not name its zxid, but a lineage in it does. A snapshot is written while txns
  // are applied, so its nodes may be newer than that. It then counts as one without a lineage.
  const lastOfLineage = lastZxidOf(database.lineage.current);
  const newest = Math.max(parser.end()?.zxid ?? 0, newestChange(database.tree), lastOfLineage);
  database.loadedAt(newest as Zxid);
  return database;
}
