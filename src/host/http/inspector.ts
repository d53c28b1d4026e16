/**
 * Shows a server's running statecharts in Stately's inspector, a web application for xstate. The
 * server sends each step as a message on a WebSocket, and the page `/inspector` passes these
 * messages to the inspector in a frame. No other page of the server loads anything from another
 * site.
 */
import type { WebSocket } from "ws";
import { Inspection } from "../../common/charts/inspection.ts";
import type { Logger } from "../../common/io/environment.ts";
import type { ServerView } from "../../server/admin/view.ts";
import { monitoringFailure } from "../logging/monitoring-failure.ts";
import { refuseUnlessGet } from "./command-answers.ts";
import type { HttpRoute } from "./http-service.ts";
import { INSPECTION_PATH } from "./web-clients.ts";

const INSPECTOR = "https://stately.ai/inspect";

/** Keeps the connection open while no chart changes. */
const PING_MS = 10_000;

/** A receiver that lags behind by this much is disconnected. */
const MAX_UNSENT_BYTES = 2 ** 22;

/** Sends the charts that are running now, and then every step, until the WebSocket closes. */
export function sendInspection(view: ServerView, webSocket: WebSocket, logger: Logger): void {
  const inspection = new Inspection({
    server: view.config.serverId,
    wallMs: () => view.wallMs(),
    send: (message) => {
      if (webSocket.bufferedAmount > MAX_UNSENT_BYTES) {
        webSocket.terminate();
      } else {
        webSocket.send(JSON.stringify(message, withoutBigInt));
      }
    },
  });

  // A watcher is called inside a step of the server, which an exception would stop.
  const { running, end } = view.watchCharts((...step) => {
    try {
      inspection.step(...step);
    } catch (error) {
      logger(monitoringFailure(error));
      webSocket.terminate();
    }
  });

  const pings = setInterval(() => webSocket.ping(), PING_MS);
  webSocket.on("error", () => webSocket.terminate());
  webSocket.on("close", () => {
    clearInterval(pings);
    end();
  });

  for (const { name, state, content } of running) inspection.actor(name, state, content);
}

/** Serves the page that embeds the inspector. */
export function inspectorRoute(): HttpRoute {
  return {
    path: "/inspector",
    handle: (request) =>
      refuseUnlessGet(request) ?? {
        headers: { "content-type": "text/html; charset=utf-8" },
        body: INSPECTOR_PAGE,
      },
  };
}

/** JSON.stringify throws for a bigint. */
function withoutBigInt(_key: string, value: unknown): unknown {
  return typeof value === "bigint" ? String(value) : value;
}

/**
 * The inspector asks its parent for messages when it is loaded. `?with=host:port,…` adds other
 * servers.
 */
const INSPECTOR_PAGE = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>Zoetrope: inspector</title>
<style>
:root { color-scheme: light dark; font: 15px/1.5 system-ui, sans-serif; }
body { display: flex; flex-direction: column; height: 100vh; margin: 0; }
p { margin: 8px 16px; }
iframe { flex: 1; border: 0; }
</style>
</head>
<body>
<p id="note" aria-live="polite">Stately's inspector is loaded from stately.ai.</p>
<iframe title="Stately's inspector" src="${INSPECTOR}"></iframe>
<script>
const inspector = document.querySelector("iframe").contentWindow;
const waiting = [];
let target = null;
const pass = (message) => {
  if (target === null) waiting.push(message);
  else inspector.postMessage(message, target);
};
addEventListener("message", ({ source, origin, data }) => {
  if (source !== inspector || data?.type !== "@statelyai.connected") return;
  target = origin;
  for (const message of waiting.splice(0)) pass(message);
});
const others = new URL(location.href).searchParams.get("with")?.split(",") ?? [];
for (const address of [location.host, ...others]) {
  const scheme = location.protocol === "https:" ? "wss://" : "ws://";
  const socket = new WebSocket(scheme + address + "${INSPECTION_PATH}");
  let opened = false;
  socket.onopen = () => (opened = true);
  socket.onmessage = ({ data }) => pass(JSON.parse(data));
  // A page cannot read why a WebSocket was refused, only whether the server answers at all.
  socket.onclose = () => {
    const tell = (text) => () => {
      document.getElementById("note").textContent = address + " " + text;
    };
    fetch("//" + address + "/commands/ruok", { mode: "no-cors" }).then(
      opened
        ? tell("has closed the connection. Reload this page to see its charts again.")
        : tell(
            "does not send its charts to this page: " +
              "see zoetrope.adminClients and zoetrope.adminOrigins in its zoo.cfg.",
          ),
      tell("does not respond. Reload this page when the server runs again."),
    );
  };
}
</script>
</body>
</html>
`;
