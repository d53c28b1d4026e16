/**
 * The base class of the two kinds of server that learners connect to: a leader (`LeaderRole`), and
 * a follower that serves observers in the leader's place (`ObserverMaster`). It keeps a
 * `LearnerHandler` for each connection, admits learners, sends them their missing history, and
 * drops those that are silent or too slow (LearnerMaster.java).
 *
 * "Live packets" are the new proposals and commits that a learner gets after that history.
 */
import { mayKeepHistory, wouldEraseOtherHistory } from "../../../../spec/ensemble/histories.ts";
import {
  type Finding,
  findingOf,
  lastZxidOf,
  withJump,
} from "../../../../spec/ensemble/lineage.ts";
import { isVoter } from "../../../../spec/quorum.ts";
import { type Epoch, formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { HotFunctions } from "../../../common/charts/hot-handlers.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { encodeSender, txnIdOfEntry } from "../../../common/protocol/lineage-text.ts";
import { APACHE } from "../../../common/protocol/quorum/peer-version.ts";
import { apacheHistoryAtStake } from "../../config/operator-advice.ts";
import type { LogVisitor } from "../../persistence/storage-facts.ts";
import type { PacketLink } from "../links/packet-link.ts";
import type { PeerChart, PeerFunctions } from "../services/peer-chart.ts";
import type { RoleServices } from "../services/role-services.ts";
import { HistorySender, type HistorySenderOptions, type LogStretch } from "./history-sender.ts";
import type { SyncedLearnerView } from "./leader-view.ts";
import { LearnerAdmission } from "./learner-admission.ts";
import { type Introduction, LearnerHandler, type LearnerHandlerOwner } from "./learner-handler.ts";

/** A connected learner. */
export interface Learner {
  readonly handler: LearnerHandler;

  /** null until its history transfer has begun. */
  sender: HistorySender | null;

  /** Whether the end of its history transfer is fixed, so that it gets live packets. */
  forwarded: boolean;
}

export abstract class LearnerMaster<Services extends RoleServices = RoleServices>
  implements LearnerHandlerOwner
{
  protected readonly services: Services;
  protected readonly chart: PeerChart<LearnerHandler>;

  /** By the socket of the link. */
  readonly #learners = new Map<number, Learner>();

  /**
   * Those of `#learners` that have introduced themselves. Each turn visits only these, so that
   * thousands of silent connections do not slow down the writes.
   */
  readonly #introduced = new Set<LearnerHandler>();

  readonly #admission: LearnerAdmission;

  /** Monotonic time in ms of the last `checkLearners`, or of the start of this role. */
  #lastCheckMs: number;

  constructor(services: Services, chart: PeerChart<LearnerHandler>) {
    this.services = services;
    this.#lastCheckMs = services.nowMs();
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

  // --- what a leader and an observer master do differently; see `LearnerHandlerOwner`

  abstract get progress(): LearnerHandlerOwner["progress"];
  abstract get recordsMoves(): boolean;
  abstract get preparesKeeperWrites(): boolean;

  /** Whether a learner may have committed txns that this server has not applied yet. */
  abstract get mayLag(): boolean;

  /** The last zxid of this epoch so far; null if another server assigns them. */
  protected abstract get lastProposed(): Zxid | null;

  abstract get hot(): HotFunctions<PeerFunctions<LearnerHandler>>;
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

  /** Takes a new connection. `from`: the learner's address, for log messages. */
  accepted(link: PacketLink, from: string): void {
    this.add(link, from, { forwarded: false, isNew: true }).chart.start();
  }

  /** Creates the handler of a link, without starting its chart. */
  protected add(
    link: PacketLink,
    from: string,
    { forwarded, isNew = false }: Pick<Learner, "forwarded"> & { isNew?: boolean },
  ): LearnerHandler {
    assert(
      !this.#learners.has(link.socket),
      "Each connection from a follower or observer has only one handler.",
    );
    const handler = new LearnerHandler(link, from, this.services, this);
    this.#learners.set(link.socket, { handler, sender: null, forwarded });
    if (!isNew) this.#introduced.add(handler);
    return handler;
  }

  handler(socket: number): LearnerHandler | undefined {
    return this.#learners.get(socket)?.handler;
  }

  /** All connected learners. This is a copy, because learners may leave during an iteration. */
  protected learners(): Learner[] {
    return [...this.#learners.values()];
  }

  /** The learners that are synchronized and take part in the broadcast. */
  protected streaming(): LearnerHandler[] {
    const handlers = [];
    for (const handler of this.#introduced) {
      if (handler.streaming) handlers.push(handler);
    }
    return handlers;
  }

  /** Everything written to the learner's link has been sent. */
  drained(socket: number): void {
    const learner = this.#learners.get(socket);
    if (learner === undefined) return;

    // A learner sends nothing while it receives a long history, so accepting data counts as a sign
    // of life.
    const { handler, sender } = learner;
    if (!handler.streaming) handler.link.markActive(this.services.nowMs());

    sender?.sendMore();
  }

  closeLearners(reason: string): void {
    for (const { handler } of this.learners()) handler.closed(reason);
    this.#learners.clear();
    this.#introduced.clear();
  }

  /** The connection of a learner has ended. */
  left(handler: LearnerHandler, reason: string): void {
    const learner = this.#learners.get(handler.link.socket);
    learner?.sender?.cancel();
    this.#learners.delete(handler.link.socket);
    this.#introduced.delete(handler);

    this.services.logger({
      level: "info",
      message: "a learner left",
      data: { sid: handler.sid, reason },
    });
  }

  /** Sends what was written to learners in this turn. */
  flush(effects: Effects): void {
    const { learnerMemoryBytes } = this.services.limits;
    for (const handler of this.#introduced) {
      handler.link.flush(effects);

      // The leader does not wait for a learner that a quorum can do without, so the packets for a
      // slow one would pile up until the memory is full.
      if (handler.link.bufferedBytes > learnerMemoryBytes) {
        handler.closed(
          `it reads too slowly: ${handler.link.bufferedBytes} bytes are waiting for it ` +
            "(zoetrope.learnerMemory); it can synchronize again",
        );
      }
    }
  }

  /** Pings the learners, and disconnects those that are silent or for which `isStuck` holds. */
  protected checkLearners(isStuck: (handler: LearnerHandler) => boolean): void {
    const { initLimitMs, syncLimitMs, tickTimeMs } = this.services.limits;
    const now = this.services.nowMs();
    const lastCheckMs = this.#lastCheckMs;
    const wasPaused = now - lastCheckMs > tickTimeMs;
    this.#lastCheckMs = now;

    for (const { handler } of this.learners()) {
      // What this process reads after a pause may have been sent when the pause began. If that
      // counted as news, a replaced leader would keep its observers for a second syncLimit.
      if (wasPaused && handler.streaming) {
        handler.link.markActive(Math.min(handler.link.lastActivityMs, lastCheckMs));
      }

      // Synchronization may take long, so it has its own time limit.
      const silentMs = now - handler.link.lastActivityMs;
      const limitMs = handler.streaming ? syncLimitMs : initLimitMs;

      if (silentMs > limitMs || isStuck(handler)) {
        handler.chart.send({ type: "LEARNER_SILENT" });
      } else if (handler.chart.hasTag("pinged")) {
        this.ping(handler);
      }
    }
  }

  // --- synchronization

  introduced(handler: LearnerHandler, introduction: Introduction): void {
    this.#introduced.add(handler);
    this.#admission.introduced(handler, introduction);
  }

  /** Sends the learner what it lacks after `learnerZxid`, and then live packets. */
  sendHistory(handler: LearnerHandler, learnerZxid: Zxid): void {
    const { state, charts, history, logger } = this.services;
    const learner = this.#learners.get(handler.link.socket);
    assert(
      learner?.sender === null,
      "A follower or observer is synchronized only once on each connection.",
    );

    const isApache = handler.version === APACHE;
    if (isApache && wouldEraseOtherHistory(history.lineage, this.lastProposed, learnerZxid)) {
      // The link stays open until initLimit, because Apache's server retries without a pause.
      logger(apacheHistoryAtStake(handler.sid, learnerZxid));
      return;
    }

    learner.sender = new HistorySender(handler.link, {
      committedLog: state.committedLog,
      lastProcessed: () => state.lastProcessed,
      ...this.#comparisonWith(handler, learnerZxid),
      learnerAcceptedEpoch: isApache ? undefined : handler.chart.context.learnerAcceptedEpoch,
      readLog: (from, to, visitor) => this.#readLog(from, to, visitor),
      openSnapshot: () => state.slices(),
      forward: () => {
        assert(!learner.forwarded, "A learner is registered for new transactions only once.");
        learner.forwarded = true;
        this.forward(handler);
      },
      sent: () => {
        assert(learner.forwarded, "A learner gets all transactions after its transferred history.");
        handler.chart.send({ type: "HISTORY_SENT" });
      },
      broken: (reason) => handler.closed(reason),
      scheduleMore: () =>
        charts.timers.set(`learner.${handler.link.socket}:history`, 0, () =>
          learner.sender?.sendMore(),
        ),
      planChosen: (plan, upTo) => this.#recordPlan(handler, plan, learnerZxid, upTo),
    });
    learner.sender.start(learnerZxid);
  }

  /** Compares the lineages for one transfer. Apache's learners name none, and go by zxids. */
  #comparisonWith(
    { version, lineage: theirs }: LearnerHandler,
    learnerZxid: Zxid,
  ): Pick<HistorySenderOptions, "mayKeepHistory" | "senderData"> {
    const { history } = this.services;
    if (version === APACHE) {
      return { mayKeepHistory: () => true, senderData: () => null };
    }

    let finding: Finding = "unknown";
    return {
      mayKeepHistory: (plan, entry) => {
        // An empty history is the beginning of every history.
        if (learnerZxid <= 0) return true;
        if (lastZxidOf(theirs) !== learnerZxid) return false;

        const own = history.lineage;
        const idIfLast = learnerZxid === lastZxidOf(own) ? own.lastTxnId : null;
        finding = findingOf(entry ? txnIdOfEntry(entry) : idIfLast, theirs.lastTxnId);
        return mayKeepHistory(plan, own, theirs, finding);
      },

      senderData: (jump) =>
        encodeSender({
          lineage: jump ? withJump(history.lineage, ...jump) : history.lineage,
          finding,
          isEstablished: this.chart.hasTag("established"),
          mayLag: this.mayLag,
        }),
    };
  }

  #recordPlan({ sid }: LearnerHandler, plan: string, learnerZxid: Zxid, upTo: Zxid): void {
    const { logger, counters } = this.services;
    if (plan === "SNAP") {
      counters.snapsSent++;
    } else {
      counters.diffsSent++;
    }

    logger({
      level: "info",
      message: "synchronizing a learner",
      data: { sid, plan, learnerZxid: formatZxid(learnerZxid), upTo: formatZxid(upTo) },
    });
  }

  #readLog(
    from: Zxid,
    to: Zxid,
    visitor: Parameters<HistorySenderOptions["readLog"]>[2],
  ): LogStretch {
    const { log, state } = this.services;
    const logVisitor: LogVisitor = {
      entry: (zxid, entry) => visitor.entry(zxid, entry),
      end: (outcome) => visitor.end(outcome === "complete"),
    };
    return log.readLog(from, to, logVisitor, state.maxLogBytes);
  }

  // --- for the operator

  /** Resets the numbers of packets of all learners, for the command `orst`. */
  resetStatistics(): void {
    for (const { handler } of this.learners()) handler.link.resetTraffic();
  }

  /** The running charts of the learners' handlers. */
  charts(): { readonly name: string; readonly chart: LearnerHandler["chart"] }[] {
    return this.learners().map(({ handler: { link, chart } }) => ({
      name: `learner.${link.socket}`,
      chart,
    }));
  }

  /** What the operator sees of each synchronized learner. */
  views(): SyncedLearnerView[] {
    return this.streaming().map((handler) => ({
      id: handler.sid,
      kind: handler.kind,
      from: handler.from,
      connectedAtMs: handler.link.openedMs,
      traffic: handler.link.traffic,
      ...this.lagOf(handler),
      unsentBytes: handler.link.unsentBytes,
    }));
  }

  /** How far a learner is behind with its acks. By default not at all: observers send none. */
  protected lagOf(
    _handler: LearnerHandler,
  ): Pick<SyncedLearnerView, "unackedTxns" | "unackedSinceMs"> {
    return { unackedTxns: 0, unackedSinceMs: null };
  }
}
