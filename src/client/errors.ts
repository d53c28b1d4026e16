/**
 * Errors that operations reject with (KeeperException): one class per code that applications need
 * to distinguish.
 */
import { ErrorCode } from "../common/protocol/error-codes.ts";

/** The application closed the client; never sent by a server (ZCLOSING of the C client). */
export const CLOSING = -116;

/** Registered, so that it is the same in every copy of the client. */
const BRAND = Symbol.for("zoetrope.error");

/**
 * `code` is the ErrorCode of the reply, `name` its readable form ("NoNode"), `path` the operation's
 * path as passed by the application, if it has one. The message begins like Java's:
 * `KeeperErrorCode = NoNode for /a`.
 */
export class ZooKeeperError extends Error {
  readonly code: number;
  readonly path: string | null;
  /**
   * For a failed multi: the code of each op, which is 0 before the one that failed and
   * RUNTIMEINCONSISTENCY after it.
   */
  readonly results: readonly number[] | null;
  /**
   * True: a write was sent and not answered, so it may have taken effect, or still may. False: it
   * has not.
   */
  outcomeUnknown = false;

  constructor(
    code: number,
    path: string | null,
    message?: string,
    results: readonly number[] | null = null,
  ) {
    const text = codeText(code);
    super(
      message ??
        (path === null ? `KeeperErrorCode = ${text}` : `KeeperErrorCode = ${text} for ${path}`),
    );
    this.name = codeName(code);
    this.code = code;
    this.path = path;
    this.results = results;
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** A test may have two copies of the client: the application's, and that of its test ensemble. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (typeof value !== "object" || value === null || !(BRAND in value)) return false;
    for (let type = value.constructor; type !== null; type = Object.getPrototypeOf(type)) {
      // biome-ignore lint/complexity/noThisInStatic: it is the subclass on the right of `instanceof`
      if (type.name === this.name) return true;
    }
    return false;
  }
}

/** Marks the error of a write that was sent and not answered. @internal */
export function withUnknownOutcome(error: ZooKeeperError): ZooKeeperError {
  const { message, stack } = error;
  error.outcomeUnknown = true;
  error.message = `${message}; the write may have taken effect`;
  if (stack !== undefined) error.stack = stack.replace(message, () => error.message);
  return error;
}

/** The connection was lost, or there is none. `cause` has the reason. */
export class ConnectionLoss extends ZooKeeperError {
  constructor(path: string | null, cause?: unknown) {
    super(ErrorCode.CONNECTIONLOSS, path);
    if (cause !== undefined) this.cause = cause;
  }
}
/** `timeoutMs` has passed. If there was no connection, `cause` has the reason. */
export class OperationTimeout extends ZooKeeperError {
  constructor(path: string | null, timeoutMs?: number, cause?: Error) {
    const what = `Timed out after ${timeoutMs} ms${path === null ? "" : ` for ${path}`}`;
    const why = cause === undefined ? "" : ` without a connection (${cause.message})`;
    super(ErrorCode.OPERATIONTIMEOUT, path, timeoutMs === undefined ? undefined : what + why);
    if (cause !== undefined) this.cause = cause;
  }
}
/**
 * The signal was aborted after a write had been sent. `cause` is the signal's reason, with which
 * other calls reject.
 */
export class WriteAborted extends ZooKeeperError {
  constructor(path: string | null, reason: unknown) {
    super(ErrorCode.OPERATIONTIMEOUT, path, path === null ? "Aborted" : `Aborted for ${path}`);
    this.name = "WriteAborted";
    this.cause = reason;
  }
}
/** A lock, a permit or a leadership was lost; the message says why. */
export class LeaseLost extends ZooKeeperError {
  constructor(path: string, why: string) {
    super(ErrorCode.APIERROR, path, `Lost ${path}: ${why}`);
    this.name = "LeaseLost";
  }
}
/**
 * A value is not JSON or does not fit its schema. `cause` has the parser's error or the schema's
 * issues.
 */
export class InvalidValue extends ZooKeeperError {
  constructor(path: string, problem: string, cause: unknown) {
    super(ErrorCode.MARSHALLINGERROR, path, `Invalid value for ${path}: ${problem}`);
    this.name = "InvalidValue";
    this.cause = cause;
  }
}
/** Another client has taken over the session. */
export class SessionMoved extends ZooKeeperError {}
export class EphemeralOnLocalSession extends ZooKeeperError {}
/** Too few servers of the new list are up to date for a reconfig. */
export class NewConfigNoQuorum extends ZooKeeperError {}
export class ReconfigInProgress extends ZooKeeperError {}
export class ReconfigDisabled extends ZooKeeperError {}
/** The server requires a SASL login. */
export class SessionClosedRequireSaslAuth extends ZooKeeperError {}
/** The server is overloaded; try again later. */
export class ThrottledOp extends ZooKeeperError {}
/** The server could not decode the request. */
export class MarshallingError extends ZooKeeperError {}
/**
 * The session has expired, with its ephemeral nodes. Later calls use a new one, unless
 * `renewSession` is false.
 */
