/**
 * The routes of the AdminServer that only read, as in Apache ZooKeeper's JettyAdminServer: the
 * monitoring commands as JSON below `admin.commandURL`. It also has the probes `/livez` and
 * `/readyz`, and the live page at `/`.
 */
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import {
  ADMIN_COMMAND_NAMES,
  answerCommand,
  showsFiles,
  showsPaths,
} from "../../server/admin/admin-commands.ts";
import { healthOf } from "../../server/admin/health.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import { builtFile } from "./built-file.ts";
import { isFromThisMachine } from "./callers.ts";
import { commandFailure, refuseUnlessGet } from "./command-answers.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";

/** The live page (src/web/live) as built by `scripts/web`. */
const LIVE_PAGE = "live.html";

/** Only a checkout can lack the page: its servers start before the page is built. */
const PAGE_NOT_BUILT =
  "The live page is not built yet. After npm start, it appears here within about a minute.\n" +
  "If you have started this server in another way, run npm run build.\n";

const PATHS_ARE_PRIVATE =
  "This command shows the paths of znodes. Send it to localhost on the server's own machine, or " +
  "authenticate as the super user or with a client certificate";

/**
 * @param commandUrl the path below which the commands are, such as `/commands`
 * @param forSuperUser restricts a route to the super user
 */
export function adminRoutes(
  server: OperatedServer,
  commandUrl: string,
  forSuperUser: (operation: string, route: HttpRoute) => HttpRoute,
): HttpRoute[] {
  const index = (request: IncomingMessage): HttpAnswer =>
    refuseUnlessGet(request) ?? { body: indexPage(commandUrl) };

  const run = (name: string, url: URL): HttpAnswer | Promise<HttpAnswer> => {
    const answer = (): HttpAnswer => ({
      headers: { "content-type": "application/json" },
      body: answerCommand(server, name, (key) => url.searchParams.get(key) ?? undefined),
    });

    if (!showsFiles(name)) return answer();
    return new Promise<void>((listed) => server.view.host.listDataFiles(listed)).then(answer);
  };

  const command: HttpRoute["handle"] = (request, url, caller) => {
    const name = decoded(url.pathname.slice(commandUrl.length + 1));
    const { headers } = request;

    // ACLs do not apply to commands, so a stranger gets none that shows paths.
    const hasCertificate = (caller.socket as Partial<TLSSocket>).authorized === true;
    const isKnown = hasCertificate || isFromThisMachine(headers, caller.socket);
    if (isKnown || !showsPaths(name)) return run(name, url);

    if (headers.authorization === undefined) return commandFailure(name, 401, PATHS_ARE_PRIVATE);
    const route = forSuperUser(name, { path: url.pathname, handle: () => run(name, url) });
    return route.handle(request, url, caller);
  };

  return [
    { path: "/livez", urgent: true, handle: () => probe(server, "live") },
    { path: "/readyz", urgent: true, handle: () => probe(server, "ready") },
    { path: "/", handle: (request) => refuseUnlessGet(request) ?? livePage() },
    { path: commandUrl, handle: index },
    { path: `${commandUrl}/`, handle: index },
    {
      path: `${commandUrl}/*`,
      handle: (request, url, caller) => refuseUnlessGet(request) ?? command(request, url, caller),
    },
  ];
}

/** All requests share one reading of the page, so a flood takes no descriptors or memory. */
let pageReading: Promise<Buffer | null> | null = null;

async function livePage(): Promise<HttpAnswer> {
  let page: Buffer | null = null;
  try {
    pageReading ??= builtFile(LIVE_PAGE);
    page = await pageReading;
  } finally {
    // The next request tries again.
    if (page === null) pageReading = null;
  }

  if (page === null) {
    return { status: 404, headers: { refresh: "3" }, body: PAGE_NOT_BUILT };
  }
  return { headers: { "content-type": "text/html; charset=utf-8" }, body: page };
}

/** A list of links to all commands. */
function indexPage(commandUrl: string): string {
  return ADMIN_COMMAND_NAMES.map(
    (name) => `<a href="${commandUrl}/${name}">${name}</a>\n<br/>\n`,
  ).join("");
}

/** Resolves percent escapes; text with a malformed escape stays as it is. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Plain text for people and `kubectl describe`: `ok`, or the reason for a failure. */
function probe(server: OperatedServer, question: "live" | "ready"): HttpAnswer {
  const answer = healthOf(server.view)[question];
  return {
    status: answer.ok ? 200 : 503,
    headers: { "content-type": "text/plain; charset=utf-8" },
    body: `${answer.ok ? "ok" : "no"}: ${answer.why}\n`,
  };
}
