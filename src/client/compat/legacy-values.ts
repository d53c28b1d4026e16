/**
 * The constants and value classes of the npm package node-zookeeper-client ("the old client"), for
 * its replacement in node-zookeeper-client.ts, and conversions from and to this client's values.
 * Names, numbers and error messages are those of the old client.
 */
import type { Acl } from "../../../spec/vocabulary.ts";
import { type Stat, ZooKeeperError } from "../index.ts";
import { leaveOutMethods } from "./left-out.ts";

/** The permission bits of an `ACL`. */
export const Permission = { READ: 1, WRITE: 2, CREATE: 4, DELETE: 8, ADMIN: 16, ALL: 31 } as const;

/** The kinds of nodes that `create` can make. */
export const CreateMode = {
  PERSISTENT: 0,
  PERSISTENT_SEQUENTIAL: 2,
  EPHEMERAL: 1,
  EPHEMERAL_SEQUENTIAL: 3,
} as const;

/** The identity to which an `ACL` gives permissions. */
export class Id {
  /** Everybody. */
  static readonly ANYONE_ID_UNSAFE = new Id("world", "anyone");
  /** The identities with which the client that sets the ACL has authenticated. */
  static readonly AUTH_IDS = new Id("auth", "");

  /** The scheme of authentication, such as "digest". */
  readonly scheme: string;
  /** The identity within the scheme. */
  readonly id: string;

  constructor(scheme: string, id: string) {
    if (typeof scheme !== "string" || scheme === "") {
      throw new Error("scheme must be a non-empty string.");
    }
    if (typeof id !== "string") throw new Error("id must be a string.");

    this.scheme = scheme;
    this.id = id;
  }
}

/** One entry of an access control list. */
export class ACL {
  /** All permissions for everybody. */
  static readonly OPEN_ACL_UNSAFE = [new ACL(Permission.ALL, Id.ANYONE_ID_UNSAFE)];
  /** All permissions for the creator's identities. */
  static readonly CREATOR_ALL_ACL = [new ACL(Permission.ALL, Id.AUTH_IDS)];
  /** Everybody may read. */
  static readonly READ_ACL_UNSAFE = [new ACL(Permission.READ, Id.ANYONE_ID_UNSAFE)];

  /** The bits of `Permission` that this entry grants. */
  readonly permission: number;
  /** Who gets them. */
  readonly id: Id;

  constructor(permission: number, id: Id) {
    if (typeof permission !== "number" || permission < 1 || permission > Permission.ALL) {
      throw new Error("permission must be a valid integer.");
    }
    if (!(id instanceof Id)) throw new Error("id must be an instance of Id class.");

    this.permission = permission;
    this.id = id;
  }
}

// These convert to and from the old client's classes for the wire protocol.
leaveOutMethods(Id, "Id", ["fromRecord"]);
leaveOutMethods(Id.prototype, "Id", ["toRecord"]);
leaveOutMethods(ACL, "ACL", ["fromRecord"]);
leaveOutMethods(ACL.prototype, "ACL", ["toRecord"]);

/** Converts the old client's access control list to this client's. */
export function toAcl(acls: readonly ACL[]): Acl[] {
  return acls.map(({ permission, id }) => ({ perms: permission, scheme: id.scheme, id: id.id }));
}

/** Converts this client's access control list to the old client's. */
export function fromAcl(acl: readonly Acl[]): ACL[] {
  return acl.map(({ perms, scheme, id }) => new ACL(perms, new Id(scheme, id)));
}

/** The state of a client. Compare it with the constants by identity. */
export class State {
  /** There is no connection. */
  static readonly DISCONNECTED = new State("DISCONNECTED", 0);
  /** A server serves the session. */
  static readonly SYNC_CONNECTED = new State("SYNC_CONNECTED", 3);
  /** A server has refused the credentials. */
  static readonly AUTH_FAILED = new State("AUTH_FAILED", 4);
  /** A server without a quorum serves reads. */
  static readonly CONNECTED_READ_ONLY = new State("CONNECTED_READ_ONLY", 5);
  /** Exists only for compatibility. A client never has this state. */
  static readonly SASL_AUTHENTICATED = new State("SASL_AUTHENTICATED", 6);
  /** The session has expired. */
  static readonly EXPIRED = new State("EXPIRED", -122);

  /** The name of the constant. */
  readonly name: string;
  /** The old client's number for the state. */
  readonly code: number;

  constructor(name: string, code: number) {
    this.name = name;
    this.code = code;
  }

  /** Returns `name`. */
  getName(): string {
    return this.name;
  }

  /** Returns `code`. */
  getCode(): number {
    return this.code;
  }

  /** For example `SYNC_CONNECTED[3]`. */
  toString(): string {
    return `${this.name}[${this.code}]`;
  }
}

const EVENT_NAMES = [
  "NODE_CREATED",
  "NODE_DELETED",
  "NODE_DATA_CHANGED",
  "NODE_CHILDREN_CHANGED",
] as const;

