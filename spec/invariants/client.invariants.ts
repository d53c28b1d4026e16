/**
 * The order that each client observes: of its own writes, and of the data that it reads. The model
 * checker evaluates these invariants in every state of whole servers, and the history checker on
 * the records of real ensembles.
 *
 * Each invariant has an `id` and a `name` for reports, a `sentence` that states it, and a function
 * `holds` that evaluates it on a view of the system.
 */

import type { LoggedTxn, WithLog } from "./session.invariants.ts";

/** The committed txns, and what each client has seen of them. */
export interface ClientView {
  /** Committed txns in zxid order. */
  readonly log: readonly LoggedTxn[];

  /** Zxid up to which a quorum has all txns. */
  readonly committedZxid: number;

  readonly clients: readonly {
    /** The largest zxid in any reply. */
    readonly seenZxid: number;
    /** Whether a reply had a smaller zxid than the reply before it. */
    readonly wentBack: boolean;
  }[];
}

/** These must hold in every state. */
export const CLIENT_INVARIANTS = [
  {
    id: "C2",
    name: "WritesInOrder",
    sentence:
      "The writes of a session take effect in the order in which they were sent, " +
      "across all its connections.",
    holds: ({ log }: WithLog) => {
      // A client numbers its requests in ascending order (cxid). A txn with cxid 0 has no request.
      const lastCxids = new Map<string, number>();

      return log.every(({ session, cxid, kind }) => {
        if (kind !== "write" || cxid === 0) return true;

        const previousCxid = lastCxids.get(session) ?? 0;
        lastCxids.set(session, cxid);
        return cxid > previousCxid;
      });
    },
  },
  {
    id: "C4",
    name: "ZxidNeverFalls",
    sentence: "A client never sees older data than before, even on another server.",
    holds: ({ clients }: Pick<ClientView, "clients">) => clients.every(({ wentBack }) => !wentBack),
  },
  {
    id: "C6",
    name: "OnlyCommittedIsSeen",
    sentence: "Clients see only committed data.",
    holds: ({ clients, committedZxid }: Pick<ClientView, "clients" | "committedZxid">) =>
      clients.every(({ seenZxid }) => seenZxid <= committedZxid),
  },
] as const;
