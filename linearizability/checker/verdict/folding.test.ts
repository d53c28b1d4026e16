/** Which violations are folded below a first cause, and which stay by themselves. */
import { expect, test } from "vitest";
import { makeZxid, type SessionId } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { decodeTxn, makeTxn } from "../../../src/common/protocol/txn.ts";
import { historyOf } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import type { Violation } from "../findings/violation.ts";
import { play } from "../self-test/script.ts";
import { logOf } from "../self-test/txns.ts";
import { entryAt, serverLogOf } from "../zxid-check/logs/server-log.ts";
import { describeFolds, foldViolations, membersOf } from "./folding.ts";

/** From the write of "lost" on, only server 3 has the txns. Client 2's session is among them. */
const LOSS = `
  1 set /a lost
  1 set /a x v7
  2 get /a
  server 3 exited`;

/** Judges a script after which servers 1 and 2 begin a new epoch without the txns of LOSS. */
function judge(before: string, ofRun: readonly Violation[] = []) {
  const { lines, logs } = play(`${before}${LOSS}`, "bad");
  const whole = logs[2]!;
  const txns = Array.from(whole.zxids, (_, at) => decodeTxn(entryAt(whole, at)));
  const firstLost = txns.findIndex(({ body }) => "data" in body && `${body.data}` === "lost");

  const body = { type: OpCode.createSession, timeOut: 6000 } as const;
  const next = makeTxn(99n as SessionId, 0, makeZxid(2, 1), txns.at(-1)!.time, body, null);
  const kept = logOf([...txns.slice(0, firstLost), next]);

  const history = historyOf(lines);
  const verdict = checkHistory(history, {
    logs: [serverLogOf(1, [kept]), serverLogOf(2, [kept]), whole],
    tickTimeMs: 1000,
  });
  const evidence = { ...verdict, history, violations: [...verdict.violations, ...ofRun] };
  return { evidence, groups: foldViolations(evidence) };
}

function crashOf(server: number): Violation {
  return {
    property: "C7 servers catch up",
    rule: "the run",
    anomaly: "server exited unexpectedly",
    summary: `Server ${server} exited unexpectedly (exit code 1).`,
    crashedServer: server,
    ops: [],
    line: -1,
    zxid: -1,
  };
}

const anomaliesOf = (violations: readonly Violation[]) => [
  ...new Set(violations.map(({ anomaly }) => anomaly)),
];

test("all that shows the same lost txns is folded below the lost write", () => {
  const { groups } = judge("1 create /a 0");

  expect(anomaliesOf(groups.map(({ first }) => first))).toEqual(["lost write"]);
  expect(anomaliesOf(groups[0]!.consequences)).toEqual([
    "lost rejection",
    "read of what was never written",
    "session without a transaction",
    "response shows an uncommitted transaction",
  ]);
});

test("a session that only one server has logged is not said to be in no log", () => {
  const { violations } = judge("1 create /a 0").evidence;
  const { summary } = violations.find(({ anomaly }) => anomaly.startsWith("session without"))!;

  expect(summary).toContain("But only the log of server 3 creates it, at 0x1");
});

test("a wrong read that has nothing to do with the loss stays by itself", () => {
  const { evidence, groups } = judge(`
    1 create /a 0
    1 create /b 0
    1 get /b ! data=invented`);

  expect(groups.map(({ first }) => first.path)).toEqual(["/a", "/b"]);
  expect(groups.flatMap(membersOf)).toHaveLength(evidence.violations.length);
});

test("a crash is at most a probable consequence, and only on a server with the lost txns", () => {
  const { evidence, groups } = judge("1 create /a 0", [crashOf(3), crashOf(1)]);

  expect(describeFolds(evidence, groups[0]!).slice(-2)).toEqual([
    "These probably follow from it, but the record does not prove that:",
    "  - Server 3 exited unexpectedly (exit code 1).",
  ]);
  expect(groups[1]!.first).toEqual(crashOf(1));
});

test.each([
  ["1 does not", 2],
  ["1, 2 do not", 3],
])("servers that do not serve are folded only if all of them have crashed: %s", (who, count) => {
  const { crashedServer: _, ...ofRun } = crashOf(1);
  const summary = `Not every server serves clients after the last fault: ${who}.`;
  const silence = { ...ofRun, anomaly: "no fault explains it", summary };

  expect(judge("1 create /a 0", [crashOf(1), silence]).groups).toHaveLength(count);
});
