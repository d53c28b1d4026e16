/**
 * The part of a follower that serves observers instead of the leader (`observerMasterPort`;
 * ObserverMaster.java), so that many observers do not burden the leader. It synchronizes them from
 * its own history, sends them each txn that it applies, and passes their requests on to the leader.
 * It exists while the follower serves.
 *
 * The leader sees one connection for the follower and all its observers. So this class remembers
 * who has asked each question, and passes the leader's answer to that server.
 */
import { lagsBehind } from "../../../../spec/ensemble/histories.ts";
import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import type { HotFunctions } from "../../../common/charts/hot-handlers.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { PacketType, type QuorumPacket } from "../../../common/protocol/quorum/quorum-packet.ts";
import { sessionOfEntry, typeOfEntry } from "../../../common/protocol/txn.ts";
import { LateWrites } from "../../sessions/apache-peers.ts";
import type { Introduction, LearnerHandler } from "../leader/learner-handler.ts";
import { LearnerMaster } from "../leader/learner-master.ts";
import type { LeaderConnection } from "../links/leader-connection.ts";
import type { PeerFunctions } from "../services/peer-chart.ts";

/** The follower that serves the observers. */
interface Follower {
  readonly connection: LeaderConnection;

  /** The leader's configuration. */
  readonly leadersConfigText: string;

  /** Tells the leader the ids and timeouts of active sessions. */
  reportSessions(sessions: Buffer | null): void;
}

/** A forwarded request begins with its session id, its request number and its type. */
const REQUEST_TYPE_OFFSET = 12;
const REQUEST_HEAD_BYTES = 16;

/** Id and timeout of a session, in PING and REVALIDATE. */
const SESSION_BYTES = 12;

export class ObserverMaster extends LearnerMaster {
  readonly #follower: Follower;

  /** The observers that get each new txn; an array, since it is iterated for each txn. */
  #forwarded: readonly LearnerHandler[] = [];

  /** The observers that have txns which this server has not applied yet. */
  readonly #ahead = new Set<LearnerHandler>();

  /**
   * Who asked the leader for each sync that is under way; null: this server. The leader answers
   * them in order, without naming them.
   */
  #syncs: (LearnerHandler | null)[] = [];

  /** Who has asked the leader about each session, in order; null: this server. */
  readonly #revalidating = new Map<SessionId, (LearnerHandler | null)[]>();

  /** null stands for this server. */
  readonly #lateWrites = new LateWrites<LearnerHandler | null>();

  /** The functions for the packets of observers. */
  readonly hot: HotFunctions<PeerFunctions<LearnerHandler>> = {
    REQUEST: (handler, packet) => this.#request(handler, packet),
    LEARNER_PING: (handler, packet) => this.#pinged(handler, packet),
    LEARNER_REVALIDATE: (handler, packet) => this.#revalidate(handler, packet),
  };

  constructor(follower: Follower, ...args: ConstructorParameters<typeof LearnerMaster>) {
    super(...args);
    this.#follower = follower;
    this.services.links.listen("observerMaster");
  }

  /** The follower has lost its leader, so its observers must look for a new one too. */
  close(): void {
    this.services.links.unlisten("observerMaster");
    this.closeLearners("this server has lost its leader");
  }

  /** Called every half tick: pings the observers, and disconnects silent ones. */
  tick(): void {
    this.checkLearners(() => false);
  }

  /** The epoch is established, so an observer waits only if this server is behind it. */
  readonly progress = {
    epochAnnounced: this.chart.context.newEpoch,
    synchronizing: false,
    serving: true,
  };

  get recordsMoves(): boolean {
    return this.#follower.connection.recordsMoves;
  }

  get preparesKeeperWrites(): boolean {
    return this.#follower.connection.preparesKeeperWrites;
  }

  get mayLag(): boolean {
    return true;
  }

  protected get lastProposed(): null {
    return null;
  }

  override get configText(): string {
    return this.#follower.leadersConfigText;
  }

  /** A follower that connected here would send acks, which no leader would ever count. */
  override introduced(handler: LearnerHandler, introduction: Introduction): void {
    if (introduction.type === "OBSERVERINFO") {
      super.introduced(handler, introduction);
    } else {
      handler.refuse("only observers may connect to an observer master");
    }
  }

  // Observers count for no quorum, so these steps are of no interest.
  joined(): void {}
  newLeaderAcked(): void {}

  epochAcked(handler: LearnerHandler): void {
    this.#ahead.add(handler);
    this.#synchronizeReached();
  }

  /** Begins to synchronize the waiting observers whose last txns this server has applied. */
  #synchronizeReached(): void {
    const { lineage } = this.services.history;

