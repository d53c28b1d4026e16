/**
 * How the secret for the passwords of sessions travels between servers: as a comment line in the
 * data of FOLLOWERINFO, OBSERVERINFO, NEWLEADER and PING. A leader sends it only to a learner whose
 * introduction had such a line, and so never to Apache's servers.
 */
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";

const SECRET_LINE = /\n#secret=(?:none|([0-9a-f]{64}) (used|unused))/;

export function secretLine(secret: SessionSecret | null): string {
  if (secret === null) return "\n#secret=none";
  return `\n#secret=${secret.key} ${secret.isInUse ? "used" : "unused"}`;
}

/** Returns null if the sender has no secret, and undefined if the text has no `secretLine`. */
export function secretIn(text: string): SessionSecret | null | undefined {
  const found = SECRET_LINE.exec(text);
  if (found === null) return undefined;

  const [, key, use] = found;
  return key === undefined ? null : { key, isInUse: use === "used" };
}

export function withoutSecret(text: string): string {
  return text.replace(SECRET_LINE, "");
}
