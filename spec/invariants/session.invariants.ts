/**
 * Invariants of sessions that can be judged from the committed txns and from what clients were
 * told. The model checker and the history checker evaluate them. When a session may expire, and
 * what becomes of its ephemeral nodes, is checked by the simulator instead.
 *
 * This file also defines the view of a txn that the other invariants for clients use.
 */

/** A committed txn, reduced to what the invariants need. */
export interface TxnHeader {
  readonly zxid: number;
  readonly session: string;
  /** The number that the client gave its request. */
  readonly cxid: number;
  /**
   * open and close: of the session. error: a failed write, which has a zxid but changed nothing.
   */
  readonly kind: "open" | "close" | "write" | "error";
}

/** Committed txns in zxid order. */
export interface WithLog {
  readonly log: readonly TxnHeader[];
}

/** A committed txn with the node that it writes. */
export interface LoggedTxn extends TxnHeader {
  /** The path that was written; "" if there is none. */
  readonly path: string;
  /** Whether it creates an ephemeral node there. */
  readonly ephemeral: boolean;
}

/** The committed txns in zxid order, and what each client knows about its session. */
export interface SessionView {
  readonly log: readonly LoggedTxn[];
  readonly clients: readonly {
    /** Such as "connected" or "expired", as the client sees it. */
    readonly phase: string;
    readonly session: string;
    /** Whether a reply contained SESSIONMOVED. */
    readonly gotSessionMoved: boolean;
    /** Whether the session is local: only its server knows it, and it ends without a txn. */
    readonly local?: boolean;
  }[];
}

/**
 * These must hold in every state. `id` and `name` appear in reports; `sentence` states the rule.
 */
export const SESSION_INVARIANTS = [
  {
    id: "S1",
    name: "SessionIdsAreNew",
    sentence: "No session id is used twice.",
    holds: ({ log }: WithLog) =>
      areDistinct(log.filter(({ kind }) => kind === "open").map(({ session }) => session)),
  },
  {
    id: "S3",
    name: "CloseIsFinal",
    sentence: "After its closeSession no request of a session succeeds.",
    holds: ({ log }: WithLog) =>
      log.every(
        ({ kind, session }, at) =>
          kind !== "close" || log.slice(at + 1).every((later) => mayFollowClose(later, session)),
      ),
  },
  {
    id: "S6",
    name: "NoSessionMovedReply",
    sentence:
      "If another server has taken over a client's session, " +
      "the old server closes the connection instead of returning SESSIONMOVED.",
    holds: ({ clients }: Pick<SessionView, "clients">) =>
      clients.every(({ gotSessionMoved }) => !gotSessionMoved),
  },
  {
    id: "S9",
    name: "ExpiredOnlyIfClosed",
    sentence: "A client is told that its session has expired only if the session was closed.",
    holds: ({ log, clients }: Pick<SessionView, "log" | "clients">) =>
      clients.every(
        ({ phase, session, local }) => phase !== "expired" || local || isClosed(log, session),
      ),
  },
] as const;

function isClosed(log: readonly LoggedTxn[], session: string): boolean {
  return log.some((txn) => txn.kind === "close" && txn.session === session);
}

/** Whether this txn is allowed after the closeSession of `closedSession`. */
function mayFollowClose({ kind, session }: TxnHeader, closedSession: string): boolean {
  // A second close is harmless: the client may close the session just as it expires.
  return session !== closedSession || kind === "error" || kind === "close";
}

function areDistinct(values: readonly string[]): boolean {
  return new Set(values).size === values.length;
}
