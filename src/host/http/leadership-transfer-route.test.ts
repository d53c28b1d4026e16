import type { IncomingMessage } from "node:http";
import { expect, test } from "vitest";
import { exampleServer, memberConfig } from "../../../harness/in-memory/example-server-view.ts";
import type { ServerId } from "../../../spec/vocabulary.ts";
import type { LeadershipTransferView, ServerView } from "../../server/admin/view.ts";
import type { Caller } from "./http-service.ts";
import { leadershipTransferRoute } from "./leadership-transfer-route.ts";

interface Asked {
  readonly view?: Partial<ServerView>;
  readonly method?: string;
  readonly query?: string;
}

const id = (number: number): ServerId => number as ServerId;
const transfer = (data: Partial<LeadershipTransferView>): LeadershipTransferView => ({
  successor: id(2),
  refusal: null,
  elected: null,
  isUnderWay: false,
  ...data,
});

/** Asks server 1, which leads servers 1 and 2. `ordered`: the successors that it was given. */
async function ask({ view, method = "POST", query = "?server=2" }: Asked) {
  const server = exampleServer("leader", memberConfig);
  const ordered: number[] = [];
  const route = leadershipTransferRoute({
    path: "/commands/lead",
    server: { ...server, view: { ...server.view, leaderId: () => id(1), ...view } },
    order: (successor) => ordered.push(successor),
  });
  const request = { method };

  const answer = await route.handle(
    request as IncomingMessage,
    new URL(`http://localhost/commands/lead${query}`),
    {} as Caller,
  );
  const { error } =
    answer.body === ""
      ? { error: "" }
      : (JSON.parse(answer.body as string) as { error: string | null });

  return { status: answer.status ?? 200, error, ordered };
}

test.each<[string, Asked, number, string]>([
  ["a page or a crawler that follows links", { method: "GET" }, 405, ""],
  [
    "a request without a server",
    { query: "" },
    400,
    "Name the server that should become the leader: add ?server=N to the URL",
  ],
  ["the leader's own number", { query: "?server=1" }, 409, "Server 1 already leads"],
  [
    "a standalone server",
    { view: { mode: () => "standalone" } },
    409,
    "This server is standalone, so there is no leadership to transfer",
  ],
  [
    "a follower",
    { view: { mode: () => "follower", leaderId: () => id(3) } },
    421,
    "Only the leader can do this: send the request to server 3",
  ],
  [
    "a leader that is doing it already",
    { view: { leadershipTransfer: () => transfer({ successor: id(3), isUnderWay: true }) } },
    409,
    "The leadership is already being transferred to server 3",
  ],
])("refused without an order: %s", async (_, asked, status, error) => {
  expect(await ask(asked)).toEqual({ status, error, ordered: [] });
});

test("the answer names the new leader", async () => {
  const refused = await ask({
    view: { leadershipTransfer: () => transfer({ refusal: "server 2 is unreachable" }) },
  });
  expect(refused).toEqual({
    status: 409,
    error: "The leader has not changed: server 2 is unreachable",
    ordered: [2],
  });

  /** The transfer is under way from the order until the next step of a chart. */
  const leaders = (elected: number | null): Partial<ServerView> => {
    const views = [transfer({}), transfer({ isUnderWay: true })];
    return {
      leadershipTransfer: () => views.shift() ?? transfer({ elected: elected as ServerId | null }),
      watchCharts: (stepped) => {
        setImmediate(() =>
          stepped("transfer", "", { context: {}, done: false }, { type: "LEADER_FOUND" }),
        );
        return { running: [], end: () => {} };
      },
    };
  };

  expect(await ask({ view: leaders(null) })).toMatchObject({
    status: 500,
    error: expect.stringContaining("has not found a leader"),
  });
  expect(await ask({ view: leaders(2) })).toEqual({ status: 200, error: null, ordered: [2] });

  const other = await ask({ view: leaders(3) });
  expect(other).toEqual({
    status: 500,
    error: "Server 3 was elected instead of server 2",
    ordered: [2],
  });
});
