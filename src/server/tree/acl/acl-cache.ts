/**
 * The ACLs of a tree (Apache's ReferenceCountedACLCache). Many znodes have the same ACL, so each
 * list is stored once, and a node holds only the list's integer key. A list is removed when the
 * last node stops using it.
 *
 * Lists are equal if their entries are equal and in the same order. The key of a removed list may
 * be given to another one. A running snapshot does not notice that: it writes the lists, and each
 * node's key, as they were at its start.
 */

import type { Acl } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import { threshold } from "../../../common/threshold.ts";
import { TextMap } from "../store/text-map.ts";
import { indexIfCostly } from "./acl-index.ts";

/** Key of the open ACL. That list is not stored in the cache, nor in a snapshot's map of ACLs. */
export const OPEN_ACL_KEY = -1;

/** The ACL that allows everything to everyone (ZooDefs.Ids.OPEN_ACL_UNSAFE). */
export const OPEN_ACL: readonly Acl[] = [{ perms: Perms.ALL, scheme: "world", id: "anyone" }];

interface CachedAcl {
  readonly key: number;
  readonly acl: readonly Acl[];
  /** The list as a string, by which equal lists are found. */
  readonly text: string;
  uses: number;
}

/**
 * After this key, the search for a free one begins at 1 again. It may pass as many keys as there
 * are lists, and the result still fits into one word of a node's record.
 */
const LAST_KEY = threshold("ACL keys", 2 ** 30, 3);

/** Interns ACLs, and counts their uses. */
export class AclCache {
  readonly #byText = new TextMap<CachedAcl>();
  readonly #byKey = new Map<number, CachedAcl>();
  #lastKey = 0;
  #memoryBytes = 0;

  /**
   * Lists that are no longer used, but still in `#byText`. V8's Map gets slower each time that the
   * same key is deleted and added again, which one multi could do thousands of times.
   */
  readonly #unused: CachedAcl[] = [];

  /** Number of different lists in use. */
  get size(): number {
    return this.#byKey.size;
  }

  /** About how much of the heap these lists take, in bytes. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** By how much `memoryBytes` would grow for a node with this list: 0 if it is in use already. */
  memoryToAdd(acl: readonly Acl[]): number {
    if (isOpen(acl)) return 0;

    const text = textOf(acl);
    const isInUse = (this.#byText.get(text)?.uses ?? 0) > 0;
    return isInUse ? 0 : memoryOf({ acl, text });
  }

  /** The list with this key, which must be in use. */
  list(key: number): readonly Acl[] {
    if (key === OPEN_ACL_KEY) return OPEN_ACL;

    const cached = this.#byKey.get(key);
    assert(cached !== undefined, "The ACL of every znode is in the ACL cache.");
    return cached.acl;
  }

  /** Approximate size in bytes of the encoded list; 0 for the open ACL. */
  bytes(key: number): number {
    return this.#byKey.get(key)?.text.length ?? 0;
  }

  /** Returns the key of this list and increments its use count. A new list is copied and stored. */
  use(acl: readonly Acl[]): number {
    if (isOpen(acl)) return OPEN_ACL_KEY;

    const text = textOf(acl);
    let cached = this.#byText.get(text);
    if (cached === undefined || cached.uses === 0) {
      const copy = acl.map(({ perms, scheme, id }) => ({ perms, scheme, id }));
      indexIfCostly(copy);

      cached = { key: this.#takeKey(), acl: copy, text, uses: 0 };
      this.#byText.set(text, cached);
      this.#byKey.set(cached.key, cached);
      this.#memoryBytes += memoryOf(cached);
    }

    cached.uses++;
    return cached.key;
  }

  #takeKey(): number {
    this.#lastKey = this.#lastKey < LAST_KEY.value ? this.#lastKey + 1 : 1;
    while (this.#byKey.has(this.#lastKey)) this.#lastKey++;
    return this.#lastKey;
  }

  /** Increments the use count of a list that is already stored. */
  retain(key: number): void {
    if (key === OPEN_ACL_KEY) return;
    this.#byKey.get(key)!.uses++;
  }

  /** Decrements the use count, and removes the list when the count reaches 0. */
  release(key: number): void {
    if (key === OPEN_ACL_KEY) return;

    const cached = this.#byKey.get(key)!;
    cached.uses--;
    if (cached.uses > 0) return;

    this.#byKey.delete(key);
    this.#unused.push(cached);
    this.#memoryBytes -= memoryOf(cached);
  }

  /** Frees the memory of the lists that `release` has removed. To be called after each txn. */
  forgetUnused(): void {
    for (let cached = this.#unused.pop(); cached !== undefined; cached = this.#unused.pop()) {
      if (this.#byText.get(cached.text) === cached) this.#byText.delete(cached.text);
    }
  }

  /** Removes all lists. */
  clear(): void {
    this.#byKey.clear();
    this.#byText.clear();
    this.#unused.length = 0;
    this.#memoryBytes = 0;
  }

  forEach(visit: (key: number, acl: readonly Acl[]) => void): void {
    for (const cached of this.#byKey.values()) visit(cached.key, cached.acl);
  }
}

/** What V8 needs for a stored list, besides its entries. */
const LIST_BYTES = 320;

/** What V8 needs for an entry of a stored list, besides its texts. */
const ACL_ENTRY_MEMORY_BYTES = 128;

/**
 * About how much of the heap a stored list takes. Each scheme and id is there twice: in its entry,
 * and in the list's text.
 */
function memoryOf({ acl, text }: Pick<CachedAcl, "acl" | "text">): number {
  return LIST_BYTES + acl.length * ACL_ENTRY_MEMORY_BYTES + 2 * Buffer.byteLength(text);
}

function isOpen(acl: readonly Acl[]): boolean {
  if (acl.length !== 1) return false;
  const only = acl[0]!;
  return only.perms === Perms.ALL && only.scheme === "world" && only.id === "anyone";
}

/** The text of a list is needed when its write is prepared, and again when that is applied. */
const texts = new WeakMap<readonly Acl[], string>();

/** A string that only equal lists share. The lengths of scheme and id make it unambiguous. */
function textOf(acl: readonly Acl[]): string {
  const known = texts.get(acl);
  if (known !== undefined) return known;

  let text = "";
  for (const { perms, scheme, id } of acl) {
    text += `${perms} ${scheme.length} ${id.length} ${scheme}${id}`;
  }

  // Most lists have one entry. Building their text again is faster than putting it into `texts`.
  if (acl.length > 1) texts.set(acl, text);
  return text;
}
