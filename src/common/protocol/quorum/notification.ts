/**
 * Messages between servers on the election port (QuorumCnxManager, FastLeaderElection): the
 * initiator of a connection sends its id and addresses once, then both sides send frames with one
 * notification each.
 */
import type { Epoch, PeerState, ServerId, Vote, Zxid } from "../../../../spec/vocabulary.ts";
import { epochOf, NO_EPOCH, NO_ZXID } from "../../../../spec/vocabulary.ts";
import { ChunkQueue } from "../jute/chunk-queue.ts";
import { JuteError, JuteReader } from "../jute/jute-reader.ts";
import type { JuteWriter } from "../jute/jute-writer.ts";
import { HEARTBEAT_MARK, type Heartbeat, readHeartbeat } from "./heartbeat.ts";
import { readSender, SENDER_MARK, type Sender, writeSender } from "./identity.ts";

/**
 * The leader in a vote for nobody, which observers send. On the wire, the leader, the zxid and the
 * peer epoch of such a vote are Java's Long.MIN_VALUE.
 */
export const NO_LEADER = -1 as ServerId;

const MIN_LONG = -(2n ** 63n);

/**
 * The protocol versions are negative, so that they differ from the server id that old peers send.
 */
const InitialMessageVersion = { one: -65536, two: -65535 } as const;

/** QuorumCnxManager.maxBuffer. */
const MAX_ADDRESS_BYTES = 2048;
/** QuorumCnxManager.PACKETMAXSIZE. */
const MAX_FRAME_BYTES = 524288;

/** The sizes of notifications in old formats: without `peerEpoch`, and without a version. */
const BYTES_WITHOUT_PEER_EPOCH = 28;
const BYTES_WITHOUT_VERSION = 40;

/** The sizes of an int and a long on the wire. */
const INT_BYTES = 4;
const LONG_BYTES = 8;

/** FastLeaderElection.Notification.CURRENTVERSION. From version 2 on, the config is included. */
export const NOTIFICATION_VERSION = 2;

/** "PAST" and "VERS" in ASCII. */
const PAST_VOTERS_MARK = 0x50415354;
const VERSION_MARK = 0x56455253;

/** The states of a server, by their numbers on the wire. */
export const PEER_STATES: readonly PeerState[] = ["LOOKING", "FOLLOWING", "LEADING", "OBSERVING"];

/** The first message on a connection, by which its initiator says who it is. */
export interface InitialMessage {
  readonly sid: ServerId;
  /**
   * `host:port` of the sender's election port; several if it is multi-homed, none from peers before
   * 3.5.
   */
  readonly addresses: readonly string[];
}

/** One message of fast leader election. Its sender is known from the connection. */
export interface Notification {
  readonly state: PeerState;
  readonly vote: Vote;
  /** 0 if the peer does not send it. */
  readonly version: number;
  /** The sender's committed config; null if the peer does not send it. */
  readonly config: string | null;
  /** Whether the sender wants to exchange heartbeats (heartbeat.ts). */
  readonly wantsHeartbeats?: true;
  /** Apache's servers do not send it. */
  readonly sender?: Sender;
  /**
   * The voters of the sender's last epoch. A peer of version 1 needs them: it uses the session
   * secret only if all members send them, and if it is empty and among them, it does not vote.
   */
  readonly pastVoters?: readonly ServerId[];
  /** Ask `versionOfVote`, which also knows the senders that name no version. */
  readonly senderVersion?: number;
}

export type ElectionMessage =
  | { readonly type: "INITIAL_MESSAGE"; readonly initial: InitialMessage }
  | { readonly type: "NOTIFICATION"; readonly notification: Notification }
  | { readonly type: "HEARTBEAT"; readonly heartbeat: Heartbeat }
  /** A complete frame with invalid content; it is skipped, as in FastLeaderElection. */
  | { readonly type: "MALFORMED"; readonly error: JuteError };

const VERB_OF_STATE: Readonly<Record<PeerState, string>> = {
  LOOKING: "votes for",
  FOLLOWING: "follows",
  LEADING: "leads",
  OBSERVING: "observes",
};

/** What a notification says about its sender: "votes for 3", "leads". */
export function notificationText(state: PeerState, leader: ServerId): string {
  if (state === "LEADING") return VERB_OF_STATE[state];
  return `${VERB_OF_STATE[state]} ${leader === NO_LEADER ? "nobody" : leader}`;
}

/**
 * Writes protocol version 1 for one address, and version 2 for several. Send the message in one TCP
 * segment, because Apache ZooKeeper 3.8.0 reads it with one call.
 */
export function writeInitialMessage(writer: JuteWriter, initial: InitialMessage): void {
  writer.long(initial.addresses.length > 1 ? InitialMessageVersion.two : InitialMessageVersion.one);
  writer.long(initial.sid);
  writer.ustring(initial.addresses.join("|"));
}

