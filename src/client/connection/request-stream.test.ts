/** What a client carries over to a new connection or session, and in which order it sends that. */
import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import {
  connected,
  data,
  eventFrame,
  outcomes,
  replyFrame,
  ScriptedClientRuntime,
  SESSION,
} from "../../../harness/in-memory/scripted-client-runtime.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode, opName, Xid } from "../../common/protocol/opcodes.ts";
import { AuthPacket, SetWatches } from "../../common/protocol/records.ts";
import { EventType } from "../../common/protocol/watch-events.ts";
import { OPEN_ACL } from "../operations.ts";
import type { Operations } from "../zookeeper.ts";

type Calls = Readonly<Record<string, (zk: Operations) => Promise<unknown>>>;

const ignore = (): void => {};
const sentOps = (runtime: ScriptedClientRuntime) => runtime.sent().map(({ op }) => opName(op));

/** Sets a data watch by a reply with the zxid 10. */
function watch(runtime: ScriptedClientRuntime, path: string): void {
  void runtime.zk.getData(path, ignore);
  runtime.reply(runtime.sent()[0], { zxid: 10, body: data("") });
}

/** @returns the ConnectRequest */
function reconnect(runtime: ScriptedClientRuntime) {
  runtime.failOver();
  return runtime.serve();
}

/** Lets the server that the client is connecting to refuse the session, and the next one serve. */
function renewSession(runtime: ScriptedClientRuntime) {
  runtime.accept();
  runtime.expire();
  runtime.advance(1000);
  return runtime.serve();
}

describe("a new connection", () => {
  test("gets credentials, watches, repeated reads and waiting requests, in this order", () => {
    const runtime = connected();
    const retrying = runtime.zk.with({ retry: true });
    watch(runtime, "/x");
    outcomes(runtime.zk.addAuth("digest", "ann:secret"), retrying.exists("/x"));
    runtime.sent();

    runtime.failOver();
    outcomes(retrying.delete("/x"), runtime.zk.addAuth("digest", "bob:secret"));
    runtime.serve();
    expect(sentOps(runtime)).toEqual(["auth", "auth", "setWatches", "exists", "delete"]);
  });

  test("gets the credentials as they were given, even if the caller has wiped its buffer", () => {
    const runtime = connected();
    const secret = Buffer.from("ann:secret");
    outcomes(runtime.zk.addAuth("digest", secret));
    runtime.reply(runtime.sent()[0]);
    secret.fill(0);

    reconnect(runtime);
    expect(String(AuthPacket.read(runtime.sent()[0]!.record).auth)).toBe("ann:secret");
  });

  test("that refuses the earlier credentials ends the client and its watches", async () => {
    const runtime = connected();
    const states: string[] = [];
    void runtime.zk.addAuth("digest", "ann:secret");
    void runtime.zk.addWatch("/x", ({ state }) => states.push(state));
    for (const request of runtime.sent()) runtime.reply(request);

    reconnect(runtime);
    runtime.reply(runtime.sent()[0], { err: ErrorCode.AUTHFAILED });
    await turn();
    expect(runtime.zk.ended.reason.name).toBe("AuthFailed");
    expect(states).toEqual(["AuthFailed"]);
  });

  test("gets every watch once, also if they need several requests", () => {
    const runtime = connected();
    const paths = ["a", "b", "c", "d", "e"].map((name) => `/${name.repeat(70_000)}`);
    for (const path of paths) watch(runtime, path);

    reconnect(runtime);
    const requests = runtime.sent().map(({ record }) => SetWatches.read(record));
    const initials = requests.flatMap(({ dataWatches }) => dataWatches?.map((path) => path?.[1]));
    expect(initials.join("")).toBe("abcde");
    expect(requests.map(({ relativeZxid }) => relativeZxid)).toEqual([10, 10, 10]);
  });

  test("gets no write that the send window held back on the old one", () => {
    const runtime = connected();
    runtime.core.throttle(100);
    outcomes(...Array.from({ length: 20 }, () => runtime.zk.delete("/x")));
    expect(runtime.sent().length).toBeLessThan(20);

    reconnect(runtime);
    void runtime.zk.exists("/x");
    expect(sentOps(runtime)).toEqual(["exists"]);
  });

  test("continues the session after a stay at a read-only server", () => {
    const runtime = connected("a:1,b:2", { readOnly: true });
    runtime.failOver();
    runtime.serve({ readOnly: true });
    expect(reconnect(runtime).sessionId).toBe(SESSION);
  });

  test("stops the client from giving its session up", () => {
    const runtime = connected("a:1", { localExpiry: true });
    reconnect(runtime);
    for (let pings = 0; pings < 6; pings++) {
      runtime.advance(10_000);
      runtime.reply({ xid: Xid.ping });
    }
    expect(runtime.states).toEqual(["SyncConnected", "Disconnected", "SyncConnected"]);
  });
});

