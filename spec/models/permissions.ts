/**
 * The reference model of ZooKeeper's access control (programmer's guide, "ZooKeeper access control
 * using ACLs"). The checkers compute with it which requests a server must refuse. It shares no code
 * with the server, and favours simplicity over speed.
 *
 * It covers the schemes world, auth, digest, and ip with IPv4 addresses.
 */
import type { Acl, Id } from "../vocabulary.ts";

/** The bits of an ACL entry's `perms`. */
const BITS = { read: 1, write: 2, create: 4, delete: 8, admin: 16 };

/** What an ACL entry can allow. */
export type Permission = keyof typeof BITS;

/** The sender of a request, and the settings that decide what it may do. */
export interface Caller {
  /** The identities of its connection: its address, and its logins. */
  readonly ids: readonly Id[];
  /** The server's setting skipACL, which allows everything. */
  readonly skipAcl: boolean;
  /** The server's setting enforceQuota, without which no limit refuses a write. */
  readonly enforceQuota: boolean;
}

/** Whether the caller has this permission on a node with this ACL. */
export function may(
  { ids, skipAcl }: Caller,
  permission: Permission,
  acl: readonly Acl[],
): boolean {
  const appliesToCaller = (entry: Acl) =>
    entry.scheme === "world" || ids.some((id) => matches(entry, id));
  const isGranted = acl.some(
    (entry) => (entry.perms & BITS[permission]) !== 0 && appliesToCaller(entry),
  );

  return isGranted || skipAcl || ids.some(({ scheme }) => scheme === "super");
}

/** The ACL that a node stores for the list in a create or setACL; null if the list is invalid. */
export function storedAcl({ ids }: Caller, requested: readonly Acl[]): readonly Acl[] | null {
  const logins = ids.filter(({ scheme }) => scheme === "digest");
  const isValid = ({ scheme, id }: Acl) =>
    (scheme === "world" && id === "anyone") ||
    (scheme === "auth" && logins.length > 0) ||
    (scheme === "digest" && /^[^:]*:[^:]+:*$/.test(id)) ||
    (scheme === "ip" && leadingBits(id) !== null);
  if (requested.length === 0 || !requested.every(isValid)) return null;

  // Duplicates are removed, and then each "auth" entry stands for all of the caller's logins.
  return withoutDuplicates(requested).flatMap((entry) =>
    entry.scheme === "auth" ? logins.map((login) => ({ perms: entry.perms, ...login })) : [entry],
  );
}

/** Of equal entries in a request, a server keeps the first. */
export function withoutDuplicates(acl: readonly Acl[]): Acl[] {
  const byText = new Map(acl.map((entry) => [`${entry.perms} ${entry.scheme} ${entry.id}`, entry]));
  return [...byText.values()];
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
  if (scheme !== "ip") return entry.id === id;

  return leadingBits(id)!.startsWith(leadingBits(entry.id)!);
}

const IPV4_BITS = 32;

/**
 * The bits that an address or a subnet fixes, as a string: `192.0.0.0/3` gives `110`. Returns null
 * if the text is neither.
 */
function leadingBits(text: string): string | null {
  const match = /^(\d+\.\d+\.\d+\.\d+)(?:\/(\d+))?$/.exec(text);
  if (match === null) return null;

  const length = Number(match[2] ?? IPV4_BITS);
  const bytes = match[1]!.split(".");
  const bits = bytes.map((byte) => Number(byte).toString(2).padStart(8, "0")).join("");

  // A byte above 255 makes the string too long.
  return bits.length === IPV4_BITS && length <= IPV4_BITS ? bits.slice(0, length) : null;
}
