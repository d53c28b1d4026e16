/**
 * Properties of sessions, as the log and the clients show them. Their times and nodes are judged by
 * the simulator's oracle.
 */

export interface TxnHeader {
  readonly zxid: number;
  readonly session: string;
  readonly cxid: number;
  /** "error": the txn has a zxid but changed nothing. */
  readonly kind: "open" | "close" | "write" | "error";
}

/** Committed txns in zxid order. */
export interface WithLog {
  readonly log: readonly TxnHeader[];
}

export interface LoggedTxn extends TxnHeader {
  /** The path that was written; "" if there is none. */
  readonly path: string;
  /** Whether it creates an ephemeral node there. */
  readonly ephemeral: boolean;
}

export interface SessionWorld {
  readonly log: readonly LoggedTxn[];
  readonly clients: readonly {
    readonly phase: string;
    readonly session: string;
    /** Whether a reply contained SESSIONMOVED. */
    readonly toldMoved: boolean;
    /** Whether only its server knows its session, which then ends without a txn. */
    readonly local?: boolean;
  }[];
}

export const SESSION_INVARIANTS = [
  {
    id: "S1",
    name: "SessionIdsAreNew",
    sentence: "No session id is used twice.",
    holds: ({ log }: WithLog) =>
      distinct(log.filter(({ kind }) => kind === "open").map(({ session }) => session)),
  },
  {
    id: "S3",
    name: "CloseIsFinal",
    sentence: "After its closeSession no request of a session succeeds.",
    holds: ({ log }: WithLog) =>
      log.every(
        ({ kind, session }, at) =>
          kind !== "close" || log.slice(at + 1).every((later) => isMute(later, session)),
      ),
  },
  {
    id: "S6",
    name: "NoSessionMovedReply",
    sentence:
      "If another server has taken over a client's session, " +
      "the old server closes the connection instead of answering SESSIONMOVED.",
    holds: ({ clients }: Pick<SessionWorld, "clients">) =>
      clients.every(({ toldMoved }) => !toldMoved),
  },
  {
    id: "S9",
    name: "ExpiredOnlyIfClosed",
    sentence: "A client is told that its session has expired only if the session was closed.",
    holds: ({ log, clients }: Pick<SessionWorld, "log" | "clients">) =>
      clients.every(
        ({ phase, session, local }) => phase !== "expired" || local || isClosed(log, session),
      ),
  },
] as const;

function isClosed(log: readonly LoggedTxn[], session: string): boolean {
  return log.some((txn) => txn.kind === "close" && txn.session === session);
}

function isMute({ kind, session }: TxnHeader, closed: string): boolean {
  // Client and expiry may close the session at the same time.
  return session !== closed || kind === "error" || kind === "close";
}

function distinct(values: readonly string[]): boolean {
  return new Set(values).size === values.length;
}