describe("the zxid from which watches are restored", () => {
  test.for<[string, Buffer]>([
    ["an event, whose txn may cause further events", eventFrame(EventType.deleted, "/y", 20)],
    ["the reply to a ping", replyFrame(Xid.ping, { zxid: 20 })],
    ["the reply to credentials", replyFrame(Xid.auth, { zxid: 20 })],
    ["a reply without a zxid", replyFrame(2, { zxid: -1, err: ErrorCode.UNIMPLEMENTED })],
    ["a reply with the zxid 0", replyFrame(2, { zxid: 0 })],
  ])("is not changed by %s", ([, bytes]) => {
    const runtime = connected();
    watch(runtime, "/x");
    outcomes(runtime.zk.addAuth("digest", "ann:secret"), runtime.zk.delete("/y"));
    runtime.sent();
    runtime.receive(bytes);

    expect(reconnect(runtime).lastZxidSeen).toBe(10);
    expect(SetWatches.read(runtime.sent()[1]!.record).relativeZxid).toBe(10);
  });

  test("is raised by an error, which shows the server's state too", () => {
    const runtime = connected();
    void runtime.zk.exists("/x");
    runtime.reply(runtime.sent()[0], { zxid: 20, err: ErrorCode.NONODE });
    expect(reconnect(runtime).lastZxidSeen).toBe(20);
  });

  test("is raised only when all watches are restored", () => {
    const runtime = connected();
    watch(runtime, `/${"x".repeat(128 * 1024)}`);
    watch(runtime, "/y");
    reconnect(runtime);
    runtime.reply(runtime.sent()[0], { zxid: 20 });

    reconnect(runtime);
    const requests = runtime.sent();
    expect(requests.map(({ record }) => SetWatches.read(record).relativeZxid)).toEqual([10, 10]);

    for (const request of requests) runtime.reply(request, { zxid: 20 });
    expect(runtime.zk.lastZxid).toBe(20);
  });
});

describe("a new session", () => {
  test("keeps the credentials and the reads with `retry`, but no zxid or one-shot watch", () => {
    const runtime = connected("a:1", { renewSession: true });
    watch(runtime, "/x");
    outcomes(runtime.zk.addAuth("digest", "ann:secret"));
    outcomes(runtime.zk.with({ retry: true }).exists("/x"));
    runtime.failOver();

    const request = renewSession(runtime);
    expect(request).toMatchObject({ sessionId: 0n, lastZxidSeen: 0, passwd: Buffer.alloc(16) });
    expect(sentOps(runtime)).toEqual(["auth", "exists"]);
  });

  test("does not get the write of an update that began in the old one", async () => {
    const runtime = connected("a:1", { renewSession: true });
    const list = outcomes(runtime.zk.with({ retry: true }).update("/x", () => "new"));
    runtime.failOver();
    renewSession(runtime);

    runtime.reply(runtime.sent()[0], { body: data("old") });
    await turn();
    expect(sentOps(runtime)).toEqual([]);
    expect(list).toEqual(["0 SessionExpired"]);
  });

  test("begins 4/3 of the granted timeout after the last answer, whatever was sent since", () => {
    const runtime = new ScriptedClientRuntime("a:1", { localExpiry: true, renewSession: true });
    runtime.serve({ timeOut: 6000 });
    runtime.advance(3000);
    outcomes(runtime.zk.exists("/x"));
    runtime.sent();

    runtime.advance(4999);
    expect(runtime.states.at(-1)).toBe("Disconnected");
    runtime.advance(1);
    expect(runtime.states.at(-1)).toBe("Expired");
  });
});

