/** Sizes in bytes by the first element of a path (ZooKeeper's write_per_namespace). */
import { Distribution } from "./series.ts";

/** Further namespaces are counted together, because clients decide how many there are. */
export const MOST_NAMESPACES = 100;
/** Longer names are counted with the further ones, because each is printed five times in every `mntr`. */
const MOST_NAME_CHARACTERS = 255;
/** No node can have this name. */
export const OTHER_NAMESPACES = "/other";

export class NamespaceSizes {
  readonly #byName = new Map<string, Distribution>();
  #lastPrefix = "//";
  #last = new Distribution();

  /** The root belongs to no namespace. */
  add(path: string, size: number): void {
    // Most writes are in the same namespace as the one before, which is found without creating a string.
    if (!path.startsWith(this.#lastPrefix)) {
      if (path.length < 2) return;
      const end = path.indexOf("/", 1);
      const name = end < 0 ? path.slice(1) : path.slice(1, end);
      this.#last = this.#sizesOf(name.length > MOST_NAME_CHARACTERS ? OTHER_NAMESPACES : name);
      this.#lastPrefix = `/${name}/`;
    }
    this.#last.add(size);
  }

  entries(): Iterable<readonly [namespace: string, sizes: Distribution]> {
    return this.#byName;
  }

  rotate(): void {
    for (const sizes of this.#byName.values()) sizes.rotate();
  }

  #sizesOf(name: string): Distribution {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    if (this.#byName.size >= MOST_NAMESPACES && name !== OTHER_NAMESPACES) return this.#sizesOf(OTHER_NAMESPACES);
    const sizes = new Distribution();
    // A copy, because a slice of a string keeps the whole path in memory.
    this.#byName.set([...name].join(""), sizes);
    return sizes;
  }
}
