import { describe, expect, test } from "vitest";
import {
  connected,
  data,
  eventFrame,
  outcomes,
  PASSWORD,
  replyFrame,
  ScriptedClientRuntime,
  SESSION,
  STAT,
} from "../../../harness/in-memory/scripted-client-runtime.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode, Xid } from "../../common/protocol/opcodes.ts";
import { Stat } from "../../common/protocol/records.ts";
import { EventType } from "../../common/protocol/watch-events.ts";
import { AuthFailed, ClientClosed, ConnectionLoss, SessionExpired } from "../errors.ts";
import type { WatchedEvent } from "../watches.ts";
import { frame } from "./request.ts";

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("a new list of servers", () => {
  test("if the present server is in the list, the connection remains", () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2");
    runtime.serve();
    runtime.zk.updateServerList("c:3,a:1");
    expect(runtime.zk.state).toBe("connected");
    expect(runtime.zk.server).toBe("a:1");
  });

  test("if the present server is not in the list, the session continues on another one, and pending requests are lost", async () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2");
    runtime.serve();
    const list = outcomes(runtime.zk.exists("/x"));
    runtime.endTurn();
    runtime.zk.updateServerList("c:3");
    expect(runtime.socket.server).toBe("c:3");
    expect(runtime.serve().sessionId).toBe(SESSION);
    await turn();
    expect(list).toEqual(["0 ConnectionLoss"]);
    expect(runtime.states).toEqual(["SyncConnected", "Disconnected", "SyncConnected"]);
  });

  test("the chroot remains", () => {
    const runtime = new ScriptedClientRuntime("a:1/app");
    runtime.zk.updateServerList("b:2");
    runtime.zk.updateServerList("b:2/app");
    expect(() => runtime.zk.updateServerList("b:2/other")).toThrow(
      'cannot change from "/app" to "/other"',
    );
    expect(() => runtime.zk.updateServerList("")).toThrow("at least one server");
  });
});

describe("opening a session", () => {
  test("the first connection requests a new session and uses the granted timeout", () => {
    const runtime = new ScriptedClientRuntime("a:1", { sessionTimeoutMs: 9000 });

    const request = runtime.serve({ timeOut: 6000 });
    expect(request).toMatchObject({
      sessionId: 0n,
      timeOut: 9000,
      lastZxidSeen: 0,
      readOnly: false,
    });

    expect(runtime.zk.state).toBe("connected");
    expect(runtime.zk.sessionId).toBe(SESSION);
    expect(runtime.zk.sessionTimeoutMs).toBe(6000);
    expect(runtime.zk.server).toBe("a:1");
    expect(runtime.states).toEqual(["SyncConnected"]);
  });

  test("requests made before there is a connection are sent after the handshake, in one write", async () => {
    const runtime = new ScriptedClientRuntime("a:1");
    const first = runtime.zk.getData("/x");
    const second = runtime.zk.create("/y", "why");

    runtime.endTurn();
    runtime.serve();
    const requests = runtime.sent();
    expect(requests.map(({ op }) => op)).toEqual([OpCode.getData, OpCode.create]);
    expect(runtime.socket.writes).toBe(2); // the handshake, then the requests

    runtime.reply(requests[0], { body: data("ex") });
    runtime.reply(requests[1], { body: (writer) => writer.ustring("/y") });
    expect((await first).data?.toString()).toBe("ex");
    expect(await second).toBe("/y");
  });

  test("requests wait until every server was tried, then all fail in order", async () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2");
    const list = outcomes(runtime.zk.exists("/x"), runtime.zk.exists("/y"));

    runtime.refuse();
    await turn();
    expect(list).toEqual([]);

    runtime.advance(1000);
    expect(runtime.socket.server).toBe("b:2");

    runtime.refuse();
    await turn();
    expect(list).toEqual(["0 ConnectionLoss", "1 ConnectionLoss"]);

    runtime.advance(1000);
    runtime.serve();
    expect(runtime.sent()).toEqual([]);
  });

  test.each([false, true])(
    "after a lost connection, requests wait for another full round (read-only: %s)",
    async (readOnly) => {
      const runtime = new ScriptedClientRuntime("a:1,b:2", { readOnly });
      runtime.serve({ readOnly });

      runtime.disconnect("ECONNRESET");
      const list = outcomes(runtime.zk.exists("/x"));
      runtime.advance(1000);
      runtime.refuse();
      await turn();
      expect(list).toEqual([]);

      runtime.advance(1000);
      runtime.refuse();
      await turn();
      expect(list).toEqual(["0 ConnectionLoss"]);
    },
  );

  test("a server that does not answer gets an equal share of T", () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2,c:3", { sessionTimeoutMs: 30_000 });
    runtime.accept();
    runtime.advance(9_999);
    expect(runtime.socket.server).toBe("a:1");
    runtime.advance(1_001);
    expect(runtime.sockets.map(({ state }) => state)).toEqual(["destroyed", "connecting"]);
    expect(runtime.socket.server).toBe("b:2");
  });

  test("the delay between attempts is random and grows up to a limit", () => {
    const runtime = new ScriptedClientRuntime("a:1", { backoff: { firstMs: 100, maxMs: 400 } });
    const delays: number[] = [];

    for (let i = 0; i < 5; i++) {
      runtime.refuse();

      const before = runtime.sockets.length;
      let waited = 0;
      while (runtime.sockets.length === before) {
        runtime.advance(1);
        waited++;
      }
      delays.push(waited);
    }

    expect(delays).toEqual([100, 200, 200, 200, 200]); // half (random is 0.5) of 200, 400, 400 …
  });
});