const WRITES: Calls = {
  create: (zk) => zk.create("/x"),
  create2: (zk) => zk.create2("/x"),
  "create of a container": (zk) => zk.create("/x", null, { container: true }),
  "create with a TTL": (zk) => zk.create("/x", null, { ttlMs: 1000 }),
  "create with parents": (zk) => zk.create("/x/y", null, { parents: true }),
  delete: (zk) => zk.delete("/x"),
  deleteAll: (zk) => zk.deleteAll("/x"),
  setData: (zk) => zk.setData("/x", null),
  set: (zk) => zk.set("/x", ""),
  setAcl: (zk) => zk.setAcl("/x", OPEN_ACL),
  transaction: (zk) => zk.transaction().check("/x", 0).delete("/x").commit(),
  reconfig: (zk) => zk.reconfig({ leaving: ["3"] }),
};

describe.for(Object.entries(WRITES))("the write %s", ([, write]) => {
  test("is never sent twice, and says that its outcome is unknown", async () => {
    const runtime = connected("a:1", { holdsRequests: true });
    const error = write(runtime.zk.with({ retry: true })).catch((error) => error);
    await turn();
    expect(runtime.sent()).toHaveLength(1);

    reconnect(runtime);
    await turn();
    expect(sentOps(runtime)).toEqual([]);
    expect(await error).toMatchObject({ name: "ConnectionLoss", outcomeUnknown: true });
  });

  test("is not sent in a later session", async () => {
    const runtime = connected("a:1", { renewSession: true, holdsRequests: true });
    runtime.failOver();
    const error = write(runtime.zk.with({ retry: true })).catch((error) => error);
    await turn();

    renewSession(runtime);
    expect(sentOps(runtime)).toEqual([]);
    expect(await error).toMatchObject({ name: "SessionExpired", outcomeUnknown: false });
  });

  test("is not sent after its deadline, even if the timer is late", async () => {
    const runtime = connected();
    const error = write(runtime.zk.with({ timeoutMs: 100 })).catch((error) => error);
    await turn();

    runtime.nowMs += 100;
    expect(sentOps(runtime)).toEqual([]);
    expect(await error).toMatchObject({ name: "OperationTimeout", outcomeUnknown: false });
  });
});

const READS: Calls = {
  exists: (zk) => zk.exists("/x"),
  getData: (zk) => zk.getData("/x"),
  get: (zk) => zk.get("/x"),
  getChildren: (zk) => zk.getChildren("/x"),
  getChildren2: (zk) => zk.getChildren2("/x"),
  getAcl: (zk) => zk.getAcl("/x"),
  getAllChildrenNumber: (zk) => zk.getAllChildrenNumber("/x"),
  getEphemerals: (zk) => zk.getEphemerals(),
  getConfig: (zk) => zk.getConfig(),
  multiRead: (zk) => zk.multiRead([{ type: "getData", path: "/x" }]),
};

describe("a linearizable read", () => {
  test.for(Object.keys(READS))("by %s follows a txn, on each connection", (name) => {
    const runtime = connected();
    void READS[name]!(runtime.zk.with({ linearizable: true, retry: true }));
    const ops = sentOps(runtime);
    expect(ops).toEqual(["multi", expect.any(String)]);

    reconnect(runtime);
    expect(sentOps(runtime)).toEqual(ops);
  });

  test("fails if its txn is refused, because the data may be old", async () => {
    const runtime = connected();
    const read = runtime.zk.with({ linearizable: true }).getData("/x");
    const [txn, request] = runtime.sent();

    runtime.reply(txn, { err: ErrorCode.NOTREADONLY });
    runtime.reply(request, { body: data("old") });
    await expect(read).rejects.toMatchObject({ code: ErrorCode.NOTREADONLY });
  });
});

