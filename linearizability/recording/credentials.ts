/**
 * Keeps passwords out of a history. The checker must know who has logged in, and whom an ACL names.
 * But the id of the scheme `digest` has an unsalted hash of the password, from which a weak
 * password can be guessed. So that hash is replaced by a pseudonym, with a key that is never
 * written down.
 */
import { createHash, createHmac, randomBytes } from "node:crypto";
import type { AclRecord, LoginArgs } from "../history/format.ts";

const KEY = randomBytes(32);
const PSEUDONYM_DIGITS = 16;

/** A server shows this in place of the hash, unless the client may change the ACL. */
const HIDDEN_HASH = "x";

/** The ACL, with pseudonyms in its digest entries. */
export function recordedAcl(acl: readonly AclRecord[]): readonly AclRecord[] {
  return acl.map((entry) =>
    entry.scheme === "digest" ? { ...entry, id: withPseudonym(entry.id) } : entry,
  );
}

/** The identity that an auth packet asks for. It has an `id` only for the scheme `digest`. */
export function recordedLogin(packet: {
  readonly scheme: string;
  readonly auth: Buffer | null;
}): LoginArgs {
  const { scheme, auth } = packet;
  const colonAt = auth?.indexOf(":") ?? -1;
  if (scheme !== "digest" || auth === null || colonAt < 0) return { scheme };

  // As in DigestAuthenticationProvider.generateDigest.
  const hash = createHash("sha1").update(auth).digest("base64");
  return { scheme, id: withPseudonym(`${auth.toString("utf8", 0, colonAt)}:${hash}`) };
}

/** `alice:hash` → `alice:#pseudonym`. Of an id in any other form, nothing is kept. */
function withPseudonym(id: string): string {
  const [, user, hash] = /^([^:]*):([^:]+)$/.exec(id) ?? [];
  if (hash === HIDDEN_HASH) return id;

  const pseudonym = createHmac("sha256", KEY).update(id).digest("hex").slice(0, PSEUDONYM_DIGITS);
  return user === undefined ? `#${pseudonym}` : `${user}:#${pseudonym}`;
}
