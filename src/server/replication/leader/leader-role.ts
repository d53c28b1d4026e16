/**
 * A leader's work with its learners, from its election to the end of its epoch (Leader.java,
 * LeaderZooKeeperServer). `Peer` creates it when this server is elected.
 *
 * The role does not know its phase: the peer chart (spec/peer/leading.states.ts) counts the quorums
 * of discovery and synchronization. The role reports to that chart what each learner has done, and
 * passes the chart's decisions on to the learners' handlers. In the broadcast phase it also has a
 * `Primary`, which turns requests into txns, and a `LeaderBroadcast`, which commits them.
 */

import type { Identity, Promises } from "../../../../spec/ensemble/identity.ts";
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";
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
import { APACHE } from "../../../common/protocol/quorum/peer-version.ts";
import {
  ANY_ORDER_TIMEOUT,
  PacketType,
  type QuorumPacket,
  RENEWAL_SESSION_ID,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import type { LoggedTxn } from "../../persistence/storage-facts.ts";
import type { PeerFunctions } from "../services/peer-chart.ts";
import { LeaderBroadcast, type LeaderBroadcastState } from "./leader-broadcast.ts";
import type { LeaderServices } from "./leader-services.ts";
import type { LeaderView, SyncedLearnerView } from "./leader-view.ts";
import type { LearnerHandler, LearnerHandlerOwner } from "./learner-handler.ts";
import { type Learner, LearnerMaster } from "./learner-master.ts";
import type { Primary } from "./primary.ts";

/**
 * State of the role between two steps, without the charts of its learners; stored by the model
 * checker.
 */
export interface LeaderState {
  readonly learners: readonly (Pick<LearnerHandler, "link" | "from" | "highestAck"> &
    Pick<Learner, "forwarded"> & { readonly known: KnownOfLearner })[];
  readonly broadcast: LeaderBroadcastState | null;
}

/** What a leader still needs of the introduction of a learner that it has admitted. */
export type KnownOfLearner = Readonly<
  Pick<LearnerHandler, "version" | "identity" | "secret" | "lineage">
>;

/** The id and the timeout of a session in a learner's PING. */
const SESSION_BYTES = 12;

export class LeaderRole extends LearnerMaster<LeaderServices> {
  /** A Zoetrope leader records it as a txn when a session moves to a new connection. */
  readonly recordsMoves = true;

  readonly mayLag = false;

  /** Reused for all forwarded requests. */
  readonly #reader = new JuteReader(Buffer.alloc(0));

  /** Both exist only in the broadcast phase. */
  broadcast: LeaderBroadcast | null = null;
  primary: Primary | null = null;

  /** Learners are told this in the broadcast phase, in which there is a primary. */
  get preparesKeeperWrites(): boolean {
    return this.primary?.preparesKeeperWrites ?? false;
  }

  /** The primary, for callers that rely on the broadcast phase. */
  get serving(): Primary {
    return required(
      this.primary,
      "The leader has finished synchronizing, and is in the broadcast phase.",
    );
  }

  get state(): LeaderState {
    const learners = this.learners().map(({ handler, forwarded }) => {
      const { link, from, highestAck, version, identity, secret, lineage } = handler;
      const known = { version, identity, secret, lineage };
      return { link, from, highestAck, forwarded, known };
    });
    return { learners, broadcast: this.broadcast?.state ?? null };
  }

  /** Restores `state`; the learners' charts are already running. */
  resume({ learners, broadcast }: LeaderState): void {
    for (const { link, from, highestAck, forwarded, known } of learners) {
      Object.assign(this.add(link, from, { forwarded }), known, { highestAck });
    }
    if (broadcast === null) return;

    const forwarded = this.learners().filter((learner) => learner.forwarded);
    const resumed = this.#createBroadcast(broadcast.lastProposed);
    resumed.resume(
      broadcast,
      forwarded.map(({ handler }) => handler),
    );
  }

  // --- what the peer chart asks for

  /** A quorum has named its accepted epochs, and this one is larger: the learners may accept it. */
  announceEpoch(epoch: Epoch): void {
    for (const { handler } of this.learners()) {
      handler.chart.send({ type: "EPOCH_ANNOUNCED", epoch });
    }
  }

  /**
   * A quorum has accepted the epoch, and none of it has a more recent history. So this server's
   * history has all committed txns, and may now replace those of the learners.
   */
  synchronize(): void {
    for (const { handler } of this.learners()) handler.chart.send({ type: "SYNCHRONIZE" });
  }

  /** A quorum has stored the leader's history, so the epoch is established: starts serving. */
  open(epoch: Epoch): void {
    const { state, clients } = this.services;
    assert(this.primary === null, "A leader establishes its epoch only once.");

    // Everything in the tree is committed now, also the txns that earlier leaders left unfinished.
    state.setExact(true);
    const broadcast = this.#createBroadcast(makeZxid(epoch, 0));

    // There was no broadcast to register with when these learners were sent their history. They
    // must be registered before the first proposal, or they would miss it.
    for (const learner of this.learners()) {
      if (learner.forwarded) broadcast.forward(learner.handler);
    }

    // The learners have waited for UPTODATE, so that their clients saw nothing uncommitted.
    for (const { handler } of this.learners()) handler.chart.send({ type: "SERVING" });

    // Only now can txns be proposed, for clients and for sessions that must be closed.
    const primary = this.serving;
    clients.open(primary, epoch);
    primary.authority.closeLostSessions();
  }

  /**
   * Ends the broadcast phase.
   * @returns the txns that are logged here and not committed
   */
  close(): LoggedTxn[] {
    const uncommitted = this.serving.broadcast.takeUncommitted();
    this.broadcast = null;
    this.primary = null;
    return uncommitted;
  }

  /**
   * From now on, commits need this quorum. Before the broadcast phase there is nothing to change,
   * because the broadcast is created with the rule of that time.
   */
  changeQuorum(quorum: QuorumConfig): void {
    this.broadcast?.changeQuorum(quorum);
  }

  // --- time

  /** Called every half tick: sends pings, checks for silent learners, and expires sessions. */
  tick({ isFullTick }: { readonly isFullTick: boolean }): void {
    this.#checkLiveness();
    if (this.primary === null) return;

    // The epoch may have been established without enough servers that can agree on an id.
    const voters = this.followers().filter((id) => isVoter(this.services.quorum, id));
    this.services.identity.retryAgreement(this.chart.context.newEpoch, this.identitiesOf(voters));
    this.#shareSecret();

    // Without a quorum nothing can be committed, and the other servers may have a new leader. This
    // one steps down, so that it and its clients can find that leader.
    if (isFullTick && !this.hasQuorum) {
      this.#sendToPeer({ type: "QUORUM_LOST" });
    } else {
      this.primary.tick();
    }
  }

  /** Pings the learners, and disconnects those that are silent or do not acknowledge. */
  #checkLiveness(): void {
    const { quorum, limits } = this.services;
    const now = this.services.nowMs();

    // A follower may answer pings but acknowledge nothing, perhaps because of a full disk. It is
    // disconnected if a voter is absent, which could take its place. If all voters follow, it
    // stays: a new leader would find the same disks, and reads would stop too.
    const present = this.#presentIds();
    const everybodyFollows = votersOf(quorum).every((id) => present.has(id));

    this.checkLearners((handler) => {
      if (!handler.streaming || handler.kind === "observer" || everybodyFollows) return false;

      const unackedSinceMs = this.broadcast?.unackedSince(handler.sid) ?? null;
      return unackedSinceMs !== null && now - unackedSinceMs > limits.syncLimitMs;
    });
  }

  /** Whether a quorum of synchronized voters follows, including this server. */
  get hasQuorum(): boolean {
    return this.isFollowedBy(this.services.quorum);
  }

  /** Whether this server and its synchronized followers, except `without`, are such a quorum. */
  isFollowedBy(quorum: QuorumConfig, without?: ServerId): boolean {
    const present = this.#presentIds();
    return isQuorum(quorum, (id) => id !== without && present.has(id));
  }

  /** The ids of the synchronized followers. */
  followers(): ServerId[] {
    return this.#syncedFollowers().map(({ sid }) => sid);
  }

  /** What these learners have stored of the ensemble's id. Apache's learners are left out. */
  identitiesOf(ids: readonly ServerId[]): Promises {
    const identities = new Map<ServerId, Identity | null>();
    for (const { handler } of this.learners()) {
      const { sid, version, identity } = handler;
      if (ids.includes(sid) && version !== APACHE) identities.set(sid, identity);
    }
    return identities;
  }

  /** The session secrets that these learners have stored. */
  secretsOf(ids: readonly ServerId[]): (SessionSecret | null)[] {
    const learners = this.learners().filter(({ handler }) => ids.includes(handler.sid));
    return learners.map(({ handler }) => handler.secret);
  }

  /** Uses the session secret only while all members can check it, and tells the learners. */
  #shareSecret(): void {
    const apacheLearners = this.learners().filter(({ handler }) => handler.version === APACHE);
    this.services.secret.reviewUse(apacheLearners.map(({ handler }) => handler.sid));

    for (const handler of this.streaming()) {
      if (handler.lacksSecret) this.ping(handler);
    }
  }

  /**
   * The learner has been sent UPTODATE. If a round of pings is confirming the leadership, it has
   * begun without this learner, and may need its answer for a quorum.
   */
  served(handler: LearnerHandler): void {
    if (this.primary?.readIndex.isInRound) this.ping(handler);
    this.#shareSecret();
  }

  /**
   * Pings those synchronized learners that expect it more often than every half tick: the ones that
   * watch their leader with heartbeats.
   */
  pingLearners(expectsPing: (sid: ServerId) => boolean): void {
    if (this.broadcast === null) return;

    for (const handler of this.streaming()) {
      if (expectsPing(handler.sid)) this.ping(handler);
    }
  }

  /** The synchronized follower with this id. */
  follower(sid: ServerId): LearnerHandler | undefined {
    return this.streaming().find(
      (handler) => handler.sid === sid && handler.kind === "participant",
    );
  }

  /** The ids of this server and of its synchronized followers. */
  #presentIds(): ReadonlySet<ServerId> {
    const present = new Set<ServerId>([this.services.self]);
    for (const handler of this.#syncedFollowers()) present.add(handler.sid);
    return present;
  }

  /** What the operator sees of this leader; null before the broadcast phase. */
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
      pendingSyncs: this.primary.readIndex.pendingCount,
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

  // --- what the learners' handlers report and ask; see `LearnerHandlerOwner`

  get progress(): LearnerHandlerOwner["progress"] {
    const { chart } = this;
    return {
      epochAnnounced: chart.hasTag("epochAnnounced") ? chart.context.newEpoch : null,
      synchronizing: chart.hasTag("epochAccepted"),
      serving: chart.hasTag("serving"),
    };
  }

  get hot(): HotFunctions<PeerFunctions<LearnerHandler>> {
    return this.chart.hot;
  }

  joined(handler: LearnerHandler, acceptedEpoch: Epoch): void {
    this.#sendToPeer({
      type: "LEARNER_JOINED",
      from: handler.sid,
      voter: this.#isVoter(handler),
      acceptedEpoch,
      // A server stores a leader's history only after it has accepted that leader's epoch.
      standing: handler.standing ?? (acceptedEpoch > 0 ? "member" : "empty"),
    });
  }

  epochAcked(handler: LearnerHandler, currentEpoch: number, lastZxid: Zxid): void {
    this.#sendToPeer({
      type: "EPOCH_ACKED",
      from: handler.sid,
      voter: this.#isVoter(handler),
      currentEpoch,
      lastZxid,
    });
  }

  protected get lastProposed(): Zxid {
    const epochStart = makeZxid(this.chart.context.newEpoch, 0);
    return Math.max(this.broadcast?.lastProposed ?? epochStart, epochStart) as Zxid;
  }

  get floorMs(): number {
    return this.services.floor.remainingMs(this.chart.context.newEpoch);
  }

  floorReported(remainingMs: number): void {
    this.services.floor.learnerSaid(this.chart.context.newEpoch, remainingMs);
    this.primary?.authority.applyFloor();
  }

  newLeaderAcked(handler: LearnerHandler): void {
    this.#sendToPeer({ type: "NEWLEADER_ACKED", from: handler.sid, voter: this.#isVoter(handler) });
  }

  override left(handler: LearnerHandler, reason: string): void {
    super.left(handler, reason);

    // The learner's acks must no longer count: when it returns, it may have to truncate those txns.
    this.broadcast?.forget(handler);
    this.#sendToPeer({ type: "LEARNER_LEFT", from: handler.sid });
  }

  protected forward(handler: LearnerHandler): void {
    this.broadcast?.forward(handler);
  }

  // --- the packets of synchronized learners, between `open` and `close`

  /** The learner has logged everything up to this zxid. Only followers count for a commit. */
  ack(handler: LearnerHandler, zxid: Zxid): void {
    if (handler.kind === "participant") this.serving.broadcast.ack(handler.sid, zxid);
  }

  /** A learner forwards a write or a sync of one of its clients. */
  request(handler: LearnerHandler, packet: QuorumPacket): void {
    const primary = this.serving;
    if (packet.data === null) return;

    const reader = this.#reader;
    reader.reset(packet.data, 0, packet.data.length);
    const sessionId = reader.int64() as SessionId;
    const cxid = reader.int();
    const op = reader.int();

    // A sync is not a txn. Its answer follows the commits on the same connection, so the learner
    // has applied them when the answer arrives.
    if (op === OpCode.sync) {
      primary.syncFor(() => {
        // The learner may have disconnected while the leader was confirming its leadership.
        if (!handler.chart.done) handler.send(PacketType.SYNC, 0 as Zxid, null);
      });
      return;
    }

    primary.submit({
      sessionId,
      cxid,
      op,
      body: reader.rest(),
      authInfo: packet.authinfo ?? [],
      owner: handler.sid,
      appliedZxid: packet.zxid >= 0 ? packet.zxid : undefined,
    });
  }

  /** A learner has answered a ping, or reports the sessions whose clients were active. */
  pingReceived(handler: LearnerHandler, { data: sessions }: QuorumPacket): void {
    const primary = this.serving;

    // The answer may complete the round of pings that a sync waits for.
    primary.readIndex.advance(primary.broadcast.lastCommitted);
    if (sessions === null) return;

    // Only the leader expires sessions, and it does not see the clients of other servers.
    const reader = new JuteReader(sessions);
    while (reader.remaining >= SESSION_BYTES) {
      const sessionId = reader.int64() as SessionId;
      const timeoutMs = reader.int();
      primary.authority.touch(sessionId, timeoutMs, handler.sid);
    }
  }

  /** A client resumes its session at a learner, or the learner has its reports confirmed. */
  revalidate(handler: LearnerHandler, { data }: QuorumPacket): void {
    const { authority } = this.serving;
    if (data === null) return;

    const reader = new JuteReader(data);
    const sessionId = reader.int64() as SessionId;
    const timeoutMs = reader.int();

    const isRenewal = sessionId === RENEWAL_SESSION_ID;
    if (isRenewal && timeoutMs === ANY_ORDER_TIMEOUT) {
      authority.confirm((expiring) => handler.revalidated({ sessionId, valid: false, expiring }));
      return;
    }

    if (!isRenewal) this.services.counters.revalidationsAsked++;
    authority.move({ sessionId, timeoutMs }, handler.sid, (valid) =>
      handler.revalidated({ sessionId, valid, expiring: null }),
    );
  }

  /** Creates the broadcast and its primary, which do not serve clients yet. */
  #createBroadcast(lastZxid: Zxid): LeaderBroadcast {
    const { self, quorum, log, state, clients } = this.services;
    const broadcast = new LeaderBroadcast(self, quorum, lastZxid, {
      openedBy: "leading.broadcast",
      log,
      deliver: (proposal) => this.serving.deliver(proposal),
      hasTime: () => state.hasTime(),
    });
    this.broadcast = broadcast;
    this.primary = clients.primary(broadcast, {
      mode: "leader",
      voters: () => this.#syncedFollowers(),
      ping: (link) => this.#pingFor(link.sid),
      exhausted: () => this.#sendToPeer({ type: "COUNTER_EXHAUSTED" }),
    });
    return broadcast;
  }

  /** Reports to the peer chart, unless that has ended after a storage failure. */
  #sendToPeer(event: PeerEvent): void {
    if (!this.chart.done) this.chart.send(event);
  }

  /** The handlers of the synchronized followers. */
  #syncedFollowers(): LearnerHandler[] {
    return this.streaming().filter(({ kind }) => kind === "participant");
  }

  protected ping(handler: LearnerHandler): void {
    handler.ping(this.broadcast?.lastProposed ?? makeZxid(this.chart.context.newEpoch, 0));
    this.primary?.readIndex.pinged(handler);
  }

  /** Pings a follower for a round that confirms the leadership. */
  #pingFor(sid: ServerId): void {
    if (this.broadcast !== null) this.follower(sid)?.ping(this.broadcast.lastProposed);
  }

  /** A server counts for a quorum only if it is listed as a voter, and connects as a follower. */
  #isVoter(handler: LearnerHandler): boolean {
    return handler.kind === "participant" && isVoter(this.services.quorum, handler.sid);
  }
}