describe("on one connection", () => {
  test("credentials keep their place among requests that are held back or left out", () => {
    const runtime = connected();
    const { zk } = runtime;
    const endThrottling = runtime.core.throttle(100);
    const deletions = Array.from({ length: 10 }, () => zk.delete("/x"));
    outcomes(zk.addAuth("digest", "ann:secret"), zk.addAuth("digest", "bob:secret"));
    outcomes(zk.with({ timeoutMs: 1 }).sync("/"));
    runtime.nowMs++;
    const first = sentOps(runtime);

    endThrottling();
    void zk.exists("/x");
    const expected = [...deletions.map(() => "delete"), "auth", "auth", "exists"];
    expect([...first, ...sentOps(runtime)]).toEqual(expected);
  });

  test("a ping overtakes the requests that are held back, but `close` does not", () => {
    const runtime = connected();
    runtime.core.throttle(100);
    for (let count = 0; count < 9; count++) void runtime.zk.delete("/x");
    const requests = runtime.sent();

    runtime.advance(10_000);
    void runtime.zk.close();
    expect(runtime.frames().map(({ op }) => op)).toEqual([OpCode.ping]);

    for (const request of requests) runtime.reply(request);
    expect(sentOps(runtime)).toEqual(["delete", "closeSession"]);
  });

  test("a call that has timed out sets no watch, and its limit affects no other call", async () => {
    const runtime = connected();
    const limited = runtime.zk.with({ timeoutMs: 100 });
    const list = outcomes(
      limited.getData("/x"),
      limited.getData("/x", () => list.push("event")),
      runtime.zk.getData("/x"),
    );
    const [first, ...late] = runtime.sent();

    runtime.reply(first, { body: data("") });
    runtime.advance(100);
    for (const request of late) runtime.reply(request, { body: data("") });
    runtime.event(EventType.deleted, "/x");
    await turn();
    expect(list).toEqual(["0 ok", "1 OperationTimeout", "2 ok"]);
  });

  test("errors, events, results and states reach the application in their order", async () => {
    const runtime = connected();
    const { zk } = runtime;
    const list = outcomes(
      zk.delete("/x"),
      zk.getData("/y", ({ type }) => list.push(type)),
      zk.delete("/y"),
      zk.delete("/z"),
    );
    zk.onState((state) => list.push(state));
    runtime.sent();

    runtime.receive(
      Buffer.concat([
        replyFrame(1, { err: ErrorCode.NONODE }),
        replyFrame(2, { body: data("") }),
        eventFrame(EventType.deleted, "/y"),
        replyFrame(3),
      ]),
    );
    runtime.disconnect();
    await turn();
    expect(list.join()).toBe("0 NoNode,1 ok,NodeDeleted,2 ok,3 ConnectionLoss,Disconnected");
  });

  test("each request of a long pipeline gets its own reply", async () => {
    const runtime = connected();
    const paths = Array.from({ length: 2100 }, (_, index) => `/${index}`);
    const created = Promise.all(paths.map((path) => runtime.zk.create(path)));

    for (const request of runtime.sent()) {
      runtime.reply(request, { body: (writer) => writer.ustring(request.record.ustring()) });
    }
    expect(await created).toEqual(paths);
  });
});

test.for<[string, Calls[string]]>([
  ["addWatch", (zk) => zk.addWatch("/x", ignore)],
  ["sync", (zk) => zk.sync("/x")],
  ["whoAmI", (zk) => zk.whoAmI()],
])("%s with `retry` is sent on 20 connections, and then fails", async ([op, call]) => {
  const runtime = connected();
  const list = outcomes(call(runtime.zk.with({ retry: true })));

  // This loss comes before the request is sent, so it does not count.
  reconnect(runtime);
  for (let attempt = 0; attempt < 20; attempt++) {
    expect(sentOps(runtime)).toEqual([op]);
    reconnect(runtime);
  }

  await turn();
  expect(list).toEqual(["0 ConnectionLoss"]);
});

