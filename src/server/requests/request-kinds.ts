import { OpCode } from "../../common/protocol/opcodes.ts";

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
  sync: 3,
  /** Answered at once, before waiting requests. */
  auth: 4,
  sasl: 5,
} as const;

const KINDS = new Uint8Array(128);

const kinds: readonly (readonly [number, readonly number[]])[] = [
  [
    RequestKind.read,
    [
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
    ],
  ],
  [
    RequestKind.write,
    [
      OpCode.create,
      OpCode.create2,
      OpCode.createContainer,
      OpCode.createTTL,
      OpCode.delete,
      OpCode.setData,
      OpCode.setACL,
      OpCode.multi,
      OpCode.reconfig,
    ],
  ],
  [RequestKind.sync, [OpCode.sync]],
  [RequestKind.auth, [OpCode.auth]],
  [RequestKind.sasl, [OpCode.sasl]],
];
for (const [kind, ops] of kinds) for (const op of ops) KINDS[op] = kind;

/**
 * One of RequestKind. check outside a multi, createSession and deleteContainer are unknown here.
 * Apache 3.8.0 accepts them from clients, but cannot read its log after a top-level check.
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
  const waits =
    kind === RequestKind.read || kind === RequestKind.write || kind === RequestKind.sync;
  return waits && op !== OpCode.ping && op !== OpCode.closeSession;
}
