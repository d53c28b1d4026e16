/**
 * The live page's tab "Messages": a sequence diagram of what the servers send each other, either in
 * the last seconds or during the last election. A `Source` is the page's view of one server.
 */
import { useReducer, useState } from "preact/hooks";
import { type LaneMark, Lanes } from "../player/lanes.tsx";
import { phasesOf, timeText } from "../player/state-texts.ts";
import { exchangeOf, inRows, laneOf, lastElection, type Rows, recentRows } from "./exchange.ts";
import { usePolling } from "./polling.ts";
import type { Source } from "./source.ts";

const REFRESH_MS = 1000;
const WINDOW_MS = 10_000;
const ROW_PX = 16;

/** Polls all servers for their messages, and draws them. */
export function Messages({ sources }: { readonly sources: readonly Source[] }) {
  const [showsElection, setShowsElection] = useState(false);
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  usePolling(
    sources,
    REFRESH_MS,
    (source) => source.refreshMessages(),
    () => redraw(undefined),
  );

  // Every member gets a lane, even if the page does not read that server.
  const ids = sources.flatMap(({ status }) =>
    status === null ? [] : [status.server, ...status.members.map(({ id }) => id)],
  );
  const lanes = [...new Set(ids)].sort((a, b) => a - b).map(laneOf);
  if (lanes.length === 0) return <p>No server has responded yet.</p>;
  if (lanes.length < 2) return <p>A server that runs alone exchanges no messages.</p>;

  const { arrows, marks } = exchangeOf(
    sources.flatMap((source) => source.messageRecords()),
    sources.flatMap(marksOf),
  );
  const recent = recentRows(
    [...arrows, ...sources.flatMap(({ broadcasts }) => broadcasts)],
    marks,
    Math.max(...sources.map(({ nowMs }) => nowMs)) - WINDOW_MS,
    timeText,
  );

  const election = showsElection ? lastElection(arrows, marks) : null;
  const rows = election === null ? null : inRows(election);
  const hasUnconfirmed = election?.messages.some(({ isUnconfirmed }) => isUnconfirmed) ?? false;

  return (
    <>
      <div class="tabs">
        <button type="button" aria-pressed={!showsElection} onClick={() => setShowsElection(false)}>
          Now
        </button>
        <button type="button" aria-pressed={showsElection} onClick={() => setShowsElection(true)}>
          Last election
        </button>
      </div>
      {!showsElection && (
        <>
          <p>
            The last {WINDOW_MS / 1000} seconds, in order. Messages about transactions are counted
            per second, so their times are estimates. Idle servers exchange only pings, which are
            not shown.
          </p>
          <Diagram lanes={lanes} rows={recent} />
        </>
      )}
      {showsElection && election === null && (
        <p>These servers no longer have the messages of the last election.</p>
      )}
      {election !== null && rows !== null && (
        <>
          <p>
            Epoch {election.epoch}, {timeText(election.fromMs)}: {election.messages.length} messages
            within {Math.round(election.toMs - election.fromMs)} ms, in their order.
            {hasUnconfirmed && " Dashed ones may not have arrived."}
          </p>
          <Diagram lanes={lanes} rows={rows} />
        </>
      )}
    </>
  );
}

function Diagram({ lanes, rows }: { readonly lanes: readonly string[]; readonly rows: Rows }) {
  return (
    <Lanes
      lanes={lanes}
      messages={rows.messages}
      marks={rows.marks}
      ticks={rows.ticks}
      labelsAtSenders
      nowMs={rows.count}
      windowMs={rows.count + 1}
      height={(rows.count + 3) * ROW_PX}
    />
  );
}

/** When a server entered its phases. */
function marksOf({ status, chartHistory, wallMs }: Source): LaneMark[] {
  if (status === null) return [];

  const phases = phasesOf(chartHistory.historyOf(status.server)?.steps ?? []);
  return phases.map(({ atMs, text }) => ({
    lane: laneOf(status.server),
    atMs: wallMs(atMs),
    text,
  }));
}
