/** A model with its bounds and expected results, identified by name on the command line. */

import type { Model } from "./model.ts";

export interface Search {
  /** `family/variant`. On the command line, the family's name selects all its searches. */
  readonly name: string;
  /** Description of the bounds. */
  readonly bounds: string;
  /** `quick` searches run by default, `long` ones only if they are named in full or with --long. */
  readonly length: "quick" | "long";
  /** Creates a new model, which has its own pools. */
  readonly load: () => Promise<Model<unknown>>;
  readonly symmetry?: boolean;
  /** Maximum level of the search; deeper states are left to random walks. */
  readonly maxDepth?: number;
  /** Exact size of the explored graph; a difference is a failure. */
  readonly expected?: Counts;
}

export interface Counts {
  readonly distinct: number;
  readonly generated: number;
  readonly depth: number;
}

/** A faulty variant of a model, and the property that must detect it. */
export interface Mutant {
  readonly name: string;
  /** What was changed, and why that is wrong. */
  readonly story: string;
  readonly bounds: string;
  readonly load: () => Promise<Model<unknown>>;
  readonly symmetry?: boolean;
  /** The invariant that must fail, or the goal that must not be reached. */
  readonly killer: string;
  /**
   * Number of states in the shortest trace, including the initial one; if the killer is a goal, the
   * number of levels searched.
   */
  readonly depth: number;
}
