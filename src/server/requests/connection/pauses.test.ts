import { expect, test } from "vitest";
import type { ClientConnection } from "./client-connection.ts";
import { Pauses } from "./pauses.ts";

/**
 * A client whose last request arrived at 0 ms, and the first moment at which it counts as pausing.
 */
function client() {
  const pauses = new Pauses();
  const connection = {
    lastActiveMs: 0,
    previousSilenceMs: 0,
    lastReplyMs: 0,
    queue: { length: 0 },
    account: { deferred: null },
    decoder: { pendingBytes: 0, awaitedFrameBytes: 0 },
    unflushedBytes: 0,
  };
  const isPausing = (nowMs: number) =>
    pauses.isPausing(connection as unknown as ClientConnection, nowMs);
  isPausing(0);

  return {
    connection,
    asks(atMs: number, { answeredMs }: { answeredMs: number }): void {
      connection.lastActiveMs = atMs;
      isPausing(atMs);
      connection.lastReplyMs = answeredMs;
    },
    firstPauseMs(): number | undefined {
      const fromMs = connection.lastReplyMs;
      return Array.from({ length: 1000 }, (_, index) => fromMs + index).find(isPausing);
    },
  };
}

test("a client that sends nothing more pauses after 200 ms", () => {
  expect(client().firstPauseMs()).toBe(200);
});

test("a client that sends rarely does not pause when its next request is near", () => {
  const { connection, firstPauseMs } = client();
  connection.previousSilenceMs = 250;
  expect(firstPauseMs()).toBe(450);

  connection.previousSilenceMs = 1000;
  expect(firstPauseMs()).toBe(200);
});

test("a client pauses shortly after an answer, when a request that follows at once has not come", () => {
  const { asks, firstPauseMs } = client();
  asks(50, { answeredMs: 60 });
  expect(firstPauseMs()).toBe(65);
});

test("after a slow answer, a client does not pause until its next request is long overdue", () => {
  const { asks, firstPauseMs } = client();
  asks(50, { answeredMs: 90 });
  expect(firstPauseMs()).toBe(150);
});

test("requests that follow each other at once do not shorten the client's interval", () => {
  const { asks, firstPauseMs } = client();
  asks(50, { answeredMs: 50 });
  asks(51, { answeredMs: 90 });
  expect(firstPauseMs()).toBe(150);
});

test.for(
  Object.entries({
    "waits for its answer": { queue: { length: 1 } },
    "waits to be executed": { account: { deferred: {} } },
    "has arrived in part": { decoder: { pendingBytes: 3, awaitedFrameBytes: 0 } },
    "has an answer that is held back": { unflushedBytes: 20 },
  }),
)("a client does not pause while a request %s", ([, fields]) => {
  const { connection, firstPauseMs } = client();
  Object.assign(connection, fields);
  expect(firstPauseMs()).toBeUndefined();
});
