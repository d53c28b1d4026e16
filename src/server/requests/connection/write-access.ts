/**
 * Whether the writes of a connection are accepted. A client that loses a connection resumes its
 * session on a new one, and no write of the old connection may take effect after that
 * (docs/decisions/0009-clients-stay-when-a-leader-goes.md, "A session has one connection that
 * writes"). Reads are never affected.
 *
 * ```
 * granted  <──  unproven        overtaken
 *    └─────────────┴────────────────┴──────>  superseded
 * ```
 *
 * A connection that resumes a session starts in one of the upper three, and a connection that
 * creates one starts as `granted`. These are not states of the server-connection chart, because
 * they are independent of its states: a connection can be paused, or wait for a login, with each
 * of them. They would be a parallel region, and a chart that is compiled to an integer has none.
 */
export type WriteAccess =
  /** As far as this server knows, this is the client's current connection. */
  | "granted"
  /**
   * The ConnectRequest names a zxid from before the session's last move to a new connection, so the
   * client may have abandoned this connection long ago. A write that arrived together with the
   * ConnectRequest is refused with CONNECTIONLOSS. Once those requests are read, access is granted.
   */
  | "unproven"
  /**
   * A socket that this server accepted later has already asked for the same session. The first
   * write is refused with CONNECTIONLOSS, which ends the connection.
   */
  | "overtaken"
  /** The session has moved to another connection. The first write ends this one, unanswered. */
  | "superseded";
