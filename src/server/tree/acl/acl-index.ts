/**
 * Index of an ACL by identity. A check then costs one lookup per identity of the client instead of
 * comparing each with up to forty thousand entries.
 */

import type { Acl, Id } from "../../../../spec/vocabulary.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import { grantedToIp, type IpPatterns, parseIpPatterns } from "./ip-pattern.ts";

const MAX_ADDRESSES_KEPT = 1024;
/**
 * A check may go through so many entries or identities. One multi can cause a million checks for
 * its events.
 */
const FEW = 16;

/** Indexes are garbage-collected together with their lists. */
const indexes = new WeakMap<readonly Acl[], AclIndex>();
const identityIndexes = new WeakMap<
  readonly Id[],
  { special: Id[]; named: Map<string, Set<string>> }
>();

/** The permissions that the list grants to somebody with these identities. */
export function granted(acl: readonly Acl[], ids: readonly Id[]): number {
  return indexOf(acl).granted(acl.length <= FEW && ids.length > FEW ? relevantTo(acl, ids) : ids);
}

/**
 * Called when a list is stored. Otherwise a few short reads would have to parse millions of
 * addresses at once.
 */
export function indexIfCostly(acl: readonly Acl[]): void {
  if (acl.length > FEW && acl.some(({ scheme }) => scheme === "ip")) indexOf(acl);
}

function indexOf(acl: readonly Acl[]): AclIndex {
  let index = indexes.get(acl);
  if (index === undefined) {
    index = new AclIndex(acl);
    indexes.set(acl, index);
  }
  return index;
}

/** Those of many identities to which a short list may grant something. */
function relevantTo(acl: readonly Acl[], ids: readonly Id[]): readonly Id[] {
  let index = identityIndexes.get(ids);
  if (index === undefined) {
    index = { special: [], named: new Map() };
    for (const { scheme, id } of ids) {
      if (scheme === "ip" || scheme === "super") {
        index.special.push({ scheme, id });
      } else {
        index.named.set(scheme, (index.named.get(scheme) ?? new Set<string>()).add(id));
      }
    }
    identityIndexes.set(ids, index);
  }
  let relevant = index.special;
  for (const entry of acl) {
    if (index.named.get(entry.scheme)?.has(entry.id)) relevant = [...relevant, entry];
  }
  return relevant;
}

class AclIndex {
  #anyone = 0;
  /** Permissions by scheme and id. */
  readonly #byId = new Map<string, Map<string, number>>();
  readonly #patterns: IpPatterns;
  /** Permissions by client address, for addresses that have been checked before. */
  readonly #byAddress = new Map<string, number>();
  /** Permissions of clients with many identities. */
  #byClient: WeakMap<readonly Id[], number> | null = null;

  #askedFor: readonly Id[] | null = null;
  #answered = 0;

  constructor(acl: readonly Acl[]) {
    this.#patterns = parseIpPatterns(acl.filter(({ scheme }) => scheme === "ip"));
    for (const entry of acl) {
      if (entry.scheme === "world" && entry.id === "anyone") {
        this.#anyone |= entry.perms;
      } else if (entry.scheme !== "ip") {
        const ofScheme = this.#byId.get(entry.scheme) ?? new Map<string, number>();
        this.#byId.set(
          entry.scheme,
          ofScheme.set(entry.id, (ofScheme.get(entry.id) ?? 0) | entry.perms),
        );
      }
    }
  }

  granted(ids: readonly Id[]): number {
    // Lists of identities are replaced, never changed, and the same client often asks again.
    if (ids === this.#askedFor) return this.#answered;
    const known = this.#byClient?.get(ids);
    if (known !== undefined) return known;
    let perms = this.#anyone;
    for (const { scheme, id } of ids) {
      if (scheme === "super") {
        perms |= Perms.ALL;
      } else {
        perms |= scheme === "ip" ? this.#toAddress(id) : (this.#byId.get(scheme)?.get(id) ?? 0);
      }
    }
    if (ids.length > FEW) this.#byClient = (this.#byClient ?? new WeakMap()).set(ids, perms);
    this.#askedFor = ids;
    this.#answered = perms;
    return perms;
  }

  #toAddress(address: string): number {
    if (this.#patterns.length === 0) return 0;
    const known = this.#byAddress.get(address);
    if (known !== undefined) return known;
    const perms = grantedToIp(this.#patterns, address);
    if (this.#byAddress.size === MAX_ADDRESSES_KEPT) this.#byAddress.clear();
    this.#byAddress.set(address, perms);
    return perms;
  }
}
