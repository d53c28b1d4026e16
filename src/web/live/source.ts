/**
 * A "source" is what the live page knows about one running server. It sends commands to the
 * server's AdminServer, and accumulates the answers: status, transitions of the statecharts, load,
 * clients, and messages to and from other servers. Fields in snake case are those of the server's
 * JSON.
 */
import { ChartHistory } from "../../common/incidents/chart-history.ts";
import { SHOWN_CHARTS, timeText } from "../player/state-texts.ts";
import {
  type Arrow,
  broadcastBetween,
  type MessageRecord,
  type MessagesAnswer,
} from "./exchange.ts";

/** What a server says about itself. */
export interface Status {
  readonly server: number;
  /** "leader", "follower", "standalone", …; null while the server does not serve. */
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

/** The answer to the command `charts`. */
interface ChartsAnswer extends Status {
  /** Why the server has refused the command. The other fields are then missing. */
  readonly error: string | null;
  readonly packets_received: number;
  readonly avg_latency: number;
  /** How many transitions the server has recorded since its start. */
  readonly steps_written: number;
  readonly steps: readonly Step[];

  /** If `steps` lacks some: the step into each chart's state. The previous release has none. */
  readonly last_changes?: readonly Step[];
}

type Step = readonly [
  atMs: number,
  chart: string,
  from: string,
  event: string,
  to: string,
  reason?: string,
];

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

/** What a session has on a server. */
export interface SessionDetails {
  /** Paths of its ephemeral znodes. */
  readonly ephemerals: readonly string[];
  /** Paths whose data it watches. */
  readonly watched: readonly string[];
  /** Why the server does not show these paths; null if it does. */
  readonly error: string | null;
  /** When they were read, in ms since 1970. */
  readonly atMs: number;
}

type PathsBySession = Readonly<Record<string, readonly string[]>>;

/** The server's load at one moment. */
export interface LoadSample {
  /** In ms since 1970. */
  readonly atMs: number;
  /** Requests per second since the previous sample. */
  readonly requests: number;
  /** The mean latency since the server's start. */
  readonly latencyMs: number;
}

/** How long samples of the load are kept. */
export const LOAD_HISTORY_MS = 120_000;

/** A frozen server accepts a connection and never answers. */
const REQUEST_TIMEOUT_MS = 3000;

const MAX_START_ESTIMATES = 50;

/** How far the server's clock and ours may drift apart during the time of these estimates. */
const MAX_DRIFT_MS = 200;

const MAX_MESSAGE_RECORDS = 2000;
const BROADCASTS_KEPT_MS = 60_000;

/** The reasons why there is no answer, as the page shows them. */
export const NOT_ASKED = "Asking the server …";
export const UNREACHABLE = "The server does not respond.";
const TIMED_OUT = `The server did not respond within ${REQUEST_TIMEOUT_MS / 1000} s.`;

/** One server. Its methods never reject: a failed request only sets `problem`. */
export class Source {
  /** The address of the AdminServer, such as `http://127.0.0.1:8080`. */
  readonly url: string;

  /** The transitions of the server's charts, with the times of its monotonic clock. */
  readonly chartHistory = new ChartHistory();

  /** By that clock, since when `chartHistory` has all steps. A server keeps only its latest. */
  completeSinceMs = 0;

  /** The last known status. It is that of the running process only while `problem` is null. */
  status: Status | null = null;

  /** Why the status is not known. Any failed request sets this, and only a new status clears it. */
  problem: string | null = NOT_ASKED;

  /** null until the running process has listed them. */
  clients: readonly Client[] | null = null;
  readonly loadSamples: LoadSample[] = [];

  /** If this server leads: its messages about txns, summed up by second. */
  readonly broadcasts: Arrow[] = [];

  /** Time of the server's last answer about messages, in ms since 1970. */
  nowMs = 0;

  /** The server's counters in its last answers. The next request asks only for what is new. */
  #stepsRead = 0;
  #messagesRead = 0;
  #packetsReceived: number | null = null;

