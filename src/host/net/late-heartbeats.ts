/**
 * Keeps a server that is busy with one long txn from being suspected
 * (docs/design/failure-detection.md).
 *
 * Such a server misses its beats, but its loops report progress (src/common/progress.ts). When a
 * heartbeat is overdue at such a report, the last one is sent again with a longer interval. The
 * receiver then waits up to syncLimit for the next heartbeat.
 * A process that is frozen reports no progress, and is suspected as soon as ever.
 *
 * The heartbeat is not simply repeated at each beat, because a TLS socket sends only one write
 * until the event loop runs again.
 */
import type { Writable } from "node:stream";
import { BEATS_OF_SILENCE } from "../../../spec/suspicion/suspicion.machine.ts";
import { beatMsOfFrame, withBeatMs } from "../../common/protocol/quorum/heartbeat.ts";

/** After one beat, the next heartbeat is only due. After two, it has been missed. */
const OVERDUE_BEATS = 2;

interface SentHeartbeat {
  readonly frame: Buffer;

  /** Monotonic time in ms at which the next one is overdue. */
  readonly overdueMs: number;

  isRepeated: boolean;
}

export class LateHeartbeats {
  readonly #nowMs: () => number;

  /** The interval that makes a receiver wait for syncLimit. */
  readonly #longBeatMs: number;

  /** The last heartbeat on each socket. */
  readonly #last = new Map<Writable, SentHeartbeat>();

  constructor(syncLimitMs: number, nowMs: () => number) {
    this.#longBeatMs = Math.floor(Math.min(syncLimitMs, 2 ** 31 - 1) / BEATS_OF_SILENCE);
    this.#nowMs = nowMs;
  }

  /** To be called with each message for an election socket. Returns the bytes to write. */
  outgoing(socket: Writable, frame: Buffer): Buffer {
    const beatMs = beatMsOfFrame(frame);
    if (beatMs === null || beatMs >= this.#longBeatMs) return frame;

    const wasHeldUp = this.#last.get(socket)?.isRepeated === true;
    const overdueMs = this.#nowMs() + OVERDUE_BEATS * beatMs;
    this.#last.set(socket, { frame, overdueMs, isRepeated: false });

    // More long work often follows at once. With TLS, an announcement would then be stuck behind
    // this write. So only the heartbeat after this one restores the usual interval.
    return wasHeldUp ? withBeatMs(frame, this.#longBeatMs) : frame;
  }

  closed(socket: Writable): void {
    this.#last.delete(socket);
  }

  /** Asks each peer whose heartbeat is overdue to wait longer for it. */
  readonly announce = (): void => {
    if (this.#last.size === 0) return;

    const nowMs = this.#nowMs();
    for (const [socket, last] of this.#last) {
      if (last.isRepeated || nowMs < last.overdueMs) continue;

      last.isRepeated = true;
      if (socket.writable) socket.write(withBeatMs(last.frame, this.#longBeatMs));
    }
  };
}
