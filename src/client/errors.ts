/**
 * The errors with which operations reject (KeeperException in Apache ZooKeeper). Each error code
 * that applications need to tell apart has a class, so they can write `error instanceof NoNode`.
 */
import { ErrorCode } from "../common/protocol/error-codes.ts";

/** The error code of `ClientClosed`. No server sends it; it is ZCLOSING of the C client. */
export const CLOSING = -116;

/** Marks our errors. `Symbol.for` makes it the same symbol in every copy of the client. */
const BRAND = Symbol.for("zoetrope.error");

/**
 * The base class of the client's errors. `name` is the readable form of the code, such as "NoNode".
 * The message begins like that of the Java client: `KeeperErrorCode = NoNode for /a`. If the name
 * alone does not tell the reason or the remedy, they follow in parentheses.
 */
export class ZooKeeperError extends Error {
  /** The `ErrorCode`. */
  readonly code: number;

  /** The operation's path as passed by the application; null if it has none. */
  readonly path: string | null;

  /**
   * For a failed multi: the code of each op, which is 0 before the one that failed and
   * RUNTIMEINCONSISTENCY after it. Otherwise null.
   */
  readonly results: readonly number[] | null;

  /**
   * True if a write was sent and not answered, so that it may have taken effect, or still may.
   * False if the write has certainly not taken effect.
   */
  outcomeUnknown = false;

  constructor(
    code: number,
    path: string | null,
    message?: string,
    results: readonly number[] | null = null,
  ) {
    super(message ?? explainedMessage(code, path, ADVICE.get(code)));

    this.name = codeName(code);
    this.code = code;
    this.path = path;
    this.results = results;
    Object.defineProperty(this, BRAND, { value: true });
  }

