/**
 * The load generator's job for a failover. Sessions write without a pause while the parent process
 * kills the leader, and record when their writes are acknowledged.
 */
import { sleep } from "../../../harness/processes/until.ts";
import { request } from "../../../harness/wire/raw-client.ts";
import { setData } from "../../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../../harness/wire/tcp-client.ts";
import { nodePath } from "../requests.ts";
import type { FailoverJob, FailoverOutcome, JobContext } from "./job.ts";

const SESSION_TIMEOUT_MS = 30_000;

/**
 * Delay in ms between reconnection attempts. Apache's clients wait up to a second, which would hide
 * the servers' own times.
 */
const RETRY_MS = 5;

/**
 * A server without a leader may accept a connection and not answer; clients then try the next
 * server after this time.
 */
const CONNECT_TIMEOUT_MS = 1000;

/** The time for which the sessions write before the kill. */
const BEFORE_MS = 1500;

/** A session has only one request outstanding, so all its requests can have the same xid. */
const XID = 1;

/**
 * One client: writes, and reconnects with its session to the next server when the connection is
 * lost.
 */
class Survivor {
  /** The times of all acknowledged writes. Like the other times, they are `performance.now()`. */
  readonly acknowledged: number[] = [];

  /** The time of the kill, which the job sets. */
  killedAt: number | null = null;

  /** The time of the first acknowledgement of a write that was sent after the kill. */
  servedAt: number | null = null;

  readonly #ports: readonly number[];
  readonly #request: Buffer;
  #portIndex: number;
  #session: TcpClient | null = null;
  #sentAt = 0;
  #isStopped = false;

  /** Ends the wait in `#writeUntilLost`. */
  #onLost: () => void = () => {};

  constructor(ports: readonly number[], index: number) {
    this.#ports = ports;
    this.#portIndex = index;
    this.#request = request(XID, ...setData(nodePath(index), Buffer.alloc(100, "f")));
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        await this.#writeUntilLost();
      } catch {
        // This server is not available yet; try the next one.
      }
      this.#portIndex++;
      await sleep(RETRY_MS);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#session?.drop();
    this.#onLost();
  }

  /** Connects to the next server, with the existing session if there is one, and writes there. */
  async #writeUntilLost(): Promise<void> {
    const port = this.#ports[this.#portIndex % this.#ports.length] as number;
    const credentials =
      this.#session === null
        ? {}
        : { sessionId: this.#session.sessionId, passwd: this.#session.passwd };
    const session = await TcpClient.open({
      port,
      timeOut: SESSION_TIMEOUT_MS,
      timeoutMs: CONNECT_TIMEOUT_MS,
      ...credentials,
    });
    this.#session = session;

    await new Promise<void>((resolve) => {
      this.#onLost = resolve;
      session.onLost = resolve;
      session.onReply = ({ err }) => {
        if (err === 0) this.#recordAck();
        this.#sendNext();
      };
      this.#sendNext();
    });
  }

  #recordAck(): void {
    const now = performance.now();
    this.acknowledged.push(now);

    // A write that was sent before the kill may have been committed by the old leader.
    const wasSentAfterKill = this.killedAt !== null && this.#sentAt > this.killedAt;
    if (wasSentAfterKill) this.servedAt ??= now;
  }

  #sendNext(): void {
    if (this.#isStopped) return;

    this.#sentAt = performance.now();
    this.#session?.send(this.#request);
  }
}

/** Runs the writers. The parent must kill the leader at the moment "opens". */
export async function failover(
  { ports, sessions, watchMs }: FailoverJob,
  context: JobContext,
): Promise<FailoverOutcome> {
  const survivors = Array.from({ length: sessions }, (_, i) => new Survivor(ports, i));
  const running = survivors.map((survivor) => survivor.run());
  await sleep(BEFORE_MS);

  // The parent kills the leader between this message and its answer, which take a fraction of a
  // millisecond.
  const before = performance.now();
  await context.moment("opens");
  const killedAt = (before + performance.now()) / 2;
  for (const survivor of survivors) survivor.killedAt = killedAt;

  await sleep(watchMs);
  for (const survivor of survivors) survivor.stop();
  await Promise.all(running);

  const acknowledgedMs = survivors.flatMap(({ acknowledged }) =>
    acknowledged.map((at) => at - killedAt),
  );
  return {
    acknowledgedMs: acknowledgedMs.sort((a, b) => a - b),
    servedMs: survivors.map(({ servedAt }) => (servedAt === null ? null : servedAt - killedAt)),
  };
}
