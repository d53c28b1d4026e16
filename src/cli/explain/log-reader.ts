/**
 * Reads servers' ordinary logs, of Zoetrope and of Apache ZooKeeper, for `zoetrope explain`. The
 * result is a list of *incarnations* (runs of a server's process, with the steps of its
 * statecharts), like the one that a trace gives.
 *
 * A file may contain the logs of several servers, as the output of `zoetrope start` does. Each line
 * may have text before it, such as a container's name; that text is called the line's *source*.
 * This file decides which server a line belongs to, and apache-log.ts and zoetrope-log.ts interpret
 * the line.
 *
 * There is one layout: a server's own lines, oldest first, with one source for each server. A file
 * is refused if a message that matters stands in any other form, because a report from the rest
 * could blame the wrong server.
 */

import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import type { Incarnation } from "../../common/incidents/incarnations.ts";
import { type Incident, isChangeOfMaster } from "../../common/incidents/incidents.ts";
import type { Note } from "../../common/incidents/notes.ts";
import { shorten } from "../../common/untrusted-text.ts";
import { textOfJsonLine } from "../../host/logging/logger.ts";
import {
  APACHE_LINE,
  APACHE_RELEVANT_MESSAGE,
  APACHE_STANDALONE_START,
  ApacheLog,
  silenceReason,
} from "./apache-log.ts";
import { type LogIncarnation, LogRecord, UNKNOWN_STATE } from "./log-record.ts";
import {
  QUOTES_CLIENT,
  readZoetropeLine,
  ZOETROPE_LINE,
  ZOETROPE_ROLE_MESSAGE,
  zoetropeServer,
} from "./zoetrope-log.ts";

/** The class with which a stack trace begins. */
const EXCEPTION = /\b(?:java|javax|org|io|sun)\.[\w.$]{0,200}(?:Exception|Error)\b/;

/** A thread's times may go back by this much, as when a time service corrects the clock. */
const MAX_CLOCK_STEP_MS = 1000;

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
  #isLog = false;

  /** The server of each source, because most lines do not contain a server id. */
  readonly #sources = new Map<string, number>();

  /** The Apache logs whose latest message may be followed by a stack trace, by source. */
  readonly #awaitingTrace = new Map<string, ApacheLog>();

  /** The latest time of each thread of each source. */
  readonly #latestMs = new Map<string, number>();

  /** @throws Error that says why the line is not understood */
  readLine(line: string): void {
    const text = asText(line.startsWith('{"log":') ? unwrapDockerLine(line) : line);

    // Logs are long, so irrelevant lines are skipped cheaply. Zoetrope's times end with "Z".
    const matters = APACHE_RELEVANT_MESSAGE.test(text) || ZOETROPE_ROLE_MESSAGE.test(text);
    const mayMatter = matters || text.includes("Z ") || text.includes(APACHE_STANDALONE_START);
    if (this.#isLog && this.#awaitingTrace.size === 0 && !mayMatter) return;

    // A message may quote a client's text that looks like a line of the other format, so the match
    // that begins first counts.
    const apache = APACHE_LINE.exec(text);
    const zoetrope = ZOETROPE_LINE.exec(text);
    const isApache = apache !== null && (zoetrope === null || apache.index < zoetrope.index);
    const entry = isApache ? apache : zoetrope;

    if (entry === null) {
      if (matters) throw unknownLayout(text);
      this.#readContinuation(text);
      return;
    }

    // After a quotation mark, the line is a field of something else, whose end is not known.
    if (text.lastIndexOf('"', entry.index) >= 0) throw unknownLayout(text);

    this.#isLog = true;
    if (isApache) this.#readApacheLine(entry);
    else this.#readZoetropeLine(entry);
  }

  /** @throws Error that says why the file as a whole is not understood */
  finish(): void {
    if (!this.#isLog) {
      throw new Error("it is neither a trace nor a log of Zoetrope or Apache ZooKeeper");
    }

    if (this.apache.values().some((log) => log.lacksStates)) {
      throw new Error(
        'it shows an election but no line "Peer state changed". It is a log of Apache ZooKeeper ' +
          "3.5 or older, or it lacks the level INFO",
      );
    }

    for (const [key, { incarnations }] of this.records) {
      const isAmbiguous = key < 0 && (this.apache.has(key) || this.#sources.size > 1);
      const hasRole = incarnations.some(({ steps }) => steps.some(({ chart }) => chart === "peer"));
      if (!isAmbiguous || !hasRole) continue;

      throw new Error(
        "it does not say which member of the ensemble has written it. Give its log since its " +
          "start as one file, without prefixes that change from line to line",
      );
    }
  }

  /** Of the lines that continue a message, only the one that names the exception matters. */
  #readContinuation(text: string): void {
    const exception = EXCEPTION.exec(text);
    if (exception === null) return;

    const source = sourceOf(exception);
    this.#awaitingTrace.get(source)?.readExceptionLine(text);
    this.#awaitingTrace.delete(source);
  }

  #readApacheLine(line: RegExpExecArray): void {
    const { time = "", myid = "", thread = "", message = "" } = line.groups!;
    const source = sourceOf(line);
    this.#awaitingTrace.delete(source);

    // Depending on the log's format, the id is in a field, in the thread's name or in a message.
    const id =
      myid ||
      (/\[myid=(\d+)\]/.exec(thread) ?? /^Starting quorum peer, myid=(\d+)/.exec(message))?.[1];
    const server = this.#serverOf(source, id ? Number(id) : null);
    if (!APACHE_RELEVANT_MESSAGE.test(message) && message !== APACHE_STANDALONE_START) return;

    const log = this.apache.getOrInsertComputed(
      server,
      () => new ApacheLog(this.#recordOf(server, "ended")),
    );

    // Apache's times have no zone, and are read as UTC.
    const atMs = Date.parse(`${time.replace(" ", "T").replace(",", ".")}Z`);
    this.#checkOrder(`${source} ${thread}`, atMs);
    log.readMessage(atMs, thread, message);
    this.#awaitingTrace.set(source, log);
  }

  #readZoetropeLine(line: RegExpExecArray): void {
    const [, time = "", message = ""] = line;

    // Apache can be configured to begin its lines as Zoetrope does.
    const isApache = message.includes("Peer state changed: ") && !QUOTES_CLIENT.test(message);
    if (isApache) throw unknownLayout(line.input);

    const source = sourceOf(line);
    const id = START_COMMAND_PREFIX.exec(source)?.[1] ?? zoetropeServer(message);
    const server = this.#serverOf(source, id === null ? null : Number(id));

    const atMs = Date.parse(time);
    this.#checkOrder(source, atMs);
    readZoetropeLine(this.#recordOf(server, "killed"), atMs, message);
  }

  /** Only the lines of one thread are ordered: a pause can come between a time and its line. */
  #checkOrder(thread: string, atMs: number): void {
    const latestMs = Math.max(atMs, this.#latestMs.get(thread) ?? atMs);
    this.#latestMs.set(thread, latestMs);
    if (latestMs - atMs <= MAX_CLOCK_STEP_MS) return;

    throw new Error(
      "its time goes back, as in a log in reverse order. Give the oldest line first. If the " +
        "server's clock was set back, give only the lines before or after that",
    );
  }

  /** The key of the server that wrote a line. `id` is the server id in the line, if it has one. */
  #serverOf(source: string, id: number | null): number {
    const known = this.#sources.get(source);
    if (known !== undefined && (id === null || id === known)) return known;

    // A standalone server has the id 0, and may become a member.
    if (known !== undefined && known > 0 && id !== 0) {
      throw new Error(
        `it mixes the logs of servers ${known} and ${id} without a prefix that tells them apart. ` +
          "Give one file for each server",
      );
    }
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
    return this.records.getOrInsertComputed(
      server,
      () => new LogRecord(Math.max(server, 0), endWithoutShutdown),
    );
  }
}

