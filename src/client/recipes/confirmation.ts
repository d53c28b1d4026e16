/** Asks the ensemble whether the session lives. All contenders of a client share the questions. */
import { NoAuth } from "../errors.ts";
import { ANY_VERSION } from "../operations.ts";
import { unless } from "../trees.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { persistently, workLimit } from "./waiting.ts";

interface Question {
  readonly sentMs: number;
  readonly answered: Promise<number>;
  /** The connection that has answered it. */
  generation: number | null;
}

const latest = new WeakMap<ZooKeeper, Question>();

/**
 * The question is a txn that changes nothing, because only that needs a quorum. A follower of Apache ZooKeeper answers
 * pings without its leader, and a deposed leader answers `sync`. A refusal is a txn too.
 * @returns when the answered question was sent, on the client's monotonic clock
 */
export function confirmSession(zk: ZooKeeper): Promise<number> {
  const sentMs = zk.core.environment.monotonicMs();
  const last = latest.get(zk);
  const isRecent = last !== undefined && sentMs - last.sentMs < zk.sessionTimeoutMs / 10;
  if (last?.generation === null || (isRecent && zk.core.serves && last.generation === zk.generation))
    return last.answered;
  const ask = (operations: Operations) => operations.check("/", ANY_VERSION).catch(unless([NoAuth], null));
  const answered = persistently(zk, "/", workLimit(zk), ask).then(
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
