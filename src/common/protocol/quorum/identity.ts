/**
 * How the id of an ensemble travels in the packets between servers (docs/design/lineage.md). With
 * it, a server recognizes and ignores servers of another ensemble. Apache ZooKeeper has no such id,
 * so the id is put only in places that Apache's servers ignore: in a comment line, or after the
 * known fields.
 */
import type { Identity } from "../../../../spec/ensemble/identity.ts";
import type { Epoch, ServerId } from "../../../../spec/vocabulary.ts";
import type { JuteReader } from "../jute/jute-reader.ts";
import type { JuteWriter } from "../jute/jute-writer.ts";

/**
 * The id as a comment line, for the end of the data of FOLLOWERINFO, OBSERVERINFO, NEWLEADER,
 * UPTODATE and PING. An id that is not decided yet is followed by the epoch in which it was
 * proposed.
 */
export function identityLine(identity: Identity | null): string {
  if (identity === null) return "\n#ensemble=none";
  return `\n#ensemble=${identity.id} ${identity.proposedIn ?? "decided"}`;
}

/** Parses the `identityLine` at the end of a text; null if the text names no id. */
export function identityIn(text: string): Identity | null {
  const [, id, epoch] = /\n#ensemble=([0-9a-f]{16}) (?:decided|(\d{1,9}))$/.exec(text) ?? [];
  if (id === undefined) return null;

  return { id, proposedIn: epoch === undefined ? null : (Number(epoch) as Epoch) };
}

/**
 * Who has sent a vote or a heartbeat. The sender says so itself, because the address to which we
 * have connected may lead to another server than we expect.
 */
export interface Sender {
  readonly sid: ServerId;
  /** The id of its ensemble; null until that is decided. */
  readonly ensemble: string | null;
}

/** "FROM" in ASCII. */
export const SENDER_MARK = 0x46524f4d;

export function writeSender(writer: JuteWriter, { sid, ensemble }: Sender): void {
  writer.int(SENDER_MARK);
  writer.long(sid);
  writer.ustring(ensemble);
}

/**
 * Reads what follows the mark.
 * @throws JuteError
 */
export function readSender(reader: JuteReader): Sender {
  return { sid: reader.long() as ServerId, ensemble: reader.ustring() };
}
