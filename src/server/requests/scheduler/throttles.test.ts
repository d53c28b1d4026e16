/** Limits that an operator sets with Apache ZooKeeper's settings. */
import { expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { LIMIT_DEFAULTS } from "../../config/keys/limit-keys.ts";
import { ConnectionThrottle } from "../connection/connection-throttle.ts";

test("maxCnxns: further connections are closed at once, until another one ends", () => {
  const server = new StandaloneServer({ maxCnxns: 2 });
  const first = server.connect();
  const second = server.connect();
  const third = server.accept();
  expect(first.closed).toBe(false);
  expect(second.closed).toBe(false);
  expect(third.closed).toBe(true);
  expect(server.counters.connectionsRejected).toBe(1);
  expect(first.one(...op.ping).err).toBe(0);
});

test("leaderServes=no: a leader accepts no clients, other servers do", () => {
  for (const mode of ["leader", "standalone"] as const) {
    const server = new StandaloneServer({ leaderServes: false });
    server.mode = mode;
    const client = server.accept();
    client.connect({ timeOut: 10_000 });
    expect(client.closed).toBe(mode === "leader");
  }
});

test("leaderServes=no: a follower that becomes the leader disconnects its clients", () => {
  const server = new StandaloneServer({ leaderServes: false });
  server.mode = "follower";
  server.service.open(server, 1);
  const client = server.connect();
  server.service.suspend(1000);
  server.mode = "leader";
  server.service.open(server, 2);
  server.endTurn();
  expect(client.closed).toBe(true);
});

test("nio.sessionlessCnxnTimeout limits the duration of a connection without a session", () => {
  const server = new StandaloneServer({ sessionlessTimeoutMs: 3000 });
  const mute = server.accept();
  server.pass(2500);
  expect(mute.closed).toBe(false);
  server.pass(1000);
  expect(mute.closed).toBe(true);
});

test("request_throttle_max_requests: further requests wait in order, and none is lost", () => {
  const server = new StandaloneServer({ requestThrottleMaxRequests: 5 });
  const clients = [server.connect(), server.connect(), server.connect()];
  clients[0]!.one(...op.create("/n"));
  server.immediate = false;

  for (const client of clients) {
    client.send(
      Buffer.concat([1, 2, 3, 4].map((xid) => request(xid, ...op.setData("/n", String(xid))))),
    );
    expect(server.counters.outstanding).toBeLessThanOrEqual(5);
  }
  expect(server.counters.outstanding).toBe(5);

  for (let commits = 0; commits < 12; commits++) {
    server.commit(1);
    server.endTurn();
    expect(server.counters.outstanding).toBeLessThanOrEqual(5);
  }

  for (const client of clients) {
    expect(client.replies().map(({ xid, err }) => [xid, err])).toEqual(
      [1, 2, 3, 4].map((xid) => [xid, 0]),
    );
  }
});

test("throttled_op_wait_time: a request that arrives late in a pause has not waited", () => {
  const server = new StandaloneServer({
    requestThrottleMaxRequests: 2,
    throttledOpWaitTimeMs: 100,
  });
  const client = server.connect();
  client.one(...op.create("/n"));
  server.immediate = false;
  const write = (xid: number) => request(xid, ...op.setData("/n", String(xid)));

  client.send(Buffer.concat([write(1), write(2)]));
  server.time.ms += 101;
  client.send(write(3));
  for (let turn = 0; turn < 4; turn++) {
    server.commit();
    server.endTurn();
  }

  expect(client.replies().map(({ err }) => err)).toEqual([0, 0, 0]);
});

test("throttled_op_wait_time: a request that waited longer is refused in order and not executed", () => {
  const server = new StandaloneServer({
    requestThrottleMaxRequests: 2,
    throttledOpWaitTimeMs: 100,
  });
  const client = server.connect();
  client.one(...op.create("/n"));
  server.immediate = false;

  const send = (first: number) => {
    const write = (xid: number) => request(xid, ...op.setData("/n", String(xid)));
    client.send(
      Buffer.concat([
        write(first),
        write(first + 1),
        write(first + 2),
        request(first + 3, ...op.getData("/n")),
      ]),
    );
  };

  const finish = () => {
    for (let turn = 0; turn < 4; turn++) {
      server.commit();
      server.endTurn();
    }
    return client.replies().map(({ xid, err }) => [xid, err]);
  };

  send(1);
  server.time.ms += 100;
  expect(finish()).toEqual([1, 2, 3, 4].map((xid) => [xid, 0]));

  send(5);
  server.time.ms += 101;
  const late = ErrorCode.THROTTLEDOP;
  expect(finish()).toEqual([
    [5, 0],
    [6, 0],
    [7, late],
    [8, late],
  ]);
  expect(server.counters.throttledOps).toBe(2);
  expect(new JuteReader(client.one(...op.getData("/n")).body).buffer()?.toString()).toBe("6");

  // Nothing waits any longer, and the end of a session is never refused.
  send(9);
  server.time.ms += 101;
  client.send(request(13, ...op.closeSession));
  expect(finish().at(-1)).toEqual([13, 0]);
});

test("largeRequestThreshold, largeRequestMaxBytes: large requests together take no more memory than allowed", () => {
  const server = new StandaloneServer({
    largeRequestThresholdBytes: 1000,
    largeRequestMaxBytes: 10_000,
  });
  const first = server.connect();
  const second = server.connect();
  const third = server.connect();
  const large = request(1, ...op.create("/a", { data: Buffer.alloc(6000) }));

  first.send(large.subarray(0, 100));
  second.send(large.subarray(0, 100));
  expect(first.closed).toBe(false);
  expect(second.closed).toBe(true);
  expect(server.counters.largeRequestsRejected).toBe(1);

  first.send(large.subarray(100));
  expect(first.replies()).toMatchObject([{ xid: 1, err: 0 }]);
  expect(third.one(...op.create("/b", { data: Buffer.alloc(6000) })).err).toBe(0);

  third.send(request(2, ...op.create("/c", { data: Buffer.alloc(12_000) })));
  expect(third.closed).toBe(true);

  const small = server.connect();
  expect(small.one(...op.create("/d", { data: Buffer.alloc(500) })).err).toBe(0);
});

test("connection_throttle_tokens: sessions above the rate are closed without an answer", () => {
  const server = new StandaloneServer({ throttleTokens: 2, throttleFillTimeMs: 1000 });
  const clients = [server.accept(), server.accept(), server.accept()];
  for (const client of clients) client.connect({ timeOut: 10_000 });
  expect(clients.map((client) => client.closed)).toEqual([false, false, true]);
  server.pass(1001);
  expect(server.connect().closed).toBe(false);
});

function throttle(settings: Partial<typeof LIMIT_DEFAULTS>): {
  throttle: ConnectionThrottle;
  clock: { ms: number };
} {
  const clock = { ms: 0 };
  const environment = { monotonicMs: () => clock.ms, random: () => 0.01 };
  return {
    throttle: new ConnectionThrottle({ ...LIMIT_DEFAULTS, ...settings }, environment),
    clock,
  };
}

test("with weights, reconnecting costs less than a new session, and a local session least", () => {
  const { throttle: weighted } = throttle({ throttleTokens: 2, throttleWeighted: true });
  expect(
    ["renewed", "renewed", "renewed", "new"].map((kind) => weighted.admits(kind as "new")),
  ).toEqual([true, true, true, false]);
});

test("the weight of local sessions applies if sessions are local", () => {
  const admitted = (settings: object): number => {
    const server = new StandaloneServer({
      throttleTokens: 1,
      throttleFillTimeMs: 1e6,
      throttleWeighted: true,
      ...settings,
    });

    const clients = [server.accept(), server.accept(), server.accept(), server.accept()];
    for (const client of clients) client.connect({ timeOut: 10_000 });
    return clients.filter((client) => !client.closed).length;
  };

  expect(admitted({})).toBe(1);
  expect(admitted({ localSessionsEnabled: true })).toBe(3);
});

test("under constant load, refusals become random, and end with the load", () => {
  const { throttle: blue, clock } = throttle({
    throttleTokens: 1,
    throttleFillTimeMs: 100,
    throttleFreezeTimeMs: 10,
  });

  blue.admits("new");
  clock.ms = 20;
  expect(blue.admits("new")).toBe(false);
  expect(blue.dropProbability).toBe(0.02);

  for (let round = 0; round < 10; round++) {
    clock.ms += 150;
    blue.admits("new");
  }
  expect(blue.dropProbability).toBeCloseTo(0);
});