/** Writes one frame: the length and the notification. */
export function writeNotification(writer: JuteWriter, notification: Notification): void {
  const { state, vote, version, config } = notification;
  const lengthAt = writer.offset;
  writer.int(0);

  writer.int(PEER_STATES.indexOf(state));
  if (vote.leader === NO_LEADER) {
    writer.int64(MIN_LONG);
    writer.int64(MIN_LONG);
    writer.long(vote.electionEpoch);
    writer.int64(MIN_LONG);
  } else {
    writer.long(vote.leader);
    writer.long(vote.zxid);
    writer.long(vote.electionEpoch);
    writer.long(vote.peerEpoch);
  }

  writer.int(version);
  if (version > 1) writer.ustring(config ?? "");

  // Zoetrope's extensions come last, where Apache ZooKeeper ignores them.
  if (notification.wantsHeartbeats) writer.int(HEARTBEAT_MARK);
  if (notification.sender !== undefined) writeSender(writer, notification.sender);
  if (notification.pastVoters !== undefined) {
    writer.int(PAST_VOTERS_MARK);
    writer.int(notification.pastVoters.length);
    for (const id of notification.pastVoters) writer.long(id);
  }
  if (notification.senderVersion !== undefined) {
    writer.int(VERSION_MARK);
    writer.int(notification.senderVersion);
  }

  writer.patchInt(lengthAt, writer.offset - lengthAt - INT_BYTES);
}

/**
 * Decodes a notification without its length. Throws JuteError for messages that FastLeaderElection
 * skips.
 */
export function readNotification(reader: JuteReader): Notification {
  const length = reader.remaining;
  if (length < BYTES_WITHOUT_PEER_EPOCH) {
    throw new JuteError(
      "BAD_LENGTH",
      `An election message has only ${length} bytes, but needs at least ` +
        `${BYTES_WITHOUT_PEER_EPOCH}`,
      length,
    );
  }

  const stateNumber = reader.int();
  const state = PEER_STATES[stateNumber];
  if (state === undefined) {
    throw new JuteError(
      "UNKNOWN_TYPE",
      `An election message gives its sender's state as ${stateNumber}, which is not the ` +
        "number of LOOKING, FOLLOWING, LEADING or OBSERVING",
      stateNumber,
    );
  }

  const leader = readOrMinLong(reader, NO_LEADER) as ServerId;
  const zxid = readOrMinLong(reader, NO_ZXID) as Zxid;
  const electionEpoch = reader.long();

  // The old formats are recognized by their sizes.
  const hasPeerEpoch = length !== BYTES_WITHOUT_PEER_EPOCH;
  const hasVersion = hasPeerEpoch && length !== BYTES_WITHOUT_VERSION;
  const peerEpoch = hasPeerEpoch ? (readOrMinLong(reader, NO_EPOCH) as Epoch) : epochOf(zxid);
  const version = hasVersion ? reader.int() : 0;
  const config = version > 1 ? reader.ustring() : null;
  if (version > 1 && config === null) {
    throw new JuteError(
      "BAD_LENGTH",
      "An election message lacks the configuration that its version requires",
      -1,
    );
  }

  const vote = { leader, zxid, electionEpoch, peerEpoch };
  return { state, vote, version, config, ...(version > 1 && readExtensions(reader)) };
}

/** Reads Zoetrope's extensions up to the first unknown one, which a later version has added. */
function readExtensions(reader: JuteReader): Partial<Notification> {
  const found: { -readonly [Key in keyof Notification]?: Notification[Key] } = {};

  while (reader.remaining >= INT_BYTES) {
    const mark = reader.int();
    if (mark === HEARTBEAT_MARK) {
      found.wantsHeartbeats = true;
    } else if (mark === SENDER_MARK) {
      found.sender = readSender(reader);
    } else if (mark === PAST_VOTERS_MARK) {
      found.pastVoters = readServerIds(reader);
    } else if (mark === VERSION_MARK) {
      found.senderVersion = reader.int();
    } else {
      break;
    }
  }
  return found;
}

function readServerIds(reader: JuteReader): ServerId[] {
  const ids: ServerId[] = [];
  for (let left = reader.int(); left > 0; left--) ids.push(reader.long() as ServerId);
  return ids;
}

/** Reads a long, and returns `none` for Long.MIN_VALUE. */
function readOrMinLong(reader: JuteReader, none: number): number {
  const value = reader.int64();
  if (value === MIN_LONG) return none;

  const number = Number(value);
  if (!Number.isSafeInteger(number)) {
    throw new JuteError(
      "OUT_OF_RANGE",
      `The data contains the 64-bit number ${value}, but Zoetrope supports only numbers ` +
        "between -2^53 and 2^53 in this field",
      number,
    );
  }
  return number;
}

