/** Reads the state of one running server through its AdminServer. */
import { ChartHistory } from "../../common/incidents/chart-history.ts";
import { timeText } from "../player/state-texts.ts";
import { type Arrow, broadcastBetween, type Heard, type MessagesAnswer } from "./exchange.ts";

export interface Status {
  readonly server: number;
  readonly mode: string | null;
  readonly leader: number | null;
  readonly last_zxid: number;
  readonly monotonic_ms: number;
  readonly members: readonly {
    readonly id: number;
    readonly host: string;
    readonly kind: string;
  }[];
}

interface ChartsAnswer extends Status {
  readonly packets_received: number;
  readonly avg_latency: number;
  readonly steps_written: number;
  readonly steps: readonly (readonly [number, string, string, string, string, reason?: string])[];
}

/** A connection to the client port. */
export interface Client {
  readonly remote_socket_address: string;
  readonly packets_received: number;
  readonly outstanding_requests: number;
  /**
   * A 64-bit number in decimal. This field and the following ones are missing until the connection
   * has a session.
   */
  readonly session_id?: string;
  readonly avg_latency?: number;
  readonly last_operation?: string;
}

export interface SessionDetails {
  /** Paths of its ephemeral znodes. */
  readonly ephemerals: readonly string[];
  /** Paths whose data it watches. */
  readonly watched: readonly string[];
}

/** What happened since the last answer. */
export interface Moment {
  /** In ms since 1970. */
  readonly atMs: number;
  /** Per second. */
  readonly requests: number;
  readonly latencyMs: number;
}

/** How long moments are kept. */
export const SHOWN_MS = 120_000;
/** A frozen server accepts a connection and never answers. */
const PATIENCE_MS = 3000;
const ESTIMATES = 50;
/** How far two clocks may drift apart while so many estimates are made. */
const DRIFT_MS = 200;
const MAX_HEARD = 2000;
const BROADCASTS_KEPT_MS = 60_000;

export const NOT_ASKED = "Asking the server …";
export const REFUSES = "The server does not answer.";
const HANGS = `The server has not answered within ${PATIENCE_MS / 1000} s.`;

export class Source {
  /** `http://127.0.0.1:8080` */
  readonly url: string;
  readonly film = new ChartHistory();
  status: Status | null = null;
  /** Why the server does not answer; null if it does. */
  silence: string | null = NOT_ASKED;
  clients: readonly Client[] = [];
  readonly moments: Moment[] = [];
  /** Messages about txns, if this server leads, joined by second. */
  readonly broadcasts: Arrow[] = [];
  /** Time of the server's last answer about messages, in ms since 1970. */
  nowMs = 0;
  #seen = 0;
  #received: number | null = null;
  /**
   * The latest estimates of the wall clock in ms since 1970 at the server's monotonic time 0. Each
   * is too large by the time that the answer took.
   */
  #began: number[] = [];
  #beganMs = 0;
  #heard = 0;
  /** The question that is not answered yet. */
  #listening: Promise<void> | null = null;
  /** Messages of the present process, with monotonic times, and of earlier ones. */
  #messages: Heard[] = [];
  #earlier: readonly Heard[] = [];
  #reached: MessagesAnswer | null = null;

  constructor(url: string) {
    this.url = url;
  }

  /** Converts a time of the server's monotonic clock to ms since 1970. */
  readonly wallMs = (atMs: number): number => this.#beganMs + atMs;

  /** Formats a time of the server's clock as time of day. */
  readonly momentText = (atMs: number): string => timeText(this.wallMs(atMs));

