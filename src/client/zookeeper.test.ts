import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  connected,
  data,
  eventFrame,
  replyFrame,
  type ScriptedClientRuntime,
  SESSION,
  STAT,
} from "../../harness/in-memory/scripted-client-runtime.ts";
import type { Acl } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { OpCode, Xid } from "../common/protocol/opcodes.ts";
import { SetWatches, SetWatches2, Stat } from "../common/protocol/records.ts";
import { EventType } from "../common/protocol/watch-events.ts";
import type { ReplyInfo, RequestInfo } from "./observer.ts";
import type { WatchedEvent } from "./watches.ts";

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("requests and replies", () => {
  test("all requests of a turn are sent with one write", () => {
    const runtime = connected();
    for (let i = 0; i < 500; i++) void runtime.zk.exists(`/${i}`);
    expect(runtime.sent()).toHaveLength(500);
    expect(runtime.socket.writes).toBe(2);
  });

  test("replies are the same however the stream is divided", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1, maxLength: 60 }),
        async (cuts) => {
          const runtime = connected();
          const reads = ["/a", "/b", "/c", "/d"].map((path) => runtime.zk.getData(path));
          const stream = Buffer.concat(
            runtime
              .sent()
              .map(({ xid }, i) => replyFrame(xid, { body: data(`value ${i}`), zxid: 10 + i })),
          );

          let at = 0;
          for (const cut of cuts) {
            runtime.receive(stream.subarray(at, at + cut));
            at += cut;
          }
          runtime.receive(stream.subarray(at));

          const values = (await Promise.all(reads)).map((result) => result.data?.toString());
          expect(values).toEqual(["value 0", "value 1", "value 2", "value 3"]);
          expect(runtime.zk.lastZxid).toBe(13);
        },
      ),
      { numRuns: 50 },
    );
  });

  test("exists resolves with null for a missing node; other reads reject with the path", async () => {
    const runtime = connected();
    const missing = runtime.zk.exists("/none");
    const read = runtime.zk.getData("/none");
    for (const request of runtime.sent()) runtime.reply(request, { err: ErrorCode.NONODE });
    expect(await missing).toBe(null);
    await expect(read).rejects.toMatchObject({
      name: "NoNode",
      code: -101,
      path: "/none",
      message: "KeeperErrorCode = NoNode for /none",
    });
  });

  test("a failed multi is rejected with the code of the failed op, and has the result of each op", async () => {
    const runtime = connected();
    const multi = runtime.zk.transaction().create("/a").check("/b", 4).delete("/c").commit();

    runtime.reply(runtime.sent()[0], {
      body: (writer) => {
        for (const code of [0, ErrorCode.BADVERSION, ErrorCode.RUNTIMEINCONSISTENCY]) {
          writer.int(-1);
          writer.bool(false);
          writer.int(code);
          writer.int(code);
        }

        writer.int(-1);
        writer.bool(true);
        writer.int(-1);
      },
    });

    await expect(multi).rejects.toMatchObject({ name: "BadVersion", results: [0, -103, -2] });
  });

  test("request numbers restart at 1 after 2^31 - 1, because negative numbers are reserved", () => {
    const runtime = connected();
    runtime.core.stream.lastXid = 2 ** 31 - 2;
    for (let i = 0; i < 2; i++) void runtime.zk.exists("/x").catch(() => {});
    expect(runtime.sent().map(({ xid }) => xid)).toEqual([2 ** 31 - 1, 1]);
  });

  test("an argument of the wrong type fails alone and leaves no incomplete frame", async () => {
    const runtime = connected();
    const acl = [{ perms: 31 }] as unknown as readonly Acl[];
    expect(() => runtime.zk.create("/x", null, { acl })).toThrow(TypeError);
    expect(() => runtime.zk.setData("/x", 42 as unknown as string)).toThrow(
      "The data must be bytes, a string or null",
    );
    const read = runtime.zk.exists("/y");
    const requests = runtime.sent();
    expect(requests.map(({ op }) => op)).toEqual([OpCode.exists]);
    runtime.reply(requests[0], { body: (writer) => Stat.write(writer, STAT) });
    expect(await read).toEqual(STAT);
  });

  test("an invalid path is refused before it is sent", async () => {
    const runtime = connected();
    await expect(runtime.zk.getData("/a//b")).rejects.toMatchObject({
      name: "BadArguments",
      message: 'Invalid path string "/a//b" caused by empty node name specified @3',
    });
    await expect(runtime.zk.create("x")).rejects.toThrow("Path must start with / character");
    expect(runtime.sent()).toEqual([]);
    void runtime.zk.create("/queue/", null, { sequential: true });
    expect(runtime.sent()).toHaveLength(1);
  });

  test("data is a copy that does not keep the received chunk in memory", async () => {
    const runtime = connected();
    const read = runtime.zk.getData("/x");
    const reply = replyFrame(runtime.sent()[0]!.xid, { body: data("before") });
    runtime.receive(reply);
    reply.fill(0);
    expect((await read).data?.toString()).toBe("before");
  });
});

