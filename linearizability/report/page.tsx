/**
 * The HTML page of a run's report, for valid runs and for violations. `pageOf` lists the sections
 * from top to bottom, and each of the other functions renders one.
 */

import { range, rollup, sum } from "d3-array";
import { Section, Table } from "../../src/web/report/document.tsx";
import type { Judgement } from "../checker/check-run.ts";
import { describeAnswer, describeOp, describeRequest } from "../checker/describe.ts";
import { faultPeriodsOf } from "../checker/fault-free-periods.ts";
import { MODEL, MODEL_IN_WORDS, titleOf } from "../checker/promises.ts";
import { guaranteesOf } from "../checker/results.ts";
import { OPS, Outcome } from "../history/operations.ts";
import { Charts } from "./charts.tsx";
import { type Explanation, hex } from "./explain.ts";
import { lanesOf } from "./lanes.ts";
import { formatCount, formatExactTime, formatTime } from "./numbers.ts";
import { documentOf, Head, Lanes, Order, type OrderRow, Smallest, Story } from "./page-parts.tsx";
import { drawingOf } from "./run-diagram.ts";

/** The maximum number of violations that are listed besides the explained ones. */
const MAX_OTHERS = 40;

/**
 * Renders the page. `alone` has, for each explanation, the command that judges its smallest history
 * by itself.
 */
export function pageOf(
  judgement: Judgement,
  explanations: readonly Explanation[],
  alone: readonly (string | null)[],
): Promise<string> {
  const [explanation = null] = explanations;
  return documentOf(`${judgement.verdict}: ${judgement.manifest.name}`, [
    head(judgement, explanation),
    guarantees(judgement),
    explanations.map((explained, at) => violationParts(judgement, explained, alone[at]!)),
    <Charts history={judgement.history} />,
    <Section title="Recovery after each fault">{recoveries(judgement)}</Section>,
    <Section
      title="Operations by outcome"
      note={
        "Most failures are correct answers: the workloads collide on purpose. " +
        "An operation with an unknown result may have taken effect."
      }
    >
      {outcomes(judgement)}
    </Section>,
    lanes(judgement, explanations),
    remarks(judgement, explanation),
  ]);
}

