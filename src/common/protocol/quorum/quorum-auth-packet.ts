/**
 * Packets with which servers log in to each other before the quorum protocols begin (QuorumAuth,
 * quorumAuth.jute).
 */
import { JuteReader } from "../jute/jute-reader.ts";
import { JuteWriter } from "../jute/jute-writer.ts";

/** Every packet begins with these bytes, which are -0xa0dbcafecafe1234 in Apache's source. */
const MAGIC = Buffer.from("5f2435013501edcc", "hex");
/** The magic number, the status (an int) and the length of the token (an int). */
const HEADER_BYTES = MAGIC.length + 8;
const MAX_TOKEN_BYTES = 65_536;

export const QuorumAuthStatus = { inProgress: 0, success: 1, error: -1 } as const;

export interface QuorumAuthPacket {
  /** One of `QuorumAuthStatus`, unless the sender is faulty. */
  readonly status: number;
  /** A token of the SASL exchange. */
  readonly token: Buffer;
  /** Size of the packet in bytes. */
  readonly length: number;
}

export function writeQuorumAuthPacket(status: number, token: Buffer): Buffer {
  const writer = new JuteWriter(HEADER_BYTES + token.length);
  writer.raw(MAGIC);
  writer.int(status);
  writer.buffer(token);
  return writer.take();
}

/**
 * Decodes the packet at the beginning of `bytes`. Returns null if more bytes are needed, and
 * "other" if the bytes are no such packet or its token is too long.
 */
export function readQuorumAuthPacket(bytes: Buffer): QuorumAuthPacket | null | "other" {
  // Another protocol is recognized from the first byte that differs, without waiting for a header.
  const compared = Math.min(bytes.length, MAGIC.length);
  if (!bytes.subarray(0, compared).equals(MAGIC.subarray(0, compared))) return "other";
  if (bytes.length < HEADER_BYTES) return null;

  const reader = new JuteReader(bytes, MAGIC.length);
  const status = reader.int();
  // A null token has the length -1, and counts as empty.
  const size = Math.max(0, reader.int());
  if (size > MAX_TOKEN_BYTES) return "other";
  if (bytes.length < HEADER_BYTES + size) return null;

  const token = Buffer.from(bytes.subarray(HEADER_BYTES, HEADER_BYTES + size));
  return { status, token, length: HEADER_BYTES + size };
}
