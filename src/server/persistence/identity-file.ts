/**
 * The file with the id of the ensemble (decision 16). It has one line: the id, "decided" or the
 * epoch of the proposal, and their Adler-32. A damaged file counts as missing, because a wrong id
 * would lock its server out.
 */
import type { Identity } from "../../../spec/ensemble/identity.ts";
import type { Epoch } from "../../../spec/vocabulary.ts";
import { ADLER_START, adler32 } from "./adler32.ts";

export const IDENTITY_FILE = "ensembleId";

export function encodeIdentity({ id, proposedIn }: Identity): Buffer {
  const text = Buffer.from(`${id} ${proposedIn ?? "decided"}`);
  return Buffer.from(
    `${text} ${(adler32(ADLER_START, text, 0, text.length) >>> 0).toString(16)}\n`,
  );
}

export function decodeIdentity(bytes: Buffer): Identity | null {
  const [id = "", epoch] = bytes.toString("latin1").split(" ");
  const identity = { id, proposedIn: epoch === "decided" ? null : (Number(epoch) as Epoch) };
  return encodeIdentity(identity).equals(bytes) ? identity : null;
}
