/**
 * Classifies the requests of clients by their opcodes, for the code that orders and schedules them.
 */
import { OpCode } from "../../common/protocol/opcodes.ts";

/** A request begins with a RequestHeader: the xid and the opcode, of four bytes each. */
export const REQUEST_HEADER_BYTES = 8;

/** Offset of the opcode in the RequestHeader. */
export const OP_OFFSET = 4;

/** How a server processes a request. */
export const RequestKind = {
  /**
   * Unknown, or only allowed between servers: answered with UNIMPLEMENTED, then the connection is
   * closed.
   */
  unknown: 0,

  /** Answered from this server's tree, in the order of its session. */
  read: 1,

  /** Becomes a txn. */
  write: 2,

  /** Answered like a read, once this server has caught up with the leader. */
  sync: 3,

  /** Answered at once, before waiting requests. */
  auth: 4,
  sasl: 5,
} as const;

const READ_OPS = [
  OpCode.ping,
  OpCode.exists,
  OpCode.getData,
  OpCode.getACL,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.multiRead,
  OpCode.getEphemerals,
  OpCode.getAllChildrenNumber,
  OpCode.whoAmI,
  OpCode.setWatches,
  OpCode.setWatches2,
  OpCode.addWatch,
  OpCode.checkWatches,
  OpCode.removeWatches,
];

const WRITE_OPS = [
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  OpCode.delete,
  OpCode.setData,
  OpCode.setACL,
  OpCode.multi,
  OpCode.reconfig,
];

/** The RequestKind of each opcode from 0 on. The opcode of closeSession is negative. */
const KINDS = new Uint8Array(128);
for (const op of READ_OPS) KINDS[op] = RequestKind.read;
for (const op of WRITE_OPS) KINDS[op] = RequestKind.write;
KINDS[OpCode.sync] = RequestKind.sync;
KINDS[OpCode.auth] = RequestKind.auth;
KINDS[OpCode.sasl] = RequestKind.sasl;

/**
 * Returns the RequestKind of any opcode. Three opcodes are `unknown` on purpose: createSession,
 * deleteContainer, and a check outside a multi. Apache ZooKeeper 3.8.0 accepts them from clients,
 * but cannot read its own log after such a check.
 */
export function kindOf(op: number): number {
  if (op >= 0 && op < KINDS.length) return KINDS[op] as number;
  return op === OpCode.closeSession ? RequestKind.write : RequestKind.unknown;
}

/**
 * Whether a request is refused if it had to wait too long (Request.isThrottlable). Logins never
 * wait.
 */
export function isThrottlable(op: number): boolean {
  const kind = kindOf(op);
  const mayWait =
    kind === RequestKind.read || kind === RequestKind.write || kind === RequestKind.sync;

  return mayWait && op !== OpCode.ping && op !== OpCode.closeSession;
}
