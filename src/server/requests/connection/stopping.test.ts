/** How a server that is told to stop lets its clients go, without failing a request. */
import { expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";

test("idle clients are disconnected at once, and a busy one after its answer", () => {
  const server = new StandaloneServer();
  const idle = server.connect();
  const busy = server.connect();
  const withoutSession = server.accept();
  const disconnect = () => server.turn((effects) => server.service.disconnectAnswered(effects));
  server.immediate = false;
  busy.pipeline([op.create("/a")]);

  disconnect();
  expect(idle.closed).toBe(true);
  expect(withoutSession.closed).toBe(true);
  expect(busy.closed).toBe(false);

  server.commit();
  server.endTurn();
  disconnect();
  expect(busy.replies()).toMatchObject([{ err: ErrorCode.OK }]);
  expect(busy.closed).toBe(true);
});
