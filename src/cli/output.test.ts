/** Output waits for its reader. The check `large-trees` tries that with real pipes. */
import { once } from "node:events";
import { PassThrough, Writable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { Output } from "./output.ts";

test("endless output waits for a reader that stalls, and ends when that reader goes", async () => {
  let failWrite = (_error: Error): void => {};
  const pipe = new Writable({
    write(_chunk, _encoding, done) {
      failWrite = done;
    },
  }).on("error", () => {});

  let kilobytes = 0;
  function* endless(): Generator<string> {
    for (; ; kilobytes++) yield "x".repeat(1000);
  }

  const printing = new Output(pipe).printAll(endless());
  for (let turn = 0; turn < 20; turn++) await nextTurn();
  failWrite(new Error("EPIPE"));
  await printing;

  expect(kilobytes).toBeLessThan(200);
});

test("a line does not wait for the next, and is printed before an error", async () => {
  const pipe = new PassThrough({ encoding: "utf8" });
  async function* lines(): AsyncGenerator<string> {
    yield "first";
    await once(pipe, "readable");
    yield "second";
    throw new Error("damaged");
  }

  await expect(new Output(pipe).printLines(lines())).rejects.toThrow("damaged");
  expect(pipe.read()).toBe("first\nsecond\n");
});