describe("watches", () => {
  /** Sets one watch of each one-shot kind and confirms them. */
  function watching(runtime: ScriptedClientRuntime, seen: string[]): void {
    const tell = (name: string) => (event: WatchedEvent) =>
      seen.push(`${name} ${event.type} ${event.path}`);
    void runtime.zk.getData("/data", tell("data"));
    void runtime.zk.exists("/exist", tell("exist"));
    void runtime.zk.getChildren("/child", tell("child"));
    const [first, second, third] = runtime.sent();
    runtime.reply(first, { zxid: 0x10, body: data("x") });
    runtime.reply(second, { zxid: 0x11, err: ErrorCode.NONODE });
    runtime.reply(third, { zxid: 0x12, body: (writer) => writer.vectorCount(0) });
  }

  test("fire once, in order with the replies", async () => {
    const runtime = connected();
    const seen: string[] = [];
    watching(runtime, seen);

    const write = runtime.zk.setData("/data", "y").then(() => seen.push("reply"));
    const [request] = runtime.sent();

    runtime.receive(
      Buffer.concat([
        eventFrame(EventType.dataChanged, "/data"),
        replyFrame(request!.xid, { body: (writer) => Stat.write(writer, STAT) }),
        eventFrame(EventType.created, "/exist"),
        eventFrame(EventType.dataChanged, "/data"),
      ]),
    );
    await write;
    await turn();
    expect(seen).toEqual(["data NodeDataChanged /data", "reply", "exist NodeCreated /exist"]);
  });

  test("both kinds of watches receive the deletion of their node, and end with it", async () => {
    const runtime = connected();
    const seen: string[] = [];
    void runtime.zk.getData("/x", (event) => seen.push(`data ${event.type}`));
    void runtime.zk.getChildren("/x", (event) => seen.push(`child ${event.type}`));
    const [first, second] = runtime.sent();
    runtime.reply(first, { body: data("x") });
    runtime.reply(second, { body: (writer) => writer.vectorCount(0) });
    runtime.event(EventType.deleted, "/x");
    await turn();
    expect(seen).toEqual(["data NodeDeleted", "child NodeDeleted"]);
    expect(runtime.core.stream.watches.size).toBe(0);
  });

  test("a failed read sets no watch, except exists of a missing node", () => {
    const runtime = connected();
    void runtime.zk.getData("/none", () => {}).catch(() => {});
    runtime.reply(runtime.sent()[0], { err: ErrorCode.NONODE });
    expect(runtime.core.stream.watches.size).toBe(0);
    void runtime.zk.exists("/none", () => {});
    runtime.reply(runtime.sent()[0], { err: ErrorCode.NONODE });
    expect(runtime.core.stream.watches.paths("exist")).toEqual(["/none"]);
  });

  test("are set again on a new connection before requests are sent, with the last zxid seen", () => {
    const runtime = connected();
    watching(runtime, []);

    // The zxid of an event does not count: its txn may have caused more events, which were lost
    // with the connection.
    runtime.event(EventType.dataChanged, "/other", 0x99);
    runtime.failOver();
    void runtime.zk.exists("/later").catch(() => {});
    expect(runtime.serve().lastZxidSeen).toBe(0x12);

    const [again, later] = runtime.sent();
    expect(again).toMatchObject({ xid: Xid.setWatches, op: OpCode.setWatches });
    expect(SetWatches.read(again!.record)).toEqual({
      relativeZxid: 0x12,
      dataWatches: ["/data"],
      existWatches: ["/exist"],
      childWatches: ["/child"],
    });
    expect(later!.op).toBe(OpCode.exists);

    runtime.reply(again, {});
    runtime.reply(later, { err: ErrorCode.NONODE });
    expect(runtime.zk.state).toBe("connected");
  });

  test("persistent ones are set again with setWatches2 and keep firing", async () => {
    const runtime = connected();
    const seen: string[] = [];
    void runtime.zk.addWatch("/p", (event) => seen.push(`p ${event.type} ${event.path}`));
    void runtime.zk.addWatch("/r", (event) => seen.push(`r ${event.type} ${event.path}`), {
      recursive: true,
    });
    for (const request of runtime.sent()) {
      runtime.reply(request, { body: (writer) => writer.int(0) });
    }

    for (let i = 0; i < 2; i++) runtime.event(EventType.childrenChanged, "/p");
    runtime.event(EventType.created, "/r/a/b");
    runtime.event(EventType.created, "/rr");
    await turn();
    expect(seen).toEqual([
      "p NodeChildrenChanged /p",
      "p NodeChildrenChanged /p",
      "r NodeCreated /r/a/b",
    ]);

    runtime.failOver();
    runtime.serve();
    const [again] = runtime.sent();
    expect(again!.op).toBe(OpCode.setWatches2);
    expect(SetWatches2.read(again!.record)).toMatchObject({
      persistentWatches: ["/p"],
      persistentRecursiveWatches: ["/r"],
    });
  });

  test("are set again in several requests if they exceed a server's frame limit", () => {
    const runtime = connected();
    const paths = Array.from({ length: 300 }, (_, i) => `/${String(i).padStart(1000, "x")}`);
    for (const path of paths) void runtime.zk.exists(path, () => {});
    for (const request of runtime.sent()) runtime.reply(request, { err: ErrorCode.NONODE });
    runtime.failOver();
    runtime.serve();
    const again = runtime.sent();
    expect(again).toHaveLength(3);
    expect(again.flatMap(({ record }) => SetWatches.read(record).existWatches)).toEqual(paths);
    for (const request of again) runtime.reply(request);
    expect(runtime.zk.state).toBe("connected");
  });

  test("get a last event when they are removed, and are not set again", async () => {
    const runtime = connected();
    const seen: string[] = [];
    watching(runtime, seen);

    const removal = runtime.zk.removeWatches("/data", "data");
    runtime.reply(runtime.sent()[0]);
    await removal;
    await turn();
    expect(seen).toEqual(["data DataWatchRemoved /data"]);

    await expect(runtime.zk.removeWatches("/data", "data")).rejects.toMatchObject({
      name: "NoWatcher",
    });
    expect(runtime.core.stream.watches.paths("data")).toEqual([]);
  });

  test("are removed after a lost connection only if that is wanted", async () => {
    const runtime = connected();
    watching(runtime, []);
    const { watches } = runtime.core.stream;
    const kept = runtime.zk.removeWatches("/data", "data");
    const removed = runtime.zk.removeWatches("/data", "data", undefined, { local: true });
    runtime.failOver();
    await expect(kept).rejects.toMatchObject({ name: "ConnectionLoss" });
    await removed;
    expect(watches.paths("data")).toEqual([]);
  });

  test("are removed without a request if another watcher still needs the server's watch", async () => {
    const runtime = connected();
    const one = () => {};
    const other = () => {};
    void runtime.zk.getData("/x", one);
    void runtime.zk.getData("/x", other);
    for (const request of runtime.sent()) runtime.reply(request, { body: data("x") });
    await runtime.zk.removeWatches("/x", "data", one);
    expect(runtime.sent()).toEqual([]);
    expect(runtime.core.stream.watches.has("/x", ["data"], other)).toBe(true);
  });
});