describe("a connection is lost", () => {
  test("pending requests fail in order, and the next server continues the session", async () => {
    const runtime = connected();
    const list = outcomes(runtime.zk.create("/a"), runtime.zk.create("/b"));
    const [first] = runtime.sent();
    const unsent = outcomes(runtime.zk.create("/c"));

    runtime.reply(first, { zxid: 0x500, body: (writer) => writer.ustring("/a") });
    runtime.disconnect("ECONNRESET");
    await turn();
    expect(list).toEqual(["0 /a", "1 ConnectionLoss"]);
    expect(unsent).toEqual(["0 ConnectionLoss"]);
    expect(runtime.zk.state).toBe("disconnected");

    runtime.advance(1000);
    expect(runtime.socket.server).toBe("b:2");
    expect(runtime.serve()).toMatchObject({
      sessionId: SESSION,
      passwd: PASSWORD,
      lastZxidSeen: 0x500,
    });
    expect(runtime.states).toEqual(["SyncConnected", "Disconnected", "SyncConnected"]);
    expect(runtime.zk.generation).toBe(2);
    expect(runtime.sent()).toEqual([]);
  });

  test("a reply out of order ends the connection, and no request gets the answer of another", async () => {
    const runtime = connected();
    const list = outcomes(runtime.zk.exists("/a"), runtime.zk.exists("/b"));
    const [, second] = runtime.sent();
    runtime.reply(second, { body: (writer) => Stat.write(writer, STAT) });
    await turn();
    expect(list).toEqual(["0 ConnectionLoss", "1 ConnectionLoss"]);
    expect(runtime.socket.state).toBe("destroyed");
    expect(runtime.logMessages.at(-1)).toMatchObject({ level: "error", data: { server: "a:1" } });
  });

  const rubbish: readonly (readonly [string, (xid: number) => Buffer])[] = [
    ["a negative frame length", () => Buffer.from([0xff, 0xff, 0xff, 0xff, 1, 2])],
    ["a huge frame length", () => Buffer.from("HTTP/1.1 400 Bad Request\r\n")],
    ["a frame too short for its header", () => Buffer.from([0, 0, 0, 2, 1, 2])],
    ["an empty frame", () => Buffer.from([0, 0, 0, 0])],
    ["a reply to nothing", () => replyFrame(4711)],
    ["a body cut short", (xid) => replyFrame(xid, { body: (writer) => writer.int(1000) })],
    [
      "a Stat cut short",
      (xid) => replyFrame(xid, { body: (writer) => writer.buffer(Buffer.from("data")) }),
    ],
    ["a watch event of no known type", () => eventFrame(99, "/x")],
    ["an answer to credentials never sent", () => replyFrame(Xid.auth)],
  ];
  test.each(rubbish)("%s ends the connection, but not the process", async (_name, bytes) => {
    const runtime = connected();
    const list = outcomes(runtime.zk.getData("/a"), runtime.zk.getData("/b"));
    runtime.receive(bytes(runtime.sent()[0]!.xid));
    await turn();
    expect(list).toEqual(["0 ConnectionLoss", "1 ConnectionLoss"]);
    expect(runtime.zk.state).toBe("disconnected");
    runtime.advance(1000);
    runtime.serve();
    expect(runtime.zk.state).toBe("connected");
  });

  test("an invalid handshake counts as a failed attempt to connect", () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2");
    runtime.accept();
    runtime.receive(frame((writer) => writer.int(1)));
    expect(runtime.zk.state).toBe("disconnected");
    runtime.advance(1000);
    runtime.serve();
    expect(runtime.zk.server).toBe("b:2");
  });

  test("only a ConnectResponse can end the session, not another reply during the handshake", () => {
    const runtime = connected("a:1,b:2");
    runtime.failOver();
    runtime.accept();
    runtime.connectRequest();
    // Answer of a read-only 3.8 server to a request to open a session.
    runtime.receive(replyFrame(0, { zxid: 0, err: ErrorCode.NOTREADONLY }));
    expect(runtime.zk.state).toBe("disconnected");
    runtime.advance(1000);
    expect(runtime.serve().sessionId).toBe(SESSION);
  });

  test("events of a closed socket are ignored", () => {
    const runtime = connected();
    const old = runtime.socket.id;
    runtime.failOver();
    runtime.serve();
    runtime.core.socketData(old, replyFrame(1));
    runtime.core.socketClosed(old);
    expect(runtime.zk.state).toBe("connected");
    expect(runtime.logMessages.filter(({ level }) => level === "error")).toEqual([]);
  });
});

