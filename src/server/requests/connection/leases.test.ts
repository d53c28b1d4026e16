/** The times of a lease. model-tests/scenarios/leases.test.ts checks what they guarantee. */
import { expect, test } from "vitest";
import { Timers } from "../../../common/io/timers.ts";
import { ping } from "../../../testing/support/raw-requests.ts";
import {
  chartsWithoutTimers,
  StandaloneServer,
} from "../../../testing/support/standalone-server.ts";

/** A follower with a session of 6 s. The test confirms its reports. */
function follower() {
  let deadlineMs = Number.POSITIVE_INFINITY;
  let checks = 0;
  const timer = (_: string, delayMs: number | null): void => {
    deadlineMs = server.time.ms + (delayMs ?? Number.POSITIVE_INFINITY);
  };

  const server = new StandaloneServer(
    {},
    null,
    Object.assign(chartsWithoutTimers(), { timers: new Timers(timer) }),
    false,
  );
  server.service.open(Object.assign(server, { mode: "follower", renew: () => {} }));

  /** Lets the time pass with the timers that are due. Returns how many have fired so far. */
  const wait = (ms: number): number => {
    const endMs = server.time.ms + ms;
    for (; deadlineMs <= endMs; checks++) {
      server.time.ms = deadlineMs;
      server.turn(() => server.service.leases.fire());
    }
    server.pass(endMs - server.time.ms);
    return checks;
  };

  const confirm = (): void => {
    server.service.renewed();
    server.endTurn();
  };

  return { server, client: server.connect(6000), confirm, wait };
}

test("after a third of the timeout, answers wait for the leader's confirmation", () => {
  const { server, client, confirm } = follower();
  server.pass(1999);
  expect(client.ask(...ping)).toHaveLength(1);
  server.pass(1);
  expect(client.ask(...ping)).toEqual([]);
  confirm();
  expect(client.replies()).toHaveLength(1);
});

test("a confirmation counts from when the reported client was heard, however late it comes", () => {
  const { server, client, confirm } = follower();
  server.pass(1000);
  client.ask(...ping);
  server.pass(1900);
  client.ask(...ping);
  server.time.ms += 100;
  confirm();
  expect(client.replies()).toEqual([]);
});

test("without a confirmation, a client is sent away after half of its timeout, and cannot come back", () => {
  const { server, client, wait } = follower();
  server.pass(1000);
  client.ask(...ping);
  wait(1999);
  expect(client.closed).toBe(false);
  expect(wait(1)).toBe(2);
  expect([client.closed, server.logMessages]).toMatchObject([
    true,
    [{ level: "warn", data: { count: 1 } }],
  ]);
  const again = server.accept();
  expect([again.connect({ sessionId: client.sessionId }), again.closed]).toEqual([null, true]);
});

test("the deadlines of a thousand clients share their checks", () => {
  const { server, wait } = follower();
  const clients = Array.from({ length: 1000 }, (_, i) => server.connect(4000 + i));
  server.service.suspend(10_000);
  server.endTurn();
  expect(wait(2525)).toBe(21);
  expect(clients.every(({ closed }) => closed)).toBe(true);
});

test("a confirmation that has waited while the server was frozen keeps the client", () => {
  const { server, client, confirm } = follower();
  server.pass(1000);
  client.ask(...ping);
  server.time.ms += 2500;
  server.service.leases.fire();
  confirm();
  expect(client.closed).toBe(false);
});

test.for([
  [5999, 1],
  [6000, 0],
] as const)("a client that was silent for %i ms gets %i answers", ([silentMs, answers]) => {
  const { server, client, confirm } = follower();
  server.pass(silentMs);
  client.ask(...ping);
  confirm();
  expect([client.replies().length, client.closed]).toEqual([answers, answers === 0]);
});

test("a reconnection does not extend the timeout beyond what the next leader would know", () => {
  const { server, client } = follower();
  expect(server.accept().connect({ sessionId: client.sessionId, timeOut: 30_000 })?.timeOut).toBe(
    6000,
  );
});

test("a late report with a shorter timeout does not end a session early", () => {
  const server = new StandaloneServer();
  const { sessionId } = server.connect(30_000);
  server.touch(sessionId, 4000);
  server.pass(29_000);
  expect(server.database.sessions.has(sessionId)).toBe(true);
});
