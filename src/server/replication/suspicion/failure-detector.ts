/**
 * Decides whether one other server is silent. It counts this server's own beats and reads no clock,
 * so a pause of this process is one beat, after which it has read what arrived meanwhile.
 */
import { BEATS_OF_SILENCE } from "../../../../spec/suspicion/suspicion.machine.ts";
import type { Heartbeat } from "../../../common/protocol/quorum/heartbeat.ts";

/** A gap of more than so many limits was an outage, which says nothing about usual delays. */
const OUTAGE = 3;
/** The longest gap is forgotten by half within some 350 beats. */
const FADING = 0.998;

export class FailureDetector {
  /** null before the first one. It stays the same object while heartbeats repeat it. */
  latest: Heartbeat | null = null;
  /** Beats since anything has arrived on its election channel. */
  quietBeats = 0;
  /** Beats since anything has arrived on the link between leader and learner, if there is one. */
  linkQuietBeats = Number.POSITIVE_INFINITY;
  readonly #beatMs: number;
  readonly #syncLimitBeats: number;
  #unsteadyBeats = 0;
  #peersBeatMs = 0;
  #longestGap = 0;
  #isConnected = true;

  constructor(beatMs: number, syncLimitMs: number) {
    this.#syncLimitBeats = syncLimitMs / beatMs;
    this.#beatMs = beatMs;
  }

  /** In beats of this server. */
  get limit(): number {
    const slower = Math.max(1, this.#peersBeatMs / this.#beatMs);
    return Math.max(BEATS_OF_SILENCE * slower, Math.ceil(2 * this.#longestGap));
  }

  get isOverdue(): boolean {
    return this.quietBeats >= this.limit;
  }

  /** Overdue, or not heard since its connection ended. */
  get isSilent(): boolean {
    return !this.#isConnected || this.isOverdue;
  }

  /**
   * Whether it has come back from a silence, and has not been heard for twice that time since, or
   * for syncLimit.
   */
  get isUnsteady(): boolean {
    return this.#unsteadyBeats > 0;
  }

  /** null: something other than a heartbeat. */
  heard(heartbeat: Heartbeat | null): void {
    if (this.isOverdue && this.#isConnected) {
      this.#unsteadyBeats = Math.max(
        this.#unsteadyBeats,
        Math.min(2 * this.quietBeats, this.#syncLimitBeats),
      );
    }
    if (heartbeat !== null) {
      this.latest = heartbeat;
      this.#peersBeatMs = heartbeat.beatMs;
    }
    if (this.#isConnected && this.quietBeats <= OUTAGE * this.limit) {
      this.#longestGap = Math.max(this.#longestGap, this.quietBeats);
    }
    this.quietBeats = 0;
    this.#isConnected = true;
  }

  /** What it said last may have been said by a process that has ended. */
  disconnected(): void {
    this.#isConnected = false;
    this.latest = null;
  }

  beat(): void {
    this.quietBeats++;
    this.#unsteadyBeats--;
    this.#longestGap *= FADING;
  }
}
