/**
 * Does a client with thousands of outstanding requests delay another one? The other client sends a
 * read and a write in turn, one at a time, while the busy one works every other second.
 */

import { fileURLToPath } from "node:url";
import { execaNode } from "execa";
import { sleep } from "../../linearizability/cluster/until.ts";
import {
  create,
  getData,
  type RawRequest,
  setData,
} from "../../src/testing/support/raw-requests.ts";
import { TcpClient } from "../../src/testing/support/tcp-client.ts";
import { mainThreadMs } from "../load/process-usage.ts";
import { percentile } from "../measurement.ts";

const BUSY = fileURLToPath(new URL("./busy-process.js", import.meta.url));
const ROUNDS = 10;
const ROUND_MS = 1000;
/** Time for the busy client's requests to be answered after it has stopped sending. */
const SETTLE_MS = 200;
const PATH = "/other";
const KINDS: readonly (readonly [string, RawRequest])[] = [
  ["reads", getData(PATH)],
  ["writes", setData(PATH, "x")],
];

/** 99th percentiles of the other client's waits. */
export interface Fairness {
  readonly kind: string;
  readonly aloneMs: number;
  readonly besideMs: number;
  /**
   * The part of `besideMs` during which the server's event loop worked; the rest is due to other
   * processes.
   */
  readonly workMs: number;
}

/** `busy`: what the busy client sends, "reads" or "writes", to `busyPort`. */
export async function measureFairness(
  port: number,
  pid: number,
  busy: string,
  busyPort = port,
): Promise<readonly Fairness[]> {
  const session = await TcpClient.open({ port });
  await session.call([create(PATH)]);
  const child = execaNode(BUSY, [String(busyPort), busy], {
    ipc: true,
    stdio: "inherit",
    reject: false,
  });
  await child.getOneMessage();
  const alone = KINDS.map((): number[] => []);
  const besides = KINDS.map((): number[] => []);
  const work = KINDS.map((): number[] => []);
  for (let round = 0; round < 2 * ROUNDS; round++) {
    const beside = round % 2 === 1;
    await child.sendMessage(beside);
    await sleep(SETTLE_MS);
    const endMs = performance.now() + ROUND_MS;
    while (performance.now() < endMs) {
      for (const [at, [, request]] of KINDS.entries()) {
        const workedMs = mainThreadMs(pid);
        const sentMs = performance.now();
        await session.call([request]);
        (beside ? besides : alone)[at]?.push(performance.now() - sentMs);
        if (beside) work[at]?.push(mainThreadMs(pid) - workedMs);
      }
    }
  }
  child.kill("SIGKILL");
  await child;
  session.drop();
  return KINDS.map(([kind], at) => ({
    kind,
    aloneMs: percentile(alone[at]!, 99),
    besideMs: percentile(besides[at]!, 99),
    workMs: percentile(work[at]!, 99),
  }));
}
