/**
 * The shell's texts for stats, lists, ACLs, events and errors, and its parser of ACLs. They are
 * those of zkCli (org.apache.zookeeper.cli), odd spelling included, because scripts parse them.
 */

import { formatSessionId, formatZxid, type SessionId } from "../../../spec/vocabulary.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import { javaMessage, withUnknownOutcome } from "../errors.ts";
import {
  type Acl,
  BadArguments,
  ErrorCode,
  Perms,
  type Stat,
  type WatchedEvent,
  ZooKeeperError,
} from "../index.ts";
import { CliError } from "./line-syntax.ts";

/** Formats a node's metadata, as zkCli's StatPrinter does. */
export function statText(stat: Stat): string {
  return [
    `cZxid = ${formatZxid(stat.czxid)}`,
    `ctime = ${dateText(stat.ctime)}`,
    `mZxid = ${formatZxid(stat.mzxid)}`,
    `mtime = ${dateText(stat.mtime)}`,
    `pZxid = ${formatZxid(stat.pzxid)}`,
    `cversion = ${stat.cversion}`,
    `dataVersion = ${stat.version}`,
    `aclVersion = ${stat.aversion}`,
    `ephemeralOwner = ${formatSessionId(stat.ephemeralOwner)}`,
    `dataLength = ${stat.dataLength}`,
    `numChildren = ${stat.numChildren}`,
    "",
  ].join("\n");
}

/** Formats a date like java.util.Date: `Thu Jan 01 00:00:00 UTC 1970`. */
export function dateText(ms: number): string {
  const parts: Record<string, string> = {};
  for (const { type, value } of dateFormat.formatToParts(ms)) parts[type] = value;
  const { weekday, month, day, hour, minute, second, timeZoneName, year } = parts;
  return `${weekday} ${month} ${day} ${hour}:${minute}:${second} ${timeZoneName} ${year}`;
}

const dateFormat = new Intl.DateTimeFormat("en-US", {
  weekday: "short",
  month: "short",
  day: "2-digit",
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
  timeZoneName: "short",
  year: "numeric",
});

/** Formats names as `[a, b]`. They are sorted by UTF-16 units, as Java sorts strings. */
export function listText(names: readonly string[]): string {
  return `[${[...names].sort().join(", ")}]`;
}

/** Formats each entry as `'world,'anyone`, followed by a line `: cdrwa`. */
export function aclText(acl: readonly Acl[]): string {
  return acl
    .map(({ scheme, id, perms }) => `'${scheme},'${escapeControls(id)}\n: ${permsText(perms)}\n`)
    .join("");
}

/** The letter of each permission, in the order in which zkCli prints them. */
const PERMS = [
  ["c", Perms.CREATE],
  ["d", Perms.DELETE],
  ["r", Perms.READ],
  ["w", Perms.WRITE],
  ["a", Perms.ADMIN],
] as const;

function permsText(perms: number): string {
  return PERMS.map(([letter, bit]) => ((perms & bit) === 0 ? "" : letter)).join("");
}

/**
 * Parses `scheme:id:perms,…`.
 * @throws CliError for an invalid entry. zkCli (AclParser) skips it, which can lock out the owner.
 */
export function parseAcl(text: string): Acl[] {
  return text.split(",").map((entry) => {
    // The id may contain colons itself, as in `digest:user:hash:rw`.
    const firstColon = entry.indexOf(":");
    const lastColon = entry.lastIndexOf(":");
    if (firstColon === lastColon) {
      throw new CliError(`${entry} does not have the form scheme:id:perm`);
    }

    return {
      scheme: entry.slice(0, firstColon),
      id: entry.slice(firstColon + 1, lastColon),
      perms: parsePerms(entry.slice(lastColon + 1)),
    };
  });
}

