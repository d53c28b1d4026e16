/**
 * The time before which no session's timeout begins, after a leader was replaced on suspicion.
 *
 * Apache's session timeouts are safe because its failover is slow: by the time that it has a new
 * leader, the old leader and its learners have let their clients go. Ours may be replaced while
 * they are still answering, and their clients have no reason to move yet. So a server that votes
 * to replace its leader has all later leaders wait until syncLimit has passed.
 *
 * Each learner names its floor when it accepts a new epoch, and the leader names the highest one
 * with its history. A quorum therefore knows the floor before the epoch is established, and the
 * floor survives the restart of any one server.
 */
import type { Epoch } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";

/** One object serves a process through all its roles. */
export class ExpiryFloor {
  readonly #environment: Pick<Environment, "monotonicMs">;
  readonly #syncLimitMs: number;

  /**
   * By epoch: the floor for the leaders of later epochs, in monotonic ms. A new leader may be
   * suspected before it serves, and the floor from before its epoch must still count then.
   */
  private readonly untilMs = new Map<number, number>();

  constructor(environment: Pick<Environment, "monotonicMs">, syncLimitMs: number) {
    this.#environment = environment;
    this.#syncLimitMs = syncLimitMs;
  }

  /** This server votes to replace the leader of this epoch. */
  preVoted(epoch: Epoch): void {
    this.#raise(epoch, this.#syncLimitMs);
  }

  /** This server leads the epoch, and a learner has named its floor. */
  learnerSaid(epoch: Epoch, remainingMs: number): void {
    this.#raise(epoch - 1, remainingMs);
  }

  /** The leader of this epoch has named its floor. Only later leaders need to be told of it. */
  leaderSaid(epoch: Epoch, remainingMs: number): void {
    this.#raise(epoch, remainingMs);
  }

  /** How long the leader of this epoch must wait before timeouts begin, in whole ms. */
  remainingMs(epoch: Epoch): number {
    const nowMs = this.#environment.monotonicMs();
    const earlier = [...this.untilMs].filter(([after]) => after < epoch);
    return Math.ceil(Math.max(nowMs, ...earlier.map(([, untilMs]) => untilMs)) - nowMs);
  }

  #raise(after: number, remainingMs: number): void {
    const nowMs = this.#environment.monotonicMs();
    for (const [epoch, untilMs] of this.untilMs) {
      if (untilMs <= nowMs) this.untilMs.delete(epoch);
    }
    if (remainingMs <= 0) return;

    // Another server cannot ask for more than this one's settings allow.
    const untilMs = nowMs + Math.min(remainingMs, this.#syncLimitMs);
    this.untilMs.set(after, Math.max(untilMs, this.untilMs.get(after) ?? 0));
  }
}
