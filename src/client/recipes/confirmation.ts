import { SYNC_QUESTION } from "../../common/protocol/confirmed-sync.ts";
import { Limit } from "../limit.ts";
import { catchUp } from "../limited-operations.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { persistently } from "./waiting.ts";

interface Question {
  readonly sentMs: number;
  readonly answered: Promise<number>;
  /** The connection that has answered it. */
  generation: number | null;
}

const latest = new WeakMap<ZooKeeper, Question>();

/** Clients that have met a server which does not confirm syncs. */
const needTxns = new WeakSet<ZooKeeper>();

/**
 * Zoetrope says so when a quorum has confirmed a sync. Elsewhere it takes a txn that changes
 * nothing: a follower of Apache ZooKeeper answers pings without its leader, and a deposed leader
 * answers `sync`.
 */
async function askQuorum(zk: ZooKeeper, operations: Operations): Promise<void> {
  const isConfirmed: unknown = !needTxns.has(zk) && (await operations.sync(SYNC_QUESTION));
  if (isConfirmed === true) return;
  needTxns.add(zk);
  await catchUp(operations);
}

/**
 * Asks a quorum whether the session lives. The holders of one client share their questions.
 * @returns when the answered question was sent, on the client's monotonic clock
 */
export function confirmSession(zk: ZooKeeper): Promise<number> {
  const sentMs = zk.core.environment.monotonicMs();
  const last = latest.get(zk);
  const isRecent = last !== undefined && sentMs - last.sentMs < zk.sessionTimeoutMs / 10;
  if (
    last?.generation === null ||
    (isRecent && zk.core.serves && last.generation === zk.generation)
  ) {
    return last.answered;
  }
  const limit = new Limit(zk, { retry: true, isUrgent: true }, null);
  const answered = persistently(zk, "/", limit, (operations) => askQuorum(zk, operations)).then(
    () => {
      question.generation = zk.generation;
      return sentMs;
    },
    (error: unknown) => {
      latest.delete(zk);
      throw error;
    },
  );
  const question: Question = { sentMs, answered, generation: null };
  latest.set(zk, question);
  return answered;
}

/** The unit of a holder's patience: T/20. A renewal has eight of them before the lease ends. */
const stepMs = (zk: ZooKeeper): number => Math.ceil(zk.sessionTimeoutMs / 20);
/**
 * No lease lasts if every answer takes longer than this, so there is little to lose by leaving
 * then.
 */
const OVERDUE_STEPS = 6;
const SILENT_STEPS = 2;

/**
 * Keeps the client's own requests out of the way of its questions.
 * @returns a function that ends this
 */
export function paceRequests(zk: ZooKeeper): () => void {
  return zk.core.pace(stepMs(zk));
}

/**
 * When a renewal has been unanswered for 3T/10, the client leaves a silent server, and has T/10 to
 * ask the next. By itself it would stay for 2T/3, which no lease lasts. Steps are counted, so that
 * a pause of this process is only one.
 * @returns a function that ends this
 */
export function leaveSilentServers(zk: ZooKeeper): () => void {
  const { core } = zk;
  // Rounded to the nearest step.
  const overdueMs = latest.get(zk)!.sentMs + (OVERDUE_STEPS - 0.5) * stepMs(zk);
  let seen = core.progress;
  let steps = 0;
  const look = (): void => {
    stop = zk.after(stepMs(zk), look);
    steps = core.progress === seen ? steps + 1 : 0;
    seen = core.progress;
    if (steps >= SILENT_STEPS && core.environment.monotonicMs() >= overdueMs) {
      core.leaveServer("no answer in time to renew a lease");
    }
  };
  let stop = zk.after(stepMs(zk), look);
  return () => stop();
}
