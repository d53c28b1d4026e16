/**
 * The HTML page that reports a violation in a history of another tool, such as Jepsen. It has the
 * same sections as the page of a recorded run, but such a history has no times, servers or faults,
 * so its line numbers serve as the time axis.
 */

import { Section } from "../../../harness/pages/document.tsx";
import type { BrokenKey, Foreign, ForeignVerdict } from "../../checker/foreign/check-foreign.ts";
import {
  describeAnswer,
  describeForeign,
  describeRequest,
  nameOf,
} from "../../checker/foreign/describe.ts";
import type { ForeignOperation } from "../../checker/foreign/events.ts";
import { Outcome } from "../../history/operations.ts";
import { type LanesData, Rows, stripOf } from "../lanes.ts";
import { formatCount } from "../numbers.ts";
import {
  documentOf,
  Head,
  Lanes,
  Narrative,
  Order,
  type OrderRow,
  Smallest,
  Tiles,
} from "../page-parts.tsx";
import type { Drawing } from "../small-diagram.tsx";
import { type ForeignExplanation, linesOf } from "./explain-foreign.ts";

/** Width of one line of the history in the lanes, in µs. */
const LINE_US = 1000;

/** Maximum number of lines that are visible at first. */
const FOCUS_LINES = 120;

/** Renders the page. `alone` is the command that judges the smallest history by itself. */
export function foreignPage(
  file: string,
  { model }: Foreign,
  { operations, partitions, broken }: ForeignVerdict & { readonly broken: BrokenKey },
  explanation: ForeignExplanation,
  alone: string,
): Promise<string> {
  const { smallest, narrative, expected, actual, why } = explanation;
  const own = broken.operations;

  const about =
    `${file}, checked as ${model === "kv" ? "a key-value store" : "a register"}, ` +
    "each key separately. Failed operations and reads without a response are left out.";
  const kvRemark =
    model === "kv"
      ? " The values that were read are shown without what other operations appended."
      : "";
  const how =
    `These ${smallest.length} operations are enough to show the violation, whatever ` +
    `the other operations did.${kvRemark}`;

  return documentOf(
    `violation: ${file}`,
    <>
      <Head
        verdict="violation"
        title={`Violation of linearizability: ${nameOf(broken.key)}`}
        lead={why}
      />
      <Smallest how={how} drawing={drawingOf(explanation)} alone={alone} />
      <Narrative narrative={narrative} expected={expected} actual={actual} />
      <Order
        why={why}
        head={["process", "asked", "answer", `lines of ${file}`]}
        rows={rowsOf(explanation)}
      />
      <Section title="About this history" note={about}>
        <Tiles
          tiles={[
            [formatCount(operations), "operations"],
            [formatCount(partitions), partitions === 1 ? "key" : "keys"],
            [formatCount(own.length), "of this key"],
            [formatCount(new Set(own.map(({ process }) => process)).size), "processes"],
          ]}
        />
      </Section>
      <Lanes
        data={lanesOf(own, explanation)}
        title={`All operations of ${nameOf(broken.key)}, by lines of the history`}
        about="Values are as they were recorded."
        home="the violation"
      />
    </>,
  );
}

/** The data for the diagram of the smallest history, with one lane per process. */
function drawingOf({ smallest, order, culprit }: ForeignExplanation): Drawing {
  const processes = processesOf(smallest);
  const moments = new Map<number, string>();
  for (const { call, end, line, endLine } of smallest) {
    moments.set(call, `line ${line}`);
    if (end !== Number.POSITIVE_INFINITY) moments.set(end, `line ${endLine}`);
  }

  const placeOf = (i: number): number | null | undefined => {
    if (i === culprit) return null;
    return order.includes(i) ? order.indexOf(i) + 1 : undefined;
  };
  const bars = smallest.map((one, i) => {
    return {
      lane: processes.indexOf(one.process),
      from: one.call,
      to: one.end === Number.POSITIVE_INFINITY ? null : one.end,
      outcome: one.outcome,
      isCulprit: i === culprit,
      place: placeOf(i),
      labels: [describeRequest(one), describeAnswer(one), ""] as const,
      tip: describeForeign(one),
    };
  });

  return {
    lanes: processes.map((process) => ({ name: `process ${process}`, subtitle: "" })),
    bars,
    events: [],
    moments,
  };
}

function rowsOf({ smallest, order, culprit }: ForeignExplanation): OrderRow[] {
  return [...order, culprit].map((i, at) => {
    const one = smallest[i]!;
    return {
      fits: at < order.length,
      cells: [one.process, describeRequest(one), describeAnswer(one), linesOf(one)],
    };
  });
}

/** The data for the zoomable view of all operations of the key. */
function lanesOf(
  own: readonly ForeignOperation[],
  { smallest, culprit }: ForeignExplanation,
): LanesData {
  const few = new Set(smallest.map(({ line }) => line));
  const invoked = Float64Array.from(own, ({ line }) => line * LINE_US);
  const endUs = own.reduce((last, { line, endLine }) => Math.max(last, line, endLine), 0) * LINE_US;
  const wrong = smallest[culprit]!;

  // The affected processes come first.
  const processes = [...new Set([...processesOf(smallest), ...processesOf(own)])];
  const rows = new Rows(processes.length);
  const ops = own.map((one): LanesData["ops"][number] => {
    const lane = processes.indexOf(one.process);
    const isOpen = one.end === Number.POSITIVE_INFINITY;
    const from = one.line * LINE_US;
    const to = one.endLine * LINE_US;
    const row = rows.take(lane, from, isOpen ? one.end : to);
    const words = `${describeRequest(one)} ${describeAnswer(one)}`;

    return [
      lane,
      row,
      from,
      isOpen ? -1 : to,
      Outcome[one.outcome],
      0,
      few.has(one.line) ? 1 : 0,
      words,
    ];
  });

  // The view opens at the end of the smallest history.
  const end = Math.max(wrong.line, wrong.endLine) + 2;
  const begin = Math.max(smallest[0]!.line - 2, end - FOCUS_LINES);

  return {
    isTimed: false,
    endUs,
    focus: [begin * LINE_US, end * LINE_US],
    lanes: processes.map((process) => `p${process}`),
    ops,
    events: [],
    hops: [],
    bands: [],
    reigns: [],
    strip: stripOf(invoked, endUs),
  };
}

function processesOf(operations: readonly ForeignOperation[]): string[] {
  const names = new Set(operations.map(({ process }) => process));
  return [...names].sort((a, b) => Number(a) - Number(b) || a.localeCompare(b, "en"));
}
