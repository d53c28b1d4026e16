/**
 * The packets between a leader and its learners, which are followers and observers
 * (org.apache.zookeeper.server.quorum.QuorumPacket).
 *
 * On the wire a packet is its type (an int), a zxid (a long), data (a length and bytes), and
 * `authinfo` (a count, and a scheme and an id for each identity). The packet has no length prefix,
 * so the decoder reads field by field and can stop in the middle of a packet.
 */
import type { Id, SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../assert.ts";
import { ChunkQueue } from "../jute/chunk-queue.ts";
import { intAt, JuteError, JuteReader } from "../jute/jute-reader.ts";
import type { JuteWriter, ValueWriter } from "../jute/jute-writer.ts";
import { IdListMemo, NO_IDS } from "./id-list-memo.ts";

/**
 * The packet types of Leader.java. Each comment gives the direction (L is the leader, F a follower,
 * O an observer), the meaning, and the content of `data`, if there is any.
 */
export const PacketType = {
  /**
   * F→L: a client's request. Data: long sessionId, int cxid, int type, the request's record.
   * `authinfo` has the client's ids. For the zxid see RECORDS_MOVES.
   */
  REQUEST: 1,
  /** L→F: log this txn. Data: the encoded txn. */
  PROPOSAL: 2,
  /** F→L: the proposal with this zxid is on disk. It also answers NEWLEADER. */
  ACK: 3,
  /** L→F: the proposal with this zxid is committed. */
  COMMIT: 4,
  /**
   * L→F: a sign of life. F→L: the sessions that were active. Data: repeated {long sessionId, int
   * timeout}. With the zxid -1 a learner reports them unasked, and answers no ping of the leader.
   */
  PING: 5,
  /**
   * Asks whether a session is still valid, and answers. Data F→L: long sessionId, int timeout. Data
   * L→F: long sessionId, bool valid, and in a confirmation (session-packets.ts) the expired
   * sessions.
   */
  REVALIDATE: 6,
  /** L→F: the answer to a client's `sync`. */
  SYNC: 7,
  /** L→O: a txn that is already committed. Data: the encoded txn. */
  INFORM: 8,
  /** L→F: the COMMIT of a reconfig. Data: long designated leader. */
  COMMITANDACTIVATE: 9,
  /** L→F: the leader has sent its history, and asks for an ACK. Data: the config as text. */
  NEWLEADER: 10,
  /** F→L: a follower's first packet. Data: LearnerInfo. */
  FOLLOWERINFO: 11,
  /** L→F: the synchronization is complete, and the learner may serve clients. */
  UPTODATE: 12,
  /** L→F: the txns that the learner lacks follow. */
  DIFF: 13,
  /** L→F: the learner must remove the txns after this zxid from its log. */
  TRUNC: 14,
  /** L→F: the whole tree follows as a raw stream; see QuorumPacketDecoder.takeRest. */
  SNAP: 15,
  /** O→L: an observer's first packet. Data: LearnerInfo. */
  OBSERVERINFO: 16,
  /** L→F: the zxid names the new epoch. Data: int LEARNER_PROTOCOL_VERSION, VERSION_LINE. */
  LEADERINFO: 17,
  /**
   * F→L: the learner accepts the new epoch. Data: int currentEpoch, or -1; perhaps int floor in ms.
   */
  ACKEPOCH: 18,
  /** L→O: the INFORM of a reconfig. Data: long designated leader, the encoded txn. */
  INFORMANDACTIVATE: 19,
} as const;
export type PacketType = (typeof PacketType)[keyof typeof PacketType];

/** LEADERINFO's data, and the protocolVersion of LearnerInfo. */
export const LEARNER_PROTOCOL_VERSION = 0x10000;

// Zoetrope extends the protocol by the following special values.

/**
 * The data of UPTODATE, which Apache ZooKeeper neither sends nor reads. It says that the leader
 * records in a txn when a session moves to a new connection. The zxid of a learner's REQUEST is
 * then the last txn that the learner has applied, instead of -1. The sender's version does not
 * imply this, because an observer master may have one of Apache's servers as its leader.
 */
export const RECORDS_MOVES = Buffer.from([1]);

/**
 * In the data of UPTODATE, this line follows RECORDS_MOVES if the leader understands the ops that
 * ClickHouse Keeper adds to a multi (`zoetrope.keeperExtensions`).
 */
export const PREPARES_KEEPER_WRITES = Buffer.from("\n#keeper");

/**
 * A REVALIDATE for this session, which never exists, asks the leader to confirm that it has
 * received the learner's earlier reports of active sessions. The learner thereby renews its lease:
 * the time in which it knows that these sessions cannot expire.
 */
export const RENEWAL_SESSION_ID = 0n as SessionId;

/**
 * As the timeout of such a renewal, this lets the answer overtake the answers for other sessions.
 * An Apache ZooKeeper follower that serves observers does not allow that.
 */
export const ANY_ORDER_TIMEOUT = -1;

/** The text that a leader appends to the SNAP stream. */
export const SNAP_SIGNATURE = "BenWasHere";

export interface QuorumPacket {
  /** A PacketType; unknown numbers are passed through. */
  readonly type: number;
  /** -1 if the type does not use it. */
  readonly zxid: Zxid;
  readonly data: Buffer | null;
  /** The identities of the client whose request this is; null in other packets. */
  readonly authinfo: readonly Id[] | null;
}

const packetNames = new Map<number, string>(
  Object.entries(PacketType).map(([name, type]) => [type, name]),
);

/** Whether the packet only keeps a link or sessions alive: a PING, or the renewal of a lease. */
export function isHeartbeat({ type, data }: Pick<QuorumPacket, "type" | "data">): boolean {
  if (type !== PacketType.REVALIDATE) return type === PacketType.PING;

  // The data begins with the session id, and RENEWAL_SESSION_ID is 0.
  return (
    data !== null && data.length >= 8 && data.readInt32BE(0) === 0 && data.readInt32BE(4) === 0
  );
}

/** The name of a packet type, for logs and traces. */
export function packetName(type: number): string {
  return packetNames.get(type) ?? `UNKNOWN(${type})`;
}

export function writeQuorumPacket(
  writer: JuteWriter,
  type: number,
  zxid: number,
  data: Buffer | null = null,
  authinfo: readonly Id[] | null = null,
  values: ValueWriter = writer,
): void {
  writer.int(type);
  writer.long(zxid);
  writer.int(data === null ? -1 : data.length);
  if (data !== null) values.raw(data);
  writeIds(writer, authinfo);
}

/** The request that a learner forwards for a client. `body` is its record. */
export interface ForwardedRequest {
  readonly sessionId: SessionId;
  readonly cxid: number;
  readonly op: number;
  readonly body: Buffer;
}

/** The session id, the cxid and the op code, which precede the record in a REQUEST's data. */
const FORWARDED_HEAD_BYTES = 16;

/** Writes a REQUEST without first building its data. */
export function writeRequestPacket(
  writer: JuteWriter,
  { sessionId, cxid, op, body }: ForwardedRequest,
  authinfo: readonly Id[] | null,
  zxid = -1,
  values: ValueWriter = writer,
): void {
  writer.int(PacketType.REQUEST);
  writer.long(zxid);

  writer.int(FORWARDED_HEAD_BYTES + body.length);
  writer.int64(sessionId);
  writer.int(cxid);
  writer.int(op);
  values.raw(body);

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
 * More ids than any client has. A larger count is invalid, and the decoder must not wait for that
 * many ids.
 */
const MAX_IDS = 2 ** 16;

/**
 * Limit for packets from a leader: a learner must accept every acknowledged txn, whatever its own
 * `jute.maxbuffer` is.
 */
const DEFAULT_LIMIT_BYTES = 2 ** 30;

/** The size of a packet's head: its type, its zxid and the length of its data. */
const HEAD_BYTES = 16;
/** The size of a packet with null data and null ids: the head, and the count of ids. */
const MIN_PACKET_BYTES = 20;

const TWO_32 = 2 ** 32;
/** The upper 32 bits of 2^53, the first number that is not a safe integer. */
const UNSAFE_HIGH_BITS = 2 ** 21;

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

  // The packet that is being decoded in stages, and which part of it comes next: its "head", its
  // "data", the "count" of its ids, and then a "length" and a "text" for each scheme and each id.
  #stage: "head" | "data" | "count" | "length" | "text" = "head";
  #type = 0;
  #zxid = -1;
  /** The length of the data or text that comes next; -1 for null. */
  #wantedBytes = 0;
  #data: Buffer | null = null;
  #idsLeft = 0;
  #ids: Id[] | null = null;
  /** The size of all schemes and ids so far. */
  #idBytes = 0;
  /** A scheme whose id has not arrived yet. */
  #scheme: string | null = null;

  /** Most requests of a learner carry the ids of the same few clients. */
  readonly #idLists = new IdListMemo();

  /** The error that has made the stream unusable. */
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

  /** The number of received bytes that have not been decoded yet. */
  get pendingBytes(): number {
    return this.#queue.length;
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  /**
   * Copies what is left of the last pushed chunk, so that the caller may reuse its memory. The data
   * of returned packets becomes invalid.
   */
  copyUnread(): void {
    // The data of a packet whose ids have not arrived yet may be a view of that chunk.
    if (this.#data !== null) this.#data = Buffer.from(this.#data);
    this.#queue.copyUnread();
  }

  /**
   * The next packet, or null until more bytes arrive. The packet is valid only until the next call.
   * @throws JuteError for an invalid packet, and again on every later call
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
    assert(
      this.#stage === "head",
      "The raw bytes of a snapshot are read only after a complete packet.",
    );
    return this.#queue.takeRest();
  }

  #next(): QuorumPacket | null {
    if (this.#stage === "head") {
      const packet = this.#decodeContiguous();
      if (packet !== null) return packet;
    }

    // The slow way: each stage waits until its bytes have arrived.
    for (;;) {
      switch (this.#stage) {
        case "head": {
          const reader = this.#take(HEAD_BYTES);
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
            throw new JuteError(
              "BAD_LENGTH",
              `A packet from another server announces ${count} client identities, but only 0 ` +
                `to ${MAX_IDS} are allowed`,
              count,
            );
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

    // The head has the type at offset 0, the zxid's halves at 4 and 8, and the data's length at 12.
    const zxidHigh = intAt(bytes, start + 4);
    const length = intAt(bytes, start + 12);
    if (zxidHigh <= -UNSAFE_HIGH_BITS || zxidHigh >= UNSAFE_HIGH_BITS) return null;
    if (length < -1 || length > this.limit) return null;

    // The count of ids follows the data.
    const from = start + HEAD_BYTES;
    const to = from + Math.max(length, 0);
    if (to + 4 > end) return null;
    const ids = intAt(bytes, to) === -1 ? NO_IDS : this.#idLists.find(bytes, to, end);
    if (ids === undefined) return null;

    const packet = this.#packet;
    packet.type = intAt(bytes, start);
    packet.zxid = (zxidHigh * TWO_32 + (intAt(bytes, start + 8) >>> 0)) as Zxid;
    packet.data = length < 0 ? null : bytes.subarray(from, to);
    packet.authinfo = ids.list;

    queue.take(to + ids.bytes - start);
    return packet;
  }

  /** The texts of the ids alternate: scheme, id, scheme, id. */
  #addText(text: string): void {
    if (this.#scheme === null) {
      this.#scheme = text;
      return;
    }

    this.#ids!.push({ scheme: this.#scheme, id: text });
    this.#scheme = null;
    this.#idsLeft--;
  }

  /** Returns the packet that was decoded in stages, and gets ready for the next one. */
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

  /** A reader for the next `size` bytes; null if they have not all arrived. */
  #take(size: number): JuteReader | null {
    const queue = this.#queue;
    if (!queue.take(size)) return null;
    this.#reader.reset(queue.bytes, queue.start, queue.end);
    return this.#reader;
  }

  #checkLength(length: number): number {
    if (length < -1 || length > this.limit) {
      throw new JuteError(
        "BAD_LENGTH",
        `A packet from another server announces a field of ${length} bytes, but only 0 to ` +
          `${this.limit} bytes are allowed`,
        length,
      );
    }
    return length;
  }
}
