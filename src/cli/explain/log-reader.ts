/**
 * Reads servers' ordinary logs, of Zoetrope and of Apache ZooKeeper, for `zoetrope explain`. The
 * result is a list of *incarnations* (runs of a server's process, with the steps of its
 * statecharts), like the one that a trace gives.
 *
 * A file may contain the logs of several servers, as the output of `zoetrope start` does. Each line
 * may have text before it, such as a container's name; that text is called the line's *source*.
 * This file decides which server a line belongs to, and apache-log.ts and zoetrope-log.ts interpret
 * the line.
 */

import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import type { Incarnation } from "../../common/incidents/incarnations.ts";
import { type Incident, isChangeOfMaster } from "../../common/incidents/incidents.ts";
import type { Note } from "../../common/incidents/notes.ts";
import { textOfJsonLine } from "../../host/logging/logger.ts";
import { APACHE_LINE, APACHE_RELEVANT_MESSAGE, ApacheLog, silenceReason } from "./apache-log.ts";
import { type LogIncarnation, LogRecord, UNKNOWN_STATE } from "./log-record.ts";
import { readZoetropeLine, ZOETROPE_LINE, zoetropeServer } from "./zoetrope-log.ts";

/** The first line of a stack trace. */
const EXCEPTION = /Exception|Error|Throwable/;

/** What `grep -n` and `cat -n` put before a line, perhaps after the name of its file. */
const LINE_NUMBER = /^\d+([:\t-]|$)|(?<=[:-])\d+[:-](?=\s|\[|$)/;

/** What may change from line to line in the text before a server's lines. */
const CHANGING = new RegExp(
  [
    // A date, a time of day, a time in seconds, and a process id.
    String.raw`\d{4}[-/]\d\d[-/]\d\d|(\b[A-Z][a-z]{2} +)+\d\d?\b`,
    String.raw`\d\d:\d\d:\d\d([.,]\d+)?([+-]\d\d:?\d\d)?`,
    String.raw` *\d+\.\d{6,}|\d{10,}`,
    String.raw`(?<=\w)\[\d+\]`,
  ].join("|"),
  "g",
);

/** The source with which `zoetrope start` marks the lines of each server: "[2]". */
const START_COMMAND_PREFIX = /^\[(\d+)\]/;

/** Maximum number of sources that are told apart in one file. */
const MAX_SOURCES = 100;

/** Reads the lines of one file. */
export class LogReader {
  /**
   * What is known about each server, by id. A server whose id is not known yet has a negative key.
   */
  readonly records = new Map<number, LogRecord>();
  /** The parsers of Apache ZooKeeper's logs, by the same keys. */
  readonly apache = new Map<number, ApacheLog>();

  /** Whether a line of a known format was found. */
  isLog = false;

  /** The server of each source, because most lines do not contain a server id. */
  readonly #sources = new Map<string, number>();
  /**
   * The Apache log that had the previous line. If a stack trace follows, it belongs to that log.
   */
  #previousLog: ApacheLog | null = null;

  /** Whether a role has changed, and it is not known which member wrote that. */
  get hasUnknownMember(): boolean {
    const isAmbiguous = (key: number) =>
      key < 0 && (this.apache.has(key) || this.#sources.size > 1);
    return [...this.records].some(
      ([key, { incarnations }]) =>
        isAmbiguous(key) &&
        incarnations.some(({ steps }) => steps.some(({ chart }) => chart === "peer")),
    );
  }

  readLine(line: string): void {
    const text = asText(line.startsWith('{"log":') ? unwrapDockerLine(line) : line);

    // Logs are long, so irrelevant lines are skipped cheaply. Zoetrope's times end with "Z".
    const mayMatter = APACHE_RELEVANT_MESSAGE.test(text) || text.includes("Z ");
    if (this.isLog && this.#previousLog === null && !mayMatter) return;

    // A message may quote a client's text that looks like a line of the other format, so the match
    // that begins first counts.
    const apache = APACHE_LINE.exec(text);
    const zoetrope = ZOETROPE_LINE.exec(text);
    if (apache !== null && (zoetrope === null || apache.index < zoetrope.index)) {
      this.#readApacheLine(apache);
    } else if (zoetrope !== null) {
      this.#readZoetropeLine(zoetrope);
    } else if (EXCEPTION.test(text)) {
      // Of the lines that continue a message, only the one that names the exception matters.
      this.#previousLog?.readExceptionLine(text);
      this.#previousLog = null;
    }
  }

  #readApacheLine(line: RegExpExecArray): void {
    this.isLog = true;
    this.#previousLog = null;
    const { time = "", myid = "", thread = "", message = "" } = line.groups!;

    // Depending on the log's format, the id is in a field, in the thread's name or in a message.
    const id =
      myid ||
      (/\[myid=(\d+)\]/.exec(thread) ?? /^Starting quorum peer, myid=(\d+)/.exec(message))?.[1];
    const server = this.#serverOf(sourceOf(line), id ? Number(id) : null);
    if (!APACHE_RELEVANT_MESSAGE.test(message)) return;

    let log = this.apache.get(server);
    if (log === undefined) {
      log = new ApacheLog(this.#recordOf(server, "ended"));
      this.apache.set(server, log);
    }

    // Apache's times have no zone, and are read as UTC.
    const atMs = Date.parse(`${time.replace(" ", "T").replace(",", ".")}Z`);
    log.readMessage(atMs, thread, message);
    this.#previousLog = log;
  }

  #readZoetropeLine(line: RegExpExecArray): void {
    this.isLog = true;
    this.#previousLog = null;
    const [, time = "", message = ""] = line;

    const source = sourceOf(line);
    const id = START_COMMAND_PREFIX.exec(source)?.[1] ?? zoetropeServer(message);
    const server = this.#serverOf(source, id === null ? null : Number(id));
    readZoetropeLine(this.#recordOf(server, "killed"), Date.parse(time), message);
  }

  /** The key of the server that wrote a line. `id` is the server id in the line, if it has one. */
  #serverOf(source: string, id: number | null): number {
    const known = this.#sources.get(source);
    if (known !== undefined && (id === null || id === known)) return known;

    if (this.#sources.size >= MAX_SOURCES) {
      throw new Error(
        `its lines begin with more than ${MAX_SOURCES} different prefixes. Remove what changes ` +
          "from line to line before the server's own text",
      );
    }
    const server = id ?? -1 - this.#sources.size;
    this.#sources.set(source, server);

    // If a log begins after a rotation, the server id appears only later. What was read until then
    // belongs to that server.
    if (known !== undefined && known < 0 && !this.records.has(server)) this.#rekey(known, server);
    return server;
  }

  #rekey(provisionalKey: number, server: number): void {
    const record = this.records.get(provisionalKey);
    const apache = this.apache.get(provisionalKey);
    this.records.delete(provisionalKey);
    this.apache.delete(provisionalKey);

    if (record !== undefined) {
      record.server = server;
      this.records.set(server, record);
    }
    if (apache !== undefined) this.apache.set(server, apache);
  }

  #recordOf(server: number, endWithoutShutdown: "killed" | "ended"): LogRecord {
    const known = this.records.get(server);
    if (known !== undefined) return known;

    const record = new LogRecord(Math.max(server, 0), endWithoutShutdown);
    this.records.set(server, record);
    return record;
  }
}

