/**
 * Gives servers a part of a core, as the CPU limit of a container does. A real limit needs
 * privileges. So a server that has used more than its share is stopped with a signal for a while.
 */

import { cpuSecondsInTicks } from "../../bench/load/process-usage.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";

const CHECK_EVERY_MS = 10;

/** As in Linux, an idle server cannot save more than its share of this time. */
const PERIOD_MS = 100;

export class CpuThrottle implements Disposable {
  readonly #servers: readonly ServerProcess[];
  #timers: NodeJS.Timeout[] = [];

  constructor(servers: readonly ServerProcess[]) {
    this.#servers = servers;
  }

  /** @param share the part of one core that all threads of a server may use together */
  start(share: number): void {
    this.#timers = this.#servers.map((server) => throttle(server, share));
  }

  stop(): void {
    if (this.#timers.length === 0) return;

    for (const timer of this.#timers.splice(0)) clearInterval(timer);
    for (const server of this.#servers) server.resume();
  }

  [Symbol.dispose](): void {
    this.stop();
  }
}

function throttle(server: ServerProcess, share: number): NodeJS.Timeout {
  /** Grows with the time, and falls with the CPU time that the server uses. */
  const balanceMs = () => performance.now() * share - cpuSecondsInTicks(server.pid) * 1000;
  let emptyAtMs = balanceMs();

  return setInterval(() => {
    if (!server.running) return;

    const nowMs = balanceMs();
    emptyAtMs = Math.max(emptyAtMs, nowMs - PERIOD_MS * share);
    if (nowMs < emptyAtMs) {
      server.pause();
    } else {
      server.resume();
    }
  }, CHECK_EVERY_MS);
}