export class SessionExpired extends ZooKeeperError {}
/** A server rejected the credentials of `addAuth`. Create a new client. */
export class AuthFailed extends ZooKeeperError {}
/** The client has been closed by `close`. */
export class ClientClosed extends ZooKeeperError {}
export class NoNode extends ZooKeeperError {}
export class NodeExists extends ZooKeeperError {}
export class NotEmpty extends ZooKeeperError {}
export class BadVersion extends ZooKeeperError {}
export class NoAuth extends ZooKeeperError {}
export class InvalidAcl extends ZooKeeperError {}
export class NoChildrenForEphemerals extends ZooKeeperError {}
/** A write was sent to a server without a quorum. */
export class NotReadOnly extends ZooKeeperError {}
export class NoWatcher extends ZooKeeperError {}
export class Unimplemented extends ZooKeeperError {}
export class QuotaExceeded extends ZooKeeperError {}
export class BadArguments extends ZooKeeperError {
  constructor(path: string | null, message?: string, results: readonly number[] | null = null) {
    super(ErrorCode.BADARGUMENTS, path, message, results);
  }
}

type ErrorClass = new (
  code: number,
  path: string | null,
  message?: string,
  results?: readonly number[] | null,
) => ZooKeeperError;

/** Class, name, and Java's text if it differs from the name (KeeperException.getCodeMessage). */
type Kind = readonly [type: ErrorClass, name: string, text?: string];

const kinds = new Map<number, Kind>([
  [ErrorCode.SYSTEMERROR, [ZooKeeperError, "SystemError"]],
  [ErrorCode.RUNTIMEINCONSISTENCY, [ZooKeeperError, "RuntimeInconsistency"]],
  [ErrorCode.DATAINCONSISTENCY, [ZooKeeperError, "DataInconsistency"]],
  [ErrorCode.CONNECTIONLOSS, [ZooKeeperError, "ConnectionLoss"]],
  [ErrorCode.MARSHALLINGERROR, [MarshallingError, "MarshallingError"]],
  [ErrorCode.UNIMPLEMENTED, [Unimplemented, "Unimplemented"]],
  [ErrorCode.OPERATIONTIMEOUT, [ZooKeeperError, "OperationTimeout"]],
  [ErrorCode.NEWCONFIGNOQUORUM, [NewConfigNoQuorum, "NewConfigNoQuorum"]],
  [ErrorCode.RECONFIGINPROGRESS, [ReconfigInProgress, "ReconfigInProgress"]],
  [ErrorCode.APIERROR, [ZooKeeperError, "APIError"]],
  [ErrorCode.NONODE, [NoNode, "NoNode"]],
  [ErrorCode.NOAUTH, [NoAuth, "NoAuth"]],
  [ErrorCode.BADVERSION, [BadVersion, "BadVersion"]],
  [ErrorCode.NOCHILDRENFOREPHEMERALS, [NoChildrenForEphemerals, "NoChildrenForEphemerals"]],
  [ErrorCode.NODEEXISTS, [NodeExists, "NodeExists"]],
  [ErrorCode.NOTEMPTY, [NotEmpty, "NotEmpty", "Directory not empty"]],
  [ErrorCode.SESSIONEXPIRED, [SessionExpired, "SessionExpired", "Session expired"]],
  [ErrorCode.INVALIDCALLBACK, [ZooKeeperError, "InvalidCallback", "Invalid callback"]],
  [ErrorCode.INVALIDACL, [InvalidAcl, "InvalidACL"]],
  [ErrorCode.AUTHFAILED, [AuthFailed, "AuthFailed"]],
  [CLOSING, [ClientClosed, "ClientClosed", "Client is closed"]],
  [ErrorCode.SESSIONMOVED, [SessionMoved, "SessionMoved", "Session moved"]],
  [ErrorCode.NOTREADONLY, [NotReadOnly, "NotReadOnly", "Not a read-only call"]],
  [
    ErrorCode.EPHEMERALONLOCALSESSION,
    [EphemeralOnLocalSession, "EphemeralOnLocalSession", "Ephemeral node on local session"],
  ],
  [ErrorCode.NOWATCHER, [NoWatcher, "NoWatcher", "No such watcher"]],
  [ErrorCode.RECONFIGDISABLED, [ReconfigDisabled, "ReconfigDisabled", "Reconfig is disabled"]],
  [
    ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH,
    [
      SessionClosedRequireSaslAuth,
      "SessionClosedRequireSaslAuth",
      "Session closed because client failed to authenticate",
    ],
  ],
  [ErrorCode.QUOTAEXCEEDED, [QuotaExceeded, "QuotaExceeded", "Quota has exceeded"]],
  [ErrorCode.THROTTLEDOP, [ThrottledOp, "ThrottledOp", "Op throttled due to high load"]],
]);

function codeName(code: number): string {
  if (code === ErrorCode.BADARGUMENTS) return "BadArguments";
  return kinds.get(code)?.[1] ?? `Unknown(${code})`;
}

function codeText(code: number): string {
  const kind = kinds.get(code);
  return (
    kind?.[2] ??
    (kind === undefined && code !== ErrorCode.BADARGUMENTS
      ? `Unknown error ${code}`
      : codeName(code))
  );
}

/** The error for a reply's code. */
export function errorFor(
  code: number,
  path: string | null,
  results: readonly number[] | null = null,
): ZooKeeperError {
  if (code === ErrorCode.BADARGUMENTS) return new BadArguments(path, undefined, results);
  if (code === ErrorCode.CONNECTIONLOSS) return new ConnectionLoss(path);
  if (code === ErrorCode.OPERATIONTIMEOUT) return new OperationTimeout(path);
  const type = kinds.get(code)?.[0] ?? ZooKeeperError;
  return new type(code, path, undefined, results);
}
