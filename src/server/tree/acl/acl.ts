/**
 * Access control: whether an ACL permits an operation (Apache's ZooKeeperServer.checkACL), and the
 * validation of an ACL that a client wants to store (PrepRequestProcessor.fixupACL).
 *
 * An ACL is a list of entries `scheme:id` with permission bits. A client has a list of identities
 * (`ids`) in the same form: its IP address, and whatever it has authenticated as.
 */
import type { Acl, Id } from "../../../../spec/vocabulary.ts";
import { threshold } from "../../../common/threshold.ts";
import { grantedPerms } from "./acl-index.ts";
import { isIpPattern } from "./ip-pattern.ts";

/** If entries and identities make more pairs than this, an index is used. */
const MAX_PAIRS = threshold("ACL index", 32, 1);

/** A longer id is compared only once, by the index, and not again for each op of a multi. */
const MAX_COMPARED_LENGTH = 256;

/** Encoded size of an entry without its two texts. */
const PERMS_AND_LENGTHS_BYTES = 12;

export { OPEN_ACL } from "./acl-cache.ts";

/**
 * Whether the ACL grants at least one of the permissions `perms` (bits of `Perms`) to a client with
 * these identities. An empty ACL allows everything, and so does an identity of scheme "super".
 */
export function checkAcl(acl: readonly Acl[], perms: number, ids: readonly Id[]): boolean {
  if (acl.length === 0) return true;
  if (isAnyone(acl[0]!) && (acl[0]!.perms & perms) !== 0) return true;

  const pairs = acl.length * (ids.length || 1);
  if (pairs > MAX_PAIRS.value) return (grantedPerms(acl, ids) & perms) !== 0;

  for (let i = 0; i < ids.length; i++) {
    if (ids[i]!.scheme === "super") return true;
  }

  for (let i = 0; i < acl.length; i++) {
    const entry = acl[i]!;
    if ((entry.perms & perms) === 0) continue;
    if (isAnyone(entry)) return true;

    // The index remembers which addresses match, so that they are not parsed for each check.
    if (entry.scheme === "ip") return (grantedPerms(acl, ids) & perms) !== 0;
    if (entry.id.length > MAX_COMPARED_LENGTH) return (grantedPerms(acl, ids) & perms) !== 0;

    for (let j = 0; j < ids.length; j++) {
      const id = ids[j]!;
      if (id.scheme === entry.scheme && id.id === entry.id) return true;
    }
  }

  return false;
}

/** Limits the expansion of "auth" entries. All operations of a request share one such budget. */
export interface AclGrowth {
  /** Number of bytes by which the request may still grow. `fixupAcl` reduces it. */
  left: number;
}

/**
 * The list that a create or setACL stores: without duplicates, and with "auth" replaced by the
 * connection's authenticated ids. Returns null for INVALIDACL, in these cases:
 *
 * - The list is empty.
 * - A scheme is not in `schemes`, or an id is not valid for its scheme.
 * - "auth" is used by a client that has not authenticated.
 * - The expansion exceeds `growth`. (A thousand entries of a client with fifty identities would
 *   become fifty thousand.) So does the repair of ids that were malformed UTF-8.
 */
export function fixupAcl(
  acl: readonly Acl[] | null,
  ids: readonly Id[],
  growth: AclGrowth,
  schemes: readonly string[] = ["digest", "ip"],
): readonly Acl[] | null {
  if (acl === null || acl.length === 0) return null;
  if (acl.length === 1 && isAnyone(acl[0] as Acl)) return acl;

  const fixed: Acl[] = [];
  let expansion: AuthExpansion | null = null;

  const unique = acl.length === 1 ? acl : withoutDuplicates(acl);
  for (const entry of unique) {
    if (entry.scheme === "auth") {
      expansion ??= authExpansionOf(ids, schemes);
      if (expansion.ids.length === 0) return null;

      growth.left -= expansion.bytes;
      if (growth.left < 0) return null;

      for (const { scheme, id } of expansion.ids) fixed.push({ perms: entry.perms, scheme, id });
    } else {
      if (entry.scheme !== "world" && !schemes.includes(entry.scheme)) return null;
      if (!isStorable(entry)) return null;

      growth.left -= bytesOfRepair(entry.id);
      if (growth.left < 0) return null;

      fixed.push(entry);
    }
  }

  return fixed;
}

