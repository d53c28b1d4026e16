/**
 * Decides whether one other server is silent: nothing has arrived from it for
 * `zoetrope.suspectAfter`. `ElectionPort` has one detector for each peer.
 *
 * Time is counted in beats, this server's own regular checks (every 400 ms by default). No clock is
 * read. So a pause of this process counts as one beat, and the heartbeats that have arrived
 * meanwhile are read before it.
 */
import { BEATS_OF_SILENCE } from "../../../../spec/suspicion/suspicion.machine.ts";
import type { Heartbeat } from "../../../common/protocol/quorum/heartbeat.ts";

export class FailureDetector {
  /** The peer's last heartbeat, or null. It stays the same object while heartbeats repeat it. */
  latest: Heartbeat | null = null;

  /** Beats since anything has arrived on the peer's election channel. */
  quietBeats = 0;

  #linkQuietBeats = Number.POSITIVE_INFINITY;
  readonly #beatMs: number;

  /** For how many more beats the peer counts as unsteady. */
  #unsteadyBeats = 0;

  /** The length in beats of a pause that has ended since the last `takePauseMs`. */
  #pauseBeats = 0;

  /** The interval of the peer's heartbeats, which may be configured differently. */
  #peersBeatMs = 0;

  /** Whether the connection has ended before the peer was overdue, as when its process ends. */
  #seemsDown = false;

  constructor(beatMs: number) {
    this.#beatMs = beatMs;
  }

  /** The number of quiet beats after which the peer is overdue. */
  get limitBeats(): number {
    const slowdown = Math.max(1, this.#peersBeatMs / this.#beatMs);
    return BEATS_OF_SILENCE * slowdown;
  }

  get isOverdue(): boolean {
    return this.quietBeats >= this.limitBeats;
  }

  /** Whether the peer has missed no heartbeat. One may be a beat late, because of jitter. */
  get isRecent(): boolean {
    return !this.#seemsDown && this.quietBeats <= this.limitBeats / BEATS_OF_SILENCE + 1;
  }

  /** Whether the peer is overdue, or has sent nothing since its connection ended. */
  get isSilent(): boolean {
    return this.#seemsDown || this.isOverdue;
  }

  /**
   * Whether the peer has come back from a silence within the last `suspectAfter`. The silence does
   * not count if the connection had ended before the peer was overdue, as in an ordinary restart.
   */
  get isUnsteady(): boolean {
    return this.#unsteadyBeats > 0;
  }

  /**
   * Beats since anything has arrived on the other connection to this peer, the one between leader
   * and learner. Infinity if there is no such link.
   */
  get linkQuietBeats(): number {
    return this.#linkQuietBeats;
  }

  /** Records at each beat what has happened on that link since the last beat. */
  observeLink(link: "none" | "quiet" | "active"): void {
    if (link === "none") {
      this.#linkQuietBeats = Number.POSITIVE_INFINITY;
    } else if (link === "quiet") {
      this.#linkQuietBeats++;
    } else {
      this.#linkQuietBeats = 1;
    }
  }

  /** The peer has sent a heartbeat, or (null) another message. */
  received(heartbeat: Heartbeat | null): void {
    if (this.isOverdue && !this.#seemsDown) {
      this.#unsteadyBeats = BEATS_OF_SILENCE;
      this.#pauseBeats = this.quietBeats;
    }

    if (heartbeat !== null) {
      this.latest = heartbeat;
      this.#peersBeatMs = heartbeat.beatMs;
    }

    this.quietBeats = 0;
    this.#seemsDown = false;
  }

  /** The length of the pause that has ended since the last call; zero if none has. */
  takePauseMs(): number {
    const pauseMs = this.#pauseBeats * this.#beatMs;
    this.#pauseBeats = 0;
    return pauseMs;
  }

  /** The connection has ended. The last heartbeat may be from a process that no longer runs. */
  disconnected(): void {
    // This server itself replaces the connection to an overdue peer. So the end of that connection
    // does not show that the peer's process has ended, and the peer comes back unsteady.
    if (!this.isOverdue) this.#seemsDown = true;
    this.latest = null;
  }

  /** Counts one beat of this server. */
  beat(): void {
    this.quietBeats++;
    this.#unsteadyBeats--;
  }
}
