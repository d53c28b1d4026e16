/**
 * Live view of a running ensemble, served by the AdminServer; `?with=host:port,…` adds other
 * servers.
 */

import { render } from "preact";
import { useReducer, useState } from "preact/hooks";
import type { Recording } from "../../common/incidents/recording.ts";
import { ServerStory } from "../player/server-story.tsx";
import { meaningOf } from "../player/state-texts.ts";
import { type Atlas, atlasOfPage } from "../viewer/atlas.ts";
import { Clients } from "./clients.tsx";
import { headlineOf } from "./headline.ts";
import { LoadPlot } from "./load-plot.tsx";
import { Messages } from "./messages.tsx";
import { Recorded } from "./recorded.tsx";
import { useRepeated } from "./repeat.ts";
import { ServerShell } from "./server-shell.tsx";
import { NOT_ASKED, Source } from "./source.ts";
import { ZnodeBrowser } from "./znode-browser.tsx";

const REFRESH_MS = 1000;
const COUNTER_SPAN = 2 ** 32;
/**
 * Messages are those of all servers, the others belong to the selected one. The last two make the
 * page a client of it.
 */
const VIEWS = ["Charts", "Messages", "Data", "Shell"] as const;

function sourcesOfPage(): readonly Source[] {
  const others = new URL(location.href).searchParams.get("with")?.split(",") ?? [];
  return [
    location.origin,
    ...others.filter((it) => it !== "").map((address) => `http://${address}`),
  ].map((url) => new Source(url));
}

function Live({ atlas }: { readonly atlas: Atlas }) {
  const [sources] = useState(sourcesOfPage);
  const [selected, select] = useState(0);
  const [view, setView] = useState<(typeof VIEWS)[number]>("Charts");
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const asked = (): void => redraw(undefined);
  useRepeated(sources, REFRESH_MS, (it) => it.refresh(), asked);
  const source = sources[selected] as Source;
  const { status, silence } = source;
  const story = status === null || silence !== null ? null : source.film.historyOf(status.server);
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
            atlas={atlas}
            source={each}
            selected={index === selected}
            select={() => select(index)}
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
          {view === "Charts" && story === null && <p>{silence ?? NOT_ASKED}</p>}
          {view === "Charts" && story !== null && (
            <ServerStory
              key={source.url}
              story={story}
              atlas={atlas}
              momentText={source.momentText}
            />
          )}
          {view === "Messages" && <Messages sources={sources} />}
          {view === "Data" && <ZnodeBrowser key={source.url} url={source.url} />}
          {view === "Shell" && <ServerShell key={source.url} url={source.url} />}
        </section>
        <section aria-label="Load and clients">
          <h2>Load</h2>
          <LoadPlot name="requests" unit="/s" source={source} of={(it) => it.requests} />
          <LoadPlot
            name="mean latency since the start"
            unit=" ms"
            source={source}
            of={(it) => it.latencyMs}
          />
          <h2>Clients</h2>
          <Clients key={source.url} source={source} />
        </section>
      </div>
    </main>
  );
}

interface CardProps {
  readonly atlas: Atlas;
  readonly source: Source;
  readonly selected: boolean;
  select(): void;
}

function Card({ atlas, source, selected, select }: CardProps) {
  const { status, silence } = source;
  const peer =
    status === null ? undefined : source.film.historyOf(status.server)?.charts.get("peer");
  const kind = silence !== null ? "down" : (status?.mode ?? "joining");
  const mode =
    silence === null ? (status?.mode ?? peer?.state) : silence === NOT_ASKED ? "" : "silent";
  const zxid = status?.last_zxid ?? 0;
  return (
    <button type="button" class={`card ${kind}`} aria-pressed={selected} onClick={select}>
      <b>{status === null ? source.url : `Server ${status.server}`}</b>{" "}
      <span class="mode">{mode}</span>
      <br />
      {silence ?? `last txn: ${zxid % COUNTER_SPAN} of epoch ${Math.floor(zxid / COUNTER_SPAN)}`}
      {silence === null && status?.mode === null && peer !== undefined && (
        <span class="waits">{meaningOf(atlas, peer.state)}</span>
      )}
    </button>
  );
}

const recording = document.getElementById("recording")?.textContent;
void atlasOfPage().then((atlas) =>
  render(
    recording == null ? (
      <Live atlas={atlas} />
    ) : (
      <Recorded atlas={atlas} recording={JSON.parse(recording) as Recording} />
    ),
    document.body,
  ),
);
