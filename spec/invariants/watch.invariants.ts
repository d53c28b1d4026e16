/** Guarantees for watches (W1–W5), from the view of an observer of the client's replies and events. */

export interface WatchWorld {
  readonly clients: readonly {
    readonly watches: readonly {
      readonly path: string;
      /** The watch reports changes after this zxid. */
      readonly since: number;
    }[];
    /** A reply showed a change before its event arrived. */
    readonly late: boolean;
    /** An event arrived after the event of a later change. */
    readonly disordered: boolean;
    /** An event arrived without a matching watch, or more often than allowed. */
    readonly surplus: boolean;
    /** An event had another type than the change. */
    readonly wrongKind: boolean;
    /** The client's server has applied everything, and everything that it sent has arrived. */
    readonly settled: boolean;
  }[];
  /** Committed changes of data. */
  readonly changes: readonly { readonly path: string; readonly zxid: number }[];
}

/** A world that knows only these things about its clients. */
type WatchView<Known extends keyof WatchWorld["clients"][number]> = Pick<WatchWorld, "changes"> & {
  readonly clients: readonly Pick<WatchWorld["clients"][number], Known>[];
};

export const WATCH_INVARIANTS = [
  {
    id: "W1",
    name: "EventBeforeReply",
    sentence: "A client receives the event before any reply that shows the change.",
    holds: ({ clients }: WatchView<"late">) => clients.every(({ late }) => !late),
  },
  {
    id: "W2",
    name: "EventsInOrder",
    sentence: "Events of one connection come in the order of the changes.",
    holds: ({ clients }: WatchWorld) => clients.every(({ disordered }) => !disordered),
  },
  {
    id: "W3",
    name: "NoSurplusEvents",
    sentence: "A one-shot watch sends one event, a persistent one sends one event for each change.",
    holds: ({ clients }: WatchWorld) => clients.every(({ surplus }) => !surplus),
  },
  {
    id: "W4",
    name: "NoWatchIsLost",
    sentence: "A watch reports the first change after it was set, even if the client reconnected in the meantime.",
    holds: ({ clients, changes }: WatchView<"settled" | "watches">) =>
      clients.every(({ settled, watches }) => {
        return !settled || watches.every(({ path, since }) => !changes.some((c) => c.path === path && c.zxid > since));
      }),
  },
  {
    id: "W5",
    name: "EventTypeMatches",
    sentence: "The event's type matches the change.",
    holds: ({ clients }: WatchWorld) => clients.every(({ wrongKind }) => !wrongKind),
  },
] as const;