/** What a watcher is called with. */
export class Event {
  /** The `type` for a node that was created. */
  static readonly NODE_CREATED = 1;
  /** The `type` for a node that was deleted. */
  static readonly NODE_DELETED = 2;
  /** The `type` for a node whose data was written. */
  static readonly NODE_DATA_CHANGED = 3;
  /** The `type` for a node that has gained or lost a child. */
  static readonly NODE_CHILDREN_CHANGED = 4;

  /** One of the constants of this class. */
  readonly type: number;
  /** The name of that constant. */
  readonly name: string;
  /** The path of the node. */
  readonly path: string;

  constructor(type: number, name: string, path: string) {
    this.type = type;
    this.name = name;
    this.path = path;
  }

  /** Returns the event of this type. @throws Error if the type is none of the constants */
  static create({ type, path }: { readonly type: number; readonly path: string }): Event {
    const name = EVENT_NAMES.find((candidate) => Event[candidate] === type);
    if (name === undefined) throw new Error("type must be a valid event type.");

    return new Event(type, name, path);
  }

  /** Returns `type`. */
  getType(): number {
    return this.type;
  }

  /** Returns `name`. */
  getName(): string {
    return this.name;
  }

  /** Returns `path`. */
  getPath(): string {
    return this.path;
  }

  /** For example `NODE_CREATED[1]@/a`. */
  toString(): string {
    return `${this.name}[${this.type}]${this.path ? `@${this.path}` : ""}`;
  }
}

/** The error codes that the old client has names for. */
const CODES = {
  OK: 0,
  SYSTEM_ERROR: -1,
  RUNTIME_INCONSISTENCY: -2,
  DATA_INCONSISTENCY: -3,
  CONNECTION_LOSS: -4,
  MARSHALLING_ERROR: -5,
  UNIMPLEMENTED: -6,
  OPERATION_TIMEOUT: -7,
  BAD_ARGUMENTS: -8,
  API_ERROR: -100,
  NO_NODE: -101,
  NO_AUTH: -102,
  BAD_VERSION: -103,
  NO_CHILDREN_FOR_EPHEMERALS: -108,
  NODE_EXISTS: -110,
  NOT_EMPTY: -111,
  SESSION_EXPIRED: -112,
  INVALID_CALLBACK: -113,
  INVALID_ACL: -114,
  AUTH_FAILED: -115,
} as const;

const NAMES = new Map<number, string>(Object.entries(CODES).map(([name, code]) => [code, name]));

/** The class behind `Exception`. Its `name` is that of its code, such as "NO_NODE". */
export class ExceptionError extends Error {
  /** The error code, to compare with the constants of `Exception`. */
  readonly code: number;
  /** The path of the node, if the error names one. */
  readonly path: string | undefined;

  constructor(code: number, name: string, path?: string) {
    super(`Exception: ${name}[${code}]${path === undefined ? "" : `@${path}`}`);
    this.code = code;
    this.name = name;
    this.path = path;
  }

  /** Returns `code`. */
  getCode(): number {
    return this.code;
  }

  /** Returns `name`. */
  getName(): string {
    return this.name;
  }

  /** Returns `path`. */
  getPath(): string | undefined {
    return this.path;
  }

  /** For example `Exception: NO_NODE[-101]`. */
  override toString(): string {
    return this.message;
  }
}

/** The class of the errors that callbacks get, with the error codes as its constants. */
export const Exception = Object.assign(ExceptionError, CODES, {
  /** Creates the error for a code. */
  create: (code: number, path?: string): ExceptionError =>
    new ExceptionError(code, NAMES.get(code) ?? `CODE_${code}`, path),
});

/** An error that a callback gets. */
export type Exception = ExceptionError;

/** Converts an error to the old client's form, without a path; `cause` is the original error. */
export function toException(error: unknown): Error {
  if (!(error instanceof ZooKeeperError)) return error as Error;

  // The old client reports a closed client as a lost connection.
  const code = error.name === "ClientClosed" ? CODES.CONNECTION_LOSS : error.code;
  return Object.assign(Exception.create(code), { cause: error });
}

/** The old client represents 64-bit numbers as buffers of 8 bytes. */
export function long(value: number | bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}

/** A node's metadata as the old client has it: the fields of 64 bits are buffers of 8 bytes. */
export type LegacyStat = {
  readonly [K in keyof Stat]: K extends
    | "czxid"
    | "mzxid"
    | "ctime"
    | "mtime"
    | "ephemeralOwner"
    | "pzxid"
    ? Buffer
    : number;
};

/** Converts a node's metadata to the old client's form. */
export function legacyStat(stat: Stat): LegacyStat {
  const { czxid, mzxid, ctime, mtime, ephemeralOwner, pzxid } = stat;
  return {
    ...stat,
    czxid: long(czxid),
    mzxid: long(mzxid),
    ctime: long(ctime),
    mtime: long(mtime),
    ephemeralOwner: long(ephemeralOwner),
    pzxid: long(pzxid),
  };
}