/** The text before a line, such as a container's name, without times and line numbers. */
function sourceOf({ input, index }: RegExpExecArray): string {
  const prefix = input.slice(0, index).replace(CHANGING, "").trim();
  return prefix.replace(LINE_NUMBER, "").trim().replace(/[:-]$/, "");
}

/** The refusal of a line, which names its layout as far as one line shows it. */
function unknownLayout(line: string): Error {
  let layout = "an unknown layout";
  if (/(^|[,;\t])"|^([^,]*,){3}/.test(line)) layout = "CSV";
  if (/"\s*:\s*["\d{[]/.test(line)) layout = "JSON";

  const quote = shorten(line, 100);
  return new Error(`it is in ${layout}. Give the lines as the server wrote them, not: ${quote}`);
}

/** Docker stores each line as JSON: `{"log":"…\n","stream":"stdout","time":"…"}`. */
function unwrapDockerLine(line: string): string {
  try {
    return (JSON.parse(line) as { log: string }).log.trimEnd();
  } catch {
    return line;
  }
}

/** Converts a line in Zoetrope's JSON format to its text format, and keeps the source before it. */
function asText(line: string): string {
  const start = line.indexOf('{"time":');
  if (start < 0) return line;

  // In a line of text, a client's words may look like JSON.
  const source = line.slice(0, start);
  if (ZOETROPE_LINE.test(source) || APACHE_LINE.test(source)) return line;

  // An audit event is no message. Other programs' JSON has no `data`, and stays as it is.
  if (line.includes('"operation":"') && !line.includes('"message":')) return "";
  const text = line.includes('"data":{') ? textOfJsonLine(line.slice(start)) : null;
  return text === null ? line : source + text;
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
  for (const incarnation of incarnations) {
    incarnation.refusedAtMs = apacheLogs.flatMap(
      (log) => log.refusals.get(incarnation.server) ?? [],
    );
  }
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
  incarnation.stalls?.push(...(part.stalls ?? []));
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
