/** The guarantee of `sync` (C8). */

export interface SyncWorld {
  /**
   * For each answered sync: the number of writes acknowledged by any server before its request, and
   * of those that its leader knows.
   */
  readonly answered: readonly { readonly acknowledgedBefore: number; readonly known: number }[];
}

export const SYNC_INVARIANTS = [
  {
    id: "C8",
    name: "SyncSeesAcknowledgedWrites",
    sentence:
      "A read after a sync sees every write that was acknowledged before the sync was sent.",
    holds: ({ answered }: SyncWorld) =>
      answered.every(({ acknowledgedBefore, known }) => known >= acknowledgedBefore),
  },
] as const;
