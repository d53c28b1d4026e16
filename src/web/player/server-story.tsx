/**
 * State of a server and the reason for it: a description, its charts with the active state
 * highlighted, and its last transitions, which can be selected.
 */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { RecordedStep, ServerHistory as Story } from "../../common/incidents/chart-history.ts";
import type { Atlas } from "../viewer/atlas.ts";
import { RunningChart } from "../viewer/viewer.tsx";
import { meaningOf, SHOWN_CHARTS, secondsText, triggerText } from "./state-texts.ts";

export interface ServerStoryProps {
  /** null: the server's process is down. */
  readonly story: Story | null;
  readonly atlas: Atlas;
  /** Formats times; by default as seconds of the server's clock. */
  readonly momentText?: (atMs: number) => string;
  /** Shown below the chart. */
  readonly children?: ComponentChildren;
}

const STEPS_SHOWN = 14;

export function ServerStory({
  story,
  atlas,
  momentText = secondsText,
  children,
}: ServerStoryProps) {
  const [chart, setChart] = useState<string>("peer");
  const [past, setPast] = useState<RecordedStep | null>(null);
  if (story === null) {
    return (
      <>
        <p>This server is down. Its synced data is still on its disk.</p>
        {children}
      </>
    );
  }
  const peer = story.charts.get("peer");
  const shown = past?.chart === chart ? past.to : (story.charts.get(chart)?.state ?? "");
  return (
    <>
      {peer !== undefined && (
        <p class="now">
          <b>{peer.state}</b> since {momentText(peer.sinceMs)}, after{" "}
          <code>{triggerText(peer.eventType)}</code>. {meaningOf(atlas, peer.state)}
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
              setPast(null);
            }}
          >
            {name}
          </button>
        ))}
        {past !== null && (
          <button type="button" class="primary" onClick={() => setPast(null)}>
            Back to now
          </button>
        )}
      </div>
      <RunningChart key={chart} atlas={atlas} chart={chart} state={shown} />
      {children}
      <ol class="steps" aria-label="Last transitions">
        {story.steps
          .slice(-STEPS_SHOWN)
          .reverse()
          .map((step) => (
            <li key={`${step.atMs}${step.chart}${step.to}`}>
              <button
                type="button"
                aria-pressed={step === past}
                onClick={() => {
                  if (SHOWN_CHARTS.some((name) => name === step.chart)) setChart(step.chart);
                  setPast(step);
                }}
              >
                <time>{momentText(step.atMs)}</time> {step.chart}: <b>{step.to}</b> on{" "}
                <code>{triggerText(step.event.type)}</code>
              </button>
            </li>
          ))}
      </ol>
    </>
  );
}
