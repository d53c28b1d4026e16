/**
 * The script of the lab: an ensemble in a browser tab. It runs the production servers with a
 * simulated network, disks and clocks. The reader injects faults or plays a prepared scene, and
 * watches the messages, logs and statecharts. A `LabSession` has all the state; this file draws it
 * on every animation frame.
 */

import { render } from "preact";
import { useEffect, useMemo, useReducer, useRef, useState } from "preact/hooks";
import { escapeLines } from "../../common/untrusted-text.ts";
import { Lanes } from "../player/lanes.tsx";
import { ShellPanel } from "../player/shell.tsx";
import { phasesOf, secondsText } from "../player/state-texts.ts";
import { type ChartData, chartDataOfPage } from "../viewer/chart-data.ts";
import { escapeAllText } from "../viewer/escaped-text.ts";
import { allCables, LabEnsemble } from "./lab-ensemble.ts";
import { Logs } from "./logs.tsx";
import { linkOf, scenarioOf } from "./scenario-text.ts";
import { ScenePlayer } from "./scene-player.tsx";
import type { Scene } from "./scenes.ts";
import { ServerPanel } from "./server-panel.tsx";
import { LabSession, type Pace } from "./session.ts";
import { Stage } from "./stage.tsx";

/** The menu of paces. A number is the simulated time per unit of real time. */
const PACES: readonly (readonly [string, Pace])[] = [
  ["automatic", "auto"],
  ["1 : 200", 0.005],
  ["1 : 20", 0.05],
  ["real time", 1],
  ["10 times as fast", 10],
];

/** At a faster pace, the names of messages in transit could not be read, and are left out. */
const MAX_PACE_FOR_NAMES = 0.06;

/** The simulated time that the sequence diagram shows. */
const LANES_WINDOW_MS = 160;

/** How long the button for sharing says what has become of the link. */
const SHARED_NOTICE_MS = 4000;

function sessionOfAddress(): LabSession {
  const shared = scenarioOf(location.hash);
  return shared === null ? new LabSession() : new LabSession(shared, { isShared: true });
}