describe("keeping the session alive", () => {
  test("a ping is sent every third of T, even while watch events arrive", () => {
    const runtime = connected("a:1", { sessionTimeoutMs: 30_000 });
    for (let i = 0; i < 30; i++) {
      runtime.advance(1000);
      runtime.event(EventType.dataChanged, "/x");
    }
    expect(runtime.frames().map(({ xid, op }) => [xid, op])).toEqual([
      [Xid.ping, OpCode.ping],
      [Xid.ping, OpCode.ping],
      [Xid.ping, OpCode.ping],
    ]);
    expect(runtime.zk.state).toBe("connected");
  });

  test("the client moves to another server two thirds of T after the last answer", () => {
    const runtime = connected("a:1,b:2", { sessionTimeoutMs: 30_000 });
    runtime.advance(7_000);
    runtime.event(EventType.dataChanged, "/x");
    runtime.advance(19_999);
    expect(runtime.zk.state).toBe("connected");
    runtime.advance(1);
    expect(runtime.zk.state).toBe("disconnected");
    expect(runtime.socket.state).toBe("destroyed");
    runtime.advance(1000);
    expect(runtime.socket.server).toBe("b:2");
    expect(runtime.serve().sessionId).toBe(SESSION);
  });

  test("the answer to a ping counts as an answer", () => {
    const runtime = connected("a:1,b:2", { sessionTimeoutMs: 30_000 });
    for (let i = 0; i < 100; i++) {
      runtime.advance(10_000);
      for (const ping of runtime.frames()) runtime.reply(ping, { zxid: 1 });
    }
    expect(runtime.zk.state).toBe("connected");
    expect(runtime.sockets).toHaveLength(1);
  });
});

