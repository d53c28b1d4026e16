/**
 * A map from texts to values that uses no hash, and that finds the keys with which a text begins.
 * Each operation takes time proportional to the length of a key. It is a PATRICIA tree (Morrison
 * 1968): a search looks only at the characters in which keys differ, and compares the whole key at
 * the end. There are at most two nodes for each key.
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
  /** By the character at `depth`. */
  children: Map<number, Node<V>> | null;
}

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
    if (node.depth < common) {
      const below = childFor(node, key) as Node<V>;
      node = attach(node, key, { depth: common, entry: null, children: null });
      attach(node, similar, below);
    }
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
    while (node !== this.#root && node.entry === null && (node.children?.size ?? 0) < 2) {
      const parent = this.#descend(key, node.depth - 1);
      const only = anyChild(node);
      if (only === undefined) {
        parent.children?.delete(key.charCodeAt(parent.depth));
      } else {
        attach(parent, key, only);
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

  /** The keys with which the text begins, shortest first; this includes the text itself. */
  prefixesOf(text: string): string[] {
    const keys: string[] = [];
    let compared = 0;
    for (
      let node: Node<V> | undefined = this.#root;
      node !== undefined;
      node = childFor(node, text)
    ) {
      if (node.entry === null) continue;
      compared = commonLength(text, node.entry.key, compared);
      if (compared < node.depth) break;
      keys.push(node.entry.key);
    }
    return keys;
  }

  /** In no particular order. */
  *entries(): Generator<readonly [string, V]> {
    const nodes = [this.#root];
    for (const { entry, children } of nodes) {
      if (entry !== null) yield [entry.key, entry.value];
      for (const child of children?.values() ?? []) nodes.push(child);
    }
  }

  /** The last node on the way to this key that is not deeper than `depth`. */
  #descend(key: string, depth: number): Node<V> {
    for (let node = this.#root; ; ) {
      const child = childFor(node, key);
      if (child === undefined || child.depth > depth) return node;
      node = child;
    }
  }

  /** A key that has the longest common beginning with this text; "" if the tree is empty. */
  #similarTo(text: string): string {
    let node: Node<V> | undefined = this.#descend(text, Number.POSITIVE_INFINITY);
    while (node?.entry === null) node = anyChild(node);
    return node?.entry?.key ?? "";
  }
}

function childFor<V>(node: Node<V>, key: string): Node<V> | undefined {
  return node.depth < key.length ? node.children?.get(key.charCodeAt(node.depth)) : undefined;
}

function anyChild<V>(node: Node<V>): Node<V> | undefined {
  return node.children?.values().next().value;
}

function attach<V>(parent: Node<V>, key: string, child: Node<V>): Node<V> {
  parent.children ??= new Map();
  parent.children.set(key.charCodeAt(parent.depth), child);
  return child;
}

/** Length of the common beginning of two texts whose first `known` characters are equal. */
function commonLength(a: string, b: string, known: number): number {
  const most = Math.min(a.length, b.length);
  let at = known;
  while (at < most && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return at;
}
