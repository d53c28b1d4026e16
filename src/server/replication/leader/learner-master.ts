/**
 * What a leader and an observer master have in common: connections of learners, and the transfer of
 * history to them (LearnerMaster.java).
 */
import { isVoter } from "../../../../spec/quorum.ts";
import { type Epoch, formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { HotFunctions } from "../../../common/charts/hot-handlers.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { LogVisitor } from "../../persistence/storage-facts.ts";
import type { PacketLink } from "../packet-link.ts";
import type { PeerChart, PeerFunctions } from "../peer-chart.ts";
import type { RoleServices } from "../role-services.ts";
import type { HistorySender, HistorySenderOptions, LogStretch } from "./history-sender.ts";
import type { SyncedLearnerView } from "./leader-view.ts";
import { LearnerAdmission } from "./learner-admission.ts";
import type { HandlersLeader, Introduction, LearnerHandler } from "./learner-handler.ts";

export interface MasterParts {
  readonly LearnerHandler: typeof LearnerHandler;
  readonly HistorySender: typeof HistorySender;
}

export interface Learner {
  readonly handler: LearnerHandler;
  sender: HistorySender | null;
  /** Whether the end of its history transfer was determined, so that live packets follow. */
  forwarded: boolean;
}

export abstract class LearnerMaster<Parts extends MasterParts = MasterParts>
  implements HandlersLeader
{
  protected readonly services: RoleServices<Parts>;
  protected readonly chart: PeerChart;
  /** By the socket of the link. */
  readonly #learners = new Map<number, Learner>();
  readonly #admission: LearnerAdmission;

  constructor(services: RoleServices<Parts>, chart: PeerChart) {
    this.services = services;
    this.chart = chart;
    this.#admission = new LearnerAdmission({
      self: services.self,
      tickTimeMs: services.limits.tickTimeMs,
      syncLimitMs: services.limits.syncLimitMs,
      logger: services.logger,
      acceptedEpoch: () => chart.context.acceptedEpoch,
      learners: () => this.learners().map(({ handler }) => handler),
      isVoter: (sid) => isVoter(services.quorum, sid),
      ping: (handler) => this.ping(handler),
      nowMs: () => services.nowMs(),
      timers: services.charts.timers,
    });
  }

  // --- what differs

  abstract get progress(): HandlersLeader["progress"];
  abstract get recordsMoves(): boolean;
  abstract get hot(): HotFunctions<PeerFunctions>;
  abstract joined(handler: LearnerHandler, acceptedEpoch: Epoch): void;
  abstract epochAcked(handler: LearnerHandler, currentEpoch: number, lastZxid: Zxid): void;
  abstract newLeaderAcked(handler: LearnerHandler): void;
  /** From now on, the learner gets live packets. */
  protected abstract forward(handler: LearnerHandler): void;
  protected abstract ping(handler: LearnerHandler): void;

  /** The configuration for NEWLEADER. */
  get configText(): string {
    return this.services.configText;
  }

  // --- connections

  /** `from`: the learner's address, for reports. */
  accepted(link: PacketLink, from: string): void {
    this.add(link, from, false).chart.start();
  }

  protected add(link: PacketLink, from: string, forwarded: boolean): LearnerHandler {
    assert(!this.#learners.has(link.socket), "A link has one handler.");
    const handler = new this.services.parts.LearnerHandler(link, from, this.services, this);
    this.#learners.set(link.socket, { handler, sender: null, forwarded });
    return handler;
  }

  handler(socket: number): LearnerHandler | undefined {
    return this.#learners.get(socket)?.handler;
  }

  /** A copy, because handlers may be removed during the iteration. */
  protected learners(): Learner[] {
    return [...this.#learners.values()];
  }

  /** Learners that receive live packets. */
  protected streaming(): LearnerHandler[] {
    const handlers = [];
    for (const { handler } of this.#learners.values()) {
      if (handler.streaming) handlers.push(handler);
    }
    return handlers;
  }

  /** Everything written to the learner's link has been sent. */
  drained(socket: number): void {
    const learner = this.#learners.get(socket);
    if (learner === undefined) return;
    const { handler, sender } = learner;
    // A learner sends nothing while it receives a long history, so accepting data counts as a sign
    // of life.
    if (!handler.streaming) handler.link.lastHeardMs = this.services.nowMs();
    sender?.more();
  }

  closeLearners(reason: string): void {
    for (const { handler } of this.learners()) handler.closed(reason);
    this.#learners.clear();
  }

  left(handler: LearnerHandler, reason: string): void {
    this.#learners.get(handler.link.socket)?.sender?.cancel();
    this.#learners.delete(handler.link.socket);
    this.services.logger({
      level: "info",
      message: "a learner left",
      data: { sid: handler.sid, reason },
    });
  }

  /** Sends what was written to learners in this turn. */
  flush(effects: Effects): void {
    const { learnerMemoryBytes } = this.services.limits;
    for (const { handler } of this.#learners.values()) {
      handler.link.flush(effects);
      if (handler.link.kept > learnerMemoryBytes) {
        handler.closed(
          `it has not taken ${handler.link.kept} bytes (zoetrope.learnerMemory); ` +
            "it can synchronize again",
        );
      }
    }
  }

  /** Pings the learners, and ends the connections of those that are silent or `stuck`. */
  protected attend(stuck: (handler: LearnerHandler) => boolean): void {
    const { initLimitMs, syncLimitMs } = this.services.limits;
    const now = this.services.nowMs();
    for (const { handler } of this.learners()) {
      const silentMs = now - handler.link.lastHeardMs;
      const limitMs = handler.streaming ? syncLimitMs : initLimitMs;
      if (silentMs > limitMs || stuck(handler)) {
        handler.chart.send({ type: "LEARNER_SILENT" });
      } else if (handler.chart.hasTag("pinged")) {
        this.ping(handler);
      }
    }
  }

  // --- synchronization

  introduced(handler: LearnerHandler, introduction: Introduction): void {
    this.#admission.introduced(handler, introduction);
  }

  sendHistory(handler: LearnerHandler, learnerZxid: Zxid): void {
    const learner = this.#learners.get(handler.link.socket);
    assert(learner?.sender === null, "A connected learner is sent one history.");
    const { parts, state, logger, counters, charts } = this.services;
    // An observer master may lag behind its observer.
    const lastShared = this.chart.matches("leading") ? state.lastUpTo(learnerZxid) : learnerZxid;
    learner.sender = new parts.HistorySender(handler.link, {
      committedLog: state.committedLog,
      lastProcessed: () => state.lastProcessed,
      lastShared: lastShared < learnerZxid ? lastShared : undefined,
      // Only Apache's learners say nothing of an id.
      learnerAcceptedEpoch:
        handler.identity === undefined ? undefined : handler.chart.context.learnerAcceptedEpoch,
      readLog: (from, to, visitor) => this.#readLog(from, to, visitor),
      openSnapshot: () => state.slices(),
      forward: () => {
        learner.forwarded = true;
        this.forward(handler);
      },
      sent: () => handler.chart.send({ type: "HISTORY_SENT" }),
      broken: (reason) => handler.closed(reason),
      later: () =>
        charts.timers.set(`learner.${handler.link.socket}:history`, 0, () =>
          learner.sender?.more(),
        ),
      told: (plan, upTo) => {
        if (plan === "SNAP") {
          counters.snapsSent++;
        } else {
          counters.diffsSent++;
        }
        logger({
          level: "info",
          message: "synchronizing a learner",
          data: {
            sid: handler.sid,
            plan,
            learnerZxid: formatZxid(learnerZxid),
            upTo: formatZxid(upTo),
          },
        });
      },
    });
    learner.sender.start(learnerZxid);
  }

  #readLog(
    from: Zxid,
    to: Zxid,
    visitor: Parameters<HistorySenderOptions["readLog"]>[2],
  ): LogStretch {
    const whole: LogVisitor = {
      entry: (zxid, entry) => visitor.entry(zxid, entry),
      end: (outcome) => visitor.end(outcome === "complete"),
    };
    return this.services.log.readLog(from, to, whole, this.services.state.mostLogBytes);
  }

  // --- for the operator

  /** Resets the statistics, for `orst`. */
  resetStatistics(): void {
    for (const { handler } of this.learners()) {
      Object.assign(handler.link.traffic, { sent: 0, received: 0, requests: 0 });
    }
  }

  /** The running charts of its learners' handlers. */
  charts(): { readonly name: string; readonly chart: LearnerHandler["chart"] }[] {
    return this.learners().map(({ handler: { link, chart } }) => ({
      name: `learner.${link.socket}`,
      chart,
    }));
  }

  /** Learners that receive live packets. */
  views(): SyncedLearnerView[] {
    return this.streaming().map((handler) => ({
      id: handler.sid,
      kind: handler.kind,
      from: handler.from,
      connectedAtMs: handler.link.openedMs,
      traffic: handler.link.traffic,
      ...this.lagOf(handler),
      unsentBytes: handler.link.unsent,
    }));
  }

  /** Observers acknowledge nothing. */
  protected lagOf(
    _handler: LearnerHandler,
  ): Pick<SyncedLearnerView, "unackedTxns" | "unackedSinceMs"> {
    return { unackedTxns: 0, unackedSinceMs: null };
  }
}
