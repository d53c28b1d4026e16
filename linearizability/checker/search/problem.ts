/**
 * The input of the search for one partition of a history, that is for a group of znodes that can be
 * judged alone. `entries.ts` builds it. The search (wgl.ts) orders the entries, and the model
 * (znode-model.ts) executes their steps.
 */

export interface Problem {
  /** The name of the partition in messages. */
  readonly name: string;

  readonly entries: readonly Entry[];

  /** What each entry does, at the entry's index. */
  readonly steps: readonly Step[];

  /** Znodes outside the partition that are assumed to exist, such as parents. */
  readonly assumedPaths: ReadonlySet<string>;

  /** Why the partition cannot be judged; null if it can. */
  readonly skipReason: string | null;
}

/** Something that the search must place in the order, with the constraints on its position. */
export interface Entry {
  /** Index of the operation in the history; -1 for what the leader does by itself. */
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
   * The entry of the previous unanswered request on the same connection, or -1. This one takes
   * effect only if that one does.
   */
  readonly prefix: number;

  /**
   * A lane holds the updates of one client, which take effect in the order of their indices. -1 for
   * entries that are not updates.
   */
  readonly lane: number;

  /**
   * Whether the entry changes no state and is not preceded by an optional one of its lane. It can
   * be ordered as soon as its answer matches, without trying other positions, since any order with
   * a later position remains valid with this one.
   */
  readonly pure: boolean;

  /**
   * Ids of the znodes and sessions that the entry reads or changes. Entries without a common id can
   * be ordered either way.
   */
  readonly touches: readonly number[];

  /**
   * The previous one of the entries that are interchangeable with this one, in any lane; -1 if
   * there is none.
   */
  readonly previousTwin: number;
}

/**
 * Copies an entry field by field. Objects that are made with `...` do not share one hidden class in
 * V8, and the search then reads them eight times slower.
 */
export function copyOf(entry: Entry): Entry {
  const { op, call, end, optional, after, afterLost, prefix, lane, pure } = entry;
  const { touches, previousTwin } = entry;
  return { op, call, end, optional, after, afterLost, prefix, lane, pure, touches, previousTwin };
}

/** What an entry does: an operation of the history, part of one, or the end of a session. */
export type Step =
  | { readonly kind: "op"; readonly op: number }
  /** What a list of children that spans several partitions says about the znodes of this one. */
  | {
      readonly kind: "statement";
      readonly existing: readonly string[];
      readonly missing: readonly string[];
    }
  /**
   * `certain`: the session certainly ended; otherwise the end is ordered only if it deletes
   * something. `stopsWrites` is false only in a diagnosis, where nodes go without their session.
   */
  | {
      readonly kind: "end";
      readonly session: number;
      readonly certain: boolean;
      readonly stopsWrites: boolean;
    }
  /** The leader deletes a container or a node with a TTL, after `count` earlier such deletions. */
  | { readonly kind: "removal"; readonly path: string; readonly count: number }
  /**
   * A write to another partition. It does nothing here but keep its place in its client's order.
   */
  | { readonly kind: "milestone" };
