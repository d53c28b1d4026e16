/**
 * Reads the log of an Apache ZooKeeper 3.8 or 3.9 server in the formats of its own log4j and
 * logback configurations, with or without `[myid:1]`.
 */
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import { SILENCE_REASON_PREFIX } from "../../common/incidents/incidents.ts";
import type { LogRecord, Role } from "./log-record.ts";

/** `2026-12-18 10:00:01,123 [myid:1] - INFO  [thread:Class@line] - message` */
export const APACHE_LINE =
  /(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) (?:\[myid:(\d*)\] )?- (?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL) +\[(.*?):[\w.$]+@(?:\d+|\?)\] - (.*)$/;
/** Checked first, because most lines say nothing about the ensemble. */
export const APACHE_TELLING =
  /Starting quorum peer|Starting server|Peer state changed|when following the leader|when observing the leader|Shutdown called|Severe unrecoverable|last processed zxid|not the designated leader|(?:Follower|Observer) sid: |exception (?:in LearnerHandler|causing shutdown)|GOODBYE|Cannot open channel|tickTime set to|syncLimit set to|fsync-ing the write|Expiring session|Too many connections/;
const STATE = /Peer state changed: (leading|following|observing) - broadcast/;
const SILENCE = "SocketTimeoutException";

/** The reason, in the words of Zoetrope's log. */
export function silence(ms: number): string {
  return `${SILENCE_REASON_PREFIX}${ms} ms`;
}

/**
 * State while reading one server's log, because Apache writes some information in several lines.
 */
export class ApacheLog {
  readonly #record: LogRecord;
  /** Ids of learners by the thread that serves them. */
  readonly #learners = new Map<string, { readonly sid: number; isSilent: boolean }>();
  /** Called with the exception that follows a message. */
  #exception: ((text: string) => void) | null = null;
  #epoch: number | null = null;
  /**
   * Whether the server has been synchronized since its last role. After a reconfig the log shows
   * the new role first with the phase of the old one: "leading - broadcast".
   */
  #isSynchronized = true;
  #tickMs = 0;
  #syncLimit = 0;
  /**
   * When this server found that no process listened on another's election port, by that server's
   * id.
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

  /** A line without a time: part of the stack trace that belongs to the line before. */
  continued(text: string): void {
    this.#exception?.(text);
    this.#exception = null;
  }

  line(atMs: number, thread: string, message: string): void {
    this.#exception = null;
    const record = this.#record;
    const number = (pattern: RegExp): number => Number(pattern.exec(message)?.[1] ?? 0);
    if (message.startsWith("Starting quorum peer") || message === "Starting server") {
      this.#learners.clear();
      record.starts(atMs, []);
    } else if (message.startsWith("Peer state changed")) {
      this.#state(atMs, message);
    } else if (message.endsWith("ing the leader")) {
      this.#leaderLost(atMs);
    } else if (message.startsWith("Shutdown called")) {
      this.#leadingEnds(atMs, message);
    } else if (message.includes("not the designated leader")) {
      this.#roleEnds(atMs, { type: "REPLACED", reason: message });
    } else if (message.startsWith("Severe unrecoverable")) {
      this.#severe(atMs);
    } else if (message.startsWith("Have quorum of supporters")) {
      const [, supporters = ""] = /sids: \[\[?([\d, ]*)\]/.exec(message) ?? [];
      record.voter(atMs, supporters.split(",").map(Number));
      // The upper half of a zxid is its epoch.
      this.#epoch = Number(BigInt(/zxid: (0x[0-9a-f]+)/.exec(message)?.[1] ?? 0) >> 32n);
    } else if (thread.startsWith("LearnerHandler")) {
      this.#learner(atMs, thread, message);
    } else if (message.startsWith("Cannot open channel to ")) {
      this.#refused(atMs, number(/channel to (\d+)/));
    } else if (message.startsWith("tickTime set to")) {
      this.#tickMs = number(/(\d+)/);
    } else if (message.startsWith("syncLimit set to")) {
      this.#syncLimit = number(/(\d+)/);
    } else if (message.startsWith("fsync-ing")) {
      record.note("slow disk", atMs, { value: number(/took (\d+)ms/) });
    } else if (message.startsWith("Expiring session")) {
      record.note("sessions expired", atMs);
    } else if (message.includes("Too many connections from")) {
      // Apache counts repetitions: "[13 times] Message: …".
      const count = number(/^\[(\d+) times\]/) || 1;
      record.note("connections refused", atMs, { count, value: number(/max is (\d+)/) });
    }
  }

  #state(atMs: number, message: string): void {
    if (message.includes(" - synchronization")) this.#isSynchronized = true;
    const [, role] = STATE.exec(message) ?? [];
    if (role !== undefined && !this.#isSynchronized) return;
    if (role !== undefined) {
      this.#record.serves(atMs, role as Role, role === "leading" ? this.#epoch : null);
    }
    // The reason is in an earlier line; if there is none, it is unknown.
    else if (message.includes(": looking")) {
      this.#roleEnds(atMs, { type: "LEADER_LOST", reason: "" });
    }
  }

  #roleEnds(atMs: number, event: RecordedStep["event"]): void {
    this.#isSynchronized = false;
    this.#record.roleEnds(atMs, event);
  }

  #leaderLost(atMs: number): void {
    this.#exception = (text) => {
      const reason = text.includes(SILENCE) ? silence(this.silenceMs) : text;
      this.#roleEnds(atMs, { type: "LEADER_LOST", reason });
    };
  }

  #leadingEnds(atMs: number, message: string): void {
    const isQuorumLost = message.includes("Not sufficient followers");
    const { role } = this.#record;
    if (role !== "leading" && (role !== undefined || !isQuorumLost)) return;
    this.#roleEnds(atMs, { type: isQuorumLost ? "QUORUM_LOST" : "STEPPED_DOWN", reason: message });
  }

  #severe(atMs: number): void {
    this.#exception = (text) => {
      if (!text.includes("IOException")) return;
      const isFull = text.includes("No space left on device");
      if (isFull) this.#record.note("full disk", atMs);
      this.#roleEnds(atMs, {
        type: "STORAGE_FAILED",
        code: isFull ? "DISK_FULL" : "EIO",
        message: text,
      });
    };
  }

  #learner(atMs: number, thread: string, message: string): void {
    const [, kind, id] = /^(Follower|Observer) sid: (\d+)/.exec(message) ?? [];
    if (id !== undefined) {
      const sid = Number(id);
      this.#learners.set(thread, { sid, isSilent: false });
      this.#record.learnerJoined(atMs, sid);
      if (kind === "Follower") this.#record.voter(atMs, [sid]);
      return;
    }
    const learner = this.#learners.get(thread);
    if (learner === undefined) return;
    if (message.includes("GOODBYE")) {
      this.#learners.delete(thread);
      this.#record.learnerLeft(atMs, learner.sid, learner.isSilent);
    } else {
      this.#exception = (text) => {
        learner.isSilent = text.includes(SILENCE);
      };
    }
  }

  #refused(atMs: number, sid: number): void {
    this.#exception = (text) => {
      if (!text.includes("Connection refused")) return;
      const times = this.refusals.get(sid) ?? [];
      this.refusals.set(sid, times);
      // At first, the attempts are repeated several times per second.
      if (atMs - (times.at(-1) ?? 0) >= 1000) times.push(atMs);
      if (times.length > 10_000) times.splice(0, 5000);
    };
  }
}
