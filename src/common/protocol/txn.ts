/**
 * The encoding of transactions ("txns"), in Apache ZooKeeper's format. A txn is one change as the
 * leader has decided it. It is stored in the log, sent to learners in PROPOSAL and INFORM, and
 * applied to the tree of znodes.
 *
 * An encoded txn is called an *entry* (SerializeUtils.deserializeTxn). It consists of:
 * - a header of 32 bytes: session id (8), cxid (4), zxid (8), time (8) and type (4);
 * - a record that depends on the type;
 * - optionally a digest of the tree after the txn, in 12 bytes.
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

// ---- the record of each type

const createFields = { path: ustring, data: buffer, acl: aclList };

/** The version is the one after the change, so replay need not compare versions. */
const setDataFields = { path: ustring, data: buffer, version: int };

/**
 * `parentCVersion` is the parent's stored cversion after this create; -1 means its current one plus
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

/** The format of a create before `parentCVersion` was stored. */
const CreateTxnV0 = record({ ...createFields, ephemeral: bool });

const CreateContainerTxn = record({
  type: tag(OpCode.createContainer),
  ...createFields,
  parentCVersion: int,
});

/** `ttl` is in ms. */
const CreateTTLTxn = record({
  type: tag(OpCode.createTTL),
  ...createFields,
  parentCVersion: int,
  ttl: long,
});

const DeleteTxn = record({ type: tag(OpCode.delete), path: ustring });
const DeleteContainerTxn = record({ type: tag(OpCode.deleteContainer), path: ustring });

