/** Converts logged txns to writes that the reference tree (`spec/models`) can apply. */
import type { CreateMode, SubWrite, Write } from "../../spec/models/znode-tree.ts";
import type { Acl } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { SubTxn, Txn, TxnBody } from "../../src/common/protocol/txn.ts";
import { recordedValue } from "./values.ts";

/** Turns the bytes of a znode into the text that the reference tree holds for them. */
type Decode = (data: Buffer | null) => string | null;

/** The write that a txn has performed, without conditions on versions; null for an error. */
export function writeOf(txn: Txn, decode: Decode = recordedValue): Write | null {
  const { body } = txn;
  switch (body.type) {
    case OpCode.createSession:
      return { op: "createSession", timeoutMs: body.timeOut };
    case OpCode.closeSession:
      return { op: "closeSession" };
    case OpCode.setACL:
      return { op: "setACL", path: body.path, acl: body.acl, version: -1 };
    case OpCode.multi: {
      const ops = body.txns
        .filter((part) => !isPlaceholder(part))
        .map((part) => subWriteOf(part, decode));
      return ops.every((op) => op !== null) ? { op: "multi", ops } : null;
    }
    default:
      return subWriteOf(body, decode);
  }
}

/**
 * Whether this part of a multi stands for an op of ClickHouse Keeper's that had no effect. Its node
 * need not exist. The txn of an ordinary check has the node's next version instead of -1.
 */
function isPlaceholder(part: SubTxn): boolean {
  return part.type === OpCode.check && part.version === -1;
}

function subWriteOf(body: SubTxn | TxnBody, decode: Decode): SubWrite | null {
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2:
      return createOf(body, body.ephemeral ? "ephemeral" : "persistent", decode);
    case OpCode.createContainer:
      return createOf(body, "container", decode);
    case OpCode.createTTL:
      return createOf(body, { ttlMs: body.ttl }, decode);
    case OpCode.delete:
    case OpCode.deleteContainer:
      return { op: "delete", path: body.path, version: -1 };
    case OpCode.setData:
    case OpCode.reconfig:
      return { op: "setData", path: body.path, data: decode(body.data), version: -1 };
    case OpCode.check:
      return { op: "check", path: body.path, version: -1 };
    default:
      return null;
  }
}

function createOf(
  {
    path,
    data,
    acl,
  }: { readonly path: string; readonly data: Buffer | null; readonly acl: readonly Acl[] },
  mode: CreateMode,
  decode: Decode,
): SubWrite {
  return { op: "create", path, data: decode(data), acl, mode };
}
