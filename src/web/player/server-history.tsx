/**
 * Shows the state of one server and how it got there, in the lab and on the live page: a
 * description, its statecharts with the active state highlighted, and its last transitions.
 * Selecting a transition shows the chart as it was then.
 */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { RecordedStep, ServerHistory } from "../../common/incidents/chart-history.ts";
import type { ChartData } from "../viewer/chart-data.ts";
import { RunningChart } from "../viewer/viewer.tsx";
import { meaningOf, SHOWN_CHARTS, secondsText, triggerText } from "./state-texts.ts";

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

/** The description, the chart, and the list of its last transitions. */
export function ServerHistoryView({
  history,
  chartData,
  formatTime = secondsText,
  children,
}: ServerHistoryViewProps) {
  const [chart, setChart] = useState<string>("peer");
  const [pastStep, setPastStep] = useState<RecordedStep | null>(null);

  if (history === null) {
    return (
      <>
        <p>This server is down. Its synced data is still on its disk.</p>
        {children}
      </>
    );
  }

  const peer = history.charts.get("peer");
  const shownState =
    pastStep?.chart === chart ? pastStep.to : (history.charts.get(chart)?.state ?? "");
  return (
    <>
      {peer !== undefined && (
        <p class="now">
          <b>{peer.state}</b> since {formatTime(peer.sinceMs)}, after{" "}
          <code>{triggerText(peer.eventType)}</code>. {meaningOf(chartData, peer.state)}
        </p>
      )}
      <div class="tabs small" role="tablist">
        {SHOWN_CHARTS.map((name) => (
          <button
            key={name}
            type="button"
            role="tab"
            aria-selected={name === chart}
            onClick={() => {
              setChart(name);
              setPastStep(null);
            }}
          >
            {name}
          </button>
        ))}
        {pastStep !== null && (
          <button type="button" class="primary" onClick={() => setPastStep(null)}>
            Back to now
          </button>
        )}
      </div>
      <RunningChart key={chart} chartData={chartData} chart={chart} state={shownState} />
      {children}
      <ol class="steps" aria-label="Last transitions">
        {history.steps
          .filter((step) => step.chart === chart)
          .slice(-MAX_STEPS_SHOWN)
          .reverse()
          .map((step) => (
            <li key={`${step.atMs}${step.chart}${step.to}`}>
              <button
                type="button"
                aria-pressed={step === pastStep}
                onClick={() => setPastStep(step)}
              >
                <time>{formatTime(step.atMs)}</time> <b>{step.to}</b> on{" "}
                <code>{triggerText(step.event.type)}</code>
              </button>
            </li>
          ))}
      </ol>
    </>
  );
}
