import { sleep } from "../../../linearizability/cluster/until.ts";
import { request } from "../../../src/testing/support/raw-client.ts";
import { setData } from "../../../src/testing/support/raw-requests.ts";
import { TcpClient } from "../../../src/testing/support/tcp-client.ts";
import { nodePath } from "../requests.ts";
import type { FailoverJob, FailoverOutcome, JobContext } from "./job.ts";

const TIMEOUT_MS = 30_000;
/**
 * Delay in ms between reconnection attempts. Apache's clients wait up to a second, which would hide
 * the servers' own times.
 */
const RETRY_MS = 5;
/**
 * A server without a leader may accept a connection and not answer; clients then try the next
 * server after this time.
 */
const PATIENCE_MS = 1000;
/** Time before the kill that is included in the plot. */
const BEFORE_MS = 1500;
const STABLE_XID = 1;

/**
 * One client: writes, and reconnects with its session to the next server when the connection is
 * lost.
 */
class Survivor {
  readonly acknowledged: number[] = [];
  /** Time of the first answer to a request sent after the kill. */
  servedAt: number | null = null;
  readonly #ports: readonly number[];
  readonly #request: Buffer;
  #port: number;
  #session: TcpClient | null = null;
  #sentAt = 0;
  #stopped = false;
  killedAt: number | null = null;

  constructor(ports: readonly number[], index: number) {
    this.#ports = ports;
    this.#port = index;
    this.#request = request(STABLE_XID, ...setData(nodePath(index), Buffer.alloc(100, "f")));
  }

  async run(): Promise<void> {
    while (!this.#stopped) {
      try {
        await this.#live();
      } catch {
        // This server is not available yet; try the next one.
      }
      this.#port++;
      await sleep(RETRY_MS);
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#session?.drop();
    this.#gone();
  }

  #gone: () => void = () => {};

  /** Uses one connection until it is lost. */
  async #live(): Promise<void> {
    const port = this.#ports[this.#port % this.#ports.length] as number;
    const known =
      this.#session === null
        ? {}
        : { sessionId: this.#session.sessionId, passwd: this.#session.passwd };
    const session = await TcpClient.open({
      port,
      timeOut: TIMEOUT_MS,
      timeoutMs: PATIENCE_MS,
      ...known,
    });
    this.#session = session;
    await new Promise<void>((gone) => {
      this.#gone = gone;
      session.onLost = gone;
      session.onReply = ({ err }) => {
        const now = performance.now();
        if (err === 0) {
          this.acknowledged.push(now);
          if (this.killedAt !== null && this.#sentAt > this.killedAt) this.servedAt ??= now;
        }
        this.#next();
      };
      this.#next();
    });
  }

  #next(): void {
    if (this.#stopped) return;
    this.#sentAt = performance.now();
    this.#session?.send(this.#request);
  }
}

export async function failover(
  { ports, sessions, watchMs }: FailoverJob,
  context: JobContext,
): Promise<FailoverOutcome> {
  const survivors = Array.from({ length: sessions }, (_, i) => new Survivor(ports, i));
  const lives = survivors.map((survivor) => survivor.run());
  await sleep(BEFORE_MS);
  // The leader is killed during this wait.
  const before = performance.now();
  await context.moment("opens");
  // The kill happens between the two messages, which take a fraction of a millisecond.
  const killedAt = (before + performance.now()) / 2;
  for (const survivor of survivors) survivor.killedAt = killedAt;
  await sleep(watchMs);
  for (const survivor of survivors) survivor.stop();
  await Promise.all(lives);
  const acknowledgedMs = survivors.flatMap(({ acknowledged }) =>
    acknowledged.map((at) => at - killedAt),
  );
  return {
    acknowledgedMs: acknowledgedMs.sort((a, b) => a - b),
    servedMs: survivors.map(({ servedAt }) => (servedAt === null ? null : servedAt - killedAt)),
  };
}