/** The text before a line, such as a container's name, without times and line numbers. */
function sourceOf({ input, index }: RegExpExecArray): string {
  return input.slice(0, index).replace(CHANGING, "").trim().replace(LINE_NUMBER, "").trim();
}

/** Docker stores each line as JSON: `{"log":"…\n","stream":"stdout","time":"…"}`. */
function unwrapDockerLine(line: string): string {
  try {
    return (JSON.parse(line) as { log: string }).log.trimEnd();
  } catch {
    return "";
  }
}

/** Converts a line in Zoetrope's JSON format to its text format, and keeps the source before it. */
function asText(line: string): string {
  const start = line.indexOf('{"time":');
  if (start < 0) return line;

  // In a line of text, a client's words may look like JSON.
  const source = line.slice(0, start);
  if (ZOETROPE_LINE.test(source) || APACHE_LINE.test(source)) return line;

  // An audit event is no message, and is skipped.
  return source + (textOfJsonLine(line.slice(start)) ?? "");
}

/**
 * Combines the contents of several files. A server's log may be divided into files, in any order.
 */
export function joinLogs(readers: readonly LogReader[]): {
  incarnations: readonly Incarnation[];
  notes: readonly Note[];
} {
  const records = readers.flatMap((reader) => [...reader.records.values()]);
  const incarnations = joinIncarnations(records);

  // Apache's logs do not contain the list of voters, but each names some of them.
  const namedVoters = new Set(incarnations.flatMap((incarnation) => incarnation.voters));
  const voters = [...namedVoters].sort((a, b) => a - b);
  for (const incarnation of incarnations) incarnation.voters = voters;

  // What one of Apache's logs lacks may be in the log of another server.
  const apacheLogs = readers.flatMap((reader) => [...reader.apache.values()]);
  for (const log of apacheLogs) confirmEnds(incarnations, log.refusals);
  fillInSilence(incarnations, Math.max(0, ...apacheLogs.map(({ silenceMs }) => silenceMs)));

  const notes = records.flatMap((record) => record.notes);
  const distinct = new Map(
    notes.map((note) => [`${note.server} ${note.kind} ${note.fromMs}`, note]),
  );
  return { incarnations, notes: [...distinct.values()] };
}

