/**
 * The HTML page of a run's report, for valid runs and for violations. `pageOf` lists the sections
 * from top to bottom, and each of the other functions renders one.
 */

import { range, rollup, sum } from "d3-array";
import { Section, Table } from "../../harness/pages/document.tsx";
import type { Judgement } from "../checker/check-run.ts";
import { counted, describeAnswer, describeRequest } from "../checker/findings/describe.ts";
import {
  describeAlternatives,
  guaranteeOf,
  MODEL,
  MODEL_IN_WORDS,
  titleOf,
} from "../checker/findings/promises.ts";
import { resultOfProgram } from "../checker/run/experience.ts";
import { faultPeriodsOf } from "../checker/run/fault-free-periods.ts";
import { locateInCode } from "../checker/verdict/print.ts";
import { describeLeftOut, describeServers, guaranteesOf } from "../checker/verdict/results.ts";
import { OPS, Outcome } from "../history/operations.ts";
import { Charts } from "./charts.tsx";
import { type Explanation, effectOnClients, hex } from "./explain.ts";
import { ChartsLink, folded, unexplained } from "./folded-violations.tsx";
import { lanesOf } from "./lanes.ts";
import { formatCount, formatMoment, formatTime } from "./numbers.ts";
import {
  documentOf,
  FAULT_LEGEND,
  Head,
  Lanes,
  Narrative,
  Order,
  type OrderRow,
  Smallest,
  type Tile,
  Tiles,
} from "./page-parts.tsx";
import { ProgramHead, ProgramSection } from "./program-section.tsx";
import { ReachSection } from "./reach-section.tsx";
import type { ChartsOf } from "./replay-page.ts";
import type { Replayable } from "./replay-subjects.ts";
import { drawingOf } from "./run-diagram.ts";

/** Of a shorter history, neither throughput nor percentiles mean anything. */
const MIN_PLOTTED_OPERATIONS = 100;
const MIN_PLOTTED_SECONDS = 1;

/**
 * Renders the page. `alone` has, for each explanation, the command that judges its smallest history
 * by itself.
 */
export function pageOf(
  judgement: Judgement,
  explanations: readonly Explanation[],
  alone: readonly (string | null)[],
  chartsOf: ChartsOf = () => null,
  replayable: Replayable | null = null,
): Promise<string> {
  const { history, figures, verdict, manifest } = judgement;
  const [explanation = null, ...others] = explanations;
  const isLong =
    history.hasTimes &&
    figures.operations >= MIN_PLOTTED_OPERATIONS &&
    figures.seconds >= MIN_PLOTTED_SECONDS;

  return documentOf(`${verdict}: ${manifest.name}`, [
    head(judgement, explanation, chartsOf),
    explanation && picture(judgement, explanation, alone[0]!),
    replayable && <ReplaySection {...replayable} />,
    explanation && folded(judgement, explanation, chartsOf),
    judgement.experience && <ProgramSection experience={judgement.experience} />,
    guarantees(judgement),
    explanation && details(judgement, explanation),
    others.map((other, at) => [
      <Section title={`Another violation: ${titleOf(other.violation)}`}>
        {other.violation.summary}
        <ChartsLink href={chartsOf(other.violation)} />
        {replayable && (
          <p>
            Replay it step by step: <code>{replayable.commandOf(at + 1)}</code>
          </p>
        )}
      </Section>,
      picture(judgement, other, alone[at + 1]!),
      folded(judgement, other, chartsOf),
      details(judgement, other),
    ]),
    about(judgement),
    judgement.experience === null && <ReachSection reach={judgement.reach} />,
    isLong && <Charts history={history} />,
    recoveries(judgement),
    <Section
      title="Operations by outcome"
      note={
        "A failure such as NONODE or BADVERSION is an ordinary response, and is checked like any " +
        "other. An operation with an unknown result may have taken effect."
      }
    >
      {outcomes(judgement)}
    </Section>,
    history.hasTimes && lanes(judgement, explanations),
    remarks(judgement, explanations, chartsOf),
  ]);
}