test("a call times out although an earlier one with the same deadline has ended", async () => {
  const runtime = connected();
  const limited = runtime.zk.with({ timeoutMs: 100 });
  void limited.delete("/x");
  runtime.reply(runtime.sent()[0]);

  const list = outcomes(limited.delete("/y"));
  runtime.advance(100);
  await turn();
  expect(list).toEqual(["0 OperationTimeout"]);
});

test("the send window grows with prompt replies, and shrinks with late ones", () => {
  const runtime = connected();
  runtime.core.throttle(100);
  for (let count = 0; count < 100; count++) void runtime.zk.delete("/x");

  const sizes = [1, 200, 1].map((roundTripMs) => {
    const requests = runtime.sent();
    runtime.advance(roundTripMs);
    for (const request of requests) runtime.reply(request);
    return requests.length;
  });
  expect(sizes).toEqual([8, 16, 8]);
});

test("the send window holds requests back until the last holder of a lock has released it", () => {
  const runtime = connected();
  const endFirst = runtime.core.throttle(100);
  const endSecond = runtime.core.throttle(100);
  for (let count = 0; count < 20; count++) void runtime.zk.delete("/x");

  endFirst();
  expect(runtime.sent()).toHaveLength(8);
  endSecond();
  expect(runtime.sent()).toHaveLength(12);
});

test("each call of addAuth gets its own answer", async () => {
  const runtime = connected();
  const list = outcomes(runtime.zk.addAuth("digest", "ann:secret"), runtime.zk.addAuth("bad", ""));
  const [accepted, refused] = runtime.sent();

  runtime.reply(accepted);
  runtime.reply(refused, { err: ErrorCode.AUTHFAILED });
  await turn();
  expect(list).toEqual(["0 ok", "1 AuthFailed"]);
});

/** The ways in which a client leaves its server. */
const DEPARTURES: Readonly<Record<string, (runtime: ScriptedClientRuntime) => void>> = {
  "a reset": (runtime) => runtime.disconnect("ECONNRESET"),
  silence: (runtime) => runtime.advance(20_000),
  "an invalid reply": (runtime) => runtime.reply({ xid: 4711 }, { zxid: 20 }),
  "a new list of servers": (runtime) => runtime.zk.updateServerList("b:2"),
  "a failed handshake": (runtime) => {
    runtime.failOver();
    runtime.accept();
    runtime.disconnect();
  },
};

describe.for(["first", "second"])("the %s session of a client", (ordinal) => {
  const session = { sessionId: 77n as SessionId, passwd: Buffer.alloc(16, 7) };

  /** A client that is about to open the session. */
  function connecting(): ScriptedClientRuntime {
    const runtime = new ScriptedClientRuntime("a:1", { renewSession: true, readOnly: true });
    if (ordinal === "first") return runtime;

    runtime.serve();
    runtime.failOver();
    runtime.accept();
    runtime.expire();
    runtime.advance(1000);
    return runtime;
  }

  test.for(Object.keys(DEPARTURES))("keeps its whole state after %s", (departure) => {
    const runtime = connecting();
    runtime.serve(session);
    watch(runtime, "/x");
    const retrying = runtime.zk.with({ retry: true });
    outcomes(runtime.zk.addAuth("digest", "a:b"), retrying.delete("/x"), retrying.exists("/x"));
    runtime.sent();

    for (const leave of [DEPARTURES[departure]!, DEPARTURES["a reset"]!]) {
      leave(runtime);
      runtime.advance(1000);
      expect(runtime.serve(session)).toMatchObject({ ...session, lastZxidSeen: 10 });
      expect(sentOps(runtime)).toEqual(["auth", "setWatches", "exists"]);
    }
  });

  test("is not continued if a read-only server has opened it, but its watches are", () => {
    const runtime = connecting();
    runtime.serve({ ...session, readOnly: true });
    watch(runtime, "/x");

    expect(reconnect(runtime)).toMatchObject({ sessionId: 0n, lastZxidSeen: 10 });
    expect(sentOps(runtime)).toEqual(["setWatches"]);
  });
});
