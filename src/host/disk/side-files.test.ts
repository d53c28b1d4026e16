import { writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { execaSync } from "execa";
import { expect, onTestFinished, test, vi } from "vitest";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { pollFiles } from "./side-files.ts";

function polled(file: string) {
  const found = vi.fn();
  const stop = pollFiles([file], vi.fn(), found, 1);
  onTestFinished(stop);
  return { found, stop };
}

test("a read that hangs delays all others, and is not reported after its polling has stopped", async () => {
  const folder = temporaryDirectory();
  const pipe = join(folder, "pipe");
  const file = join(folder, "file");
  execaSync("mkfifo", [pipe]);
  writeFileSync(file, "content");

  // A named pipe opens once it has a reader, who then waits until the writer closes it.
  const hanging = polled(pipe);
  await using writer = await open(pipe, "w");
  hanging.stop();

  const waiting = polled(file);
  await sleep(100);
  expect(waiting.found).not.toHaveBeenCalled();

  await writer.close();
  await expect.poll(() => waiting.found.mock.lastCall?.[0].get(file).toString()).toBe("content");
  expect(hanging.found).not.toHaveBeenCalled();
});