function ReplaySection({ commandOf, transitions }: Replayable) {
  const rows = transitions.map(({ server, text, place, link }) => ({
    cells: [server, <a href={link}>{text}</a>, <code>{place}</code>],
  }));

  return (
    <Section title="Inside the servers">
      <p>
        Replay it step by step: <code>{commandOf(0)}</code>
      </p>
      {rows.length > 0 && [
        <p>
          The servers took these transitions in the wrong step, or in the steps that handled the
          marked request. A step can handle other requests too.
        </p>,
        <Table head={["server", "transition", "source"]} rows={rows} />,
      ]}
    </Section>
  );
}

function head(judgement: Judgement, explanation: Explanation | null, chartsOf: ChartsOf) {
  const { verdict, doubts, experience } = judgement;
  const program = experience && resultOfProgram(experience);
  const leadsWithProgram =
    (program?.result === "failed" && verdict !== "violation") ||
    (program?.result === "undecided" && verdict === "valid");
  if (leadsWithProgram) {
    return <ProgramHead experience={experience!} servers={describeServers(judgement)} />;
  }

  // If the record is incomplete, that is the result, and violations are listed below it.
  if (verdict === "unknown") {
    const { reason, summary } = doubts[0]!;
    return (
      <Head verdict={verdict} title={`No verdict: ${reason}`} lead={summary}>
        {explanation !== null && <p>The record already shows: {explanation.violation.summary}</p>}
        <ChartsLink href={explanation && chartsOf(explanation.violation)} />
      </Head>
    );
  }

  if (verdict === "violation") {
    const { violation } = explanation!;
    const remarks = [
      effectOnClients(judgement, violation),
      describeAlternatives(violation),
      explanation!.surroundings,
    ];
    return (
      <Head verdict={verdict} title={`Violation of ${titleOf(violation)}`} lead={violation.summary}>
        {violation.step && <pre>{locateInCode(violation).join("\n")}</pre>}
        <p>The guarantee: {guaranteeOf(violation.property).statement}</p>
        {remarks.map((remark) => remark !== null && <p>{remark}</p>)}
        {judgement.history.hasTimes && explanation!.minimal.ops.length > 0 && (
          <p>
            <a href="#lanes">See it among all operations, on the timeline</a>
          </p>
        )}
        <ChartsLink href={chartsOf(violation)} />
      </Head>
    );
  }

  const leftOut = describeLeftOut(judgement);
  const lead = "There is an order of the operations that explains every checked response.";
  return (
    <Head verdict={verdict} title={`Valid under ${MODEL}`} lead={lead}>
      {program && <p>{program.text}</p>}
      {leftOut !== null && <p>{leftOut}</p>}
    </Head>
  );
}

/** What was run, and its key figures. A history from another tool has only some of them. */
function about({ manifest, figures, history, logs }: Judgement) {
  const { name, system, servers, seed, workloads, nemeses, command } = manifest;
  const { ok, failed, unknown, faults, leaderChanges, determinateShare } = figures;

  const tiles: Tile[] = [
    [formatCount(figures.operations), "operations"],
    [[ok, failed, unknown].map(formatCount).join(" · "), "ok · failed · unknown"],
  ];
  if (history.hasTimes && figures.seconds >= MIN_PLOTTED_SECONDS)
    tiles.push([formatTime(history.endedAt), "duration"]);
  if (faults > 0) {
    const share = `${(determinateShare * 100).toFixed(1)} %`;
    tiles.push(
      [formatCount(faults), "faults"],
      [share, "of operations between faults have a known result"],
    );
  }
  if (history.servers.length > 0) tiles.push([formatCount(leaderChanges), "leader changes"]);
  if (history.phases.length > 0) {
    tiles.push([formatCount(figures.offeredPerSecond), "requests per second under load"]);
  }

  const withLogs = new Set(logs?.map(({ server }) => server)).size;
  const sentences = [
    command === "" ? `${name}.` : `${name}: ${system}, seed ${seed}.`,
    servers.length > 0 && `${counted(servers.length, "server")}.`,
    workloads.length > 0 && `Workloads: ${workloads.join(", ")}.`,
    nemeses.length > 0 && `Faults: ${nemeses.join(", ")}.`,
    logs === null
      ? "Checked against what the clients saw, without the servers' logs."
      : `Checked with the logs of ${counted(withLogs, "server")}.`,
  ];

  return (
    <Section title="About this run" note={sentences.filter(Boolean).join(" ")}>
      {command !== "" && (
        <p>
          Repeat the schedule: <code>{command}</code>
        </p>
      )}
      <Tiles tiles={tiles} />
    </Section>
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
          ...checked.map(({ name, statement, evidence, result, status }) => ({
            cells: [name, statement, evidence, result],
            class: `guarantee ${status.replace(" ", "-")}`,
          })),
        ])}
      />
    </Section>
  );
}

