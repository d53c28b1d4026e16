/** The report of a run as a self-contained HTML file, for valid runs and for violations. */
import { Section, Table } from "../../src/web/report/document.tsx";
import type { Judgement } from "../checker/check-run.ts";
import { describeAnswer, describeOp, describeRequest } from "../checker/describe.ts";
import { bandsOf } from "../checker/fault-free-periods.ts";
import { OPS, Outcome } from "../history/operations.ts";
import { Charts } from "./charts.tsx";
import { type Explanation, hex } from "./explain.ts";
import { lanesOf } from "./lanes.ts";
import { clock, moment, whole } from "./numbers.ts";
import { documentOf, Head, Lanes, Order, type OrderRow, Smallest, Story } from "./page-parts.tsx";
import { drawingOf } from "./run-diagram.ts";

const MAX_OTHERS = 40;

/** `alone`: command that judges the smallest history separately. */
export function pageOf(judgement: Judgement, explanation: Explanation | null, alone: string | null): Promise<string> {
  return documentOf(`${judgement.verdict}: ${judgement.manifest.name}`, [
    head(judgement, explanation),
    explanation !== null && violationParts(judgement, explanation, alone),
    <Charts history={judgement.history} />,
    <Section title="Recovery after each fault">{recoveries(judgement)}</Section>,
    <Section title="Operations by outcome">{outcomes(judgement)}</Section>,
    lanes(judgement, explanation),
    remarks(judgement, explanation),
  ]);
}

function head({ manifest, verdict, figures, doubts, history, logs }: Judgement, explanation: Explanation | null) {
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
  return (
    <Head verdict={verdict} title={title} lead={lead} tiles={tiles}>
      <p>{about}</p>
      {manifest.command !== "" && (
        <p>
          Repeat the schedule: <code>{manifest.command}</code>
        </p>
      )}
    </Head>
  );
}

function violationParts(judgement: Judgement, explanation: Explanation, alone: string | null) {
  const { violation, minimal, story, why } = explanation;
  const what = <Story story={story} expected={violation.expected} actual={violation.actual} />;
  // No client operation is involved: traces, logs, or a server that ended by itself.
  if (minimal.ops.length === 0) return [what];
  const total = judgement.history.operations.count;
  const how = minimal.shown
    ? `Of ${whole(total)} operations these ${minimal.ops.length} suffice: judged alone they are refused for the same reason.`
    : `Of ${whole(total)} operations these ${minimal.ops.length} are concerned. What is wrong with them is seen only beside the servers' logs, or all that came before.`;
  const names = ["client", "asked", "answer", "zxid", "server", "asked at", "answered at", "lines of history.jsonl"];
  return [
    what,
    <Smallest how={how} drawing={drawingOf(judgement, explanation)} alone={alone} />,
    <Order why={why} head={names} rows={orderRows(judgement, explanation)} />,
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

/** The time without writes during each fault, and the time to regain the throughput after it. */
function recoveries({ history, figures }: Judgement) {
  const known = new Map(figures.recoveriesMs.map(({ fault, ms }) => [fault, ms]));
  const rows = bandsOf(history).map(({ fault, nemesis, from, to }, at) => {
    const stalledMs = figures.withoutWritesMs[at]?.ms ?? null;
    const ms = known.get(`${fault} (${nemesis})`);
    const took =
      ms === undefined ? (
        "not seen before the next fault"
      ) : ms === null ? (
        <b class="bad">never</b>
      ) : (
        `${(ms / 1000).toFixed(1)} s`
      );
    const lasted = to === Number.POSITIVE_INFINITY ? "not repaired" : to === from ? "at once" : clock(to - from);
    return { cells: [fault, clock(from), lasted, stalledMs === null ? "–" : `${whole(stalledMs)} ms`, took] };
  });
  if (rows.length === 0) return <p>There was no fault.</p>;
  return (
    <Table
      head={["fault", "at", "lasted", "without writes", "throughput regained after"]}
      rows={rows}
      numbersFrom={3}
    />
  );
}

function outcomes({ history: { operations } }: Judgement) {
  const counts = OPS.map(() => [0, 0, 0]);
  for (let i = 0; i < operations.count; i++) counts[operations.op[i]!]![operations.outcome[i]!]!++;
  const rows = OPS.flatMap((name, op) => {
    const [info, ok, fail] = counts[op] as [number, number, number];
    return info + ok + fail === 0 ? [] : { cells: [name, ...[ok, fail, info].map(whole)] };
  });
  return <Table head={["operation", "answered", "refused", "unknown"]} rows={rows} numbersFrom={1} />;
}

function lanes(judgement: Judgement, explanation: Explanation | null) {
  const few = explanation?.minimal.ops ?? [];
  const { invoked } = judgement.history.operations;
  const culprit = explanation?.seen.ops[0] ?? few.at(-1);
  const data = lanesOf(judgement, few, culprit === undefined ? null : invoked[culprit]!);
  const servers = judgement.manifest.servers.map((id) => [`server ${id}`, `var(--server${id % 6})`] as const);
  return (
    <Lanes
      data={data}
      title="Every client's operations, to scale"
      about="The line under a client's operations is the server it is connected to; dots are watch events, with a line from their cause."
      legend={[["fault", "var(--band)"], ...servers]}
      home={few.length > 0 ? "the violation" : "the first fault"}
    />
  );
}

function remarks({ violations, doubts, remarks: said, history }: Judgement, explanation: Explanation | null) {
  const others = violations.filter((violation) => violation !== explanation?.violation);
  const items = [
    ...doubts.map(({ reason, summary }) => [<b>Doubt, {reason}: </b>, summary]),
    ...said,
    ...others.slice(0, MAX_OTHERS).map(({ property, anomaly, summary, ops }) => (
      <details>
        <summary>{`${property}: ${anomaly}`}</summary>
        {summary}
        <ul>
          {ops.slice(0, 4).map((i) => (
            <li>{describeOp(history.operations, i)}</li>
          ))}
        </ul>
      </details>
    )),
    ...(others.length > MAX_OTHERS ? [`… and ${others.length - MAX_OTHERS} more (report.json)`] : []),
  ];
  if (items.length === 0) return null;
  return (
    <Section title="What else was found">
      <ul>
        {items.map((item) => (
          <li>{item}</li>
        ))}
      </ul>
    </Section>
  );
}
