import { createServer } from "node:net";
import { expect, test } from "vitest";
import { survey } from "./survey.ts";

test("a server that accepts connections and never answers is described in one sentence", async () => {
  const silent = createServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => silent.once("listening", resolve));
  const { port } = silent.address() as { port: number };
  const { members } = await survey(`127.0.0.1:${port}`);
  silent.close();
  expect(members[0]?.problem).toBe("does not respond: nothing arrived within 2000 ms");
});
