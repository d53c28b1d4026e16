/**
 * How the secret for the passwords of sessions travels between servers: as a comment line in the
 * data of FOLLOWERINFO, OBSERVERINFO, NEWLEADER and PING. A leader never sends it to Apache's
 * servers.
 */
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";

const SECRET_LINE = /\n#secret=(?:none|([0-9a-f]{64}) (used|unused))/;

export function secretLine(secret: SessionSecret | null): string {
  if (secret === null) return "\n#secret=none";
  return `\n#secret=${secret.key} ${secret.isInUse ? "used" : "unused"}`;
}

/** Parses the `secretLine` in a text; null if the text names no secret. */
export function secretIn(text: string): SessionSecret | null {
  const [, key, use] = SECRET_LINE.exec(text) ?? [];
  return key === undefined ? null : { key, isInUse: use === "used" };
}

export function withoutSecret(text: string): string {
  return text.replace(SECRET_LINE, "");
}
