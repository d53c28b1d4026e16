import type { Id } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { AuthPacket } from "../../../common/protocol/records.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import { shorten } from "../../../common/untrusted-text.ts";
import type { Authentication } from "../../auth/authentication.ts";
import { OP_OFFSET, REQUEST_HEADER_BYTES } from "../base/request-kinds.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsIdentity } from "./connection-table.ts";
import type { Connections } from "./connections.ts";
import type { Login } from "./login.ts";
import { beginReply, endReply, failReply } from "./reply.ts";

/** The zxid in the header of a reply to a login. */
const NO_ZXID = 0;
const NO_BYTES = Buffer.alloc(0);

/** A text from a client is cut to this many characters in the log. */
const MAX_LOGGED_LENGTH = 100;

/** The identities of a connection may take `maxIdentities` times this many bytes. */
const BYTES_PER_IDENTITY = 256;

export interface LoginsOptions {
  readonly authentication: Authentication;

  /**
   * Limit for the identities of a connection, because all of them are sent to the leader with every
   * write, and compared with every ACL.
   */
  readonly maxIdentities: number;

  readonly connections: Connections;
  readonly counters: ServerCounters;
  readonly logger: Logger;

  /** Called after a reply of `size` bytes was written to the connection's output. */
  replied(connection: ClientConnection, op: number, xid: number, size: number): void;
}

/**
 * Handles the requests with which a client proves an identity: a single auth request (opcode 100),
 * or several rounds of SASL (opcode 102). `Authentication` checks the credentials; this class
 * writes the replies, adds the identities to the connection, and ends it if the login fails.
 *
 * Logins are answered at once, before waiting requests. Later requests have the new identities.
 */
export class Logins {
  readonly #options: LoginsOptions;

  constructor(options: LoginsOptions) {
    this.#options = options;
  }

  /** The session is established. If this server requires a login, the client must log in next. */
  established(connection: ClientConnection): void {
    const { authentication, connections } = this.#options;
    if (!authentication.admits(connection.login.authInfo)) {
      connections.step(connection, "IDENTITY_REQUIRED");
    }
  }

  /**
   * Handles the request whose header and record are `bytes[start, end)`. Requests other than logins
   * come here only from a client that must log in first, and are refused.
   */
  handleRequest(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const xid = bytes.readInt32BE(start);
    const op = bytes.readInt32BE(start + OP_OFFSET);
    const recordStart = start + REQUEST_HEADER_BYTES;

    if (op === OpCode.auth) {
      this.#handleAuth(connection, xid, new JuteReader(bytes, recordStart, end));
    } else if (op === OpCode.sasl) {
      this.#handleSasl(connection, xid, new JuteReader(bytes, recordStart, end));
    } else {
      this.#demandLogin(connection, op, xid);
    }
  }

  /** Handles an auth request, which a client sends for `addAuthInfo`. */
  #handleAuth(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const { authentication, connections, maxIdentities, counters } = this.#options;
    const { scheme, auth } = AuthPacket.read(reader);
    const ids = authentication.prove(scheme, auth ?? NO_BYTES, connection.remote);

    if (scheme === "ensemble" && ids !== null) {
      counters[ids === "wrongEnsemble" ? "ensembleAuthFailed" : "ensembleAuthPassed"]++;
    }

    // Without an answer, the client tries its next server. After AUTHFAILED it would give up.
    if (ids === "wrongEnsemble") {
      const name = JSON.stringify(shorten(String(auth), MAX_LOGGED_LENGTH));
      connections.drop(
        connection,
        `its client expects the ensemble ${name}, but this ensemble has another name`,
      );
      return;
    }

    if (ids === null) {
      const loggedScheme = shorten(scheme, MAX_LOGGED_LENGTH);
      this.#reply(connection, OpCode.auth, xid, ErrorCode.AUTHFAILED);
      this.#refuse(connection, `its credentials of scheme ${loggedScheme} are not valid`);
      return;
    }

    const violation = identityLimitViolation(connection.login, ids, maxIdentities);
    if (violation !== null) {
      this.#reply(connection, OpCode.auth, xid, ErrorCode.AUTHFAILED);
      this.#refuse(connection, `${violation} (zoetrope.maxIdentities)`);
      return;
    }

