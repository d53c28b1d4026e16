/** A request that the leader refuses before ordering it gets a zxid, but no position in its client's order. */
import { expect, test } from "vitest";
import { makeZxid } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { historyOf } from "../../history/read-history.ts";
import { type Asked, create } from "../self-test/requests.ts";
import { Stage } from "../self-test/stage.ts";
import { logOf } from "../self-test/txns.ts";
import { serverLogOf } from "./server-log.ts";
import { checkByWitness } from "./witness.ts";

function judge(stage: Stage) {
  const logs = [serverLogOf(1, [logOf(stage.txns)])];
  const { violations } = checkByWitness(historyOf(stage.end()), { logs, tickTimeMs: 1000 });
  return violations.map(({ property, anomaly }) => `${property}: ${anomaly}`);
}

/**
 * A request is delayed on a blocked connection while its client continues elsewhere; then the old server receives the
 * request.
 */
function lateRequest(err: number) {
  const stage = new Stage();
  const actor = stage.actor(1);
  const late = stage.ask(actor, create("/late", "1", "persistent"));
  stage.lose(actor);
  stage.connect(actor, 2);
  stage.answer(stage.ask(actor, create("/next", "2", "persistent")));
  const zxid = makeZxid(1, stage.txns.length + 1);
  const body = { type: OpCode.error, err } as const;
  stage.txns.push({ ...stage.txns[0]!, cxid: late.xid, zxid, type: OpCode.error, body, digest: null });
  return stage;
}

test("a late request of a session that has moved is refused and does not violate the order", () => {
  expect(judge(lateRequest(ErrorCode.SESSIONMOVED))).toEqual([]);
});

test("the same applies to a late multi", () => {
  const stage = new Stage();
  const actor = stage.actor(1);
  const late = stage.ask(actor, {
    op: "multi",
    args: { ops: [create("/late", "1", "persistent"), create("/later", "1", "persistent")] },
  } as Asked);
  stage.lose(actor);
  stage.connect(actor, 2);
  stage.answer(stage.ask(actor, create("/next", "2", "persistent")));
  const zxid = makeZxid(1, stage.txns.length + 1);
  const errors = [ErrorCode.SESSIONMOVED, ErrorCode.RUNTIMEINCONSISTENCY];
  const txns = errors.map((err) => ({ type: OpCode.error, err }) as const);
  const body = { type: OpCode.multi, txns } as const;
  stage.txns.push({ ...stage.txns[0]!, cxid: late.xid, zxid, type: OpCode.multi, body, digest: null });
  expect(judge(stage)).toEqual([]);
});

test("a late request that was executed violates the order", () => {
  expect(judge(lateRequest(ErrorCode.NODEEXISTS))).toContain("C2 FIFO client order: writes out of order");
});
