/**
 * The lab's panel for the selected server: buttons that inject faults, the server's state and
 * statecharts, and its last log messages.
 */
import { ServerHistoryView } from "../player/server-history.tsx";
import { secondsText } from "../player/state-texts.ts";
import type { ChartData } from "../viewer/chart-data.ts";
import type { Action, LabEnsemble } from "./lab-ensemble.ts";

export interface ServerPanelProps {
  readonly ensemble: LabEnsemble;
  readonly server: number;
  readonly chartData: ChartData;
  act(action: Action): void;
}

/** The duration of each operation on a slow disk. */
const SLOW_DISK_MS = 400;
const MAX_LOG_MESSAGES = 3;

/** The panel of the server with the id `server`. */
export function ServerPanel({ ensemble, server, chartData, act }: ServerPanelProps) {
  const isRunning = ensemble.servers[server - 1]?.running === true;
  const isPaused = ensemble.paused.has(server);
  const hasSlowDisk = ensemble.slowDisks.has(server);
  const logMessages = ensemble.logMessages
    .filter((logged) => logged.server === server)
    .slice(-MAX_LOG_MESSAGES);

  return (
    <section class="panel" aria-label={`Server ${server}`}>
      <div class="buttons">
        {isRunning ? (
          <button type="button" class="danger" onClick={() => act({ do: "kill", server })}>
            Kill
          </button>
        ) : (
          <button type="button" onClick={() => act({ do: "start", server })}>
            Start
          </button>
        )}
        <button
          type="button"
          disabled={!isRunning}
          onClick={() => act({ do: isPaused ? "resume" : "pause", server })}
        >
          {isPaused ? "Go on" : "Pause"}
        </button>
        <button
          type="button"
          onClick={() => act({ do: "slowDisk", server, ms: hasSlowDisk ? 0 : SLOW_DISK_MS })}
        >
          {hasSlowDisk ? "Disk as usual" : "Slow disk"}
        </button>
      </div>
      <ServerHistoryView
        key={server}
        history={isRunning ? ensemble.chartHistory.historyOf(server) : null}
        chartData={chartData}
      >
        {logMessages.map(({ atMs, logMessage }) => (
          <p key={`${atMs}${logMessage.message}`} class={`report ${logMessage.level}`}>
            {secondsText(atMs)} {logMessage.message}
          </p>
        ))}
      </ServerHistoryView>
    </section>
  );
}
