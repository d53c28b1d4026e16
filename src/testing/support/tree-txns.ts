/** Builders of txns, for tests that apply them directly to the tree. */
import type { Acl, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { makeTxn, type SubTxn, type Txn, type TxnBody } from "../../common/protocol/txn.ts";
import { OPEN_ACL } from "../../server/tree/acl/acl.ts";

/** The default session of the txns. */
export const SESSION = 0x1000000000000abn as SessionId;

interface CreateOptions {
  readonly acl?: readonly Acl[];
  readonly ephemeral?: boolean;
  readonly parentCVersion?: number;
}

/** The body of a create. This function and the next two also make the ops of a multi. */
export function createBody(path: string, data: string | null = "", options: CreateOptions = {}) {
  const { acl = OPEN_ACL, ephemeral = false, parentCVersion = -1 } = options;
  const bytes = data === null ? null : Buffer.from(data);
  return {
    type: OpCode.create2,
    path,
    data: bytes,
    acl,
    ephemeral,
    parentCVersion,
  } satisfies TxnBody;
}

export const deleteBody = (path: string) => ({ type: OpCode.delete, path }) satisfies TxnBody;

export const setDataBody = (path: string, data: string | null, version: number) =>
  ({
    type: OpCode.setData,
    path,
    data: data === null ? null : Buffer.from(data),
    version,
  }) satisfies TxnBody;

const setAclBody = (path: string, acl: readonly Acl[], version: number) =>
  ({ type: OpCode.setACL, path, acl, version }) satisfies TxnBody;

/** Makes the txns of one session. Each call uses the next zxid of epoch 1. */
export class Txns {
  /** The zxid of the last txn. */
  zxid = 0x100000000;
  readonly session: SessionId;

  constructor(session: SessionId = SESSION) {
    this.session = session;
  }

  /** The next txn with this body, and without a digest. */
  of(body: TxnBody): Txn {
    this.zxid++;
    const cxid = 1;
    const timeMs = 1000 + (this.zxid % 1000);
    return makeTxn(this.session, cxid, this.zxid as Zxid, timeMs, body, null);
  }

  create(path: string, data: string | null = "", options: CreateOptions = {}): Txn {
    return this.of(createBody(path, data, options));
  }

  delete(path: string): Txn {
    return this.of(deleteBody(path));
  }

  setData(path: string, data: string | null, version: number): Txn {
    return this.of(setDataBody(path, data, version));
  }

  setAcl(path: string, acl: readonly Acl[], version: number): Txn {
    return this.of(setAclBody(path, acl, version));
  }

  multi(...txns: SubTxn[]): Txn {
    return this.of({ type: OpCode.multi, txns });
  }

  closeSession(paths: readonly string[] | null): Txn {
    return this.of({ type: OpCode.closeSession, paths });
  }
}
