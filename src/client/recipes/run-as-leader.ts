/**
 * The loop around `lead` that every long-lived leader needs: stand for election, work, resign, and
 * stand again. Its main task is to tell the errors that only end a term from those that the
 * application must see.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { ACL, FUNCTION, requireOptions, requireType, SIGNAL } from "../arguments.ts";
import { ClientClosed, LeaseLost, OperationTimeout } from "../errors.ts";
import { onAbort } from "../limit.ts";
import type { Data } from "../operations.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { type CandidateOptions, type Leadership, lead, PEERS } from "./election.ts";
import { type GuardedClient, updatedOnRead } from "./lease.ts";
import { callLimit, isTransient } from "./waiting.ts";

/** What the work of `runAsLeader` gets for one period in which this client leads. */
export interface Term {
  /**
   * The client's operations for this term. Servers refuse these writes once another term can have
   * begun, in this client or in another. A call after the term rejects with LeaseLost.
   */
  readonly zk: GuardedClient;

  /**
   * Aborted when the work must stop: the leadership is lost, the signal of `runAsLeader` is
   * aborted, or the work has returned or thrown. Its `reason` says which.
   */
  readonly signal: AbortSignal;

  /** A fencing token for other stores. It increases with each term, whichever client leads. */
  readonly fence: Zxid;
}

/** The options of `runAsLeader`. */
export interface RunAsLeaderOptions extends Pick<CandidateOptions, "acl" | "peers"> {
  /** Stops the work and withdraws the candidate. `runAsLeader` then resolves. */
  readonly signal?: AbortSignal | undefined;
}

/** Work that ends at once must not make the client stand for election at full speed. */
const MIN_TERM_INTERVAL_MS = 1000;

/**
 * Stands for election again and again, and calls `work` each time this client becomes the leader.
 *
 * ```ts
 * await runAsLeader(client, "/leader", "host-1", async ({ zk, signal }) => {
 *   while (!signal.aborted) {
 *     await zk.set("/heartbeat", new Date().toISOString());
 *     await client.wait(1000, { signal });
 *   }
 * });
 * ```
 *
 * When `work` returns, or throws because the connection, the session or the leadership was lost or
 * a call has timed out, the client resigns and stands again. `work` is never called while its last
 * call is still running, and at most once a second.
 * @param path parent of the candidates' nodes; created as a container if it is missing
 * @param identity returned by `currentLeader` to other clients, for example an address
 * @returns resolves when `options.signal` is aborted or the client is closed, and `work` has ended
 * @throws every other error of `work`, after the client has resigned; and errors that keep the
 * client from standing for election, such as NoAuth
 */
export async function runAsLeader(
  zk: ZooKeeper,
  path: string,
  identity: Data,
  work: (term: Term) => unknown,
  options: RunAsLeaderOptions = {},
): Promise<void> {
  requireType("work", work, FUNCTION);
  requireOptions(options, { signal: SIGNAL, acl: ACL, peers: PEERS });
  const { signal } = options;
  const call = callLimit(zk, { signal });
  const nowMs = () => zk.core.environment.monotonicMs();

  try {
    for (;;) {
      const leadership = await lead(zk, path, identity, options);
      const nextTermMs = nowMs() + MIN_TERM_INTERVAL_MS;

      try {
        await runTerm(leadership, work, signal);
      } finally {
        await leadership.resign();
      }

      await call.sleep(Math.max(0, nextTermMs - nowMs()), path);
    }
  } catch (error) {
    const causes = causesOf(error);
    const wasStopped = signal?.aborted === true && causes.includes(signal.reason);
    const wasClosed =
      zk.ended.reason instanceof ClientClosed &&
      causes.some((cause) => cause instanceof ClientClosed);
    if (!wasStopped && !wasClosed) throw error;
  }
}

/** Runs the work once. Rejects only with an error that is more than the end of the term. */
async function runTerm(
  { zk, fence, lost }: Leadership,
  work: (term: Term) => unknown,
  stop: AbortSignal | undefined,
): Promise<void> {
  const ending = new AbortController();
  const sources = stop === undefined ? [lost] : [lost, stop];
  const update = (): void => {
    const aborted = sources.find((source) => source.aborted);
    if (aborted !== undefined) ending.abort(aborted.reason);
  };

  // Like `lost`, the signal looks at the clock when it is read, in case the process was frozen.
  const signal = updatedOnRead(ending.signal, update);
  if (signal.aborted) return;

  const removeListeners = sources.map((source) => onAbort(source, update));
  try {
    await work({ zk, fence, signal });
    ending.abort(
      new DOMException(
        "The leadership has ended, because the leader's function has returned.",
        "AbortError",
      ),
    );
  } catch (error) {
    const isExpected = causesOf(error).some((cause) => isFault(cause) || isAbortBy(signal, cause));

    // Parts of the work may still be running, such as the other branches of a `Promise.all`.
    ending.abort(error);
    if (!isExpected) throw error;
  } finally {
    for (const removeListener of removeListeners) removeListener();
  }
}

/** Whether the error comes from a fault of the network or the servers, which will pass. */
function isFault(error: unknown): boolean {
  return isTransient(error) || error instanceof LeaseLost || error instanceof OperationTimeout;
}

/** Whether the error is what a function throws that was given this signal. */
function isAbortBy(signal: AbortSignal, error: unknown): boolean {
  if (!signal.aborted) return false;
  return error === signal.reason || Object(error).name === "AbortError";
}

/** The error, its `cause`, the cause of that, and so on. */
function causesOf(error: unknown): unknown[] {
  const causes: unknown[] = [];
  for (let next = error; next !== undefined && !causes.includes(next); next = Object(next).cause) {
    causes.push(next);
  }
  return causes;
}
