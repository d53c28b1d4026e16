/** Formats the shell's output like zkCli (org.apache.zookeeper.cli). */

import { formatSessionId, formatZxid } from "../../../spec/vocabulary.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import {
  type Acl,
  BadArguments,
  ErrorCode,
  Perms,
  type Stat,
  type WatchedEvent,
  ZooKeeperError,
} from "../index.ts";

/** The output of StatPrinter. */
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

/** Names sorted by UTF-16 units, as Java sorts strings. */
export function listText(names: readonly string[]): string {
  return `[${[...names].sort().join(", ")}]`;
}

/** Formats each entry as `'world,'anyone`, followed by a line `: cdrwa`. */
export function aclText(acl: readonly Acl[]): string {
  return acl
    .map(({ scheme, id, perms }) => `'${scheme},'${escapeControls(id)}\n: ${permsText(perms)}\n`)
    .join("");
}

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
 * Parses `scheme:id:perms,…`. Invalid entries are reported and skipped, as in zkCli (AclParser).
 */
export function parseAcl(text: string, complain: (line: string) => void): Acl[] {
  const acl: Acl[] = [];
  for (const entry of text.split(",")) {
    const first = entry.indexOf(":");
    const last = entry.lastIndexOf(":");
    if (first === last) {
      complain(`${entry} does not have the form scheme:id:perm`);
      continue;
    }
    let perms = 0;
    for (const letter of entry.slice(last + 1)) {
      const known = PERMS.find(([name]) => name === letter);
      if (known === undefined) {
        complain(`Unknown perm type: ${letter}`);
      } else {
        perms |= known[1];
      }
    }
    acl.push({ scheme: entry.slice(0, first), id: entry.slice(first + 1, last), perms });
  }
  return acl;
}

export function eventText({ state, type, path }: WatchedEvent): string {
  return `\nWATCHER::\n\nWatchedEvent state:${state} type:${type} path:${path}\n`;
}

/** The error messages of CliWrapperException. */
export function errorText(error: unknown): string {
  if (!(error instanceof ZooKeeperError)) {
    return error instanceof Error ? error.message : String(error);
  }
  // If this client refused the arguments, its message says why; a server's refusal has no details.
  if (error instanceof BadArguments && !error.message.startsWith("KeeperErrorCode")) {
    return error.message;
  }
  const words = WORDS.get(error.code);
  const text = words === undefined ? error.message : words.replace("%", String(error.path));
  // zkCli writes this to its log: which server refused the connection, or closed it.
  return error.cause instanceof Error ? `${text}\n${error.cause.message}` : text;
}

const WORDS = new Map<number, string>([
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
