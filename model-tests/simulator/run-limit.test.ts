import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, onTestFinished, test } from "vitest";
import { answerOf } from "./run-limit.ts";

const LIMIT_MS = 1000;

/** Runs these statements in a worker, in place of a simulation. */
async function run(statements: string): Promise<unknown> {
  const program = `
    const { parentPort } = process.getBuiltinModule("node:worker_threads");
    parentPort.on("message", () => { ${statements} });
    parentPort.postMessage("ready");`;
  const worker = new Worker(program, { eval: true });
  onTestFinished(async () => void (await worker.terminate()));
  await once(worker, "message");

  worker.postMessage("a schedule");
  return answerOf(worker, LIMIT_MS);
}

test("a run that gets no CPU for longer than the limit is not given up", async () => {
  const standStill = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500)";
  expect(await run(`${standStill}; parentPort.postMessage("ok")`)).toBe("ok");
});

test.for([
  { statements: "for (;;);", error: "The run is in a loop" },
  { statements: "", error: "The run hangs" },
  { statements: "throw new Error('A crash')", error: "A crash" },
])("a run is given up with $error", async ({ statements, error }) => {
  await expect(run(statements)).rejects.toThrow(error);
});
