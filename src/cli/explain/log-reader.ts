/**
 * Reads servers' ordinary logs, of Zoetrope and of Apache ZooKeeper. A file may contain the logs of
 * several servers, as the output of `zoetrope start` does, and text before each line, such as a
 * container's name.
 */

import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { Incarnation } from "../../common/incidents/incarnations.ts";
import { type Incident, isChangeOfMaster } from "../../common/incidents/incidents.ts";
import type { Note } from "../../common/incidents/notes.ts";
import { APACHE_LINE, APACHE_TELLING, ApacheLog, silence } from "./apache-log.ts";
import { type LogIncarnation, LogRecord, UNKNOWN_STATE } from "./log-record.ts";
import { readZoetropeLine, ZOETROPE_LINE, zoetropeServer } from "./zoetrope-log.ts";

const TIME = /\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.,]\d{3}/;
/** Times of a container's or the system's log, which may stand before a line. */
const OTHER_TIMES = /\d{4}-\d\d-\d\dT\S+|[A-Z][a-z]{2} +\d+ \d\d:\d\d:\d\d/g;
/** The prefix of `zoetrope start`. */
const STARTED = /^\[(\d+)\] /;
/** Maximum number of sources that are told apart in one file. */
const MAX_SOURCES = 100;

/** Reads the lines of one file. */
export class LogReader {
  /** Records by server id. A server whose id is not known yet has a negative number. */
  readonly records = new Map<number, LogRecord>();
  readonly apache = new Map<number, ApacheLog>();
  /** Whether a line of a known format was found. */
  isLog = false;
  /** Servers by the text before their lines, because most lines do not contain a server id. */
  readonly #sources = new Map<string, number>();
  /** The log to which the lines of a following stack trace belong. */
  #continued: ApacheLog | null = null;

  line(line: string): void {
    const text = line.startsWith('{"log":') ? unpacked(line) : line;
    if (!TIME.test(text)) {
      this.#continued?.continued(text);
      this.#continued = null;
      return;
    }
    this.#continued = null;
    if (this.isLog && !APACHE_TELLING.test(text) && !text.includes("Z ")) return;
    const apache = APACHE_LINE.exec(text);
    const zoetrope = ZOETROPE_LINE.exec(text);
    // A message may quote a client's text that looks like a line of the other format.
    if (apache !== null && (zoetrope === null || apache.index < zoetrope.index)) {
      this.#apache(apache);
    } else if (zoetrope !== null) {
      this.#zoetrope(zoetrope);
    }
  }

  #apache(line: RegExpExecArray): void {
    this.isLog = true;
    const [, time = "", myid = "", thread = "", message = ""] = line;
    const id =
      myid ||
      (/\[myid=(\d+)\]/.exec(thread) ?? /^Starting quorum peer, myid=(\d+)/.exec(message))?.[1];
    const server = this.#serverOf(sourceOf(line), id ? Number(id) : null);
    if (!APACHE_TELLING.test(message)) return;
    let log = this.apache.get(server);
    if (log === undefined) {
      log = new ApacheLog(this.#record(server, "ended"));
      this.apache.set(server, log);
    }
    log.line(Date.parse(`${time.replace(" ", "T").replace(",", ".")}Z`), thread, message);
    this.#continued = log;
  }

  #zoetrope(line: RegExpExecArray): void {
    this.isLog = true;
    const [, time = "", message = ""] = line;
    const source = sourceOf(line);
    const id = STARTED.exec(source)?.[1] ?? zoetropeServer(message);
    const server = this.#serverOf(source, id === null ? null : Number(id));
    readZoetropeLine(this.#record(server, "killed"), Date.parse(time), message);
  }

  /** @param id server id in the line, or null */
  #serverOf(source: string, id: number | null): number {
    const known = this.#sources.get(source);
    if (known !== undefined && (id === null || id === known)) return known;
    if (this.#sources.size >= MAX_SOURCES) this.#sources.clear();
    const server = id ?? -1 - this.#sources.size;
    this.#sources.set(source, server);
    // If a log begins after a rotation, the server id appears only later.
    if (known !== undefined && known < 0 && !this.records.has(server)) this.#name(known, server);
    return server;
  }

  #name(nameless: number, server: number): void {
    const record = this.records.get(nameless);
    const apache = this.apache.get(nameless);
    this.records.delete(nameless);
    this.apache.delete(nameless);
    if (record !== undefined) {
      record.server = server;
      this.records.set(server, record);
    }
    if (apache !== undefined) this.apache.set(server, apache);
  }

  #record(server: number, unannounced: "killed" | "ended"): LogRecord {
    const known = this.records.get(server);
    if (known !== undefined) return known;
    const record = new LogRecord(Math.max(server, 0), unannounced);
    this.records.set(server, record);
    return record;
  }
}

