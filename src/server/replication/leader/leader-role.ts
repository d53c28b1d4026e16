/**
 * A leader's work with its learners from its election to the end of its epoch, including the
 * broadcast phase (Leader.java, LeaderZooKeeperServer). Only the peer chart knows the phase.
 */

import type { Promises } from "../../../../spec/ensemble/identity.ts";
import type { PeerEvent } from "../../../../spec/peer/setup.ts";
import { isQuorum, isVoter, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import {
  type Epoch,
  makeZxid,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { assert, required } from "../../../common/assert.ts";
import type { HotFunctions } from "../../../common/charts/hot-handlers.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import {
  ANY_ORDER_TIMEOUT,
  PacketType,
  type QuorumPacket,
  RENEWAL_SESSION_ID,
  SESSION_CHECK_ZXID,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import type { LoggedTxn } from "../../persistence/storage-facts.ts";
import type { PeerFunctions } from "../peer-chart.ts";
import type { LeaderBroadcast, LeaderBroadcastState } from "./leader-broadcast.ts";
import type { LeaderView, SyncedLearnerView } from "./leader-view.ts";
import type { HandlersLeader, LearnerHandler } from "./learner-handler.ts";
import { type Learner, LearnerMaster, type MasterParts } from "./learner-master.ts";
import type { Primary } from "./primary.ts";

/**
 * State of the role between two steps, without the charts of its learners; stored by the model
 * checker.
 */
export interface LeaderState {
  readonly learners: readonly (Pick<LearnerHandler, "link" | "from" | "highestAck"> &
    Pick<Learner, "forwarded">)[];
  readonly broadcast: LeaderBroadcastState | null;
}

export class LeaderRole extends LearnerMaster<
  MasterParts & { readonly LeaderBroadcast: typeof LeaderBroadcast }
> {
  readonly recordsMoves = true;
  readonly #reader = new JuteReader(Buffer.alloc(0));
  /**
   * Exist while the chart is in the broadcast phase: the bookkeeping of proposals, and the primary
   * that creates them from requests.
   */
  broadcast: LeaderBroadcast | null = null;
  primary: Primary | null = null;

  /** The primary, for callers that rely on the broadcast phase. */
  get serving(): Primary {
    return required(this.primary, "The leader is in the broadcast phase.");
  }

  get state(): LeaderState {
    const learners = this.learners().map(({ handler, forwarded }) => {
      const { link, from, highestAck } = handler;
      return { link, from, highestAck, forwarded };
    });
    return { learners, broadcast: this.broadcast?.state ?? null };
  }

  /** Restores `state`; the learners' charts are already running. */
  resume({ learners, broadcast }: LeaderState): void {
    for (const { link, from, highestAck, forwarded } of learners) {
      const handler = this.add(link, from, forwarded);
      handler.highestAck = highestAck;
    }
    if (broadcast === null) return;
    const forwarded = this.learners().filter((learner) => learner.forwarded);
    const resumed = this.#prepare(broadcast.lastProposed);
    resumed.resume(
      broadcast,
      forwarded.map(({ handler }) => handler),
    );
  }

  // --- what the peer chart asks for

  announceEpoch(epoch: Epoch): void {
    for (const { handler } of this.learners()) {
      handler.chart.send({ type: "EPOCH_ANNOUNCED", epoch });
    }
  }

  synchronize(): void {
    for (const { handler } of this.learners()) handler.chart.send({ type: "SYNCHRONIZE" });
  }

  /** The epoch is established: start serving. */
  open(epoch: Epoch): void {
    const { state, clients } = this.services;
    assert(this.primary === null, "An epoch is established once.");
    state.exact(true);
    const broadcast = this.#prepare(makeZxid(epoch, 0));
    for (const learner of this.learners()) {
      if (learner.forwarded) broadcast.forward(learner.handler);
    }
    for (const { handler } of this.learners()) handler.chart.send({ type: "SERVING" });
    const primary = this.serving;
    clients.open(primary, epoch);
    primary.closeLostSessions();
  }

  /** @returns txns that are logged here and not committed */
  close(): LoggedTxn[] {
    const uncommitted = this.serving.broadcast.takeUncommitted();
    this.broadcast = null;
    this.primary = null;
    return uncommitted;
  }

  // --- time

  /** Called every half tick: sends pings, checks for silent learners, and expires sessions. */
  tick(fullTick: boolean): void {
    const now = this.services.nowMs();
    // A follower that acknowledges nothing, perhaps because of a full disk, is disconnected if a
    // voter is absent, which could take its place. If all follow it stays, since a new leader would
    // find the same disks, and reads would stop too.
    const present = this.#present();
    const everybodyFollows = votersOf(this.services.quorum).every((id) => present.has(id));
    this.attend((handler) => {
      if (!handler.streaming || handler.kind === "observer" || everybodyFollows) return false;
      const unackedMs = this.broadcast?.unackedSince(handler.sid) ?? null;
      return unackedMs !== null && now - unackedMs > this.services.limits.syncLimitMs;
    });
    if (this.primary === null) return;
    const voters = this.followers().filter((id) => isVoter(this.services.quorum, id));
    this.services.identity?.catchUp(this.chart.context.newEpoch, this.identitiesOf(voters));
    if (fullTick && !this.hasQuorum) {
      this.#peer({ type: "QUORUM_LOST" });
    } else {
      this.primary.tick();
    }
  }

  /** Whether a quorum of synchronized voters follows, including this server. */
  get hasQuorum(): boolean {
    return this.isFollowedBy(this.services.quorum);
  }

  isFollowedBy(quorum: QuorumConfig, without?: ServerId): boolean {
    const present = this.#present();
    return isQuorum(quorum, (id) => id !== without && present.has(id));
  }

  /** The ids of the synchronized followers. */
  followers(): ServerId[] {
    return this.#synced().map(({ sid }) => sid);
  }

  /** What these learners have told of the ensemble's id. */
  identitiesOf(ids: readonly ServerId[]): Promises {
    const told = this.learners().flatMap(({ handler: { sid, identity } }) =>
      ids.includes(sid) && identity !== undefined ? [[sid, identity] as const] : [],
    );
    return new Map(told);
  }

  /** A round of pings that has begun without this learner may need its answer. */
  served(handler: LearnerHandler): void {
    if (this.primary?.proof.isInRound) this.ping(handler);
  }

  /** Pings the synchronized learners that expect it more often than every half tick. */
  pingLearners(expects: (sid: ServerId) => boolean): void {
    if (this.broadcast === null) return;
    for (const handler of this.streaming()) if (expects(handler.sid)) this.ping(handler);
  }

  /** The synchronized follower with this id. */
  follower(sid: ServerId): LearnerHandler | undefined {
    return this.streaming().find(
      (handler) => handler.sid === sid && handler.kind === "participant",
    );
  }

  /** The synchronized voters and this server. */
  #present(): ReadonlySet<ServerId> {
    const present = new Set<ServerId>([this.services.self]);
    for (const handler of this.#synced()) present.add(handler.sid);
    return present;
  }

  view(): LeaderView | null {
    if (this.primary === null) return null;
    let syncedFollowers = 0;
    let syncedNonVotingFollowers = 0;
    let syncedObservers = 0;
    for (const handler of this.streaming()) {
      if (handler.kind === "observer") {
        syncedObservers++;
      } else if (isVoter(this.services.quorum, handler.sid)) {
        syncedFollowers++;
      } else {
        syncedNonVotingFollowers++;
      }
    }
    return {
      learners: this.learners().length,
      syncedFollowers,
      syncedNonVotingFollowers,
      syncedObservers,
      pendingSyncs: this.primary.proof.pendingCount,
      establishedAtMs: this.primary.establishedAtMs,
      lastProposed: this.primary.broadcast.lastProposed,
      synced: this.views(),
    };
  }

  protected override lagOf({
    sid,
    kind,
  }: LearnerHandler): Pick<SyncedLearnerView, "unackedTxns" | "unackedSinceMs"> {
    const broadcast = this.primary?.broadcast;
    if (broadcast === undefined || kind === "observer") {
      return { unackedTxns: 0, unackedSinceMs: null };
    }
    return {
      unackedTxns: broadcast.unackedCount(sid),
      unackedSinceMs: broadcast.unackedSince(sid),
    };
  }

  // --- what the learners' handlers tell and ask

  get progress(): HandlersLeader["progress"] {
    const { chart } = this;
    return {
      epochAnnounced: chart.hasTag("epochAnnounced") ? chart.context.newEpoch : null,
      synchronizing: chart.hasTag("epochAccepted"),
      serving: chart.hasTag("serving"),
    };
  }

  get hot(): HotFunctions<PeerFunctions> {
    return this.chart.hot;
  }

  joined(handler: LearnerHandler, acceptedEpoch: Epoch): void {
    this.#peer({
      type: "LEARNER_JOINED",
      from: handler.sid,
      voter: this.#isVoter(handler),
      acceptedEpoch,
    });
  }

  epochAcked(handler: LearnerHandler, currentEpoch: number, lastZxid: Zxid): void {
    this.#peer({
      type: "EPOCH_ACKED",
      from: handler.sid,
      voter: this.#isVoter(handler),
      currentEpoch,
      lastZxid,
    });
  }

  newLeaderAcked(handler: LearnerHandler): void {
    this.#peer({ type: "NEWLEADER_ACKED", from: handler.sid, voter: this.#isVoter(handler) });
  }

  override left(handler: LearnerHandler, reason: string): void {
    super.left(handler, reason);
    this.broadcast?.forget(handler);
    this.#peer({ type: "LEARNER_LEFT", from: handler.sid });
  }

  protected forward(handler: LearnerHandler): void {
    this.broadcast?.forward(handler);
  }

  // --- the peer chart's hot events, between `open` and `close`

  ack(handler: LearnerHandler, zxid: Zxid): void {
    if (handler.kind === "participant") this.serving.broadcast.ack(handler.sid, zxid);
  }

  request(handler: LearnerHandler, packet: QuorumPacket): void {
    const primary = this.serving;
    if (packet.data === null) return;
    const reader = this.#reader;
    reader.reset(packet.data, 0, packet.data.length);
    const sessionId = reader.int64() as SessionId;
    const cxid = reader.int();
    const op = reader.int();
    if (op === OpCode.sync) {
      primary.syncFor(() => {
        // The learner may have disconnected while the leader was confirming its leadership.
        if (!handler.chart.done) handler.send(PacketType.SYNC, 0 as Zxid, null);
      });
      return;
    }
    const request = {
      sessionId,
      cxid,
      op,
      body: reader.rest(),
      authInfo: packet.authinfo ?? [],
      owner: handler.sid,
    };
    if (packet.zxid > 0) {
      primary.submitAt(request, packet.zxid);
    } else {
      primary.submit(request);
    }
  }

  /**
   * A learner's answer to PING, or its report: the sessions that were active since the last one.
   */
  touched({ data: touches }: QuorumPacket): void {
    const primary = this.serving;
    primary.proof.progress(primary.broadcast.lastCommitted);
    if (touches === null) return;
    const reader = new JuteReader(touches);
    while (reader.remaining >= 12) primary.touch(reader.int64() as SessionId, reader.int());
  }

  revalidate(handler: LearnerHandler, packet: QuorumPacket): void {
    const primary = this.serving;
    if (packet.data === null) return;
    const reader = new JuteReader(packet.data);
    const sessionId = reader.int64() as SessionId;
    const timeoutMs = reader.int();
    const { zxid } = packet;
    if (zxid !== SESSION_CHECK_ZXID && sessionId !== RENEWAL_SESSION_ID)
      this.services.counters.revalidationsAsked++;
    const answer = (valid: boolean): void => handler.revalidated(zxid, sessionId, valid);
    if (zxid === SESSION_CHECK_ZXID) {
      primary.checkSession({ sessionId, timeoutMs }, answer);
    } else if (sessionId === RENEWAL_SESSION_ID && timeoutMs === ANY_ORDER_TIMEOUT) {
      primary.proof.confirm(primary.broadcast.lastCommitted, () => answer(false));
    } else {
      primary.revalidateFor(handler.sid, sessionId, timeoutMs, answer);
    }
  }

  /** Creates the broadcast core and its primary, which do not serve clients yet. */
  #prepare(lastZxid: Zxid): LeaderBroadcast {
    const { parts, self, quorum, log, clients } = this.services;
    const broadcast = new parts.LeaderBroadcast(self, quorum, lastZxid, {
      log,
      deliver: (proposal) => this.serving.deliver(proposal),
    });
    this.broadcast = broadcast;
    this.primary = clients.primary(broadcast, {
      mode: "leader",
      voters: () => this.#synced(),
      ping: (link) => this.#pingFor(link.sid),
      exhausted: () => this.#peer({ type: "COUNTER_EXHAUSTED" }),
    });
    return broadcast;
  }

  /**
   * After a storage failure the chart has ended, so it need not be notified of disconnected
   * learners.
   */
  #peer(event: PeerEvent): void {
    if (!this.chart.done) this.chart.send(event);
  }

  #synced(): LearnerHandler[] {
    return this.streaming().filter(({ kind }) => kind === "participant");
  }

  protected ping(handler: LearnerHandler): void {
    handler.ping(this.broadcast?.lastProposed ?? makeZxid(this.chart.context.newEpoch, 0));
    this.primary?.proof.pinged(handler);
  }

  #pingFor(sid: ServerId): void {
    if (this.broadcast !== null) this.follower(sid)?.ping(this.broadcast.lastProposed);
  }

  #isVoter(handler: LearnerHandler): boolean {
    return handler.kind === "participant" && isVoter(this.services.quorum, handler.sid);
  }
}
