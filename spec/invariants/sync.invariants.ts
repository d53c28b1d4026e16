/**
 * The guarantee of the request `sync`, which the model checker evaluates in every state.
 *
 * A server answers reads from its own tree, which may be behind. A client that needs fresh data
 * sends a `sync` first. The danger is a leader that has been replaced without noticing: if it
 * answered a `sync`, its client would miss the writes that the new leader has acknowledged.
 */

/** The syncs of a run. Both numbers are positions in the order of all writes, such as zxids. */
export interface SyncView {
  readonly answered: readonly {
    /** How far writes had been acknowledged, by any server, when the sync was sent. */
    readonly acknowledgedBefore: number;
    /** How far the server that answered the sync knew the writes. */
    readonly known: number;
  }[];
}

/** This must hold in every state. `id` and `name` appear in reports; `sentence` states the rule. */
export const SYNC_INVARIANTS = [
  {
    id: "C8",
    name: "SyncSeesAcknowledgedWrites",
    sentence:
      "A read after a sync sees every write that was acknowledged before the sync was sent.",
    holds: ({ answered }: SyncView) =>
      answered.every(({ acknowledgedBefore, known }) => known >= acknowledgedBefore),
  },
] as const;
