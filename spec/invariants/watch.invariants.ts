/**
 * The guarantees for watches. The model checker evaluates them in every state of whole servers, by
 * comparing the replies and watch events that each client has received with the committed changes.
 */

/** The watches of all clients, and the changes that they must report. */
export interface WatchView {
  readonly clients: readonly {
    /** The watches that the client has set, and that have not fired yet. */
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

/**
 * These must hold in every state. `id` and `name` appear in reports; `sentence` states the rule.
 */
export const WATCH_INVARIANTS = [
  {
    id: "W1",
    name: "EventBeforeReply",
    sentence: "A client receives the event before any reply that shows the change.",
    holds: ({ clients }: WatchView) => clients.every(({ late }) => !late),
  },
  {
    id: "W4",
    name: "NoWatchIsLost",
    sentence:
      "A watch reports the first change after it was set, " +
      "even if the client reconnected in the meantime.",
    holds: ({ clients, changes }: WatchView) =>
      clients.every(({ settled, watches }) => {
        // Until then, the event may still be on its way.
        if (!settled) return true;

        return watches.every(
          ({ path, since }) =>
            !changes.some((change) => change.path === path && change.zxid > since),
        );
      }),
  },
] as const;
