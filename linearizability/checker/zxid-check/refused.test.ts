/**
 * A request that the leader refuses before ordering it gets a zxid, but no position in its client's
 * order.
 */
import { expect, test } from "vitest";
import { makeZxid, type SessionId } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { REFUSAL_CXID } from "../../../src/common/protocol/txn.ts";
import { historyOf } from "../../history/read-history.ts";
import { HistoryWriter } from "../self-test/history-writer.ts";
import { type ClientRequest, create } from "../self-test/requests.ts";
import { logOf } from "../self-test/txns.ts";
import { serverLogOf } from "./logs/server-log.ts";
import { checkByZxids } from "./zxid-check.ts";

function judge(writer: HistoryWriter, { localSessions = false } = {}) {
  const logs = [serverLogOf(1, [logOf(writer.txns)])];
  const { violations } = checkByZxids(historyOf(writer.end()), {
    logs,
    tickTimeMs: 1000,
    localSessions,
  });
  return violations.map(({ property, anomaly }) => `${property}: ${anomaly}`);
}

/**
 * A request is delayed on a blocked connection while its client continues elsewhere; then the old
 * server receives the request.
 */
function lateRequest(err: number) {
  const writer = new HistoryWriter();
  const actor = writer.actor(1);

  const late = writer.ask(actor, create("/late", "1", "persistent"));
  writer.lose(actor);
  writer.connect(actor, 2);
  writer.answer(writer.ask(actor, create("/next", "2", "persistent")));

  // The request from the lost connection is logged after the next one, as an error.
  const zxid = makeZxid(1, writer.txns.length + 1);
  const body = { type: OpCode.error, err } as const;
  writer.txns.push({
    ...writer.txns[0]!,
    cxid: late.xid,
    zxid,
    type: OpCode.error,
    body,
    digest: null,
  });
  return writer;
}

test("a late request of a session that has moved is refused and does not violate the order", () => {
  expect(judge(lateRequest(ErrorCode.SESSIONMOVED))).toEqual([]);
});

test("the same applies to a late multi", () => {
  const writer = new HistoryWriter();
  const actor = writer.actor(1);

  const late = writer.ask(actor, {
    op: "multi",
    args: { ops: [create("/late", "1", "persistent"), create("/later", "1", "persistent")] },
  } as ClientRequest);
  writer.lose(actor);
  writer.connect(actor, 2);
  writer.answer(writer.ask(actor, create("/next", "2", "persistent")));

  const zxid = makeZxid(1, writer.txns.length + 1);
  const errors = [ErrorCode.SESSIONMOVED, ErrorCode.RUNTIMEINCONSISTENCY];
  const txns = errors.map((err) => ({ type: OpCode.error, err }) as const);
  const body = { type: OpCode.multi, txns } as const;
  writer.txns.push({
    ...writer.txns[0]!,
    cxid: late.xid,
    zxid,
    type: OpCode.multi,
    body,
    digest: null,
  });

  expect(judge(writer)).toEqual([]);
});

test("a late request that was executed violates the order", () => {
  expect(judge(lateRequest(ErrorCode.NODEEXISTS))).toContain(
    "C2 FIFO client order: writes out of order",
  );
});

test("a local session is closed without a txn, although another server refuses it", () => {
  const writer = new HistoryWriter();
  writer.answer(writer.ask(writer.actor(1), create("/other", "1", "persistent")));

  const local = writer.actor(2);
  local.session = 0x0200000000000001n as SessionId;
  const close = writer.ask(local, { op: "closeSession", args: {} });
  writer.deliver(close, { zxid: writer.last, err: null, res: {} });

  writer.expire(local);
  writer.txns.push({ ...writer.txns.pop()!, cxid: REFUSAL_CXID });
  expect(judge(writer, { localSessions: true })).toEqual([]);
});
