import { expect, onTestFinished, test, vi } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { type RawClient, request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { AddWatchMode } from "../../../common/protocol/opcodes.ts";
import { HIGH_WATER_BYTES } from "../connection/client-connection.ts";
import { Outbox } from "../connection/outbox.ts";

const KB = 1024;

/** Sends requests in one chunk, without waiting for replies. */
function flood(client: RawClient, count: number, request: op.RawRequest): void {
  client.pipeline(Array(count).fill(request), 1);
}

function takeBytes(client: RawClient): number {
  const bytes = client.received.reduce((sum, chunk) => sum + chunk.length, 0);
  client.received = [];
  return bytes;
}

test("the server stops reading from a client that does not read its answers, until it does", () => {
  const server = new StandaloneServer();
  const slow = server.connect();
  const other = server.connect();
  slow.one(...op.create("/big", { data: Buffer.alloc(100 * KB) }));

  flood(slow, 200, op.getData("/big"));
  for (let turn = 0; turn < 10; turn++) server.endTurn();
  const first = takeBytes(slow);
  expect(first).toBeGreaterThan(HIGH_WATER_BYTES.value / 2);
  expect(first).toBeLessThan(HIGH_WATER_BYTES.value + 200 * KB);
  expect(slow.paused).toBe(true);
  expect(slow.drainAsked).toBe(true);

  // Other clients are not affected.
  expect(other.ask(...op.getData("/big"))).toHaveLength(1);

  // Requests that were already in transit wait as unread bytes.
  flood(slow, 1, op.ping);
  expect(takeBytes(slow)).toBe(0);

  let total = first;
  for (let turn = 0; turn < 20 && slow.drainAsked; turn++) {
    slow.drain();
    total += takeBytes(slow);
  }
  expect(total).toBe(200 * (4 + 16 + 4 + 100 * KB + 68) + 20);
  expect(slow.paused).toBe(false);
});

test("the estimated answers of reads that wait for a write count before they are executed", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  client.one(...op.create("/big", { data: Buffer.alloc(1000 * KB) }));
  server.immediate = false;
  client.send(request(1, ...op.setData("/big", Buffer.alloc(1000 * KB))));
  flood(client, 100, op.getData("/big"));
  expect(client.paused).toBe(true);
  server.commit();
  server.endTurn();
  expect(takeBytes(client)).toBeLessThan(2 * HIGH_WATER_BYTES.value);
});

test("above the limit of pending requests, connections with pending requests are not read, others are", () => {
  const server = new StandaloneServer({ globalOutstandingLimit: 10 });
  const busy = server.connect();
  const quiet = server.connect();
  busy.one(...op.create("/n"));

  server.immediate = false;
  flood(busy, 30, op.setData("/n", ""));
  expect(busy.paused).toBe(true);
  expect(server.counters.outstanding).toBe(11);
  expect(quiet.ask(...op.getData("/n"))).toHaveLength(1);

  quiet.ask(...op.setData("/n", ""));
  expect(quiet.paused).toBe(true);

  for (let commits = 0; commits < 31; commits++) {
    server.commit(1);
    server.endTurn();
  }
  expect(busy.replies()).toHaveLength(30);
  expect(quiet.replies()).toHaveLength(1);
  expect(busy.paused).toBe(false);
  expect(quiet.paused).toBe(false);
});

test("paused writers fill the limit of pending requests over several turns, so that the disk can begin", () => {
  const server = new StandaloneServer();
  const clients = Array.from({ length: 60 }, () => server.connect());
  clients[0]!.one(...op.create("/n"));
  server.immediate = false;
  for (const client of clients) flood(client, 50, op.setData("/n", ""));

  server.commit();
  const pending = [1, 2, 3, 4, 5].map(() => {
    server.endTurn();
    return Math.round(server.counters.outstanding / 100);
  });
  expect(pending).toEqual([3, 6, 9, 10, 10]);

  for (let turn = 0; turn < 10; turn++) {
    server.commit();
    server.endTurn();
  }
  expect(clients.map((client) => client.replies().length)).toEqual(Array(60).fill(50));
});

/** Fires events of 200 KB at a client that reads nothing, and returns that client. */
function pileUpEvents(server: StandaloneServer, count: number) {
  const slow = server.connect(40_000);
  const writer = server.connect(40_000);
  const path = `/${"n".repeat(200 * KB)}`;
  slow.one(...op.addWatch("/", AddWatchMode.persistentRecursive));

  for (let xid = 1; xid <= count; xid++) {
    writer.send(request(xid, ...(xid % 2 === 1 ? op.create(path) : op.remove(path))));
    writer.drain();
    server.pass(20);
  }

  expect(writer.replies()).toHaveLength(count);
  return slow;
}

test("a client that reads nothing for a while gets all its watch events", () => {
  const slow = pileUpEvents(new StandaloneServer(), 200);

  expect(slow.closed).toBe(false);
  expect(slow.replies()).toHaveLength(200);
});

test("a client is disconnected when its unread watch events exceed zoetrope.clientMemory", () => {
  const server = new StandaloneServer({ clientMemoryBytes: 8000 * KB });
  const slow = pileUpEvents(server, 100);

  expect(slow.closed).toBe(true);
  expect(takeBytes(slow)).toSatisfy((bytes) => bytes > 7000 * KB && bytes < 9500 * KB);
  expect(server.service.watches.dataWatchCount).toBe(0);
});