/** This txn is frequent, so it has a specialized `read` and `write`, which are faster. */
const SetDataTxn = record(
  { type: tag(OpCode.setData), ...setDataFields },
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

const ReconfigTxn = record({ type: tag(OpCode.reconfig), ...setDataFields });
const SetACLTxn = record({ type: tag(OpCode.setACL), path: ustring, acl: aclList, version: int });

/**
 * A check changes nothing, and is valid only inside a multi. (Apache ZooKeeper 3.8.0 also logs a
 * client's check outside a multi, and then cannot read its own log.)
 */
const CheckTxn = record({ type: tag(OpCode.check), path: ustring, version: int });

/** A write that has failed. It has a zxid like any other txn, but changes nothing. */
const ErrorTxn = record({ type: tag(OpCode.error), err: int });

/** `timeOut` is in ms. */
const CreateSessionTxn = record({ type: tag(OpCode.createSession), timeOut: int });

/** `paths`: the ephemeral nodes to delete; null if the writer does not list them. */
const CloseSessionTxn = record({ type: tag(OpCode.closeSession), paths: nullableVector(ustring) });

// ---- decoded txns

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
  /** The number that the client gave its request. */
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

/** The only function that creates a Txn, so that all have the same hidden class in V8. */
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

// ---- entries

export const TXN_HEADER_BYTES = 32;

/** Positions of fields in the header. */
const TIME_OFFSET = 20;
const TYPE_OFFSET = 28;

/** The leader's time in the header of an entry, in ms since 1970; 0 if the entry has no header. */
export function timeOfEntry(entry: Buffer): number {
  if (entry.length < TXN_HEADER_BYTES) return 0;

  return entry.readInt32BE(TIME_OFFSET) * 2 ** 32 + entry.readUInt32BE(TIME_OFFSET + 4);
}

/** The type of an entry's txn, an OpCode; 0 if the entry has no header. */
export function typeOfEntry(entry: Buffer): number {
  return entry.length < TXN_HEADER_BYTES ? 0 : entry.readInt32BE(TYPE_OFFSET);
}

/** Whether an entry is the error txn for a write that the server could not decode. */
export function isMarshallingError(entry: Buffer): boolean {
  const hasErrorCode = typeOfEntry(entry) === OpCode.error && entry.length >= TXN_HEADER_BYTES + 4;
  return hasErrorCode && entry.readInt32BE(TXN_HEADER_BYTES) === ErrorCode.MARSHALLINGERROR;
}

/** The session that an entry with a header belongs to. */
export function sessionOfEntry(entry: Buffer): SessionId {
  return entry.readBigInt64BE() as SessionId;
}

const TXN_DIGEST_BYTES = 12;

/** The version of the digest that ZooKeeper has written since 3.6. */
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
 * Replaces the data of a txn, or of its parts, by views of the same bytes in `entry`, its encoded
 * form. The buffer from which the txn's data came can then be reused.
 */
export function takeDataFrom(entry: Buffer, { body }: Txn): void {
  if (body.type !== OpCode.multi) {
    takeDataOfRecord(entry, TXN_HEADER_BYTES, body);
    return;
  }

  // The number of parts comes first. Each part has its type and its length before its record.
  let at = TXN_HEADER_BYTES + 4;
  for (const part of body.txns) {
    takeDataOfRecord(entry, at + 8, part);
    at += 8 + entry.readInt32BE(at + 4);
  }
}

function takeDataOfRecord(entry: Buffer, recordAt: number, record: TxnBody | SubTxn): void {
  const body = record as { data?: Buffer | null };
  const { data } = body;
  if (data == null) return;

  // Every such record begins with the path and the data, each after a length of four bytes.
  const from = recordAt + 4 + entry.readInt32BE(recordAt) + 4;
  body.data = entry.subarray(from, from + data.length);
}

function writeTxnDigest(writer: JuteWriter, digest: TxnDigest): void {
  writer.int(digest.version);
  writer.int(digest.hi);
  writer.int(digest.lo);
}

/** Shared by all calls of `decodeTxn`, to save an allocation per txn. */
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

/** The record types of the txns that can be part of a multi, by txn type. */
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

/** A part of a multi. It is encoded as its type, and a buffer that contains its record. */
const subTxn: Field<SubTxn> = {
  kind: "union",
  members: [...subTypes.values()],
  read(reader) {
    const type = reader.int();
    const length = reader.skip();
    if (length < 0)
      throw new JuteError(
        "BAD_LENGTH",
        "A multi transaction contains an operation without any content",
        length,
      );

    return subType(type).read(reader.slice(reader.offset - length, reader.offset));
  },
  write(writer, sub) {
    writer.int(sub.type);
    const lengthAt = writer.offset;
    writer.int(0);
    subType(sub.type).write(writer, sub);
    writer.patchInt(lengthAt, writer.offset - lengthAt - 4);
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
 * The record type of a part of a multi. A part cannot be a multi itself: ZooKeeper does not nest
 * them, and nesting would let a few bytes cause deep recursion.
 */
function subType(type: number): Field<SubTxn> {
  const found = subTypes.get(type);
  if (found === undefined) {
    throw new JuteError(
      "UNKNOWN_TYPE",
      `A multi contains a transaction of the unexpected type ${type}`,
      type,
    );
  }
  return found;
}

function bodyType(type: number): Field<TxnBody> {
  const found = txnTypes.get(type);
  if (found === undefined) {
    throw new JuteError("UNKNOWN_TYPE", `A transaction has the unknown type ${type}`, type);
  }
  return found;
}

/** Reads a create in the current format, or in the old one if the bytes end too early for that. */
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

  // Twelve bytes that begin with a 2 are a digest of version 2: after a count of 2, the other eight
  // bytes would be too few for two paths.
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

/** Without a list of paths, the record is empty. */
function writeCloseSession(writer: JuteWriter, body: TxnBody): void {
  assert(body.type === OpCode.closeSession, "Only a closeSession transaction is encoded as one.");
  if (body.paths !== null) CloseSessionTxn.write(writer, body);
}

// ---- session moves

/**
 * The cxid that marks a txn as the move of a session. No request has it: clients number their
 * requests from 1, and use -1, -2, -4 and -8 for special ones.
 */
export const MOVE_CXID = -16;

/**
 * Whether the txn records that a session has moved to a new connection. In an ensemble, a client
 * that resumes its session is answered only after such a txn (docs/sessions.md). It has the
 * form of an error txn, so that Apache ZooKeeper's servers and tools can read it, and it changes
 * nothing there.
 */
export function isSessionMove({ cxid, body }: Txn): boolean {
  return cxid === MOVE_CXID && body.type === OpCode.error && body.err === ErrorCode.SESSIONMOVED;
}

/**
 * The cxid of a *refusal*: the closeSession that a server submits before it tells a client that a
 * session which may be local has expired. It fails if the session has been upgraded meanwhile.
 */
export const REFUSAL_CXID = -18;

// ---- start txns

/**
 * The cxid that marks a *start txn*, the first txn of a standalone server after its start. It has a
 * random session id, so it tells this server's further txns from those of a copy of its files
 * (spec/ensemble/lineage.ts). Like a move, it is an error txn that changes nothing.
 */
export const START_CXID = -17;

export function isStartTxn({ cxid, body }: Txn): boolean {
  // A client may give its request any number, but no request of a client fails in this way.
  return cxid === START_CXID && body.type === OpCode.error && body.err === ErrorCode.OK;
}
