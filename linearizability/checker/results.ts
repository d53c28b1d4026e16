/**
 * Builds the table of guarantees that the terminal and the report show: for each guarantee, whether
 * it held in a run, and on how many operations that result rests.
 */

import { isRead, isWrite, Op, Outcome } from "../history/operations.ts";
import type { Judgement } from "./check-run.ts";
import { DOCUMENTED, type Guarantee, guaranteeOf, STRONGER, type Unit } from "./promises.ts";

/** One row of the table. */
interface Checked extends Pick<Guarantee, "name" | "statement"> {
  /** How much was checked: "1,234 writes". */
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

  // The witness lists only the first violations of each anomaly, but counts all.
  const countOf = (anomaly: string): number =>
    witness?.counts.get(anomaly) ??
    violations.filter((violation) => violation.anomaly === anomaly).length;

  const checked = (guarantee: Guarantee): Checked => {
    const { name, statement, unit, needs } = guarantee;
    const anomalies = new Set(
      violations
        .filter(({ property }) => guaranteeOf(property) === guarantee)
        .map(({ anomaly }) => anomaly),
    );
    const found = [...anomalies].map((anomaly) => `${countOf(anomaly)} × ${anomaly}`);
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
    if (counts[unit] === 0) return { ...row, result: "not exercised" };
    return { ...row, result: verdict === "valid" ? "holds" : "nothing found" };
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
