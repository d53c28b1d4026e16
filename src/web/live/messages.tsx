/** Messages between the servers: at present, and those of the last election. */
import { useReducer, useState } from "preact/hooks";
import { type LaneMark, Lanes } from "../player/lanes.tsx";
import { phasesOf, timeText } from "../player/state-texts.ts";
import { exchangeOf, inRows, laneOf, lastElection } from "./exchange.ts";
import { useRepeated } from "./repeat.ts";
import type { Source } from "./source.ts";

const LISTEN_MS = 1000;
const WINDOW_MS = 10_000;
const ROW_PX = 17;

export function Messages({ sources }: { readonly sources: readonly Source[] }) {
  const [isPast, setPast] = useState(false);
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useRepeated(
    sources,
    LISTEN_MS,
    (it) => it.listen(),
    () => redraw(undefined),
  );
  const ids = sources.flatMap(({ status }) =>
    status === null ? [] : [status.server, ...status.members.map(({ id }) => id)],
  );
  const lanes = [...new Set(ids)].sort((a, b) => a - b).map(laneOf);
  if (lanes.length === 0) return <p>No server has answered yet.</p>;
  if (lanes.length < 2) return <p>A server that runs alone exchanges no messages.</p>;
  const { arrows, marks } = exchangeOf(
    sources.flatMap((each) => each.heard()),
    sources.flatMap(marksOf),
  );
  const election = isPast ? lastElection(arrows, marks) : null;
  const rows = election === null ? null : inRows(election);
  const hasUnconfirmed = election?.messages.some(({ isUnconfirmed }) => isUnconfirmed) ?? false;
  return (
    <>
      <div class="tabs">
        <button type="button" aria-pressed={!isPast} onClick={() => setPast(false)}>
          Now
        </button>
        <button type="button" aria-pressed={isPast} onClick={() => setPast(true)}>
          Last election
        </button>
      </div>
      {!isPast && (
        <>
          <p>
            The last {WINDOW_MS / 1000} seconds. Messages about transactions are counted by second.
            Idle servers exchange only pings, which are not shown.
          </p>
          <Lanes
            lanes={lanes}
            messages={[...arrows, ...sources.flatMap(({ broadcasts }) => broadcasts)]}
            marks={marks}
            nowMs={Math.max(...sources.map(({ nowMs }) => nowMs))}
            windowMs={WINDOW_MS}
            timeText={timeText}
          />
        </>
      )}
      {isPast && election === null && (
        <p>These servers no longer have the messages of the last election.</p>
      )}
      {election !== null && rows !== null && (
        <>
          <p>
            Epoch {election.epoch}, {timeText(election.fromMs)}: {election.messages.length} messages
            within {Math.round(election.toMs - election.fromMs)} ms, in their order.
            {hasUnconfirmed && " Dashed ones may not have arrived."}
          </p>
          <Lanes
            lanes={lanes}
            messages={rows.messages}
            marks={rows.marks}
            ticks={rows.ticks}
            nowMs={rows.count}
            windowMs={rows.count + 1}
            height={(rows.count + 3) * ROW_PX}
          />
        </>
      )}
    </>
  );
}

/** When a server entered its phases. */
function marksOf({ status, film, wallMs }: Source): LaneMark[] {
  if (status === null) return [];
  const phases = phasesOf(film.historyOf(status.server)?.steps ?? []);
  return phases.map(({ atMs, text }) => ({
    lane: laneOf(status.server),
    atMs: wallMs(atMs),
    text,
  }));
}
