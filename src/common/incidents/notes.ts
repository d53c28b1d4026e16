/**
 * The *notes* of `zoetrope explain`: what a server's log tells an operator besides outages. They
 * say who led, when servers started and stopped, and which problems they had with disks and
 * clients. Log lines about the same problem are combined into one note.
 */
import type { Cause } from "./incarnations.ts";
import { CAUSE_PHRASES, capitalize, formatDuration, serverName } from "./sentences.ts";

export interface Note {
  /** `noteSentence` says what each kind means. */
  readonly kind:
    | "leads"
    | "starts"
    | "stops"
    | "slow disk"
    | "full disk"
    | "hanging disk"
    | "stalled sync"
    | "appointed"
    | "history elsewhere"
    | "damaged"
    | "tree differs"
    | "set aside"
    | "scrubbed"
    | "sessions expired"
    | "connections refused"
    | "without leader";
  /** Server id; 0 for a standalone server. */
  readonly server: number;
  /** The time of the first log line that belongs to the note, in ms since 1970. */
  readonly fromMs: number;
  /** The time of the last such line. */
  toMs: number;
  /** Number of occurrences. */
  count: number;
  /**
   * The epoch for "leads"; the leader for "appointed" and "stalled sync"; the longest write in ms
   * for "slow disk"; the limit for "connections refused"; otherwise 0.
   */
  value: number;
  /** For "starts": how the previous process ended, if the log shows it. */
  readonly after?: Cause;
}

/** Lines about the same problem are combined if they are less than this many ms apart. */
const COMBINE_WITHIN_MS = 60_000;

/** Each of these is an event of its own, which is never combined with an earlier one. */
const SINGLE_EVENTS: readonly Note["kind"][] = ["leads", "starts", "stops", "appointed"];

/**
 * Clients often end without closing their sessions, so expired sessions are reported only if this
 * many expire within SESSIONS_WITHIN_MS.
 */
const MIN_EXPIRED_SESSIONS = 10;
const SESSIONS_WITHIN_MS = 10_000;

/** What one log line says. `count` defaults to 1, and `value` to 0. */
type Occurrence = Pick<Note, "kind" | "server" | "fromMs" | "after"> & {
  readonly count?: number;
  readonly value?: number;
};

/** Collects the notes of one server. */
export class NoteCollector {
  readonly #notes: Note[] = [];
  readonly #latest = new Map<Note["kind"], Note>();
  /** The sessions that have expired in the current window of SESSIONS_WITHIN_MS. */
  #expiryWindow = { fromMs: Number.NEGATIVE_INFINITY, count: 0 };

  /** Adds an occurrence to the latest note of its kind, or begins a new note. */
  add(occurrence: Occurrence): void {
    if (occurrence.kind === "sessions expired") {
      this.#addExpiredSessions(occurrence);
    } else {
      this.#combineOrBegin(occurrence);
    }
  }

  get notes(): readonly Note[] {
    return this.#notes;
  }

  #addExpiredSessions(occurrence: Occurrence): void {
    const { fromMs, count = 1 } = occurrence;
    if (fromMs - this.#expiryWindow.fromMs >= SESSIONS_WITHIN_MS) {
      this.#expiryWindow = { fromMs, count: 0 };
    }

    const expired = this.#expiryWindow;
    const isReported = expired.count >= MIN_EXPIRED_SESSIONS;
    expired.count += count;

    if (isReported) {
      this.#combineOrBegin(occurrence);
    } else if (expired.count >= MIN_EXPIRED_SESSIONS) {
      // Report the whole window from its beginning, and then extend the note to this line's time.
      this.#combineOrBegin({ ...occurrence, fromMs: expired.fromMs, count: expired.count });
      this.#combineOrBegin({ ...occurrence, count: 0 });
    }
  }

  #combineOrBegin(occurrence: Occurrence): void {
    const { kind, fromMs, count = 1, value = 0 } = occurrence;
    const latest = this.#latest.get(kind);

    const continuesLatest = latest !== undefined && fromMs - latest.toMs < COMBINE_WITHIN_MS;
    const namesOtherLeader = kind === "stalled sync" && value !== latest?.value;
    if (continuesLatest && !namesOtherLeader && !SINGLE_EVENTS.includes(kind)) {
      latest.toMs = Math.max(latest.toMs, fromMs);
      latest.count += count;
      latest.value = Math.max(latest.value, value);
      return;
    }

    const note: Note = { ...occurrence, toMs: fromMs, count, value };
    this.#latest.set(kind, note);
    this.#notes.push(note);
  }
}

/** The sentence that an operator reads for a note: "Server 2 leads epoch 7." */
export function noteSentence({ kind, server, fromMs, toMs, count, value, after }: Note): string {
  const name = serverName(server);
  const within = toMs - fromMs < 1000 ? "" : ` within ${formatDuration(toMs - fromMs)}`;

  switch (kind) {
    case "leads":
      return `${capitalize(name)} leads epoch ${value}.`;

    case "starts":
      return after === undefined
        ? `${capitalize(name)} starts.`
        : `${capitalize(name)} starts again; before that, it ${CAUSE_PHRASES[after][0]}.`;

    case "stops":
      return `${capitalize(name)} is stopped.`;

    case "slow disk": {
      const writes = count === 1 ? "A write" : `${count} writes${within}`;
      return (
        `${writes} to the log of ${name} ${count === 1 ? "was" : "were"} slow; ` +
        `the longest took ${formatDuration(value)}.`
      );
    }

    case "full disk":
      return `The disk of ${name} is full.`;

    case "hanging disk":
      return `The disk of ${name} hangs.`;

    case "stalled sync":
      return (
        `${capitalize(name)} received the heartbeats of its leader, server ${value}, but not ` +
        "its data. The network may be dropping large packets: check the MTU."
      );

    case "appointed":
      return (
        `Votes did not decide the election, so ${name} used the servers' heartbeats to ` +
        `choose server ${value} as its leader.`
      );

    case "history elsewhere":
      return (
        `No leader can be elected: only ${name} reaches a quorum, but other servers ` +
        "have newer transactions."
      );

    case "damaged":
      return (
        `The files of ${name} are corrupt, ` +
        "so it has no vote until a quorum of intact servers has repaired it."
      );

    case "tree differs":
      return (
        `The tree of ${name} differs from that of a quorum, ` +
        "so it has stopped serving and waits for its repair."
      );

    case "set aside":
      return (
        `${capitalize(name)} renamed its corrupt files and is copying ` +
        "the data from its leader."
      );

    case "scrubbed":
      return (
        `${capitalize(name)} found a corrupt file while it was running, ` +
        "and is replacing it from memory."
      );

    case "sessions expired":
      return `${capitalize(name)} expired ${count} sessions${within}.`;

    case "connections refused": {
      const connections = count === 1 ? "a connection" : `${count} connections`;
      return (
        `${capitalize(name)} rejected ${connections}${within}: a client's address had reached ` +
        `the limit of ${value} (maxClientCnxns).`
      );
    }

    case "without leader":
      return (
        `${capitalize(name)} had no leader for ${formatDuration(toMs - fromMs)}; ` +
        "these files do not show why."
      );
  }
}