/**
 * Decodes election messages from a stream. The side that accepted the connection reads the initial
 * message first; the side that connected reads notifications only.
 */
export class ElectionDecoder {
  readonly #queue = new ChunkQueue();
  readonly #reader = new JuteReader(Buffer.alloc(0));

  /** Which part of the stream comes next, and how many bytes that part has. */
  #stage: "version" | "sid" | "addresses" | "length" | "notification";
  #wantedBytes = LONG_BYTES;
  /** The server id in the initial message that is being read. */
  #sid = 0;

  /** A heartbeat that repeats this one is returned as the same object. */
  #lastHeartbeat: { readonly frame: Buffer; readonly message: ElectionMessage } | null = null;
  /** The error that has made the stream unusable. */
  #failure: JuteError | null = null;

  constructor(side: "acceptor" | "initiator") {
    this.#stage = side === "acceptor" ? "version" : "length";
    this.#wantedBytes = side === "acceptor" ? LONG_BYTES : INT_BYTES;
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  /** Copies what is left of the last pushed chunk, so that the caller may reuse its memory. */
  copyUnread(): void {
    this.#queue.copyUnread();
  }

  /**
   * The next message, or null until more bytes arrive. Throws JuteError when the stream cannot be
   * decoded any further; close the connection then.
   */
  next(): ElectionMessage | null {
    if (this.#failure !== null) throw this.#failure;

    try {
      for (;;) {
        if (!this.#queue.take(this.#wantedBytes)) return null;
        this.#reader.reset(this.#queue.bytes, this.#queue.start, this.#queue.end);
        const message = this.#step(this.#reader);
        if (message !== null) return message;
      }
    } catch (error) {
      if (error instanceof JuteError) this.#failure = error;
      throw error;
    }
  }

  /** Decodes the part of the current stage. Returns a message if that part completes one. */
  #step(reader: JuteReader): ElectionMessage | null {
    switch (this.#stage) {
      case "version": {
        const version = reader.long();
        // Peers before 3.5 send only their server id.
        if (version >= 0) return this.#finishInitialMessage(version, []);
        if (version !== InitialMessageVersion.one && version !== InitialMessageVersion.two) {
          throw new JuteError(
            "UNKNOWN_TYPE",
            "The first message on an election connection has the unknown " +
              `protocol version ${version}`,
            version,
          );
        }

        // The server id and the length of the addresses follow.
        this.#expect("sid", LONG_BYTES + INT_BYTES);
        return null;
      }

      case "sid": {
        this.#sid = reader.long();
        this.#expect("addresses", this.#checkLength(reader.int(), MAX_ADDRESS_BYTES));
        return null;
      }

      case "addresses":
        return this.#finishInitialMessage(this.#sid, reader.rest().toString("utf8").split("|"));

      case "length": {
        this.#expect("notification", this.#checkLength(reader.int(), MAX_FRAME_BYTES));
        return null;
      }

      case "notification": {
        this.#expect("length", INT_BYTES);
        return this.#decodeFrame(reader);
      }
    }
  }

  #finishInitialMessage(sid: number, addresses: readonly string[]): ElectionMessage {
    this.#expect("length", INT_BYTES);
    return { type: "INITIAL_MESSAGE", initial: { sid: sid as ServerId, addresses } };
  }

  /** Decodes the content of a frame, which is a heartbeat or a notification. */
  #decodeFrame(reader: JuteReader): ElectionMessage {
    try {
      const { bytes, start, end } = this.#queue;
      if (reader.remaining >= INT_BYTES && reader.int() === HEARTBEAT_MARK) {
        if (this.#lastHeartbeat?.frame.compare(bytes, start, end) !== 0) {
          const message = { type: "HEARTBEAT", heartbeat: readHeartbeat(reader) } as const;
          this.#lastHeartbeat = { frame: Buffer.from(bytes.subarray(start, end)), message };
        }
        return this.#lastHeartbeat.message;
      }

      reader.reset(bytes, start, end);
      return { type: "NOTIFICATION", notification: readNotification(reader) };
    } catch (error) {
      if (error instanceof JuteError) return { type: "MALFORMED", error };
      throw error;
    }
  }

  #expect(stage: "sid" | "addresses" | "length" | "notification", bytes: number): void {
    this.#stage = stage;
    this.#wantedBytes = bytes;
  }

  #checkLength(length: number, limit: number): number {
    if (length < 1 || length > limit) {
      throw new JuteError(
        "BAD_LENGTH",
        `A message on an election connection announces a size of ${length} bytes, but only 1 ` +
          `to ${limit} bytes are allowed`,
        length,
      );
    }
    return length;
  }
}
