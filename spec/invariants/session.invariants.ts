/**
 * Properties of sessions and their ephemeral nodes (S1–S9), as visible to a leader, its followers and their clients.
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
  /**
   * The server through which it was requested, and the session's owner at that time; 0 for requests of the leader
   * itself.
   */
  readonly via: number;
  readonly owner: number;
  /** For an expired session: ticks since its client was last active, and since this leader started; otherwise null. */
  readonly expired: { readonly silentTicks: number; readonly ledTicks: number } | null;
}

export interface SessionWorld {
  readonly timeoutTicks: number;
  /** Ticks since the start, and since the start of this leader. */
  readonly now: number;
  readonly ledSince: number;
  /** When the leader last heard of each session. */
  readonly heard: Readonly<Record<string, number>>;
  readonly log: readonly LoggedTxn[];
  readonly servers: readonly {
    readonly zxid: number;
    readonly digest: string;
    /** Ephemeral nodes whose session this server does not know. */
    readonly ownerless: readonly string[];
    /** "path session", sorted. */
    readonly ephemerals: readonly string[];
  }[];
  readonly clients: readonly {
    readonly phase: string;
    readonly session: string;
    /** Whether it knows the password of its session. */
    readonly honest: boolean;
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
    holds: ({ log }: WithLog) => distinct(log.filter(({ kind }) => kind === "open").map(({ session }) => session)),
  },
  {
    id: "S1",
    name: "PasswordIsChecked",
    sentence: "Nobody gets a session without its password.",
    holds: ({ clients }: SessionWorld) =>
      clients.every(({ phase, honest, session }) => {
        return honest || phase !== "connected" || !clients.some((other) => other.honest && other.session === session);
      }),
  },
  {
    id: "S2",
    name: "ExpiryNotEarly",
    sentence: "A session expires only after its client was silent for the whole timeout.",
    holds: ({ log, timeoutTicks }: SessionWorld) =>
      log.every(({ expired }) => expired === null || expired.silentTicks >= timeoutTicks),
  },
  {
    id: "S3",
    name: "CloseIsFinal",
    sentence: "After its closeSession no request of a session succeeds.",
    holds: ({ log }: WithLog) =>
      log.every(
        ({ kind, session }, at) => kind !== "close" || log.slice(at + 1).every((later) => isMute(later, session)),
      ),
  },
  {
    id: "S4",
    name: "CloseDeletesItsEphemerals",
    sentence: "closeSession deletes all ephemeral nodes of its session and no others, in the same txn.",
    holds: ({ log, servers }: SessionWorld) =>
      servers.every(({ zxid, ephemerals }) => ephemerals.join() === ephemeralsAt(log, zxid).join()),
  },
  {
    id: "S5",
    name: "EphemeralsHaveSessions",
    sentence: "On every server an ephemeral node exists only as long as its session.",
    holds: ({ servers }: SessionWorld) => servers.every(({ ownerless }) => ownerless.length === 0),
  },
  {
    id: "S6",
    name: "OneOwner",
    sentence: "A session writes only through the server that owns it.",
    holds: ({ log }: SessionWorld) =>
      log.every(({ kind, via, owner }) => kind === "error" || via === 0 || via === owner),
  },
  {
    id: "S6",
    name: "NoSessionMovedReply",
    sentence:
      "If another server has taken over a client's session, the old server closes the connection instead of answering SESSIONMOVED.",
    holds: ({ clients }: Pick<SessionWorld, "clients">) => clients.every(({ toldMoved }) => !toldMoved),
  },
  {
    id: "S7",
    name: "LeaderChangeRestartsTimeouts",
    sentence: "A new leader gives every session its full timeout again.",
    holds: ({ log, timeoutTicks }: SessionWorld) =>
      log.every(({ expired }) => expired === null || expired.ledTicks >= timeoutTicks),
  },
  {
    id: "S8",
    name: "SilentSessionsExpire",
    sentence:
      "If a client is silent for twice its session's timeout, the session and its ephemeral nodes have been deleted.",
    holds: ({ log, heard, now, ledSince, timeoutTicks }: SessionWorld) =>
      Object.entries(heard).every(([session, last]) => {
        const silent = now - Math.max(last, ledSince);
        return silent <= 2 * timeoutTicks || isClosed(log, session) || !isOpened(log, session);
      }),
  },
  {
    id: "S9",
    name: "ExpiredOnlyIfClosed",
    sentence: "A client is told that its session has expired only if the session was closed.",
    holds: ({ log, clients }: Pick<SessionWorld, "log" | "clients">) =>
      clients.every(
        ({ phase, session, honest, local }) => phase !== "expired" || !honest || local || isClosed(log, session),
      ),
  },
  {
    id: "I10",
    name: "DigestAgreement",
    sentence: "Servers that have processed the same zxid have the same tree.",
    holds: ({ servers }: SessionWorld) =>
      servers.every((one) => servers.every((other) => one.zxid !== other.zxid || one.digest === other.digest)),
  },
] as const;

/** The ephemeral nodes after the txns up to a zxid, as "path session". */
function ephemeralsAt(log: readonly LoggedTxn[], zxid: number): string[] {
  const applied = log.filter((txn) => txn.zxid <= zxid);
  return applied
    .filter(({ kind, ephemeral }) => kind === "write" && ephemeral)
    .filter(({ session, zxid: created }) => {
      return !applied.some((txn) => txn.kind === "close" && txn.session === session && txn.zxid > created);
    })
    .map(({ path, session }) => `${path} ${session}`)
    .sort();
}

function isOpened(log: readonly LoggedTxn[], session: string): boolean {
  return log.some((txn) => txn.kind === "open" && txn.session === session);
}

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
