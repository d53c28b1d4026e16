/**
 * Fast permission checks for long ACLs, for ACLs with IP patterns, and for clients with many
 * identities (the `scheme:id` pairs that a connection has authenticated as). `checkAcl` in acl.ts
 * handles the common small cases itself.
 *
 * An ACL is indexed by identity. A check then costs one lookup per identity of the client, instead
 * of comparing each identity with up to forty thousand entries. Neither ACLs nor lists of
 * identities are ever changed in place, so indexes and results are cached by the identity of the
 * array.
 */

import type { Acl, Id } from "../../../../spec/vocabulary.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import { threshold } from "../../../common/threshold.ts";
import { grantedToIp, type IpPatterns, parseIpPatterns } from "./ip-pattern.ts";

/** An index remembers its result for this many client addresses, and then starts again. */
const MAX_ADDRESSES_KEPT = 1024;

/**
 * A list of up to this many entries or identities is short enough to be scanned in each check. The
 * number is low because the watch events of one multi can cause a million checks.
 */
const MAX_SCANNED = threshold("scanned identities", 16, 1);

/** The identities of one client, arranged for lookups. */
interface IdentityIndex {
  /** Those of the schemes "ip" and "super", which can match without being equal to an entry. */
  readonly special: Id[];

  /** The ids of all others, by scheme. */
  readonly named: Map<string, Set<string>>;
}

// Indexes are garbage-collected together with their lists.
const indexes = new WeakMap<readonly Acl[], AclIndex>();
const identityIndexes = new WeakMap<readonly Id[], IdentityIndex>();

/** The permissions (bits of `Perms`) that the ACL grants to a client with these identities. */
export function grantedPerms(acl: readonly Acl[], ids: readonly Id[]): number {
  const isAclShorter = acl.length <= MAX_SCANNED.value && ids.length > MAX_SCANNED.value;
  return indexOf(acl).grantedPerms(isAclShorter ? relevantTo(acl, ids) : ids);
}

/**
 * Builds the index of a long list when the list is stored. If that were left to the first check,
 * one short multi could make the server index millions of entries at once.
 */
export function indexIfCostly(acl: readonly Acl[]): void {
  if (acl.length > MAX_SCANNED.value) indexOf(acl);
}

function indexOf(acl: readonly Acl[]): AclIndex {
  let index = indexes.get(acl);
  if (index === undefined) {
    index = new AclIndex(acl);
    indexes.set(acl, index);
  }
  return index;
}

/** Selects, from a client's many identities, those to which a short ACL may grant something. */
function relevantTo(acl: readonly Acl[], ids: readonly Id[]): readonly Id[] {
  const index = identityIndexOf(ids);

  let relevant = index.special;
  for (const entry of acl) {
    if (index.named.get(entry.scheme)?.has(entry.id)) relevant = [...relevant, entry];
  }
  return relevant;
}

function identityIndexOf(ids: readonly Id[]): IdentityIndex {
  const cached = identityIndexes.get(ids);
  if (cached !== undefined) return cached;

  const index: IdentityIndex = { special: [], named: new Map() };
  for (const { scheme, id } of ids) {
    if (scheme === "ip" || scheme === "super") {
      index.special.push({ scheme, id });
    } else {
      const ofScheme = index.named.get(scheme) ?? new Set<string>();
      ofScheme.add(id);
      index.named.set(scheme, ofScheme);
    }
  }

  identityIndexes.set(ids, index);
  return index;
}

/** One ACL, arranged for lookups, with caches of its results. */
class AclIndex {
  /** Permissions of world:anyone. */
  #anyone = 0;

  /** Permissions by scheme and id. */
  readonly #byId = new Map<string, Map<string, number>>();

  /** The entries of scheme "ip". */
  readonly #patterns: IpPatterns;

  /** Permissions by client address, for addresses that have been checked before. */
  readonly #byAddress = new Map<string, number>();

  /** Permissions of clients with many identities that have been checked before. */
  #byClient: WeakMap<readonly Id[], number> | null = null;

  /** The identities of the last check, and its result. */
  #lastIds: readonly Id[] | null = null;
  #lastPerms = 0;

  constructor(acl: readonly Acl[]) {
    this.#patterns = parseIpPatterns(acl.filter(({ scheme }) => scheme === "ip"));

    for (const entry of acl) {
      if (entry.scheme === "world" && entry.id === "anyone") {
        this.#anyone |= entry.perms;
      } else if (entry.scheme !== "ip") {
        const ofScheme = this.#byId.get(entry.scheme) ?? new Map<string, number>();
        ofScheme.set(entry.id, (ofScheme.get(entry.id) ?? 0) | entry.perms);
        this.#byId.set(entry.scheme, ofScheme);
      }
    }
  }

  grantedPerms(ids: readonly Id[]): number {
    // Lists of identities are replaced, never changed, and the same client often asks again.
    if (ids === this.#lastIds) return this.#lastPerms;
    const cached = this.#byClient?.get(ids);
    if (cached !== undefined) return cached;

    let perms = this.#anyone;
    for (const { scheme, id } of ids) {
      if (scheme === "super") {
        perms |= Perms.ALL;
      } else if (scheme === "ip") {
        perms |= this.#grantedToAddress(id);
      } else {
        perms |= this.#byId.get(scheme)?.get(id) ?? 0;
      }
    }

    if (ids.length > MAX_SCANNED.value) {
      this.#byClient ??= new WeakMap();
      this.#byClient.set(ids, perms);
    }
    this.#lastIds = ids;
    this.#lastPerms = perms;
    return perms;
  }

  #grantedToAddress(address: string): number {
    if (this.#patterns.length === 0) return 0;

    const cached = this.#byAddress.get(address);
    if (cached !== undefined) return cached;

    const perms = grantedToIp(this.#patterns, address);
    if (this.#byAddress.size === MAX_ADDRESSES_KEPT) this.#byAddress.clear();
    this.#byAddress.set(address, perms);
    return perms;
  }
}