  /**
   * The latest estimates of the wall clock in ms since 1970 at the server's monotonic time 0. Each
   * is too large by the time that the answer took, so the smallest is the best.
   */
  #startEstimatesMs: number[] = [];
  #startedMs = 0;

  /** The request for messages that is under way. */
  #messagesRequest: Promise<void> | null = null;
  #lastMessagesAnswer: MessagesAnswer | null = null;

  /** The messages of the server's current process, with times of its monotonic clock. */
  #messages: MessageRecord[] = [];

  /** The messages of its earlier processes, with times in ms since 1970. */
  #messagesBeforeRestart: readonly MessageRecord[] = [];

  constructor(url: string) {
    this.url = url;
  }

  /** Converts a time of the server's monotonic clock to ms since 1970. */
  readonly wallMs = (atMs: number): number => this.#startedMs + atMs;

  /** Formats a time of the server's clock as time of day. */
  readonly formatTime = (atMs: number): string => timeText(this.wallMs(atMs));

  /** Reads the status, the new transitions and the load. To be called once per second. */
  async refresh(): Promise<void> {
    const stepsRead = this.#stepsRead;
    const answer = await this.#request<ChartsAnswer>(`charts?after=${stepsRead}`);
    if (answer === null) return;
    if (answer.error !== null) {
      this.problem = `${answer.error}.`;
      return;
    }

    // The answer has revealed a restart. The server counts from 0 again, so we asked for too
    // little.
    if (this.#stepsRead !== stepsRead) {
      await this.refresh();
      return;
    }

    this.#recordSteps(answer);
    this.status = answer;
    this.problem = null;

    // The messages explain an election, also if the server that caused it does not answer any more.
    const hasChangedPhase = answer.steps.some(
      ([, chart, from, , to]) => chart === "peer" && from !== to,
    );
    if (hasChangedPhase) await this.refreshMessages();

    this.#recordLoad(answer);
  }

  /** Reads the list of the server's client connections. */
  async refreshClients(): Promise<void> {
    const answer = await this.#request<{ connections?: readonly Client[] }>("connections");
    this.clients = answer && (answer.connections ?? []);
  }

