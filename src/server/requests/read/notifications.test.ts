import { describe, expect, test } from "vitest";
import type { StandaloneClient } from "../../../../harness/in-memory/standalone-server.ts";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { AddWatchMode, Xid } from "../../../common/protocol/opcodes.ts";

const PATH = `/${"x".repeat(500)}`;

/** Clients that watch PATH and have not received their last answer yet. */
function withSlowWatchers(count: number): {
  server: StandaloneServer;
  writer: StandaloneClient;
  watchers: StandaloneClient[];
} {
  const server = new StandaloneServer();
  const writer = server.connect();
  writer.one(...op.create(PATH));
  writer.one(...op.create("/big", { data: Buffer.alloc(100_000) }));
  const watchers = Array.from({ length: count }, () => server.connect());
  for (const watcher of watchers) {
    watcher.one(...op.addWatch(PATH, AddWatchMode.persistent));
    watcher.one(...op.getData("/big"));
    expect(watcher.drainAsked).toBe(true);
  }
  return { server, writer, watchers };
}

function change(writer: StandaloneClient, times: number): void {
  writer.send(
    Buffer.concat(
      Array.from({ length: times }, (_, at) => request(at + 1, ...op.setData(PATH, ""))),
    ),
  );
  while (writer.paused) writer.server.endTurn();
}

test("clients that do not read share the memory of their events", () => {
  const { writer, watchers } = withSlowWatchers(20);
  change(writer, 400);
  const memory = new Set(watchers.flatMap(({ received }) => received.map(({ buffer }) => buffer)));
  const bytes = [...memory].reduce((sum, { byteLength }) => sum + byteLength, 0);
  const bytesOfOne = 400 * PATH.length;
  expect(bytes).toBeLessThan(5 * bytesOfOne);
  for (const watcher of watchers) expect(watcher.replies()).toHaveLength(400);
});

test("a client that does not read gets events and answers in their order", () => {
  const { writer, watchers } = withSlowWatchers(2);
  const [watcher] = watchers as [StandaloneClient, StandaloneClient];
  const requests = Array.from({ length: 30 }, (_, at) => request(at + 1, ...op.setData(PATH, "")));
  watcher.send(Buffer.concat(requests));
  change(writer, 3);
  const expected = requests.flatMap((_, at) => [-1, at + 1]);
  expect(watcher.replies().map(({ xid }) => xid)).toEqual([...expected, -1, -1, -1]);
});

test("a few events for a client that does not read do not keep the memory of many", () => {
  const { writer, watchers } = withSlowWatchers(1);
  const [watcher] = watchers as [StandaloneClient];
  change(writer, 3);
  const bytes = watcher.received.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
  expect(bytes).toBeLessThan(10_000);
  expect(watcher.replies()).toHaveLength(3);
});

describe("a multi that fires many watches", () => {
  const NODES = Array.from({ length: 400 }, (_, i) => `${PATH}${i}`);
  const ALL_EVENTS = NODES.map(() => Xid.notification);
  const xidsOf = (client: StandaloneClient): number[] => client.replies().map(({ xid }) => xid);

  test.each([
    ["standard", [op.setWatches(0, [], NODES, [])]],
    ["persistent", NODES.map((path) => op.addWatch(path, AddWatchMode.persistent))],
    ["recursive", [op.addWatch("/", AddWatchMode.persistentRecursive)]],
  ])("sends all events of %s ones in its turn, however long that takes", (_, watches) => {
    const server = new StandaloneServer();
    const watcher = server.connect();
    for (const watch of watches) watcher.one(...watch);

    server.stopwatch = () => server.counters.watchesFired;
    server.connect().one(...op.multi(NODES.map((path) => op.create(path))));
    expect(xidsOf(watcher)).toEqual(ALL_EVENTS);
  });

  test("takes no memory for clients that were dropped, although their sockets still exist", () => {
    const server = new StandaloneServer();
    server.connect().one(...op.addWatch("/", AddWatchMode.persistentRecursive));
    server.connect().one(...op.multi(NODES.map((path) => op.create(path))));

    server.service.close([]);
    expect(server.service.memory.usage().totalBytes).toBeLessThan(1000);
  });

  test("disconnects nobody for the memory of events that all clients share", () => {
    const server = new StandaloneServer({ clientMemoryBytes: 4 * 2 ** 20 });
    const watchers = Array.from({ length: 100 }, () => server.connect());
    for (const each of watchers) each.one(...op.addWatch("/", AddWatchMode.persistentRecursive));

    // Each client gets 200 KB, so copies would take 20 MB.
    server.connect().one(...op.multi(NODES.map((path) => op.create(path))));
    server.service.memory.enforceLimit();
    server.endTurn();

    expect(watchers.filter(({ closed }) => closed).length).toBe(0);
  });
});

test("thousands of watches of a client that left are removed over several turns, and cause no events meanwhile", () => {
  const server = new StandaloneServer();
  const writer = server.connect();
  const watcher = server.connect();
  const { watches } = server.service;

  watcher.ask(
    ...op.setWatches(
      0,
      [],
      Array.from({ length: 10_000 }, (_, i) => `/${i}`),
      [],
    ),
  );
  while (watcher.paused) server.endTurn();

  watcher.hangUp();
  writer.one(...op.create("/0"));
  expect(watches.watchCount).toBeGreaterThan(1000);
  expect(server.counters.watchesFired).toBe(0);

  for (let turn = 0; turn < 5; turn++) server.endTurn();
  expect(watches.watchCount).toBe(0);
});

test.each([1, 200])(
  "%i missed events precede the answer to setWatches, also for a client that is behind",
  (count) => {
    const { server, watchers } = withSlowWatchers(1);
    const paths = Array.from({ length: count }, (_, i) => `/${i}`);
    for (const client of [server.connect(), ...watchers]) {
      const replies = client.ask(...op.setWatches(0, paths, [], []), -8);
      expect(replies.findIndex(({ xid }) => xid === -8)).toBe(count);
    }
  },
);
