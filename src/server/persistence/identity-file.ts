/**
 * The format of the file `ensembleId`. Servers use the id of their ensemble to recognize and ignore
 * those of another one (decision 16).
 *
 * The file has one line with three words: the id; "decided", or the epoch in which the id was only
 * proposed; and the Adler-32 of these two in hexadecimal.
 */
import type { Identity } from "../../../spec/ensemble/identity.ts";
import type { Epoch } from "../../../spec/vocabulary.ts";
import { ADLER_START, adler32 } from "./adler32.ts";

export const IDENTITY_FILE = "ensembleId";

export function encodeIdentity({ id, proposedIn }: Identity): Buffer {
  const text = Buffer.from(`${id} ${proposedIn ?? "decided"}`);
  const checksum = adler32(ADLER_START, text, 0, text.length) >>> 0;

  return Buffer.from(`${text} ${checksum.toString(16)}\n`);
}

/**
 * @returns null if the file is damaged. It then counts as missing, because a wrong id would lock
 * this server out of its ensemble.
 */
export function decodeIdentity(bytes: Buffer): Identity | null {
  const [id = "", epoch] = bytes.toString("latin1").split(" ");
  const identity = { id, proposedIn: epoch === "decided" ? null : (Number(epoch) as Epoch) };

  // Encoding it again checks the format and the checksum at once.
  return encodeIdentity(identity).equals(bytes) ? identity : null;
}
