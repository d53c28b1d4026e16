/**
 * A counterexample as a file: the model checker writes it, and model-tests/conformance/replay
 * repeats it on real servers.
 */
import * as S from "effect/Schema";

export const ReplayFile = S.Struct({
  /** Name of a search or of a mutant, and the violated property. */
  check: S.String,
  property: S.String,
  kind: S.optionalWith(S.String, { default: () => "always" }),
  /** The index of the initial state, and then of the chosen successor at each step. */
  ordinals: S.Array(S.NonNegativeInt),
  /** The same steps for human readers. */
  actions: S.optional(S.Array(S.Unknown)),
});
export type ReplayFile = typeof ReplayFile.Type;
