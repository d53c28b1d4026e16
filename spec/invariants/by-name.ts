/**
 * Some invariants of a list. A check can evaluate only those that its view of the world is
 * sufficient for.
 */
export function byName<T extends { readonly name: string }, N extends T["name"]>(
  all: readonly T[],
  ...names: readonly N[]
): Extract<T, { name: N }>[] {
  return all.filter((one): one is Extract<T, { name: N }> => names.includes(one.name as N));
}
