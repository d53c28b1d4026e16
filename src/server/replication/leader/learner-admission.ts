/**
 * Decides whether a learner that has introduced itself (FOLLOWERINFO, OBSERVERINFO) may join its
 * leader. One id must not have two connections. But the quorum port has no authentication by
 * default, so an unknown process may claim a follower's id. The connected follower therefore keeps
 * its id as long as it is alive. (Apache ZooKeeper accepts the newest connection.)
 */
import type { Epoch, ServerId } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import type { Timers } from "../../../common/io/timers.ts";
import { implausibleAcceptedEpoch } from "../links/plausibility-checks.ts";
import type { Introduction, LearnerHandler } from "./learner-handler.ts";

export interface LearnerAdmissionOptions {
  readonly self: ServerId;
  readonly tickTimeMs: number;
  readonly syncLimitMs: number;
  readonly logger: Logger;
  readonly timers: Timers;

  /** All connected learners, including new ones. */
  learners(): Iterable<LearnerHandler>;

  /** The leader's own acceptedEpoch. */
  acceptedEpoch(): Epoch;

  isVoter(sid: ServerId): boolean;
  ping(handler: LearnerHandler): void;

  /** Monotonic time in ms. */
  nowMs(): number;
}

export class LearnerAdmission {
  readonly #options: LearnerAdmissionOptions;

  constructor(options: LearnerAdmissionOptions) {
    this.#options = options;
  }

  /** Admits or refuses the learner: at once, or after half a tick if its id is in use. */
  introduced(handler: LearnerHandler, introduction: Introduction): void {
    const { self, acceptedEpoch, nowMs, timers, tickTimeMs } = this.#options;
    const { sid } = introduction;
    if (sid === self) {
      this.#refuse(
        handler,
        sid,
        "it uses this server's own id; check that each server has a different myid",
      );
      return;
    }

    // The new epoch must exceed the learner's, so a forged one could use up all epochs.
    const isVoter = introduction.type === "FOLLOWERINFO" && this.#options.isVoter(sid);
    const problem = implausibleAcceptedEpoch(introduction.acceptedEpoch, acceptedEpoch(), {
      isVoter,
    });
    if (problem !== null) {
      this.#refuse(handler, sid, problem);
      return;
    }

    const older = this.#olderConnections(handler, sid);
    if (older.length === 0) {
      handler.admit(introduction);
      return;
    }

    // The older connection may be dead without this server's knowledge, for example if the
    // learner's machine has restarted. A living learner in the broadcast phase answers a ping at
    // once.
    for (const other of older) {
      if (other.streaming) this.#options.ping(other);
    }
    const pingedMs = nowMs();
    const decide = (): void => this.#decide(handler, introduction, pingedMs);
    timers.set(`learner.${handler.link.socket}:admission`, tickTimeMs / 2, decide);
  }

  /** The older connections have had their time to answer. */
  #decide(handler: LearnerHandler, introduction: Introduction, pingedMs: number): void {
    if (handler.chart.done) return;

    const { sid } = introduction;
    const older = this.#olderConnections(handler, sid);
    if (older.some((other) => this.#isAlive(other, pingedMs))) {
      this.#refuse(
        handler,
        sid,
        "another server with the same id is already connected and responding; check that each " +
          "server has a different myid",
      );
      return;
    }

    // They are closed first, so that their acks are forgotten before the new connection counts.
    for (const other of older) other.closed("the same server has opened a newer connection");

    // A leader that waits for witnesses steps down when a follower leaves, and closes all links.
    if (!handler.chart.done) handler.admit(introduction);
  }

  #isAlive({ link, streaming }: LearnerHandler, pingedMs: number): boolean {
    if (streaming) return link.lastActivityMs > pingedMs;

    // A learner that is being synchronized answers no pings, and may be busy with its disk.
    return link.lastActivityMs > this.#options.nowMs() - this.#options.syncLimitMs;
  }

  /** The other connections that were admitted with this id. */
  #olderConnections(handler: LearnerHandler, sid: ServerId): LearnerHandler[] {
    return [...this.#options.learners()].filter(
      (other) => other !== handler && other.chart.context.sid === sid,
    );
  }

  #refuse(handler: LearnerHandler, sid: ServerId, reason: string): void {
    this.#options.logger({
      level: "warn",
      message: "a learner was rejected",
      data: { sid, from: handler.from, reason },
    });
    handler.refuse(reason);
  }
}