/** A malformed byte of UTF-8 was read as U+FFFD, which is written as three bytes. */
function bytesOfRepair(id: string): number {
  let bytes = 0;
  for (let at = id.indexOf("\ufffd"); at >= 0; at = id.indexOf("\ufffd", at + 1)) bytes += 2;
  return bytes;
}

/** What an entry "auth" stands for. */
interface AuthExpansion {
  /** The identities that the client has authenticated as. Its address is not one of them. */
  readonly ids: readonly Id[];

  /** The encoded size of one entry for each of them. */
  readonly bytes: number;
}

function authExpansionOf(allIds: readonly Id[], schemes: readonly string[]): AuthExpansion {
  const ids = allIds.filter(({ scheme }) => scheme !== "ip" && schemes.includes(scheme));

  let bytes = 0;
  for (const { scheme, id } of ids) {
    bytes += PERMS_AND_LENGTHS_BYTES + scheme.length + Buffer.byteLength(id);
  }
  return { ids, bytes };
}

/** Keeps the first of equal entries, in order. */
function withoutDuplicates(acl: readonly Acl[]): readonly Acl[] {
  // If all ids differ, as they usually do, no key needs to be built for each entry.
  if (new Set(acl.map(({ id }) => id)).size === acl.length) return acl;

  const seen = new Set<string>();
  return acl.filter((entry, at) => {
    // Repeated entries are decoded to the same object.
    if (entry === acl[at - 1]) return false;

    const { perms, scheme, id } = entry;
    const sizeBefore = seen.size;
    seen.add(`${perms} ${scheme.length} ${scheme}${id}`);
    return seen.size > sizeBefore;
  });
}

/**
 * The list as getACL returns it to a client without ADMIN permission: digests are replaced by "x".
 */
export function redactAcl(acl: readonly Acl[]): readonly Acl[] {
  return acl.map((entry) =>
    entry.scheme === "digest" ? { ...entry, id: `${entry.id.split(":", 1)[0]}:x` } : entry,
  );
}

function isAnyone(entry: Acl): boolean {
  return entry.scheme === "world" && entry.id === "anyone";
}

/** Whether the entry's id is valid for its scheme. */
function isStorable(entry: Acl): boolean {
  switch (entry.scheme) {
    case "world":
      return entry.id === "anyone";
    case "digest":
      return isDigestId(entry.id);
    case "ip":
      return isIpPattern(entry.id);
    case "x509":
      // A distinguished name (RFC 2253) begins with an attribute and its value.
      return /^[^=,]+=/.test(entry.id);
    case "sasl":
      return isPrincipal(entry.id);
    default:
      // A scheme that was added with an authProvider setting.
      return entry.id !== "";
  }
}

/** Whether the id is a plain `name`, or a Kerberos name `name[/host]@realm` (KerberosName). */
function isPrincipal(id: string): boolean {
  return !id.includes("@") || /^[^/@]*(\/[^/@]*)?@[^/@]*$/.test(id);
}

/**
 * Whether the id has the form `user:digest`. The parts are counted like Java's split, which ignores
 * empty parts at the end.
 */
function isDigestId(id: string): boolean {
  const colon = id.indexOf(":");
  if (colon < 0) return false;

  const hasOneColon = id.indexOf(":", colon + 1) < 0;
  if (hasOneColon) return colon < id.length - 1;

  const parts = id.split(":");
  while (parts.length > 0 && parts.at(-1) === "") parts.pop();
  return parts.length === 2;
}
