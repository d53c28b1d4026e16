/**
 * Interprets the log of an Apache ZooKeeper 3.8 to 3.10 server for `zoetrope explain`, and reports
 * what it finds to a `LogRecord`. It understands the formats of ZooKeeper's own log4j and logback
 * configurations, with or without `[myid:1]`, and that of the ZooKeeper in Kafka's distribution.
 */
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import { SILENCE_REASON_PREFIX } from "../../common/incidents/incidents.ts";
import type { LogRecord, Role } from "./log-record.ts";

const TIME = String.raw`(?<time>\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3})`;
const LEVEL = "(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL) +";

/** `2026-12-18 10:00:01,123 [myid:1] - INFO [thread:Class@line] - message`. */
const OWN_LINE =
  String.raw`${TIME} (?:\[myid:(?<myid>\d*)\] )?- ${LEVEL}` +
  String.raw`\[(?<thread>.*?):[\w.$]+@(?:\d+|\?)\] - (?<message>.*)$`;

/** `[2026-12-18 10:00:01,123] INFO message (org.apache.zookeeper.Class)`, without a thread. */
const KAFKA_LINE =
  String.raw`\[${TIME}\] ${LEVEL}(?<message>.*) ` +
  String.raw`\(org\.apache\.zookeeper\.[\w.$]+\)$`;

export const APACHE_LINE = new RegExp(`${OWN_LINE}|${KAFKA_LINE}`);

/** The messages that `ApacheLog` reads. Most lines of a log say nothing about the ensemble. */
export const APACHE_RELEVANT_MESSAGE = new RegExp(
  [
    "Server environment:zookeeper.version=",
    "Starting quorum peer",
    "Peer state changed",
    "LEADER ELECTION TOOK",
    "when (?:following|observing) the leader",
    "Shutdown called",
    "Severe unrecoverable",
    "last processed zxid",
    "not the designated leader",
    "(?:Follower|Observer) sid: ",
    "exception (?:in LearnerHandler|causing shutdown)",
    "\\* GOODBYE",
    "Cannot open channel to",
    "(?:tickTime|syncLimit) set to",
    "fsync-ing the write",
    "Expiring session",
    "Too many connections from",
  ].join("|"),
);

/** The start of a standalone server. Other programs write these words too. */
export const APACHE_STANDALONE_START = "Starting server";

/** Other versions word their messages differently, or do not log their roles at all. */
const KNOWN_VERSION = /^3\.(8|9|10)\./;

/** The message with which a server begins to serve. Its group is the role. */
const SERVING_STATE = /Peer state changed: (leading|following|observing) - broadcast/;

/** The exception by which one end of a connection gives up the other for its silence. */
const TIMEOUT_EXCEPTION = "SocketTimeoutException";

/** Refused connections are at first retried several times per second; one per second is kept. */
const MIN_REFUSAL_INTERVAL_MS = 1000;

/** The reason for giving up a leader after this long a silence, as Zoetrope's own log words it. */
export function silenceReason(ms: number): string {
  return `${SILENCE_REASON_PREFIX}${ms} ms`;
}

function checkVersion(version: string): void {
  if (KNOWN_VERSION.test(version)) return;
  throw new Error(`it is a log of Apache ZooKeeper ${version}, and only 3.8 to 3.10 are known`);
}

/**
 * The parser of one server's log. It has state, because Apache spreads some events over several
 * lines.
 */
export class ApacheLog {
  readonly #record: LogRecord;

  /** A leader's learners (followers and observers), by the name of the thread that serves each. */
  readonly #learners = new Map<string, { readonly sid: number; isSilent: boolean }>();

  /** Set by a message whose meaning depends on the exception that follows it in the next line. */
  #onException: ((text: string) => void) | null = null;
  /** The epoch of this server's latest leadership. */
  #epoch: number | null = null;

  /**
   * Whether the server has been synchronized since its last role. After a reconfig the log shows
   * the new role first with the phase of the old one: "leading - broadcast".
   */
  #isSynchronized = true;

  /** Whether the log shows that a role began or ended, and whether it shows the server's states. */
  #showsElection = false;
  #showsStates = false;

  #tickMs = 0;
  #syncLimit = 0;

  /**
   * The times at which this server found that no process listened on another server's election
   * port, by that server's id.
   */
  readonly refusals = new Map<number, number[]>();

  constructor(record: LogRecord) {
    this.#record = record;
  }

  /**
   * After this time without a message a follower gives up its leader; 0 if the log does not contain
   * the settings.
   */
  get silenceMs(): number {
    return this.#tickMs * this.#syncLimit;
  }

  /** Whether the messages are missing from which the roles are read. */
  get lacksStates(): boolean {
    return this.#showsElection && !this.#showsStates;
  }

  /** Reads the first line of a stack trace, which belongs to the previous message. */
  readExceptionLine(text: string): void {
    this.#onException?.(text);
    this.#onException = null;
  }

