/**
 * Shows the state of one server and how it got there, in the lab and on the live page: a
 * description, its statecharts with the active state highlighted, and its last transitions.
 * Selecting a transition shows the chart as it was then.
 */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { RecordedStep, ServerHistory } from "../../common/incidents/chart-history.ts";
import { type ChartData, eventName } from "../viewer/chart-data.ts";
import { RunningChart } from "../viewer/viewer.tsx";
import { meaningOf, SHOWN_CHARTS, secondsText } from "./state-texts.ts";

/** What the reader has chosen to see of a server: a chart, now or after one of its past steps. */
export interface ChartChoice {
  readonly chart: string;
  readonly pastStep: RecordedStep | null;
}

export const PEER_CHART_NOW: ChartChoice = { chart: "peer", pastStep: null };

interface HistoryProps {
  readonly history: ServerHistory;
  readonly choice: ChartChoice;
  choose(choice: ChartChoice): void;
  formatTime(atMs: number): string;
}

export interface ServerHistoryViewProps {
  /** The states and transitions of the server's charts; null if its process is down. */
  readonly history: ServerHistory | null;
  readonly chartData: ChartData;
  /** Formats times; by default as seconds of the server's clock. */
  readonly formatTime?: (atMs: number) => string;
  /** Shown below the chart. */
  readonly children?: ComponentChildren;
}

const MAX_STEPS_SHOWN = 14;

/**
 * The chart with its list of transitions below it, for a page that has little room. The chart
 * closes boxes to fit, but only while the list is closed, which names the states in those boxes.
 */
export function ServerHistoryView({
  history,
  chartData,
  formatTime = secondsText,
  children,
}: ServerHistoryViewProps) {
  const [choice, choose] = useState(PEER_CHART_NOW);
  const [isListOpen, setListOpen] = useState(false);

  if (history === null) {
    return (
      <>
        <p>This server is down. Its synced data is still on its disk.</p>
        {children}
      </>
    );
  }

  const shared = { history, choice, choose, formatTime };
  return (
    <>
      <ServerChart {...shared} chartData={chartData} showsAll={isListOpen} />
      {children}
      <details open={isListOpen} onToggle={({ currentTarget }) => setListOpen(currentTarget.open)}>
        <summary>Last transitions</summary>
        <LastTransitions {...shared} />
      </details>
    </>
  );
}

/** A sentence about the server's state, and the chosen chart. */
export function ServerChart(
  props: HistoryProps & { readonly chartData: ChartData; readonly showsAll: boolean },
) {
  const { history, chartData, choice, choose, formatTime, showsAll } = props;
  const { chart, pastStep } = choice;
  const peer = history.charts.get("peer");

  return (
    <>
      {peer !== undefined && (
        <p class="now">
          <b>{peer.state}</b> since {formatTime(peer.sinceMs)}, <Cause type={peer.eventType} />
          {`. ${meaningOf(chartData, peer.state)}`}
        </p>
      )}
      <div class="tabs small" role="tablist">
        {SHOWN_CHARTS.map((name) => (
          <button
            key={name}
            type="button"
            role="tab"
            aria-selected={name === chart}
            onClick={() => choose({ chart: name, pastStep: null })}
          >
            {name}
          </button>
        ))}
        {pastStep !== null && (
          <button type="button" class="primary" onClick={() => choose({ chart, pastStep: null })}>
            Back to now
          </button>
        )}
      </div>
      <RunningChart
        key={chart}
        chartData={chartData}
        chart={chart}
        state={pastStep?.to ?? history.charts.get(chart)?.state ?? ""}
        showsAll={showsAll}
      />
    </>
  );
}

/** The last transitions of the chosen chart, newest first. */
export function LastTransitions({ history, choice, choose, formatTime }: HistoryProps) {
  const { chart, pastStep } = choice;
  const steps = history.steps.filter((step) => step.chart === chart).slice(-MAX_STEPS_SHOWN);

  const show = (step: RecordedStep): void => {
    choose({ chart, pastStep: step });

    // The chart may be taller than the window. It is drawn again before the next frame.
    requestAnimationFrame(() =>
      document.querySelector(".viewer [aria-current=true]")?.scrollIntoView({ block: "nearest" }),
    );
  };

  return (
    <ol class="steps" aria-label="Last transitions">
      {steps.reverse().map((step) => (
        <li key={`${step.atMs}${step.chart}${step.to}`}>
          <button type="button" aria-pressed={step === pastStep} onClick={() => show(step)}>
            <time>{formatTime(step.atMs)}</time> <StatePath path={step.to} />{" "}
            <Cause type={step.event.type} />
          </button>
        </li>
      ))}
    </ol>
  );
}

/** A path that is too long for its line is broken after a dot. */
function StatePath({ path }: { readonly path: string }) {
  return <b>{path.split(/(?<=\.)/).map((part) => [part, <wbr />])}</b>;
}

/** The event of a step, under its name in the pictures. These show the start as a dot. */
function Cause({ type }: { readonly type: string }) {
  if (type === "xstate.init") return <span>at the start</span>;
  return (
    <span>
      on <code>{eventName(type)}</code>
    </span>
  );
}
