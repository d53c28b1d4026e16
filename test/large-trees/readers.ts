/** Runs a command with a small heap, and reads its output as an inconvenient program would. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { Readable } from "node:stream";
import { execa } from "execa";
import { mainThreadMs } from "../../bench/load/process-usage.ts";
import { sleep } from "../../harness/processes/until.ts";
import { MemoryMonitor } from "../crowds/servers.ts";
import type { TreeCommand } from "./commands.ts";

const TIMEOUT_MS = 600_000;
const IDLE_MS = 100;

/**
 * Reads nothing until the command has stopped working, and then everything.
 * @returns the command's peak of resident memory in bytes
 */
export async function runWithSlowReader(command: TreeCommand, heapMib: number): Promise<number> {
  const child = start(command, heapMib);
  using memory = new MemoryMonitor([child.pid!]);

  const [text = "\n", times] = command.prints ?? [];
  const found = await countIn(child.stdout, text, async () => {
    let usedMs = Number.NaN;
    const { nodeChildProcess } = child;
    while (nodeChildProcess.exitCode === null && nodeChildProcess.signalCode === null) {
      if (mainThreadMs(child.pid!) === usedMs) return;

      usedMs = mainThreadMs(child.pid!);
      await sleep(IDLE_MS);
    }
  });

  await expectQuietEnd(child, command.exitCode);
  if (times !== undefined) {
    assert.equal(found, times, `It has printed "${text}" ${found} times instead of ${times}.`);
  }
  return memory.read()[0]!.peakBytes;
}

/** Closes the pipe after the first output, as `head` does. */
export async function runWithClosingReader(command: TreeCommand, heapMib: number): Promise<void> {
  const child = start(command, heapMib);
  await once(child.stdout, "readable");
  child.stdout.destroy();

  // The rest of a script is not run, and its caller must learn that.
  await expectQuietEnd(child, command.input === undefined ? command.exitCode : 1);
}

function start({ argv: [file, ...args], input = "" }: TreeCommand, heapMib: number) {
  return execa(file!, args, {
    input,
    env: { NODE_OPTIONS: `--max-old-space-size=${heapMib}` },
    buffer: { stdout: false },
    timeout: TIMEOUT_MS,
    reject: false,
  });
}

/** The error output is a pipe, so it must not get progress either. */
async function expectQuietEnd(child: ReturnType<typeof start>, expectedCode = 0) {
  const { exitCode, signal, stderr } = await child;
  const isQuiet = exitCode === expectedCode && stderr === "";
  assert(isQuiet, `It has ended with ${signal ?? exitCode}: ${stderr.slice(0, 1000)}`);
}

/** Counts a text in a stream of any length. `pause` is awaited after the first chunk. */
async function countIn(stream: Readable, text: string, pause: () => Promise<void>) {
  let count = 0;
  let tail: string | null = null;

  for await (const chunk of stream.setEncoding("utf8")) {
    if (tail === null) await pause();

    // The text may begin at the end of one chunk, and go on in the next.
    const parts: string[] = `${tail ?? ""}${chunk}`.split(text);
    count += parts.length - 1;
    tail = parts.at(-1)!.slice(-text.length);
  }
  return count;
}
