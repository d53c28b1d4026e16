/**
 * Text formats for the operator's commands. Numbers and connections are printed like the
 * toString methods of Java and Apache ZooKeeper, because monitoring scripts parse them. Text that
 * clients have chosen is escaped, because it ends up on an operator's terminal.
 */

import { formatSessionId, type SessionId } from "../../../spec/vocabulary.ts";
import { threshold } from "../../common/threshold.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import { bracketed } from "../config/ensemble/server-address.ts";
import type { ConnectionView } from "./view.ts";

/**
 * A double: `2.0`, `1.5575`, `0.0002`. Java writes the last one as `2.0E-4`, which few monitoring
 * tools can parse.
 */
export function javaDouble(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  return Number.isInteger(value) ? `${value}.0` : String(value);
}

/** A long in hex; negative numbers as 64-bit two's complement. */
function hexLong(value: number): string {
  const unsigned = value < 0 ? BigInt.asUintN(64, BigInt(value)) : value;
  return `0x${unsigned.toString(16)}`;
}

/** Names of the last operation by op code, as in FinalRequestProcessor. */
const LAST_OP_NAMES: ReadonlyMap<number, string> = new Map([
  [-11, "CLOS"],
  [-10, "SESS"],
  [1, "CREA"],
  [2, "DELE"],
  [3, "EXIS"],
  [4, "GETD"],
  [5, "SETD"],
  [6, "GETA"],
  [7, "SETA"],
  [8, "GETC"],
  [9, "SYNC"],
  [11, "PING"],
  [12, "GETC"],
  [13, "CHEC"],
  [14, "MULT"],
  [15, "CREA"],
  [16, "RECO"],
  [17, "CHKW"],
  [18, "REMW"],
  [19, "CREA"],
  [20, "DELE"],
  [21, "CREA"],
  [22, "MLTR"],
  [101, "SETW"],
  [103, "GETE"],
  [104, "GETACN"],
  [105, "STW2"],
  [106, "ADDW"],
  [107, "HOMI"],
]);

/** The abbreviation that `cons` shows for a connection's last operation; "NA" if there is none. */
export function lastOperation(opCode: number): string {
  return LAST_OP_NAMES.get(opCode) ?? "NA";
}

// The bits of java.nio.channels.SelectionKey.
const OP_READ = 1;
const OP_WRITE = 4;

/** The interest set of Java NIO: whether the connection is being read, and whether output waits. */
export function interestOps({ isReading, hasBacklog }: ConnectionView): number {
  return (isReading ? OP_READ : 0) | (hasBacklog ? OP_WRITE : 0);
}

/** The average as Java's integer division computes it: rounded towards zero. */
export function wholeAverage(series: { readonly count: number; readonly sum: number }): number {
  return series.count === 0 ? 0 : Math.trunc(series.sum / series.count);
}

/**
 * The line for a connection in `stat` (NIOServerCnxn.dumpConnectionInfo). The number in brackets is
 * the interest set: ` /127.0.0.1:34754[1](queued=0,recved=1,sent=0)`.
 */
export function briefConnectionLine(connection: ConnectionView): string {
  return connectionLine(connection, []);
}

/**
 * The line for a connection in `cons`, which also describes its session. Nothing can be added
 * to it: go-zookeeper, for one, matches the whole line.
 */
export function fullConnectionLine(connection: ConnectionView): string {
  const hasSession = connection.sessionId !== (0n as SessionId);
  return connectionLine(connection, hasSession ? sessionDetails(connection) : []);
}

function connectionLine(connection: ConnectionView, details: readonly string[]): string {
  const { remote, counters } = connection;
  const address = `/${bracketed(remote.host)}:${remote.port}`;
  const fields = [
    `queued=${counters.outstanding}`,
    `recved=${counters.received}`,
    `sent=${counters.sent}`,
    ...details,
  ];

  return ` ${address}[${interestOps(connection).toString(16)}](${fields.join(",")})`;
}

function sessionDetails({ sessionId, timeoutMs, counters }: ConnectionView): string[] {
  return [
    `sid=${formatSessionId(sessionId)}`,
    `lop=${lastOperation(counters.lastOp)}`,
    `est=${counters.establishedMs}`,
    `to=${timeoutMs}`,
    `lcxid=${hexLong(counters.lastCxid)}`,
    `lzxid=${hexLong(counters.lastZxid)}`,
    `lresp=${Math.trunc(counters.lastResponseMs)}`,
    `llat=${counters.lastLatencyMs}`,
    `minlat=${counters.latency.min}`,
    `avglat=${wholeAverage(counters.latency)}`,
    `maxlat=${counters.latency.max}`,
  ];
}

/**
 * Yields a heading and further lines, which are indented by a tab. Control characters are escaped,
 * because the lines may contain paths that clients have chosen.
 */
export function* indented(head: string, lines: Iterable<string>): Generator<string> {
  yield* escaped("", head, "\n");
  for (const line of lines) yield* escaped("\t", line, "\n");
}

/**
 * Text is escaped in pieces of this length: a million control characters at once would take too
 * long.
 */
const PIECE_CHARACTERS = threshold("formatted text", 8192, 8);

/** Yields `text` in pieces with its control characters escaped, between `before` and `after`. */
export function escaped(before: string, text: string, after: string): Iterable<string> {
  return text.length <= PIECE_CHARACTERS.value
    ? [before + escapeControls(text) + after]
    : escapedLong(before, text, after);
}

function* escapedLong(before: string, text: string, after: string): Generator<string> {
  yield before;

  for (let from = 0, to = 0; from < text.length; from = to) {
    to = from + PIECE_CHARACTERS.value;
    // The halves of a surrogate pair must be encoded together.
    if ((text.codePointAt(to - 1) ?? 0) > 0xffff) to++;
    yield escapeControls(text.slice(from, to));
  }

  yield after;
}
