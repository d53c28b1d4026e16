/**
 * The data that the model checker puts into the page of a counterexample. The page shows the run as
 * a sequence diagram, with one lane (column) for each participant.
 */

/** The state of the model at the start, or after one step. */
export interface Frame {
  /** Describes the step that has led here. */
  readonly text: string;
  /** The lane that has acted; null for the environment and at the start. */
  readonly lane: number | null;
  /** The same charts in each frame, with their innermost active states. */
  readonly charts: readonly {
    readonly name: string;
    readonly lane: number;
    readonly chart: string;
    readonly leaves: readonly string[];
  }[];
}
