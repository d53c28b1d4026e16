/**
 * The part of the peer harness (peer-harness.ts) for the time in which the server under test leads
 * or runs standalone. It plays the learners and a client, and keeps a small model of the broadcast
 * that predicts which txns the server logs and applies.
 */

import { connectFrame } from "../../../harness/wire/raw-client.ts";
import type { PeerContext, PeerEvent } from "../../../spec/peer/setup.ts";
import {
  type Epoch,
  MAX_COUNTER,
  MAX_EPOCH,
  makeZxid,
  NO_ZXID,
  type ServerId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { PacketType } from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../../src/common/protocol/records.ts";
import type { Obstacle } from "../replay.ts";
import { type IsolatedServer, isLogWrite, PacketReader, packet } from "./isolated-server.ts";
import type { PeerVariant } from "./peer-alphabet.ts";

/** A learner that the harness plays. */
interface Learner {
  readonly socket: number;
  readonly sid: number;
  readonly reader: PacketReader;
  /** Whether it has answered LEADERINFO, and whether it has acknowledged NEWLEADER. */
  promised: boolean;
  synced: boolean;
  /** The types of packets it has received. */
  readonly receivedTypes: Set<number>;
}

const MAX_SLICES = 20;
/** The tick timer fires every half tick, so it takes this many firings to make a whole tick. */
const FULL_TICK = 2;

export class LeaderSide {
  readonly #isolated: IsolatedServer;
  readonly #variant: PeerVariant;
  readonly #learners = new Map<number, Learner>();
  /** The buffers that `received` has decoded; the harness may see an effect more than once. */
  readonly #decoded = new WeakSet<Buffer>();

  /** The zxids that are proposed and not committed, and the last one that was proposed. */
  #proposed: Zxid[] = [];
  #last: Zxid = NO_ZXID;
  /** The last zxid that each learner has acknowledged, and that the leader's own log has. */
  readonly #acked = new Map<number, Zxid>();
  #ackedBySelf: Zxid = NO_ZXID;
  /** The proposals that were left when the role ended. */
  #uncommitted: Zxid[] = [];
  #client = 0;
  /** The zxid of the last LOG_APPENDED; the peer harness sets it. */
  durableUpTo: Zxid = NO_ZXID;

  constructor(isolated: IsolatedServer, variant: PeerVariant) {
    this.#isolated = isolated;
    this.#variant = variant;
  }

  /**
   * The learners that have joined (j), promised (p) and synchronized (s), and whether a proposal is
   * in progress.
   */
  environmentKey(): string {
    const learners = [...this.#learners.values()].map((learner) => {
      const kind = this.#variant.observers.includes(learner.sid) ? "observer" : "voter";
      return `${kind} ${stageOf(learner)}`;
    });
    return [...learners.sort(), this.#proposed.length > 0 ? "proposed" : ""].join(" ");
  }

  /**
   * Provides the inputs that cause the event.
   *
   * @param allowSideEvents is given the other events that these inputs cause on the way
   * @returns why the event cannot be caused now, or null
   */
  provoke(
    event: PeerEvent,
    context: PeerContext,
    allowSideEvents: (types: readonly string[]) => void,
  ): Obstacle {
    const isolated = this.#isolated;
    switch (event.type) {
      case "LEARNER_JOINED":
        if (this.#learners.has(event.from)) {
          return "that learner has joined already";
        }
        return this.#join(event.from, event.acceptedEpoch);
      case "LEARNER_LEFT": {
        if (isolated.server.member.leaderRole === null) {
          return "the server does not lead, so it has no links to learners";
        }
        const socket = this.#learners.get(event.from)?.socket ?? isolated.accept("quorum");
        this.#learners.delete(event.from);
        isolated.input({ type: "SOCKET_CLOSED", socket });
        return null;
      }
      case "EPOCH_ACKED":
        return this.#promise(event.from, event.currentEpoch, event.lastZxid);
      case "NEWLEADER_ACKED":
        return this.#acknowledge(event.from, context);
      case "QUORUM_LOST":
        return this.#loseQuorum(allowSideEvents);
      case "COUNTER_EXHAUSTED":
        return this.#exhaust(context);
      case "LEADERSHIP_TRANSFERRED":
        allowSideEvents(["LEARNER_LEFT"]);
        return this.#transferLeadership();
      case "ACK":
        return this.#ack();
      case "REQUEST":
        return this.#request();
      case "LEARNER_PING":
        return this.#fromStreaming((socket) =>
          isolated.data(socket, packet(PacketType.PING, 0, Buffer.alloc(0))),
        );
      case "LEARNER_REVALIDATE":
        return this.#fromStreaming((socket) => {
          const data = Buffer.alloc(12);
          data.writeInt32BE(4000, 8);
          isolated.data(socket, packet(PacketType.REVALIDATE, -1, data));
        });
      case "LEARNER_CAUGHT_UP":
        return this.#catchUp(context, allowSideEvents);
      default:
        return `no packet of a learner causes ${event.type}`;
    }
  }

  // --- discovery and synchronization

  /** A learner connects, and sends FOLLOWERINFO or OBSERVERINFO. */
  #join(sid: number, acceptedEpoch: number): string | null {
    const isolated = this.#isolated;
    if (isolated.server.member.leaderRole === null) return "only a leader's quorum port is open";

    const socket = isolated.accept("quorum");
    const learner = {
      socket,
      sid,
      reader: new PacketReader(),
      promised: false,
      synced: false,
      receivedTypes: new Set<number>(),
    };
    this.#learners.set(sid, learner);

    const info = new JuteWriter(32);
    LearnerInfo.write(info, { serverid: sid, protocolVersion: 0x10000, configVersion: 0 });
    const type = this.#variant.observers.includes(sid)
      ? PacketType.OBSERVERINFO
      : PacketType.FOLLOWERINFO;
    isolated.data(socket, packet(type, makeZxid(acceptedEpoch, 0), info.take()));
    return null;
  }

  /** The learner answers LEADERINFO with ACKEPOCH. */
  #promise(sid: number, currentEpoch: number, lastZxid: Zxid): string | null {
    const learner = this.#learners.get(sid);
    this.#readEffects();
    if (learner === undefined) return "that learner has not joined";
    if (!learner.receivedTypes.has(PacketType.LEADERINFO))
      return "that learner has not got LEADERINFO yet";
    if (learner.promised) return "that learner has sent ACKEPOCH already";

    learner.promised = true;
    const data = Buffer.alloc(4);
    data.writeInt32BE(currentEpoch);
    this.#isolated.data(learner.socket, packet(PacketType.ACKEPOCH, lastZxid, data));
    return null;
  }

  /** The learner acknowledges NEWLEADER. */
  #acknowledge(sid: number, { newEpoch }: PeerContext): string | null {
    const learner = this.#learners.get(sid);
    if (learner === undefined) return "that learner has not joined";

    // A long history is sent in slices, one per turn.
    for (let slice = 0; slice < MAX_SLICES; slice++) {
      if (!this.#isolated.fire(`learner.${learner.socket}:history`)) break;
    }

    if (!this.#hasReceived(learner, PacketType.NEWLEADER))
      return "that learner has not got NEWLEADER yet";
    if (learner.synced) return "that learner has acknowledged NEWLEADER already";
    learner.synced = true;
    this.#isolated.data(learner.socket, packet(PacketType.ACK, makeZxid(newEpoch, 0)));
    return null;
  }

  #hasReceived(learner: Learner, type: number): boolean {
    this.#readEffects();
    return learner.receivedTypes.has(type);
  }

  /** Reads packets among the server's effects. */
  #readEffects(): void {
    for (const effect of this.#isolated.effects) {
      if (effect.type === "socket.write") this.received(effect.socket, effect.bytes);
    }
  }

  /** Notes the types of the packets that the server has written to a socket. */
  received(socket: number, bytes: Buffer): void {
    if (this.#decoded.has(bytes)) return;
    this.#decoded.add(bytes);
    for (const learner of this.#learners.values()) {
      if (learner.socket !== socket || learner.receivedTypes.has(PacketType.SNAP)) continue;
      for (const { type } of learner.reader.read(bytes)) learner.receivedTypes.add(type);
      // The raw tree follows, and NEWLEADER after it.
      if (learner.receivedTypes.has(PacketType.SNAP))
        learner.receivedTypes.add(PacketType.NEWLEADER);
    }
  }

  // --- broadcast

  /** The synchronized voter that sends the next packet. */
  #streaming(): Learner | undefined {
    const { voters } = this.#variant;
    const synced = [...this.#learners.values()].filter(
      (learner) => learner.synced && voters.includes(learner.sid),
    );
    // Learners alternate, since otherwise only one would ever acknowledge.
    return synced.find(({ sid }) => (this.#acked.get(sid) ?? NO_ZXID) < this.#last) ?? synced[0];
  }

  #fromStreaming(send: (socket: number) => void): string | null {
    const learner = this.#streaming();
    if (learner === undefined) return "no follower is synchronized";
    send(learner.socket);
    return null;
  }

  #ack(): string | null {
    return this.#fromStreaming((socket) =>
      this.#isolated.data(socket, packet(PacketType.ACK, this.#last)),
    );
  }

  #request(): string | null {
    return this.#fromStreaming((socket) => this.#isolated.data(socket, sessionRequest()));
  }

  #loseQuorum(allowSideEvents: (types: readonly string[]) => void): string | null {
    if (this.#isolated.server.member.primary === null) {
      return "a leader counts its followers only in the broadcast phase";
    }
    if (this.#variant.voters.length === 1) return "the leader is a quorum by itself";

    allowSideEvents(["LEARNER_LEFT"]);
    for (const { socket } of this.#learners.values()) {
      this.#isolated.input({ type: "SOCKET_CLOSED", socket });
    }
    this.#learners.clear();
    for (let i = 0; i < FULL_TICK; i++) this.#isolated.fire("tick");
    return null;
  }

  /** Uses up the zxids of the epoch. */
  #exhaust({ newEpoch, standalone }: PeerContext): string | null {
    const broadcast = this.#isolated.server.member.primary?.broadcast;
    if (broadcast === undefined) return "the leader is not in the broadcast phase";

    // As after four billion writes.
    const lastProposed = makeZxid(standalone ? MAX_EPOCH : newEpoch, MAX_COUNTER - 1);
    broadcast.resume(
      { ackedUpTo: [], outstanding: [], lastProposed, lastCommitted: lastProposed },
      [],
    );
    this.#proposed = [];
    if (!standalone) return this.#request();

    this.writeAlone();
    return null;
  }

  #transferLeadership(): string | null {
    const { server } = this.#isolated;
    const broadcast = server.member.primary?.broadcast;
    const successor = this.#streaming();
    if (broadcast === undefined || successor === undefined)
      return "no follower is synchronized that could take over";

    const { lastProposed } = broadcast;
    broadcast.resume(
      { ackedUpTo: [], outstanding: [], lastProposed, lastCommitted: lastProposed },
      [],
    );
    this.#proposed = [];

    // A leader that needs its successor for a quorum does not wait for its vote.
    // transfer-harness.ts tests the other case.
    for (const { socket } of this.#learners.values()) {
      const isDispensable = server.member.leaderRole?.isFollowedBy(
        server.member.quorum,
        successor.sid as ServerId,
      );
      if (isDispensable && socket !== successor.socket) {
        this.#isolated.input({ type: "SOCKET_CLOSED", socket });
      }
    }

    this.#isolated.input({ type: "TRANSFER_ORDERED", successor: successor.sid as ServerId });
    this.#isolated.data(successor.socket, packet(PacketType.ACK, lastProposed + 1));
    return null;
  }

  /** A further voter joins the leader that already serves. */
  #catchUp(
    context: PeerContext,
    allowSideEvents: (types: readonly string[]) => void,
  ): string | null {
    const { voters, self } = this.#variant;
    const late = voters.find((id) => id !== self && !this.#learners.has(id));
    if (this.#isolated.server.member.primary === null) {
      return "the leader is not in the broadcast phase";
    }
    if (late === undefined) return "all voters have joined already";

    allowSideEvents(["LEARNER_JOINED", "EPOCH_ACKED", "NEWLEADER_ACKED"]);
    return (
      this.#join(late, context.newEpoch) ??
      this.#promise(late, -1, context.lastZxid) ??
      this.#acknowledge(late, context)
    );
  }

  /** A client of a standalone server requests a session. @returns whether the log is written */
  writeAlone(): boolean {
    const isolated = this.#isolated;
    const isWritten = () => isolated.pendingDiskOps.some(isLogWrite);
    if (isWritten()) return true;
    this.#client = isolated.accept("client");
    isolated.data(this.#client, connectFrame());
    return isWritten();
  }

  // --- expected outputs for the chart's effects

  /** The handler of every learner must get this event. */
  expectedAtHandlers(type: string): string[] {
    return [...this.#learners.values()].map(({ socket }) => `told:learner.${socket} ${type}`);
  }

  opened(epoch: number, lastZxid?: Zxid): void {
    this.#last = lastZxid ?? makeZxid(epoch as Epoch, 0);
    this.#proposed = [];
    this.#acked.clear();
    this.#ackedBySelf = NO_ZXID;
  }

  ended(): void {
    this.#uncommitted = this.#proposed.splice(0);
    this.#learners.clear();
  }

  takeUncommitted(): string[] {
    return this.#uncommitted.splice(0).map((zxid) => `apply ${zxid}`);
  }

  /** Advances the model by a hot event with this handler, and returns the expected outputs. */
  hot(handler: string): string[] {
    switch (handler) {
      case "leader.request":
        this.#last = (this.#last + 1) as Zxid;
        this.#proposed.push(this.#last);
        return [`log ${this.#last}`];
      case "leader.ack":
        this.#acked.set(this.#streaming()?.sid ?? 0, this.#last);
        return this.#committed();
      case "leader.appended":
        this.#ackedBySelf = this.durableUpTo;
        return this.#committed();
      case "standalone.appended":
        this.#last = (this.#last + 1) as Zxid;
        return [`log ${this.#last}`, `apply ${this.#last}`];
      default:
        return [];
    }
  }

  /** Txns that a quorum, including the leader's own log, has acknowledged. */
  #committed(): string[] {
    const { voters, self } = this.#variant;
    const acks = voters.map((id) =>
      id === self ? this.#ackedBySelf : (this.#acked.get(id) ?? NO_ZXID),
    );
    const reached = acks.sort((x, y) => y - x)[Math.floor(voters.length / 2)] as Zxid;
    const committed = this.#proposed.filter((zxid) => zxid <= reached);
    this.#proposed = this.#proposed.filter((zxid) => zxid > reached);
    return committed.map((zxid) => `apply ${zxid}`);
  }
}

function stageOf({ promised, synced }: Learner): string {
  if (synced) return "s";
  return promised ? "p" : "j";
}

/** A forwarded createSession: session id (8 bytes), cxid (4), op code (4), and timeout in ms. */
function sessionRequest(): Buffer {
  const data = Buffer.alloc(20);
  data.writeBigInt64BE(0x2000000000001n);
  data.writeInt32BE(OpCode.createSession, 12);
  data.writeInt32BE(6000, 16);
  return packet(PacketType.REQUEST, -1, data);
}
