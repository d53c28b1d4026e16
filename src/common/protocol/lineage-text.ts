/**
 * A lineage (spec/ensemble/lineage.ts) as text, in snapshots and in the packets between servers.
 * It has a line for each period, and a last line. Zxids are hexadecimal:
 *
 *     WRITER FIRST LAST ID
 *     end LAST_CHANGE LAST_TXN_ID
 *
 * Apache ZooKeeper ignores it in both places.
 */
import type { Sender } from "../../../spec/ensemble/histories.ts";
import {
  type Finding,
  type Lineage,
  MAX_PERIODS,
  type Period,
  WRITERS,
  type Writer,
} from "../../../spec/ensemble/lineage.ts";
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { JuteError } from "./jute/jute-reader.ts";
import { sessionOfEntry, timeOfEntry } from "./txn.ts";

const ZXID = "([0-9a-f]{1,14})";
const ID = String.raw`([\w.-]{1,48})`;
const PERIOD_LINE = new RegExp(`^(${WRITERS.join("|")}) ${ZXID} ${ZXID} ${ID}$`);
const END_LINE = new RegExp(`^end ${ZXID} ${ID}$`);
const SENDER_LINE = /\n#sender=(same|other|unknown) (established|elected) (lagging|current)$/;

/** Tells a txn from another one with the same zxid. */
export function txnId(timeMs: number, sessionId: SessionId): string {
  return `${BigInt(timeMs).toString(16)}.${BigInt.asUintN(64, sessionId).toString(16)}`;
}

/** The `txnId` of an encoded txn. */
export function txnIdOfEntry(entry: Buffer): string {
  return txnId(timeOfEntry(entry), sessionOfEntry(entry));
}

export function formatLineage({ periods, lastChange, lastTxnId }: Lineage): string[] {
  const lines = periods.map(({ writer, first, last, id }) =>
    [writer, first.toString(16), last.toString(16), id].join(" "),
  );
  return [...lines, `end ${lastChange.toString(16)} ${lastTxnId ?? "none"}`];
}

/** The reverse of `formatLineage`; null if no server can have written these lines. */
export function parseLineage(lines: readonly string[]): Lineage | null {
  const end = END_LINE.exec(lines.at(-1) ?? "");
  if (end === null || lines.length > MAX_PERIODS + 1) return null;

  const periods: Period[] = [];
  let lastZxid = -1;
  for (const line of lines.slice(0, -1)) {
    const fields = PERIOD_LINE.exec(line);
    if (fields === null) return null;

    const first = zxidIn(fields[2]!);
    const last = zxidIn(fields[3]!);
    if (first <= lastZxid || last < first || !Number.isSafeInteger(last)) return null;

    periods.push({ writer: fields[1] as Writer, first, last, id: fields[4]! });
    lastZxid = last;
  }

  const lastChange = zxidIn(end[1]!);
  if (lastChange > Math.max(0, lastZxid)) return null;
  return { periods, lastChange, lastTxnId: end[2] === "none" ? null : end[2]! };
}

const zxidIn = (digits: string): Zxid => Number.parseInt(digits, 16) as Zxid;

// ---- in packets

/** A comment line for the data of a packet. */
export function lineageLine(lineage: Lineage): string {
  return `\n#lineage=${formatLineage(lineage).join(",")}`;
}

/**
 * Parses the `lineageLine` in a text.
 * @throws JuteError if it is missing or corrupt
 */
export function lineageIn(text: string): Lineage {
  const [, value = ""] = /\n#lineage=([^\n]*)/.exec(text) ?? [];
  return parseLineage(value.split(",")) ?? corrupt();
}

/** The data of TRUNC and SNAP, for a learner that has named its own lineage. */
export function encodeSender({ lineage, finding, isEstablished, mayLag }: Sender): Buffer {
  const facts = [
    finding,
    isEstablished ? "established" : "elected",
    mayLag ? "lagging" : "current",
  ];
  return Buffer.from(`${lineageLine(lineage)}\n#sender=${facts.join(" ")}`, "latin1");
}

/**
 * @param zxid that of the packet, at which the sender's lineage must end
 * @throws JuteError if the data is corrupt
 */
export function decodeSender(data: Buffer | null, zxid: Zxid): Sender {
  const text = data?.toString("latin1") ?? "";
  const lineage = lineageIn(text);
  const [, finding, standing, progress] = SENDER_LINE.exec(text) ?? [];

  const endsAtPacket = (lineage.periods.at(-1)?.last ?? 0) === zxid;
  if (!endsAtPacket || finding === undefined) return corrupt();

  return {
    lineage,
    finding: finding as Finding,
    isEstablished: standing === "established",
    mayLag: progress === "lagging",
  };
}

function corrupt(): never {
  const message =
    "The lineage, which says who wrote the sender's transactions, is missing or corrupt";
  throw new JuteError("OUT_OF_RANGE", message, 0);
}
