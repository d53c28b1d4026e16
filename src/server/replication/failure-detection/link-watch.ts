import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { PacketLink } from "../links/packet-link.ts";
import { beatMsOf, type SuspicionChart, type SuspicionOptions } from "./suspicion-options.ts";

/** The states in which a follower needs nothing but more bytes from its leader. */
const RECEIVING_STATES = [
  "following.synchronization.awaitingPlan",
  "following.synchronization.receivingSnapshot",
  "following.synchronization.receivingHistory",
] as const;

export class LinkWatch {
  readonly #options: SuspicionOptions;
  readonly #chart: SuspicionChart;

  /** The time of each link's last activity, as of the last beat. */
  readonly #linkActivityMs = new WeakMap<PacketLink, number>();

  /** A synchronization that has received nothing for a long time, although its leader is alive. */
  #stalledSync: { readonly leader: ServerId; readonly link: PacketLink } | null = null;

  /** For how many beats in a row the leader should have been sending its history. */
  #expectingBeats = 0;

  constructor(options: SuspicionOptions, chart: SuspicionChart) {
    this.#options = options;
    this.#chart = chart;
  }

  beat(): void {
    this.#watchLinks();
    this.#watchSynchronization();
  }

  turnEnded(): void {
    if (this.#stalledSync !== null) this.#avoidLeaderIfSyncFailed(this.#stalledSync);
  }

  /** Tells each peer's detector whether anything has arrived on the link to that peer. */
  #watchLinks(): void {
    for (const [id, detector] of this.#options.port.detectors) {
      const link = this.#linkTo(id);
      if (link === undefined) {
        detector.observeLink("none");
        continue;
      }

      const isQuiet = this.#linkActivityMs.get(link) === link.lastActivityMs;
      detector.observeLink(isQuiet ? "quiet" : "active");
      this.#linkActivityMs.set(link, link.lastActivityMs);
    }
  }

  /**
   * Notices that heartbeats arrive from the leader while its history does not. Heartbeats are
   * small, so the usual cause is a network that drops large packets.
   */
  #watchSynchronization(): void {
    const { config, peer, environment, logger, learnsFrom } = this.#options;
    const leader = learnsFrom();
    const link = leader === null ? undefined : this.#linkTo(leader);
    const isReceiving = RECEIVING_STATES.some((state) => peer.matches(state));

    const wasStalled = this.#stalledSync !== null;
    this.#stalledSync = null;
    if (leader === null || link === undefined || !isReceiving) {
      this.#expectingBeats = 0;
      return;
    }

    // The link is also quiet while either server is paused or waits for its disk, or while the
    // network drops everything. That time is no evidence.
    const isExpecting = !link.isPaused && this.#shouldBeSending(leader);
    this.#expectingBeats = isExpecting ? this.#expectingBeats + 1 : 0;

    // The synchronization is given up after initLimit, and the stall must be noticed before that.
    const limitMs = this.#chart.context.initLimitMs / 2;
    const quietMs = Math.round(environment.monotonicMs() - link.lastActivityMs);
    const hasEvidence = wasStalled || this.#expectingBeats * beatMsOf(config) >= limitMs;
    if (quietMs < limitMs || !hasEvidence) return;

    this.#stalledSync = { leader, link };
    if (wasStalled) return;

    const message =
      "The leader's heartbeats arrive, but its data does not. The network may be dropping large " +
      "packets: check the MTU between the two servers, for example with ping -M do -s 1472.";
    logger({ level: "error", message, data: { code: "SYNC_STALLED", leader, quietMs } });
  }

  /** Whether recent heartbeats show that a leader waits neither for a quorum nor for its disk. */
  #shouldBeSending(leader: ServerId): boolean {
    const { peer, port } = this.#options;
    const detector = port.detectors.get(leader);
    const heartbeat = detector?.isRecent ? detector.latest : null;

    // A leader stores the new epoch as its current one when its synchronization begins.
    return (
      heartbeat?.leader === leader &&
      heartbeat.currentEpoch === peer.context.acceptedEpoch &&
      heartbeat.disk === "works"
    );
  }

  /**
   * That leader would win the next election too, because only it has the txns that do not arrive.
   * The synchronization itself is never cut short, so a slow one can still succeed.
   */
  #avoidLeaderIfSyncFailed({ leader, link }: { leader: ServerId; link: PacketLink }): void {
    if (this.#linkTo(leader) === link) return;

    this.#stalledSync = null;
    this.#options.history.ignoreVotesFor(leader);
  }

  /** The link on which this server learns from that one, or leads it. */
  #linkTo(id: ServerId): PacketLink | undefined {
    const { roles, learnsFrom } = this.#options;
    const { leader, learner } = roles;
    if (id === learnsFrom() && learner !== null) return learner.connection.link;
    return leader?.follower(id)?.link;
  }
}
