/**
 * ACL lists, each stored once per tree under a key that nodes refer to (ReferenceCountedACLCache).
 * Lists are equal if their entries are equal and in the same order. Keys are never reused, so that
 * a running snapshot can rely on them.
 */

import type { Acl } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import { TextMap } from "../store/text-map.ts";
import { indexIfCostly } from "./acl-index.ts";

/** Key of world:anyone ALL, which is never in a snapshot's map. */
export const OPEN_ACL_KEY = -1;
export const OPEN_ACL: readonly Acl[] = [{ perms: Perms.ALL, scheme: "world", id: "anyone" }];

interface CachedAcl {
  readonly key: number;
  readonly acl: readonly Acl[];
  readonly text: string;
  uses: number;
}

const MAX_KEY = 2 ** 31 - 1;

export class AclCache {
  readonly #byText = new TextMap<CachedAcl>();
  readonly #byKey = new Map<number, CachedAcl>();
  #lastKey = 0;

  /** Number of different lists in use. */
  get size(): number {
    return this.#byKey.size;
  }

  list(key: number): readonly Acl[] {
    if (key === OPEN_ACL_KEY) return OPEN_ACL;
    const cached = this.#byKey.get(key);
    assert(cached !== undefined, "A node's ACL is in the cache.");
    return cached.acl;
  }

  /** Approximate size of the encoded list; 0 for the open one. */
  bytes(key: number): number {
    return this.#byKey.get(key)?.text.length ?? 0;
  }

  /** Returns the key of this list and increments its use count. */
  use(acl: readonly Acl[]): number {
    if (isOpen(acl)) return OPEN_ACL_KEY;
    const text = textOf(acl);
    let cached = this.#byText.get(text);
    if (cached === undefined) {
      assert(this.#lastKey < MAX_KEY, "A tree never sees 2^31 different ACLs.");
      const copy = acl.map(({ perms, scheme, id }) => ({ perms, scheme, id }));
      indexIfCostly(copy);
      cached = { key: ++this.#lastKey, acl: copy, text, uses: 0 };
      this.#byText.set(text, cached);
      this.#byKey.set(cached.key, cached);
    }
    cached.uses++;
    return cached.key;
  }

  /** Increments the use count. */
  retain(key: number): void {
    if (key === OPEN_ACL_KEY) return;
    this.#byKey.get(key)!.uses++;
  }

  release(key: number): void {
    if (key === OPEN_ACL_KEY) return;
    const cached = this.#byKey.get(key)!;
    if (--cached.uses > 0) return;
    this.#byKey.delete(key);
    this.#byText.delete(cached.text);
  }

  /** Removes all lists. Their keys are still not reused. */
  clear(): void {
    this.#byKey.clear();
    this.#byText.clear();
  }

  forEach(visit: (key: number, acl: readonly Acl[]) => void): void {
    for (const cached of this.#byKey.values()) visit(cached.key, cached.acl);
  }
}

function isOpen(acl: readonly Acl[]): boolean {
  if (acl.length !== 1) return false;
  const only = acl[0]!;
  return only.perms === Perms.ALL && only.scheme === "world" && only.id === "anyone";
}

/** The lengths before each text make the result unambiguous. */
function textOf(acl: readonly Acl[]): string {
  let text = "";
  for (const { perms, scheme, id } of acl) {
    text += `${perms} ${scheme.length} ${id.length} ${scheme}${id}`;
  }
  return text;
}
