import { expect, test } from "vitest";
import {
  connected,
  ScriptedClientRuntime,
  type ScriptedReply,
} from "../../../harness/in-memory/scripted-client-runtime.ts";
import { connect } from "../../client/index.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { TestEnsemble } from "../../testing/index.ts";
import { complete } from "./completion.ts";

const COMMANDS = ["create", "get", "getAcl", "ls"];

/** Completes a line while the server answers getChildren with `reply`. */
async function completed(
  line: string,
  reply: ScriptedReply,
): Promise<{ candidates: string[]; word: string }> {
  const runtime = connected();
  const result = complete(line, COMMANDS, runtime.zk);
  for (const request of runtime.sent()) runtime.reply(request, reply);
  const [candidates, word] = await result;
  return { candidates, word };
}

const children = (...names: string[]): ScriptedReply => ({
  body: (writer) => {
    writer.vectorCount(names.length);
    for (const name of names) writer.ustring(name);
  },
});

test("the first word is a command", async () => {
  expect(await completed("ge", {})).toEqual({ candidates: ["get", "getAcl"], word: "ge" });
  expect(await completed("help l", {})).toEqual({ candidates: ["ls"], word: "l" });
  expect(await completed("get ge", {})).toEqual({ candidates: [], word: "ge" });
  expect((await completed("", {})).candidates).toEqual(COMMANDS);
});

test("a Unicode space is a part of the path that is completed", async () => {
  const { candidates } = await completed("ls /shop\u3000o", children("shop", "shop\u3000old"));
  expect(candidates).toEqual(["/shop\u3000old"]);
});

test("a path is completed by the children of the node so far", async () => {
  expect(await completed("get /ap", children("b", "apple", "app"))).toEqual({
    candidates: ["/app", "/apple"],
    word: "/ap",
  });
  expect((await completed("ls -s /a/b/c", children("cd", "dc"))).candidates).toEqual(["/a/b/cd"]);
  expect((await completed("ls /a/", children("y", "x"))).candidates).toEqual(["/a/x", "/a/y"]);
});

test("after the path of a node, its children follow", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/app/one": "", "/app/two": "" } });
  const zk = connect(ensemble.connectString);
  await zk.connected();
  expect(await complete("ls /app", COMMANDS, zk)).toEqual([["/app/one", "/app/two"], "/app"]);
  expect(await complete("ls /app/one", COMMANDS, zk)).toEqual([["/app/one"], "/app/one"]);
  await zk.close();
});

test("the children of a large node are not all listed", async () => {
  const many = children(...Array.from({ length: 5000 }, (_, i) => `task-${10_000 + i}`));
  expect((await completed("ls /a/", many)).candidates).toEqual(["/a/task-1"]);
  const { candidates } = await completed("ls /a/task-1", many);
  expect(candidates).toHaveLength(201);
  expect(candidates[100]).toBe("… 4800 more");
  expect(candidates[0]).toBe("/a/task-10000");
  expect(candidates.at(-1)).toBe("/a/task-14999");
});

test("a missing node has no completions", async () => {
  expect((await completed("ls /none/x", { err: ErrorCode.NONODE })).candidates).toEqual([]);
  const offline = new ScriptedClientRuntime("a:1");
  expect(await complete("ls /a", COMMANDS, offline.zk)).toEqual([[], "/a"]);
});
