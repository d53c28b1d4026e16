/** Asks the leader whether the session lives. All contenders of a client share the questions. */
import type { ZooKeeper } from "../zookeeper.ts";
import { persistently, workLimit } from "./waiting.ts";

interface Question {
  readonly sentMs: number;
  readonly answered: Promise<number>;
  /** The connection that has answered it. */
  generation: number | null;
}

const latest = new WeakMap<ZooKeeper, Question>();

/**
 * A ping would not do: a follower of Apache ZooKeeper answers pings while it is cut off from its leader.
 * @returns when the answered question was sent, on the client's monotonic clock
 */
export function confirmSession(zk: ZooKeeper): Promise<number> {
  const sentMs = zk.core.environment.monotonicMs();
  const last = latest.get(zk);
  const isRecent = last !== undefined && sentMs - last.sentMs < zk.sessionTimeoutMs / 10;
  if (last?.generation === null || (isRecent && zk.core.serves && last.generation === zk.generation))
    return last.answered;
  const answered = persistently(zk, "/", workLimit(zk), (operations) => operations.sync("/")).then(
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
