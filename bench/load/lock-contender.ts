/**
 * The load generator's client for the load "lock". It takes a lock by ZooKeeper's usual recipe and
 * releases it at once, again and again. Each such round counts as one write.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { RawClient, type Reply } from "../../harness/wire/raw-client.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { CreateFlags } from "../../src/common/protocol/opcodes.ts";
import { GetChildrenResponse } from "../../src/common/protocol/records.ts";
import { recordLatency } from "./latencies.ts";
import { SESSION_TIMEOUT_MS, type Tally } from "./load-session.ts";
import { LOCK } from "./requests.ts";

export class LockContender {
  readonly #socket: Socket;
  readonly #client: RawClient;
  readonly #tally: Tally;

  /** Replies and watch events that have arrived, oldest first. */
  readonly #arrived: Reply[] = [];

  #fail: (error: Error) => void = () => {};
  #isStopped = false;
  #running: Promise<void> = Promise.resolve();

  constructor(port: number, tls: boolean, tally: Tally) {
    const options = { host: "127.0.0.1", port };
    const socket = tls ? connectTls({ ...options, rejectUnauthorized: false }) : connect(options);
    this.#socket = socket.setNoDelay(true);
    this.#client = new RawClient((bytes) => socket.write(bytes));
    this.#tally = tally;

    socket.on("data", (chunk: Buffer) => {
      this.#client.received.push(chunk);
      this.#arrived.push(...this.#client.replies());
    });
    socket.on("error", (error) => this.#fail(error));
    socket.on("end", () => this.#fail(new Error("The server closed a contender's connection")));
  }

  onFailure(listener: (error: Error) => void): void {
    this.#fail = listener;
  }

  start(): void {
    this.#running = this.#run().catch((error: Error) => this.#fail(error));
  }

  /** Resolves when the current round and the session have ended. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    this.#client.connect({ timeOut: SESSION_TIMEOUT_MS });
    await once(this.#socket, "data");

    while (!this.#isStopped) {
      const startedMs = performance.now();
      await this.#lockAndUnlock();
      if (this.#tally.open)
        recordLatency(this.#tally.writes, (performance.now() - startedMs) * 1000);
    }

    this.#fail = () => {};
    await this.#ask(op.closeSession);
    this.#socket.destroy();
  }

  async #lockAndUnlock(): Promise<void> {
    const flags = CreateFlags.ephemeralSequential;
    const created = await this.#ask(op.create(`${LOCK}/lock-`, { flags }));
    const ownPath = new JuteReader(created.body).ustring()!;

    for (;;) {
      const { body } = await this.#ask(op.getChildren(LOCK));
      const { children } = GetChildrenResponse.read(new JuteReader(body));
      const paths = children!.map((name) => `${LOCK}/${name}`).sort();
      const predecessor = paths[paths.indexOf(ownPath) - 1];
      if (predecessor === undefined) break;

      const { err } = await this.#ask(op.getData(predecessor, true));
      if (err === ErrorCode.OK) await this.#next();
    }

    await this.#ask(op.remove(ownPath));
  }

  async #ask(request: op.RawRequest): Promise<Reply> {
    this.#client.pipeline([request]);
    const reply = await this.#next();

    // The predecessor may be gone before it is watched.
    if (reply.err === ErrorCode.OK || reply.err === ErrorCode.NONODE) return reply;
    throw new Error(`A request for the lock failed with the ZooKeeper error code ${reply.err}`);
  }

  async #next(): Promise<Reply> {
    while (this.#arrived.length === 0) await once(this.#socket, "data");
    return this.#arrived.shift()!;
  }
}
