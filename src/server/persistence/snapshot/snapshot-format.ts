/**
 * The header and the trailer of a snapshot file, which are Apache ZooKeeper's (FileSnap,
 * SnapStream). The body between them has the sessions and the nodes. All numbers are big-endian.
 *
 * ```
 * header:   "ZKSN", int version, long dbid
 * trailer:  seal, [digest section, seal], [long last zxid, seal]
 * seal:     long Adler-32 of all bytes before it, the string "/"
 * digest:   long zxid, int version, long digest
 * ```
 *
 * Apache ZooKeeper sets the dbid to -1 and never reads it. We store the id of the ensemble there,
 * so that the id is wherever an operator copies the data (docs/design/lineage.md).
 *
 * Apache ZooKeeper writes the last zxid since 3.9; we only read it. The optional sections have no
 * type field, and are distinguished by their lengths.
 */
import { ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { OperatingError } from "../../../common/errors.ts";
import type { TxnDigest } from "../../../common/protocol/txn.ts";
import { adler32 } from "../adler32.ts";

/** A file that cannot be used as a snapshot. The message says why, and calls the file "it". */
export class SnapshotError extends OperatingError<"BAD_SNAPSHOT"> {
  constructor(reason: string, options?: ErrorOptions) {
    super(reason, { code: "BAD_SNAPSHOT", reason }, options);
  }
}

export const SNAPSHOT_HEADER_BYTES = 16;

/** "ZKSN". */
const MAGIC = 0x5a4b534e;
const VERSION = 2;

const DBID_AT = 8;

/** The dbid -1, in hexadecimal. */
const NO_ENSEMBLE = "f".repeat(16);

/** The string "/" with its length: the last bytes of each seal, and so of every complete file. */
export const SNAPSHOT_END = Buffer.from([0, 0, 0, 1, 0x2f]);

/** A shorter file is not even inspected. */
export const MIN_SNAPSHOT_BYTES = 10;

export const SEAL_BYTES = 8 + SNAPSHOT_END.length;

// The offsets in the digest section, after its zxid.
const DIGEST_VERSION_AT = 8;
const DIGEST_VALUE_AT = 12;
export const DIGEST_BYTES = DIGEST_VALUE_AT + 8;

/** Earlier versions of the digest are written as hexadecimal text, and are ignored. */
const FIRST_BINARY_DIGEST_VERSION = 2;

const LAST_ZXID_BYTES = 8;
const TWO_32 = 2 ** 32;

/**
 * The digest section. Once a replay has reached `zxid`, the tree is no longer fuzzy, and must have
 * this digest.
 */
export interface SnapshotDigest {
  readonly zxid: Zxid;
  readonly digest: TxnDigest;
}

/** Larger than any trailer. */
export const MAX_TRAILER_BYTES = 4096;

/** @param ensembleId 16 hexadecimal digits; null unless the ensemble has decided on its id */
export function snapshotHeader(ensembleId: string | null = null): Buffer {
  const header = Buffer.alloc(SNAPSHOT_HEADER_BYTES);
  header.writeUInt32BE(MAGIC, 0);
  header.writeUInt32BE(VERSION, 4);
  header.write(ensembleId ?? NO_ENSEMBLE, DBID_AT, "hex");
  return header;
}

/** The `ensembleId` of `snapshotHeader`. A dbid of 0 is no id either. */
export function ensembleIdIn(header: Buffer): string | null {
  const dbid = header.toString("hex", DBID_AT, SNAPSHOT_HEADER_BYTES);
  return dbid === NO_ENSEMBLE || /^0+$/.test(dbid) ? null : dbid;
}

export function isSnapshotHeader(bytes: Buffer): boolean {
  return bytes.length >= SNAPSHOT_HEADER_BYTES && bytes.readUInt32BE(0) === MAGIC;
}

/**
 * Everything after the body.
 * @param checksum the Adler-32 of header and body
 */
export function snapshotTrailer(checksum: number, section: SnapshotDigest | null): Buffer {
  if (section === null) return sealOf(checksum);

  const trailer = Buffer.alloc(SEAL_BYTES + DIGEST_BYTES + SEAL_BYTES);
  putSeal(trailer, 0, checksum);

  const at = SEAL_BYTES;
  const { zxid, digest } = section;
  trailer.writeUInt32BE(Math.floor(zxid / TWO_32), at);
  trailer.writeUInt32BE(zxid % TWO_32, at + 4);
  trailer.writeUInt32BE(digest.version, at + DIGEST_VERSION_AT);
  trailer.writeUInt32BE(digest.hi, at + DIGEST_VALUE_AT);
  trailer.writeUInt32BE(digest.lo, at + DIGEST_VALUE_AT + 4);

  putSeal(trailer, at + DIGEST_BYTES, adler32(checksum, trailer, 0, at + DIGEST_BYTES));
  return trailer;
}

/** `reason` is a clause for the operator's log. */
export type Trailer =
  | { readonly valid: true; readonly digest: SnapshotDigest | null }
  | { readonly valid: false; readonly reason: string };

/**
 * Parses everything after the body, and checks every seal.
 * @param checksum the Adler-32 of header and body
 */
export function readTrailer(trailer: Buffer, checksum: number): Trailer {
  const hasSealAt = (at: number) => isSeal(trailer, at, adler32(checksum, trailer, 0, at));

  if (!isSeal(trailer, 0, checksum)) {
    return { valid: false, reason: "the checksum after the nodes does not match" };
  }
  let at = SEAL_BYTES;
  if (at === trailer.length) return { valid: true, digest: null };

  let digest: SnapshotDigest | null = null;
  const hasDigestSection = trailer.length - at !== LAST_ZXID_BYTES + SEAL_BYTES;
  if (hasDigestSection) {
    const size = digestSectionBytes(trailer, at);
    if (!hasSealAt(at + size)) {
      return { valid: false, reason: "the checksum after the digest does not match" };
    }

    digest = readDigest(trailer, at);
    at += size + SEAL_BYTES;
    if (at === trailer.length) return { valid: true, digest };
  }

  // The last zxid only repeats the file's name, but its seal covers the whole file again.
  at += LAST_ZXID_BYTES;
  if (at + SEAL_BYTES !== trailer.length || !hasSealAt(at)) {
    return { valid: false, reason: "the last checksum does not match" };
  }

  return { valid: true, digest };
}

function digestSectionBytes(trailer: Buffer, at: number): number {
  if (trailer.length < at + DIGEST_BYTES) return DIGEST_BYTES;

  const version = trailer.readInt32BE(at + DIGEST_VERSION_AT);
  if (version >= FIRST_BINARY_DIGEST_VERSION) return DIGEST_BYTES;

  // The digest is a string: an int with its length, and then its text.
  const textBytes = Math.max(0, trailer.readInt32BE(at + DIGEST_VALUE_AT));
  return DIGEST_VALUE_AT + 4 + textBytes;
}

function readDigest(trailer: Buffer, at: number): SnapshotDigest | null {
  const version = trailer.readInt32BE(at + DIGEST_VERSION_AT);
  const zxid = (trailer.readUInt32BE(at) * TWO_32 + trailer.readUInt32BE(at + 4)) as Zxid;

  // Zxid 0 means that no txn was applied before the snapshot and the writer had no digest.
  if (version < FIRST_BINARY_DIGEST_VERSION || zxid === ZERO_ZXID) return null;

  const hi = trailer.readUInt32BE(at + DIGEST_VALUE_AT);
  const lo = trailer.readUInt32BE(at + DIGEST_VALUE_AT + 4);
  return { zxid, digest: { version, hi, lo } };
}

/** The seal after bytes that have this Adler-32. */
export function sealOf(checksum: number): Buffer {
  const seal = Buffer.alloc(SEAL_BYTES);
  putSeal(seal, 0, checksum);
  return seal;
}

function putSeal(target: Buffer, at: number, checksum: number): void {
  target.writeUInt32BE(0, at);
  target.writeUInt32BE(checksum, at + 4);
  SNAPSHOT_END.copy(target, at + 8);
}

function isSeal(bytes: Buffer, at: number, checksum: number): boolean {
  const end = at + SEAL_BYTES;
  if (end > bytes.length) return false;

  return (
    bytes.readUInt32BE(at) === 0 &&
    bytes.readUInt32BE(at + 4) === checksum &&
    bytes.compare(SNAPSHOT_END, 0, SNAPSHOT_END.length, at + 8, end) === 0
  );
}
