/**
 * The work of a follower or observer with one leader: first synchronization, then the broadcast
 * phase, in which it serves clients and forwards their writes (Follower.java, Observer.java,
 * FollowerZooKeeperServer). Only the peer chart knows the phase.
 */
import {
  type Epoch,
  formatZxid,
  makeZxid,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { assert, required } from "../../../common/assert.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { identityIn, identityLine } from "../../../common/protocol/quorum/identity.ts";
import {
  ANY_ORDER_TIMEOUT,
  PacketType,
  type QuorumPacket,
  RENEWAL_SESSION_ID,
  SESSION_CHECK_ZXID,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import { threshold } from "../../../common/threshold.ts";
import type { LoggedTxn } from "../../persistence/storage-facts.ts";
import type { ActiveSession, Upstream, WriteRequest } from "../../requests/upstream.ts";
import type { MasterParts } from "../leader/learner-master.ts";
import { type HotPacket, LeaderConnection } from "../leader-connection.ts";
import { ObserverMaster } from "../observer/observer-master.ts";
import type { PacketLink } from "../packet-link.ts";
import type { PeerChart } from "../peer-chart.ts";
import type { RoleServices } from "../role-services.ts";
import type { LearnerBroadcast, LearnerBroadcastState } from "./learner-broadcast.ts";
import type { LearnerHistory, LearnerHistoryState } from "./learner-history.ts";

interface LearnerParts extends MasterParts {
  readonly LearnerHistory: typeof LearnerHistory;
  readonly LearnerBroadcast: typeof LearnerBroadcast;
}

/** State of the role between two steps, as stored by the model checker. */
export interface LearnerState {
  readonly link: PacketLink;
  readonly history: LearnerHistoryState | null;
  readonly broadcast: LearnerBroadcastState | null;
}

export class LearnerRole implements Upstream {
  readonly serverId: ServerId;
  readonly mode: "follower" | "observer";
  readonly connection: LeaderConnection;
  protected readonly services: RoleServices<LearnerParts>;
  protected readonly chart: PeerChart;
  readonly #writer = new JuteWriter(4096);
  /** Exists from the leader's synchronization plan until this server serves. */
  history: LearnerHistory | null = null;
  /** Exists while this server serves. */
  broadcast: LearnerBroadcast | null = null;
  /** Exists while this server serves clients and observers. */
  observers: ObserverMaster | null = null;
  /** The configuration in the leader's NEWLEADER. */
  #configurationOfEpoch = "";
  /** Those that the leader has not answered, in order. */
  readonly #sessionChecks: ((isAlive: boolean) => void)[] = [];

  constructor(link: PacketLink, services: RoleServices<LearnerParts>, chart: PeerChart) {
    this.services = services;
    this.chart = chart;
    this.serverId = services.self;
    this.mode = chart.matches("observing") ? "observer" : "follower";
    this.connection = new LeaderConnection(link, {
      self: services.self,
      event: (event) => chart.send(event),
      leadersConfiguration: (text) => {
        this.#configurationOfEpoch = text;
        services.membership.follows(text);
      },
      hot: (type, packet) => this.hot(type, packet),
      nowMs: () => services.nowMs(),
    });
  }

  /** For callers that rely on the phase of the peer chart. */
  get synchronizing(): LearnerHistory {
    return required(this.history, "The learner is being synchronized.");
  }

  get serving(): LearnerBroadcast {
    return required(this.broadcast, "The learner is in the broadcast phase.");
  }

  get state(): LearnerState {
    const { history, broadcast } = this;
    return {
      link: this.connection.link,
      history: history?.state ?? null,
      broadcast: broadcast?.state ?? null,
    };
  }

  /** Restores `state`. */
  resume({ history, broadcast }: LearnerState): void {
    if (history !== null) {
      this.history = this.#newHistory(history.lastReceived);
      this.history.resume(history);
    }
    if (broadcast !== null) {
      this.broadcast = this.#newBroadcast();
      this.broadcast.resume(broadcast);
    }
  }

  /**
   * The leader's configuration, which differs from this server's while servers are restarted with
   * another one.
   */
  get leadersText(): string {
    const { membership, configText } = this.services;
    return membership.version > 0 ? configText : this.#configurationOfEpoch;
  }

  /** Starts buffering the txns after `after`. */
  openHistory(after: Zxid): void {
    assert(
      this.history === null && this.broadcast === null,
      "A learner is synchronized once by each leader.",
    );
    this.services.state.exact(false);
    this.history = this.#newHistory(after);
  }

  receiveSnapshot(zxid: Zxid): void {
    const { logger, state } = this.services;
    logger({
      level: "info",
      message: "receiving the leader's tree",
      data: { zxid: formatZxid(zxid) },
    });
    this.connection.receiveSnapshot(state.receive(zxid), zxid);
  }

  logHistory(): void {
    const { log, state } = this.services;
    // A truncation has loaded the tree again, which ends with an exact one.
    state.exact(false);
    this.synchronizing.logCommitted();
    // Nothing is written, so the log never reports `appended`.
    if (!log.logsTxns) this.synchronizing.appended(state.lastProcessed);
  }

  /** Synchronization is complete: logs the txns that are still buffered, and serves. */
  open(): void {
    const { state, clients, servesObservers } = this.services;
    if (servesObservers && this.mode === "follower") {
      this.observers = new ObserverMaster(this, this.services, this.chart);
    }
    const broadcast = this.#newBroadcast();
    const rest = this.synchronizing.takeRest();
    this.history = null;
    this.broadcast = broadcast;
    // Apache's leader cannot tell an observer from its master, to which a client that seems to be
    // here may have moved.
    if (this.mode === "observer" && !this.connection.recordsMoves) clients.close();
    clients.open(this, this.chart.context.newEpoch, rest.entries.at(-1)?.zxid);
    for (const { zxid, entry } of rest.entries) broadcast.proposal(zxid, entry);
    for (let i = 0; i < rest.committed; i++) broadcast.commit((rest.entries[i] as LoggedTxn).zxid);
    state.exact(true);
  }

  /** @returns txns that are logged here and not committed */
  close(): LoggedTxn[] {
    const uncommitted = this.serving.takeUncommitted();
    this.broadcast = null;
    this.observers?.close();
    this.observers = null;
    return uncommitted;
  }

  acknowledgeNewLeader(epoch: Epoch): void {
    this.connection.ack(makeZxid(epoch, 0));
  }

  /** Called every half tick: checks whether the leader has been heard in time. */
  tick(): void {
    const { initLimitMs, syncLimitMs } = this.services.limits;
    const limitMs = this.broadcast === null ? initLimitMs : syncLimitMs;
    const silentMs = this.services.nowMs() - this.connection.link.lastHeardMs;
    if (silentMs > limitMs) {
      this.connection.lost(`nothing heard from the leader for ${Math.round(silentMs)} ms`);
    } else {
      this.observers?.tick();
    }
  }

  submit(request: WriteRequest): void {
    if (this.observers?.hasMoved(request.sessionId) === true) return;
    const { connection, services } = this;
    const applied = connection.recordsMoves ? services.state.lastProcessed : -1;
    // Only createSession has no identities, because the client has not authenticated yet.
    connection.request(
      request,
      request.op === OpCode.createSession ? null : request.authInfo,
      applied,
    );
  }

  sync(request: WriteRequest): void {
    this.observers?.syncs();
    this.connection.request(request, request.authInfo);
  }

  revalidate(sessionId: SessionId, timeoutMs: number): void {
    this.observers?.resumes(sessionId);
    const writer = this.#writer;
    writer.int64(sessionId);
    writer.int(timeoutMs);
    this.connection.link.send(PacketType.REVALIDATE, -1, writer.take());
  }

  /** Nothing to do: a learner reports active sessions with `renew`. */
  touch(): void {}

  checkSession({ sessionId, timeoutMs }: ActiveSession, answer: (isAlive: boolean) => void): void {
    if (!this.connection.checksSessions) return;
    this.#sessionChecks.push(answer);
    const writer = this.#writer;
    writer.int64(sessionId);
    writer.int(timeoutMs);
    this.connection.link.send(PacketType.REVALIDATE, SESSION_CHECK_ZXID, writer.take());
  }

  keepAlive(sessions: readonly ActiveSession[]): void {
    const writer = this.#writer;
    for (const { sessionId, timeoutMs } of sessions) {
      writer.int64(sessionId);
      writer.int(timeoutMs);
    }
    this.report(writer.take());
  }

  get asksQuorum(): boolean {
    return this.connection.recordsMoves;
  }

  renew(sessions: readonly ActiveSession[]): void {
    this.keepAlive(sessions);
    this.revalidate(RENEWAL_SESSION_ID, this.connection.recordsMoves ? ANY_ORDER_TIMEOUT : 0);
  }

  /** Tells the leader about active sessions. `touches`: the id and timeout of each. */
  report(touches: Buffer): void {
    for (let at = 0; at < touches.length; at += MAX_REPORT_BYTES.value) {
      this.connection.link.send(
        PacketType.PING,
        -1,
        touches.subarray(at, at + MAX_REPORT_BYTES.value),
      );
    }
  }

  protected hot(type: HotPacket, packet: QuorumPacket): void {
    const perform = this.chart.hot[type];
    if (perform !== undefined) {
      perform(packet);
    }
    // The chart decides whether it ignores the packet or reports it as unexpected.
    else {
      this.chart.send({ type });
    }
  }

  /**
   * The packet's bytes are valid only during the call. An empty entry cannot be decoded, which the
   * replica reports as a violation by the leader.
   */
  entryOf({ zxid, data }: QuorumPacket): Buffer {
    return this.services.state.keep(zxid, data ?? NOTHING);
  }

  /** A ping may name the ensemble's id. The answer names the one on this server's disk. */
  pinged({ zxid, data }: QuorumPacket): void {
    const { identity } = this.services;
    const told = data === null ? undefined : identityIn(String(data));
    if (told !== undefined) identity?.told(told);
    const answer =
      told !== undefined && identity?.isDurable
        ? Buffer.from(identityLine(identity.stored))
        : NOTHING;
    this.connection.link.send(PacketType.PING, zxid, answer);
  }

  synced(): void {
    if (this.observers?.synced() !== true) this.services.clients.synced();
  }

  revalidated(packet: QuorumPacket): void {
    if (packet.data === null) return;
    const reader = new JuteReader(packet.data);
    const sessionId = reader.int64() as SessionId;
    const valid = reader.bool();
    if (packet.zxid === SESSION_CHECK_ZXID) return this.#sessionChecks.shift()?.(valid);
    if (this.observers?.revalidated(packet, sessionId, valid) === true) return;
    if (sessionId === RENEWAL_SESSION_ID) {
      this.services.clients.renewed();
    } else {
      this.services.clients.revalidated(sessionId, valid);
    }
  }

  #newHistory(lastLogged: Zxid): LearnerHistory {
    const { parts, log, state } = this.services;
    return new parts.LearnerHistory({
      lastLogged,
      log: (zxid, entry) => log.append(zxid, entry),
      deliver: (zxid, entry) => state.deliver(zxid, entry),
      logged: () => this.chart.send({ type: "HISTORY_LOGGED" }),
      broken: (reason) => this.#broken(reason),
    });
  }

  #newBroadcast(): LearnerBroadcast {
    const { parts, log, state } = this.services;
    const { observers } = this;
    const deliver = (zxid: Zxid, entry: Buffer): void => state.deliver(zxid, entry);
    const deliverToAll = (zxid: Zxid, entry: Buffer): void => {
      state.deliver(zxid, entry);
      observers?.committed(zxid, entry);
    };
    return new parts.LearnerBroadcast({
      log: (zxid, entry) => log.append(zxid, entry),
      deliver: observers === null ? deliver : deliverToAll,
      lastDelivered: () => state.lastProcessed,
      ack: (zxid) => {
        if (this.mode === "follower") this.connection.ack(zxid);
      },
      broken: (reason) => this.#broken(reason),
    });
  }

  /** This cannot happen among correct servers. */
  #broken(reason: string): void {
    this.services.logger({
      level: "error",
      message: "the leader's history does not match this server's",
      data: { reason },
    });
    this.connection.lost(reason);
  }
}

const NOTHING = Buffer.alloc(0);
/** 256 sessions, which a leader accepts even with a low `jute.maxbuffer`. */
const MAX_REPORT_BYTES = threshold("session report", 256 * 12, 12);
