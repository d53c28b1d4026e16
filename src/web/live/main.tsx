/** Live view of a running ensemble, served by the AdminServer; `?with=host:port,…` adds other servers. */

import { FIGURES } from "virtual:figures";
import { render } from "preact";
import { useReducer, useState } from "preact/hooks";
import type { Recording } from "../../common/incidents/recording.ts";
import { ServerStory } from "../player/server-story.tsx";
import { meaningOf } from "../player/state-texts.ts";
import { Clients } from "./clients.tsx";
import { headlineOf } from "./headline.ts";
import { Messages } from "./messages.tsx";
import { Recorded } from "./recorded.tsx";
import { useRepeated } from "./repeat.ts";
import { ServerShell } from "./server-shell.tsx";
import { type Moment, NOT_ASKED, Source } from "./source.ts";
import { ZnodeBrowser } from "./znode-browser.tsx";

const REFRESH_MS = 1000;
const COUNTER_SPAN = 2 ** 32;
/** Messages are those of all servers, the others belong to the selected one. The last two make the page a client of it. */
const VIEWS = ["Charts", "Messages", "Data", "Shell"] as const;

function sourcesOfPage(): readonly Source[] {
  const others = new URL(location.href).searchParams.get("with")?.split(",") ?? [];
  return [location.origin, ...others.filter((it) => it !== "").map((address) => `http://${address}`)].map(
    (url) => new Source(url),
  );
}

function Live() {
  const [sources] = useState(sourcesOfPage);
  const [selected, select] = useState(0);
  const [view, setView] = useState<(typeof VIEWS)[number]>("Charts");
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const asked = (): void => redraw(undefined);
  useRepeated(sources, REFRESH_MS, (it) => it.refresh(), asked);
  const source = sources[selected] as Source;
  const { status, silence } = source;
  const story = status === null || silence !== null ? null : source.film.story(status.server);
  return (
    <main>
      <h1>Zoetrope</h1>
      <p class="headline" aria-live="polite">
        {headlineOf(sources)}
      </p>
      <div class="servers">
        {sources.map((each, index) => (
          <Card key={each.url} source={each} selected={index === selected} select={() => select(index)} />
        ))}
      </div>
      <div class="columns">
        <section aria-label={view}>
          <div class="tabs" role="tablist">
            {VIEWS.map((name) => (
              <button key={name} type="button" role="tab" aria-selected={name === view} onClick={() => setView(name)}>
                {name}
              </button>
            ))}
          </div>
          {view === "Charts" && story === null && <p>{silence ?? NOT_ASKED}</p>}
          {view === "Charts" && story !== null && (
            <ServerStory key={source.url} story={story} figures={FIGURES} momentText={source.momentText} />
          )}
          {view === "Messages" && <Messages sources={sources} />}
          {view === "Data" && <ZnodeBrowser key={source.url} url={source.url} />}
          {view === "Shell" && <ServerShell key={source.url} url={source.url} />}
        </section>
        <section aria-label="Load and clients">
          <h2>Load</h2>
          <Sparkline name="requests per second" source={source} of={(it) => it.requests} />
          <Sparkline name="mean latency, ms" source={source} of={(it) => it.latencyMs} />
          <h2>Clients</h2>
          <Clients key={source.url} source={source} />
        </section>
      </div>
    </main>
  );
}

interface CardProps {
  readonly source: Source;
  readonly selected: boolean;
  select(): void;
}

function Card({ source, selected, select }: CardProps) {
  const { status, silence } = source;
  const peer = status === null ? undefined : source.film.story(status.server)?.charts.get("peer");
  const kind = silence !== null ? "down" : (status?.mode ?? "joining");
  const mode = silence === null ? (status?.mode ?? peer?.state) : silence === NOT_ASKED ? "" : "silent";
  const zxid = status?.last_zxid ?? 0;
  return (
    <button type="button" class={`card ${kind}`} aria-pressed={selected} onClick={select}>
      <b>{status === null ? source.url : `Server ${status.server}`}</b> <span class="mode">{mode}</span>
      <br />
      {silence ?? `last txn: ${zxid % COUNTER_SPAN} of epoch ${Math.floor(zxid / COUNTER_SPAN)}`}
      {silence === null && status?.mode === null && peer !== undefined && (
        <span class="waits">{meaningOf("peer", peer.state)}</span>
      )}
    </button>
  );
}

interface SparklineProps {
  readonly name: string;
  readonly source: Source;
  of(moment: Moment): number;
}

const WIDTH = 480;
const HEIGHT = 56;

function Sparkline({ name, source, of }: SparklineProps) {
  const values = source.moments.map(of);
  const most = Math.max(1, ...values);
  const points = values.map((value, at) => `${(at * WIDTH) / 119},${HEIGHT - (value / most) * (HEIGHT - 4)}`);
  return (
    <figure>
      <figcaption>
        {name}: <b>{source.silence === null ? Math.round((values.at(-1) ?? 0) * 100) / 100 : "unknown"}</b>
      </figcaption>
      <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label={name}>
        <polyline points={points.join(" ")} />
      </svg>
    </figure>
  );
}

const recording = document.getElementById("recording")?.textContent;
render(recording == null ? <Live /> : <Recorded recording={JSON.parse(recording) as Recording} />, document.body);
