/**
 * The part of a follower that serves observers instead of the leader (`observerMasterPort`;
 * ObserverMaster.java). It synchronizes them from its own history, sends them each txn that it
 * commits, and passes their requests on to the leader. It exists while the follower serves.
 */
import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import type { HotFunctions } from "../../../common/charts/hot-handlers.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import {
  PacketType,
  type QuorumPacket,
  SESSION_CHECK_ZXID,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import { sessionOfEntry, typeOfEntry } from "../../../common/protocol/txn.ts";
import type { Upstream } from "../../requests/upstream.ts";
import type { Introduction, LearnerHandler } from "../leader/learner-handler.ts";
import { LearnerMaster } from "../leader/learner-master.ts";
import type { LeaderConnection } from "../leader-connection.ts";
import type { PeerFunctions } from "../peer-chart.ts";

/** The follower that serves the observers. */
interface Follower extends Pick<Upstream, "checkSession"> {
  readonly connection: LeaderConnection;
  readonly leadersText: string;
  report(sessions: Buffer | null): void;
}

/** Session id, request number and type of a forwarded request. */
const REQUEST_HEAD_BYTES = 16;
/** Id and timeout of a session, in PING and REVALIDATE. */
const SESSION_BYTES = 12;

export class ObserverMaster extends LearnerMaster {
  readonly #follower: Follower;
  /** Replaced instead of modified, because it is iterated for every commit. */
  #forwarded: readonly LearnerHandler[] = [];
  /**
   * Who asked the leader for each sync that is under way; null: this server. The leader answers
   * them in order, without naming them.
   */
  #syncs: (LearnerHandler | null)[] = [];
  /** Who has asked the leader about each session, in order; null: this server. */
  readonly #revalidating = new Map<SessionId, (LearnerHandler | null)[]>();
  /**
   * The observer through which a client has resumed its session; null: this server itself. To the
   * leader, they are all this server, so it cannot refuse late requests that the client sent
   * through another one before, unless they name a zxid.
   */
  readonly #resumedAt = new Map<SessionId, LearnerHandler | null>();
  /** The functions for the packets of observers. */
  readonly hot: HotFunctions<PeerFunctions> = {
    REQUEST: (handler, packet) => this.#request(handler, packet),
    LEARNER_PING: (handler, packet) => this.#pinged(handler, packet),
    LEARNER_REVALIDATE: (handler, packet) => this.#revalidate(handler, packet),
  };

  constructor(follower: Follower, ...args: ConstructorParameters<typeof LearnerMaster>) {
    super(...args);
    this.#follower = follower;
    this.services.links.listen("observerMaster");
  }

  close(): void {
    this.services.links.unlisten("observerMaster");
    this.closeLearners("this server has lost its leader");
  }

  /** Called every half tick. */
  tick(): void {
    this.attend(() => false);
  }

  /** The epoch is established, so an observer need not wait for anything. */
  readonly progress = {
    epochAnnounced: this.chart.context.newEpoch,
    synchronizing: true,
    serving: true,
  };

  get recordsMoves(): boolean {
    return this.#follower.connection.recordsMoves;
  }

  override get configText(): string {
    return this.#follower.leadersText;
  }

  override introduced(handler: LearnerHandler, introduction: Introduction): void {
    if (introduction.type === "OBSERVERINFO") {
      super.introduced(handler, introduction);
    } else {
      handler.refuse("only observers may connect to an observer master");
    }
  }

  joined(): void {}
  epochAcked(): void {}
  newLeaderAcked(): void {}

  override left(handler: LearnerHandler, reason: string): void {
    super.left(handler, reason);
    this.#forwarded = this.#forwarded.filter((other) => other !== handler);
  }

  protected forward(handler: LearnerHandler): void {
    this.#forwarded = [...this.#forwarded, handler];
  }

  protected ping(handler: LearnerHandler): void {
    handler.ping(this.services.state.lastProcessed);
  }

  // --- from the leader