function head(
  { manifest, verdict, figures, doubts, history, logs }: Judgement,
  explanation: Explanation | null,
) {
  const titles = {
    valid: `Valid under ${MODEL}`,
    violation: "Violation",
    unknown: `No verdict: ${doubts[0]?.reason}`,
  };

  // If the record is incomplete, that is the result, and violations are listed below it.
  const violation = verdict === "violation" ? explanation?.violation : undefined;
  const title = violation === undefined ? titles[verdict] : `Violation of ${titleOf(violation)}`;
  const lead =
    violation?.summary ??
    (verdict === "unknown"
      ? (doubts[0]?.summary ?? "")
      : "There is an order of the operations that explains every answer.");

  const tiles: [string, string][] = [
    [formatCount(figures.operations), "operations"],
    [
      [figures.ok, figures.failed, figures.unknown].map(formatCount).join(" · "),
      "ok · failed · unknown",
    ],
    [formatTime(history.endedAt), "long"],
    [formatCount(figures.faults), "faults"],
    [formatCount(figures.leaderChanges), "leader changes"],
    [`${(figures.determinateShare * 100).toFixed(1)} %`, "with a known result, outside faults"],
    [formatCount(figures.offeredPerSecond), "requests per second under load"],
  ];

  const box =
    logs === null
      ? "without the servers' logs"
      : `with the logs of ${new Set(logs.map(({ server }) => server)).size} servers`;
  const about =
    `Run ${manifest.name}: ${manifest.system}, ${manifest.servers.length} servers, ` +
    `seed ${manifest.seed}. Workloads: ${manifest.workloads.join(", ") || "unknown"}. ` +
    `Faults: ${manifest.nemeses.join(", ") || "none"}. Judged ${box}.`;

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

function guarantees(judgement: Judgement) {
  return (
    <Section
      title="What was checked"
      note={`The consistency model is ${MODEL}: ${MODEL_IN_WORDS}.`}
    >
      <Table
        head={["guarantee", "meaning", "checked on", "result"]}
        rows={guaranteesOf(judgement).flatMap(({ heading, checked }) => [
          { cells: ["", heading, "", ""], class: "heading" },
          ...checked.map(({ name, statement, evidence, result, isBroken }) => ({
            cells: [name, statement, evidence, result],
            class: isBroken ? "guarantee broken" : "guarantee",
          })),
        ])}
      />
    </Section>
  );
}

function violationParts(judgement: Judgement, explanation: Explanation, alone: string | null) {
  const { violation, minimal, story, why } = explanation;
  const what = (
    <Story
      title={`What happened: ${violation.anomaly}`}
      story={story}
      expected={violation.expected}
      actual={violation.actual}
    />
  );

  // No client operation is involved: traces, logs, or a server that ended by itself.
  if (minimal.ops.length === 0) return [what];

  const total = judgement.history.operations.count;
  const how = minimal.proof
    ? `Of ${formatCount(total)} operations ${minimal.proof.ops.length} suffice, of which ` +
      `${minimal.ops.length} are drawn. The marked answer is wrong whatever the others did.`
    : `Of ${formatCount(total)} operations these ${minimal.ops.length} are concerned. ` +
      "What is wrong with them is seen only beside the servers' logs, or all that came before.";
  const names = [
    "client",
    "asked",
    "answer",
    "zxid",
    "server",
    "asked at",
    "answered at",
    "lines of history.jsonl",
  ];

  return [
    what,
    <Smallest how={how} drawing={drawingOf(judgement, explanation)} alone={alone} />,
    <Order why={why} head={names} rows={orderRows(judgement, explanation)} />,
  ];
}

function orderRows({ history: { operations } }: Judgement, { order }: Explanation): OrderRow[] {
  return order.map(({ op, zxid, fits }) => {
    const lines = [operations.invokeLine[op]!, operations.completeLine[op]!].filter(
      (line) => line >= 0,
    );
    const cells = [
      `p${operations.proc[op]}`,
      describeRequest(operations, op),
      describeAnswer(operations, op),
      hex(zxid),
      operations.server[op] === 0 ? "–" : String(operations.server[op]),
      formatExactTime(operations.invoked[op]!),
      operations.outcome[op] === Outcome.info
        ? "never"
        : formatExactTime(operations.completed[op]!),
      lines.map((line) => line + 1).join(", "),
    ];
    return { fits, cells };
  });
}

/** The time without writes during each fault, and the time to regain the throughput after it. */
function recoveries({ history, figures }: Judgement) {
  const known = new Map(figures.recoveriesMs.map(({ fault, ms }) => [fault, ms]));
  const rows = faultPeriodsOf(history).map(({ fault, nemesis, detail, from, to }, at) => {
    const stalledMs = figures.withoutWritesMs[at]?.ms ?? null;
    return {
      cells: [
        `${fault}: ${detail}`,
        formatTime(from),
        faultDuration(from, to),
        stalledMs === null ? "–" : `${formatCount(stalledMs)} ms`,
        recoveryTime(known.get(`${fault} (${nemesis})`)),
      ],
    };
  });
  if (rows.length === 0) return <p>There was no fault.</p>;

  return (
    <Table
      head={[
        "fault",
        "at",
        "lasted",
        "longest time without a write",
        "time from its end to 80 % throughput",
      ]}
      rows={rows}
      numbersFrom={3}
    />
  );
}

function faultDuration(fromUs: number, toUs: number): string {
  if (toUs === Number.POSITIVE_INFINITY) return "not repaired";
  return toUs === fromUs ? "at once" : formatTime(toUs - fromUs);
}

function recoveryTime(ms: number | null | undefined) {
  if (ms === undefined) return "too little time to tell";
  if (ms === null) return <b class="bad">not before the next fault or the end</b>;
  return `${(ms / 1000).toFixed(1)} s`;
}

/** For each kind of operation: how often it succeeded, failed or remained unknown, and why. */
function outcomes({ history: { operations } }: Judgement) {
  const { count, op, outcome, err } = operations;
  const reasonOf = (i: number) => {
    const wasNeverSent = outcome[i] === Outcome.fail && !operations.isAnswered(i);
    return `${err[i] || "no answer"}${wasNeverSent ? " (never sent)" : ""}`;
  };
  const counts = rollup(
    range(count),
    ({ length }) => length,
    (i) => op[i],
    (i) => outcome[i],
    reasonOf,
  );

  const rows = OPS.flatMap((name, code) => {
    const byOutcome = counts.get(code);
    if (byOutcome === undefined) return [];

    const timesByReason = (ended: number) => [...(byOutcome.get(ended) ?? [])];
    const reasons = (ended: number) =>
      timesByReason(ended)
        .map(([reason, times]) => `${formatCount(times)} ${reason}`)
        .join(", ");
    const total = (ended: number) => formatCount(sum(timesByReason(ended), ([, times]) => times));

    const { ok, fail, info } = Outcome;
    return { cells: [name, reasons(fail), reasons(info), total(ok), total(fail), total(info)] };
  });

  return (
    <Table
      head={["operation", "why it failed", "why its result is unknown", "ok", "failed", "unknown"]}
      rows={rows}
      numbersFrom={3}
    />
  );
}

function lanes(judgement: Judgement, explanations: readonly Explanation[]) {
  const data = lanesOf(judgement, explanations);
  const servers = judgement.manifest.servers.map(
    (id) => [`server ${id}`, `var(--server${id % 6})`] as const,
  );

  let home = "the start";
  if (explanations[0]?.minimal.ops.length) {
    home = "the violation";
  } else if (data.bands.length > 0) {
    home = "the first fault";
  }

  return (
    <Lanes
      data={data}
      title="Every client's operations, to scale"
      about={
        "The line under a client's operations is the server it is connected to; " +
        "dots are watch events, with a line from their cause."
      }
      legend={[["fault", "var(--band)"], ...servers]}
      home={home}
    />
  );
}

/** Lists doubts, remarks on the evidence, and the violations other than the first. */
function remarks(
  { violations, doubts, remarks: evidenceRemarks, history }: Judgement,
  explanation: Explanation | null,
) {
  const others = violations.filter((violation) => violation !== explanation?.violation);
  const items = [
    ...doubts.map(({ reason, summary }) => [<b>Doubt, {reason}: </b>, summary]),
    ...evidenceRemarks,
    ...others.slice(0, MAX_OTHERS).map((other) => (
      <details>
        <summary>{titleOf(other)}</summary>
        {other.summary}
        <ul>
          {other.ops.slice(0, 4).map((i) => (
            <li>{describeOp(history.operations, i)}</li>
          ))}
        </ul>
      </details>
    )),
    ...(others.length > MAX_OTHERS
      ? [`… and ${others.length - MAX_OTHERS} more (report.json)`]
      : []),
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