    this.#reply(connection, OpCode.auth, xid, ErrorCode.OK);
    this.#addIdentities(connection, ids);
  }

  /** Handles one token of a SASL exchange. The first token starts the exchange. */
  #handleSasl(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const { authentication } = this.#options;
    const token = reader.buffer() ?? NO_BYTES;

    // A string says why this server offers no such login. Apache ZooKeeper then answers with
    // success and no token, after which some clients repeat the request forever.
    const exchange = connection.login.sasl ?? authentication.startSasl(token);
    if (typeof exchange === "string") {
      this.#refuseSasl(connection, xid, exchange);
      return;
    }

    connection.login.sasl = exchange;
    const step = exchange.step(token);

    if (step.state !== "refused") {
      this.#replyToken(connection, xid, ErrorCode.OK, step.reply);
      if (step.state === "done") this.#addIdentities(connection, step.identities);
    } else if (authentication.toleratesFailedSasl) {
      // The client continues without the identity, and may start another exchange.
      connection.login.sasl = null;
      this.#replyToken(connection, xid, ErrorCode.OK, null);
    } else {
      this.#refuseSasl(connection, xid, step.reason);
    }
  }

  #refuseSasl(connection: ClientConnection, xid: number, reason: string): void {
    const err = this.#options.authentication.enforcesSasl
      ? ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH
      : ErrorCode.AUTHFAILED;

    this.#replyToken(connection, xid, err, null);
    this.#refuse(connection, reason);
  }

  #demandLogin(connection: ClientConnection, op: number, xid: number): void {
    const schemes = this.#options.authentication.enforcedSchemes.join(" or ");

    this.#reply(connection, op, xid, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH);
    this.#refuse(
      connection,
      `it sent a request without authenticating, but this server requires it (${schemes})`,
    );
  }

  #addIdentities(connection: ClientConnection, ids: readonly Id[]): void {
    const { authentication, connections } = this.#options;
    const { login } = connection;

    const added = newIdentities(login.authInfo, ids);
    if (added.length > 0) login.authInfo = [...login.authInfo, ...added];
    login.identityBytes += encodedBytesOf(added);

    if (awaitsIdentity[connection.state] && authentication.admits(login.authInfo)) {
      connections.step(connection, "IDENTIFIED");
    }
  }

  /** Logs the refusal, and ends the connection once the reply has been sent. */
  #refuse(connection: ClientConnection, reason: string): void {
    const { counters, logger, connections } = this.#options;
    const { remote, socket, sessionId } = connection;

    counters.authFailed++;
    logger({
      level: "warn",
      message: `Client authentication failed: ${reason}`,
      data: { remote, socket, session: `0x${sessionId.toString(16)}` },
    });

    connections.step(connection, "LOGIN_REFUSED");
  }

  #reply(connection: ClientConnection, op: number, xid: number, err: number): void {
    const writer = connection.output();
    const start = beginReply(writer, xid, NO_ZXID);
    this.#options.replied(connection, op, xid, endReply(writer, start, err));
  }

  #replyToken(connection: ClientConnection, xid: number, err: number, token: Buffer | null): void {
    const writer = connection.output();
    const start = beginReply(writer, xid, NO_ZXID);
    writer.buffer(token);
    this.#options.replied(connection, OpCode.sasl, xid, failReply(writer, start, err));
  }
}

/** Why the connection may not add these identities; null if it may. */
function identityLimitViolation(
  { authInfo, identityBytes }: Login,
  ids: readonly Id[],
  maxIdentities: number,
): string | null {
  const added = newIdentities(authInfo, ids);
  if (added.length === 0) return null;

  if (authInfo.length > maxIdentities)
    return `it already authenticated with ${maxIdentities} identities, which is the limit`;

  const maxBytes = maxIdentities * BYTES_PER_IDENTITY;
  if (identityBytes + encodedBytesOf(added) > maxBytes) {
    return `its identities would have more than ${maxBytes} bytes`;
  }

  return null;
}

/** Those of `ids` that are not among the `known` ones. */
function newIdentities(known: readonly Id[], ids: readonly Id[]): Id[] {
  return ids.filter(
    ({ scheme, id }) => !known.some((old) => old.scheme === scheme && old.id === id),
  );
}

/** An identity is encoded as two strings, each with a length of four bytes before it. */
function encodedBytesOf(ids: readonly Id[]): number {
  return ids.reduce((sum, { scheme, id }) => sum + 8 + scheme.length + Buffer.byteLength(id), 0);
}
