/**
 * Index of an ACL by identity. A check then costs one lookup per identity of the client instead of comparing each
 * with up to forty thousand entries.
 */

import type { Acl, Id } from "../../spec/vocabulary.ts";
import { Perms } from "../protocol/opcodes.ts";
import { matchesIp } from "./ip-pattern.ts";

const MOST_ADDRESSES_KEPT = 1024;

/** Indexes are garbage-collected together with their lists. */
const indexes = new WeakMap<readonly Acl[], AclIndex>();

/** The permissions that the list grants to somebody with these identities. */
export function granted(acl: readonly Acl[], ids: readonly Id[]): number {
  let index = indexes.get(acl);
  if (index === undefined) {
    index = new AclIndex(acl);
    indexes.set(acl, index);
  }
  return index.granted(ids);
}

class AclIndex {
  #anyone = 0;
  /** Permissions by scheme and id. */
  readonly #byId = new Map<string, Map<string, number>>();
  readonly #patterns: Acl[] = [];
  /** Permissions by client address, for addresses that have been checked before. */
  readonly #byAddress = new Map<string, number>();

  #askedFor: readonly Id[] | null = null;
  #answered = 0;

  constructor(acl: readonly Acl[]) {
    for (const entry of acl) {
      if (entry.scheme === "world" && entry.id === "anyone") this.#anyone |= entry.perms;
      else if (entry.scheme === "ip") this.#patterns.push(entry);
      else {
        const ofScheme = this.#byId.get(entry.scheme) ?? new Map<string, number>();
        this.#byId.set(entry.scheme, ofScheme.set(entry.id, (ofScheme.get(entry.id) ?? 0) | entry.perms));
      }
    }
  }

  granted(ids: readonly Id[]): number {
    // Lists of identities are replaced, never changed, and the same client often asks again.
    if (ids === this.#askedFor) return this.#answered;
    let perms = this.#anyone;
    for (const { scheme, id } of ids) {
      if (scheme === "super") perms |= Perms.ALL;
      else perms |= scheme === "ip" ? this.#toAddress(id) : (this.#byId.get(scheme)?.get(id) ?? 0);
    }
    this.#askedFor = ids;
    this.#answered = perms;
    return perms;
  }

  #toAddress(address: string): number {
    if (this.#patterns.length === 0) return 0;
    const known = this.#byAddress.get(address);
    if (known !== undefined) return known;
    let perms = 0;
    for (const pattern of this.#patterns) if (matchesIp(pattern.id, address)) perms |= pattern.perms;
    if (this.#byAddress.size === MOST_ADDRESSES_KEPT) this.#byAddress.clear();
    this.#byAddress.set(address, perms);
    return perms;
  }
}
