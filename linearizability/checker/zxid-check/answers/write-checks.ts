import { type Outcome, parentOf } from "../../../../spec/models/znode-tree.ts";
import { ErrorCode, errorName } from "../../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { History } from "../../../history/history.ts";
import { Outcome as Ended, Op, STAT_WIDTH, StatOffset } from "../../../history/operations.ts";
import { recordedValue } from "../../../history/values.ts";
import { counted, quote } from "../../findings/describe.ts";
import type { Findings } from "../../findings/violation.ts";
import { effectsOf } from "../requests/effects.ts";
import { isFailedMulti } from "../requests/model-writes.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { type Access, blameAccess, isErrorOfAcl } from "./access.ts";
import type { Callers } from "./callers.ts";
import type { Differences } from "./differences.ts";
import { formatField, statDifference } from "./stat-difference.ts";
import type { TreeReplay } from "./tree-replay.ts";
import {
  blameWrite,
  outcomeInWords,
  subjectOfWrite,
  type WriteFault,
} from "./violated-property.ts";

const NO_EFFECT: Outcome = { err: null };

/** The fields of a Stat except the owner, the most telling one first. */
const NUMBERS_OF_STAT = [
  "version",
  "czxid",
  "mzxid",
  "aversion",
  "dataLength",
  "ctime",
  "mtime",
  "cversion",
  "pzxid",
  "numChildren",
] as const;

export class WriteChecks {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #findings: Findings;
  readonly #callers: Callers;
  readonly #differences: Differences;

  /** The caller and the ACLs of the current write; undefined if its permissions are not judged. */
  access: Access | undefined;

  constructor(replay: TreeReplay) {
    this.#history = replay.history;
    this.#timeline = replay.timeline;
    this.#findings = replay.findings;
    this.#callers = replay.callers;
    this.#differences = replay.differences;
  }

  checkReply(i: number, outcome: Outcome): void {
    const { operations } = this.#history;
    if (this.#callers.isBeyondModel(i)) {
      this.#findings.leaveOut("refusal");
      return;
    }
    if (operations.op[i] === Op.multi) {
      this.checkMulti(i, outcome.results ?? []);
      return;
    }

    if (operations.outcome[i] === Ended.fail) {
      if (outcome.err !== operations.err[i]) {
        // If there is a txn, it has been found right already.
        const success = this.#timeline.txn === null ? "success" : "success, as the logs show";
        this.reportWrongWrite(i, outcome.err ?? success, operations.err[i]!);
      }
      return;
    }
    if (outcome.err !== null) {
      this.reportWrongWrite(i, outcome.err, "success");
      return;
    }

    if (operations.op[i] === Op.create && operations.created[i] !== outcome.path) {
      this.reportWrongWrite(i, outcome.path ?? "", operations.created[i] ?? "no path", "C10");
      return;
    }

    const difference = statDifference(this.#history, this.#timeline, i, outcome.stat ?? null);
    if (difference !== null)
      this.reportWrongWrite(i, difference.expected, difference.actual, "C10");
  }

  /**
   * Whatever the state before a write was, the Stat in its answer must contain the write's zxid.
   */
  checkOwnZxid(i: number, zxid: number): void {
    const { operations } = this.#history;
    const at = operations.stat[i]! * STAT_WIDTH;
    const isValue = operations.op[i] === Op.setData || operations.op[i] === Op.create;
    if (at < 0 || !isValue || operations.outcome[i] !== Ended.ok) return;

    const hasWrongCzxid =
      operations.op[i] === Op.create && operations.stats[at + StatOffset.czxid] !== zxid;
    const name = hasWrongCzxid ? "czxid" : "mzxid";
    const found = operations.stats[at + StatOffset[name]]!;
    if (found === zxid) return;

    this.reportWrongWrite(
      i,
      `${name} ${formatField(name, zxid)}`,
      `${name} ${formatField(name, found)}`,
      "C10",
    );
  }

  checkMulti(i: number, outcomes: readonly Outcome[]): void {
    const { operations } = this.#history;
    const results = operations.extra[i]!.results ?? [];
    const codes = outcomes.map(({ err }): string => err ?? "OK");
    const shouldFail = outcomes.some(({ err }) => err !== null);

    if (operations.outcome[i] === Ended.fail) {
      const reported = results.map((result) => (typeof result === "string" ? result : "OK"));
      const isCulprit = operations.err[i] === codes.find((code) => code !== "OK");
      const same = isCulprit && (reported.length === 0 || reported.join() === codes.join());
      const actual = isCulprit && reported.length > 0 ? reported.join(", ") : operations.err[i]!;
      if (!shouldFail || !same) this.reportWrongWrite(i, codes.join(", "), actual, "C3");
      return;
    }
    if (shouldFail) {
      this.reportWrongWrite(i, codes.join(", "), "success", "C3");
      return;
    }

    // A history need not record the results at all.
    if (operations.op[i] === Op.multi && results.length > 0 && results.length !== outcomes.length) {
      const describe = (count: number) => `a response with ${counted(count, "part")}`;
      this.reportWrongWrite(i, describe(outcomes.length), describe(results.length), "C3");
      return;
    }

    for (const [at, outcome] of outcomes.entries()) {
      const result = results[at];
      if (result === undefined || typeof result === "string") continue;
      if (result.path !== undefined && result.path !== outcome.path) {
        this.reportWrongWrite(i, outcome.path ?? "", result.path, "C3");
        return;
      }

      // Without logs, the rest of a Stat may depend on unanswered writes to the children.
      const fields = this.#timeline.txn === null ? (["version"] as const) : NUMBERS_OF_STAT;
      const field = fields.find(
        (name) =>
          outcome.stat && (result.stat?.[name] ?? outcome.stat[name]) !== outcome.stat[name],
      );
      if (field === undefined) continue;

      const { keeperOps, ops = keeperOps! } = operations.extra[i]!;
      const describe = (value: number) =>
        `${field} ${formatField(field, value)} of ${ops[at]!.args.path}`;
      const expected = describe(outcome.stat![field]);
      this.reportWrongWrite(i, expected, describe(result.stat![field]!), "C3");
      return;
    }
  }

  /** `hint` is the id of the violated property: C1 result, C3 multi, C10 version or name. */
  reportWrongWrite(
    i: number,
    expected: string,
    actual: string,
    hint: "C1" | "C3" | "C10" = "C1",
  ): void {
    if (this.#differences.recordWrongOp(i)) this.#blameWrite(i, expected, actual, hint);
  }

  #blameWrite(i: number, expected: string, actual: string, hint: WriteFault): void {
    const history = this.#history;
    const timeline = this.#timeline;
    if (this.access === undefined || !(isErrorOfAcl(expected) || isErrorOfAcl(actual))) {
      this.#findings.add(blameWrite(history, timeline, i, expected, actual, hint));
      return;
    }

    const path = subjectOfWrite(history, i, expected);
    this.#findings.add(
      blameAccess(history, timeline, i, this.access, {
        anomaly: isErrorOfAcl(expected) ? "write without permission" : "write wrongly rejected",
        contradiction: `${outcomeInWords(actual)}. But it should have ${outcomeInWords(expected)}`,
        paths: [path, parentOf(path)],
        expected,
        actual,
      }),
    );
  }

