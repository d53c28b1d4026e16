/**
 * Delta debugging: finds the operations that can be removed from a history without losing the
 * violation. Operations are plain indices here; the caller decides whether a smaller set still
 * shows the violation.
 */

export interface Shrinkable {
  /** Operations that are removed together first, such as all of one znode, or all reads. */
  readonly groups: Iterable<(i: number) => boolean>;

  /**
   * Tries to remove operations. Returns the remaining ones if they still show the violation, and
   * otherwise `kept` itself.
   */
  readonly without: (kept: number[], gone: (i: number) => boolean) => number[];

  /** Whether to stop because the effort is used up. */
  readonly isSpent: () => boolean;
}

/** Removes whole groups, then smaller and smaller parts, starting at the end. */
export function shrink(all: number[], { groups, without, isSpent }: Shrinkable): number[] {
  let kept = all;
  for (const group of groups) kept = without(kept, group);

  for (
    let size = Math.ceil(kept.length / 2);
    size >= 1 && !isSpent();
    size = Math.floor(size / 2)
  ) {
    for (let at = kept.length - size; at > -size; at -= size) {
      const gone = new Set(kept.slice(Math.max(0, at), at + size));
      kept = without(kept, (i) => gone.has(i));
    }
  }
  return kept;
}