    for (const handler of this.#ahead) {
      const { learnerZxid } = handler.chart.context;
      if (lagsBehind(lineage, this.progress.epochAnnounced, handler.lineage, learnerZxid)) continue;

      this.#ahead.delete(handler);
      handler.chart.send({ type: "SYNCHRONIZE" });
    }
  }

  override left(handler: LearnerHandler, reason: string): void {
    super.left(handler, reason);
    this.#ahead.delete(handler);
    this.#forwarded = this.#forwarded.filter((other) => other !== handler);
  }

  protected forward(handler: LearnerHandler): void {
    this.#forwarded = [...this.#forwarded, handler];
  }

  protected ping(handler: LearnerHandler): void {
    handler.ping(this.services.state.lastProcessed);
  }

  // --- from the leader

  /** This server has applied the txn: passes it on to the observers. */
  committed(zxid: Zxid, entry: Buffer): void {
    const type = typeOfEntry(entry);
    if (type === OpCode.closeSession) this.#lateWrites.closed(sessionOfEntry(entry));

    if (type === OpCode.reconfig) {
      this.#sendReconfig(zxid, entry);
    } else {
      for (const handler of this.#forwarded) handler.send(PacketType.INFORM, zxid, entry);
    }

    if (this.#ahead.size > 0) this.#synchronizeReached();
  }

  /** A reconfig has its own packet, which also names the leader under the new configuration. */
  #sendReconfig(zxid: Zxid, entry: Buffer): void {
    const leaderId = this.#follower.connection.designatedLeader ?? this.chart.context.leader ?? 0;
    const leader = Buffer.alloc(8);
    leader.writeBigInt64BE(BigInt(leaderId));

    const data = Buffer.concat([leader, entry]);
    for (const handler of this.#forwarded) handler.send(PacketType.INFORMANDACTIVATE, zxid, data);
  }

  /**
   * The leader has answered the oldest sync.
   * @returns whether an observer had asked; if not, the answer is for this server's own client
   */
  synced(): boolean {
    const handler = this.#syncs.shift() ?? null;
    if (handler !== null && !handler.chart.done) handler.send(PacketType.SYNC, 0 as Zxid, null);
    return handler !== null;
  }

  /**
   * The leader has answered a REVALIDATE for this session.
   * @returns whether an observer had asked; if not, the answer is for this server's own client
   */
  revalidated({ zxid, data }: QuorumPacket, sessionId: SessionId, valid: boolean): boolean {
    if (!valid) this.#lateWrites.refused(sessionId);

    const askers = this.#revalidating.get(sessionId) ?? [];
    const handler = askers.shift() ?? null;
    if (askers.length === 0) this.#revalidating.delete(sessionId);

    if (handler !== null && !handler.chart.done) handler.send(PacketType.REVALIDATE, zxid, data);
    return handler !== null;
  }

  // --- to the leader

  /** This server asks the leader for a sync itself. */
  ownSyncSent(): void {
    this.#syncs.push(null);
  }

  /** A client resumes its session at an observer, or at this server. */
  sessionResumed(sessionId: SessionId, at: LearnerHandler | null = null): void {
    this.#lateWrites.resumed(sessionId, at);

    const askers = this.#revalidating.get(sessionId);
    if (askers === undefined) {
      this.#revalidating.set(sessionId, [at]);
    } else {
      askers.push(at);
    }
  }

  /**
   * Decides whether a write is dropped instead of being passed to the leader. Nobody waits for the
   * answer to such a write, because its client has left for another server.
   * @param from the observer that has sent the write; null for one of this server's own clients
   * @param applied the zxid that the write names, or -1
   */
  dropsWrite(sessionId: SessionId, from: LearnerHandler | null, applied: number): boolean {
    // From the zxid, the leader sees by itself whether the write is outdated.
    return applied < 0 && this.#lateWrites.drops(sessionId, from);
  }

  // The leader would disconnect this server for an invalid packet. So each packet of an observer is
  // checked before it is passed on.

  #request(handler: LearnerHandler, { type, zxid, data, authinfo }: QuorumPacket): void {
    if (data === null || data.length < REQUEST_HEAD_BYTES) {
      handler.refuse("an observer sent an incomplete request");
      return;
    }

    if (data.readInt32BE(REQUEST_TYPE_OFFSET) === OpCode.sync) {
      this.#syncs.push(handler);
    } else if (this.dropsWrite(data.readBigInt64BE() as SessionId, handler, zxid)) {
      return;
    }

    this.#follower.connection.link.send(type, zxid, data, authinfo);
  }

  /** The leader must learn of the observer's active sessions, or it would expire them. */
  #pinged(handler: LearnerHandler, { data }: QuorumPacket): void {
    if (data === null) return;
    if (data.length % SESSION_BYTES !== 0) {
      handler.refuse("an observer sent an incomplete PING");
      return;
    }

    this.#follower.reportSessions(data);
  }

  #revalidate(handler: LearnerHandler, { type, zxid, data }: QuorumPacket): void {
    if (data?.length !== SESSION_BYTES) {
      handler.refuse(
        "an observer sent a request to revalidate a session (REVALIDATE) " +
          "that has the wrong length",
      );
      return;
    }

    this.sessionResumed(data.readBigInt64BE() as SessionId, handler);
    this.#follower.connection.link.send(type, zxid, data);
  }
}