  /**
   * Makes `instanceof` compare the names of classes. A test may have two copies of the client, the
   * application's and that of its test ensemble, and their classes are not identical.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (typeof value !== "object" || value === null || !(BRAND in value)) return false;

    for (let type = value.constructor; type !== null; type = Object.getPrototypeOf(type)) {
      // biome-ignore lint/complexity/noThisInStatic: the subclass on the right of `instanceof`
      if (type.name === this.name) return true;
    }
    return false;
  }
}

/** The message that the Java client has for this code. @internal */
export function javaMessage(code: number, path: string | null): string {
  const place = path === null ? "" : ` for ${path}`;
  return `KeeperErrorCode = ${codeText(code)}${place}`;
}

function explainedMessage(code: number, path: string | null, explanation?: string): string {
  const message = javaMessage(code, path);
  return explanation === undefined ? message : `${message} (${explanation})`;
}

/** Marks the error of a write that was sent and not answered. @internal */
export function withUnknownOutcome(error: ZooKeeperError): ZooKeeperError {
  const { message, stack } = error;
  error.outcomeUnknown = true;
  error.message = `${message}; the write may have taken effect`;
  if (stack !== undefined) error.stack = stack.replace(message, () => error.message);
  return error;
}

/**
 * The connection was lost, or could not be made. The message and `cause` name each server that has
 * failed, and the reason.
 */
export class ConnectionLoss extends ZooKeeperError {
  constructor(path: string | null, cause?: unknown) {
    const reason = (cause as Error | undefined)?.message;
    super(ErrorCode.CONNECTIONLOSS, path, explainedMessage(ErrorCode.CONNECTIONLOSS, path, reason));
    if (cause !== undefined) this.cause = cause;
  }
}

/** `timeoutMs` has passed. If there was no connection, `cause` has the reason. */
export class OperationTimeout extends ZooKeeperError {
  constructor(path: string | null, timeoutMs?: number, cause?: Error) {
    const place = path === null ? "" : ` for ${path}`;
    const reason = cause === undefined ? "" : ` without a connection (${cause.message})`;
    const message =
      timeoutMs === undefined ? undefined : `Timed out after ${timeoutMs} ms${place}${reason}`;
    super(ErrorCode.OPERATIONTIMEOUT, path, message);
    if (cause !== undefined) this.cause = cause;
  }
}

/**
 * The signal was aborted after a write had been sent. `cause` is the signal's reason. A call that
 * has sent no write rejects with that reason itself.
 */
export class WriteAborted extends ZooKeeperError {
  constructor(path: string | null, reason: unknown) {
    const place = path === null ? "" : ` for ${path}`;
    super(ErrorCode.OPERATIONTIMEOUT, path, `The call${place} was aborted by its signal`);
    this.name = "WriteAborted";
    this.cause = reason;
  }
}

/** A lock, a permit or a leadership was lost; the message says why. */
export class LeaseLost extends ZooKeeperError {
  constructor(path: string, reason: string) {
    super(ErrorCode.APIERROR, path, `Lost ${path}: ${reason}`);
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

/** A local session, which only one server knows, cannot own an ephemeral node. */
export class EphemeralOnLocalSession extends ZooKeeperError {}

/** Too few servers of the new list are up to date for a reconfig. */
export class NewConfigNoQuorum extends ZooKeeperError {}

/** Another reconfig has not finished yet. */
export class ReconfigInProgress extends ZooKeeperError {}

/** The servers run without `reconfigEnabled`. */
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

/** The node does not exist; for a create, its parent does not. */
export class NoNode extends ZooKeeperError {}

/** The node to be created exists already. */
export class NodeExists extends ZooKeeperError {}

/** The node to be deleted has children. */
export class NotEmpty extends ZooKeeperError {}

/** The node's version is not the one that the operation requires. */
export class BadVersion extends ZooKeeperError {}

/** The access control list does not give this client the permission. */
export class NoAuth extends ZooKeeperError {}

/** The server does not accept the access control list, for example because it is empty. */
export class InvalidAcl extends ZooKeeperError {}

/** An ephemeral node cannot have children. */
export class NoChildrenForEphemerals extends ZooKeeperError {}

/** A write was sent to a server without a quorum. */
export class NotReadOnly extends ZooKeeperError {}

/** There is no such watch to remove. */
export class NoWatcher extends ZooKeeperError {}

/** The server does not support the operation, or has it turned off. */
export class Unimplemented extends ZooKeeperError {}

/** The write would exceed a hard quota. */
export class QuotaExceeded extends ZooKeeperError {}

/** The client or the server has found an argument invalid, such as a path or a connect string. */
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

/**
 * The class and name of an error, and the text of Java's message if it differs from the name
 * (KeeperException.getCodeMessage).
 */
type Kind = readonly [type: ErrorClass, name: string, text?: string];

/** By error code. Classes with a constructor of their own are handled in `errorFor`. */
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

/** What to do about an error, by its code. The common outcomes, such as NoNode, need no advice. */
const ADVICE = new Map<number, string>([
  [
    ErrorCode.BADARGUMENTS,
    "the server does not allow this path or option, or the write exceeds a limit such as " +
      "the number of nodes; see the servers' logs",
  ],
  [
    ErrorCode.MARSHALLINGERROR,
    "the server could not decode the request, or the request is too large for the leader; " +
      "check that jute.maxbuffer is the same on all servers",
  ],
  [
    ErrorCode.UNIMPLEMENTED,
    "the server is too old for this operation or has it turned off; ttlMs, for example, needs " +
      "extendedTypesEnabled",
  ],
  [
    ErrorCode.NEWCONFIGNOQUORUM,
    "a quorum of the new members must be running and in sync with the leader; start them first",
  ],
  [ErrorCode.RECONFIGINPROGRESS, "another reconfig has not finished; try again later"],
  [ErrorCode.RECONFIGDISABLED, "set reconfigEnabled=true on all servers"],
  [
    ErrorCode.NOAUTH,
    "the ACL of the node, or for create and delete that of its parent, does not allow this; " +
      "authenticate with addAuth or the option sasl",
  ],
  [
    ErrorCode.INVALIDACL,
    "an ACL needs at least one entry, known schemes and valid ids, and must not be too large " +
      "for jute.maxbuffer; CREATOR_ALL_ACL needs an authenticated client",
  ],
  [
    ErrorCode.AUTHFAILED,
    "a server rejected the credentials, and this client has ended; create a new client",
  ],
  [
    ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH,
    "the server requires authentication; see the option sasl of connect",
  ],
  [ErrorCode.SESSIONMOVED, "another connection has taken this session over"],
  [ErrorCode.NOTREADONLY, "this server has no quorum and serves only reads; try again later"],
  [
    ErrorCode.EPHEMERALONLOCALSESSION,
    "set localSessionsUpgradingEnabled=true on the servers to allow ephemeral nodes",
  ],
  [ErrorCode.QUOTAEXCEEDED, "delete nodes or data, or raise the quota with setquota in the shell"],
  [ErrorCode.THROTTLEDOP, "the request was not executed; try again later"],
]);

function codeName(code: number): string {
  if (code === ErrorCode.BADARGUMENTS) return "BadArguments";

  const kind = kinds.get(code);
  if (kind === undefined) return `Unknown(${code})`;

  const [, name] = kind;
  return name;
}

function codeText(code: number): string {
  if (code === ErrorCode.BADARGUMENTS) return "BadArguments";

  const kind = kinds.get(code);
  if (kind === undefined) return `Unknown error ${code}`;

  const [, name, text = name] = kind;
  return text;
}

/**
 * Creates the error of the right class for an `ErrorCode`.
 * @param results for a failed multi, the code of each op
 */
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

/**
 * Returns a handler for `catch` that turns errors of these classes into the value, and throws all
 * others again.
 * @internal
 */
export function fallbackOn<const T>(
  types: readonly (new (...args: never[]) => Error)[],
  value: T,
): (error: unknown) => T {
  return (error) => {
    if (types.some((type) => error instanceof type)) return value;
    throw error;
  };
}