test.for([
  { clientMemoryMb: 512, isClosed: false },
  { clientMemoryMb: 8, isClosed: true },
])(
  "reads that another client's write makes long are limited by a clientMemory of $clientMemoryMb MB",
  ({ clientMemoryMb, isClosed }) => {
    const server = new StandaloneServer({ clientMemoryBytes: clientMemoryMb * KB * KB });
    const reader = server.connect();
    const writer = server.connect();
    writer.one(...op.create("/n"));

    server.immediate = false;
    writer.send(request(2, ...op.setData("/n", Buffer.alloc(900 * KB))));
    reader.pipeline([op.create("/mine"), ...Array(40).fill(op.getData("/n"))], 1);
    server.commit();
    server.endTurn();

    expect(reader.closed).toBe(isClosed);
    expect(reader.replies()).toHaveLength(isClosed ? 0 : 41);
  },
);

test("a slow client that is paused keeps its session for as long as it accepts output", () => {
  const server = new StandaloneServer();
  const slow = server.connect(4000);
  slow.one(...op.create("/big", { data: Buffer.alloc(1000 * KB) }));
  flood(slow, 200, op.getData("/big"));
  for (let turn = 0; turn < 20; turn++) {
    server.pass(3000);
    expect(slow.paused).toBe(true);
    slow.drain();
    expect(slow.closed).toBe(false);
  }
  server.pass(10_000);
  expect(slow.closed).toBe(true);
});

test.each([
  ["negative", "ffffffff"],
  ["above jute.maxbuffer", "00100000"],
  ["too short for a header", "0000000701020304050607"],
])(
  "a frame length that is %s closes the connection after earlier answers were sent",
  (_what, hex) => {
    const server = new StandaloneServer();
    const client = server.connect();
    const other = server.connect();

    client.send(Buffer.from(hex, "hex"));
    expect(client.closed).toBe(true);
    expect(server.counters.malformedRequests).toBe(1);
    expect(server.logMessages.at(-1)).toMatchObject({
      level: "warn",
      data: { remote: { host: "127.0.0.1" } },
    });

    expect(other.ask(...op.ping)).toHaveLength(1);
    expect(server.database.sessions.has(client.sessionId)).toBe(true);
  },
);

test("a frame of exactly jute.maxbuffer bytes is accepted", () => {
  const server = new StandaloneServer({ juteMaxBuffer: 1000 });
  const client = server.connect();
  const overhead = request(1, ...op.create("/x", { data: "" })).length - 4;
  expect(client.one(...op.create("/x", { data: Buffer.alloc(1000 - overhead) })).err).toBe(0);
  client.ask(...op.create("/y", { data: Buffer.alloc(1001 - overhead) }));
  expect(client.closed).toBe(true);
});

test("a thousand idle connections have no output buffers", () => {
  const lend = vi.spyOn(Outbox.prototype, "lend");
  const giveBack = vi.spyOn(Outbox.prototype, "giveBack");
  onTestFinished(() => void vi.restoreAllMocks());
  const server = new StandaloneServer();
  const clients = Array.from({ length: 1000 }, () => server.connect());
  for (const client of clients) client.one(...op.ping);
  for (const { unsentBytes } of server.service.connections())
    expect(unsentBytes).toBeLessThan(1000);
  expect(server.service.connectionCount).toBe(1000);
  expect(lend.mock.calls.length).toBeGreaterThanOrEqual(1000);
  expect(giveBack.mock.calls.length).toBe(lend.mock.calls.length);
});

test("a connection without a session is closed after ten seconds; one with a session is not", () => {
  const server = new StandaloneServer();
  const mute = server.accept();
  const client = server.connect();
  for (let seconds = 0; seconds < 10; seconds++) {
    server.pass(1000);
    client.one(...op.ping);
  }
  expect(mute.closed).toBe(false);
  server.pass(1001);
  expect(mute.closed).toBe(true);
  expect(client.closed).toBe(false);
});

test("the connection of a vanished client is closed, though its session may continue on another server", () => {
  const server = new StandaloneServer();
  const gone = server.connect(4000);
  gone.one(...op.getData("/", true));
  const touch = (): unknown => server.touch(gone.sessionId, 4000);

  for (let seconds = 0; seconds < 9; seconds++) {
    expect(touch()).toBe(true);
    expect(gone.closed).toBe(false);
    server.pass(1000);
  }

  server.pass(1000);
  expect(gone.closed).toBe(true);
  expect(server.service.watches.watchCount).toBe(0);
  expect(touch()).toBe(true);
});

test("the holder of a lock gets its answers after a slow write, although its pings were not read", () => {
  const server = new StandaloneServer();
  const client = server.connect(12_000);
  client.one(...op.create("/lock", { data: Buffer.alloc(20 * KB), flags: 1 }));

  server.immediate = false;
  flood(client, 1, op.setData("/", ""));
  flood(client, 1500, op.getData("/lock"));
  for (let turn = 0; turn < 10; turn++) server.pass(500);
  expect(client.paused).toBe(true);

  server.commit();
  server.endTurn();
  expect(takeBytes(client)).toBeGreaterThan(HIGH_WATER_BYTES.value / 2);

  // If it does not accept them, nothing keeps its session alive.
  server.immediate = true;
  for (let second = 0; second < 15; second++) server.pass(1000);
  expect(server.database.sessions.has(client.sessionId)).toBe(false);
});
