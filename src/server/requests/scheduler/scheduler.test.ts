/** Neither one client nor a crowd makes a turn long, and everybody is served in turn. */
import { describe, expect, test } from "vitest";
import {
  type StandaloneClient,
  StandaloneServer,
} from "../../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { AddWatchMode, OpCode } from "../../../common/protocol/opcodes.ts";
import type { ServingConfig } from "../base/serving-options.ts";

const MIB = 2 ** 20;

/** A read that is not small, whatever the tree holds. */
const LIST_EPHEMERALS = op.plain(OpCode.getEphemerals, "/");

/** A server on which each read takes `readMs`, with the node /a and these clients. */
function crowd(size: number, readMs: number, config: Partial<ServingConfig> = {}) {
  const server = new StandaloneServer(config);
  const clients = Array.from({ length: size }, () => server.connect());
  const bystander = server.connect();
  bystander.one(...op.create("/a"));

  server.stopwatch = () => server.counters.reads * readMs;
  return { server, clients, bystander };
}

/** The frames of `count` equal requests, numbered from 1. */
function repeated(count: number, raw: op.RawRequest): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, i) => request(i + 1, ...raw)));
}

/** These bytes arrive from each of the clients, in a turn that has not ended yet. */
function arrive(clients: readonly StandaloneClient[], bytes: Buffer): void {
  for (const { server, socket } of clients) {
    const effects: Effects = [];
    server.service.data(socket, bytes, effects);
    server.perform(effects);
  }
}

/** Ends a turn, and returns whether the server has asked for another one. */
function endTurn(server: StandaloneServer): boolean {
  const effects: Effects = [];
  server.service.flush(effects);
  server.perform(effects);
  return effects.some((effect) => effect.type === "timer.set" && effect.delayMs === 0);
}

const xidsOf = (client: StandaloneClient): number[] => client.replies().map(({ xid }) => xid);
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

describe.each([
  ["quick lookups", op.exists("/a"), 0.002, 200],
  ["slow reads", LIST_EPHEMERALS, 2, 3],
])("a crowd that pipelines %s", (_, read, readMs, count) => {
  test("gets two slices of each turn, and all its answers in order", () => {
    const { server, clients } = crowd(100, readMs);

    arrive(clients, repeated(count, read));
    let beganMs = 0;
    for (let hasMore = true; hasMore; beganMs = server.stopwatch()) {
      hasMore = endTurn(server);
      expect(server.stopwatch() - beganMs).toBeLessThanOrEqual(12);
    }

    for (const client of clients) {
      expect(xidsOf(client)).toEqual(upTo(count));
      expect(client.paused).toBe(false);
    }
  });

  test("is served in turn: all in the line have an answer before one has all", () => {
    const { server, clients } = crowd(100, readMs);
    arrive(clients, repeated(10 * count, read));

    const answers = clients.map(() => 0);
    while (answers.includes(0)) {
      endTurn(server);
      for (const [at, client] of clients.entries()) answers[at]! += client.replies().length;
    }

    // The first two have used up the slice in which the requests arrived.
    expect(Math.max(...answers.slice(2))).toBeLessThan(5 * count);
  });

  test.each([
    ["ping", op.ping],
    ["read", op.getData("/a")],
    ["short list", op.getChildren("/a")],
    ["write", op.setData("/a", "x")],
  ])("does not delay a bystander's %s", (_, small) => {
    const { clients, bystander } = crowd(100, readMs);
    arrive(clients, repeated(count, read));

    expect(bystander.one(...small).err).toBe(ErrorCode.OK);
  });
});

test("one busy client is paused after one slice", () => {
  const { server, clients } = crowd(1, 0.002);

  arrive(clients, repeated(3000, op.getData("/a")));
  expect(server.stopwatch()).toBeLessThan(5.1);
  expect(clients[0]!.paused).toBe(true);
});

test("the answers for thousands of clients are sent in several turns, oldest first", () => {
  const { server, clients } = crowd(1500, 0);
  arrive(clients, repeated(1, op.getData("/a")));

  expect(endTurn(server)).toBe(true);
  expect(clients.slice(0, 1024).flatMap(xidsOf)).toHaveLength(1024);
  expect(clients.slice(1024).flatMap(xidsOf)).toEqual([]);

  expect(endTurn(server)).toBe(false);
  expect(clients.flatMap(xidsOf)).toHaveLength(1500 - 1024);
});