describe("a chroot", () => {
  test("is added to requested paths and removed from answers and events", async () => {
    const runtime = connected("a:1,b:2/app");
    const seen: WatchedEvent[] = [];
    const created = runtime.zk.create("/n-", null, { sequential: true });
    const root = runtime.zk.getChildren("/", (event) => seen.push(event));
    const multi = runtime.zk.multi([{ type: "create", path: "/m" }]);

    const requests = runtime.sent();
    expect(requests.slice(0, 2).map(({ record }) => record.ustring())).toEqual(["/app/n-", "/app"]);

    runtime.reply(requests[0], { body: (writer) => writer.ustring("/app/n-0000000000") });
    runtime.reply(requests[1], { body: (writer) => writer.vectorCount(0) });

    runtime.reply(requests[2], {
      body: (writer) => {
        writer.int(OpCode.create2);
        writer.bool(false);
        writer.int(0);
        writer.ustring("/app/m");
        Stat.write(writer, STAT);

        writer.int(-1);
        writer.bool(true);
        writer.int(-1);
      },
    });

    expect(await created).toBe("/n-0000000000");
    expect(await root).toEqual([]);
    expect(await multi).toEqual([{ type: "create", path: "/m", stat: STAT }]);

    runtime.failOver();
    runtime.serve();
    expect(SetWatches.read(runtime.sent()[0]!.record).childWatches).toEqual(["/app"]);

    runtime.event(EventType.childrenChanged, "/app");
    await turn();
    expect(seen).toEqual([{ type: "NodeChildrenChanged", state: "SyncConnected", path: "/" }]);
  });
});