function Lab({ chartData }: { readonly chartData: ChartData }) {
  const [session, setSession] = useState(sessionOfAddress);
  const [scene, setScene] = useState<Scene | null>(null);
  const [selected, select] = useState(1);
  const [view, setView] = useState<"server" | "messages">("server");
  const [sharedNotice, setSharedNotice] = useState<string | null>(null);
  const [, redraw] = useReducer((count: number) => count + 1, 0);

  // The animation loop is started once, and must always see the latest session.
  const latestSession = useRef(session);
  latestSession.current = session;

  useEffect(() => {
    let lastFrameMs = performance.now();
    let frame = 0;
    const tick = (nowMs: number): void => {
      const passedMs = nowMs - lastFrameMs;
      lastFrameMs = nowMs;
      void latestSession.current.frame(passedMs).then(() => redraw(undefined));
      frame = requestAnimationFrame(tick);
    };

    frame = requestAnimationFrame(tick);
    return () => cancelAnimationFrame(frame);
  }, []);

  const { ensemble } = session;
  const leader = ensemble.leader();
  const hosts = ensemble.servers.map(({ name }) => name);

  const replaceSession = (next: LabSession, nextScene: Scene | null = null): void => {
    latestSession.current.stop();
    next.pace = latestSession.current.pace;
    setSession(next);
    setScene(nextScene);
    select(1);
  };

  /** Begins a run that the link in the address, if there is one, does not describe. */
  const startAnew = (nextScene: Scene | null): void => {
    history.replaceState(null, "", location.pathname + location.search);
    const scenario = nextScene ? { seed: 1, servers: nextScene.servers, actions: [] } : undefined;
    replaceSession(new LabSession(scenario), nextScene);
  };

  // A link that differs only after the "#" does not load the page again.
  useEffect(() => {
    const follow = (): void => replaceSession(sessionOfAddress());
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  const hasBrokenLink = useMemo(
    () => location.hash !== "" && scenarioOf(location.hash) === null,
    [location.hash],
  );

  const share = async (): Promise<void> => {
    history.replaceState(null, "", linkOf(session.scenario));
    try {
      await navigator.clipboard.writeText(location.href);
      setSharedNotice("Link copied");
    } catch {
      setSharedNotice("Copy the link from the address bar");
    }
    setTimeout(() => setSharedNotice(null), SHARED_NOTICE_MS);
  };

  // One button cuts off the leader, or fixes all cables if any is cut.
  const isFullyConnected = ensemble.cutCables.size === 0;
  const switchCables = (): void => {
    if (isFullyConnected) {
      for (const action of allCables(ensemble, leader!.id, "cut")) session.act(action);
      return;
    }

    for (const cable of [...ensemble.cutCables]) {
      session.act({ do: "join", between: cable.split("-").map(Number) as [number, number] });
    }
  };

  return (
    <main>
      <header>
        <h1>Zoetrope</h1>
        <p>
          {session.servers} servers run in this page, with the same code as in production. Kill one,
          cut a connection or slow down a disk, and watch how they recover.
        </p>
        {hasBrokenLink && <p role="alert">The link is damaged, so this is not the shared run.</p>}
        {session.replayNotice !== null && (
          <p role="status">
            <b>{session.replayNotice}</b>
          </p>
        )}
      </header>
      <nav class="controls" aria-label="Controls">
        <button
          type="button"
          class="primary"
          onClick={() => {
            session.isPlaying = !session.isPlaying;
          }}
        >
          {session.isPlaying ? "Stop time" : "Let time pass"}
        </button>
        <button
          type="button"
          onClick={() => {
            session.isPlaying = false;
            void session.step().then(() => redraw(undefined));
          }}
        >
          Next transition
        </button>
        <label>
          Pace{" "}
          <select
            onChange={(event) => {
              session.pace = PACES[event.currentTarget.selectedIndex]?.[1] ?? "auto";
            }}
          >
            {PACES.map(([name]) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
        <time>{secondsText(ensemble.clock.nowMs)}</time>
        <button
          type="button"
          class="danger"
          disabled={leader === undefined}
          onClick={() => {
            if (leader !== undefined) session.act({ do: "kill", server: leader.id });
          }}
        >
          Kill the leader
        </button>
        <button
          type="button"
          class="danger"
          disabled={isFullyConnected && leader === undefined}
          onClick={switchCables}
        >
          {isFullyConnected ? "Cut off the leader" : "Reconnect all cables"}
        </button>
        <label>
          <input
            type="checkbox"
            checked={ensemble.writer.isOn}
            onChange={() => session.act({ do: "writer", isOn: !ensemble.writer.isOn })}
          />{" "}
          Write
        </label>
        <button type="button" onClick={() => startAnew(null)}>
          Start again
        </button>
        <button type="button" onClick={() => void share()}>
          {sharedNotice ?? "Share"}
        </button>
        <ScenePlayer
          ensemble={ensemble}
          scene={scene}
          act={(action) => session.act(action)}
          choose={(chosen) => (chosen === null ? setScene(null) : startAnew(chosen))}
        />
      </nav>
      <div class="columns">
        <div>
          <Stage
            ensemble={ensemble}
            selected={selected}
            showsNames={session.rate <= MAX_PACE_FOR_NAMES}
            select={select}
            toggleCable={(between, isCut) => session.act({ do: isCut ? "cut" : "join", between })}
          />
          <Logs ensemble={ensemble} />
          <ShellPanel
            lines={session.lines}
            prompt={session.prompt}
            typed={(line) => session.act({ do: "type", line })}
          />
        </div>
        <div>
          <div class="tabs views" role="tablist">
            <button
              type="button"
              role="tab"
              aria-selected={view === "server"}
              onClick={() => setView("server")}
            >
              Server {selected}
            </button>
            <button
              type="button"
              role="tab"
              aria-selected={view === "messages"}
              onClick={() => setView("messages")}
            >
              Messages
            </button>
          </div>
          {view === "server" ? (
            <ServerPanel
              ensemble={ensemble}
              server={selected}
              chartData={chartData}
              act={(action) => session.act(action)}
            />
          ) : (
            <Lanes
              lanes={hosts}
              messages={ensemble.messages
                .filter((message) => !message.isRoutine && message.protocol !== "client")
                .map((message) => ({ ...message, kind: message.protocol }))}
              marks={ensemble.servers.flatMap(({ id, name }) =>
                phasesOf(ensemble.chartHistory.historyOf(id)?.steps ?? []).map((phase) => ({
                  lane: name,
                  ...phase,
                })),
              )}
              nowMs={ensemble.clock.nowMs}
              windowMs={LANES_WINDOW_MS}
              timeText={secondsText}
              height={540}
            />
          )}
        </div>
      </div>
    </main>
  );
}

// For the browser's console and for tests.
Object.assign(globalThis, { zoetrope: { LabEnsemble } });

escapeAllText(escapeLines);

void chartDataOfPage().then((chartData) => render(<Lab chartData={chartData} />, document.body));
