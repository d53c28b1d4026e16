/**
 * Apache ZooKeeper's AdminServer (JettyAdminServer): the operator's commands as JSON below
 * `admin.commandURL`, and health probes.
 */
import type { IncomingMessage } from "node:http";
import { ADMIN_COMMAND_NAMES, answerCommand } from "../../server/admin/admin-commands.ts";
import { healthOf } from "../../server/admin/health.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import { builtFile } from "./built-file.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";

/** The live page (src/web/live) as built by `scripts/web`. */
const LIVE_PAGE = "live.html";

export function adminRoutes(server: OperatedServer, commandUrl: string): HttpRoute[] {
  const index = (request: IncomingMessage): HttpAnswer =>
    refused(request) ?? { body: indexPage(commandUrl) };
  return [
    { path: "/livez", urgent: true, handle: () => probe(server, "live") },
    { path: "/readyz", urgent: true, handle: () => probe(server, "ready") },
    { path: "/", handle: (request) => refused(request) ?? livePage() },
    { path: commandUrl, handle: index },
    { path: `${commandUrl}/`, handle: index },
    {
      path: `${commandUrl}/*`,
      handle: (request, url) =>
        refused(request) ?? {
          headers: { "content-type": "application/json" },
          body: answerCommand(
            server,
            decoded(url.pathname.slice(commandUrl.length + 1)),
            (name) => url.searchParams.get(name) ?? undefined,
          ),
        },
    },
  ];
}

/** Like Jetty, only GET and HEAD are allowed. */
export function refused({ method }: IncomingMessage): HttpAnswer | null {
  if (method === "GET" || method === "HEAD") return null;
  return method === "TRACE"
    ? { status: 403, body: "" }
    : { status: 405, headers: { allow: "GET, HEAD" }, body: "" };
}

function livePage(): HttpAnswer {
  const page = builtFile(LIVE_PAGE);
  if (page === null) {
    return { status: 404, body: "The live page is not built: npm run build makes it.\n" };
  }
  return { headers: { "content-type": "text/html; charset=utf-8" }, body: page };
}

function indexPage(commandUrl: string): string {
  return ADMIN_COMMAND_NAMES.map(
    (name) => `<a href="${commandUrl}/${name}">${name}</a>\n<br/>\n`,
  ).join("");
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Plain text for people and `kubectl describe`: `ok`, or the reason for a failure. */
function probe(server: OperatedServer, question: "live" | "ready"): HttpAnswer {
  const { [question]: answer } = healthOf(server.view);
  return {
    status: answer.ok ? 200 : 503,
    headers: { "content-type": "text/plain; charset=utf-8" },
    body: `${answer.ok ? "ok" : "no"}: ${answer.why}\n`,
  };
}