describe("a session", () => {
  /** Lets half a minute pass, with one turn in each second. */
  function passHalfMinute(server: StandaloneServer): void {
    for (let second = 0; second < 30; second++) {
      server.service.tick();
      server.pass(1000);
    }
  }

  test("does not expire while its requests wait in the line", () => {
    const { server, clients } = crowd(100, 5);
    arrive(clients, repeated(1, LIST_EPHEMERALS));
    passHalfMinute(server);

    const last = clients.at(-1)!;
    expect(last.replies()).toEqual([]);
    expect(server.database.sessions.has(last.sessionId)).toBe(true);
  });

  test("expires if its client is silent, although the kernel still accepts its events", () => {
    const { server, clients, bystander } = crowd(1, 0);
    const [frozen] = clients as [StandaloneClient];
    const path = `/${"x".repeat(100_000)}`;
    bystander.one(...op.create(path));
    frozen.one(...op.addWatch(path, AddWatchMode.persistent));

    for (let second = 0; second < 30; second++) {
      bystander.one(...op.setData(path, ""));
      if (frozen.drainAsked) frozen.drain();
      server.service.tick();
      server.pass(1000);
    }
    expect(server.database.sessions.has(frozen.sessionId)).toBe(false);
  });

  test("does not expire while its client pings, however slowly that takes its answers", () => {
    const { server, clients, bystander } = crowd(1, 0);
    const [slow] = clients as [StandaloneClient];
    bystander.one(...op.setData("/a", Buffer.alloc(MIB - 1000)));
    arrive(clients, repeated(100, op.getData("/a")));

    for (let second = 0; second < 30; second++) {
      server.service.tick();
      server.pass(1000);
      if (!slow.paused) arrive(clients, repeated(1, op.ping));
    }
    expect(server.database.sessions.has(slow.sessionId)).toBe(true);

    // What it sends meanwhile is kept, but only up to a limit.
    arrive(clients, repeated(100_000, op.ping));
    expect(slow.paused).toBe(true);
  });

  test("expires if it is paused because its client reads nothing", () => {
    const { server, clients, bystander } = crowd(1, 0);
    bystander.one(...op.setData("/a", Buffer.alloc(MIB - 1000)));
    arrive(clients, repeated(100, op.getData("/a")));
    passHalfMinute(server);

    expect(server.database.sessions.has(clients[0]!.sessionId)).toBe(false);
  });
});

describe("reads behind a write", () => {
  test("are not answered together when it is applied, if they may be slow", () => {
    const { server, clients } = crowd(1, 2);
    const [client] = clients as [StandaloneClient];
    server.immediate = false;
    arrive(
      clients,
      Buffer.concat([request(0, ...op.setData("/a", "x")), repeated(9, LIST_EPHEMERALS)]),
    );

    server.commit();
    expect(server.counters.reads).toBe(0);

    while (endTurn(server));
    expect(xidsOf(client)).toEqual([0, ...upTo(9)]);
  });

  test("let later writes be submitted, if they are short", () => {
    const { server, clients } = crowd(1, 0);
    server.immediate = false;
    const entriesBefore = server.entries.length;

    const pair = [request(1, ...op.setData("/a", "x")), request(2, ...op.getChildren("/"))];
    arrive(clients, Buffer.concat(Array.from({ length: 100 }, () => pair).flat()));
    expect(server.entries.length - entriesBefore).toBe(100);
  });
});

