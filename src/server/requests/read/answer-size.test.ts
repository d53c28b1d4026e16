import { expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";

const MIB = 2 ** 20;
const child = (i: number): string => `/a/${i}${"x".repeat(MIB - 1000)}`;

/** /a gets children with names of a megabyte. */
function withLongChildren(count: number, server = new StandaloneServer()): StandaloneServer {
  const client = server.connect();
  client.one(...op.create("/a"));
  for (let i = 0; i < count; i++) {
    client.ask(...op.create(child(i)));
    client.drain();
    while (client.paused) client.drain();
  }
  return server;
}

test("a multiRead that repeats a list with one long name is refused, and the log names the client", () => {
  const server = withLongChildren(1);
  const client = server.connect();
  const reply = client.one(...op.multi(Array(200).fill(op.getChildren("/a")), OpCode.multiRead));
  expect(reply.err).toBe(ErrorCode.CONNECTIONLOSS);
  expect(server.logMessages.at(-1)).toMatchObject({
    message: expect.stringContaining("multiRead"),
    data: { socket: client.socket },
  });
});

test("a multiRead of 300 nodes of 200 KB, as Pulsar makes them, is answered", () => {
  const client = new StandaloneServer().connect();
  client.one(...op.create("/a", { data: "x".repeat(200_000) }));
  expect(client.one(...op.multi(Array(300).fill(op.getData("/a")), OpCode.multiRead)).err).toBe(
    ErrorCode.OK,
  );
  expect(client.closed).toBe(false);
});

test.each([
  ["multiRead.maxOps", { multiReadMaxOps: 2 }],
  ["multiRead.maxResponseBytes", { multiReadMaxBytes: 15 }],
])("a multiRead may reach %s, and gets BADARGUMENTS above it", (key, limits) => {
  const server = new StandaloneServer(limits);
  const client = server.connect();
  client.one(...op.create("/a", { data: "0123456789" }));
  client.one(...op.create("/a/b", { data: "x" }));

  const reads = [op.getData("/a"), op.getChildren("/a")];
  expect(client.one(...op.multi(reads, OpCode.multiRead)).err).toBe(ErrorCode.OK);

  reads.push(op.getData("/a/b"));
  expect(client.one(...op.multi(reads, OpCode.multiRead)).err).toBe(ErrorCode.BADARGUMENTS);
  expect(server.logMessages.at(-1)?.message).toContain(key);
});

test("a list above the limit is refused without setting a watch, until it is shorter again", () => {
  const server = withLongChildren(3, new StandaloneServer({ maxListBytes: 2 * MIB }));
  expect(server.connect().one(...op.getChildren("/a", true)).err).toBe(ErrorCode.MARSHALLINGERROR);
  expect(server.logMessages.at(-1)?.message).toContain("zoetrope.maxListBytes");
  expect(server.service.watches.watchCount).toBe(0);
  server.connect().one(...op.remove(child(0)));
  expect(server.connect().one(...op.getChildren("/a")).err).toBe(ErrorCode.OK);
});

test("short multiReads with long answers are not all answered in one turn", () => {
  const server = withLongChildren(1);
  const clients = Array.from({ length: 4 }, () => server.connect());
  const reads = request(1, ...op.multi(Array(9).fill(op.getChildren("/a")), OpCode.multiRead));
  const effects: Effects = [];
  server.stopwatch = () => 5 * server.counters.reads;
  for (const { socket } of clients) server.service.data(socket, reads, effects);
  server.endTurn();
  expect(clients.map((client) => client.replies().length)).toEqual([1, 1, 0, 0]);
});

test("a client that is reading a list of 17 MB stays connected if an event follows, or if a write preceded it", () => {
  const server = withLongChildren(17);
  const watcher = server.connect();
  const writer = server.connect();
  watcher.one(...op.getChildren("/a", true));
  server.immediate = false;
  writer.ask(...op.create("/a/new"));
  writer.ask(...op.getChildren("/a"));
  server.commit();
  server.endTurn();
  expect(watcher.replies().map(({ xid }) => xid)).toEqual([-1]);
  expect(writer.replies().map(({ xid }) => xid)).toEqual([1, 2]);
});

test("a list that clients share counts once, until the last of them has read it", () => {
  const server = withLongChildren(3, new StandaloneServer({ clientMemoryBytes: 4 * MIB }));
  const clients = Array.from({ length: 5 }, () => server.connect());
  for (const client of clients) client.one(...op.getChildren("/a"));
  const { memory } = server.service;
  for (const client of clients) {
    memory.enforceLimit();
    expect(memory.usage().totalBytes / MIB).toBeCloseTo(3, 1);
    client.drain();
  }
  expect(memory.usage().totalBytes / MIB).toBeCloseTo(0, 1);
  expect(clients.filter(({ closed }) => closed).length, "closed connections").toBe(0);
});
