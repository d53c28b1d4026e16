/** Loops and ordinary watchers share one watch on the server. None may cost another its events. */
import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import {
  connected,
  data,
  replyFrame,
  type ScriptedClientRuntime,
} from "../../harness/in-memory/scripted-client-runtime.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { AddWatchMode, OpCode, WatcherType } from "../common/protocol/opcodes.ts";
import { SetWatches2 } from "../common/protocol/records.ts";
import { EventType } from "../common/protocol/watch-events.ts";
import type { WatchedEvent } from "./watches.ts";

const ignore = (): void => {};

/** Consumes a loop in the background. The returned list grows with the types of its events. */
function typesOf(loop: AsyncIterable<WatchedEvent>): string[] {
  const types: string[] = [];
  const consume = async () => {
    for await (const { type } of loop) types.push(type);
  };
  consume().catch((error: Error) => types.push(error.name));
  return types;
}

/** Accepts all requests, which must be addWatch or removeWatches, and returns their modes. */
function acceptWatches(runtime: ScriptedClientRuntime): number[] {
  return runtime.sent().map((request) => {
    runtime.reply(request);
    request.record.ustring();
    return request.record.int();
  });
}

test("a loop is told to read only when its watch is set, and again on a read-only server", async () => {
  const runtime = connected("a:1", { readOnly: true });
  const types = typesOf(runtime.zk.watch("/x"));
  await turn();
  expect(types).toEqual([]);

  acceptWatches(runtime);
  await turn();
  runtime.failOver();
  runtime.serve({ readOnly: true });
  await turn();
  expect(types).toEqual(["None", "None"]);
});

test.for(["CONNECTIONLOSS", "SESSIONEXPIRED", "SESSIONMOVED"] as const)(
  "a loop asks again after %s, and throws if it is refused",
  async (code) => {
    const runtime = connected();
    await turn();
    const types = typesOf(runtime.zk.watch("/x"));
    runtime.reply(runtime.sent()[0], { err: ErrorCode[code] });
    runtime.failOver();
    runtime.serve();
    await turn();

    for (const request of runtime.sent()) runtime.reply(request, { err: ErrorCode.NOAUTH });
    await turn();
    expect(types).toEqual(["NoAuth"]);
  },
);

test("a recursive loop sets and restores a persistent watch too, for unreadable children", () => {
  const runtime = connected();
  runtime.zk.watch("/x", { recursive: true });
  expect(acceptWatches(runtime)).toEqual([
    AddWatchMode.persistent,
    AddWatchMode.persistentRecursive,
  ]);

  runtime.failOver();
  runtime.serve();
  expect(SetWatches2.read(runtime.sent()[0]!.record)).toMatchObject({
    persistentWatches: ["/x"],
    persistentRecursiveWatches: ["/x"],
  });
});

// Up to 3.8, Apache ZooKeeper keeps only the kind of watch that was set last on a path.
test.for(["set", "under way"])("a recursive watch that is %s is not replaced", (state) => {
  const runtime = connected();
  void runtime.zk.addWatch("/x", ignore, { recursive: true });
  if (state === "set") acceptWatches(runtime);

  runtime.zk.watch("/x");
  expect(acceptWatches(runtime).at(-1)).toBe(AddWatchMode.persistentRecursive);
  void runtime.zk.addWatch("/x", ignore);
  expect(acceptWatches(runtime)).toEqual([AddWatchMode.persistentRecursive]);

  void runtime.zk.getData("/x", ignore);
  const { record } = runtime.sent()[0]!;
  record.ustring();
  expect(record.bool(), "whether the read asks for a watch").toBe(false);
});

test.for(["created", "deleted"] as const)(
  "beside a recursive loop, a plain one learns that a child was %s",
  async (type) => {
    const runtime = connected("a:1/app");
    const plain = typesOf(runtime.zk.watch("/x"));
    runtime.zk.watch("/x", { recursive: true });
    acceptWatches(runtime);

    runtime.event(EventType[type], "/app/x/child");
    await turn();
    expect(plain).toEqual(["None", "NodeChildrenChanged"]);
  },
);