/** Orders the incarnations by time, and joins the parts of those that span several files. */
function joinIncarnations(records: readonly LogRecord[]): LogIncarnation[] {
  const parts = records
    .flatMap((record) => record.incarnations)
    .sort((a, b) => a.beganMs - b.beganMs);

  const incarnations: LogIncarnation[] = [];
  for (const part of parts) {
    const previous = incarnations.findLast(({ server }) => server === part.server);
    if (previous !== undefined && (!part.hasStart || part.beganMs === previous.beganMs)) {
      appendPart(previous, part);
      continue;
    }

    // A new start shows that the previous process has ended, and not only its log file.
    if (previous?.causeIfRecordEnds === "log ends") {
      previous.causeIfRecordEnds = endWithoutShutdownOf(records, part.server);
    }
    incarnations.push(part);
  }
  return incarnations;
}

/** Continues an incarnation with what a later log file says about the same process. */
function appendPart(incarnation: LogIncarnation, part: LogIncarnation): void {
  // The later file does not say in which state it begins, but the earlier one does.
  const state = incarnation.steps.findLast(({ chart }) => chart === "peer")?.to ?? UNKNOWN_STATE;

  // Files may overlap.
  const known = new Set(incarnation.steps.map(identityOf));
  for (const step of part.steps.filter((it) => !known.has(identityOf(it)))) {
    incarnation.steps.push(
      step.from === UNKNOWN_STATE ? { ...step, from: state, to: step.to || state } : step,
    );
  }

  incarnation.voters.push(...part.voters);
  incarnation.stopped ||= part.stopped;
  incarnation.causeIfRecordEnds = part.causeIfRecordEnds;
}

function identityOf({ atMs, chart, event }: RecordedStep): string {
  return `${atMs} ${chart} ${event.type}`;
}

function endWithoutShutdownOf(records: readonly LogRecord[], server: number): "killed" | "ended" {
  return records.find((record) => record.server === server)?.endWithoutShutdown ?? "ended";
}

/**
 * Completes the steps in which a follower gave up a silent leader after an unknown time. A log
 * names that time limit only at a start, but it is the same for the whole ensemble.
 */
function fillInSilence(incarnations: readonly LogIncarnation[], ms: number): void {
  for (const { steps } of incarnations) {
    for (const [at, step] of steps.entries()) {
      if (step.event["reason"] === silenceReason(0)) {
        steps[at] = { ...step, event: { ...step.event, reason: silenceReason(ms) } };
      }
    }
  }
}

/**
 * If a server's log ends, its process may still have been running. It has certainly ended if
 * another server later found that nothing listened on its election port. `refusals` has those
 * times, by server id.
 */
function confirmEnds(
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

/** Servers notice the same incident within this time of each other. */
const SAME_INCIDENT_MS = 3000;

/**
 * Finds periods in which a server had no leader and which no incident explains, because the
 * leader's trace or log is missing.
 */
export function unexplainedOutagesOf(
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

      // The server has a leader again, which ends the period.
      const fromMs = lostMs;
      const toMs = atMs;
      lostMs = null;
      if (incidents.some((incident) => overlaps(incident, fromMs, toMs))) continue;

      notes.push({ kind: "without leader", server, fromMs, toMs, count: 1, value: 0 });
    }
  }
  return notes;
}

function overlaps(incident: Incident, fromMs: number, toMs: number): boolean {
  const incidentToMs = incident.toMs ?? Number.POSITIVE_INFINITY;
  return incident.fromMs - SAME_INCIDENT_MS <= toMs && incidentToMs + SAME_INCIDENT_MS >= fromMs;
}
