/**
 * Decides which learners may join a leader. The quorum port has no authentication by default, so an
 * unknown process may claim a follower's id; the connected follower keeps it as long as it is
 * alive. Apache ZooKeeper accepts the newest connection.
 */
import type { Epoch, ServerId } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import type { Timers } from "../../../common/io/timers.ts";
import { implausibleAcceptedEpoch } from "../plausibility-checks.ts";
import type { Introduction, LearnerHandler } from "./learner-handler.ts";

export interface LearnerAdmissionOptions {
  readonly self: ServerId;
  readonly tickTimeMs: number;
  readonly syncLimitMs: number;
  readonly logger: Logger;
  /** All connected learners, including new ones. */
  learners(): Iterable<LearnerHandler>;
  /** The leader's own acceptedEpoch. */
  acceptedEpoch(): Epoch;
  isVoter(sid: ServerId): boolean;
  ping(handler: LearnerHandler): void;
  nowMs(): number;
  readonly timers: Timers;
}

export class LearnerAdmission {
  readonly #options: LearnerAdmissionOptions;

  constructor(options: LearnerAdmissionOptions) {
    this.#options = options;
  }

  introduced(handler: LearnerHandler, introduction: Introduction): void {
    const { self, isVoter, acceptedEpoch, nowMs, timers, tickTimeMs } = this.#options;
    const { sid } = introduction;
    const voter = introduction.type === "FOLLOWERINFO" && isVoter(sid);
    if (sid === self) return this.#refuse(handler, sid, "it claims to be this server");
    const implausible = implausibleAcceptedEpoch(
      introduction.acceptedEpoch,
      acceptedEpoch(),
      voter,
    );
    if (implausible !== null) return this.#refuse(handler, sid, implausible);
    const older = this.#older(handler, sid);
    if (older.length === 0) return handler.admit(introduction);
    // Checks whether the older connection is alive: a learner in the broadcast phase answers a ping
    // at once.
    for (const other of older) if (other.streaming) this.#options.ping(other);
    const sinceMs = nowMs();
    const decide = (): void => this.#decide(handler, introduction, sinceMs);
    timers.set(`learner.${handler.link.socket}:admission`, tickTimeMs / 2, decide);
  }

  #decide(handler: LearnerHandler, introduction: Introduction, sinceMs: number): void {
    if (handler.chart.done) return;
    const older = this.#older(handler, introduction.sid);
    if (older.some((other) => this.#lives(other, sinceMs))) {
      return this.#refuse(
        handler,
        introduction.sid,
        "the server with that number is connected and alive",
      );
    }
    for (const other of older) other.closed("replaced by a newer connection");
    handler.admit(introduction);
  }

  /** A learner that is being synchronized may be busy with its disk and therefore not answer. */
  #lives({ link, streaming }: LearnerHandler, askedMs: number): boolean {
    return streaming
      ? link.lastHeardMs > askedMs
      : link.lastHeardMs > this.#options.nowMs() - this.#options.syncLimitMs;
  }

  #older(handler: LearnerHandler, sid: ServerId): LearnerHandler[] {
    return [...this.#options.learners()].filter(
      (other) => other !== handler && other.chart.context.sid === sid,
    );
  }

  #refuse(handler: LearnerHandler, sid: ServerId, reason: string): void {
    this.#options.logger({
      level: "warn",
      message: "a learner was refused",
      data: { sid, from: handler.from, reason },
    });
    handler.refuse(reason);
  }
}