  /** This server has applied the txn. */
  committed(zxid: Zxid, entry: Buffer): void {
    const type = typeOfEntry(entry);
    if (type === OpCode.closeSession) this.#resumedAt.delete(sessionOfEntry(entry));
    if (type === OpCode.reconfig) return this.#activated(zxid, entry);
    for (const handler of this.#forwarded) handler.send(PacketType.INFORM, zxid, entry);
  }

  /**
   * The leader's packet names the leader under the new configuration, and so does an observer's.
   */
  #activated(zxid: Zxid, entry: Buffer): void {
    const leader = Buffer.alloc(8);
    leader.writeBigInt64BE(
      BigInt(this.#follower.connection.designatedLeader ?? this.chart.context.leader ?? 0),
    );
    const data = Buffer.concat([leader, entry]);
    for (const handler of this.#forwarded) handler.send(PacketType.INFORMANDACTIVATE, zxid, data);
  }

  /** @returns whether an observer had asked for the sync that the leader has answered */
  synced(): boolean {
    const handler = this.#syncs.shift() ?? null;
    if (handler !== null && !handler.chart.done) handler.send(PacketType.SYNC, 0 as Zxid, null);
    return handler !== null;
  }

  /** @returns whether an observer had asked about the session that the leader has answered for */
  revalidated({ zxid, data }: QuorumPacket, sessionId: SessionId, valid: boolean): boolean {
    if (!valid) this.#resumedAt.delete(sessionId);
    const askers = this.#revalidating.get(sessionId) ?? [];
    const handler = askers.shift() ?? null;
    if (askers.length === 0) this.#revalidating.delete(sessionId);
    if (handler !== null && !handler.chart.done) handler.send(PacketType.REVALIDATE, zxid, data);
    return handler !== null;
  }

  // --- to the leader

  /** This server asks the leader for a sync itself. */
  syncs(): void {
    this.#syncs.push(null);
  }

  /** A client resumes its session at an observer, or at this server. */
  resumes(sessionId: SessionId, at: LearnerHandler | null = null): void {
    this.#resumedAt.set(sessionId, at);
    const askers = this.#revalidating.get(sessionId);
    if (askers === undefined) {
      this.#revalidating.set(sessionId, [at]);
    } else {
      askers.push(at);
    }
  }

  /** Whether the session's client has moved on from this server to an observer. */
  hasMoved(sessionId: SessionId): boolean {
    return (this.#resumedAt.get(sessionId) ?? null) !== null;
  }

  // The leader would drop this server for an invalid packet, so each is checked before it is passed
  // on.

  #request(handler: LearnerHandler, { type, zxid, data, authinfo }: QuorumPacket): void {
    if (data === null || data.length < REQUEST_HEAD_BYTES) {
      return handler.refuse("an observer sent an incomplete request");
    }
    const resumedAt = this.#resumedAt.get(data.readBigInt64BE() as SessionId);
    if (data.readInt32BE(REQUEST_HEAD_BYTES - 4) === OpCode.sync) {
      this.#syncs.push(handler);
    }
    // Nobody waits for the answer: the client has left that observer.
    else if (zxid <= 0 && resumedAt !== undefined && resumedAt !== handler) {
      return;
    }
    this.#follower.connection.link.send(type, zxid, data, authinfo);
  }

  #pinged(handler: LearnerHandler, { data }: QuorumPacket): void {
    if (data === null) return;
    if (data.length % SESSION_BYTES !== 0) {
      return handler.refuse("an observer sent an incomplete PING");
    }
    this.#follower.report(data);
  }

  #revalidate(handler: LearnerHandler, { type, zxid, data }: QuorumPacket): void {
    if (data?.length !== SESSION_BYTES) {
      return handler.refuse("an observer sent a REVALIDATE of the wrong length");
    }
    const sessionId = data.readBigInt64BE() as SessionId;
    if (zxid === SESSION_CHECK_ZXID) {
      const session = { sessionId, timeoutMs: data.readInt32BE(8) };
      return this.#follower.checkSession(session, (isAlive) =>
        handler.revalidated(zxid, sessionId, isAlive),
      );
    }
    this.resumes(sessionId, handler);
    this.#follower.connection.link.send(type, zxid, data);
  }
}
