/** What a judgement says of each guarantee, and on how many operations. */
import { isRead, isWrite, Op, Outcome } from "../history/operations.ts";
import type { Judgement } from "./check-run.ts";
import { DOCUMENTED, type Guarantee, guaranteeOf, STRONGER, type Unit } from "./promises.ts";

interface Checked extends Pick<Guarantee, "name" | "statement"> {
  /** "1,234 writes". */
  readonly evidence: string;
  readonly result: string;
  readonly isBroken: boolean;
}

/** The result for each guarantee, under two headings. */
export function guaranteesOf(
  judgement: Judgement,
): { readonly heading: string; readonly checked: Checked[] }[] {
  const { violations, witness, logs, traces, verdict, manifest } = judgement;
  const counts = countsOf(judgement);
  const has = {
    zxids: witness !== null,
    logs: witness !== null && logs !== null,
    traces: traces !== null && traces.result !== "not judged",
  };
  const checked = (guarantee: Guarantee): Checked => {
    const { name, statement, unit, needs } = guarantee;
    const anomalies = new Set(
      violations
        .filter(({ property }) => guaranteeOf(property) === guarantee)
        .map(({ anomaly }) => anomaly),
    );
    const found = [...anomalies].map(
      (it) =>
        `${witness?.counts.get(it) ?? violations.filter(({ anomaly }) => anomaly === it).length} × ${it}`,
    );
    const row = {
      name,
      statement,
      evidence: `${counts[unit].toLocaleString("en")} ${unit}`,
      isBroken: found.length > 0,
    };
    if (row.isBroken) return { ...row, result: `BROKEN: ${found.join(", ")}` };
    if (needs !== undefined && !has[needs]) {
      return { ...row, evidence: "", result: `not checked: no ${needs}` };
    }
    return {
      ...row,
      result:
        counts[unit] === 0 ? "not exercised" : verdict === "valid" ? "holds" : "nothing found",
    };
  };
  const aside = manifest.promises === "zookeeper" ? " (not part of this verdict)" : "";
  return [
    { heading: "What ZooKeeper documents", checked: DOCUMENTED.map(checked) },
    { heading: `What only Zoetrope promises${aside}`, checked: STRONGER.map(checked) },
  ];
}

function countsOf({ history, witness, manifest }: Judgement): Record<Unit, number> {
  const { operations, events, digests } = history;
  const answered = operations.op
    .subarray(0, operations.count)
    .filter((_, i) => operations.isAnswered(i));
  const sessions = operations.session
    .subarray(0, operations.count)
    .filter((_, i) => operations.outcome[i] === Outcome.ok);
  return {
    operations: answered.length,
    writes: answered.filter(isWrite).length,
    reads: answered.filter(isRead).length,
    multis: answered.filter((op) => op === Op.multi).length,
    syncs: answered.filter((op) => op === Op.sync).length,
    "watch events": events.length,
    sessions: new Set(sessions).size,
    txns: witness?.log?.count ?? 0,
    digests: digests.length,
    servers: manifest.servers.length,
  };
}