  /** Reads a message that `APACHE_RELEVANT_MESSAGE` has matched. */
  readMessage(atMs: number, thread: string, message: string): void {
    this.#onException = null;
    const record = this.#record;
    const numberIn = (pattern: RegExp): number => Number(pattern.exec(message)?.[1] ?? 0);

    if (message.startsWith("Server environment:")) {
      checkVersion(/version=([\d.]*)/.exec(message)?.[1] ?? "");
    } else if (message.includes("LEADER ELECTION TOOK")) {
      this.#showsElection = true;
    } else if (message.startsWith("Starting quorum peer") || message === APACHE_STANDALONE_START) {
      this.#learners.clear();
      record.starts(atMs, []);
    } else if (message.startsWith("Peer state changed")) {
      this.#stateChanged(atMs, message);
    } else if (/^Exception when \w+ the leader/.test(message)) {
      this.#leaderLost(atMs);
    } else if (message.startsWith("Shutdown called")) {
      this.#leadingEnds(atMs, message);
    } else if (message.includes("not the designated leader")) {
      this.#roleEnds(atMs, { type: "REPLACED", reason: message });
    } else if (message.startsWith("Severe unrecoverable")) {
      this.#severeError(atMs);
    } else if (message.startsWith("Have quorum of supporters")) {
      this.#quorumFormed(atMs, message);
    } else if (thread.startsWith("LearnerHandler") || /^(Follower|Observer) sid: /.test(message)) {
      this.#learnerMessage(atMs, thread, message);
    } else if (message.startsWith("Cannot open channel to ")) {
      this.#channelFailed(atMs, numberIn(/channel to (\d+)/));
    } else if (message.startsWith("tickTime set to")) {
      this.#tickMs = numberIn(/(\d+)/);
    } else if (message.startsWith("syncLimit set to")) {
      this.#syncLimit = numberIn(/(\d+)/);
    } else if (message.startsWith("fsync-ing")) {
      record.addNote("slow disk", atMs, { value: numberIn(/took (\d+)ms/) });
    } else if (message.startsWith("Expiring session")) {
      record.addNote("sessions expired", atMs);
    } else if (message.includes("Too many connections from")) {
      // Apache counts repetitions: "[13 times] Message: …".
      const count = numberIn(/^\[(\d+) times\]/) || 1;
      record.addNote("connections refused", atMs, { count, value: numberIn(/max is (\d+)/) });
    }
  }

  /** A new leader names the voters that support it, and its zxid. */
  #quorumFormed(atMs: number, message: string): void {
    const [, supporters = ""] = /sids: \[\[?([\d, ]*)\]/.exec(message) ?? [];
    this.#record.addVoters(atMs, supporters.split(",").map(Number));

    // The upper half of a zxid is its epoch.
    const zxid = BigInt(/zxid: (0x[0-9a-f]+)/.exec(message)?.[1] ?? 0);
    this.#epoch = Number(zxid >> 32n);
  }

  #stateChanged(atMs: number, message: string): void {
    this.#showsStates = true;
    if (message.includes(" - synchronization")) this.#isSynchronized = true;

    const [, role] = SERVING_STATE.exec(message) ?? [];
    if (role !== undefined) {
      if (!this.#isSynchronized) return;
      this.#record.serves(atMs, role as Role, role === "leading" ? this.#epoch : null);
    } else if (message.includes(": looking")) {
      // Usually an earlier line has ended the role with a reason. Otherwise the reason is unknown.
      this.#roleEnds(atMs, { type: "LEADER_LOST", reason: "" });
    }
  }

  #roleEnds(atMs: number, event: RecordedStep["event"]): void {
    this.#isSynchronized = false;
    this.#record.roleEnds(atMs, event);
  }

  #leaderLost(atMs: number): void {
    this.#showsElection = true;
    this.#onException = (text) => {
      const reason = text.includes(TIMEOUT_EXCEPTION) ? silenceReason(this.silenceMs) : text;
      this.#roleEnds(atMs, { type: "LEADER_LOST", reason });
    };
  }

  #leadingEnds(atMs: number, message: string): void {
    const isQuorumLost = message.includes("Not sufficient followers");

    // If the log has not shown the role yet, only the loss of a quorum proves that the server led.
    const { role } = this.#record;
    const wasLeading = role === "leading" || (role === undefined && isQuorumLost);
    if (!wasLeading) return;

    this.#roleEnds(atMs, { type: isQuorumLost ? "QUORUM_LOST" : "STEPPED_DOWN", reason: message });
  }

  /** A critical thread has died. An IOException means that the disk has failed. */
  #severeError(atMs: number): void {
    this.#onException = (text) => {
      if (!text.includes("IOException")) return;

      const isFull = text.includes("No space left on device");
      if (isFull) this.#record.addNote("full disk", atMs);
      this.#roleEnds(atMs, {
        type: "STORAGE_FAILED",
        code: isFull ? "DISK_FULL" : "EIO",
        message: text,
      });
    };
  }

  /** A message of the leader's thread for one learner: its arrival, an exception, or its end. */
  #learnerMessage(atMs: number, thread: string, message: string): void {
    const [, kind, id] = /^(Follower|Observer) sid: (\d+)/.exec(message) ?? [];

    if (id !== undefined) {
      const sid = Number(id);

      // Without threads, a log does not say which learner has left. The learner's own log does.
      if (thread !== "") this.#learners.set(thread, { sid, isSilent: false });
      this.#record.learnerJoined(atMs, sid);
      if (kind === "Follower") this.#record.addVoters(atMs, [sid]);
      return;
    }

    const learner = this.#learners.get(thread);
    if (learner === undefined) return;

    if (message.includes("GOODBYE")) {
      this.#learners.delete(thread);
      this.#record.learnerLeft(atMs, learner.sid, { isSilent: learner.isSilent });
    } else {
      this.#onException = (text) => {
        learner.isSilent = text.includes(TIMEOUT_EXCEPTION);
      };
    }
  }

  /** A connection to the election port of server `sid` could not be opened. */
  #channelFailed(atMs: number, sid: number): void {
    this.#onException = (text) => {
      if (!text.includes("Connection refused")) return;

      const times = this.refusals.get(sid) ?? [];
      this.refusals.set(sid, times);
      if (atMs - (times.at(-1) ?? 0) >= MIN_REFUSAL_INTERVAL_MS) times.push(atMs);
    };
  }
}
