/**
 * Who may do what, for the schemes world, auth, digest and ip with IPv4 (programmer's guide,
 * "access control using ACLs").
 */
import type { Acl, Id } from "../vocabulary.ts";

const BITS = { read: 1, write: 2, create: 4, delete: 8, admin: 16 };
export type Permission = keyof typeof BITS;

/** The sender of a request, and the settings that decide what it may do. */
export interface Caller {
  readonly ids: readonly Id[];
  readonly skipAcl: boolean;
  readonly enforceQuota: boolean;
}

export function may(
  { ids, skipAcl }: Caller,
  permission: Permission,
  acl: readonly Acl[],
): boolean {
  const isMeant = (entry: Acl) => entry.scheme === "world" || ids.some((id) => matches(entry, id));
  const isGranted = acl.some((entry) => (entry.perms & BITS[permission]) !== 0 && isMeant(entry));
  return isGranted || skipAcl || ids.some(({ scheme }) => scheme === "super");
}

/** What a node stores for the list in a request; null if the list is invalid. */
export function storedAcl({ ids }: Caller, asked: readonly Acl[]): readonly Acl[] | null {
  const logins = ids.filter(({ scheme }) => scheme === "digest");
  const isValid = ({ scheme, id }: Acl) =>
    (scheme === "world" && id === "anyone") ||
    (scheme === "auth" && logins.length > 0) ||
    (scheme === "digest" && /^[^:]*:[^:]+:*$/.test(id)) ||
    (scheme === "ip" && leadingBits(id) !== null);
  if (asked.length === 0 || !asked.every(isValid)) return null;
  const unique = new Map(
    asked.map((entry) => [`${entry.perms} ${entry.scheme} ${entry.id}`, entry]),
  );
  return [...unique.values()].flatMap((entry) =>
    entry.scheme === "auth" ? logins.map((login) => ({ perms: entry.perms, ...login })) : [entry],
  );
}

/**
 * The answer to getACL; null if it is refused. Only an administrator sees the hashes of passwords.
 */
export function shownAcl(caller: Caller, acl: readonly Acl[]): readonly Acl[] | null {
  if (may(caller, "admin", acl)) return acl;
  if (!may(caller, "read", acl)) return null;
  return acl.map((entry) =>
    entry.scheme === "digest" ? { ...entry, id: entry.id.replace(/:.*/, ":x") } : entry,
  );
}

function matches(entry: Acl, { scheme, id }: Id): boolean {
  if (entry.scheme !== scheme) return false;
  return scheme === "ip" ? leadingBits(id)!.startsWith(leadingBits(entry.id)!) : entry.id === id;
}

/** `192.0.0.0/3` → `110`; null if the text is no address. */
function leadingBits(text: string): string | null {
  const [, address, length = "32"] = /^(\d+\.\d+\.\d+\.\d+)(?:\/(\d+))?$/.exec(text) ?? [];
  const bits = address?.replace(/(\d+)\.?/g, (_, byte) =>
    Number(byte).toString(2).padStart(8, "0"),
  );
  return bits?.length === 32 && Number(length) <= 32 ? bits.slice(0, Number(length)) : null;
}
