/** Guarantees for watches, from the view of an observer of the client's replies and events. */

export interface WatchWorld {
  readonly clients: readonly {
    readonly watches: readonly {
      readonly path: string;
      /** The watch reports changes after this zxid. */
      readonly since: number;
    }[];
    /** A reply showed a change before its event arrived. */
    readonly late: boolean;
    /** The client's server has applied everything, and everything that it sent has arrived. */
    readonly settled: boolean;
  }[];
  /** Committed changes of data. */
  readonly changes: readonly { readonly path: string; readonly zxid: number }[];
}

export const WATCH_INVARIANTS = [
  {
    id: "W1",
    name: "EventBeforeReply",
    sentence: "A client receives the event before any reply that shows the change.",
    holds: ({ clients }: WatchWorld) => clients.every(({ late }) => !late),
  },
  {
    id: "W4",
    name: "NoWatchIsLost",
    sentence:
      "A watch reports the first change after it was set, " +
      "even if the client reconnected in the meantime.",
    holds: ({ clients, changes }: WatchWorld) =>
      clients.every(({ settled, watches }) => {
        return (
          !settled ||
          watches.every(
            ({ path, since }) => !changes.some((c) => c.path === path && c.zxid > since),
          )
        );
      }),
  },
] as const;
