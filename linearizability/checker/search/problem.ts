/** The input of the search for one partition of a history. */

export interface Problem {
  readonly name: string;
  readonly entries: readonly Entry[];
  readonly steps: readonly Step[];
  readonly given: ReadonlySet<string>;
  /** Why the partition cannot be judged; null if it can. */
  readonly blind: string | null;
}

/** One operation of a partition. */
export interface Entry {
  /** Index of the operation in the history. */
  readonly op: number;
  /**
   * The operation takes effect between `call` and `end`, on a common time scale; `end` can be
   * Infinity.
   */
  readonly call: number;
  readonly end: number;
  /** Whether the operation may not have taken effect at all. */
  readonly optional: boolean;
  /**
   * Index of an entry that must precede this one regardless of time (an earlier one of the same
   * session); -1 if there is none.
   */
  readonly after: number;
  /**
   * Another such entry: an earlier write of the same lane that was not answered, but took effect.
   */
  readonly afterLost: number;
  /**
   * The previous unanswered request on the same connection; this one takes effect only if that one
   * does.
   */
  readonly prefix: number;
  /**
   * Number of the client for updates; -1 for all others. Updates of one lane are ordered by their
   * index.
   */
  readonly lane: number;
  /**
   * Whether the entry changes no state and is not preceded by an optional one of its lane. It can
   * be ordered as soon as its answer matches, without trying other positions, since any order with
   * a later position remains valid with this one.
   */
  readonly pure: boolean;
  /**
   * Numbers of the things it depends on. Entries without a common number can be ordered either way.
   */
  readonly touches: readonly number[];
  /**
   * The previous one of the entries that are interchangeable with this one, in any lane; -1 if
   * there is none.
   */
  readonly pooled: number;
}

/** A step of an entry: an operation of the history, or the end of a session. */
export type Step =
  | { readonly kind: "op"; readonly op: number }
  /** The statements of a split list about this partition. */
  | { readonly kind: "told"; readonly there: readonly string[]; readonly gone: readonly string[] }
  /**
   * `certain`: the session certainly ended; otherwise the end is ordered only if it deletes
   * something.
   */
  | { readonly kind: "end"; readonly session: number; readonly certain: boolean };
