/**
 * If one client sends expensive requests, others are served in between, and the total cost is
 * bounded.
 */
import { describe, expect, test } from "vitest";
import type { StandaloneClient } from "../../../../harness/in-memory/standalone-server.ts";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { AddWatchMode, OpCode } from "../../../common/protocol/opcodes.ts";
import { workOfRead, workOfWrite } from "./cost.ts";

const MIB = 2 ** 20;

/** Sends requests numbered from 1 in one chunk, without waiting for replies. */
function flood(client: StandaloneClient, count: number, request: op.RawRequest): void {
  client.pipeline(Array(count).fill(request), 1);
}

function withEphemerals(count: number): {
  server: StandaloneServer;
  greedy: StandaloneClient;
  witness: StandaloneClient;
} {
  const server = new StandaloneServer();
  const greedy = server.connect();
  const witness = server.connect();
  const ops = Array.from({ length: count }, (_, i) => op.create(`/e${i}`, { flags: 1 }));
  expect(greedy.one(...op.multi(ops)).err).toBe(ErrorCode.OK);
  return { server, greedy, witness };
}

describe("the estimated work", () => {
  const LONG = 64 * 1024;
  const data = Buffer.alloc(LONG, "d");
  const path = "/p".repeat(LONG / 2);
  const acl = Array.from({ length: LONG / 32 }, () => ({
    perms: 31,
    scheme: "digest",
    id: "0123456789abcd",
  }));
  const deletions = Array.from({ length: LONG / 16 }, () => op.remove("/p"));

  test.each([
    ["of a short write", 0, op.create("/p")],
    ["of data, which is only copied, in a create", 16, op.create("/p", { data })],
    ["of data in a setData", 16, op.setData("/p", data)],
    [
      "of data in a multi",
      22,
      op.multi([op.create("/p", { data }), op.setData("/p", ""), op.check("/p")]),
    ],
    ["of a long path in a create", 2064, op.create(path)],
    ["of a long path in a delete", 2064, op.remove(path)],
    ["of a long ACL after long data", 2080, op.create("/p", { data, acl })],
    ["of a long ACL in a setACL", 2048, op.setAcl("/p", acl)],
    ["of a multi with many operations", 4883, op.multi(deletions)],
    ["of a quota", 8000, op.create("/zookeeper/quota/p/zookeeper_stats")],
    [
      "of a quota in a multi",
      8000,
      op.multi([op.check("/"), op.create("/zookeeper/quota/p/zookeeper_stats")]),
    ],
    [
      "of a name like that of a quota",
      0,
      op.multi([op.create("/zookeeper/quota/p/zookeeper_stat5")]),
    ],
  ] as const)("%s is %i µs", (_, work, [type, write]) => {
    const bytes = Buffer.concat([Buffer.alloc(8, 0x7f), op.bytesOf(write)]);
    expect(workOfWrite(type, bytes, 8, bytes.length, 0)).toBe(work);
  });

  test.each([
    ["ping", 0],
    ["getData", 1 + 32 + 128 + 8],
    ["getChildren", 1 + 2048],
    ["getACL", 1 + 2048],
    ["multiRead", 1 + 64 + 128],
    ["getEphemerals", 1 + 500 + 100],
    ["getAllChildrenNumber", 1 + 1000],
  ] as const)("of a %s with a record of 1 KB and an answer of 128 KB is %i µs", (name, work) => {
    const tree = { ephemeralCount: 1000, ephemeralPathBytes: 25_600, nodeCount: 16_000 };
    expect(workOfRead(OpCode[name], 1024, 2 * LONG, tree)).toBe(work);
  });
});

