/** Panel for one server: its state, the reason for it, the possible actions, and its charts. */
import { ServerStory } from "../player/server-story.tsx";
import { secondsText } from "../player/state-texts.ts";
import type { Atlas } from "../viewer/atlas.ts";
import type { Action, LabEnsemble } from "./lab-ensemble.ts";

export interface ServerPanelProps {
  readonly ensemble: LabEnsemble;
  readonly server: number;
  readonly atlas: Atlas;
  act(action: Action): void;
}

const SLOW_DISK_MS = 400;

export function ServerPanel({ ensemble, server, atlas, act }: ServerPanelProps) {
  const member = ensemble.servers[server - 1];
  const running = member?.running === true;
  const paused = ensemble.paused.has(server);
  const slow = ensemble.slow.has(server);
  const logMessages = ensemble.logMessages.filter((it) => it.server === server).slice(-3);
  return (
    <section class="panel" aria-label={`Server ${server}`}>
      <div class="buttons">
        {running ? (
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
          disabled={!running}
          onClick={() => act({ do: paused ? "resume" : "pause", server })}
        >
          {paused ? "Go on" : "Pause"}
        </button>
        <button
          type="button"
          onClick={() => act({ do: "slowDisk", server, ms: slow ? 0 : SLOW_DISK_MS })}
        >
          {slow ? "Disk as usual" : "Slow disk"}
        </button>
      </div>
      <ServerStory
        key={server}
        story={running ? ensemble.film.historyOf(server) : null}
        atlas={atlas}
      >
        {logMessages.map(({ atMs, logMessage }) => (
          <p key={`${atMs}${logMessage.message}`} class={`report ${logMessage.level}`}>
            {secondsText(atMs)} {logMessage.message}
          </p>
        ))}
      </ServerStory>
    </section>
  );
}
