/**
 * Replays a recorded outage step by step, on the page that `zoetrope explain --page` writes. A
 * recording has the incidents as sentences, and the "lives" of the servers: for each run of a
 * process, the transitions of its statecharts.
 */

import { useEffect, useMemo, useState } from "preact/hooks";
import { peerStates } from "../../../spec/peer/peer.machine.ts";
import { historyAt, linkedMoment, type Recording } from "../../common/incidents/recording.ts";
import { Lanes } from "../player/lanes.tsx";
import { ServerHistoryView } from "../player/server-history.tsx";
import { phasesOf, timeText } from "../player/state-texts.ts";
import type { ChartData } from "../viewer/chart-data.ts";

/** Time in ms that is shown before the beginning of an incident. */
const LEAD_IN_MS = 500;

const FRAME_MS = 50;

/** The choices of the two menus: multiples of real time, and lengths of the time line. */
const SPEEDS = [0.05, 0.25, 1, 10] as const;
const WINDOWS_MS = [2000, 10_000, 60_000] as const;

/** The list of incidents, the controls of the time, and all servers as they were at that time. */
export function Recorded({
  chartData,
  recording,
}: {
  readonly chartData: ChartData;
  readonly recording: Recording;
}) {
  const { incidents, lives } = recording;

  // The buttons step from one transition of any server to the next.
  const times = useMemo(() => {
    const steps = lives.flatMap((life) => life.steps.map(({ atMs }) => atMs));
    return [...new Set(steps)].sort((a, b) => a - b);
  }, [lives]);
  const servers = useMemo(
    () => [...new Set(lives.map(({ server }) => server))].sort((a, b) => a - b),
    [lives],
  );
  const firstMs = times[0] ?? 0;
  const lastMs = times.at(-1) ?? 0;

  // The report of a fault run links to the moment of a violation.
  const [linked, setLinked] = useState(() => linkedMoment(recording, location.hash));
  const [nowMs, setNow] = useState(linked?.atMs ?? incidents[0]?.fromMs ?? firstMs);
  const [selected, select] = useState(linked?.server ?? servers[0] ?? 0);
  const [speed, setSpeed] = useState<number>(0);
  const [windowMs, setWindow] = useState<number>(WINDOWS_MS[0]);

  const followLink = (): void => {
    const moment = linkedMoment(recording, location.hash);
    setLinked(moment);
    if (moment === null) return;

    setNow(moment.atMs);
    if (moment.server !== null) select(moment.server);
  };
  useEffect(() => {
    addEventListener("hashchange", followLink);
    return () => removeEventListener("hashchange", followLink);
  });

  // While the replay is not paused, the time advances by itself.
  useEffect(() => {
    if (speed === 0) return;

    const timer = setInterval(
      () => setNow((ms) => Math.min(lastMs, ms + FRAME_MS * speed)),
      FRAME_MS,
    );
    return () => clearInterval(timer);
  }, [speed, lastMs]);

  const historyNow = historyAt(recording, nowMs);
  const marks = lives.flatMap(({ server, beganMs, endedMs, steps }) => [
    { lane: `${server}`, atMs: beganMs, text: "starts" },
    ...phasesOf(steps).map((phase) => ({ lane: `${server}`, ...phase })),
    ...(endedMs === null ? [] : [{ lane: `${server}`, atMs: endedMs, text: "ends" }]),
  ]);

  return (
    <main class="recorded">
      <header>
        <h1>Zoetrope</h1>
        <ol class="incidents" aria-label="What happened">
          {linked !== null && (
            <li>
              <button type="button" onClick={followLink}>
                <time>{timeText(linked.atMs)}</time> The moment that the link points to.
                {linked.atMs < firstMs && " This page has only later steps."}
              </button>
            </li>
          )}
          {incidents.length === 0 && <li>Nothing happened: the ensemble kept its leader.</li>}
          {incidents.map(({ text, fromMs }) => (
            <li key={`${fromMs}${text}`}>
              <button type="button" onClick={() => setNow(fromMs - LEAD_IN_MS)}>
                <time>{timeText(fromMs)}</time> {text}
              </button>
            </li>
          ))}
        </ol>
      </header>
      <div class="znode-tools">
        <button type="button" onClick={() => setNow(times.findLast((ms) => ms < nowMs) ?? firstMs)}>
          Step back
        </button>
        <button type="button" onClick={() => setNow(times.find((ms) => ms > nowMs) ?? lastMs)}>
          Next step
        </button>
        <select
          aria-label="Speed"
          value={speed}
          onChange={({ currentTarget }) => setSpeed(Number(currentTarget.value))}
        >
          <option value={0}>paused</option>
          {SPEEDS.map((each) => (
            <option key={each} value={each}>
              {each} × real time
            </option>
          ))}
        </select>
        <select
          aria-label="Length of the time line"
          value={windowMs}
          onChange={({ currentTarget }) => setWindow(Number(currentTarget.value))}
        >
          {WINDOWS_MS.map((each) => (
            <option key={each} value={each}>
              last {each / 1000} s
            </option>
          ))}
        </select>
        <input
          class="time"
          type="range"
          aria-label="Time"
          min={firstMs}
          max={lastMs}
          step="any"
          value={nowMs}
          onInput={({ currentTarget }) => setNow(Number(currentTarget.value))}
        />
        <output>{timeText(nowMs)}</output>
      </div>
      <div class="servers">
        {servers.map((server) => {
          const peer = historyNow.historyOf(server)?.charts.get("peer");
          return (
            <button
              key={server}
              type="button"
              class={`card ${kindOf(peer?.state)}`}
              aria-pressed={server === selected}
              onClick={() => select(server)}
            >
              <b>Server {server}</b> <span class="mode">{peer?.state ?? "down"}</span>
            </button>
          );
        })}
      </div>
      <div class="columns">
        <section aria-label={`Server ${selected}`}>
          <ServerHistoryView
            history={historyNow.historyOf(selected)}
            chartData={chartData}
            formatTime={timeText}
          />
        </section>
        <section aria-label="Phases of all servers">
          <Lanes
            lanes={servers.map((server) => `${server}`)}
            messages={[]}
            marks={marks}
            // The latest marks need room for their names.
            nowMs={nowMs + windowMs / 40}
            windowMs={windowMs}
            timeText={timeText}
            height={480}
          />
        </section>
      </div>
    </main>
  );
}

/** The CSS class of a server's card, by the state of its peer chart. */
function kindOf(state: string | undefined): string {
  if (state === undefined) return "down";
  if (peerStates.matches(state, "leading.broadcast") || peerStates.matches(state, "standalone")) {
    return "leader";
  }
  return peerStates.hasTag(state, "established") ? "follower" : "joining";
}
