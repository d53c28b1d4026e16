/**
 * Translates the writes of the reference tree (spec/models/znode-tree.ts), with their outcomes,
 * into the txns that a leader would log for them. Tests can then apply the same history to the real
 * tree.
 */
import type { Outcome, SubWrite, Write, ZnodeError } from "../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { SubTxn, TxnBody } from "../../common/protocol/txn.ts";

/** What a txn contains beyond the write and its outcome. */
export interface TxnFacts {
  /** The ephemeral nodes that a closeSession lists; null for no list, as before ZooKeeper 3.6. */
  readonly owned: readonly string[] | null;
  /**
   * The parent's cversion after each create, one number per op of a multi. Default: computed when
   * the txn is applied.
   */
  readonly parentCVersions?: readonly number[];
}

/** The body of the txn for a write. A failed write becomes an error txn. */
export function txnBodyOf(
  write: Write,
  outcome: Outcome,
  { owned, parentCVersions = [] }: TxnFacts,
): TxnBody {
  if (outcome.err !== null) return { type: OpCode.error, err: codeOf(outcome.err) };

  switch (write.op) {
    case "multi": {
      const results = outcome.results ?? [];

      // If one op of a multi fails, all its ops become errors.
      const hasFailed = results.some(({ err }) => err !== null);
      const txns = write.ops.map((sub, index): SubTxn => {
        const result = results[index]!;
        return hasFailed
          ? { type: OpCode.error, err: codeOf(result.err) }
          : subBodyOf(sub, result, parentCVersions[index]);
      });
      return { type: OpCode.multi, txns };
    }

    case "setACL":
      return {
        type: OpCode.setACL,
        path: write.path,
        acl: write.acl,
        version: outcome.stat!.aversion,
      };

    case "createSession":
      return { type: OpCode.createSession, timeOut: write.timeoutMs };

    case "closeSession":
      return { type: OpCode.closeSession, paths: owned === null ? null : [...owned] };

    default:
      return subBodyOf(write, outcome, parentCVersions[0]);
  }
}

function subBodyOf(sub: SubWrite, outcome: Outcome, parentCVersion = -1): SubTxn {
  switch (sub.op) {
    case "create": {
      const fields = {
        path: outcome.path!,
        data: bytesOf(sub.data),
        acl: sub.acl as Acl[],
        parentCVersion,
      };
      if (typeof sub.mode === "object") {
        return { type: OpCode.createTTL, ...fields, ttl: sub.mode.ttlMs };
      }
      if (sub.mode === "container") return { type: OpCode.createContainer, ...fields };
      return { type: OpCode.create2, ...fields, ephemeral: sub.mode.startsWith("ephemeral") };
    }

    case "delete":
      return { type: OpCode.delete, path: sub.path };

    case "setData":
      return {
        type: OpCode.setData,
        path: sub.path,
        data: bytesOf(sub.data),
        version: outcome.stat!.version,
      };

    case "check":
      return { type: OpCode.check, path: sub.path, version: sub.version };
  }
}

/** The protocol's number for an error of the reference tree. */
export function codeOf(err: ZnodeError | null): number {
  return err === null ? ErrorCode.OK : ErrorCode[err];
}

/** The reference tree keeps data as text. */
export function bytesOf(data: string | null): Buffer | null {
  return data === null ? null : Buffer.from(data);
}
