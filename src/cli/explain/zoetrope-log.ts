/** Reads the log of a Zoetrope server (src/host/logging/logger.ts). */
import { MASTER_CHANGE_REASON_SUFFIX } from "../../common/incidents/incidents.ts";
import type { LogRecord } from "./log-record.ts";

/** `2026-12-24T12:45:01.728Z INFO  the leader is lost reason="…"` */
export const ZOETROPE_LINE =
  /(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z) (?:DEBUG|INFO|WARN|ERROR) +(.*)$/;
const SERVER = /^(?:Zoetrope \S+ starts|serving|leading) server=(\d+)/;
const STARTS = /^Zoetrope \S+ starts /;
/** Messages with text that a client has chosen, which must not be taken for the server's words. */
const QUOTES_CLIENT = /^audit |^A client's login is refused|its client expects the ensemble/;
const FAILINGS: Readonly<Record<string, string>> = {
  "it does not reach a quorum": "no quorum",
  "its disk hangs or is full": "disk",
};
const LOST_FOR_GOOD = /^the server stops: (\w+): /;

/** The server that wrote a line, if the line names it. */
export function zoetropeServer(message: string): number | null {
  const [, id] = SERVER.exec(message) ?? [];
  return id === undefined ? null : Number(id);
}

export function readZoetropeLine(record: LogRecord, atMs: number, message: string): void {
  if (QUOTES_CLIENT.test(message)) return;
  const value = (key: string): string => valueIn(message, key);
  if (STARTS.test(message)) {
    record.starts(atMs, (value("voters").match(/\d+/g) ?? []).map(Number));
  } else if (message.startsWith("the server stops reason=")) {
    record.stops(atMs);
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
  } else if (message.startsWith("leading no longer ")) {
    record.roleEnds(atMs, { type: value("reason") });
  } else if (message.startsWith("the configuration has changed")) {
    record.votersChanged(atMs, votersIn(value("configuration")));
  } else if (message.startsWith("synchronizing a learner ")) {
    record.learnerJoined(atMs, Number(value("sid")));
  } else if (message.startsWith("a learner left ")) {
    record.learnerLeft(atMs, Number(value("sid")), value("reason") === "LEARNER_SILENT");
  } else if (message.includes("code=SLOW_FSYNC")) {
    record.note("slow disk", atMs, { value: Number(value("tookMs")) });
  } else if (message.includes("code=DISK_FULL")) {
    record.note("full disk", atMs);
  } else if (message.includes("code=DISK_STALLED")) {
    record.note("hanging disk", atMs);
  } else if (message.includes("code=HISTORY_ELSEWHERE")) {
    record.note("history elsewhere", atMs);
  } else if (message.includes("code=DAMAGED")) {
    record.note(value("cause") === "TREE_DIFFERS" ? "tree differs" : "damaged", atMs);
  } else if (message.includes("code=SET_ASIDE")) {
    record.note("set aside", atMs);
  } else if (message.includes("code=SCRUB_FOUND_DAMAGE")) {
    record.note("scrubbed", atMs);
  } else if (message.startsWith("heartbeats have decided ")) {
    record.note("appointed", atMs, { value: Number(value("leader")) });
  } else if (message.startsWith("the leader is suspected ")) {
    record.suspects(atMs, FAILINGS[value("reason")]);
  } else if (message.startsWith("sessions expired ")) {
    record.note("sessions expired", atMs, { count: Number(value("count")) });
  } else if (message.includes("(maxClientCnxns)")) {
    const [, limit] = /more than (\d+) from/.exec(message) ?? [];
    // A message that is repeated too often is only counted.
    record.note("connections refused", atMs, {
      count: Number(value("suppressed") || 1),
      value: Number(limit),
    });
  } else {
    const [, code] = LOST_FOR_GOOD.exec(message) ?? [];
    if (code !== undefined) record.roleEnds(atMs, { type: "STORAGE_FAILED", code });
  }
}

/** The value of `key=value` or `key="value"`; "" if the message does not contain the key. */
function valueIn(message: string, key: string): string {
  const [, quoted, plain] =
    new RegExp(` ${key}=(?:("(?:[^"\\\\]|\\\\.)*")|(\\S*))`).exec(message) ?? [];
  if (quoted === undefined) return plain ?? "";
  try {
    return JSON.parse(quoted) as string;
  } catch {
    return quoted;
  }
}

/** Ids in lines like `server.1=host:2888:3888:participant;2181`. */
function votersIn(configuration: string): number[] {
  const servers = [...configuration.matchAll(/^server\.(\d+)=(.*)$/gm)];
  return servers
    .filter(([, , address = ""]) => !address.includes(":observer"))
    .map(([, id]) => Number(id));
}
