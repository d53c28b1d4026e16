/** Finds out what a server of another system can do, without changing its tree. */
import { randomUUID } from "node:crypto";
import { connect, ErrorCode, type ZooKeeper, ZooKeeperError } from "../../src/client/index.ts";
import { within } from "./until.ts";

const ANSWER_WITHIN_MS = 10_000;

/**
 * Each is tried below a znode that does not exist. A server that knows it accepts it, or says
 * NONODE.
 */
const OPTIONAL = {
  create2: (zk, path) => zk.create2(path),
  multi: (zk, path) => zk.transaction().check(path, 0).commit(),
  createContainer: (zk, path) => zk.create(path, null, { container: true }),
  createTTL: (zk, path) => zk.create(path, null, { ttlMs: 1000 }),
  addWatch: (zk, path) => zk.addWatch(path, () => {}).then(() => zk.removeWatches(path)),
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

export async function requestsMissingAt(connectString: string): Promise<Set<OptionalRequest>> {
  const missing = new Set<OptionalRequest>();
  // Some servers close the connection after an unknown request.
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