describe("long writes", () => {
  const LONG_WRITE = op.setData("/a", Buffer.alloc(0.6 * MIB));

  const FRAME = repeated(1, LONG_WRITE);

  /** Each client sends its write in two pieces, unless the server stops it after the first. */
  function upload(clients: readonly StandaloneClient[]): void {
    for (const client of clients) {
      arrive([client], FRAME.subarray(0, 100));
      if (!client.paused) arrive([client], FRAME.subarray(100));
    }
  }

  test.each([
    [{}, 80],
    [{ clientMemoryBytes: 16 * MIB }, 4],
    [{ learnerMemoryBytes: 16 * MIB }, 4],
  ])("are under way together as far as the memory allows: with %j, %i of 80", (config, count) => {
    const { server, clients, bystander } = crowd(80, 0, config);
    server.immediate = false;
    const entriesBefore = server.entries.length;

    upload(clients);
    expect(server.entries.length - entriesBefore).toBe(count);

    bystander.ask(...op.setData("/a", "a short write passes the others"));
    expect(server.entries.length - entriesBefore).toBe(count + 1);
  });

  test("take their turns: a later one does not take the room for which another waits", () => {
    const { server, clients, bystander } = crowd(4, 0, { clientMemoryBytes: 8 * MIB });
    server.immediate = false;
    upload(clients);
    endTurn(server);

    server.commit();
    upload([bystander]);
    endTurn(server);

    expect(clients.filter(({ paused }) => paused)).toHaveLength(0);
    expect(bystander.paused).toBe(true);
  });

  test("count until the disk goes on, even if their clients have given up", () => {
    const { server, clients, bystander } = crowd(2, 0, { clientMemoryBytes: 8 * MIB });
    server.immediate = false;
    upload(clients);
    for (const client of clients) client.hangUp();

    upload([bystander]);
    endTurn(server);
    expect(bystander.paused).toBe(true);

    server.commit();
    endTurn(server);
    expect(bystander.paused).toBe(false);
  });

  test("do not stay in memory after they have waited in the line", () => {
    const { server, clients, bystander } = crowd(1, 5);
    arrive([bystander], repeated(1, LIST_EPHEMERALS));
    upload(clients);
    expect(clients[0]!.paused).toBe(true);

    endTurn(server);
    for (const { decoder } of server.service.connections()) expect(decoder.bytes.length).toBe(0);
  });

  test("are received only as far as an eighth of the clients' memory allows", () => {
    const { server, clients } = crowd(5, 0, { clientMemoryBytes: 8 * MIB });
    const frame = repeated(1, LONG_WRITE);
    arrive(clients, frame.subarray(0, 100));
    endTurn(server);
    expect(clients.map(({ paused }) => paused)).toEqual([false, false, true, true, true]);

    arrive(clients.slice(0, 1), frame.subarray(100));
    endTurn(server);
    expect(clients.map(({ paused }) => paused)).toEqual([false, false, false, true, true]);
  });

  test("of a few KB count as uploads too", () => {
    const { server, clients } = crowd(30, 0, { clientMemoryBytes: MIB });
    arrive(clients, repeated(1, op.setData("/a", Buffer.alloc(8192))).subarray(0, 100));
    endTurn(server);

    expect(clients.filter(({ paused }) => !paused)).toHaveLength(16);
  });

  test("are not kept out by clients that begin one and send no more", () => {
    const { server, clients } = crowd(3, 0, { clientMemoryBytes: 8 * MIB });
    arrive(clients, repeated(1, LONG_WRITE).subarray(0, 100));

    server.service.tick();
    endTurn(server);
    expect(clients.at(-1)!.paused).toBe(false);
  });
});

test("a server without a leader refuses every long write", () => {
  const server = new StandaloneServer();
  server.service.openReadOnly(server.serverId);
  for (let i = 0; i < 3; i++) {
    const client = server.accept();
    client.connect({ readOnly: true });
    const checks = op.multi(Array.from({ length: 3000 }, () => op.check("/a")));
    expect(client.one(...checks).err).toBe(ErrorCode.NOTREADONLY);
  }
});

test("long requests are answered even if nothing else causes a turn", () => {
  const server = new StandaloneServer();
  const first = server.connect();
  const second = server.connect();
  const long = op.setWatches(server.zxid, [`/${"x".repeat(200_000)}`], [], []);

  const effects: Effects = [];
  server.service.data(first.socket, request(1, ...long), effects);
  const three = [1, 2, 3].map((xid) => request(xid, ...long));
  server.service.data(second.socket, Buffer.concat(three), effects);
  server.perform(effects);

  for (let again = true; again;) {
    const turn: Effects = [];
    server.service.flush(turn);
    server.perform(turn);
    again = turn.some(({ type }) => type === "timer.set");
  }

  expect(second.replies().filter(({ xid }) => xid > 0)).toHaveLength(3);
});

test("a long setWatches behind a write is not done in the time for txns", () => {
  const { server, clients } = crowd(1, 0);
  const paths = upTo(1000).map((number) => `/w${number}`);
  server.immediate = false;
  arrive(clients, request(1, ...op.setData("/a", "x")));
  arrive(clients, request(2, ...op.setWatches(server.zxid, [], paths, [])));

  server.commit();
  expect(server.service.watches.watchCount).toBe(0);

  endTurn(server);
  expect(server.service.watches.watchCount).toBe(1000);
  expect(xidsOf(clients[0]!)).toEqual([1, 2]);
});