describe("the observer", () => {
  test("receives each operation with its xid, zxid, error and connection, including lost ones", async () => {
    const replies: ReplyInfo[] = [];
    const states: string[] = [];
    const runtime = connected("a:1,b:2", {
      observer: {
        replied: (reply: ReplyInfo) => replies.push(reply),
        stateChanged: (state: string) => states.push(state),
      },
    });

    const read = runtime.zk.getData("/x");
    const xid = runtime.zk.lastXid;
    const lost = runtime.zk.create("/y").catch(() => {});
    runtime.reply(runtime.sent()[0], { zxid: 0x55, err: ErrorCode.NONODE });
    await read.catch(() => {});
    runtime.failOver();
    await lost;

    const connection = { sessionId: SESSION, generation: 1, server: "a:1" };
    expect(replies).toEqual([
      { ...connection, xid, op: OpCode.getData, path: "/x", err: ErrorCode.NONODE, zxid: 0x55 },
      {
        ...connection,
        xid: xid + 1,
        op: OpCode.create,
        path: "/y",
        err: ErrorCode.CONNECTIONLOSS,
        zxid: -1,
      },
    ]);
    expect(states).toEqual(["connecting", "connected", "disconnected", "connecting"]);
  });

  test("receives the setWatches of a new connection before the requests that waited for it", async () => {
    const seen: string[] = [];
    const note =
      (kind: string) =>
      ({ xid, op, generation }: RequestInfo) =>
        seen.push(`${kind} ${xid} op ${op} on ${generation}`);
    const runtime = connected("a:1,b:2", {
      observer: { requested: note("asked"), replied: note("told") },
    });

    const read = runtime.zk.getData("/x", () => {});
    runtime.reply(runtime.sent()[0], { body: data("one") });
    await read;

    runtime.failOver();
    runtime.serve();
    runtime.reply(runtime.sent()[0]);

    const { getData, setWatches } = OpCode;
    expect(seen).toEqual([
      `asked 1 op ${getData} on 1`,
      `told 1 op ${getData} on 1`,
      `asked ${Xid.setWatches} op ${setWatches} on 2`,
      `told ${Xid.setWatches} op ${setWatches} on 2`,
    ]);
  });
});
