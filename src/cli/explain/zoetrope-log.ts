/**
 * Interprets the log of a Zoetrope server for `zoetrope explain`, and reports what it finds to a
 * `LogRecord`. A line has a time, a level, a message, and the message's data as `key=value` pairs
 * (src/host/logging/logger.ts).
 */
import { MASTER_CHANGE_REASON_SUFFIX } from "../../common/incidents/incidents.ts";
import type { LogRecord } from "./log-record.ts";

/** `2026-12-24T12:45:01.728Z INFO  the leader is lost reason="…"` */
export const ZOETROPE_LINE =
  /(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z) (?:DEBUG|INFO|WARN|ERROR) +(.*)$/;

/** The messages that contain the id of the server that wrote them. */
const NAMES_SERVER = /^(?:Zoetrope \S+ starts|serving|leading) server=(\d+)/;

/** Finds the messages about roles in a line of any layout. */
export const ZOETROPE_ROLE_MESSAGE =
  /Zoetrope \S+ starts|(leading|serving)\W+(data\W+)?server\W+\d|leader is lost|stepped down as/;

const STARTS = /^Zoetrope \S+ starts /;

/** Messages with text that a client has chosen, which must not be taken for the server's words. */
export const QUOTES_CLIENT =
  /^audit |^session expired|its client expects the ensemble|^Client authentication failed/;

/** The reasons for suspecting a leader, from the log's words back to those of the statechart. */
const SUSPICION_REASONS: Readonly<Record<string, string>> = {
  "it does not reach a quorum": "no quorum",
  "its disk hangs or is full": "disk",
};

/** The message of a server that stops because its storage has failed. Its group is the code. */
const STORAGE_FAILURE = /^the server stops: (\w+): /;

/** The server that wrote a line, if the line names it. */
export function zoetropeServer(message: string): number | null {
  const [, id] = NAMES_SERVER.exec(message) ?? [];
  return id === undefined ? null : Number(id);
}

/** Reads one message with its data. Messages that say nothing about the ensemble are ignored. */
export function readZoetropeLine(record: LogRecord, atMs: number, message: string): void {
  if (QUOTES_CLIENT.test(message)) return;

  const value = (key: string): string => valueIn(message, key);

  if (STARTS.test(message)) {
    record.starts(atMs, (value("voters").match(/\d+/g) ?? []).map(Number));
  } else if (message.startsWith("the server stops reason=")) {
    record.stops(atMs);
  } else if (message.startsWith("the event loop stalled")) {
    record.stalled(atMs, Number(value("atLeastMs")));
  } else if (message.startsWith("leading server=")) {
    record.serves(atMs, "leading", Number(value("epoch")));
  } else if (message.startsWith("serving server=")) {
    record.serves(atMs, record.isObserver() ? "observing" : "following", Number(value("epoch")));
  } else if (/^the (leader|observer master) is lost /.test(message)) {
    record.roleEnds(atMs, { type: "LEADER_LOST", reason: value("reason") });
  } else if (message.startsWith("changing from the leader to a follower ")) {
    record.roleEnds(atMs, {
      type: "LEADER_LOST",
      reason: `server ${value("follower")} ${MASTER_CHANGE_REASON_SUFFIX}`,
    });
  } else if (message.startsWith("stepped down as leader ")) {
    record.roleEnds(atMs, { type: value("reason") });
  } else if (message.startsWith("the configuration has changed")) {
    record.votersChanged(atMs, votersIn(value("configuration")));
  } else if (message.startsWith("synchronizing a learner ")) {
    record.learnerJoined(atMs, Number(value("sid")));
  } else if (message.startsWith("a learner left ")) {
    const isSilent = value("reason") === "LEARNER_SILENT";
    record.learnerLeft(atMs, Number(value("sid")), { isSilent });
  } else if (message.startsWith("the leader is suspected ")) {
    record.suspects(atMs, SUSPICION_REASONS[value("reason")]);
  } else if (STORAGE_FAILURE.test(message)) {
    record.roleEnds(atMs, { type: "STORAGE_FAILED", code: STORAGE_FAILURE.exec(message)![1]! });
  } else {
    readNote(record, atMs, message);
  }
}

/** Reads a message that changes no role, but may explain a change or be its consequence. */
function readNote(record: LogRecord, atMs: number, message: string): void {
  const value = (key: string): string => valueIn(message, key);

  if (message.includes("code=SLOW_FSYNC")) {
    record.addNote("slow disk", atMs, { value: Number(value("tookMs")) });
  } else if (message.includes("code=DISK_FULL")) {
    record.addNote("full disk", atMs);
  } else if (message.includes("code=DISK_STALLED")) {
    record.addNote("hanging disk", atMs);
  } else if (message.includes("code=SYNC_STALLED")) {
    record.addNote("stalled sync", atMs, { value: Number(value("leader")) });
  } else if (message.includes("code=HISTORY_ELSEWHERE")) {
    record.addNote("history elsewhere", atMs);
  } else if (message.includes("code=DAMAGED")) {
    record.addNote(value("cause") === "TREE_DIFFERS" ? "tree differs" : "damaged", atMs);
  } else if (message.includes("code=SET_ASIDE")) {
    record.addNote("set aside", atMs);
  } else if (message.includes("code=SCRUB_FOUND_DAMAGE")) {
    record.addNote("scrubbed", atMs);
  } else if (message.startsWith("heartbeats have decided ")) {
    record.addNote("appointed", atMs, { value: Number(value("leader")) });
  } else if (message.startsWith("sessions expired ")) {
    record.addNote("sessions expired", atMs, { count: Number(value("count")) });
  } else if (message.includes("(maxClientCnxns)")) {
    const [, limit] = /more than (\d+) from/.exec(message) ?? [];
    // The logger replaces frequent repetitions of a message by their number, `suppressed`.
    record.addNote("connections refused", atMs, {
      count: Number(value("suppressed") || 1),
      value: Number(limit),
    });
  }
}

/** The value of `key=value` or `key="value"`; "" if the message does not contain the key. */
function valueIn(message: string, key: string): string {
  const [, quoted, plain] =
    new RegExp(` ${key}=(?:("(?:[^"\\\\]|\\\\.)*")|(\\S*))`).exec(message) ?? [];
  if (quoted === undefined) return plain ?? "";

  // A quoted value is a JSON string.
  try {
    return JSON.parse(quoted) as string;
  } catch {
    return quoted;
  }
}

/** The ids of the voters in a configuration, whose lines are like `server.1=host:2888:3888:…`. */
function votersIn(configuration: string): number[] {
  const servers = [...configuration.matchAll(/^server\.(\d+)=(.*)$/gm)];
  return servers
    .filter(([, , address = ""]) => !address.includes(":observer"))
    .map(([, id]) => Number(id));
}