/** The text before a line, such as a container's name, without times. */
function sourceOf({ input, index }: RegExpExecArray): string {
  return index === 0 ? "" : input.slice(0, index).replace(OTHER_TIMES, "");
}

/** Docker stores each line as JSON: `{"log":"…\n","stream":"stdout","time":"…"}`. */
function unpacked(line: string): string {
  try {
    return (JSON.parse(line) as { log: string }).log.trimEnd();
  } catch {
    return "";
  }
}

/** Joins what several files tell: a server's log may be divided into files, in any order. */
export function joinLogs(readers: readonly LogReader[]): {
  incarnations: readonly Incarnation[];
  notes: readonly Note[];
} {
  const records = readers.flatMap((reader) => [...reader.records.values()]);
  const incarnations: LogIncarnation[] = [];
  for (const incarnation of records
    .flatMap((record) => record.incarnations)
    .sort((a, b) => a.beganMs - b.beganMs)) {
    const previous = incarnations.findLast(({ server }) => server === incarnation.server);
    if (previous === undefined || incarnation.hasStart) {
      if (previous?.causeIfRecordEnds === "log ends") {
        previous.causeIfRecordEnds = unannouncedEnd(records, incarnation.server);
      }
      incarnations.push(incarnation);
      continue;
    }
    const state = previous.steps.findLast(({ chart }) => chart === "peer")?.to ?? UNKNOWN_STATE;
    for (const step of incarnation.steps) {
      previous.steps.push(
        step.from === UNKNOWN_STATE ? { ...step, from: state, to: step.to || state } : step,
      );
    }
    previous.voters.push(...incarnation.voters);
    previous.stopped ||= incarnation.stopped;
    previous.causeIfRecordEnds = incarnation.causeIfRecordEnds;
  }
  // Apache's logs do not contain the list of voters, but each names some of them.
  const voters = [...new Set(incarnations.flatMap((incarnation) => incarnation.voters))].sort(
    (a, b) => a - b,
  );
  for (const incarnation of incarnations) incarnation.voters = voters;
  const apache = readers.flatMap((reader) => [...reader.apache.values()]);
  for (const log of apache) proveEnds(incarnations, log.refusals);
  measureSilence(incarnations, Math.max(0, ...apache.map(({ silenceMs }) => silenceMs)));
  return { incarnations, notes: records.flatMap(({ notes }) => notes) };
}

function unannouncedEnd(records: readonly LogRecord[], server: number): "killed" | "ended" {
  return records.find((record) => record.server === server)?.unannounced ?? "ended";
}

/** A log names the time limits only at a start, but they are the same for the whole ensemble. */
function measureSilence(incarnations: readonly LogIncarnation[], ms: number): void {
  for (const { steps } of incarnations) {
    for (const [at, step] of steps.entries()) {
      if (step.event["reason"] === silence(0)) {
        steps[at] = { ...step, event: { ...step.event, reason: silence(ms) } };
      }
    }
  }
}

/** A server whose log ends has ended too if nothing listens on its election port afterwards. */
function proveEnds(
  incarnations: readonly LogIncarnation[],
  refusals: ReadonlyMap<number, readonly number[]>,
): void {
  for (const [sid, times] of refusals) {
    const last = incarnations.findLast(({ server }) => server === sid);
    const lastMs = last?.steps.at(-1)?.atMs ?? last?.beganMs ?? 0;
    if (last?.causeIfRecordEnds === "log ends" && times.some((atMs) => atMs > lastMs)) {
      last.causeIfRecordEnds = "ended";
    }
  }
}

/** Servers notice the same incident within this time, in ms. */
const TOGETHER_MS = 3000;

/**
 * Finds periods in which a server had no leader and which no incident explains, because the
 * leader's trace or log is missing.
 */
export function leaderlessOf(
  incarnations: readonly Incarnation[],
  incidents: readonly Incident[],
): Note[] {
  const notes: Note[] = [];
  for (const { server, steps } of incarnations) {
    let lostMs: number | null = null;
    for (const step of steps) {
      const { chart, from, to, event, atMs } = step;
      if (chart !== "peer" || isChangeOfMaster(step)) continue;
      if (!peerStates.matches(from, "leading.broadcast") && event.type === "LEADER_LOST") {
        lostMs ??= atMs;
      }
      if (!peerStates.hasTag(to, "established") || lostMs === null) continue;
      const fromMs = lostMs;
      const toMs = atMs;
      lostMs = null;
      const isTold = incidents.some(
        (incident) =>
          incident.fromMs - TOGETHER_MS <= toMs &&
          (incident.toMs ?? Number.POSITIVE_INFINITY) + TOGETHER_MS >= fromMs,
      );
      if (!isTold) notes.push({ kind: "without leader", server, fromMs, toMs, count: 1, value: 0 });
    }
  }
  return notes;
}
