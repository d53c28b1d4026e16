import type { Id } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { AuthPacket } from "../../../common/protocol/records.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import { shorten } from "../../../common/untrusted-text.ts";
import type { AuthStep } from "../../auth/auth-exchange.ts";
import type { Authentication } from "../../auth/authentication.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsIdentity } from "./connection-table.ts";
import type { Connections } from "./connections.ts";
import type { Login } from "./login.ts";
import { beginReply, endReply, failReply } from "./reply.ts";

const NO_ZXID_TOLD = 0;
const NOTHING = Buffer.alloc(0);
/** So many characters of a client's text appear in the log. */
const SHOWN_LENGTH = 100;
/** The identities of a connection may have so many bytes for each one that is allowed. */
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
 * Logins of clients, with a single request (opcode 100) or with several rounds of SASL (opcode
 * 102). They are answered at once, before waiting requests; later requests have the new identities.
 */
export class Logins {
  readonly #options: LoginsOptions;

  constructor(options: LoginsOptions) {
    this.#options = options;
  }

  /** The session is established. Whether requests are served depends on the client's identities. */
  established(connection: ClientConnection): void {
    const { authentication, connections } = this.#options;
    if (!authentication.admits(connection.login.authInfo)) {
      connections.step(connection, "IDENTITY_REQUIRED");
    }
  }

  /** A request with credentials; any other is refused, because the client must log in first. */
  request(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const xid = bytes.readInt32BE(start);
    const op = bytes.readInt32BE(start + 4);
    if (op === OpCode.auth) {
      this.#auth(connection, xid, new JuteReader(bytes, start + 8, end));
    } else if (op === OpCode.sasl) {
      this.#sasl(connection, xid, new JuteReader(bytes, start + 8, end));
    } else {
      this.#demand(connection, op, xid);
    }
  }

  /** Handles opcode 100. */
  #auth(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const { scheme, auth } = AuthPacket.read(reader);
    const { authentication, maxIdentities, counters } = this.#options;
    const ids = authentication.prove(scheme, auth ?? NOTHING, connection.remote);
    if (scheme === "ensemble" && ids !== null) {
      counters[ids === "elsewhere" ? "ensembleAuthFailed" : "ensembleAuthPassed"]++;
    }
    if (ids === "elsewhere") {
      return this.#options.connections.drop(
        connection,
        `its client expects the ensemble ${JSON.stringify(shorten(String(auth), SHOWN_LENGTH))}`,
      );
    }
    const excess = ids === null ? null : excessOf(connection.login, ids, maxIdentities);
    if (excess !== null) {
      this.#reply(connection, OpCode.auth, xid, ErrorCode.AUTHFAILED);
      return this.#refuse(connection, `${excess} (zoetrope.maxIdentities)`);
    }
    this.#reply(connection, OpCode.auth, xid, ids === null ? ErrorCode.AUTHFAILED : ErrorCode.OK);
    if (ids === null) {
      this.#refuse(
        connection,
        `its credentials of scheme ${shorten(scheme, SHOWN_LENGTH)} are not valid`,
      );
    } else {
      this.#add(connection, ids);
    }
  }

  /** Handles opcode 102. */
  #sasl(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const { authentication } = this.#options;
    const token = reader.buffer() ?? NOTHING;
    const login = connection.login.sasl ?? authentication.startSasl(token);
    const isPossible = typeof login !== "string";
    if (isPossible) connection.login.sasl = login;
    const step: AuthStep = isPossible ? login.step(token) : { state: "refused", reason: login };
    if (step.state !== "refused") {
      this.#replyToken(connection, xid, ErrorCode.OK, step.reply);
      if (step.state === "done") this.#add(connection, step.identities);
      return;
    }
    // Apache answers with success and no token if SASL is not configured, after which some clients
    // repeat the request forever.
    if (isPossible && authentication.toleratesFailedSasl) {
      connection.login.sasl = null;
      return this.#replyToken(connection, xid, ErrorCode.OK, null);
    }
    const err = authentication.enforcesSasl
      ? ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH
      : ErrorCode.AUTHFAILED;
    this.#replyToken(connection, xid, err, null);
    this.#refuse(connection, step.reason);
  }

  #demand(connection: ClientConnection, op: number, xid: number): void {
    this.#reply(connection, op, xid, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH);
    this.#refuse(
      connection,
      `it has to log in first (${this.#options.authentication.enforcedSchemes.join(" or ")})`,
    );
  }

  #add(connection: ClientConnection, ids: readonly Id[]): void {
    const known = connection.login.authInfo;
    const added = without(known, ids);
    if (added.length > 0) connection.login.authInfo = [...known, ...added];
    connection.login.identityBytes += bytesOf(added);
    if (
      awaitsIdentity[connection.state] &&
      this.#options.authentication.admits(connection.login.authInfo)
    ) {
      this.#options.connections.step(connection, "IDENTIFIED");
    }
  }

  #refuse(connection: ClientConnection, reason: string): void {
    const { counters, logger, connections } = this.#options;
    const { remote, socket, sessionId } = connection;
    counters.authFailed++;
    logger({
      level: "warn",
      message: `A client's login is refused: ${reason}`,
      data: { remote, socket, session: `0x${sessionId.toString(16)}` },
    });
    connections.step(connection, "LOGIN_REFUSED");
  }

  #reply(connection: ClientConnection, op: number, xid: number, err: number): void {
    const writer = connection.output();
    this.#options.replied(
      connection,
      op,
      xid,
      endReply(writer, beginReply(writer, xid, NO_ZXID_TOLD), err),
    );
  }

  #replyToken(connection: ClientConnection, xid: number, err: number, token: Buffer | null): void {
    const writer = connection.output();
    const start = beginReply(writer, xid, NO_ZXID_TOLD);
    writer.buffer(token);
    this.#options.replied(connection, OpCode.sasl, xid, failReply(writer, start, err));
  }
}

/** Why the connection may not add these identities; null if it may. */
function excessOf(
  { authInfo, identityBytes }: Login,
  ids: readonly Id[],
  most: number,
): string | null {
  const added = without(authInfo, ids);
  if (added.length === 0) return null;
  if (authInfo.length > most) return `it has ${most} identities already`;
  const mostBytes = most * BYTES_PER_IDENTITY;
  return identityBytes + bytesOf(added) > mostBytes
    ? `its identities would have more than ${mostBytes} bytes`
    : null;
}

function without(known: readonly Id[], ids: readonly Id[]): Id[] {
  return ids.filter(
    ({ scheme, id }) => !known.some((old) => old.scheme === scheme && old.id === id),
  );
}

/** Encoded size: two texts with their lengths. */
function bytesOf(ids: readonly Id[]): number {
  return ids.reduce((sum, { scheme, id }) => sum + 8 + scheme.length + Buffer.byteLength(id), 0);
}
