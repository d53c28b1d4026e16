/**
 * Converts the few operations that show a violation in a run to the input of the diagram in its
 * report (small-diagram.tsx): one lane per client, one bar per operation, and the watch events.
 */

import type { Judgement } from "../checker/check-run.ts";
import { describeAnswer, describeOp, describeRequest } from "../checker/findings/describe.ts";
import { culpritOf } from "../checker/findings/violation.ts";
import { Outcome } from "../history/operations.ts";
import { isMadeUp } from "../history/optional-fields.ts";
import { describeNote, type Explanation, hex, isWrongNote, verdictOf } from "./explain.ts";
import { formatMoment } from "./numbers.ts";
import type { Drawing, DrawnEvent, DrawnOperation } from "./small-diagram.tsx";

const OUTCOME_NAMES = {
  [Outcome.ok]: "ok",
  [Outcome.fail]: "fail",
  [Outcome.info]: "info",
} as const;

/** Builds the drawing. Its moments are line numbers of the history, labelled with their times. */
export function drawingOf({ history }: Judgement, explanation: Explanation): Drawing {
  const { operations } = history;
  const { minimal, violation, order, notes } = explanation;
  const { ops } = minimal;
  const shown = [...ops.map((i) => operations.proc[i]!), ...notes.map(({ proc }) => proc)];
  const procs = [...new Set(shown)].sort((a, b) => a - b);

  const moments = new Map<number, string>();
  const addMoment = (us: number, line: number) =>
    moments.set(line, formatMoment(history, us, line));
  for (const i of ops) {
    addMoment(operations.invoked[i]!, operations.invokeLine[i]!);
    if (operations.outcome[i] !== Outcome.info) {
      addMoment(operations.completed[i]!, operations.completeLine[i]!);
    }
  }

  const lanes = procs.map((proc) => {
    const sessions = new Set(
      ops.filter((i) => operations.proc[i] === proc).map((i) => operations.session[i]!),
    );
    const [first = 0] = sessions;
    const id = operations.sessions.ids[first]!;
    const session = first === 0 || isMadeUp(id) ? "" : `session ${operations.sessions.text(id)}`;
    return {
      name: `client ${proc}`,
      subtitle: sessions.size <= 1 ? session : `${sessions.size} sessions`,
    };
  });

  const placeOf = (op: number): DrawnOperation["place"] => {
    const at = order.findIndex((placed) => placed.op === op);
    if (at < 0) return undefined;
    return order[at]!.fits ? at + 1 : null;
  };
  const bars = ops.map((op): DrawnOperation => {
    const answered = operations.outcome[op] !== Outcome.info;
    const zxid = answered && operations.zxid[op]! > 0 ? `zxid ${hex(operations.zxid[op]!)}` : "";
    const server = operations.server[op] === 0 ? "" : `server ${operations.server[op]}`;

    return {
      lane: procs.indexOf(operations.proc[op]!),
      from: operations.invokeLine[op]!,
      to: answered ? operations.completeLine[op]! : null,
      outcome: OUTCOME_NAMES[operations.outcome[op] as 0],
      isCulprit: op === culpritOf(violation),
      place: placeOf(op),
      labels: [
        describeRequest(operations, op),
        answered ? describeAnswer(operations, op) : "→ no response",
        [zxid, server].filter((part) => part !== "").join(" · "),
      ],
      remark: op === culpritOf(violation) ? verdictOf(operations, violation) : undefined,
      tip: describeOp(operations, op),
    };
  });

  const events = notes.map((note): DrawnEvent => {
    const { proc, t, line } = note;
    addMoment(t, line);

    const isCause = (op: number) =>
      note.kind === "event" &&
      note.zxid > 0 &&
      operations.zxid[op] === note.zxid &&
      operations.proc[op] !== proc;
    return {
      lane: procs.indexOf(proc),
      at: line,
      name: describeNote(note),
      isCulprit: isWrongNote(note, violation),
      cause: ops.findIndex(isCause),
    };
  });

  return { lanes, bars, events, moments };
}
