/**
 * Finds out which of the newer requests a server supports, without changing its tree. Runs against
 * old versions of ZooKeeper, or against other implementations, skip what those do not have.
 */
import { randomUUID } from "node:crypto";
import { connect, ErrorCode, type ZooKeeper, ZooKeeperError } from "../../src/client/index.ts";
import { OpCode, WatcherType } from "../../src/common/protocol/opcodes.ts";
import { sendRequest } from "../requests/send-request.ts";
import { within } from "./until.ts";

const ANSWER_WITHIN_MS = 10_000;

/**
 * The requests that a server may lack. Each is tried below a znode that does not exist, so a server
 * that knows the request either accepts it or answers NONODE.
 */
const OPTIONAL = {
  create2: (zk, path) => zk.create2(path),
  multi: (zk, path) => zk.transaction().check(path, 0).commit(),
  createContainer: (zk, path) => zk.create(path, null, { container: true }),
  createTTL: (zk, path) => zk.create(path, null, { ttlMs: 1000 }),
  addWatch: (zk, path) => zk.addWatch(path, () => {}).then(() => zk.removeWatches(path)),
  removeWatches: (zk, path) => zk.exists(path, () => {}).then(() => zk.removeWatches(path)),
  checkWatches: (zk, path) =>
    zk
      .exists(path, () => {})
      .then(() => sendRequest(zk, { type: OpCode.checkWatches, path, kind: WatcherType.any })),
  multiRead: (zk, path) => zk.multiRead([{ type: "getData", path }]),
  getEphemerals: (zk, path) => zk.getEphemerals(path),
  getAllChildrenNumber: (zk, path) => zk.getAllChildrenNumber(path),
  whoAmI: (zk) => zk.whoAmI(),
} satisfies Record<string, (zk: ZooKeeper, path: string) => Promise<unknown>>;
export type OptionalRequest = keyof typeof OPTIONAL;

/** Runs `use` in a session of its own, which no history records. Rejects if that takes too long. */
export async function inSession<T>(
  connectString: string,
  use: (zk: ZooKeeper) => Promise<T>,
  withinMs = ANSWER_WITHIN_MS,
): Promise<T> {
  const zk = connect(connectString, { sessionTimeoutMs: ANSWER_WITHIN_MS });
  try {
    return await within(
      withinMs,
      `an answer of ${connectString}`,
      zk.connected().then(() => use(zk)),
    );
  } finally {
    await zk.close();
  }
}

/** The optional requests that the servers of this connect string do not support. */
export async function requestsMissingAt(connectString: string): Promise<Set<OptionalRequest>> {
  const missing = new Set<OptionalRequest>();

  // Each request gets its own session, because some servers close the connection after an unknown
  // request.
  for (const [name, request] of Object.entries(OPTIONAL)) {
    await inSession<unknown>(connectString, (zk) =>
      request(zk, `/zoetrope-${randomUUID()}/probe`),
    ).catch((error: unknown) => {
      if (!(error instanceof ZooKeeperError && error.code === ErrorCode.NONODE)) {
        missing.add(name as OptionalRequest);
      }
    });
  }
  return missing;
}
