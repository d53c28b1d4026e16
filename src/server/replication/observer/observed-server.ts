/**
 * Chooses the server that an observer connects to, and when: with `observerMasterPort`, one of the followers, so that the
 * leader has fewer learners to serve; otherwise the leader (QuorumPeer.findLearnerMaster, Observer.java).
 */
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Reporter } from "../../../common/io/environment.ts";
import type { ServerConfig } from "../../config/config.ts";
import { ANSWER_WITHIN_MS, MasterInquiry, type MasterInquiryOptions, SILENCE } from "./master-inquiry.ts";

export interface ObservedServerOptions extends Omit<MasterInquiryOptions, "ended"> {
  readonly config: Pick<
    ServerConfig,
    | "serverId"
    | "observerMasterPort"
    | "observerElectionDelayMs"
    | "observerReconnectDelayMs"
    | "tickTimeMs"
    | "syncLimitTicks"
  >;
  /** Sorted by id. */
  voters(): readonly ServerId[];
  /** Whether there is a connection to this voter's election port. After its restart, there is none until an election. */
  reaches(voter: ServerId): boolean;
  /** The leader, if this server serves as its observer and has connected to it directly; otherwise null. */
  observedLeader(): ServerId | null;
  /** Whether the server that was chosen has accepted the connection, and not yet sent LEADERINFO. */
  isWaiting(): boolean;
  /** Whether that server has accepted this observer. */
  isAccepted(): boolean;
  readonly clients: {
    pauseRequests(): void;
    readonly answered: boolean;
  };
  /** Ends the connection to the leader; `choose` is called next. */
  leave(reason: string): void;
  readonly report: Reporter;
  /** From 0 to 1, exclusive. */
  random(): number;
}

/**
 * A follower accepts observers as soon as it serves, which is a moment after its leader was elected. If all refuse for so
 * long, the leader is used: the port may not be configured there. Apache's observers try the followers forever.
 */
export const PATIENCE_MS = 1000;
/** While an observer learns from the leader, it looks for a follower that accepts observers so often. */
export const SEARCH_EVERY_MS = 5000;
/** If another program uses a follower's port, the time until the next attempt doubles up to this. */
const MOST_BETWEEN_MS = 600_000;

export class ObservedServer {
  readonly #options: ObservedServerOptions;
  /** When the first follower was tried in vain; null if the last attempt succeeded. */
  #soughtMs: number | null = null;
  /** Each observer starts with another follower. */
  #turn: number;
  #hasObserved = false;
  /** The server that was chosen last and has not accepted this observer yet. */
  #tried: { readonly id: ServerId; readonly isLeader: boolean; readonly sinceMs: number } | null = null;
  /** A follower that is asked whether it accepts observers. */
  #inquiry: MasterInquiry | null = null;
  /** Followers whose port did not answer as an observer master does. */
  readonly #avoided = new Map<ServerId, { readonly forMs: number; readonly untilMs: number }>();
  #searchAtMs = 0;
  /** The follower to which this observer will change as soon as its clients' writes are answered. */
  #next: { readonly follower: ServerId; readonly latestMs: number } | null = null;
  /** The follower for which this observer has left the leader, until it connects; otherwise null. */
  changesTo: ServerId | null = null;

  constructor(options: ObservedServerOptions) {
    this.#options = options;
    this.#turn = options.config.observerMasterPort === null ? 0 : Math.floor(options.random() * 2 ** 16);
  }

  /**
   * How long this observer waits, in ms, before it looks for a leader. The times are random, so that many observers do
   * not burden the voters all at once.
   */
  delayMs(): number {
    const { config, random } = this.#options;
    if (this.changesTo !== null) return 0;
    const connects = config.observerMasterPort === null || this.#soughtMs !== null;
    const mostMs = this.#hasObserved ? config.observerElectionDelayMs : 0;
    return Math.floor(random() * mostMs) + (connects ? Math.floor(random() * config.observerReconnectDelayMs) : 0);
  }

  /** Called for each attempt to connect; the followers take turns. */
  choose(leader: ServerId): ServerId {
    const id = this.#choice(leader);
    this.#tried = { id, isLeader: id === leader, sinceMs: this.#options.nowMs() };
    return id;
  }

