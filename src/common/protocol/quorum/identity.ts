/**
 * The id of an ensemble in packets between servers (decision 16). It is only in places that Apache
 * ZooKeeper ignores.
 */
import type { Identity } from "../../../../spec/ensemble/identity.ts";
import type { Epoch, ServerId } from "../../../../spec/vocabulary.ts";
import type { JuteReader } from "../jute/jute-reader.ts";
import type { JuteWriter } from "../jute/jute-writer.ts";

/** A comment line, for the end of FOLLOWERINFO, OBSERVERINFO, NEWLEADER, UPTODATE and PING. */
export function identityLine(identity: Identity | null): string {
  if (identity === null) return "\n#ensemble=none";
  return `\n#ensemble=${identity.id} ${identity.proposedIn ?? "decided"}`;
}

/**
 * Reads the `identityLine` at the end of the text; undefined if there is none, as in Apache's
 * packets.
 */
export function identityIn(text: string): Identity | null | undefined {
  const found = /\n#ensemble=(?:none|([0-9a-f]{16}) (?:decided|(\d{1,9})))$/.exec(text);
  if (found === null) return undefined;
  const [, id, epoch] = found;
  return id === undefined
    ? null
    : { id, proposedIn: epoch === undefined ? null : (Number(epoch) as Epoch) };
}

/** Who has sent a vote or a heartbeat. The address that was called may lead to another server. */
export interface Sender {
  readonly sid: ServerId;
  /** The decided id of its ensemble. */
  readonly ensemble: string | null;
}

/** "FROM" in ASCII. */
const SENDER_MARK = 0x46524f4d;

export function writeSender(writer: JuteWriter, { sid, ensemble }: Sender): void {
  writer.int(SENDER_MARK);
  writer.long(sid);
  writer.ustring(ensemble);
}

/**
 * Reads the optional sender at the end of a message. `mark`: its first field, if that has been
 * read.
 * @throws JuteError
 */
export function readSender(
  reader: JuteReader,
  mark = readMark(reader),
): { readonly sender?: Sender } {
  return mark === SENDER_MARK
    ? { sender: { sid: reader.long() as ServerId, ensemble: reader.ustring() } }
    : {};
}

/** The first field of the next optional part of a message; null at its end. */
export function readMark(reader: JuteReader): number | null {
  return reader.remaining >= 4 ? reader.int() : null;
}
