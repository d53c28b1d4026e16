/** A leader that transfers the leadership creates a txn that no client asked for. */
import { expect, test } from "vitest";
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { makeTxn, type TxnBody } from "../../../src/common/protocol/txn.ts";
import type { Line } from "../../history/format.ts";
import { historyOf } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import { serverLogOf } from "../zxid-check/logs/server-log.ts";
import { HistoryWriter } from "./history-writer.ts";
import { create } from "./requests.ts";
import { logOf } from "./txns.ts";

test.each<readonly [string, TxnBody, string]>([
  ["changes nothing: valid", { type: OpCode.error, err: -6 }, "valid"],
  [
    "changes a node: a violation",
    { type: OpCode.setData, path: "/a", data: Buffer.from("1"), version: 1 },
    "violation",
  ],
])("a txn of no session that %s", (_, body, verdict) => {
  const writer = new HistoryWriter();
  const client = writer.actor(1);
  const asking = writer.ask(client, create("/a", "0", "persistent"));
  writer.answer(asking);

  writer.txns.push(
    makeTxn(
      0n as SessionId,
      0,
      (writer.txns.at(-1)!.zxid + 1) as Zxid,
      writer.txns.at(-1)!.time,
      body,
      null,
    ),
  );
  const lines = writer.end();

  // A client without a session yet, as in every recorded run.
  const connection: Line = {
    kind: "conn",
    t: 0,
    proc: 2,
    session: "0x0",
    conn: 0,
    server: 0,
    state: "disconnected",
  };
  const history = historyOf([lines[0]!, connection, ...lines.slice(1)]);

  expect(
    checkHistory(history, { logs: [serverLogOf(1, [logOf(writer.txns)])], tickTimeMs: 1000 })
      .verdict,
  ).toBe(verdict);
});