  #choice(leader: ServerId): ServerId {
    if (this.#options.config.observerMasterPort === null) return leader;
    const next = this.changesTo;
    this.#next = null;
    this.changesTo = null;
    if (next !== null && next !== leader) return next;
    const followers = this.#followers(leader).filter((id) => this.#options.reaches(id));
    const nowMs = this.#options.nowMs();
    this.#soughtMs ??= nowMs;
    if (followers.length === 0 || nowMs - this.#soughtMs > PATIENCE_MS) return leader;
    return followers[this.#turn++ % followers.length] as ServerId;
  }

  /** All except those that are avoided at present. */
  #followers(leader: ServerId): ServerId[] {
    const nowMs = this.#options.nowMs();
    return this.#options.voters().filter((id) => id !== leader && nowMs >= (this.#avoided.get(id)?.untilMs ?? 0));
  }

  #accepted({ id, isLeader }: { readonly id: ServerId; readonly isLeader: boolean }): void {
    this.#tried = null;
    this.#soughtMs = null;
    this.#hasObserved = true;
    this.#next = null;
    this.#searchAtMs = this.#options.nowMs() + SEARCH_EVERY_MS;
    if (!isLeader) this.#avoided.delete(id);
  }

  // --- from the leader back to a follower

  /** Called every half tick. */
  tick(): void {
    const { config, observedLeader, isWaiting, leave, nowMs } = this.#options;
    const tried = this.#tried;
    if (tried !== null && !tried.isLeader && isWaiting() && nowMs() - tried.sinceMs > ANSWER_WITHIN_MS) {
      this.#avoid(tried.id, SILENCE);
      leave(`server ${tried.id} does not answer`);
    }
    this.#inquiry?.tick();
    const leader = config.observerMasterPort === null || this.#next !== null ? null : observedLeader();
    if (leader === null || this.#inquiry !== null || nowMs() < this.#searchAtMs) return;
    this.#searchAtMs = nowMs() + SEARCH_EVERY_MS;
    const followers = this.#followers(leader);
    if (followers.length === 0) return;
    const follower = followers[this.#turn++ % followers.length] as ServerId;
    const inquiry = new MasterInquiry(follower, {
      ...this.#options,
      ended: (outcome) => {
        this.#inquiry = null;
        if (outcome === true) this.#changeTo(follower);
        else if (outcome !== null) this.#avoid(follower, outcome);
      },
    });
    if (inquiry.socket !== null) this.#inquiry = inquiry;
  }

  /** The inquiry that uses this socket, or null. */
  inquiry(socket: number): MasterInquiry | null {
    return this.#inquiry?.socket === socket ? this.#inquiry : null;
  }

  #avoid(follower: ServerId, answer: string): void {
    const { config, report, nowMs } = this.#options;
    const forMs = Math.min(2 * (this.#avoided.get(follower)?.forMs ?? SEARCH_EVERY_MS), MOST_BETWEEN_MS);
    this.#avoided.set(follower, { forMs, untilMs: nowMs() + forMs });
    report({
      level: "warn",
      message: `server ${follower} does not serve observers on its observerMasterPort ${config.observerMasterPort}; another program may use this port`,
      data: { answer, nextAttemptInMs: forMs },
    });
  }

  #changeTo(follower: ServerId): void {
    const { config, clients, observedLeader, nowMs } = this.#options;
    if (observedLeader() === null) return;
    // The leader continues, so a write that it has not answered could not be sent again: it would happen twice.
    clients.pauseRequests();
    this.#next = { follower, latestMs: nowMs() + config.syncLimitTicks * config.tickTimeMs };
  }

  /** Called at the end of each turn. */
  progress(): void {
    const tried = this.#tried;
    if (tried !== null && this.#options.isAccepted()) this.#accepted(tried);
    // If this leader fails before it serves, the followers of the next one get the same time again.
    else if (tried?.isLeader === true && this.#options.isWaiting()) this.#soughtMs = null;
    if (this.#next === null) return;
    const { clients, observedLeader, leave, nowMs } = this.#options;
    const { follower, latestMs } = this.#next;
    if (observedLeader() === null || (!clients.answered && nowMs() <= latestMs)) return;
    this.changesTo = follower;
    leave(`server ${follower} accepts observers again`);
  }
}
