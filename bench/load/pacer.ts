/**
 * An open loop: requests are sent on a schedule that does not depend on the responses. A stall of
 * the server thus affects all requests that fall into it (no coordinated omission).
 *
 * The arrivals are independent, as those of many applications are: each request has a random time
 * (arrivals.ts) and a random session. In bursts, requests would mostly wait for the generator.
 */
import { MessageChannel, Worker } from "node:worker_threads";
import { fileOf } from "../../harness/tools.ts";
import { Random } from "../../src/testing/random.ts";
import type { Schedule } from "./arrivals.ts";
import type { LoadSession } from "./load-session.ts";

/**
 * The latency of a request counts from the time when it was sent, because the generator's own
 * delay is not the server's. If the request is later than this, the servers may have kept the
 * generator from its core, so the latency counts from the time when it was due.
 */
const OWN_DELAY_MS = 2;

/** What `process.hrtime` reads when `performance.now` reads 0. */
const ORIGIN_MS = Number(process.hrtime.bigint()) / 1e6 - performance.now();

/** One thread serves all pacers, which run one after the other. */
let arrivals: Worker | undefined;

type PacedSession = Pick<LoadSession, "offer" | "flush">;

export class Pacer {
  /** For each request that was sent late, by how many ms. */
  readonly lateMs: number[] = [];

  /** Number of requests that could not be sent because too many were unanswered. */
  dropped = 0;

  readonly #sessions: readonly PacedSession[];
  readonly #perSecond: number;
  readonly #seed: number;
  readonly #random: Random;
  readonly #channel = new MessageChannel();
  readonly #stopped = new Int32Array(new SharedArrayBuffer(4));

  /** The same `seed` gives the same times and sessions. */
  constructor(sessions: readonly PacedSession[], perSecond: number, seed: number) {
    this.#sessions = sessions;
    this.#perSecond = perSecond;
    this.#seed = seed;
    this.#random = Random.of(seed, "sessions");
  }

  start(): void {
    arrivals ??= new Worker(fileOf("bench/load/arrivals.ts"));
    arrivals.unref();

    const { port1, port2: port } = this.#channel;
    port1.on("message", (due: readonly number[]) => this.#send(due));

    const schedule = { perSecond: this.#perSecond, seed: this.#seed, port, stopped: this.#stopped };
    arrivals.postMessage(schedule satisfies Schedule, [port]);
  }

  stop(): void {
    Atomics.store(this.#stopped, 0, 1);
    Atomics.notify(this.#stopped, 0);
    this.#channel.port1.removeAllListeners("message").close();
  }

  #send(due: readonly number[]): void {
    const unflushed = new Set<PacedSession>();

    for (const arrivalMs of due) {
      const session = this.#random.pick(this.#sessions);
      const dueMs = arrivalMs - ORIGIN_MS;
      const nowMs = performance.now();
      const isLate = nowMs - dueMs > OWN_DELAY_MS;

      if (isLate) this.lateMs.push(nowMs - dueMs);
      if (!session.offer(isLate ? dueMs : nowMs)) this.dropped++;

      // With a system call for each request, a generator that is late would fall further behind.
      if (isLate) unflushed.add(session);
      else session.flush();
    }

    for (const session of unflushed) session.flush();
  }
}
