/**
 * Classifies the requests of clients by their opcodes, for the code that orders and schedules them.
 */
import { KeeperOpCode, OP_CODE_LIMIT, OpCode } from "../../../common/protocol/opcodes.ts";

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

/** Keeper also takes a check outside a multi. */
const KEEPER_READ_OPS = [
  OpCode.check,
  KeeperOpCode.checkNotExists,
  KeeperOpCode.checkStat,
  KeeperOpCode.filteredList,
  KeeperOpCode.listWithData,
  KeeperOpCode.listRecursive,
];

const KEEPER_WRITE_OPS = [
  KeeperOpCode.createIfNotExists,
  KeeperOpCode.removeRecursive,
  KeeperOpCode.tryRemove,
];

/** The RequestKind of each opcode from 0 on. The opcode of closeSession is negative. */
const KINDS = new Uint8Array(OP_CODE_LIMIT);
for (const op of [...READ_OPS, ...KEEPER_READ_OPS]) KINDS[op] = RequestKind.read;
for (const op of [...WRITE_OPS, ...KEEPER_WRITE_OPS]) KINDS[op] = RequestKind.write;
KINDS[OpCode.sync] = RequestKind.sync;
KINDS[OpCode.auth] = RequestKind.auth;
KINDS[OpCode.sasl] = RequestKind.sasl;

/**
 * Returns the RequestKind of any opcode. Two opcodes are `unknown` on purpose, although Apache
 * ZooKeeper 3.8.0 accepts them from clients: createSession and deleteContainer.
 */
export function kindOf(op: number): number {
  if (op >= 0 && op < KINDS.length) return KINDS[op] as number;
  return op === OpCode.closeSession ? RequestKind.write : RequestKind.unknown;
}

/** Stands for the opcode of a request that this server does not take. It is `unknown`. */
export const REFUSED_OP = OP_CODE_LIMIT - 1;

/**
 * Whether a request with this opcode is taken only with `zoetrope.keeperExtensions`. One of them is
 * a check outside a multi: Apache ZooKeeper 3.8.0 accepts it, and then cannot read its own log.
 */
export function needsKeeperExtensions(op: number): boolean {
  return op >= KeeperOpCode.filteredList || op === OpCode.check;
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

/** Whether the opcode is that of either version of setWatches. */
export function isSetWatches(op: number): boolean {
  return op === OpCode.setWatches || op === OpCode.setWatches2;
}
