/** Determines the names of messages between servers and clients from their bytes. */
import type { ServerId } from "../../../spec/vocabulary.ts";
import { notificationText, PEER_STATES } from "../../common/protocol/quorum/notification.ts";
import { isHeartbeat, packetName } from "../../common/protocol/quorum/quorum-packet.ts";
import type { Transmission } from "../../testing/host/network.ts";

const QUORUM_PORT = 2888;
const ELECTION_PORT = 3888;

type Protocol = "client" | "zab" | "election";

export interface Message {
  readonly from: string;
  readonly to: string;
  readonly protocol: Protocol;
  /** "PROPOSAL", "vote for 3", "request"; several messages sent together are counted: "ACK ×2". */
  readonly name: string;
  /** Whether the message also occurs in an idle ensemble, such as a ping. */
  readonly routine: boolean;
  readonly sentMs: number;
  readonly arrivesMs: number;
}

/** @returns null for bytes without a message of their own, such as the start of a connection */
export function messageOf(transmission: Transmission): Message | null {
  const { from, to, port, bytes, sentMs, arrivesMs } = transmission;
  const isFromServer = /^s\d/.test(from);
  const told = namesIn(port, bytes).map((name) =>
    name === "request" && isFromServer ? "reply" : name,
  );
  if (told.length === 0) return null;
  const counts = new Map<string, number>();
  for (const name of told) counts.set(name, (counts.get(name) ?? 0) + 1);
  const name = [...counts]
    .map(([one, count]) => (count === 1 ? one : `${one} ×${count}`))
    .join(", ");
  const protocol = port === QUORUM_PORT ? "zab" : port === ELECTION_PORT ? "election" : "client";
  return {
    from,
    to,
    protocol,
    name,
    routine: told.every((one) => one === "PING"),
    sentMs,
    arrivesMs,
  };
}

function namesIn(port: number, bytes: Buffer): string[] {
  if (port === QUORUM_PORT) return packetNames(bytes);
  const names: string[] = [];
  for (const frame of framesOf(bytes)) {
    if (port === ELECTION_PORT) {
      names.push(...vote(frame));
    } else {
      names.push(clientName(frame));
    }
  }
  return names;
}

/**
 * Quorum packets have no length prefix: type, zxid, data, ids. The stream of a snapshot has no
 * names.
 */
function packetNames(bytes: Buffer): string[] {
  const names: string[] = [];
  let at = 0;
  while (at + PACKET_HEADER_BYTES + 4 <= bytes.length) {
    const type = bytes.readInt32BE(at);
    const name = isHeartbeat({ type, data: bytes.subarray(at + PACKET_HEADER_BYTES) })
      ? "PING"
      : packetName(type);
    if (name.startsWith("UNKNOWN")) break;
    names.push(name);
    at += PACKET_HEADER_BYTES + Math.max(0, bytes.readInt32BE(at + PACKET_HEADER_BYTES - 4));
    const ids = at + 4 <= bytes.length ? bytes.readInt32BE(at) : -1;
    at += 4;
    // Scheme and id are two texts each.
    for (let text = 0; text < 2 * ids && at + 4 <= bytes.length; text++) {
      at += 4 + Math.max(0, bytes.readInt32BE(at));
    }
  }
  return names;
}

const PACKET_HEADER_BYTES = 16;

/** Splits bytes into length-prefixed frames. */
function* framesOf(bytes: Buffer): Generator<Buffer> {
  let at = 0;
  while (at + 8 <= bytes.length) {
    const length = bytes.readInt32BE(at);
    if (length < 4 || length > bytes.length - at - 4) return;
    yield bytes.subarray(at + 4, at + 4 + length);
    at += 4 + length;
  }
}

/** In a notification: the sender's state (int) and the leader it votes for (long). */
function vote(frame: Buffer): string[] {
  if (frame.length < 12) return [];
  const state = PEER_STATES[frame.readInt32BE(0)];
  const leader = frame.readInt32BE(8);
  return state === undefined || leader < 0 ? [] : [notificationText(state, leader as ServerId)];
}

const PING_XID = -2;
const EVENT_XID = -1;

function clientName(frame: Buffer): string {
  const xid = frame.readInt32BE(0);
  if (xid === PING_XID) return "PING";
  return xid === EVENT_XID ? "watch event" : "request";
}
