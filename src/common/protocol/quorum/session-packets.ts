/** What Zoetrope adds to the packets between servers for the rules of sessions. */
import type { SessionId } from "../../../../spec/vocabulary.ts";
import { JuteReader } from "../jute/jute-reader.ts";
import { JuteWriter } from "../jute/jute-writer.ts";

/** The data of a leader's REVALIDATE. */
export interface Revalidation {
  readonly sessionId: SessionId;
  readonly valid: boolean;

  /**
   * Only in the confirmation of a report (RENEWAL_SESSION_ID): the sessions that have expired, as a
   * count and their ids. null if the leader does not say.
   */
  readonly expiring: readonly SessionId[] | null;
}

export function encodeRevalidation({ sessionId, valid, expiring }: Revalidation): Buffer {
  const writer = new JuteWriter(16);
  writer.int64(sessionId);
  writer.bool(valid);

  if (expiring !== null) writer.int(expiring.length);
  for (const id of expiring ?? []) writer.int64(id);
  return writer.take();
}

/** @throws JuteError if the data ends too early */
export function decodeRevalidation(data: Buffer): Revalidation {
  const reader = new JuteReader(data);
  const sessionId = reader.int64() as SessionId;
  const valid = reader.bool();
  if (reader.remaining === 0) return { sessionId, valid, expiring: null };

  const expiring: SessionId[] = [];
  for (let left = reader.int(); left > 0; left--) expiring.push(reader.int64() as SessionId);
  return { sessionId, valid, expiring };
}

/** A comment line in the data of NEWLEADER: for how many ms no session's timeout begins. */
const FLOOR_LINE = /\n#floor=(\d{1,10})/;

export function floorLine(remainingMs: number): string {
  return `\n#floor=${remainingMs}`;
}

/** Returns null if the text has no `floorLine`. */
export function floorIn(text: string): number | null {
  const found = FLOOR_LINE.exec(text);
  return found === null ? null : Number(found[1]);
}

export function withoutFloor(text: string): string {
  return text.replace(FLOOR_LINE, "");
}
