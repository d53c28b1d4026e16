import type { LocalStatus } from "../../../../spec/suspicion/cluster-view.ts";
import { beatMsOf, type SuspicionChart, type SuspicionOptions } from "./suspicion-options.ts";

/**
 * How far the log may fall behind what the other servers commit, on a disk that has failed and on a
 * slow one.
 */
const MAX_BACKLOG_BYTES = { failed: 32 * 2 ** 20, slow: 256 * 2 ** 20 };

/** A write that is seen waiting at this many beats in a row has waited for a whole beat. */
const BEATS_OF_WAITING_WRITE = 2;

export class DiskWatch {
  readonly #options: SuspicionOptions;
  readonly #chart: SuspicionChart;

  /**
   * The disk's progress at the last beat, and at how many beats in a row a write has been waiting
   * without any.
   */
  #progress = 0;
  #waitingBeats = 0;

  constructor(options: SuspicionOptions, chart: SuspicionChart) {
    this.#options = options;
    this.#chart = chart;
  }

  beat(): void {
    this.#watchDisk();
    this.#boundBacklog();
  }

  /** For how long a write has been waiting for the disk. */
  get waitingMs(): number {
    return this.#waitingBeats * beatMsOf(this.#options.config);
  }

  get status(): LocalStatus["disk"] {
    if (this.#chart.matches("disk.working")) return "works";
    return this.#chart.matches("disk.failed") ? "failed" : "busy";
  }

  /** Tells the chart when a write has to wait for the disk, and when it has ended. */
  #watchDisk(): void {
    const chart = this.#chart;
    const { progress, awaitedWrite, diskIsFull } = this.#options.storage;

    const hasWriteEnded =
      progress !== this.#progress || (awaitedWrite === null && this.#waitingBeats > 0);
    if (hasWriteEnded) {
      // The chart remembers how slow the disk is. A fast write to a fast disk changes nothing.
      const tookMs = Math.max(0, this.#waitingBeats - 1) * chart.context.beatMs;
      if (tookMs > 0 || chart.context.slowestWriteMs > 0)
        chart.send({ type: "WRITE_ENDED", tookMs });

      this.#progress = progress;
      this.#waitingBeats = 0;
    }

    if (awaitedWrite !== null) {
      this.#waitingBeats++;
      if (this.#waitingBeats === BEATS_OF_WAITING_WRITE) chart.send({ type: "WRITE_WAITS" });
    }
    if (diskIsFull && chart.accepts("DISK_FULL")) chart.send({ type: "DISK_FULL" });
  }

  /**
   * Ends this server's role if too many committed txns wait in memory for its disk. Such a backlog
   * shows that a quorum works without this disk, so this cannot end the roles of all servers.
   */
  #boundBacklog(): void {
    const { storage, peer, roles, logger } = this.#options;
    const bytes = storage.backlogBytes;
    const maxBytes = this.status === "failed" ? MAX_BACKLOG_BYTES.failed : MAX_BACKLOG_BYTES.slow;
    if (bytes <= maxBytes || !peer.hasTag("established")) return;

    const message =
      "The disk does not keep up with the ensemble's writes. This server leaves the ensemble " +
      "until its disk has caught up.";
    logger({ level: "error", message, data: { code: "DISK_BEHIND", bytes } });

    if (roles.leader === null) {
      peer.send({
        type: "LEADER_LOST",
        reason: "this server's disk is too far behind the ensemble's writes",
      });
    } else {
      peer.send({ type: "DISK_UNUSABLE" });
    }
  }
}