  /** To be called once per second. */
  async refresh(): Promise<void> {
    const seen = this.#seen;
    const answer = await this.#ask<ChartsAnswer>(`charts?after=${seen}`);
    if (answer === null) return;
    const { steps, steps_written: written, server } = answer;
    // The server was restarted, and counts its steps from the beginning.
    if (this.#seen !== seen) return this.refresh();
    this.#seen = written;
    for (const [atMs, chart, from, event, to, reason] of steps) {
      this.film.step({ atMs, server, chart, from, to, event: { type: event, reason } });
    }
    this.status = answer;
    // The messages explain an election, also if the server that caused it does not answer any more.
    if (steps.some(([, chart, from, , to]) => chart === "peer" && from !== to)) await this.listen();
    const { packets_received: received, avg_latency: latencyMs } = answer;
    const atMs = Date.now();
    const seconds = Math.max(1, atMs - (this.moments.at(-1)?.atMs ?? 0)) / 1000;
    const requests = Math.max(0, received - (this.#received ?? received)) / seconds;
    this.#received = received;
    this.moments.push({ atMs, requests, latencyMs });
    while ((this.moments[0] as Moment).atMs < atMs - SHOWN_MS) this.moments.shift();
  }

  async listClients(): Promise<void> {
    const told = await this.#ask<{ connections?: readonly Client[] }>("connections");
    this.clients = told?.connections ?? [];
  }

  /** Reads the new messages between this server and others. */
  listen(): Promise<void> {
    this.#listening ??= this.#listen().finally(() => {
      this.#listening = null;
    });
    return this.#listening;
  }

  async #listen(): Promise<void> {
    const answer = await this.#ask<MessagesAnswer>(`messages?after=${this.#heard}`);
    if (answer === null) return;
    const { server: self, messages, messages_written: written, monotonic_ms: nowMs } = answer;
    this.#heard = written;
    for (const [atMs, way, peer, name, zxid, count] of messages) {
      this.#messages.push({ self, peer, sent: way === "to", name, zxid, count, atMs });
    }
    this.#messages.splice(0, this.#messages.length - MAX_HEARD);
    const before = this.#reached;
    this.#reached = answer;
    if (before !== null) this.broadcasts.push(...broadcastBetween(before, answer, this.wallMs));
    this.nowMs = this.wallMs(nowMs);
    const oldestMs = this.nowMs - BROADCASTS_KEPT_MS;
    while ((this.broadcasts[0]?.sentMs ?? oldestMs) < oldestMs) this.broadcasts.shift();
  }

  /** Messages of elections and synchronizations, oldest first. */
  heard(): readonly Heard[] {
    // The later the times are converted, the better the estimate of the clock.
    return [
      ...this.#earlier,
      ...this.#messages.map((each) => ({ ...each, atMs: this.wallMs(each.atMs) })),
    ];
  }

  /** Ephemeral znodes and watches of a session on this server; `sessionId` in decimal. */
  async belongings(sessionId: string): Promise<SessionDetails> {
    const [dump, watches] = await Promise.all([
      this.#ask<{ session_id_to_ephemeral_paths?: Record<string, readonly string[]> }>("dump"),
      this.#ask<{ session_id_to_watched_paths?: Record<string, readonly string[]> }>("watches"),
    ]);
    return {
      ephemerals: dump?.session_id_to_ephemeral_paths?.[sessionId] ?? [],
      watched: watches?.session_id_to_watched_paths?.[sessionId] ?? [],
    };
  }

  /** Reads the server's monotonic clock. */
  #tells(monotonicMs: number, askedMs: number): void {
    // The process cannot have begun before this. If the known one did, this is another.
    if (this.status !== null && askedMs - monotonicMs > this.#beganMs + DRIFT_MS) {
      this.#earlier = this.heard().slice(-MAX_HEARD);
      this.#messages = [];
      this.#began = [];
      this.film.ended(this.status.server, 0);
      this.#seen = 0;
    }
    this.#began = [...this.#began.slice(-ESTIMATES), Date.now() - monotonicMs];
    this.#beganMs = Math.min(...this.#began);
  }

  async #ask<T>(question: string): Promise<T | null> {
    const askedMs = Date.now();
    try {
      const response = await fetch(`${this.url}/commands/${question}`, {
        signal: AbortSignal.timeout(PATIENCE_MS),
      });
      this.silence = null;
      // JavaScript numbers would round session ids.
      const text = (await response.text()).replace(/("session_id" : )(-?\d+)/g, '$1"$2"');
      const answer = JSON.parse(text) as T & Partial<Status>;
      if (answer.monotonic_ms !== undefined) this.#tells(answer.monotonic_ms, askedMs);
      return answer;
    } catch (error) {
      this.silence = (error as Error).name === "TimeoutError" ? HANGS : REFUSES;
      return null;
    }
  }
}
