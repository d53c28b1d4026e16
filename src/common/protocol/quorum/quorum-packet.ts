/**
 * QuorumPacket: the messages between leader and learners
 * (org.apache.zookeeper.server.quorum.QuorumPacket). It has no length prefix, so the decoder reads
 * field by field and can stop in the middle of one.
 */
import type { Id, SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../assert.ts";
import { ChunkQueue } from "../jute/chunk-queue.ts";
import { JuteError, JuteReader } from "../jute/jute-reader.ts";
import type { JuteWriter } from "../jute/jute-writer.ts";
import { IdListMemo, intAt, NO_IDS } from "./id-list-memo.ts";

/** Leader.java's packet types; L leader, F follower, O observer. */
export const PacketType = {
  /**
   * F→L: long sessionId, int cxid, int type, request record; authinfo = the client's ids. See
   * RECORDS_MOVES.
   */
  REQUEST: 1,
  /** L→F: a txn entry. */
  PROPOSAL: 2,
  ACK: 3,
  COMMIT: 4,
  /**
   * F→L: repeated {long sessionId, int timeout}. With zxid -1 it is a report, and answers no ping
   * of the leader.
   */
  PING: 5,
  /** F→L: long sessionId, int timeout. L→F: long sessionId, bool valid. */
  REVALIDATE: 6,
  SYNC: 7,
  /** L→O: a txn entry, already committed. */
  INFORM: 8,
  /** L→F: long designated leader. */
  COMMITANDACTIVATE: 9,
  /** L→F: config text. */
  NEWLEADER: 10,
  /** F→L: LearnerInfo. */
  FOLLOWERINFO: 11,
  UPTODATE: 12,
  DIFF: 13,
  TRUNC: 14,
  /** A raw stream follows; see QuorumPacketDecoder.takeRest. */
  SNAP: 15,
  /** O→L: LearnerInfo. */
  OBSERVERINFO: 16,
  /** L→F: int 0x10000. */
  LEADERINFO: 17,
  /** F→L: int currentEpoch or -1. */
  ACKEPOCH: 18,
  /** L→O: long designated leader, txn entry. */
  INFORMANDACTIVATE: 19,
} as const;
export type PacketType = (typeof PacketType)[keyof typeof PacketType];

/** LEADERINFO's data, and the protocolVersion of LearnerInfo. */
export const LEARNER_PROTOCOL_VERSION = 0x10000;

/**
 * UPTODATE's data, which Apache ZooKeeper neither sends nor reads: the leader records moves of
 * sessions as txns. The zxid of a learner's REQUEST is then the last txn that it has applied,
 * instead of -1.
 */
export const RECORDS_MOVES = Buffer.from([1]);

/**
 * A REVALIDATE for this session, which never exists, asks the leader to confirm the reports before
 * it. With the timeout `ANY_ORDER_TIMEOUT`, the answer may overtake those for other sessions; an observer
 * master of Apache's does not allow that.
 */
export const RENEWAL_SESSION_ID = 0n as SessionId;
export const ANY_ORDER_TIMEOUT = -1;

/**
 * A REVALIDATE with this zxid instead of -1 only asks whether its session lives, and moves nothing.
 * Such packets are answered in their own order, and are sent only to a leader whose UPTODATE has
 * named the ensemble's id, or that there is none.
 */
export const SESSION_CHECK_ZXID = 1;

/** The ustring that a leader appends to the SNAP stream. */
export const SNAP_SIGNATURE = "BenWasHere";

export interface QuorumPacket {
  /** A PacketType; unknown numbers are passed through. */
  readonly type: number;
  /** -1 if the type does not use it. */
  readonly zxid: Zxid;
  readonly data: Buffer | null;
  readonly authinfo: readonly Id[] | null;
}

const packetNames = new Map<number, string>(
  Object.entries(PacketType).map(([name, type]) => [type, name]),
);

/** Whether the packet only keeps a link or sessions alive. */
export function isHeartbeat({ type, data }: Pick<QuorumPacket, "type" | "data">): boolean {
  if (type !== PacketType.REVALIDATE) return type === PacketType.PING;
  return (
    data !== null && data.length >= 8 && data.readInt32BE(0) === 0 && data.readInt32BE(4) === 0
  );
}

export function packetName(type: number): string {
  return packetNames.get(type) ?? `UNKNOWN(${type})`;
}

export function writeQuorumPacket(
  writer: JuteWriter,
  type: number,
  zxid: number,
  data: Buffer | null = null,
  authinfo: readonly Id[] | null = null,
): void {
  writer.int(type);
  writer.long(zxid);
  writer.buffer(data);
  writeIds(writer, authinfo);
}

/** The request that a learner forwards for a client. `body` is its record. */
export interface ForwardedRequest {
  readonly sessionId: SessionId;
  readonly cxid: number;
  readonly op: number;
  readonly body: Buffer;
}

const FORWARDED_HEAD_BYTES = 16;

/** Writes a REQUEST without first building its data. */
export function writeRequestPacket(
  writer: JuteWriter,
  { sessionId, cxid, op, body }: ForwardedRequest,
  authinfo: readonly Id[] | null,
  zxid = -1,
): void {
  writer.int(PacketType.REQUEST);
  writer.long(zxid);
  writer.int(FORWARDED_HEAD_BYTES + body.length);
  writer.int64(sessionId);
  writer.int(cxid);
  writer.int(op);
  writer.raw(body);
  writeIds(writer, authinfo);
}

function writeIds(writer: JuteWriter, authinfo: readonly Id[] | null): void {
  if (authinfo === null) {
    writer.vectorCount(-1);
    return;
  }
  writer.vectorCount(authinfo.length);
  for (let i = 0; i < authinfo.length; i++) {
    writer.ustring(authinfo[i]!.scheme);
    writer.ustring(authinfo[i]!.id);
  }
}

/**
 * More ids than any client has. A larger count is invalid, and the decoder must not wait for so
 * many.
 */
const MAX_IDS = 2 ** 16;
/**
 * Limit for packets from a leader: a learner must accept every acknowledged txn, whatever its own
 * `jute.maxbuffer` is.
 */
const DEFAULT_LIMIT_BYTES = 2 ** 30;
/** Size of a packet with null data and null ids. */
const MIN_PACKET_BYTES = 20;
const TWO_32 = 2 ** 32;
/** Upper half of 2^53, the first number that is not a safe integer. */
const MAX_HIGH = 2 ** 21;

/**
 * Decodes packets from the stream of a learner connection. `data` is a view of the chunk where
 * possible. The stream after SNAP is raw: call `takeRest` then, and `push` what remains after the
 * end of the snapshot.
 */
export class QuorumPacketDecoder {
  /** Largest accepted size of the data, and of all ids together, in bytes. */
  limit: number;
  readonly #queue = new ChunkQueue();
  readonly #reader = new JuteReader(Buffer.alloc(0));

  // The incomplete packet, and which part of it is read next.
  #stage: "head" | "data" | "count" | "length" | "text" = "head";
  #type = 0;
  #zxid = -1;
  #wantedBytes = 0;
  #data: Buffer | null = null;
  #idsLeft = 0;
  #ids: Id[] | null = null;
  #idBytes = 0;
  #scheme: string | null = null;
  /** Most requests of a learner carry the ids of the same few clients. */
  readonly #idLists = new IdListMemo();
  #failure: JuteError | null = null;
  /**
   * The object that `next` returns each time. A write takes at least eight packets; one object for
   * each would be a tenth of all garbage.
   */
  readonly #packet: { -readonly [K in keyof QuorumPacket]: QuorumPacket[K] } = {
    type: 0,
    zxid: -1 as Zxid,
    data: null,
    authinfo: null,
  };

  constructor(limit = DEFAULT_LIMIT_BYTES) {
    this.limit = limit;
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  /**
   * Copies what is left of the last pushed chunk, so that the caller may reuse its memory. The data
   * of returned packets becomes invalid.
   */
  copyUnread(): void {
    // Data of a packet whose ids have not arrived yet.
    if (this.#data !== null) this.#data = Buffer.from(this.#data);
    this.#queue.copyUnread();
  }

  /**
   * The next packet, valid until the next call, or null until more bytes arrive. Throws JuteError,
   * again on every later call.
   */
  next(): QuorumPacket | null {
    if (this.#failure !== null) throw this.#failure;
    try {
      return this.#next();
    } catch (error) {
      if (error instanceof JuteError) this.#failure = error;
      throw error;
    }
  }

  /** The bytes after the last packet; the decoder forgets them. Call it only between packets. */
  takeRest(): Buffer {
    assert(this.#stage === "head", "A raw stream starts after a whole packet.");
    return this.#queue.takeRest();
  }

  #next(): QuorumPacket | null {
    if (this.#stage === "head") {
      const packet = this.#decodeContiguous();
      if (packet !== null) return packet;
    }
    for (;;) {
      switch (this.#stage) {
        case "head": {
          const reader = this.#take(16);
          if (reader === null) return null;
          this.#type = reader.int();
          this.#zxid = reader.long();
          this.#wantedBytes = this.#checkLength(reader.int());
          this.#stage = "data";
          break;
        }
        case "data": {
          if (this.#wantedBytes < 0) {
            this.#data = null;
          } else {
            const reader = this.#take(this.#wantedBytes);
            if (reader === null) return null;
            this.#data = reader.rest();
          }
          this.#stage = "count";
          break;
        }
        case "count": {
          const reader = this.#take(4);
          if (reader === null) return null;
          const count = reader.int();
          if (count < -1 || count > MAX_IDS) {
            throw new JuteError("BAD_LENGTH", `${count} ids in a packet`, count);
          }
          this.#ids = count < 0 ? null : [];
          this.#idsLeft = count;
          this.#idBytes = 0;
          if (count <= 0) return this.#finish();
          this.#stage = "length";
          break;
        }
        case "length": {
          const reader = this.#take(4);
          if (reader === null) return null;
          this.#wantedBytes = this.#checkLength(reader.int());
          this.#idBytes += Math.max(this.#wantedBytes, 0);
          this.#checkLength(this.#idBytes);
          this.#stage = "text";
          break;
        }
        case "text": {
          const queue = this.#queue;
          if (!queue.take(Math.max(this.#wantedBytes, 0))) return null;
          this.#addText(queue.bytes.toString("utf8", queue.start, queue.end));
          if (this.#idsLeft === 0) return this.#finish();
          this.#stage = "length";
          break;
        }
      }
    }
  }

  /**
   * Decodes the next packet at once if it is contiguous, as nearly all are: decoding field by field
   * costs several times as much. Returns null for anything incomplete or invalid, which is then
   * decoded in stages.
   */
  #decodeContiguous(): QuorumPacket | null {
    const queue = this.#queue;
    queue.peek();
    const { bytes, start, end } = queue;
    if (end - start < MIN_PACKET_BYTES) return null;
    const high = intAt(bytes, start + 4);
    const length = intAt(bytes, start + 12);
    const from = start + 16;
    const to = from + Math.max(length, 0);
    if (
      high <= -MAX_HIGH ||
      high >= MAX_HIGH ||
      length < -1 ||
      length > this.limit ||
      to + 4 > end
    ) {
      return null;
    }
    const ids = intAt(bytes, to) === -1 ? NO_IDS : this.#idLists.find(bytes, to, end);
    if (ids === undefined) return null;
    const packet = this.#packet;
    packet.type = intAt(bytes, start);
    packet.zxid = (high * TWO_32 + (intAt(bytes, start + 8) >>> 0)) as Zxid;
    packet.data = length < 0 ? null : bytes.subarray(from, to);
    packet.authinfo = ids.list;
    queue.take(to + ids.bytes - start);
    return packet;
  }

  /** Ids arrive as scheme, id, scheme, id. */
  #addText(text: string): void {
    if (this.#scheme === null) {
      this.#scheme = text;
      return;
    }
    this.#ids!.push({ scheme: this.#scheme, id: text });
    this.#scheme = null;
    this.#idsLeft--;
  }

  #finish(): QuorumPacket {
    const packet = this.#packet;
    packet.type = this.#type;
    packet.zxid = this.#zxid as Zxid;
    packet.data = this.#data;
    packet.authinfo = this.#ids;
    this.#stage = "head";
    this.#data = null;
    this.#ids = null;
    return packet;
  }

  #take(size: number): JuteReader | null {
    const queue = this.#queue;
    if (!queue.take(size)) return null;
    this.#reader.reset(queue.bytes, queue.start, queue.end);
    return this.#reader;
  }

  #checkLength(length: number): number {
    if (length < -1 || length > this.limit) {
      throw new JuteError("BAD_LENGTH", `A length of ${length}, limit ${this.limit}`, length);
    }
    return length;
  }
}
