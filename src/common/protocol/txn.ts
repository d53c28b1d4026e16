/**
 * Transactions: stored in the log, sent in PROPOSAL and INFORM, and applied to the tree. An encoded
 * entry is a TxnHeader (32 bytes), a record that depends on the type, and optionally a TxnDigest
 * (SerializeUtils.deserializeTxn).
 */
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../assert.ts";
import { ErrorCode } from "./error-codes.ts";
import {
  bool,
  buffer,
  type Field,
  int,
  long,
  nullableVector,
  tag,
  ustring,
  vector,
} from "./jute/fields.ts";
import { JuteError, JuteReader } from "./jute/jute-reader.ts";
import type { JuteWriter } from "./jute/jute-writer.ts";
import { type RecordOf, record } from "./jute/record.ts";
import { OpCode } from "./opcodes.ts";
import { aclList } from "./records.ts";

/** Digest of the tree after the txn, 64 bits as two unsigned halves. */
export interface TxnDigest {
  readonly version: number;
  readonly hi: number;
  readonly lo: number;
}

const createFields = { path: ustring, data: buffer, acl: aclList };
/** The version is the one after the change, so replay need not compare versions. */
const versioned = { path: ustring, data: buffer, version: int };

/**
 * `parentCVersion`: the parent's stored cversion after this create; -1 means the present one plus
 * 1.
 */
const CreateTxn = record({
  type: tag(OpCode.create),
  ...createFields,
  ephemeral: bool,
  parentCVersion: int,
});
const Create2Txn = record({
  type: tag(OpCode.create2),
  ...createFields,
  ephemeral: bool,
  parentCVersion: int,
});
/** Format before parentCVersion was stored. */
const CreateTxnV0 = record({ ...createFields, ephemeral: bool });
const CreateContainerTxn = record({
  type: tag(OpCode.createContainer),
  ...createFields,
  parentCVersion: int,
});
/** `ttl` in ms. */
const CreateTTLTxn = record({
  type: tag(OpCode.createTTL),
  ...createFields,
  parentCVersion: int,
  ttl: long,
});
const DeleteTxn = record({ type: tag(OpCode.delete), path: ustring });
const DeleteContainerTxn = record({ type: tag(OpCode.deleteContainer), path: ustring });
const SetDataTxn = record(
  { type: tag(OpCode.setData), ...versioned },
  {
    read: (reader) => ({
      type: OpCode.setData,
      path: ustring.read(reader),
      data: reader.buffer(),
      version: reader.int(),
    }),
    write(writer, { path, data, version }) {
      writer.ustring(path);
      writer.buffer(data);
      writer.int(version);
    },
  },
);
const ReconfigTxn = record({ type: tag(OpCode.reconfig), ...versioned });
const SetACLTxn = record({ type: tag(OpCode.setACL), path: ustring, acl: aclList, version: int });
/**
 * Changes nothing. Valid only inside a multi. 3.8.0 also logs a client's top-level check, and then
 * cannot read its own log.
 */
const CheckTxn = record({ type: tag(OpCode.check), path: ustring, version: int });
const ErrorTxn = record({ type: tag(OpCode.error), err: int });
/** `timeOut` in ms. */
const CreateSessionTxn = record({ type: tag(OpCode.createSession), timeOut: int });
/** `paths`: the ephemeral nodes to delete; null if the writer does not list them. */
const CloseSessionTxn = record({ type: tag(OpCode.closeSession), paths: nullableVector(ustring) });

/** Parts of a multi. In a failed multi all parts are errors. */
export type SubTxn =
  | RecordOf<typeof CreateTxn>
  | RecordOf<typeof Create2Txn>
  | RecordOf<typeof CreateContainerTxn>
  | RecordOf<typeof CreateTTLTxn>
  | RecordOf<typeof DeleteTxn>
  | RecordOf<typeof DeleteContainerTxn>
  | RecordOf<typeof SetDataTxn>
  | RecordOf<typeof CheckTxn>
  | RecordOf<typeof ErrorTxn>;

/** The change itself; `type` is the discriminant. */
export type TxnBody =
  | SubTxn
  | { readonly type: typeof OpCode.multi; readonly txns: readonly SubTxn[] }
  | RecordOf<typeof ReconfigTxn>
  | RecordOf<typeof SetACLTxn>
  | RecordOf<typeof CreateSessionTxn>
  | RecordOf<typeof CloseSessionTxn>;

