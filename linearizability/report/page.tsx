/** The report of a run as a self-contained HTML file, for valid runs and for violations. */
import type { Judgement } from "../checker/check-run.ts";
import { describeAnswer, describeOp, describeRequest } from "../checker/describe.ts";
import { OPS, Outcome } from "../history/operations.ts";
import { chartsOf, recoveryTable } from "./charts.tsx";
import { type Explanation, hex } from "./explain.ts";
import { lanesOf } from "./lanes.ts";
import { clock, escaped, moment, whole } from "./numbers.ts";
import { documentOf, headOf, lanesPart, type OrderRow, orderPart, smallestPart, storyPart } from "./page-parts.tsx";
import { drawingOf } from "./run-diagram.ts";

const MAX_OTHERS = 40;

/** `alone`: command that judges the smallest history separately. */
export function pageOf(judgement: Judgement, explanation: Explanation | null, alone: string | null): string {
  const { manifest, verdict } = judgement;
  const charts = `<section><h2>The run over time</h2><p>Fault bands last from injection to repair; a thin one is a fault without a duration, such as a kill.</p>
${chartsOf(judgement.history)}</section>
<section class="columns"><div><h2>Recovery after each fault</h2>${recoveryTable(judgement.history, judgement.figures.recoveriesMs)}</div>
<div><h2>Operations by outcome</h2>${outcomes(judgement)}</div></section>`;
  return documentOf(`${verdict}: ${manifest.name}`, [
    head(judgement, explanation),
    ...(explanation === null ? [] : violationParts(judgement, explanation, alone)),
    charts,
    lanes(judgement, explanation),
    remarks(judgement, explanation),
  ]);
}

function head(
  { manifest, verdict, figures, doubts, history, logs }: Judgement,
  explanation: Explanation | null,
): string {
  const titles = {
    valid: "Valid: everything that clients saw is as promised",
    violation: "Violation",
    unknown: `No verdict: ${doubts[0]?.reason}`,
  };
  // If the record is incomplete, that is the result, and violations are listed below it.
  const violation = verdict === "unknown" ? undefined : explanation?.violation;
  const title = violation === undefined ? titles[verdict] : `Violation of ${violation.property}: ${violation.anomaly}`;
  const lead =
    violation?.summary ??
    (verdict === "unknown" ? (doubts[0]?.summary ?? "") : "Both checkers found an order that explains every answer.");
  const more = manifest.command === "" ? "" : `<p>Repeat the schedule: <code>${escaped(manifest.command)}</code></p>`;
  const tiles: [string, string][] = [
    [whole(figures.operations), "operations"],
    [`${whole(figures.ok)} · ${whole(figures.failed)} · ${whole(figures.unknown)}`, "answered · refused · unknown"],
    [clock(history.endedAt), "long"],
    [whole(figures.faults), "faults"],
    [whole(figures.leaderChanges), "leader changes"],
    [`${(figures.determinateShare * 100).toFixed(1)} %`, "determinate outside faults"],
    [whole(figures.offeredPerSecond), "offered per second"],
  ];
  const box =
    logs === null
      ? "without the servers' logs"
      : `with the logs of ${new Set(logs.map(({ server }) => server)).size} servers`;
  const about = `Run ${manifest.name}: ${manifest.system}, ${manifest.servers.length} servers, seed ${manifest.seed}. Workloads: ${manifest.workloads.join(", ") || "unknown"}. Faults: ${manifest.nemeses.join(", ") || "none"}. Judged ${box}.`;
  return headOf({ verdict, title, lead, about, more, tiles });
}

