/** Scheme "digest": a user name and the hash of name and password (DigestAuthenticationProvider). */
import type { Id } from "../../../spec/vocabulary.ts";
import type { Cryptography, HashAlgorithm } from "../../common/io/cryptography.ts";
import type { AuthSettings } from "../config/keys/auth-keys.ts";

export type DigestConfig = Pick<AuthSettings, "digestLogins" | "digestAlgorithm" | "superDigest">;

/** null: digest logins are disabled. */
export function digestIdentities(
  credentials: Buffer,
  { digestLogins, digestAlgorithm, superDigest }: DigestConfig,
  cryptography: Cryptography,
): readonly Id[] | null {
  if (!digestLogins) return null;
  const identity: Id = { scheme: "digest", id: digestId(credentials, digestAlgorithm, cryptography) };
  const isSuper = superDigest?.split(",").includes(identity.id) === true;
  return isSuper ? [{ scheme: "super", id: "" }, identity] : [identity];
}

/** `user:password` → `user:base64(hash(user:password))`. The user name ends at the first colon. */
export function digestId(credentials: Buffer, algorithm: HashAlgorithm, { hash }: Cryptography): string {
  const user = credentials.toString("utf8").split(":", 1)[0]!;
  return `${user}:${hash(algorithm, credentials).toString("base64")}`;
}
