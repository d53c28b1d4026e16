/**
 * Writes values and states of the abstract protocol (spec/proof) as text, for counterexamples and
 * for the failures of the refinement check.
 */
import type { Name, Term } from "../../../spec/proof/logic.ts";
import type { Bindings, Cell, Interpretation, State } from "./state.ts";
import { freeNames, isVariable, partsOf, tuples } from "./terms.ts";

/** The values of these names, such as `s = s1, e = 2`. */
export const describeBindings = (
  { show }: Interpretation,
  names: readonly Name[],
  bindings: Bindings,
): string => names.map(({ name, sort }) => `${name} = ${show(sort, bindings[name]!)}`).join(", ");

/** One entry of a state variable, such as `acceptedEpoch(s1) = 2` or `not alarmed(s2)`. */
export function describeCell(
  { show }: Interpretation,
  [{ name, params, sort }, args, value]: Cell,
): string {
  const entry =
    args.length === 0
      ? name
      : `${name}(${params.map((param, at) => show(param.sort, args[at]!)).join(", ")})`;

  if (typeof value === "number") return `${entry} = ${show(sort, value)}`;
  return value ? entry : `not ${entry}`;
}

/** The entries of the state that these guards of an action read. */
export function describeReads(
  state: State,
  guards: readonly Term[],
  params: readonly Name[],
  args: Bindings,
): string[] {
  const { interpretation } = state;
  const lines = guards
    .flatMap((guard) => [...partsOf(guard)])
    .flatMap((part) => {
      // Of the constants, only a session's timeout is a value that the reader cannot know.
      if (part.kind !== "application") return [];
      if (!isVariable(part.of) && part.of.name !== "timeout") return [];

      // A name that is not a parameter is bound by a quantifier, so all its values are read.
      const quantified = freeNames(part).filter((name) => !params.includes(name));
      return tuples(quantified.map(({ sort }) => interpretation.domain(sort))).map((values) => {
        const bindings = Object.fromEntries(quantified.map(({ name }, at) => [name, values[at]!]));
        const indices = part.args.map(
          (arg) => state.evaluate(arg, { ...args, ...bindings }) as number,
        );
        const value = state.evaluate(part, { ...args, ...bindings });
        return describeCell(interpretation, [part.of, indices, value]);
      });
    });

  return [...new Set(lines)];
}
