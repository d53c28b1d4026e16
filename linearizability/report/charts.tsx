/**
 * The section "The run over time" of a run's report: plots of throughput, latency and leadership,
 * with the injected faults as bands in the background. They are rendered to SVG when the report is
 * written. Times are in µs, and `i` is the index of an operation.
 */

import { barX, binX, line, type Markish, rectX, rectY, text } from "@observablehq/plot";
import { range } from "d3-array";
import { Figure, Legend, Section } from "../../harness/pages/document.tsx";
import { Plot } from "../../harness/pages/plot.ts";
import { type FaultPeriod, faultPeriodsOf } from "../checker/run/fault-free-periods.ts";
import { BUCKET_US } from "../checker/run/figures.ts";
import type { History } from "../history/history.ts";
import { Outcome } from "../history/operations.ts";
import { type LeaderTerm, leaderTermsOf, loadEndOf } from "./lanes.ts";
import { formatCount, formatTime } from "./numbers.ts";
import { FAULT_LEGEND, OUTCOME_LEGEND } from "./page-parts.tsx";

const WIDTH = 1200;

/** Average width of a letter of a label, as a share of the time axis. */
const LETTER_SHARE = 6.8 / WIDTH;

const BANDS_NOTE =
  "A shaded band marks a fault, from its injection to its repair. A thin line marks a " +
  "fault that has no duration.";

const LABEL_LEVELS = [0, 1, 2];
const MAX_BINS = 300;
const OUTCOMES = {
  domain: [Outcome.ok, Outcome.fail, Outcome.info],
  range: OUTCOME_LEGEND.map(([, colour]) => colour),
};

export function Charts({ history }: { history: History }) {
  const { count, outcome, invoked, completed } = history.operations;
  const endUs = Math.max(1, history.endedAt);
  const bands = faultPeriodsOf(history);

  const x = {
    domain: [0, endUs / 1e6],
    transform: (us: number) => Math.min(us, endUs) / 1e6,
    label: "time (s)",
  };
  const shared = { width: WIDTH, marginLeft: 70, marginBottom: 36, marginTop: 28, height: 220, x };

  const faults = rectX(bands, {
    x1: "from",
    x2: "to",
    insetRight: -2,
    fill: ({ from, to }: FaultPeriod) => (from === to ? "var(--bad)" : "var(--band)"),
    fillOpacity: 0.55,
    title: ({ fault, detail, from, to }: FaultPeriod) => {
      const until = Number.isFinite(to) ? ` to ${formatTime(to)}` : "";
      return `${fault}: ${detail} (${formatTime(from)}${until})`;
    },
  });

  // Throughput: operations per bin, stacked by their outcome.
  const interval = Math.ceil(endUs / MAX_BINS / BUCKET_US) * BUCKET_US;

  // Operations are counted when they were answered, or else when they were requested.
  const bins = {
    x: (i: number) => (outcome[i] === Outcome.info ? invoked : completed)[i],
    interval,
  };
  const perSecond = ({ length }: unknown[]): number => (length * 1e6) / interval;
  const stacked = { ...bins, fill: (i: number) => outcome[i], order: OUTCOMES.domain };
  const rates = binX(
    { y: perSecond, title: (ops: unknown[]) => `${formatCount(perSecond(ops))} a second` },
    stacked,
  );

  const loadEndUs = loadEndOf(history);
  const ofLoad = range(count).filter((i) => invoked[i]! < loadEndUs);
  const leftOut = ofLoad.length < count ? ", without the final reads" : "";
  const answered = ofLoad.filter((i) => history.operations.isAnswered(i));

  // Latency: percentiles per bin.
  const latencies = { ...bins, y: (i: number) => (completed[i]! - invoked[i]!) / 1000 };
  // Empty bins are kept, so that a curve has a gap where nothing was answered.
  const curve = (y: "p50" | "p99", stroke: string) =>
    line(answered, { ...binX({ y, filter: null }, latencies), stroke });

  const servers = [...new Set(history.servers.map(({ server }) => server))].sort((a, b) => a - b);
  const reigns = leaderTermsOf(history);
  const nameOf = ({ epoch }: LeaderTerm): string => (epoch === null ? "leads" : `epoch ${epoch}`);

  const hasRoomForName = (term: LeaderTerm): boolean =>
    (term.to - term.from) / endUs > (nameOf(term).length + 1) * LETTER_SHARE;

  return (
    <Section title="The run over time" {...(bands.length > 0 && { note: BANDS_NOTE })}>
      <Figure caption={`Operations per second, by outcome${leftOut}`}>
        <Legend entries={[...OUTCOME_LEGEND, ...(bands.length > 0 ? [FAULT_LEGEND] : [])]} />
        <Plot
          {...shared}
          height={250}
          marginTop={62}
          color={OUTCOMES}
          y={{ label: "operations/s", ticks: 4, grid: true, nice: true }}
          marks={[
            faults,
            faultNames(bands, endUs),
            rectY(
              ofLoad.filter((i) => outcome[i] === Outcome.info || history.operations.isAnswered(i)),
              rates,
            ),
          ]}
        />
      </Figure>
      <Figure caption={`Response latency${leftOut}`}>
        <Legend
          entries={Object.entries({
            p50: "var(--blue)",
            p99: "var(--orange)",
          })}
        />
        <Plot
          {...shared}
          y={{
            type: "log",
            label: "latency (ms)",
            ticks: 4,
            tickFormat: ",~f",
            grid: true,
            nice: true,
          }}
          marks={[faults, curve("p99", "var(--orange)"), curve("p50", "var(--blue)")]}
        />
      </Figure>
      {servers.length > 0 && (
        <Figure caption="Which server was the leader, according to the servers' logs">
          <Plot
            {...shared}
            height={42 + servers.length * 22}
            marginTop={6}
            y={{
              domain: servers,
              label: null,
              tickFormat: (id) => `server ${id}`,
              grid: true,
              padding: 0.2,
            }}
            marks={[
              faults,
              barX(reigns, {
                x1: "from",
                x2: "to",
                y: "server",
                insetRight: -1,
                rx: 3,
                fill: "var(--blue)",
                title: (term: LeaderTerm) =>
                  `server ${term.server}, ${nameOf(term)}: ` +
                  `${formatTime(term.from)} to ${formatTime(term.to)}`,
              }),
              text(reigns.filter(hasRoomForName), {
                x: "from",
                y: "server",
                text: nameOf,
                dx: 6,
                textAnchor: "start",
                fill: "white",
              }),
            ]}
          />
        </Figure>
      )}
    </Section>
  );
}

/**
 * Labels the faults above the plot, on several levels so that the names of short faults do not
 * overlap. A name that fits on no level is left out.
 */
function faultNames(bands: readonly FaultPeriod[], endUs: number): Markish {
  const ends = LABEL_LEVELS.map(() => 0);
  const labels = bands.map(({ from, fault }) => {
    const name = fault.replace(/#\d+$/, "");
    const level = ends.findIndex((end) => end <= from);
    if (level >= 0) ends[level] = from + (name.length + 1) * LETTER_SHARE * endUs;
    return { from, name, level };
  });

  const style = {
    x: "from",
    text: "name",
    frameAnchor: "top",
    textAnchor: "start",
    fill: "var(--bad)",
  } as const;

  return LABEL_LEVELS.map((level) =>
    text(
      labels.filter((label) => label.level === level),
      { ...style, dy: -14 * (level + 1) },
    ),
  );
}