function violationParts(judgement: Judgement, explanation: Explanation, alone: string | null): string[] {
  const { violation, minimal, story, why } = explanation;
  const what = storyPart(story, violation.expected, violation.actual);
  // No client operation is involved: traces, logs, or a server that ended by itself.
  if (minimal.ops.length === 0) return [what];
  const total = judgement.history.operations.count;
  const how = minimal.shown
    ? `Of ${whole(total)} operations these ${minimal.ops.length} suffice: judged alone they are refused for the same reason.`
    : `Of ${whole(total)} operations these ${minimal.ops.length} are concerned. What is wrong with them is seen only beside the servers' logs, or all that came before.`;
  const names = ["client", "asked", "answer", "zxid", "server", "asked at", "answered at", "lines of history.jsonl"];
  return [
    what,
    smallestPart(how, drawingOf(judgement, explanation), alone),
    orderPart(why, names, orderRows(judgement, explanation)),
  ];
}

function orderRows({ history: { operations } }: Judgement, { order }: Explanation): OrderRow[] {
  return order.map(({ op, zxid, fits }) => {
    const lines = [operations.invokeLine[op]!, operations.completeLine[op]!].filter((line) => line >= 0);
    const cells = [
      `p${operations.proc[op]}`,
      describeRequest(operations, op),
      describeAnswer(operations, op),
      hex(zxid),
      operations.server[op] === 0 ? "–" : String(operations.server[op]),
      moment(operations.invoked[op]!),
      operations.outcome[op] === Outcome.info ? "never" : moment(operations.completed[op]!),
      lines.map((line) => line + 1).join(", "),
    ];
    return { fits, cells };
  });
}

function outcomes({ history: { operations } }: Judgement): string {
  const counts = OPS.map(() => [0, 0, 0]);
  for (let i = 0; i < operations.count; i++) counts[operations.op[i]!]![operations.outcome[i]!]!++;
  const rows = OPS.flatMap((name, op) => {
    const [info, ok, fail] = counts[op] as [number, number, number];
    if (info + ok + fail === 0) return [];
    return [
      `<tr><td>${name}</td>${[ok, fail, info].map((count) => `<td class="num">${whole(count)}</td>`).join("")}</tr>`,
    ];
  });
  return `<table><thead><tr><th>operation</th><th class="num">answered</th><th class="num">refused</th><th class="num">unknown</th></tr></thead><tbody>${rows.join("")}</tbody></table>`;
}

function lanes(judgement: Judgement, explanation: Explanation | null): string {
  const few = explanation?.minimal.ops ?? [];
  const { invoked } = judgement.history.operations;
  const culprit = explanation?.seen.ops[0] ?? few.at(-1);
  const data = lanesOf(judgement, few, culprit === undefined ? null : invoked[culprit]!);
  const servers = judgement.manifest.servers.map((id) => `<i class="s${id % 6}"></i>server ${id}`).join(" ");
  return lanesPart(data, {
    title: "Every client's operations, to scale",
    about: `The line under a client's operations is the server it is connected to; dots are watch events, with a line from their cause.`,
    legend: `<i class="band"></i>fault ${servers}`,
    home: few.length > 0 ? "the violation" : "the first fault",
  });
}

function remarks({ violations, doubts, remarks: said, history }: Judgement, explanation: Explanation | null): string {
  const others = violations.filter((violation) => violation !== explanation?.violation);
  const items = [
    ...doubts.map(({ reason, summary }) => `<li><b>Doubt, ${reason}:</b> ${escaped(summary)}</li>`),
    ...said.map((remark) => `<li>${escaped(remark)}</li>`),
    ...others.slice(0, MAX_OTHERS).map(({ property, anomaly, summary, ops }) => {
      const list = ops.slice(0, 4).map((i) => `<li>${escaped(describeOp(history.operations, i))}</li>`);
      return `<li><details><summary>${escaped(`${property}: ${anomaly}`)}</summary>${escaped(summary)}<ul>${list.join("")}</ul></details></li>`;
    }),
    ...(others.length > MAX_OTHERS ? [`<li>… and ${others.length - MAX_OTHERS} more (report.json)</li>`] : []),
  ];
  return items.length === 0 ? "" : `<section><h2>What else was found</h2><ul>${items.join("")}</ul></section>`;
}
