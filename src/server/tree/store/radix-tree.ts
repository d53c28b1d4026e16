/**
 * A map with string keys that uses no hash, and that can list the keys that are prefixes of a given
 * string. The watch table finds the recursive watches above a path with it, and TextMap stores its
 * very long keys in it.
 *
 * It is a PATRICIA tree (Morrison 1968): a search looks only at the characters in which keys
 * differ, and compares the whole key at the end. Each operation takes time proportional to the
 * length of a key, and there are at most two nodes for each key. With "/app", "/app/a" and "/apt":
 *
 *     root -"/"-> depth 3 -+-"p"-> depth 4: "/app" -"/"-> depth 6: "/app/a"
 *                          +-"t"-> depth 4: "/apt"
 */

interface Entry<V> {
  readonly key: string;
  readonly value: V;
}

/** Each node except the root has an entry, or at least two children. */
interface Node<V> {
  /** All keys in and below this node have the same first `depth` characters. */
  readonly depth: number;

  /** The key of length `depth`, if there is one. */
  entry: Entry<V> | null;

  /** The subtrees, by the code of the character that their keys have at index `depth`. */
  children: Map<number, Node<V>> | null;
}

/** A map from strings to values of type V. `get`, `set`, `delete` and `clear` work as in a Map. */
export class RadixTree<V> {
  size = 0;
  readonly #root: Node<V> = { depth: 0, entry: null, children: null };

  get(key: string): V | undefined {
    const { entry } = this.#descend(key, key.length);
    return entry?.key === key ? entry.value : undefined;
  }

  set(key: string, value: V): void {
    const similar = this.#similarTo(key);
    const common = commonLength(key, similar, 0);
    let node = this.#descend(key, common);

    // If the key branches off between `node` and its child, a new node is needed at the fork.
    if (node.depth < common) {
      const below = childFor(node, key) as Node<V>;
      node = attach(node, key, { depth: common, entry: null, children: null });
      attach(node, similar, below);
    }

    // Unless the key ends at this node, it gets a leaf of its own.
    if (node.depth < key.length) {
      node = attach(node, key, { depth: key.length, entry: null, children: null });
    }

    if (node.entry === null) this.size++;
    node.entry = { key, value };
  }

  /** Returns false if there was no such key. */
  delete(key: string): boolean {
    let node = this.#descend(key, key.length);
    if (node.entry?.key !== key) return false;

    node.entry = null;
    this.size--;

    // Remove the nodes that no longer have an entry or a fork. An only child moves up.
    while (node !== this.#root && node.entry === null && (node.children?.size ?? 0) < 2) {
      const parent = this.#descend(key, node.depth - 1);
      const onlyChild = anyChild(node);
      if (onlyChild === undefined) {
        parent.children?.delete(key.charCodeAt(parent.depth));
      } else {
        attach(parent, key, onlyChild);
      }
      node = parent;
    }

    return true;
  }

  clear(): void {
    this.#root.entry = null;
    this.#root.children = null;
    this.size = 0;
  }

  /** The keys that are prefixes of `text`, shortest first. A key equal to `text` is included. */
  prefixesOf(text: string): string[] {
    const keys: string[] = [];
    let compared = 0;

    for (
      let node: Node<V> | undefined = this.#root;
      node !== undefined;
      node = childFor(node, text)
    ) {
      if (node.entry === null) continue;

      // The descent has skipped characters, so they are compared now, each only once.
      compared = commonLength(text, node.entry.key, compared);
      if (compared < node.depth) break;
      keys.push(node.entry.key);
    }

    return keys;
  }

  /** All keys with their values, in no particular order. */
  *entries(): Generator<readonly [string, V]> {
    // Breadth first: the array grows while the loop runs over it.
    const nodes = [this.#root];
    for (const { entry, children } of nodes) {
      if (entry !== null) yield [entry.key, entry.value];
      for (const child of children?.values() ?? []) nodes.push(child);
    }
  }

  /** The last node on the way to this key that is not deeper than `depth`. */
  #descend(key: string, depth: number): Node<V> {
    for (let node = this.#root; ;) {
      const child = childFor(node, key);
      if (child === undefined || child.depth > depth) return node;
      node = child;
    }
  }

  /** A key that has the longest common prefix with `text`; "" if the tree is empty. */
  #similarTo(text: string): string {
    let node: Node<V> | undefined = this.#descend(text, Number.POSITIVE_INFINITY);
    while (node?.entry === null) node = anyChild(node);
    return node?.entry?.key ?? "";
  }
}

/** The child in which a search for `key` continues. */
function childFor<V>(node: Node<V>, key: string): Node<V> | undefined {
  return node.depth < key.length ? node.children?.get(key.charCodeAt(node.depth)) : undefined;
}

function anyChild<V>(node: Node<V>): Node<V> | undefined {
  return node.children?.values().next().value;
}

/** Makes `child` the subtree of `parent` in which `key` belongs, and returns `child`. */
function attach<V>(parent: Node<V>, key: string, child: Node<V>): Node<V> {
  parent.children ??= new Map();
  parent.children.set(key.charCodeAt(parent.depth), child);
  return child;
}

/** Parts of this length are compared natively, which is many times faster than a loop. */
const BLOCK_LENGTH = 1024;

/** Length of the common prefix of two strings whose first `known` characters are equal. */
function commonLength(a: string, b: string, known: number): number {
  const maxLength = Math.min(a.length, b.length);
  let length = known;

  for (let end = length + BLOCK_LENGTH; end <= maxLength; end += BLOCK_LENGTH) {
    if (a.slice(length, end) !== b.slice(length, end)) break;
    length = end;
  }

  while (length < maxLength && a.charCodeAt(length) === b.charCodeAt(length)) length++;
  return length;
}
