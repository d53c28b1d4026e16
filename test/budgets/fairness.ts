/**
 * The last part of the check `budgets`: does a busy client, which has thousands of requests
 * outstanding, delay another client?
 *
 * The measured client sends a read and a write in turn, one at a time. The busy client works only
 * every other second, so that the waits with and without its load come from the same period.
 */

import { fileURLToPath } from "node:url";
import { execaNode } from "execa";
import { mainThreadMs } from "../../bench/load/process-usage.ts";
import { percentile } from "../../bench/measurement.ts";
import { sleep } from "../../harness/processes/until.ts";
import { create, getData, type RawRequest, setData } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";

const BUSY_PROCESS = fileURLToPath(new URL("./busy-process.js", import.meta.url));
const ROUNDS = 10;
const ROUND_MS = 1000;

/** Time for the busy client's requests to be answered after it has stopped sending. */
const SETTLE_MS = 200;

const PATH = "/other";
const KINDS: readonly (readonly [string, RawRequest])[] = [
  ["reads", getData(PATH)],
  ["writes", setData(PATH, "x")],
];

/** The 99th percentiles of the measured client's waits for one kind of request. */
export interface Fairness {
  /** "reads" or "writes". */
  readonly kind: string;

  /** While the busy client pauses. */
  readonly aloneMs: number;

  /** While the busy client works. */
  readonly contendedMs: number;

  /**
   * The part of the contended waits during which the server's event loop worked. The rest is due to
   * other processes.
   */
  readonly workMs: number;
}

/** The measurements of one kind of request, from which its `Fairness` is computed. */
interface Samples {
  readonly kind: string;
  readonly request: RawRequest;
  readonly aloneMs: number[];
  readonly contendedMs: number[];
  readonly workMs: number[];
}

/**
 * Measures the waits for reads and for writes at the server with this port and process id.
 * @param busyKind what the busy client sends: "reads" or "writes"
 * @param busyPort where the busy client sends it; by default to the same server
 */
export async function measureFairness(
  port: number,
  pid: number,
  busyKind: string,
  busyPort = port,
): Promise<readonly Fairness[]> {
  const session = await TcpClient.open({ port });
  await session.call([create(PATH)]);

  const busyClient = execaNode(BUSY_PROCESS, [String(busyPort), busyKind], {
    ipc: true,
    stdio: "inherit",
    reject: false,
  });
  await busyClient.getOneMessage();

  const allSamples = KINDS.map(
    ([kind, request]): Samples => ({ kind, request, aloneMs: [], contendedMs: [], workMs: [] }),
  );
  for (let round = 0; round < 2 * ROUNDS; round++) {
    const isContended = round % 2 === 1;
    await busyClient.sendMessage(isContended);
    await sleep(SETTLE_MS);

    const endMs = performance.now() + ROUND_MS;
    while (performance.now() < endMs) {
      for (const samples of allSamples) {
        const workedMs = mainThreadMs(pid);
        const sentMs = performance.now();
        await session.call([samples.request]);
        const waitMs = performance.now() - sentMs;

        if (isContended) {
          samples.contendedMs.push(waitMs);
          samples.workMs.push(mainThreadMs(pid) - workedMs);
        } else {
          samples.aloneMs.push(waitMs);
        }
      }
    }
  }

  busyClient.kill("SIGKILL");
  await busyClient;
  session.drop();

  return allSamples.map(({ kind, aloneMs, contendedMs, workMs }) => ({
    kind,
    aloneMs: percentile(aloneMs, 99),
    contendedMs: percentile(contendedMs, 99),
    workMs: percentile(workMs, 99),
  }));
}
