/**
 * The formats of the two files with what the servers of an ensemble share besides their history.
 * Each has one line with three words, of which the last is the Adler-32 of the others in
 * hexadecimal.
 *
 * - `ensembleId` (docs/design/lineage.md): the id; "decided", or the epoch in which it was only
 *   proposed.
 * - `sessionSecret` (docs/design/clients.md): the key; "used" or "unused".
 *
 * A damaged file counts as missing, because a wrong id would lock this server out of its ensemble,
 * and a wrong secret would lock out its clients.
 */
import type { Identity } from "../../../spec/ensemble/identity.ts";
import type { SessionSecret } from "../../../spec/ensemble/session-secret.ts";
import type { Epoch } from "../../../spec/vocabulary.ts";
import { ADLER_START, adler32 } from "./adler32.ts";

export const IDENTITY_FILE = "ensembleId";
export const SECRET_FILE = "sessionSecret";

export function encodeIdentity({ id, proposedIn }: Identity): Buffer {
  return withChecksum(`${id} ${proposedIn ?? "decided"}`);
}

/** @returns null if the file is damaged */
export function decodeIdentity(bytes: Buffer): Identity | null {
  const [id = "", epoch] = bytes.toString("latin1").split(" ");
  const identity = { id, proposedIn: epoch === "decided" ? null : (Number(epoch) as Epoch) };

  // Encoding it again checks the format and the checksum at once.
  return encodeIdentity(identity).equals(bytes) ? identity : null;
}

export function encodeSecret({ key, isInUse }: SessionSecret): Buffer {
  return withChecksum(`${key} ${isInUse ? "used" : "unused"}`);
}

/** @returns null if the file is damaged */
export function decodeSecret(bytes: Buffer): SessionSecret | null {
  const [key = "", use] = bytes.toString("latin1").split(" ");
  const secret = { key, isInUse: use === "used" };

  return encodeSecret(secret).equals(bytes) ? secret : null;
}

function withChecksum(words: string): Buffer {
  const text = Buffer.from(words);
  const checksum = adler32(ADLER_START, text, 0, text.length) >>> 0;

  return Buffer.from(`${text} ${checksum.toString(16)}\n`);
}
