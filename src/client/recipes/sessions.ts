/**
 * Runs an application's work in a client of its own, and starts it again with a new client whenever
 * the session expires.
 */
import { type ClientOptions, connect } from "../connect.ts";
import { SessionExpired } from "../errors.ts";
import type { ZooKeeper } from "../zookeeper.ts";

/**
 * Runs `work` once per session. Use it for work with ephemeral nodes or watchers of its own, which
 * no recipe restores. When the session expires, `lost` is aborted; once `work` has ended, it is
 * started again in a new session. If the session has not expired when `work` ends, this function
 * resolves or rejects as `work` did.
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
    const stop = (): void => {
      void zk.close();
    };
    signal?.addEventListener("abort", stop, { once: true });

    try {
      const result = await work(zk, zk.ended);
      signal?.throwIfAborted();
      if (zk.state !== "expired") return result;
    } catch (error) {
      signal?.throwIfAborted();
      const hasExpired = zk.state === "expired" || error instanceof SessionExpired;
      if (!hasExpired) throw error;
    } finally {
      signal?.removeEventListener("abort", stop);
      await zk.close();
    }
  }
}
