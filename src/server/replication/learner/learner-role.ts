/**
 * The work of a learner (a follower or an observer) with one leader (Follower.java, Observer.java,
 * FollowerZooKeeperServer). `Peer` creates the role for each connection to a leader, and calls it
 * as the peer chart (spec/peer/learner.states.ts) goes through the phases.
 *
 * During synchronization, a `LearnerHistory` buffers the leader's txns. In the broadcast phase, a
 * `LearnerBroadcast` logs and applies them, and this role is the `Upstream` of the server's
 * clients: it forwards their writes, syncs and sessions to the leader, and passes the answers back.
 */
import { apacheSender, type Comparison } from "../../../../spec/ensemble/histories.ts";
import type { PeerEvent } from "../../../../spec/peer/setup.ts";
import {
  type Epoch,
  formatZxid,
  makeZxid,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { assert, required } from "../../../common/assert.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { identityIn, identityLine } from "../../../common/protocol/quorum/identity.ts";
import {
  ANY_ORDER_TIMEOUT,
  PacketType,
  type QuorumPacket,
  RENEWAL_SESSION_ID,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import { decodeRevalidation } from "../../../common/protocol/quorum/session-packets.ts";
import { secretIn } from "../../../common/protocol/quorum/session-secret.ts";
import { threshold } from "../../../common/threshold.ts";
import type { LoggedTxn } from "../../persistence/storage-facts.ts";
import type {
  ActiveSession,
  AuthorityLink,
  Upstream,
  WriteRequest,
} from "../../sessions/upstream.ts";
import { type HotPacket, LeaderConnection } from "../links/leader-connection.ts";
import type { PacketLink } from "../links/packet-link.ts";
import { ObserverMaster } from "../observer/observer-master.ts";
import type { PeerChart } from "../services/peer-chart.ts";
import type { RoleServices } from "../services/role-services.ts";
import { LearnerBroadcast, type LearnerBroadcastState } from "./learner-broadcast.ts";
import { LearnerHistory, type LearnerHistoryState } from "./learner-history.ts";

/** State of the role between two steps, as stored by the model checker. */
export interface LearnerState {
  readonly link: PacketLink;

  /** What the leader's packets have told this server. */
  readonly known: Readonly<Pick<LeaderConnection, "version" | "identity" | "secret">>;

  readonly history: LearnerHistoryState | null;
  readonly broadcast: LearnerBroadcastState | null;
}

const NOTHING = Buffer.alloc(0);

/** The id and the timeout of a session in a report. */
const SESSION_BYTES = 12;

/** A report has at most 256 sessions, which a leader accepts even with a low `jute.maxbuffer`. */
const MAX_REPORT_BYTES = threshold("session report", 256 * SESSION_BYTES, SESSION_BYTES);

export class LearnerRole implements Upstream, AuthorityLink {
  readonly serverId: ServerId;
  readonly mode: "follower" | "observer";
  readonly connection: LeaderConnection;
  readonly #services: RoleServices;
  readonly #chart: PeerChart;
  readonly #writer = new JuteWriter(4096);

  /** Exists from the leader's DIFF, TRUNC or SNAP until this server serves. */
  history: LearnerHistory | null = null;

  /** Exists while this server serves. */
  broadcast: LearnerBroadcast | null = null;

  /** Exists while this follower serves, if observers may learn from it (`observerMasterPort`). */
  observers: ObserverMaster | null = null;

  /** How the two histories compared, if the leader has sent a TRUNC or SNAP. */
  comparison: Comparison | null = null;

  /** The configuration in the leader's NEWLEADER. */
  #configurationOfEpoch = "";

  constructor(link: PacketLink, services: RoleServices, chart: PeerChart) {
    this.#services = services;
    this.#chart = chart;
    this.serverId = services.self;
    this.mode = chart.matches("observing") ? "observer" : "follower";
    this.connection = new LeaderConnection(link, {
      self: services.self,
      event: (event) => this.#passToChart(event),
      leadersConfiguration: (text) => {
        this.#configurationOfEpoch = text;
        services.membership.follows(text);
      },
      hot: (type, packet) => this.#hot(type, packet),
      hasTime: () => this.broadcast === null || services.state.hasTime(),
      nowMs: () => services.nowMs(),
    });
  }

  #passToChart(event: PeerEvent): void {
    const { history } = this.#services;
    const { leader, acceptedEpoch, currentEpoch, newEpoch } = this.#chart.context;

    // The chart leaves such a leader, and the next election would find the same one at once.
    if (event.type === "LEADERINFO" && event.epoch < acceptedEpoch && leader !== null) {
      history.leaderIsOutdated(leader, event.epoch, currentEpoch);
    }

    if (event.type === "NEWLEADER") {
      this.#services.floor.leaderSaid(event.epoch, this.connection.floorMs ?? 0);
    }

    if (event.type === "TRUNC" || event.type === "SNAP") {
      const isObserver = this.mode === "observer";
      const sender = this.connection.sender ?? apacheSender(event.zxid, newEpoch, { isObserver });
      this.comparison = history.compareWith(sender, newEpoch);
      this.#chart.send({ ...event, comparison: this.comparison });
    } else {
      this.#chart.send(event);
    }
  }

  /** The history, for callers that rely on the synchronization phase. */
  get synchronizing(): LearnerHistory {
    return required(this.history, "This server is synchronizing with its leader.");
  }

  /** The broadcast, for callers that rely on the broadcast phase. */
  get serving(): LearnerBroadcast {
    return required(
      this.broadcast,
      "This server has finished synchronizing with its leader, and is in the broadcast phase.",
    );
  }

  get state(): LearnerState {
    const { history, broadcast } = this;
    const { link, version, identity, secret } = this.connection;
    return {
      link,
      known: { version, identity, secret },
      history: history?.state ?? null,
      broadcast: broadcast?.state ?? null,
    };
  }

  /** Restores `state`. */
  resume({ known, history, broadcast }: LearnerState): void {
    Object.assign(this.connection, known);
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
   * The leader's configuration, for this server's own observers. A configuration without a version
   * may differ from the leader's, while servers are restarted with another one.
   */
  get leadersConfigText(): string {
    const { membership, configText } = this.#services;
    return membership.version > 0 ? configText : this.#configurationOfEpoch;
  }

  // --- synchronization

  /** Starts buffering the txns after `after`. */
  openHistory(after: Zxid): void {
    assert(
      this.history === null && this.broadcast === null,
      "A follower or observer is synchronized only once by each leader.",
    );

    // The txns that will be applied now may be truncated if this leader is never established.
    this.#services.state.setExact(false);
    this.history = this.#newHistory(after);
  }

  /** The leader has sent SNAP: the following bytes are its tree, which replaces this server's. */
  receiveSnapshot(zxid: Zxid): void {
    const { logger, state } = this.#services;
    logger({
      level: "info",
      message: "receiving the leader's tree",
      data: { zxid: formatZxid(zxid) },
    });
    this.connection.receiveSnapshot(state.receive(zxid), zxid);
  }

  /** The leader has sent NEWLEADER: logs and applies the committed txns that it has sent. */
  logHistory(): void {
    const { log, state } = this.#services;

    // After a TRUNC, recovery has loaded the tree again and has marked it as exact.
    state.setExact(false);
    this.synchronizing.logCommitted();

    // An observer without a log writes nothing, so it would wait for `appended` for ever.
    if (!log.logsTxns) this.synchronizing.appended(state.lastProcessed);
  }

  /** Tells the leader that this server has stored its history and its epoch. */
  acknowledgeNewLeader(epoch: Epoch): void {
    this.connection.ack(makeZxid(epoch, 0));
  }

  // --- broadcast

  /** The leader has sent UPTODATE, so its epoch is established: starts serving. */
  open(): void {
    const { state, clients, servesObservers } = this.#services;

    // This comes before the broadcast, which passes each committed txn on to the observers.
    if (servesObservers && this.mode === "follower") {
      this.observers = new ObserverMaster(this, this.#services, this.#chart);
    }

    const broadcast = this.#newBroadcast();
    const rest = this.synchronizing.takeRest();
    this.history = null;
    this.broadcast = broadcast;

    // Clients may have stayed connected since the last role. But Apache's leader cannot tell an
    // observer from the follower that it learns from. If a client has moved to that follower, the
    // leader would still accept writes from its old connection here.
    if (this.mode === "observer" && !this.connection.recordsMoves) clients.close();
    clients.open(this, this.#chart.context.newEpoch, rest.entries.at(-1)?.zxid);

    // A serving leader has gone on proposing and committing since NEWLEADER. These txns could not
    // be logged earlier, because their acks must follow that of NEWLEADER.
    for (const { zxid, entry } of rest.entries) broadcast.proposal(zxid, entry);
    for (const { zxid } of rest.entries.slice(0, rest.committed)) broadcast.commit(zxid);

    // The tree may come from a snapshot that has parts of these txns. Only now is it exact.
    state.setExact(true);
  }

  /**
   * Ends the broadcast phase.
   * @returns the txns that are logged here and not committed
   */
  close(): LoggedTxn[] {
    const uncommitted = this.serving.takeUncommitted();
    this.broadcast = null;
    this.observers?.close();
    this.observers = null;
    return uncommitted;
  }

  /**
   * Called every half tick: gives up a leader that has been silent for too long. A machine that
   * fails does not close its connections.
   */
  tick(): void {
    const { initLimitMs, syncLimitMs } = this.#services.limits;
    const limitMs = this.broadcast === null ? initLimitMs : syncLimitMs;
    const silentMs = this.#services.nowMs() - this.connection.link.lastActivityMs;

    if (silentMs > limitMs) {
      this.connection.lost(`nothing heard from the leader for ${Math.round(silentMs)} ms`);
    } else {
      this.observers?.tick();
    }
  }

  // --- from this server's clients to the leader

  /** Forwards a write. Its txn comes back like any other, and answers the client. */
  submit(request: WriteRequest): void {
    // With the last applied txn, the leader can refuse the write if its session has moved since.
    const { connection } = this;
    const applied = connection.recordsMoves ? this.#services.state.lastProcessed : -1;
    if (this.observers?.dropsWrite(request.sessionId, null, applied) === true) return;

    // Only createSession has no identities, because the client has not authenticated yet.
    const authInfo = request.op === OpCode.createSession ? null : request.authInfo;
    connection.request(request, authInfo, applied);
  }

  /** Forwards a sync. The leader answers it behind the commits that precede it. */
  sync(request: WriteRequest): void {
    this.observers?.ownSyncSent();
    this.connection.request(request, request.authInfo);
  }

  /** Asks the leader whether a client may resume its session at this server. */
  revalidate(sessionId: SessionId, timeoutMs: number): void {
    this.observers?.sessionResumed(sessionId);

    const writer = this.#writer;
    writer.int64(sessionId);
    writer.int(timeoutMs);
    this.connection.link.send(PacketType.REVALIDATE, -1, writer.take());
  }

  get authority(): AuthorityLink {
    return this;
  }

  /** Tells the leader, which alone expires sessions, that these clients were active. */
  keepAlive(sessions: readonly ActiveSession[]): void {
    const writer = this.#writer;
    for (const { sessionId, timeoutMs } of sessions) {
      writer.int64(sessionId);
      writer.int(timeoutMs);
    }
    this.reportSessions(writer.take());
  }

  /** Whether the leader asks a quorum before it answers a sync or a renewal. Apache's does not. */
  get asksQuorum(): boolean {
    return this.connection.recordsMoves;
  }

  get ignoresFloor(): boolean {
    return this.connection.floorMs === null;
  }

  get leaderHeardMs(): number {
    return this.connection.link.lastActivityMs;
  }

  get isBehind(): boolean {
    return this.connection.isBehind;
  }

  get preparesKeeperWrites(): boolean {
    return this.connection.preparesKeeperWrites;
  }

  /**
   * Reports active sessions, and asks for a confirmation that the leader has the report. Then this
   * server knows that these sessions cannot expire for a while (their lease). The question is a
   * REVALIDATE for a session that never exists, which Apache's leader answers too.
   */
  renew(sessions: readonly ActiveSession[]): void {
    this.keepAlive(sessions);
    this.revalidate(RENEWAL_SESSION_ID, this.connection.recordsMoves ? ANY_ORDER_TIMEOUT : 0);
  }

  /** Sends the ids and timeouts of active sessions, in PINGs that have no zxid. */
  reportSessions(sessions: Buffer): void {
    for (let at = 0; at < sessions.length; at += MAX_REPORT_BYTES.value) {
      const part = sessions.subarray(at, at + MAX_REPORT_BYTES.value);
      this.connection.link.send(PacketType.PING, -1, part);
    }
  }

  // --- from the leader

  /** Passes a frequent packet to the function that the peer chart has for it in this state. */
  #hot(type: HotPacket, packet: QuorumPacket): void {
    const perform = this.#chart.hot[type];
    if (perform !== undefined) {
      perform(packet);
    } else {
      // The chart decides whether it ignores the packet or reports it as unexpected.
      this.#chart.send({ type });
    }
  }

  /**
   * A copy of the txn in a packet, whose bytes are valid only during the call.
   * @throws JuteError if the packet has no txn with its zxid; the connection then ends
   */
  entryOf({ zxid, data }: QuorumPacket): Buffer {
    return this.#services.state.keep(zxid, data ?? NOTHING);
  }

  /** Answers a ping, which confirms to the leader that this server still follows it. */
  pinged({ zxid, data }: QuorumPacket): void {
    // If the epoch began without an id for the ensemble, pings carry the proposal and the decision.
    const { identity, secret } = this.#services;
    const leadersIdentity = identityIn(String(data));
    if (leadersIdentity !== null) identity.store(leadersIdentity);

    // A ping also says when the secret for the passwords of sessions goes in or out of use.
    const leadersSecret = secretIn(String(data));
    if (leadersSecret !== null) secret.store(leadersSecret);

    // The leader counts the answer as a vote for that id, so the id is named once it is durable.
    const answer =
      leadersIdentity !== null && identity.isDurable
        ? Buffer.from(identityLine(identity.stored))
        : NOTHING;
    this.connection.link.send(PacketType.PING, zxid, answer);
  }

  /** The leader has answered the oldest sync. */
  synced(): void {
    const wasForObserver = this.observers?.synced() === true;
    if (!wasForObserver) this.#services.clients.synced();
  }

  /** The leader has answered `revalidate` or `renew`, or an observer's question. */
  revalidated(packet: QuorumPacket): void {
    if (packet.data === null) return;

    const { sessionId, valid, expiring } = decodeRevalidation(packet.data);
    const wasForObserver = this.observers?.revalidated(packet, sessionId, valid) === true;
    if (wasForObserver) return;

    if (sessionId === RENEWAL_SESSION_ID) {
      this.#services.clients.renewed(expiring);
    } else {
      this.#services.clients.revalidated(sessionId, valid);
    }
  }

  #newHistory(lastLogged: Zxid): LearnerHistory {
    const { log, state } = this.#services;
    return new LearnerHistory({
      lastLogged,
      log: (zxid, entry) => log.append(zxid, entry),
      deliver: (zxid, entry) => state.deliver(zxid, entry),
      logged: () => this.#chart.send({ type: "HISTORY_LOGGED" }),
      broken: (reason) => this.#broken(reason),
    });
  }

  #newBroadcast(): LearnerBroadcast {
    const { log, state } = this.#services;
    const { observers } = this;
    const deliver = (zxid: Zxid, entry: Buffer): void => state.deliver(zxid, entry);
    const deliverToAll = (zxid: Zxid, entry: Buffer): void => {
      state.deliver(zxid, entry);
      observers?.committed(zxid, entry);
    };

    return new LearnerBroadcast({
      log: (zxid, entry) => log.append(zxid, entry),
      deliver: observers === null ? deliver : deliverToAll,
      lastDelivered: () => state.lastProcessed,
      ack: (zxid) => {
        if (this.mode === "follower") this.connection.ack(zxid);
      },
      broken: (reason) => this.#broken(reason),
    });
  }

  /**
   * The leader's txns do not fit this server's, which cannot happen among correct servers. A new
   * connection compares the histories again.
   */
  #broken(reason: string): void {
    this.#services.logger({
      level: "error",
      message:
        "The leader has sent something that does not fit this server's history. This server " +
        "drops the connection, and synchronizes again automatically.",
      data: { reason },
    });
    this.connection.lost(reason);
  }
}
