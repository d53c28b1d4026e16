/**
 * Decodes a server's frames into plain values that a differential test can compare between Zoetrope
 * and Apache ZooKeeper. The parts that must differ between two servers are left out: session ids,
 * passwords, times. Everything else is included; bytes after the end of a record are shown in hex.
 *
 * It does not use harness/wire/messages.ts. That decoder shares the server's records, which read a
 * null string or list like an empty one, and would hide such a difference.
 */
import { JuteError, JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import { AclRecord, ClientInfo, Stat } from "../../src/common/protocol/records.ts";

/** The error code of success. Only such a reply has a record after its header. */
const OK = 0;

/** A reply or a watch event in comparable form. */
export interface Described {
  readonly xid: number;
  readonly zxid: string;
  readonly err: number;
  readonly record: unknown;
  readonly rest: string;
}

/**
 * Describes a reply or a watch event. `op` is the opcode of the request that the frame answers, and
 * undefined for an event. Zxids are shown relative to `base`.
 */
export function describeReply(
  frame: Buffer,
  op: number | undefined,
  sessionId: bigint,
  base: number,
): Described {
  const reader = new JuteReader(frame);
  const xid = reader.int();
  const zxid = reader.long();
  const err = reader.int();

  let record: unknown = "none";
  if (xid === Xid.notification) {
    record = { type: reader.int(), state: reader.int(), path: reader.ustring() };
  } else if (err === OK && op !== undefined) {
    record = describeRecord(reader, op, sessionId, base);
  }

  return {
    xid,
    zxid: describeZxid(zxid, base),
    err,
    record,
    rest: reader.rest().toString("hex"),
  };
}

export function describeConnectResponse(frame: Buffer): unknown {
  const reader = new JuteReader(frame);
  return {
    length: frame.length,
    protocolVersion: reader.int(),
    timeOut: reader.int(),
    session: reader.int64() === 0n ? "none" : "some",
    passwd: (reader.buffer() ?? Buffer.alloc(0)).every((byte) => byte === 0) ? "zeros" : "some",
    rest: reader.rest().toString("hex"),
  };
}

/** The session id in a ConnectResponse. */
export function sessionIn(frame: Buffer): bigint {
  return new JuteReader(frame, 8).int64();
}

function describeZxid(zxid: number, base: number): string {
  return zxid <= 0 ? String(zxid) : `base + ${zxid - base}`;
}

function describeRecord(reader: JuteReader, op: number, sessionId: bigint, base: number): unknown {
  const stat = () => describeStat(reader, sessionId, base);
  switch (op) {
    case OpCode.create:
    case OpCode.sync:
      return { path: reader.ustring() };
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      return { path: reader.ustring(), stat: stat() };
    case OpCode.exists:
    case OpCode.setData:
    case OpCode.setACL:
      return { stat: stat() };
    case OpCode.getData:
      return { data: reader.buffer()?.toString("hex") ?? null, stat: stat() };
    case OpCode.getChildren:
      return { children: strings(reader) };
    case OpCode.getChildren2:
      return { children: strings(reader), stat: stat() };
    case OpCode.getEphemerals:
      return { paths: strings(reader) };
    case OpCode.getACL:
      return { acl: list(reader, () => AclRecord.read(reader)), stat: stat() };
    case OpCode.whoAmI:
      return list(reader, () => ClientInfo.read(reader))
        .map((info) => JSON.stringify(info))
        .sort();
    case OpCode.multi:
    case OpCode.multiRead:
      return describeResults(reader, sessionId, base);
    default:
      return "none";
  }
}

function describeResults(reader: JuteReader, sessionId: bigint, base: number): unknown[] {
  const results: unknown[] = [];
  for (;;) {
    const type = reader.int();
    const done = reader.bool();
    const err = reader.int();
    if (done) return [...results, { type, done, err }];
    const record =
      type === OpCode.error ? { err: reader.int() } : describeRecord(reader, type, sessionId, base);
    results.push({ type, err, record });
  }
}

function describeStat(reader: JuteReader, sessionId: bigint, base: number): unknown {
  const { ctime, mtime, ephemeralOwner, ...stat } = Stat.read(reader);
  return {
    ...stat,
    czxid: describeZxid(stat.czxid, base),
    mzxid: describeZxid(stat.mzxid, base),
    pzxid: describeZxid(stat.pzxid, base),
    times: describeTimes(ctime, mtime),
    ephemeralOwner: describeOwner(ephemeralOwner, sessionId),
  };
}

function describeTimes(ctime: number, mtime: number): string {
  if (ctime === 0 && mtime === 0) return "zero";

  // Two txns may have the same millisecond.
  return mtime >= ctime ? "set" : "backwards";
}

function describeOwner(owner: bigint, sessionId: bigint): string {
  if (owner === 0n) return "none";
  return owner === sessionId ? "own" : "another's";
}

/** Sorted, since the order is not specified. */
function strings(reader: JuteReader): (string | null)[] {
  return list(reader, () => reader.ustring()).sort();
}

function list<T>(reader: JuteReader, read: () => T): T[] {
  const count = reader.vectorCount();
  if (count < 0) throw new JuteError("BAD_LENGTH", "A null vector in a reply", count);
  return Array.from({ length: count }, read);
}