  /**
   * Checks that the logged txn is the result of the request at its position in the order. Returns
   * false if it is not.
   */
  checkTxn(i: number, txn: Txn, outcome: Outcome): boolean {
    const { operations } = this.#history;
    const isLoggedAsError = txn.body.type === OpCode.error || isFailedMulti(txn);
    if (this.#callers.isBeyondModel(i))
      return isLoggedAsError || operations.outcome[i] !== Ended.fail;

    const shouldFail = hasFailed(outcome);
    let difference: [expected: string, actual: string] | null = null;
    if (shouldFail !== isLoggedAsError) {
      difference = [
        describeOutcome(outcome),
        isLoggedAsError ? operations.err[i] || "an error" : "success",
      ];
    } else if (!isLoggedAsError) {
      difference = this.#txnDifference(i, txn, outcome);
    } else if (
      txn.body.type === OpCode.error &&
      outcome.err !== null &&
      txn.body.err !== ErrorCode[outcome.err]
    ) {
      difference = [outcome.err, errorName(txn.body.err)];
    }

    if (difference === null) return true;
    if (!this.#differences.recordWrongOp(i)) return false;

    const [expected, actual] = difference;
    let hint: WriteFault = "Z1";
    if (operations.op[i] === Op.multi || operations.op[i] === Op.keeperMulti) {
      hint = "C3";
    } else if (shouldFail !== isLoggedAsError) {
      hint = "C1";
    } else if (expected.startsWith("version ") || expected.startsWith("/")) {
      hint = "C10";
    }

    // The client may have been told something else, or nothing.
    const logged = hint === "Z1" ? actual : `${actual}, as the logs show`;
    this.#blameWrite(i, expected, logged, hint);
    return false;
  }

  /** Compares a successful txn with its request. Returns the expected and the logged value. */
  #txnDifference(i: number, { body }: Txn, outcome: Outcome): [string, string] | null {
    const { operations } = this.#history;
    if (body.type === OpCode.multi && operations.op[i] === Op.multi) {
      const asked = effectsOf(operations, i).length;
      const logged = body.txns.filter(({ type }) => type !== OpCode.check).length;
      if (logged !== asked) return [counted(asked, "change"), counted(logged, "change")];
    }

    if (body.type === OpCode.setData) {
      if (body.version !== outcome.stat?.version) {
        return [`version ${outcome.stat?.version}`, `version ${body.version}`];
      }
      if (recordedValue(body.data) !== operations.data[i]) {
        return [quote(operations.data[i]!), quote(recordedValue(body.data))];
      }
    }

    if (body.type === OpCode.create || body.type === OpCode.create2) {
      if (body.path !== outcome.path) return [outcome.path ?? "", body.path];
      if (recordedValue(body.data) !== operations.data[i]) {
        return [quote(operations.data[i]!), quote(recordedValue(body.data))];
      }
    }
    return null;
  }
}

export function hasFailed({ err, results }: Outcome): boolean {
  return err !== null || (results ?? []).some((result) => result.err !== null);
}

export function describeOutcome(outcome: Outcome = NO_EFFECT): string {
  if (outcome.results !== undefined) {
    return outcome.results.map(({ err }) => err ?? "OK").join(", ");
  }
  return outcome.err ?? outcome.path ?? "success";
}