describe("the end of a session", () => {
  test("a disconnected client does not report an expired session until a server does (S9)", async () => {
    const runtime = connected("a:1,b:2");
    const seen: WatchedEvent[] = [];
    void runtime.zk.getData("/x", (event) => seen.push(event));
    runtime.reply(runtime.sent()[0], { body: data("x") });
    runtime.disconnect();

    for (let i = 0; i < 200; i++) {
      runtime.advance(10_000);
      if (runtime.socket.state === "connecting") runtime.refuse();
    }
    expect(runtime.states).toEqual(["SyncConnected", "Disconnected"]);

    // The client reaches a server at last, and hears that the session has expired.
    while (runtime.socket.state !== "connecting") runtime.advance(100);
    const waiting = outcomes(runtime.zk.exists("/y"));

    runtime.accept();
    runtime.connectRequest();
    runtime.expire();
    await turn();
    expect(runtime.states).toEqual(["SyncConnected", "Disconnected", "Expired"]);
    expect(waiting).toEqual(["0 SessionExpired"]);
    expect(seen).toEqual([{ type: "None", state: "Expired", path: null }]);
    await expect(runtime.zk.exists("/z")).rejects.toBeInstanceOf(SessionExpired);
    await expect(runtime.zk.connected()).rejects.toBeInstanceOf(SessionExpired);
    expect(runtime.armedTimers).toBe(0);
  });

  test("`close` waits for earlier answers, then ends the session; later operations are refused", async () => {
    const runtime = connected();
    const list = outcomes(runtime.zk.create("/a"), runtime.zk.close());
    await expect(runtime.zk.create("/b")).rejects.toBeInstanceOf(ClientClosed);

    const requests = runtime.sent();
    expect(requests.map(({ op }) => op)).toEqual([OpCode.create, OpCode.closeSession]);

    runtime.reply(requests[0], { body: (writer) => writer.ustring("/a") });
    runtime.reply(requests[1]);
    await turn();
    expect(list).toEqual(["0 /a", "1 ok"]);
    expect(runtime.socket.state).toBe("destroyed");
    expect(runtime.armedTimers).toBe(0);
    expect(runtime.states.at(-1)).toBe("Closed");

    // A second close does no harm.
    await runtime.zk.close();
  });

  test("`close` without a connection ends at once", async () => {
    const runtime = new ScriptedClientRuntime("a:1");
    const list = outcomes(runtime.zk.create("/a"), runtime.zk.close());
    await turn();
    expect(list).toEqual(["0 ClientClosed", "1 ok"]);
    expect(runtime.socket.state).toBe("destroyed");
    expect(runtime.armedTimers).toBe(0);
  });

  test("`close` waits at most a third of T for a silent server", async () => {
    const runtime = connected("a:1", { sessionTimeoutMs: 30_000 });
    const list = outcomes(runtime.zk.create("/a"), runtime.zk.close());
    runtime.endTurn();
    runtime.advance(10_000);
    await turn();
    expect(list).toEqual(["0 ConnectionLoss", "1 ok"]);
    expect(runtime.zk.state).toBe("closed");
  });

  test("an existing session can be continued with its id and password", () => {
    const session = { id: 77n as SessionId, password: PASSWORD };
    const runtime = new ScriptedClientRuntime("a:1", { session });
    expect(runtime.serve({ sessionId: 77n as SessionId })).toMatchObject({
      sessionId: 77n,
      passwd: PASSWORD,
    });
  });
});

describe("a large request of an observer", () => {
  const LARGE = Buffer.alloc(100_000);

  test("does not overtake the requests that are being sent", () => {
    const replied = ({ path }: { path: string | null }) => {
      if (path === "/aborted") void runtime.zk.setData("/second", LARGE);
    };
    const runtime = new ScriptedClientRuntime("a:1", { observer: { replied } });
    runtime.serve();

    const stop = new AbortController();
    void runtime.zk.setData("/first", "");
    void runtime.zk
      .with({ signal: stop.signal })
      .exists("/aborted")
      .catch(() => {});
    stop.abort();
    runtime.endTurn();
    expect(runtime.sent().map(({ record }) => record.ustring())).toEqual(["/first", "/second"]);
  });

  test("does not overtake the credentials", () => {
    const stateChanged = (phase: string) => {
      if (phase === "connected") void runtime.zk.setData("/a", LARGE);
    };
    const runtime = new ScriptedClientRuntime("a:1", { observer: { stateChanged } });
    void runtime.zk.addAuth("digest", "user:secret");
    runtime.serve();
    expect(runtime.sent().map(({ op }) => op)).toEqual([OpCode.auth, OpCode.setData]);
  });
});

describe("credentials", () => {
  test("are sent before all other requests on each connection", async () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2");
    const added = runtime.zk.addAuth("digest", "user:secret");
    void runtime.zk.exists("/x").catch(() => {});

    runtime.serve();
    let requests = runtime.sent();
    expect(requests.map(({ xid, op }) => [xid, op])).toEqual([
      [Xid.auth, OpCode.auth],
      [1, OpCode.exists],
    ]);

    runtime.reply(requests[0], { zxid: 0 });
    await added;

    runtime.failOver();
    runtime.serve();
    requests = runtime.sent();
    expect(requests.map(({ op }) => op)).toEqual([OpCode.auth]);
    expect(requests[0]!.record.int()).toBe(0);
    expect(requests[0]!.record.ustring()).toBe("digest");
  });

  test("are matched correctly with their answers after a reconnection", async () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2");
    const lost = outcomes(runtime.zk.addAuth("digest", "ann:secret"));
    runtime.serve();
    runtime.sent();

    runtime.failOver();
    runtime.serve();
    const list = outcomes(runtime.zk.addAuth("digest", "bob:secret"));
    const requests = runtime.sent();
    expect(requests.map(({ op }) => op)).toEqual([OpCode.auth, OpCode.auth]);

    for (const request of requests) runtime.reply(request, { zxid: 0 });
    await turn();
    expect(lost).toEqual(["0 ConnectionLoss"]);
    expect(list).toEqual(["0 ok"]);
  });

  test("after a failed login, every operation is rejected with the reason", async () => {
    const runtime = connected();
    const list = outcomes(runtime.zk.addAuth("nonsense", "x"), runtime.zk.create("/a"));
    runtime.reply(runtime.sent()[0], { zxid: 0, err: ErrorCode.AUTHFAILED });
    await turn();
    expect(list).toEqual(["0 AuthFailed", "1 AuthFailed"]);
    expect(runtime.states.at(-1)).toBe("AuthFailed");
    await expect(runtime.zk.exists("/x")).rejects.toBeInstanceOf(AuthFailed);
    await expect(runtime.zk.addAuth("digest", "a:b")).rejects.toBeInstanceOf(AuthFailed);
    await runtime.zk.close();
    expect(runtime.zk.state).toBe("closed");
  });
});