/** Converts letters such as "crw" to permission bits. */
function parsePerms(letters: string): number {
  let perms = 0;
  for (const letter of letters) {
    const bit = PERMS.find(([name]) => name === letter)?.[1];
    if (bit === undefined) throw new CliError(`Unknown perm type: ${letter}`);
    perms |= bit;
  }
  return perms;
}

/** Formats a watch event, or a change of the session's state. */
export function eventText({ state, type, path }: WatchedEvent): string {
  return `\nWATCHER::\n\nWatchedEvent state:${state} type:${type} path:${path}\n`;
}

/** The message for an error of a command, as zkCli's CliWrapperException words it. */
export function errorText(error: unknown): string {
  if (!(error instanceof ZooKeeperError)) {
    return error instanceof Error ? error.message : String(error);
  }

  // If this client refused the arguments, its message says why; a server's refusal has no details.
  if (error instanceof BadArguments && !error.message.startsWith("KeeperErrorCode")) {
    return error.message;
  }

  const template = ERROR_TEMPLATES.get(error.code);

  // A replacement that is given as a string would have its `$&` and `$$` interpreted.
  const text = template?.replace("%", () => String(error.path)) ?? withoutAdvice(error);

  // The cause says which server has refused or closed the connection. zkCli writes that to its log.
  return error.cause instanceof Error ? `${text}\n${error.cause.message}` : text;
}

/** The message of an error without the explanation that this client adds to Java's words. */
export function withoutAdvice({ code, path, message, outcomeUnknown }: ZooKeeperError): string {
  const plain = javaMessage(code, path);
  if (!message.startsWith(plain)) return message;

  return outcomeUnknown ? withUnknownOutcome(new ZooKeeperError(code, path, plain)).message : plain;
}

/** zkCli's messages by error code. "%" stands for the path. */
const ERROR_TEMPLATES = new Map<number, string>([
  [ErrorCode.NONODE, "Node does not exist: %"],
  [ErrorCode.NOCHILDRENFOREPHEMERALS, "Ephemerals cannot have children: %"],
  [ErrorCode.NODEEXISTS, "Node already exists: %"],
  [ErrorCode.NOTEMPTY, "Node not empty: %"],
  [ErrorCode.NOTREADONLY, "Not a read-only call: %"],
  [ErrorCode.INVALIDACL, "Acl is not valid : %"],
  [ErrorCode.NOAUTH, "Insufficient permission : %"],
  [ErrorCode.BADARGUMENTS, "Arguments are not valid : %"],
  [ErrorCode.BADVERSION, "version No is not valid : %"],
  [ErrorCode.QUOTAEXCEEDED, "Quota has exceeded : %"],
]);

const BYTES_PER_ROW = 16;
const DUMP_RULE = "+--------+-------------------------------------------------+----------------+";
const DUMP_HEAD = [
  "         +-------------------------------------------------+",
  "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |",
  DUMP_RULE,
];

/** A table of offsets, bytes and characters, as `get -x` prints it (Netty's prettyHexDump). */
export function hexDump(data: Buffer): string {
  if (data.length === 0) return "";

  const rows: string[] = [];
  for (let offset = 0; offset < data.length; offset += BYTES_PER_ROW) {
    const bytes = data.subarray(offset, offset + BYTES_PER_ROW);
    const place = offset.toString(16).padStart(8, "0");
    const digits = bytes
      .toString("hex")
      .replace(/../g, " $&")
      .padEnd(3 * BYTES_PER_ROW);
    const characters = bytes
      .toString("latin1")
      .replace(/[^ -~]/g, ".")
      .padEnd(BYTES_PER_ROW);
    rows.push(`|${place}|${digits} |${characters}|`);
  }

  return [...DUMP_HEAD, ...rows, DUMP_RULE].join("\n");
}

/** A value as JSON. Session ids are too large for JSON numbers, so they become strings. */
export function jsonText(value: unknown): string {
  return JSON.stringify(value, (_key, part) =>
    typeof part === "bigint" ? formatSessionId(part as SessionId) : part,
  );
}