export interface Txn {
  readonly sessionId: SessionId;
  readonly cxid: number;
  readonly zxid: Zxid;
  /** ms since 1970, by the leader's clock. */
  readonly time: number;
  /** Same as `body.type`. */
  readonly type: TxnBody["type"];
  readonly body: TxnBody;
  readonly digest: TxnDigest | null;
  /**
   * CRC-32 of path and data of the one node that the txn writes, if the server that prepared it has
   * computed it; 0 otherwise.
   */
  readonly contentCrc: number;
}

/** The only function that creates a Txn, so that all have the same hidden class. */
export function makeTxn(
  sessionId: SessionId,
  cxid: number,
  zxid: Zxid,
  time: number,
  body: TxnBody,
  digest: TxnDigest | null,
  contentCrc = 0,
): Txn {
  return { sessionId, cxid, zxid, time, type: body.type, body, digest, contentCrc };
}

export const TXN_HEADER_BYTES = 32;

/** The leader's time in the header of an entry, in ms since 1970; 0 if the entry has no header. */
export function timeOfEntry(entry: Buffer): number {
  return entry.length < TXN_HEADER_BYTES
    ? 0
    : entry.readInt32BE(20) * 2 ** 32 + entry.readUInt32BE(24);
}

/** The type of an entry's txn, an OpCode; 0 if the entry has no header. */
export function typeOfEntry(entry: Buffer): number {
  return entry.length < TXN_HEADER_BYTES ? 0 : entry.readInt32BE(TXN_HEADER_BYTES - 4);
}

/** The session that an entry with a header belongs to. */
export function sessionOfEntry(entry: Buffer): SessionId {
  return entry.readBigInt64BE() as SessionId;
}

const TXN_DIGEST_BYTES = 12;
/** Digest version written since 3.6. */
export const DIGEST_VERSION = 2;

/** Encodes header, record and digest: the bytes of a log entry and of a PROPOSAL. */
export function encodeTxn(writer: JuteWriter, txn: Txn): void {
  writer.int64(txn.sessionId);
  writer.int(txn.cxid);
  writer.long(txn.zxid);
  writer.long(txn.time);
  writer.int(txn.type);
  bodyType(txn.type).write(writer, txn.body);
  if (txn.digest !== null) writeTxnDigest(writer, txn.digest);
}

/**
 * Makes the data of a txn that writes one node a view into `entry`, so that the buffer it was
 * decoded from can be freed.
 */
export function takeDataFrom(entry: Buffer, txn: Txn): void {
  const body = txn.body as { data?: Buffer | null };
  const { data } = body;
  if (data == null) return;
  // Every such record begins with path and data.
  const from = TXN_HEADER_BYTES + 4 + entry.readInt32BE(TXN_HEADER_BYTES) + 4;
  body.data = entry.subarray(from, from + data.length);
}

function writeTxnDigest(writer: JuteWriter, digest: TxnDigest): void {
  writer.int(digest.version);
  writer.int(digest.hi);
  writer.int(digest.lo);
}

const entryReader = new JuteReader(Buffer.alloc(0));

/**
 * Decodes an entry that any ZooKeeper version wrote: creates without parentCVersion, closeSession
 * without its list, entries without a digest or with bytes after it. Buffers are views of `bytes`.
 *
 * @throws JuteError
 */
export function decodeTxn(bytes: Buffer): Txn {
  entryReader.reset(bytes, 0, bytes.length);
  const reader = entryReader;
  const sessionId = reader.int64() as SessionId;
  const cxid = reader.int();
  const zxid = reader.long() as Zxid;
  const time = reader.long();
  const type = reader.int();
  const body = bodyType(type).read(reader);
  return makeTxn(sessionId, cxid, zxid, time, body, readDigest(reader));
}

function readDigest(reader: JuteReader): TxnDigest | null {
  if (reader.remaining < TXN_DIGEST_BYTES) return null;
  const version = reader.int();
  const hi = reader.uint32();
  const lo = reader.uint32();
  return { version, hi, lo };
}

