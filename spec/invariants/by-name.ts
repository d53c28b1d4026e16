/**
 * Selects invariants from a list by their names. A checker uses this if it can observe only a part
 * of the system: the history checker, for example, has logs and replies but no server's memory.
 *
 * The result has the types of just those invariants, so the checker must supply only the fields
 * that their `holds` functions read.
 */
export function byName<Invariant extends { readonly name: string }, Name extends Invariant["name"]>(
  invariants: readonly Invariant[],
  ...names: readonly Name[]
): Extract<Invariant, { name: Name }>[] {
  return invariants.filter((invariant): invariant is Extract<Invariant, { name: Name }> =>
    names.includes(invariant.name as Name),
  );
}
