/**
 * How the holder of a lock renews its lease: it asks a quorum of the servers to confirm that its
 * session is alive (docs/design/clients.md).
 *
 * With T as the session timeout, a holder asks every T/5, and gives the lock up 3T/5 after it sent
 * the last request that was confirmed. The servers cannot have expired the session by then. So a
 * renewal has 2T/5 to succeed, and this file also removes two things that could delay it: the
 * client's own requests, and a server that has gone silent.
 */
import { SYNC_QUESTION } from "../../common/protocol/confirmed-sync.ts";
import { Limit } from "../limit.ts";
import { catchUp } from "../limited-operations.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { retrying } from "./waiting.ts";

/** One request for a confirmation, which all holders of a client share. */
interface Renewal {
  readonly sentMs: number;
  /** Resolves with `sentMs` when a quorum has confirmed the session. */
  readonly answered: Promise<number>;
  /** The generation of the connection that got the confirmation; null while it is outstanding. */
  generation: number | null;
}

/** A confirmation is used again until T divided by this has passed since it was asked for. */
const REUSE_DIVISOR = 10;

/** Delays are measured in steps of T/20. A renewal has eight steps before the lease ends. */
const STEPS_PER_TIMEOUT = 20;

/**
 * A renewal is overdue after this many steps. No lease lasts if every reply takes longer, so there
 * is little to lose by leaving the server then.
 */
const OVERDUE_STEPS = 6;

/** A server is silent if it has sent nothing but replies to pings for this many steps. */
const SILENT_STEPS = 2;

/** The latest renewal of each client. */
const latestRenewals = new WeakMap<ZooKeeper, Renewal>();

/** Clients that have met a server which does not confirm syncs. */
const clientsNeedingTxns = new WeakSet<ZooKeeper>();

function stepMs(zk: ZooKeeper): number {
  return Math.ceil(zk.sessionTimeoutMs / STEPS_PER_TIMEOUT);
}

/**
 * Resolves when a quorum has seen the session alive. Zoetrope marks its reply to a `sync` of a
 * special path if a quorum has confirmed it. With other servers it takes a txn that changes
 * nothing, because a follower of Apache ZooKeeper answers pings without its leader, and a deposed
 * leader answers `sync`.
 */
async function askQuorum(zk: ZooKeeper, operations: Operations): Promise<void> {
  const isConfirmed: unknown =
    !clientsNeedingTxns.has(zk) && (await operations.sync(SYNC_QUESTION));
  if (isConfirmed === true) return;

  clientsNeedingTxns.add(zk);
  await catchUp(operations);
}

/**
 * Asks a quorum whether the session is alive. The holders of one client share their renewals, so
 * that many locks cost no more requests than one.
 * @returns when the confirmed request was sent, on the client's monotonic clock. The lease counts
 * from then, because the reply may have been delayed.
 */
export function confirmSession(zk: ZooKeeper): Promise<number> {
  const sentMs = zk.core.environment.monotonicMs();

  const last = latestRenewals.get(zk);
  if (last !== undefined) {
    const isOutstanding = last.generation === null;
    const isRecent = sentMs - last.sentMs < zk.sessionTimeoutMs / REUSE_DIVISOR;
    const isOfThisConnection = zk.core.isServing && last.generation === zk.generation;
    if (isOutstanding || (isRecent && isOfThisConnection)) return last.answered;
  }

  const limit = new Limit(zk, { retry: true, isUrgent: true }, null);
  const answered = retrying(zk, "/", limit, (operations) => askQuorum(zk, operations)).then(
    () => {
      renewal.generation = zk.generation;
      return sentMs;
    },
    (error: unknown) => {
      latestRenewals.delete(zk);
      throw error;
    },
  );

  const renewal: Renewal = { sentMs, answered, generation: null };
  latestRenewals.set(zk, renewal);
  return answered;
}

/**
 * Holds the client's other requests back, so that a renewal waits behind them for about one step at
 * most.
 * @returns a function that stops holding them back
 */
export function throttleRequests(zk: ZooKeeper): () => void {
  return zk.core.throttle(stepMs(zk));
}

/**
 * Makes the client leave a silent server once the latest renewal has been unanswered for 3T/10.
 * That leaves T/10 to ask the next server. By itself the client would stay for 2T/3, which is
 * longer than any lease.
 *
 * Silence is counted in firings of a timer instead of by the clock. So a pause of this process
 * counts as one step, and is not blamed on the server.
 * @returns a function that stops watching the server
 */
export function leaveSilentServers(zk: ZooKeeper): () => void {
  const { core } = zk;
  // Half a step is taken off, so that the nearest check counts even if it comes a little early.
  const overdueMs = latestRenewals.get(zk)!.sentMs + (OVERDUE_STEPS - 0.5) * stepMs(zk);

  let lastProgress = core.progress;
  let silentSteps = 0;
  const checkServer = (): void => {
    cancelTimer = zk.after(stepMs(zk), checkServer);

    silentSteps = core.progress === lastProgress ? silentSteps + 1 : 0;
    lastProgress = core.progress;

    if (silentSteps >= SILENT_STEPS && core.environment.monotonicMs() >= overdueMs) {
      core.leaveServer(
        "the server did not confirm in time that the session of a lock or leadership is alive",
      );
    }
  };

  let cancelTimer = zk.after(stepMs(zk), checkServer);
  return () => cancelTimer();
}
