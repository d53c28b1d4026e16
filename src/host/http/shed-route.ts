/**
 * `POST /commands/shed_connections` with `{"percentage": 25}`: disconnects that share of this
 * server's clients, which then connect to other servers (ShedConnectionsCommand of Apache ZooKeeper
 * 3.10).
 */

import type { IncomingMessage } from "node:http";
import type { OperatedServer } from "../../server/admin/view.ts";
import { commandFailure, methodNotAllowed, NOT_SERVING } from "./command-answers.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";

interface ShedRouteOptions {
  /** The path below which the commands are, such as `/commands`. */
  readonly commandUrl: string;
  readonly server: OperatedServer;
  /** Passes the request to the server, which has carried it out when this function returns. */
  readonly order: (percentage: number) => void;
}

/** The command's name, and Apache's short form of it. */
const NAMES = ["shed_connections", "shed"];

const MAX_BODY_CHARACTERS = 4096;

const failure = (status: number, error: string) =>
  commandFailure("shed_connections", status, error);

export function shedRoutes({ commandUrl, server: { view }, order }: ShedRouteOptions): HttpRoute[] {
  const handle = async (request: IncomingMessage): Promise<HttpAnswer> => {
    if (request.method !== "POST") return methodNotAllowed("POST");

    const percentage = await percentageIn(request);
    if (typeof percentage === "string") return failure(400, percentage);
    if (view.mode() === null) return failure(500, NOT_SERVING);

    const before = view.counters.connectionsShed;
    order(percentage);

    const body =
      `{\n  "connections_shed" : ${view.counters.connectionsShed - before},\n` +
      `  "percentage_requested" : ${percentage},\n` +
      '  "command" : "shed_connections",\n  "error" : null\n}';
    return { headers: { "content-type": "application/json" }, body };
  };

  return NAMES.map((name) => ({ path: `${commandUrl}/${name}`, handle }));
}

/** The percentage in the request's body, or the reason why that body is refused. */
async function percentageIn(request: IncomingMessage): Promise<number | string> {
  let given: unknown;
  try {
    const text = await bodyOf(request);
    given = text.trim() === "" ? undefined : JSON.parse(text)?.percentage;
  } catch (error) {
    return `Invalid JSON or failed to read request body: ${(error as Error).message}`;
  }
  if (given === undefined) return "Missing required field: percentage";

  // Apache also takes a number in quotes, and drops a fraction.
  const percentage = typeof given === "string" && /^\d+$/.test(given) ? Number(given) : given;
  const isValid = typeof percentage === "number" && percentage >= 0 && percentage <= 100;
  return isValid ? Math.trunc(percentage) : "Percentage must be between 0 and 100";
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  // The rest of a long body is read too, because leaving the loop would close the connection.
  let text = "";
  for await (const chunk of request) {
    if (text.length <= MAX_BODY_CHARACTERS) text += String(chunk);
  }

  if (text.length > MAX_BODY_CHARACTERS)
    throw new Error(`the body has more than ${MAX_BODY_CHARACTERS} characters`);
  return text;
}
