/** Guarantees for clients (C2, C4, C6). */

import type { LoggedTxn, WithLog } from "./session.invariants.ts";

export interface ClientWorld {
  readonly log: readonly LoggedTxn[];
  /** Zxid up to which a quorum has all txns. */
  readonly committedZxid: number;
  readonly clients: readonly {
    /** The largest zxid in a reply, and whether a later reply had a smaller one. */
    readonly seenZxid: number;
    readonly wentBack: boolean;
  }[];
}

export const CLIENT_INVARIANTS = [
  {
    id: "C2",
    name: "WritesInOrder",
    sentence:
      "The writes of a session take effect in the order in which they were sent, " +
      "across all its connections.",
    holds: ({ log }: WithLog) => {
      const last = new Map<string, number>();
      return log.every(({ session, cxid, kind }) => {
        if (kind !== "write" || cxid === 0) return true;
        const before = last.get(session) ?? 0;
        last.set(session, cxid);
        return cxid > before;
      });
    },
  },
  {
    id: "C4",
    name: "ZxidNeverFalls",
    sentence: "A client never sees older data than before, even on another server.",
    holds: ({ clients }: Pick<ClientWorld, "clients">) =>
      clients.every(({ wentBack }) => !wentBack),
  },
  {
    id: "C6",
    name: "OnlyCommittedIsSeen",
    sentence: "Clients see only committed data.",
    holds: ({ clients, committedZxid }: Pick<ClientWorld, "clients" | "committedZxid">) =>
      clients.every(({ seenZxid }) => seenZxid <= committedZxid),
  },
] as const;
