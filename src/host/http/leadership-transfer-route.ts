/**
 * `POST /commands/lead?server=N`: makes another server of the ensemble the leader, and answers when
 * the election has ended. Only the current leader can do so. Apache ZooKeeper has no such command.
 */

import type { IncomingMessage } from "node:http";
import { parseServerId, type ServerId } from "../../../spec/vocabulary.ts";
import type { OperatedServer, ServerView } from "../../server/admin/view.ts";
import { commandFailure, methodNotAllowed, NOT_SERVING } from "./command-answers.ts";
import type { HttpAnswer, HttpRoute } from "./http-service.ts";

export interface LeadershipTransferRouteOptions {
  readonly path: string;
  readonly server: OperatedServer;
  /** Passes the request to the server. */
  readonly order: (successor: ServerId) => void;
}

const failure = (status: number, error: string) => commandFailure("lead", status, error);

export function leadershipTransferRoute({
  path,
  server: { view },
  order,
}: LeadershipTransferRouteOptions): HttpRoute {
  const handle = async (request: IncomingMessage, url: URL): Promise<HttpAnswer> => {
    if (request.method !== "POST") return methodNotAllowed("POST");

    const successor = parseServerId(url.searchParams.get("server") ?? "");
    if (successor === null)
      return failure(
        400,
        "Name the server that should become the leader: add ?server=N to the URL",
      );

    const mode = view.mode();
    if (mode === null) return failure(500, NOT_SERVING);
    if (mode === "standalone")
      return failure(409, "This server is standalone, so there is no leadership to transfer");

    const leader = view.leaderId();
    if (leader === successor) return failure(409, `Server ${successor} already leads`);
    if (mode !== "leader") return referToLeader(leader);

    const other = view.leadershipTransfer();
    if (other.isUnderWay) {
      return failure(
        409,
        `The leadership is already being transferred to server ${other.successor}`,
      );
    }

    order(successor);
    return awaitOutcome(view, successor);
  };

  // With GET, `lead` is Apache's short name for the command `leader`.
  return { path, method: "POST", handle };
}

/** Names the leader, so that a caller that knows its address (`zoetrope lead`) can ask there. */
function referToLeader(leader: ServerId | null): HttpAnswer {
  const who =
    leader === null ? "there is no leader at the moment" : `send the request to server ${leader}`;
  const error = `Only the leader can do this: ${who}`;
  const body = JSON.stringify({ command: "lead", leader, error }, null, 2);
  return { status: 421, headers: { "content-type": "application/json" }, body };
}

/** Resolves at the next step of any of the server's statecharts. */
function nextStep(view: ServerView): Promise<void> {
  return new Promise((resolve) => {
    const { end } = view.watchCharts(() => {
      end();
      resolve();
    });
  });
}

async function awaitOutcome(view: ServerView, successor: ServerId): Promise<HttpAnswer> {
  while (view.leadershipTransfer().isUnderWay) await nextStep(view);

  const { refusal, elected: leader } = view.leadershipTransfer();
  if (refusal !== null) return failure(409, `The leader has not changed: ${refusal}`);
  if (leader === null) {
    return failure(500, "This server has stepped down and has not found a leader yet");
  }
  if (leader !== successor) {
    return failure(500, `Server ${leader} was elected instead of server ${successor}`);
  }

  const body = JSON.stringify({ command: "lead", leader, error: null }, null, 2);
  return { headers: { "content-type": "application/json" }, body };
}