/** The diagram of the few operations that show a violation; null if no client has seen it. */
function picture(judgement: Judgement, explanation: Explanation, alone: string | null) {
  const { proof, ops } = explanation.minimal;
  if (ops.length === 0) return null;

  let how =
    "These operations are involved. They do not show the violation on their own: that takes " +
    "the servers' logs, or all earlier operations.";
  if (proof !== null) {
    how =
      proof.ops.length > ops.length
        ? "These are the operations that matter. The command below also has the writes before them."
        : "These operations are enough to show the violation.";
  }
  return <Smallest how={how} drawing={drawingOf(judgement, explanation)} alone={alone} />;
}

/** The violation as text, and its operations as a table if their order is known. */
function details(judgement: Judgement, explanation: Explanation) {
  const { violation, narrative, order } = explanation;
  const { expected, actual } = violation;

  return [
    <Narrative title="What happened" narrative={narrative} expected={expected} actual={actual} />,
    order.length > 1 && orderTable(judgement, explanation),
  ];
}

function orderTable(judgement: Judgement, explanation: Explanation) {
  const names = [
    "client",
    "request",
    "answer",
    "zxid",
    "server",
    "sent at",
    "response at",
    "lines",
  ];
  const rows = orderRows(judgement, explanation);

  // A history from another tool may have neither zxids nor servers.
  const isKnown = (_: string, column: number) => rows.some(({ cells }) => cells[column] !== "–");
  return (
    <Order
      why={
        "The numbered operations could have happened in this order, but the operation " +
        "marked ✗ cannot follow them."
      }
      head={names.filter(isKnown)}
      rows={rows.map((row) => ({ ...row, cells: row.cells.filter(isKnown) }))}
    />
  );
}

function orderRows({ history }: Judgement, { order }: Explanation): OrderRow[] {
  const { operations } = history;
  const timeOf = (us: number) => (history.hasTimes ? formatMoment(history, us, 0) : "–");

  return order.map(({ op, zxid, fits }) => {
    const lines = [operations.invokeLine[op]!, operations.completeLine[op]!].filter(
      (line) => line >= 0,
    );
    const cells = [
      String(operations.proc[op]),
      describeRequest(operations, op),
      describeAnswer(operations, op),
      hex(zxid),
      operations.server[op] === 0 ? "–" : String(operations.server[op]),
      timeOf(operations.invoked[op]!),
      operations.outcome[op] === Outcome.info ? "never" : timeOf(operations.completed[op]!),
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
        stalledMs === null ? "no client tried to write" : `${formatCount(stalledMs)} ms`,
        recoveryTime(known.get(`${fault} (${nemesis})`)),
      ],
    };
  });
  if (rows.length === 0) return null;

  return (
    <Section
      title="Recovery after each fault"
      note="An outage that spans several faults counts in full for each of them."
    >
      <Table
        head={[
          "fault",
          "at",
          "lasted",
          "longest time without a write",
          "time from repair to 80 % throughput",
        ]}
        rows={rows}
        numbersFrom={3}
      />
    </Section>
  );
}

function faultDuration(fromUs: number, toUs: number): string {
  if (toUs === Number.POSITIVE_INFINITY) return "not repaired";
  return toUs === fromUs ? "instant" : formatTime(toUs - fromUs);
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
    return `${err[i] || "no response"}${wasNeverSent ? " (never sent)" : ""}`;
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
      legend={[...(data.bands.length > 0 ? [FAULT_LEGEND] : []), ...servers]}
      home={home}
    />
  );
}

/** Lists doubts, remarks on the evidence, and the violations that are not shown above. */
function remarks(judgement: Judgement, explanations: readonly Explanation[], chartsOf: ChartsOf) {
  const items = [
    ...judgement.doubts.map(({ reason, summary }) => [<b>Doubt, {reason}: </b>, summary]),
    ...judgement.remarks,
    ...unexplained(judgement, explanations, chartsOf),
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
