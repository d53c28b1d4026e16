/**
 * Builds the servers' txn logs for a scripted history (script.ts), and damages them as its `log`
 * lines say. In `log 2 cut w`, the 2 is a server (or `all`), and w is the name of a write:
 *
 *     lose w               w is missing, but later txns are there
 *     cut w                the log ends before w
 *     again w [77]         w is repeated at the end with a new zxid (and with the cxid 77)
 *     old w                w is repeated at the end unchanged
 *     cxid w 77, data w x, version w 7, path w /x
 *                          the txn has other contents
 *     fail w               the txn is an error
 *     owned w /a,/b        the close w lists these ephemeral nodes
 *     session 2            the txn that creates client 2's session is missing
 *     twice 2              that txn occurs a second time
 *     foreign delete /x    an unrecorded client writes at the end
 *     digests              all txns have digests
 *     digest w             all txns have digests, and that of w is wrong
 */

import { bytesOf } from "../../../harness/fixtures/model-txns.ts";
import { makeZxid, type SessionId } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { makeTxn, type Txn, type TxnBody } from "../../../src/common/protocol/txn.ts";
import { type ServerLog, serverLogOf } from "../zxid-check/logs/server-log.ts";
import { type HistoryWriter, STARTED_AT } from "./history-writer.ts";
import { logOf, withDigests } from "./txns.ts";

const UNKNOWN_SESSION = 0x0500000000000001n as SessionId;

/** Returns one log per server. `tampering` has the words of each `log` line. */
export function tamperedLogs(
  servers: readonly number[],
  writer: HistoryWriter,
  tampering: readonly (readonly string[])[],
  zxidOf: (name: string) => number,
): ServerLog[] {
  return servers.map((server) => {
    let txns: Txn[] = [...writer.txns];
    for (const [which, verb, ...rest] of tampering) {
      if (which === "all" || which === String(server)) {
        txns = tampered(txns, verb!, rest, writer, zxidOf);
      }
    }
    return serverLogOf(server, [logOf(txns)]);
  });
}

function tampered(
  txns: readonly Txn[],
  verb: string,
  [name = "", value = ""]: readonly string[],
  writer: HistoryWriter,
  zxidOf: (name: string) => number,
): Txn[] {
  const session = (): SessionId => firstSession(writer, Number(name));
  const isTarget = ({ zxid }: Txn): boolean => zxid === zxidOf(name);
  const target = (): Txn => txns.find(isTarget)!;
  const changed = (change: (body: TxnBody) => object): Txn[] =>
    txns.map((txn) =>
      isTarget(txn)
        ? copyWith(txn, { body: { ...txn.body, ...change(txn.body) } as TxnBody })
        : txn,
    );
  const next = makeZxid(1, txns.length + 1);

  switch (verb) {
    case "lose":
      return txns.filter((txn) => !isTarget(txn));
    case "cut":
      return txns.filter(({ zxid }) => zxid < zxidOf(name));
    case "again":
      return [
        ...txns,
        copyWith(target(), { zxid: next, cxid: value === "" ? target().cxid : Number(value) }),
      ];
    case "old":
      return [...txns, target()];
    case "cxid":
      return txns.map((txn) => (isTarget(txn) ? copyWith(txn, { cxid: Number(value) }) : txn));
    case "data":
      return changed(() => ({ data: bytesOf(value) }));
    case "version":
      return changed(() => ({ version: Number(value) }));
    case "path":
      return changed(() => ({ path: value }));
    case "owned":
      return changed(() => ({ paths: value === "" ? [] : value.split(",") }));
    case "fail":
      return txns.map((txn) =>
        isTarget(txn)
          ? copyWith(txn, { body: { type: OpCode.error, err: ErrorCode.NONODE } })
          : txn,
      );
    case "session":
      return txns.filter(
        ({ sessionId, body }) => sessionId !== session() || body.type !== OpCode.createSession,
      );
    case "twice": {
      const made = txns.find(
        ({ sessionId, body }) => sessionId === session() && body.type === OpCode.createSession,
      )!;
      return [...txns, copyWith(made, { zxid: next })];
    }
    case "foreign":
      return [
        ...txns,
        makeTxn(
          UNKNOWN_SESSION,
          0,
          next,
          STARTED_AT,
          { type: OpCode.createSession, timeOut: 6000 },
          null,
        ),
        foreign(name, value, next),
      ];
    case "digests":
      return withDigests(txns);
    case "digest":
      return withDigests(txns, isTarget);
    default:
      throw new Error(`The test history contains the unknown log operation "${verb}".`);
  }
}

function copyWith(txn: Txn, changes: Partial<Txn>): Txn {
  const { sessionId, cxid, zxid, time, body, digest } = { ...txn, ...changes };
  return makeTxn(sessionId, cxid, zxid, time, body, digest);
}

function firstSession(writer: HistoryWriter, proc: number): SessionId {
  const line = writer.lines.find(
    (one) => one.kind === "conn" && one.proc === proc && one.session !== "0x0",
  );
  return BigInt((line as { session: string }).session) as SessionId;
}

function foreign(verb: string, path: string, after: number): Txn {
  const zxid = (after + 1) as Txn["zxid"];
  return makeTxn(UNKNOWN_SESSION, 1, zxid, STARTED_AT, foreignBody(verb, path), null);
}

function foreignBody(verb: string, path: string): TxnBody {
  if (verb === "delete") return { type: OpCode.delete, path };
  if (verb === "set") return { type: OpCode.setData, path, data: bytesOf("?"), version: 1 };
  return { type: OpCode.create, path, data: null, acl: [], ephemeral: false, parentCVersion: -1 };
}
