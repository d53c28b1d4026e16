/** Repeats work in a new session when the old one has ended. */
import { type ClientOptions, connect } from "../connect.ts";
import { SessionExpired } from "../errors.ts";
import type { ZooKeeper } from "../zookeeper.ts";

/**
 * For work with ephemeral nodes or watchers of its own, which no recipe restores. When the session
 * expires, `lost` is aborted; once `work` has ended, it is started again in a new session. Resolves
 * or rejects with the result of `work` if its session is still alive then.
 *
 * ```ts
 * await inSessions("127.0.0.1:2181", async (zk, lost) => {
 *   await zk.create("/workers/worker-", "", { ephemeral: true, sequential: true });
 *   await once(lost, "abort");
 * });
 * ```
 */
export async function inSessions<T>(
  connectString: string,
  work: (zk: ZooKeeper, lost: AbortSignal) => Promise<T>,
  options: ClientOptions & { readonly signal?: AbortSignal } = {},
): Promise<T> {
  const { signal, ...clientOptions } = options;
  for (;;) {
    signal?.throwIfAborted();
    const zk = connect(connectString, { ...clientOptions, renewSession: false });
    const stop = (): void => void zk.close();
    signal?.addEventListener("abort", stop, { once: true });
    try {
      const result = await work(zk, zk.ended);
      signal?.throwIfAborted();
      if (zk.state !== "expired") return result;
    } catch (error) {
      signal?.throwIfAborted();
      if (zk.state !== "expired" && !(error instanceof SessionExpired)) throw error;
    } finally {
      signal?.removeEventListener("abort", stop);
      await zk.close();
    }
  }
}
