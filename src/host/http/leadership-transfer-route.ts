/**
 * `POST /commands/lead?server=N`: makes another server of the ensemble the leader. Only the present
 * leader can do so.
 */

import type { IncomingMessage } from "node:http";
import { parseServerId, type ServerId } from "../../../spec/vocabulary.ts";
import type { OperatedServer, ServerView } from "../../server/admin/view.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";
import { problem } from "./snapshot-route.ts";

export interface LeadershipTransferRouteOptions {
  readonly path: string;
  readonly server: OperatedServer;
  /** Passes the request to the server. */
  readonly order: (successor: ServerId) => void;
}

const no = (status: number, error: string): HttpAnswer => problem(status, error, "lead");

export function leadershipTransferRoute({
  path,
  server: { view },
  order,
}: LeadershipTransferRouteOptions): HttpRoute {
  const handle = async (request: IncomingMessage, url: URL): Promise<HttpAnswer> => {
    if (request.method !== "POST") return { status: 405, headers: { allow: "POST" }, body: "" };
    const successor = parseServerId(url.searchParams.get("server") ?? "");
    if (successor === null) return no(400, "The number of a server is missing: ?server=N");
    const mode = view.mode();
    if (mode === null) return no(500, "This ZooKeeper instance is not currently serving requests");
    if (mode === "standalone") return no(409, "This server belongs to no ensemble");
    const leader = view.leaderId();
    if (leader === successor) return no(409, `Server ${successor} already leads`);
    if (mode !== "leader") return elsewhere(leader);
    const present = view.leadershipTransfer();
    if (present.isUnderWay) {
      return no(409, `The leadership is just being transferred to server ${present.successor}`);
    }
    order(successor);
    return outcome(view, successor);
  };
  // With GET, `lead` is Apache's short name for the command `leader`.
  return { path, method: "POST", handle };
}

/** A client that knows the other servers' addresses can ask them (`zoetrope lead`). */
function elsewhere(leader: ServerId | null): HttpAnswer {
  const error = `Only the leader can do this: ${leader === null ? "there is none" : `server ${leader}`}`;
  const body = JSON.stringify({ command: "lead", leader, error }, null, 2);
  return { status: 421, headers: { "content-type": "application/json" }, body };
}

function nextStep(view: ServerView): Promise<void> {
  return new Promise((resolve) => {
    const { end } = view.watchCharts(() => resolve(end()));
  });
}

async function outcome(view: ServerView, successor: ServerId): Promise<HttpAnswer> {
  while (view.leadershipTransfer().isUnderWay) await nextStep(view);
  const { refusal, elected: leader } = view.leadershipTransfer();
  if (refusal !== null) return no(409, `The leader has not changed: ${refusal}`);
  if (leader === null) {
    return no(500, "This server has stepped down and has not found a leader yet");
  }
  if (leader !== successor) {
    return no(500, `Server ${leader} was elected instead of server ${successor}`);
  }
  const body = JSON.stringify({ command: "lead", leader, error: null }, null, 2);
  return { headers: { "content-type": "application/json" }, body };
}
