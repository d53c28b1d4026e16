/** Clients that write without a pause, and afterwards tell whether anything was lost. */
import assert from "node:assert/strict";
import { sleep, until } from "../../harness/processes/until.ts";
import {
  type ClientOptions,
  ConnectionLoss,
  connect,
  type ZooKeeper,
} from "../../src/client/index.ts";

const CLIENTS = 4;

/** Our client gives up its session after an outage of this length, although the servers keep it. */
export const SESSION_TIMEOUT_MS = 120_000;

export class Load implements AsyncDisposable {
  readonly #clients: readonly ZooKeeper[];
  readonly #root = `/load-${Date.now()}`;
  readonly #acknowledged: string[] = [];
  readonly #unexpected: unknown[] = [];

  #writers: Promise<void>[] = [];
  #isRunning = true;
  #interrupted = 0;

  /** The longest time in which one client got no write through, whatever the others did. */
  #longestPauseMs = 0;

  constructor(address: string, options: ClientOptions = {}) {
    this.#clients = Array.from({ length: CLIENTS }, () =>
      connect(address, { ...options, sessionTimeoutMs: SESSION_TIMEOUT_MS, renewSession: false }),
    );
  }

  async start(): Promise<void> {
    // kube-proxy learns of a ready pod a moment after the API does.
    for (const zk of this.#clients) await untilAnswered(() => zk.exists("/"));

    await this.#clients[0]!.create(this.#root);
    for (const [at, zk] of this.#clients.entries()) {
      await zk.create(`${this.#root}/session-${at}`, null, { ephemeral: true });
    }

    this.#writers = this.#clients.map((zk) => this.#write(zk));
  }

  async #write(zk: ZooKeeper): Promise<void> {
    let lastWriteMs = performance.now();
    const endPause = () => {
      this.#longestPauseMs = Math.max(this.#longestPauseMs, performance.now() - lastWriteMs);
      lastWriteMs = performance.now();
    };

    while (this.#isRunning) {
      try {
        this.#acknowledged.push(await zk.create(`${this.#root}/w`, null, { sequential: true }));
        endPause();
      } catch (error) {
        if (error instanceof ConnectionLoss) this.#interrupted++;
        else this.#unexpected.push(error);
      }
      await sleep(100);
    }
    endPause();
  }

  /** Stops the writes. Rejects if any client misses a write or a session, or paused for longer. */
  async verify(maxPauseMs: number): Promise<string> {
    this.#isRunning = false;
    await Promise.all(this.#writers);

    const pauseMs = Math.round(this.#longestPauseMs);
    assert.ifError(this.#unexpected[0]);
    assert(pauseMs < maxPauseMs, `No write of a client succeeded for ${pauseMs} ms.`);

    const sessions = this.#clients.map((_, at) => `${this.#root}/session-${at}`);
    for (const zk of this.#clients) {
      const names = await untilAnswered(() => zk.sync("/").then(() => zk.getChildren(this.#root)));
      const present = new Set(names.map((name) => `${this.#root}/${name}`));
      const lost = [...sessions, ...this.#acknowledged].filter((path) => !present.has(path));
      assert.deepEqual(lost, [], "These nodes are lost.");
    }

    return (
      `${this.#acknowledged.length} writes kept, ${this.#interrupted} ended with ConnectionLoss, ` +
      `longest pause ${pauseMs} ms`
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#clients.map((zk) => zk.close()));
  }
}

async function untilAnswered<T>(ask: () => Promise<T>): Promise<T> {
  const attempt = () =>
    ask().then(
      (answer) => ({ answer }),
      (error) => (error instanceof ConnectionLoss ? null : Promise.reject(error)),
    );
  return (await until("an answer from the Service", attempt)).answer;
}