describe("read-only", () => {
  test("the session id of a read-only server is not sent to the next server", () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2", { readOnly: true });
    expect(runtime.serve({ readOnly: true, sessionId: 5n as SessionId })).toMatchObject({
      readOnly: true,
    });
    expect(runtime.zk.state).toBe("readOnly");
    expect(runtime.states).toEqual(["ConnectedReadOnly"]);
    runtime.failOver();
    expect(runtime.serve()).toMatchObject({ sessionId: 0n });
  });

  test("the client looks for a server that accepts writes, and moves there", async () => {
    const runtime = new ScriptedClientRuntime("a:1,b:2,c:3", {
      readOnly: true,
      sessionTimeoutMs: 30_000,
    });
    runtime.serve({ readOnly: true });
    const main = runtime.socket;

    const ask = (answer: string): void => {
      runtime.advance(10_000);
      for (const xid of frames(main)) {
        if (xid === Xid.ping) runtime.core.socketData(main.id, replyFrame(xid));
      }
      runtime.accept();
      runtime.receive(Buffer.from(answer));
    };

    ask("ro");
    expect(runtime.zk.state).toBe("readOnly");
    expect(runtime.socket.server).toBe("b:2");

    const list = outcomes(runtime.zk.exists("/x"));
    ask("rw");
    expect(runtime.zk.state).toBe("connecting");
    expect(runtime.socket.server).toBe("c:3");

    runtime.serve();
    await turn();
    expect(list).toEqual(["0 ConnectionLoss"]);
    expect(runtime.states).toEqual(["ConnectedReadOnly", "Disconnected", "SyncConnected"]);
  });

  function frames({ received }: ScriptedClientRuntime["socket"]): number[] {
    const xids: number[] = [];
    while (received.next()) xids.push(received.bytes.readInt32BE(received.start));
    return xids;
  }
});

test("a lost operation is a ConnectionLoss that applications can tell apart", async () => {
  const runtime = connected();
  const write = runtime.zk.create("/a");
  runtime.disconnect();
  await expect(write).rejects.toBeInstanceOf(ConnectionLoss);
});

test("a client that is closed without a connection leaves no timer that keeps the process alive", async () => {
  const runtime = new ScriptedClientRuntime("a:1", { localExpiry: true });
  runtime.serve();
  runtime.zk.updateServerList("b:2");
  await runtime.zk.close();
  expect(runtime.zk.state).toBe("closed");
  expect(runtime.armedTimers).toBe(0);
});

test("a socket that connects after it was given up does not begin a handshake", () => {
  const runtime = new ScriptedClientRuntime("a:1,b:2");
  const old = runtime.socket.id;
  runtime.advance(16_000);

  runtime.core.socketConnected(old);
  expect(runtime.socket).toMatchObject({ server: "b:2", writes: 0 });
});

test("each address of a name gets an equal share of T, also in the first attempt", () => {
  const runtime = new ScriptedClientRuntime("a:1", { sessionTimeoutMs: 30_000 });
  runtime.core.nameResolved(runtime.socket.id, 3);

  runtime.advance(10_000);
  expect(runtime.socket.state).toBe("destroyed");
  runtime.advance(11_000);
  expect(runtime.sockets).toHaveLength(3);
});

test("`close` ends the search for a server that accepts writes", () => {
  const runtime = new ScriptedClientRuntime("a:1,b:2", { readOnly: true });
  runtime.serve({ readOnly: true });
  runtime.advance(10_000);

  void runtime.zk.close();
  runtime.advance(10_000);
  expect(runtime.sockets.map(({ state }) => state)).toEqual(["destroyed", "destroyed"]);
});