  /** Reads the new messages between this server and others. Concurrent calls share a request. */
  refreshMessages(): Promise<void> {
    this.#messagesRequest ??= this.#readMessages().finally(() => {
      this.#messagesRequest = null;
    });
    return this.#messagesRequest;
  }

  /** Messages of elections and synchronizations, oldest first. */
  messageRecords(): readonly MessageRecord[] {
    // The times are converted as late as possible, because the estimate of the clock improves.
    return [
      ...this.#messagesBeforeRestart,
      ...this.#messages.map((record) => ({ ...record, atMs: this.wallMs(record.atMs) })),
    ];
  }

  /** Ephemeral znodes and watches of a session on this server; `sessionId` in decimal. */
  async sessionDetails(sessionId: string): Promise<SessionDetails> {
    const [dump, watches] = await Promise.all([
      this.#request<{ session_id_to_ephemeral_paths?: PathsBySession; error: string | null }>(
        "dump",
      ),
      this.#request<{ session_id_to_watched_paths?: PathsBySession }>("watches"),
    ]);
    return {
      ephemerals: dump?.session_id_to_ephemeral_paths?.[sessionId] ?? [],
      watched: watches?.session_id_to_watched_paths?.[sessionId] ?? [],
      error: dump === null || watches === null ? "The server did not respond" : dump.error,
      atMs: Date.now(),
    };
  }

  #recordSteps({ server, steps, steps_written, last_changes = [] }: ChartsAnswer): void {
    // What the page knew before a gap may no longer be the latest of its kind.
    if (steps_written - this.#stepsRead > steps.length) {
      this.chartHistory.ended(server, 0);
      this.completeSinceMs = steps[0]![0];
    }
    this.#stepsRead = steps_written;

    // The steps of other charts are so many that they would push these out of the history.
    const earlier = last_changes.filter((change) => !steps.some((it) => isSameStep(it, change)));
    const shown = [...earlier, ...steps].filter(([, name]) =>
      SHOWN_CHARTS.some((it) => it === name),
    );
    for (const [atMs, chart, from, event, to, reason] of shown) {
      this.chartHistory.step({ atMs, server, chart, from, to, event: { type: event, reason } });
    }
  }

  #recordLoad({ packets_received: received, avg_latency: latencyMs }: ChartsAnswer): void {
    const atMs = Date.now();
    const seconds = Math.max(1, atMs - (this.loadSamples.at(-1)?.atMs ?? 0)) / 1000;
    const requests = Math.max(0, received - (this.#packetsReceived ?? received)) / seconds;
    this.#packetsReceived = received;

    this.loadSamples.push({ atMs, requests, latencyMs });
    while ((this.loadSamples[0] as LoadSample).atMs < atMs - LOAD_HISTORY_MS)
      this.loadSamples.shift();
  }

  async #readMessages(): Promise<void> {
    const messagesRead = this.#messagesRead;
    const answer = await this.#request<MessagesAnswer>(`messages?after=${messagesRead}`);

    // After a restart, the next request begins with the first message of the new process.
    if (answer?.messages === undefined || this.#messagesRead !== messagesRead) return;

    const self = answer.server;
    this.#messagesRead = answer.messages_written;
    for (const [atMs, direction, peer, name, zxid, count] of answer.messages) {
      this.#messages.push({ self, peer, sent: direction === "to", name, zxid, count, atMs });
    }
    this.#messages.splice(0, this.#messages.length - MAX_MESSAGE_RECORDS);

    // Messages about txns are derived from the difference between two answers.
    const previous = this.#lastMessagesAnswer;
    this.#lastMessagesAnswer = answer;
    if (previous !== null) this.broadcasts.push(...broadcastBetween(previous, answer, this.wallMs));

    this.nowMs = this.wallMs(answer.monotonic_ms);
    const oldestMs = this.nowMs - BROADCASTS_KEPT_MS;
    while ((this.broadcasts[0]?.sentMs ?? oldestMs) < oldestMs) this.broadcasts.shift();
  }

  /**
   * Uses the server's monotonic time in an answer to estimate its start, and to notice restarts.
   */
  #observeClock(monotonicMs: number, requestedMs: number): void {
    // The process that answers cannot have started earlier than this. If the known one did, the
    // server has been restarted.
    const earliestStartMs = requestedMs - monotonicMs;
    if (this.status !== null && earliestStartMs > this.#startedMs + MAX_DRIFT_MS) {
      this.#forgetProcess(this.status.server);
    }

    const earlierEstimates = this.#startEstimatesMs.slice(-MAX_START_ESTIMATES);
    this.#startEstimatesMs = [...earlierEstimates, Date.now() - monotonicMs];
    this.#startedMs = Math.min(...this.#startEstimatesMs);
  }

  #forgetProcess(server: number): void {
    this.problem ??= NOT_ASKED;
    this.clients = null;
    this.chartHistory.ended(server, 0);

    this.#messagesBeforeRestart = this.messageRecords().slice(-MAX_MESSAGE_RECORDS);
    this.#messages = [];
    this.#lastMessagesAnswer = null;
    this.#startEstimatesMs = [];
    this.completeSinceMs = 0;
    this.#stepsRead = 0;
    this.#messagesRead = 0;
    this.#packetsReceived = null;
  }

  /** Runs a command of the AdminServer, and returns its answer; null if there is none. */
  async #request<T>(command: string): Promise<T | null> {
    const requestedMs = Date.now();
    try {
      const response = await fetch(`${this.url}/commands/${command}`, {
        signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
      });

      // JavaScript numbers would round session ids, so they are turned into strings.
      const text = (await response.text()).replace(/("session_id" : )(-?\d+)/g, '$1"$2"');
      const answer = JSON.parse(text) as T & Partial<Status>;
      if (answer.monotonic_ms !== undefined) this.#observeClock(answer.monotonic_ms, requestedMs);
      return answer;
    } catch (error) {
      this.problem = (error as Error).name === "TimeoutError" ? TIMED_OUT : UNREACHABLE;
      return null;
    }
  }
}

function isSameStep(one: Step, other: Step): boolean {
  return one.every((part, at) => part === other[at]);
}