const subTypes = new Map<number, Field<SubTxn>>([
  [OpCode.create, CreateTxn],
  [OpCode.create2, Create2Txn],
  [OpCode.createContainer, CreateContainerTxn],
  [OpCode.createTTL, CreateTTLTxn],
  [OpCode.delete, DeleteTxn],
  [OpCode.deleteContainer, DeleteContainerTxn],
  [OpCode.setData, SetDataTxn],
  [OpCode.check, CheckTxn],
  [OpCode.error, ErrorTxn],
]);
/** Txn{int type, buffer data}: a part of a multi, whose record is in a separate buffer. */
const subTxn: Field<SubTxn> = {
  kind: "union",
  members: [...subTypes.values()],
  read(reader) {
    const type = reader.int();
    const length = reader.skip();
    if (length < 0) throw new JuteError("BAD_LENGTH", "A sub-txn without a record", length);
    return subType(type).read(reader.slice(reader.offset - length, reader.offset));
  },
  write(writer, sub) {
    writer.int(sub.type);
    const at = writer.offset;
    writer.int(0);
    subType(sub.type).write(writer, sub);
    writer.patchInt(at, writer.offset - at - 4);
  },
};
const MultiTxn = record({ type: tag(OpCode.multi), txns: vector(subTxn) });

/** Record types of whole txns, by txn type. */
export const txnTypes: ReadonlyMap<number, Field<TxnBody>> = new Map<number, Field<TxnBody>>([
  ...subTypes,
  [OpCode.create, { ...CreateTxn, read: readCreate }],
  [OpCode.multi, MultiTxn],
  [OpCode.reconfig, ReconfigTxn],
  [OpCode.setACL, SetACLTxn],
  [OpCode.createSession, CreateSessionTxn],
  [OpCode.closeSession, { ...CloseSessionTxn, read: readCloseSession, write: writeCloseSession }],
]);

/**
 * Multi is not allowed: it cannot be nested, and nesting would let a few bytes cause deep
 * recursion.
 */
function subType(type: number): Field<SubTxn> {
  const found = subTypes.get(type);
  if (found === undefined) {
    throw new JuteError("UNKNOWN_TYPE", `A txn of type ${type} in a multi`, type);
  }
  return found;
}

function bodyType(type: number): Field<TxnBody> {
  const found = txnTypes.get(type);
  if (found === undefined) throw new JuteError("UNKNOWN_TYPE", `A txn of type ${type}`, type);
  return found;
}

function readCreate(reader: JuteReader): TxnBody {
  const at = reader.offset;
  try {
    return CreateTxn.read(reader);
  } catch (error) {
    if (!(error instanceof JuteError && error.code === "TRUNCATED")) throw error;
    reader.seek(at);
    const { path, data, acl, ephemeral } = CreateTxnV0.read(reader);
    return { type: OpCode.create, path, data, acl, ephemeral, parentCVersion: -1 };
  }
}

/**
 * The list of paths is optional. If it is missing, a digest may follow, whose version looks like a
 * count.
 */
function readCloseSession(reader: JuteReader): TxnBody {
  const at = reader.offset;
  // Eight bytes are too few for two paths, so they are a digest.
  const onlyDigest = reader.remaining === TXN_DIGEST_BYTES && reader.int() === DIGEST_VERSION;
  reader.seek(at);
  if (!onlyDigest) {
    try {
      return CloseSessionTxn.read(reader);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      reader.seek(at);
    }
  }
  return { type: OpCode.closeSession, paths: null };
}

function writeCloseSession(writer: JuteWriter, body: TxnBody): void {
  assert(body.type === OpCode.closeSession, "A txn is written as what it is.");
  if (body.paths !== null) CloseSessionTxn.write(writer, body);
}

// A client that resumes its session in an ensemble is answered after a txn has recorded the move
// (decision 9). It is an error txn, so Apache ZooKeeper's servers and tools read it, and it changes
// nothing there.

/** Clients number their requests from 1, and use -1, -2, -4 and -8 for special ones. */
export const MOVE_CXID = -16;

export function isSessionMove({ cxid, body }: Txn): boolean {
  return cxid === MOVE_CXID && body.type === OpCode.error && body.err === ErrorCode.SESSIONMOVED;
}