describe("limits of time:", () => {
  test("two hundred costly requests in one chunk are answered in order over many turns, while another client waits one turn", () => {
    const { server, greedy, witness } = withEphemerals(2500);

    flood(greedy, 200, op.plain(OpCode.getEphemerals, "/none"));
    const answered = greedy.replies().map(({ xid }) => xid);
    expect(answered.length).toBeLessThan(5);
    expect(greedy.paused).toBe(true);

    for (let turn = 0; turn < 200 && answered.length < 200; turn++) {
      expect(witness.one(...op.getData("/e0")).err).toBe(ErrorCode.OK);
      const now = greedy.replies().map(({ xid }) => xid);
      expect(now.length).toBeLessThan(5);
      answered.push(...now);
    }

    expect(answered).toEqual(Array.from({ length: 200 }, (_, i) => i + 1));

    server.endTurn();
    expect(greedy.paused).toBe(false);
    expect(server.unexpected).toEqual([]);
  });

  test("ten thousand small reads of one client are answered in turns of a millisecond", () => {
    const server = new StandaloneServer();
    const client = server.connect();
    client.one(...op.create("/a"));

    flood(client, 10_000, op.getData("/a"));
    const counts = [client.replies().length];
    while (client.paused && counts.length < 100) {
      server.endTurn();
      if (client.drainAsked) client.drain();
      counts.push(client.replies().length);
    }

    expect(Math.max(...counts)).toBeLessThan(2200);
    expect(counts.reduce((sum, count) => sum + count)).toBe(10_000);
  });

  test("while another client waits for single answers, many reads are answered in portions of a tenth of a millisecond", () => {
    const server = new StandaloneServer();
    const client = server.connect();
    const other = server.connect();

    client.one(...op.create("/a"));
    for (let read = 0; read < 2; read++) other.one(...op.getData("/a"));
    flood(client, 1000, op.getData("/a"));

    for (let answered = client.replies().length; answered < 1000; ) {
      expect(other.one(...op.getData("/a")).err).toBe(ErrorCode.OK);
      const now = client.replies().length;
      expect(now).toBeGreaterThan(0);
      expect(now).toBeLessThan(250);
      answered += now;
    }
  });

  test("costly reads that wait for a write are not all executed in the turn in which it is applied", () => {
    const { server, greedy } = withEphemerals(2500);

    server.immediate = false;
    greedy.ask(...op.setData("/e0", "x"));
    flood(greedy, 200, op.plain(OpCode.getEphemerals, "/none"));
    server.commit();
    server.endTurn();
    expect(greedy.replies().length).toBeLessThan(8);

    for (let turn = 0, left = 200; turn < 1000 && left > 0; turn++) {
      server.endTurn();
      left -= greedy.replies().length;
    }
    expect(greedy.paused).toBe(false);
  });

  test("several clients with costly requests share a turn", () => {
    const { server } = withEphemerals(2500);
    const clients = Array.from({ length: 20 }, () => server.connect());
    for (const client of clients) flood(client, 20, op.plain(OpCode.getEphemerals, "/"));
    const counts = clients.map((client) => client.replies().length);
    for (let turn = 0; turn < 10; turn++) {
      server.endTurn();
      const answered = clients.map((client) => client.replies().length);
      expect(answered.reduce((sum, count) => sum + count, 0)).toBeLessThan(12);
      for (const [at, count] of answered.entries()) counts[at]! += count;
    }
    expect(Math.min(...counts)).toBeGreaterThan(2);
  });

  test("many clients that list many children are served one after the other, and small requests are answered at once", () => {
    const server = new StandaloneServer();
    const names = Array.from({ length: 10_000 }, (_, i) => op.create(`/${i}`));
    const clients = Array.from({ length: 20 }, () => server.connect());
    const witness = server.connect();
    witness.one(...op.multi(names));

    const effects: Effects = [];
    for (const client of clients) {
      server.service.data(client.socket, request(1, ...op.getChildren("/")), effects);
    }

    const answered: number[] = [];
    for (let turn = 0; turn < 20; turn++) {
      expect(witness.one(...op.getData("/1")).err).toBe(ErrorCode.OK);
      answered.push(clients.reduce((sum, client) => sum + client.replies().length, 0));
    }

    expect(Math.max(...answered)).toBeLessThan(8);
    expect(answered.reduce((sum, count) => sum + count)).toBe(20);
  });

  test("only one costly write is processed at a time, and later requests keep their order", () => {
    const server = new StandaloneServer();
    const clients = Array.from({ length: 3 }, () => server.connect());
    clients[0]!.one(...op.create("/a"));
    server.immediate = false;

    const checks = op.multi(Array.from({ length: 3000 }, () => op.check("/a")));
    const before = server.entries.length;
    for (const client of clients) {
      client.send(
        Buffer.concat([
          request(1, ...checks),
          request(2, ...op.setData("/a", "x")),
          request(3, ...op.ping),
        ]),
      );
    }
    expect(server.entries.length).toBe(before + 1);

    for (let turn = 0; turn < 20; turn++) {
      server.commit();
      server.endTurn();
    }
    expect(clients.map((client) => client.replies().map(({ xid }) => xid))).toEqual(
      clients.map(() => [1, 2, -2]),
    );
  });

  test("a client whose writes notify two hundred others has few writes under way", () => {
    const server = new StandaloneServer();
    const client = server.connect();
    client.one(...op.create("/a"));
    for (let i = 0; i < 200; i++) {
      server.connect().one(...op.addWatch("/a", AddWatchMode.persistent));
    }
    client.one(...op.setData("/a", "x"));

    server.immediate = false;
    const before = server.entries.length;
    flood(client, 500, op.setData("/a", "x"));
    expect(server.entries.length - before).toBeLessThan(30);

    for (let turn = 0; turn < 100; turn++) {
      server.commit();
      server.endTurn();
    }
    expect(client.replies()).toHaveLength(500);
  });

  test("a client has hundreds of writes under way only while no other client waits for single answers", () => {
    const server = new StandaloneServer();
    const client = server.connect();
    const other = server.connect();
    client.one(...op.create("/a"));
    for (let turn = 0; turn < 100; turn++) server.endTurn();

    server.immediate = false;
    const before = server.entries.length;
    flood(client, 2000, op.setData("/a", "x"));
    expect(server.entries.length - before).toBeGreaterThan(900);

    server.commit();
    for (let read = 0; read < 2; read++) {
      other.one(...op.getData("/a"));
      server.commit();
    }

    for (
      let answered = client.replies().length;
      answered < 2000;
      answered += client.replies().length
    ) {
      const under = server.entries.length - before - answered;
      expect(under).toBeLessThan(300);
      server.commit();
      server.endTurn();
    }
  });

  test("the next costly write is not prepared in the turn in which one was applied", () => {
    const server = new StandaloneServer();
    const client = server.connect();
    const witness = server.connect();
    client.one(...op.create("/a"));

    server.immediate = false;
    flood(client, 3, op.multi(Array.from({ length: 3000 }, () => op.check("/a"))));
    const before = server.entries.length;
    server.commit();
    server.endTurn();
    expect(server.entries.length).toBe(before);

    witness.ask(...op.setData("/a", "x"));
    expect(server.entries.length).toBe(before + 2);

    server.commit();
    for (let turn = 0; turn < 4; turn++) {
      server.commit();
      server.endTurn();
    }
    expect(client.replies().map(({ xid }) => xid)).toEqual([1, 2, 3]);
  });

  test("a client that streams writes to a very long path does not keep the costly write of another waiting", () => {
    const server = new StandaloneServer();
    const streamer = server.connect();
    const other = server.connect();
    const path = `/${"x".repeat(17_000)}`;
    streamer.one(...op.create(path));
    other.one(...op.create("/a"));

    server.immediate = false;
    flood(streamer, 300, op.setData(path, "x"));
    flood(other, 1, op.multi(Array.from({ length: 3000 }, () => op.check("/a"))));

    const endTurns = (count: number): void => {
      for (let turn = 0; turn < count; turn++) {
        server.commit();
        server.endTurn();
      }
    };

    endTurns(10);
    expect(other.replies()).toHaveLength(1);

    endTurns(300);
    expect(streamer.replies().map(({ xid }) => xid)).toEqual(
      Array.from({ length: 300 }, (_, i) => i + 1),
    );
  });

  test("a multi of a few ops is not costly, however large its data is", () => {
    const server = new StandaloneServer();
    const clients = Array.from({ length: 3 }, () => server.connect());
    server.immediate = false;
    const before = server.entries.length;

    for (const [at, client] of clients.entries()) {
      const data = Buffer.alloc(50_000);
      client.ask(
        ...op.multi([
          op.create(`/${at}`, { data }),
          op.setData(`/${at}`, data),
          op.check(`/${at}`),
        ]),
      );
    }

    expect(server.entries.length).toBe(before + 3);
  });

  test("a client has few writes at a depth of thousands of levels under way, because each takes long", () => {
    const server = new StandaloneServer();
    const client = server.connect();
    let path = "";

    for (let level = 0; level < 3000; level++) {
      path += "/d";
      client.ask(...op.create(path));
      if (client.drainAsked) client.drain();
    }
    server.endTurn();
    // Discard the replies so far.
    client.replies();

    server.immediate = false;
    const before = server.entries.length;
    flood(client, 100, op.setData(path, "x"));
    expect(server.entries.length - before).toBeLessThan(10);

    for (let turn = 0; turn < 100; turn++) {
      server.commit();
      server.endTurn();
    }
    expect(client.replies().map(({ xid }) => xid)).toEqual(
      Array.from({ length: 100 }, (_, i) => i + 1),
    );
  });

  test("a server without a leader refuses every costly write", () => {
    const server = new StandaloneServer();
    server.service.openReadOnly(server.serverId);
    for (let i = 0; i < 3; i++) {
      const client = server.accept();
      client.connect({ readOnly: true });
      const checks = op.multi(Array.from({ length: 3000 }, () => op.check("/a")));
      expect(client.one(...checks).err).toBe(ErrorCode.NOTREADONLY);
    }
  });

  test("costly requests are answered even if nothing else causes a turn", () => {
    const server = new StandaloneServer();
    const first = server.connect();
    const second = server.connect();
    const costly = op.setWatches(server.zxid, [`/${"x".repeat(200_000)}`], [], []);

    const effects: Effects = [];
    server.service.data(first.socket, request(1, ...costly), effects);
    const three = [1, 2, 3].map((xid) => request(xid, ...costly));
    server.service.data(second.socket, Buffer.concat(three), effects);
    server.perform(effects);

    for (let again = true; again; ) {
      const turn: Effects = [];
      server.service.flush(turn);
      server.perform(turn);
      again = turn.some(({ type }) => type === "timer.set");
    }

    expect(second.replies().filter(({ xid }) => xid > 0)).toHaveLength(3);
  });

  test("a long setWatches continues over many turns, also after a write, and reports changes made in the meantime", () => {
    for (const behindWrite of [false, true]) {
      const server = new StandaloneServer();
      const client = server.connect();
      const other = server.connect();
      const paths = Array.from({ length: 40_000 }, (_, i) => `/w${i}`);
      other.one(...op.create("/w39999"));
      const since = server.zxid;

      server.immediate = !behindWrite;
      const requests = [
        request(2, ...op.setWatches(since, [], paths.slice(0, -1), ["/w39999"])),
        request(3, ...op.ping),
      ];
      client.send(
        Buffer.concat([...(behindWrite ? [request(1, ...op.setData("/", "x"))] : []), ...requests]),
      );
      server.immediate = true;
      server.commit();

      other.one(...op.create("/w39998"));
      other.one(...op.create("/w39999/child"));
      other.one(...op.create("/w0"));
      expect(server.service.watches.watchCount).toBeLessThan(10_000);

      let turns = 0;
      const replies = client.replies();
      for (; !replies.some(({ xid }) => xid === 2) && turns < 100; turns++) {
        server.endTurn();
        replies.push(...client.replies());
      }

      expect(turns).toBeGreaterThan(30);
      expect(replies.map(({ xid }) => xid)).toEqual([
        ...(behindWrite ? [1] : []),
        -1,
        -1,
        -1,
        2,
        -2,
      ]);
      expect(server.service.watches.watchCount).toBe(39_997);
      expect(client.paused).toBe(false);
    }
  });

  test("a session does not expire if its pings wait unread after its own requests", () => {
    const { server, greedy } = withEphemerals(2500);
    flood(greedy, 200, op.plain(OpCode.getEphemerals, "/none"));
    for (let second = 0; second < 30; second++) server.pass(1000);
    expect(server.database.sessions.has(greedy.sessionId)).toBe(true);
  });
});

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
      message: "A client is disconnected: its watches take too much memory (zoetrope.watchMemory)",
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

  test("the client that uses the most memory is disconnected", () => {
    const server = new StandaloneServer({ clientMemoryBytes: 7 * MIB });
    const clients = Array.from({ length: 6 }, () => server.connect());
    clients[0]!.one(...op.create("/big", { data: Buffer.alloc(MIB - 1000) }));
    for (const [at, client] of clients.entries()) {
      flood(client, at === 3 ? 4 : 1, op.getData("/big"));
    }
    for (let turn = 0; turn < 4; turn++) server.endTurn();
    server.service.memory.enforceLimit();
    server.endTurn();
    expect(clients.map(({ closed }) => closed)).toEqual([false, false, false, true, false, false]);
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
