/** A model with its bounds, identified by name on the command line. */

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
}