test.for(["set", "under way"])("a loop that ends keeps a watch that is %s", async (state) => {
  const runtime = connected("a:1/app");
  await turn();
  const loop = runtime.zk.watch("/x");
  acceptWatches(runtime);
  void runtime.zk.getData("/x", ignore);
  const [read] = runtime.sent();
  if (state === "set") runtime.reply(read, { body: data("") });

  await loop.return();
  expect(runtime.sent()).toEqual([]);
});

test("the server's watch is removed only with its last loop", async () => {
  const runtime = connected();
  await turn();
  const first = runtime.zk.watch("/x");
  const second = runtime.zk.watch("/x");
  void runtime.zk.addWatch("/x", ignore);
  acceptWatches(runtime);

  void runtime.zk.removeWatches("/x");
  await first.return();
  expect(runtime.sent()).toEqual([]);

  await second.return();
  expect(runtime.sent().map(({ op }) => op)).toEqual([OpCode.removeWatches]);
});

test("a watch that is set right after a removal stays", async () => {
  const runtime = connected();
  const types: string[] = [];
  void runtime.zk.addWatch("/x", ignore);
  acceptWatches(runtime);

  void runtime.zk.removeWatches("/x");
  void runtime.zk.addWatch("/x", ({ type }) => types.push(type));
  runtime.receive(Buffer.concat(runtime.sent().map(({ xid }) => replyFrame(xid))));
  await turn();

  runtime.event(EventType.deleted, "/x");
  await turn();
  expect(types).toEqual(["NodeDeleted"]);
});

test("recursive watches on the root get the events of all depths, until the client ends", async () => {
  const runtime = connected();
  const types: string[] = [];
  void runtime.zk.addWatch("/", ({ type }) => types.push(type), { recursive: true });
  const loopTypes = typesOf(runtime.zk.watch("/", { recursive: true }));
  acceptWatches(runtime);
  runtime.event(EventType.created, "/a/b/c");
  await turn();

  runtime.failOver();
  runtime.accept();
  runtime.expire();
  await turn();
  expect(types).toEqual(["NodeCreated", "None"]);
  expect(loopTypes).toEqual(["None", "NodeCreated", "SessionExpired"]);
});

const KINDS = ["data", "children", "persistent", "persistentRecursive"] as const;

test.for(KINDS)("removing the %s watches of a path keeps the other kinds", async (type) => {
  const runtime = connected();
  const { zk } = runtime;
  const notified: string[] = [];
  const watcher = (kind: string) => (event: WatchedEvent) => {
    if (event.type === "NodeDeleted") notified.push(kind);
  };

  void zk.exists("/x", watcher("data"));
  runtime.reply(runtime.sent()[0], { err: ErrorCode.NONODE });
  void zk.getChildren("/x", watcher("children"));
  runtime.reply(runtime.sent()[0], { body: (writer) => writer.int(0) });
  void zk.addWatch("/x", watcher("persistent"));
  void zk.addWatch("/x", watcher("persistentRecursive"), { recursive: true });
  acceptWatches(runtime);

  void zk.removeWatches("/x", type);
  expect(acceptWatches(runtime)).toEqual([WatcherType[type]]);
  runtime.event(EventType.deleted, "/x");
  await turn();
  expect(notified).toEqual(KINDS.filter((kind) => kind !== type));
});

test.for([false, true])("a single persistent watch is restored (recursive: %s)", (recursive) => {
  const runtime = connected("a:1/app");
  void runtime.zk.addWatch("/x", ignore, { recursive });
  acceptWatches(runtime);

  runtime.failOver();
  runtime.serve();
  expect(SetWatches2.read(runtime.sent()[0]!.record)).toMatchObject({
    persistentWatches: recursive ? [] : ["/app/x"],
    persistentRecursiveWatches: recursive ? ["/app/x"] : [],
  });
});
