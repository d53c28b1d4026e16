/**
 * Gives names to the bytes that travel through the lab's simulated network, so that the page can
 * show "PROPOSAL" or "request" on a cable. It reads only as much of each protocol as a name needs.
 */
import type { ServerId } from "../../../spec/vocabulary.ts";
import { notificationText, PEER_STATES } from "../../common/protocol/quorum/notification.ts";
import { isHeartbeat, packetName } from "../../common/protocol/quorum/quorum-packet.ts";
import type { Transmission } from "../../testing/host/network.ts";

const QUORUM_PORT = 2888;
const ELECTION_PORT = 3888;

const INT_BYTES = 4;

/** The type (int), the zxid (long) and the length of the data (int) of a quorum packet. */
const PACKET_HEADER_BYTES = 16;

/** The xids by which the client protocol marks pings and watch events. */
const PING_XID = -2;
const EVENT_XID = -1;

type Protocol = "client" | "zab" | "election";

/** What one host has sent to another in one write. */
export interface Message {
  readonly from: string;
  readonly to: string;
  readonly protocol: Protocol;
  /** "PROPOSAL", "vote for 3", "request"; several messages sent together are counted: "ACK ×2". */
  readonly name: string;
  /** Whether the message also occurs in an idle ensemble, such as a ping. */
  readonly isRoutine: boolean;
  readonly sentMs: number;
  readonly arrivesMs: number;
  /** Is set if its cable is cut, or its receiver is down, before it arrives. */
  isLost?: boolean;
}

/** @returns null for bytes without a message of their own, such as the start of a connection */
export function messageOf(transmission: Transmission): Message | null {
  const { from, to, port, bytes, sentMs, arrivesMs } = transmission;
  const isFromServer = /^s\d/.test(from);
  const names = namesIn(port, bytes).map((name) =>
    name === "request" && isFromServer ? "reply" : name,
  );
  if (names.length === 0) return null;

  return {
    from,
    to,
    protocol: protocolOf(port),
    name: summarize(names),
    isRoutine: names.every((name) => name === "PING"),
    sentMs,
    arrivesMs,
  };
}

function protocolOf(port: number): Protocol {
  if (port === QUORUM_PORT) return "zab";
  return port === ELECTION_PORT ? "election" : "client";
}

/** For example "PROPOSAL ×2, COMMIT". */
function summarize(names: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);

  return [...counts].map(([name, count]) => (count === 1 ? name : `${name} ×${count}`)).join(", ");
}

function namesIn(port: number, bytes: Buffer): string[] {
  switch (protocolOf(port)) {
    case "zab":
      return packetNames(bytes);
    case "election":
      return [...framesOf(bytes)].flatMap((frame) => notificationName(frame) ?? []);
    case "client":
      return [...framesOf(bytes)].map(clientMessageName);
  }
}

/**
 * Quorum packets have no length prefix, so each must be parsed to find the next: type, zxid, data,
 * and a list of authentication ids. The stream of a snapshot yields no names.
 */
function packetNames(bytes: Buffer): string[] {
  const names: string[] = [];
  let offset = 0;

  while (offset + PACKET_HEADER_BYTES + INT_BYTES <= bytes.length) {
    const type = bytes.readInt32BE(offset);
    const data = bytes.subarray(offset + PACKET_HEADER_BYTES);
    const name = isHeartbeat({ type, data }) ? "PING" : packetName(type);
    if (name.startsWith("UNKNOWN")) break;
    names.push(name);

    // Skip the data. A length of -1 stands for null.
    const dataLength = bytes.readInt32BE(offset + PACKET_HEADER_BYTES - INT_BYTES);
    offset += PACKET_HEADER_BYTES + Math.max(0, dataLength);

    // Skip the ids, each of which is two strings: a scheme and a name.
    const idCount = offset + INT_BYTES <= bytes.length ? bytes.readInt32BE(offset) : -1;
    offset += INT_BYTES;
    for (let index = 0; index < 2 * idCount && offset + INT_BYTES <= bytes.length; index++) {
      offset += INT_BYTES + Math.max(0, bytes.readInt32BE(offset));
    }
  }
  return names;
}

/** Splits bytes into length-prefixed frames, each of which has at least one int. */
function* framesOf(bytes: Buffer): Generator<Buffer> {
  let offset = 0;
  while (offset + 2 * INT_BYTES <= bytes.length) {
    const length = bytes.readInt32BE(offset);
    const start = offset + INT_BYTES;
    if (length < INT_BYTES || start + length > bytes.length) return;

    yield bytes.subarray(start, start + length);
    offset = start + length;
  }
}

/** A notification begins with the sender's state (int) and the leader it votes for (long). */
function notificationName(frame: Buffer): string | null {
  if (frame.length < 3 * INT_BYTES) return null;

  const state = PEER_STATES[frame.readInt32BE(0)];
  // The lower half of the long is enough for the lab's server ids.
  const leader = frame.readInt32BE(2 * INT_BYTES);
  return state === undefined || leader < 0 ? null : notificationText(state, leader as ServerId);
}

function clientMessageName(frame: Buffer): string {
  const xid = frame.readInt32BE(0);
  if (xid === PING_XID) return "PING";
  return xid === EVENT_XID ? "watch event" : "request";
}
