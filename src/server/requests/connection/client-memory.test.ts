/** What clients make a server keep in memory is bounded. */
import { describe, expect, test, vi } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { AddWatchMode, OpCode } from "../../../common/protocol/opcodes.ts";
import { GetDataResponse } from "../../../common/protocol/records.ts";

const MIB = 2 ** 20;

describe("limits of memory:", () => {
  test("a multiRead with a huge answer is refused before the answer is built", () => {
    const client = new StandaloneServer().connect();
    client.one(...op.create("/big", { data: Buffer.alloc(MIB - 1000) }));
    const ops = (count: number) => Array.from({ length: count }, () => op.getData("/big"));
    expect(client.one(...op.multi(ops(1500), OpCode.multiRead)).err).toBe(ErrorCode.CONNECTIONLOSS);
    expect(client.one(...op.multi(ops(3), OpCode.multiRead)).err).toBe(ErrorCode.OK);
  });

  test("a client that watches names of a megabyte is disconnected with a message, and its memory is released", () => {
    const server = new StandaloneServer({ watchMemoryBytes: 4 * MIB });
    const client = server.connect();
    const name = (i: number) => `/${i}${"x".repeat(MIB - 100)}`;
    for (let i = 0; i < 10 && !client.closed; i++) client.ask(...op.exists(name(i), true));
    expect(client.closed).toBe(true);
    for (let turn = 0; turn < 5; turn++) server.endTurn();
    expect(server.service.watches.watchCount).toBe(0);
    expect(server.logMessages.at(-1)).toMatchObject({
      message: "A client was disconnected: its watches take too much memory (zoetrope.watchMemory)",
      data: { socket: client.socket },
    });
  });

  test("the log warns once before a limit of memory acts", () => {
    const server = new StandaloneServer({ watchMemoryBytes: 4 * MIB, clientMemoryBytes: 4 * MIB });
    const client = server.connect();

    for (let i = 0; i < 40; i++) {
      client.ask(...op.exists(`/${i}${"x".repeat(100_000)}`, true));
      server.service.memory.enforceLimit();
    }

    expect(client.closed).toBe(false);
    expect(
      server.logMessages.filter(({ level }) => level === "warn").map(({ message }) => message),
    ).toEqual([
      "A client's watches take most of zoetrope.watchMemory",
      expect.stringContaining("Clients use most of zoetrope.clientMemory"),
    ]);
  });

  test.each([
    ["one node", 1],
    ["several nodes", 3],
  ])("a crowd that reads the long data of %s shares its memory", (_, count) => {
    const server = new StandaloneServer({ clientMemoryBytes: 8 * MIB });
    const paths = Array.from({ length: count }, (_, i) => `/${i}`);
    const data = Buffer.alloc(MIB - 1000, "d");
    for (const path of paths) server.connect().one(...op.create(path, { data }));

    const readers = Array.from({ length: 30 }, () => server.connect());
    for (const reader of readers)
      reader.pipeline(
        paths.map((path) => op.getData(path)),
        1,
      );
    server.service.memory.enforceLimit();

    expect(readers.filter(({ closed }) => closed)).toEqual([]);
    expect(server.service.memory.usage().totalBytes).toBeLessThan((count + 1) * MIB);
  });

  test.each([
    ["short", 100, 100],
    ["shared", 20_000, 2],
  ])("%s answers that were sent long ago do not count", (_, bytes, count) => {
    const server = new StandaloneServer({ clientMemoryBytes: MIB });
    server.connect().one(...op.create("/a", { data: Buffer.alloc(bytes) }));

    const readers = Array.from({ length: 100 }, () => server.connect());
    for (const reader of readers) {
      for (let i = 0; i < count; i++) reader.one(...op.getData("/a"));
    }

    expect(readers.filter(({ closed }) => closed)).toEqual([]);
    expect(server.service.memory.usage().totalBytes).toBe(0);
  });

  test("a reader of long data gets what the node has now, not what an earlier reader got", () => {
    const client = new StandaloneServer().connect();
    client.one(...op.create("/a"));

    for (const letter of ["x", "y"]) {
      const data = Buffer.alloc(200_000, letter);
      client.one(...op.setData("/a", data));
      const answer = GetDataResponse.read(new JuteReader(client.one(...op.getData("/a")).body));

      expect(answer.data?.equals(data)).toBe(true);
      expect(answer.stat.dataLength).toBe(data.length);
    }
  });

  test.each([
    ["copied", 15_000, 66],
    ["shared", 90_000, 11],
  ])("the client that uses the most memory is disconnected: %s data", (_, bytes, count) => {
    const server = new StandaloneServer({ clientMemoryBytes: 7 * MIB });
    const writer = server.connect();
    const clients = Array.from({ length: 6 }, () => server.connect());
    const reads = clients.map((_, at) =>
      Array.from({ length: at === 3 ? 4 * count : count }, (_, i) => {
        writer.one(...op.create(`/${at}-${i}`, { data: Buffer.alloc(bytes) }));
        return op.getData(`/${at}-${i}`);
      }),
    );

    for (const [at, client] of clients.entries()) client.pipeline(reads[at], 1);
    for (let turn = 0; turn < 4; turn++) server.endTurn();
    server.service.memory.enforceLimit();
    server.endTurn();
    expect(clients.map(({ closed }) => closed)).toEqual([false, false, false, true, false, false]);
  });

  test.each([
    [100, 1.1],
    [1000, 1.1],
    [7000, 1.1],
    [12_000, 1.15],
    [13_500, 1.25],
    [17_000, 1.3],
    [40_000, 1.3],
  ])("unread responses with %i bytes of data hold at most %f times their size", (bytes, factor) => {
    const server = new StandaloneServer();
    const writer = server.connect();
    const reader = server.connect();
    const reads = Array.from({ length: Math.floor((3 * MIB) / (bytes + 100)) }, (_, i) => {
      if (i < 300) writer.one(...op.create(`/${i}`, { data: Buffer.alloc(bytes) }));
      return op.getData(`/${i % 300}`);
    });

    const received = vi.spyOn(reader, "perform");
    reader.pipeline(reads, 1);
    const writes = received.mock.calls.flat().filter(({ type }) => type === "socket.write");
    const slabs = new Set(writes.map(({ slab }) => slab));

    const sentBytes = writes.reduce((sum, write) => sum + write.bytes.length, 0);
    const heldBytes = [...slabs].reduce((sum, slab) => sum + slab.memory.length, 0);
    expect(sentBytes).toBeGreaterThan(2 * MIB);
    expect(heldBytes / sentBytes).toBeLessThan(factor);
  });

  test("single events for a client that does not read are counted with their whole memory", () => {
    const server = new StandaloneServer();
    const writer = server.connect();
    const watcher = server.connect();
    writer.one(...op.create("/a"));
    watcher.one(...op.addWatch("/a", AddWatchMode.persistent));
    for (let i = 0; i < 1000; i++) writer.one(...op.setData("/a", "x"));
    const connection = [...server.service.connections()].at(-1)!;
    expect(server.service.memory.usedBy(connection)).toBeGreaterThan(1000 * 250);
  });

  test("writes that a learner keeps until they are answered count, including those that wait to be read", () => {
    const server = new StandaloneServer();
    server.mode = "follower";
    server.service.open(server, 1);
    const client = server.connect();
    client.one(...op.create("/a"));
    server.immediate = false;

    const before = server.service.memory.usage().totalBytes;
    for (let i = 0; i < 3; i++) client.ask(...op.setData("/a", Buffer.alloc(MIB - 1000)));
    expect(server.service.memory.usage().totalBytes - before).toBeGreaterThan(2.9 * MIB);

    const checks = op.multi(Array.from({ length: 20_000 }, () => op.check("/a")));
    const first = server.connect();
    const second = server.connect();
    first.ask(...checks);
    second.ask(...checks);
    expect(second.paused).toBe(true);
    expect(server.service.memory.usedBy([...server.service.connections()].at(-1)!)).toBeGreaterThan(
      300_000,
    );
  });

  test("a connection without a session can send only a few bytes and is closed after ten seconds", () => {
    const server = new StandaloneServer();
    const long = server.accept();
    const slow = server.accept();
    long.send(Buffer.from("000fffff", "hex"));
    expect(long.closed).toBe(true);
    slow.send(Buffer.from("0000002d", "hex"));
    for (let second = 0; second < 12; second++) {
      server.time.ms += 1000;
      slow.send(Buffer.alloc(1));
    }
    expect(slow.closed).toBe(true);
  });

  test("the number of identities is limited, and exceeding it ends only this connection", () => {
    const server = new StandaloneServer({ maxIdentities: 3 });
    const client = server.connect();
    const errs = Array.from(
      { length: 4 },
      (_, i) => client.one(...op.auth("digest", `u${i}:x`)).err,
    );
    expect(errs).toEqual([ErrorCode.OK, ErrorCode.OK, ErrorCode.OK, ErrorCode.AUTHFAILED]);
    expect(client.closed).toBe(true);
  });
});

test("setWatches does not reveal nodes that the client may not read", () => {
  const server = new StandaloneServer();
  const owner = server.connect();
  const other = server.connect();
  owner.one(...op.auth("digest", "owner:x"));
  owner.one(...op.create("/secret", { acl: [{ perms: 31, scheme: "auth", id: "" }] }));
  const replies = other.ask(...op.setWatches(0, ["/secret", "/gone"], ["/secret"], ["/secret"]));
  expect(replies.map(({ xid }) => xid).filter((xid) => xid === -1)).toHaveLength(1);
});
