/**
 * The script of the live page, which a server's AdminServer serves. It polls running servers and
 * shows their roles, statecharts, messages, data and clients. `?with=host:port,…` in the address
 * adds other servers; the page keeps a `Source` for each. If the HTML contains a recording of an
 * outage, the same script replays that instead.
 */

import { type ComponentChildren, render } from "preact";
import { useEffect, useReducer, useRef, useState } from "preact/hooks";
import type { Recording } from "../../common/incidents/recording.ts";
import { escapeLines } from "../../common/untrusted-text.ts";
import { LastTransitions, PEER_CHART_NOW, ServerChart } from "../player/server-history.tsx";
import { meaningOf } from "../player/state-texts.ts";
import { type ChartData, chartDataOfPage } from "../viewer/chart-data.ts";
import { escapeAllText } from "../viewer/escaped-text.ts";
import { Clients } from "./clients.tsx";
import { Drafts } from "./drafts.ts";
import { headlineOf } from "./headline.ts";
import { LoadPlot } from "./load-plot.tsx";
import { Messages } from "./messages.tsx";
import { usePolling } from "./polling.ts";
import { Recorded } from "./recorded.tsx";
import { ServerShell } from "./server-shell.tsx";
import { NOT_ASKED, Source } from "./source.ts";
import { ZnodeBrowser } from "./znode-browser.tsx";

const REFRESH_MS = 1000;

/** A zxid is its epoch times this, plus its counter. */
const COUNTER_SPAN = 2 ** 32;

/**
 * The tabs. "Messages" is about all servers, the others about the selected one. "Data" and "Shell"
 * make the page a client of that server.
 */
const VIEWS = ["Charts", "Messages", "Data", "Shell"] as const;

/** The server that has served the page, and those that its address names. */
function sourcesOfPage(): readonly Source[] {
  const others = new URL(location.href).searchParams.get("with")?.split(",") ?? [];
  const otherUrls = others
    .filter((address) => address !== "")
    .map((address) => `http://${address}`);
  return [location.origin, ...otherUrls].map((url) => new Source(url));
}

function Live({ chartData }: { readonly chartData: ChartData }) {
  const [sources] = useState(sourcesOfPage);
  const [selected, select] = useState(0);
  const [view, setView] = useState<(typeof VIEWS)[number]>("Charts");

  const [choice, choose] = useState(PEER_CHART_NOW);

  const [drafts] = useState(() => new Drafts());
  useEffect(() => {
    addEventListener("beforeunload", (event) => {
      if (drafts.unsaved.length > 0) event.preventDefault();
    });
  }, [drafts]);

  const [, redraw] = useReducer((count: number) => count + 1, 0);
  usePolling(
    sources,
    REFRESH_MS,
    (polled) => polled.refresh(),
    () => redraw(undefined),
  );

  const source = sources[selected] as Source;
  const { status, problem } = source;
  const history =
    status === null || problem !== null ? null : source.chartHistory.historyOf(status.server);
  const shownHistory =
    view === "Charts" && history !== null
      ? { history, choice, choose, formatTime: source.formatTime }
      : null;

  const selectServer = (index: number): void => {
    select(index);
    choose({ chart: choice.chart, pastStep: null });
  };

  return (
    <main>
      <header>
        <h1>Zoetrope</h1>
        <p class="headline" aria-live="polite">
          {headlineOf(sources)}
        </p>
      </header>
      <div class="servers">
        {sources.map((each, index) => (
          <Card
            key={each.url}
            chartData={chartData}
            source={each}
            selected={index === selected}
            select={() => selectServer(index)}
          />
        ))}
      </div>
      <div class={view === "Charts" ? "columns wide" : "columns"}>
        <section aria-label={view}>
          <div class="tabs" role="tablist">
            {VIEWS.map((name) => (
              <button
                key={name}
                type="button"
                role="tab"
                aria-selected={name === view}
                onClick={() => setView(name)}
              >
                {name}
              </button>
            ))}
          </div>
          {view === "Charts" && history === null && <p>{problem ?? NOT_ASKED}</p>}
          {shownHistory && (
            <ServerChart key={source.url} {...shownHistory} chartData={chartData} showsAll />
          )}
          {view === "Messages" && <Messages sources={sources} />}
          {sources.map((each) => {
            const isShown = (name: typeof view): boolean => view === name && each === source;
            return (
              <div key={each.url}>
                <Kept isShown={isShown("Data")}>
                  <ZnodeBrowser source={each} drafts={drafts} />
                </Kept>
                <Kept isShown={isShown("Shell")}>
                  <ServerShell url={each.url} isShown={isShown("Shell")} />
                </Kept>
              </div>
            );
          })}
        </section>
        <section aria-label="Transitions, load and clients">
          {shownHistory && (
            <>
              <h2>Last transitions</h2>
              <p class="hint">Select one to see it in the chart of its role.</p>
              <LastTransitions {...shownHistory} />
            </>
          )}
          <h2>Load</h2>
          <LoadPlot
            name="requests"
            unit="/s"
            source={source}
            measure={(sample) => sample.requests}
          />
          <LoadPlot
            name="mean latency since the start"
            unit=" ms"
            source={source}
            measure={(sample) => sample.latencyMs}
          />
          <h2>Clients</h2>
          <Clients key={source.url} source={source} />
        </section>
      </div>
    </main>
  );
}

/** Renders its content from when it is first shown, and then only hides it, so no input is lost. */
function Kept(props: { readonly isShown: boolean; readonly children: ComponentChildren }) {
  const wasShown = useRef(false);
  wasShown.current ||= props.isShown;
  return wasShown.current ? <div hidden={!props.isShown}>{props.children}</div> : null;
}

interface CardProps {
  readonly chartData: ChartData;
  readonly source: Source;
  readonly selected: boolean;
  select(): void;
}

/** A server's role and last txn. A server that does not serve says what it is waiting for. */
function Card({ chartData, source, selected, select }: CardProps) {
  const { status, problem } = source;
  const peer =
    status === null ? undefined : source.chartHistory.historyOf(status.server)?.charts.get("peer");
  const kind = problem !== null ? "down" : (status?.mode ?? "joining");
  const zxid = status?.last_zxid ?? 0;

  let mode = status?.mode ?? peer?.state;
  if (problem !== null) mode = problem === NOT_ASKED ? "" : "silent";

  return (
    <button type="button" class={`card ${kind}`} aria-pressed={selected} onClick={select}>
      <b>{status === null ? source.url : `Server ${status.server}`}</b>{" "}
      <span class="mode">{mode}</span>
      <br />
      {problem ??
        `last transaction: ${zxid % COUNTER_SPAN} of epoch ${Math.floor(zxid / COUNTER_SPAN)}`}
      {problem === null && status?.mode === null && peer !== undefined && (
        <span class="waits">{meaningOf(chartData, peer.state)}</span>
      )}
    </button>
  );
}

escapeAllText(escapeLines);

const recording = document.getElementById("recording")?.textContent;
void chartDataOfPage().then((chartData) =>
  render(
    recording == null ? (
      <Live chartData={chartData} />
    ) : (
      <Recorded chartData={chartData} recording={JSON.parse(recording) as Recording} />
    ),
    document.body,
  ),
);
