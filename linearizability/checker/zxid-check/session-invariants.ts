/**
 * What must hold between the records of one client and the txns of its session. The history checker
 * is independent on purpose, so it shares none of these statements with the other checks.
 *
 * A client numbers its requests in ascending order. That number is `xid` in the request and its
 * answer, and `cxid` in the txn that a write becomes.
 */
import type { Property } from "../findings/violation.ts";

export interface TxnHeader {
  readonly zxid: number;

  /** 0 if the txn has no request. */
  readonly cxid: number;

  /** "error": a failed write, which has a zxid but changed nothing. */
  readonly kind: "close" | "write" | "error";
}

interface Request {
  readonly xid: number;

  /** Later connections have higher numbers. */
  readonly connection: number;
}

export interface SessionView {
  /** The session's committed txns, in zxid order. */
  readonly log: readonly TxnHeader[];

  /** `wrote`: whether the answer says that a write has succeeded. */
  readonly answers: readonly (Request & { readonly zxid: number; readonly wrote: boolean })[];

  /** The requests whose connections ended before their answers. */
  readonly unanswered: readonly Request[];

  /** Whether an answer let the client rely on an ephemeral node when its session expired. */
  readonly believesAtExpiry: boolean;
}

interface SessionInvariant {
  readonly property: Property;
  readonly anomaly: string;

  /** The first sentence of a violation's summary. */
  readonly lead: string;
  readonly sentence: string;
  holds(view: SessionView): boolean;
}

export const SESSION_INVARIANTS: readonly SessionInvariant[] = [
  {
    property: "C2 FIFO client order",
    anomaly: "writes out of order",
    lead: "The servers executed a client's writes in a different order than it sent them.",
    sentence:
      "The writes of a session take effect in the order in which they were sent, " +
      "across all its connections.",
    holds: ({ log }) =>
      log
        .filter(({ kind, cxid }) => kind === "write" && cxid > 0)
        .every(({ cxid }, at, writes) => cxid > (writes[at - 1]?.cxid ?? 0)),
  },
  {
    property: "S3 expiry is final",
    anomaly: "write after the session's end",
    lead: "The servers executed a write of a session that had already ended.",
    sentence: "After its closeSession no request of a session succeeds.",
    // A second close is harmless: the client may close the session just as it expires.
    holds({ log }) {
      const close = log.findIndex(({ kind }) => kind === "close");
      return close < 0 || log.findLastIndex(({ kind }) => kind === "write") < close;
    },
  },
  {
    property: "C5 durability",
    anomaly: "lost write",
    lead: "A server acknowledged a write that is not in the committed log.",
    sentence:
      "If a client is told that its write has succeeded, " +
      "this very write is committed with that zxid.",
    holds({ log, answers }) {
      const zxids = zxidsOfWrites(log);
      return answers.every(({ xid, zxid, wrote }) => !wrote || zxids.get(xid) === zxid);
    },
  },
  {
    property: "P4 no write returns",
    anomaly: "write of an older connection returns",
    lead:
      "A write from a broken connection took effect after its client had reconnected and got " +
      "answers.",
    sentence:
      "Once a client has had a response on a newer connection, " +
      "no write from an older one takes effect.",
    holds({ log, answers, unanswered }) {
      const zxids = zxidsOfWrites(log);
      return unanswered.every(({ xid, connection }) => {
        const zxid = zxids.get(xid);
        if (zxid === undefined) return true;

        // The write took effect, so it must precede every answer on a newer connection.
        return answers.every((answer) => answer.connection <= connection || answer.zxid >= zxid);
      });
    },
  },
  {
    property: "P5 a lock has one holder",
    anomaly: "client believes in an expired session",
    lead: "A session expired so soon after a response that its client still relied on its locks.",
    // The provisos are needed because a frozen client cannot be told anything, and because a client
    // gives up too late if its clock is slow or if it takes a long-delayed answer for a fresh one.
    sentence:
      "No owner of an ephemeral node believes that it is connected when its session has expired, " +
      "provided that it runs, that responses arrive promptly or never, " +
      "and that all clocks have the same rate.",
    holds: ({ believesAtExpiry }) => !believesAtExpiry,
  },
];

/** The zxid of each successful write, by its cxid. */
function zxidsOfWrites(log: readonly TxnHeader[]): Map<number, number> {
  return new Map(log.filter(({ kind }) => kind === "write").map(({ cxid, zxid }) => [cxid, zxid]));
}
