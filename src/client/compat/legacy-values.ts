/** Constants and value classes of node-zookeeper-client. */
import type { Acl } from "../../../spec/vocabulary.ts";
import { type Stat, ZooKeeperError } from "../index.ts";

export const Permission = { READ: 1, WRITE: 2, CREATE: 4, DELETE: 8, ADMIN: 16, ALL: 31 } as const;

export const CreateMode = {
  PERSISTENT: 0,
  PERSISTENT_SEQUENTIAL: 2,
  EPHEMERAL: 1,
  EPHEMERAL_SEQUENTIAL: 3,
} as const;

export class Id {
  static readonly ANYONE_ID_UNSAFE = new Id("world", "anyone");
  static readonly AUTH_IDS = new Id("auth", "");
  readonly scheme: string;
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

export class ACL {
  static readonly OPEN_ACL_UNSAFE = [new ACL(Permission.ALL, Id.ANYONE_ID_UNSAFE)];
  static readonly CREATOR_ALL_ACL = [new ACL(Permission.ALL, Id.AUTH_IDS)];
  static readonly READ_ACL_UNSAFE = [new ACL(Permission.READ, Id.ANYONE_ID_UNSAFE)];
  readonly permission: number;
  readonly id: Id;

  constructor(permission: number, id: Id) {
    if (typeof permission !== "number" || permission < 1 || permission > 31) {
      throw new Error("permission must be a valid integer.");
    }
    if (!(id instanceof Id)) throw new Error("id must be an instance of Id class.");
    this.permission = permission;
    this.id = id;
  }
}

export function toAcl(acls: readonly ACL[]): Acl[] {
  return acls.map(({ permission, id }) => ({ perms: permission, scheme: id.scheme, id: id.id }));
}

export function fromAcl(acl: readonly Acl[]): ACL[] {
  return acl.map(({ perms, scheme, id }) => new ACL(perms, new Id(scheme, id)));
}

export class State {
  static readonly DISCONNECTED = new State("DISCONNECTED", 0);
  static readonly SYNC_CONNECTED = new State("SYNC_CONNECTED", 3);
  static readonly AUTH_FAILED = new State("AUTH_FAILED", 4);
  static readonly CONNECTED_READ_ONLY = new State("CONNECTED_READ_ONLY", 5);
  static readonly SASL_AUTHENTICATED = new State("SASL_AUTHENTICATED", 6);
  static readonly EXPIRED = new State("EXPIRED", -122);
  readonly name: string;
  readonly code: number;

  constructor(name: string, code: number) {
    this.name = name;
    this.code = code;
  }

  getName(): string {
    return this.name;
  }

  getCode(): number {
    return this.code;
  }

  toString(): string {
    return `${this.name}[${this.code}]`;
  }
}

export class Event {
  static readonly NODE_CREATED = 1;
  static readonly NODE_DELETED = 2;
  static readonly NODE_DATA_CHANGED = 3;
  static readonly NODE_CHILDREN_CHANGED = 4;
  readonly type: number;
  readonly name: string;
  readonly path: string;

  constructor(type: number, name: string, path: string) {
    this.type = type;
    this.name = name;
    this.path = path;
  }

  getType(): number {
    return this.type;
  }

  getName(): string {
    return this.name;
  }

  getPath(): string {
    return this.path;
  }

  toString(): string {
    return `${this.name}[${this.type}]${this.path ? `@${this.path}` : ""}`;
  }
}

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

class ExceptionError extends Error {
  readonly code: number;
  readonly path: string | undefined;

  constructor(code: number, name: string, path?: string) {
    super(`Exception: ${name}[${code}]${path === undefined ? "" : `@${path}`}`);
    this.code = code;
    this.name = name;
    this.path = path;
  }

  getCode(): number {
    return this.code;
  }

  getName(): string {
    return this.name;
  }

  getPath(): string | undefined {
    return this.path;
  }

  override toString(): string {
    return this.message;
  }
}

const create = (code: number, path?: string): ExceptionError =>
  new ExceptionError(code, NAMES.get(code) ?? `CODE_${code}`, path);

export const Exception = Object.assign(ExceptionError, CODES, { create });
export type Exception = ExceptionError;

/** Converts an error to the old client's form, without a path; `cause` is the original error. */
export function toException(error: unknown): Error {
  if (!(error instanceof ZooKeeperError)) return error as Error;
  // The old client reports a closed client as a lost connection.
  const code = error.name === "ClientClosed" ? CODES.CONNECTION_LOSS : error.code;
  return Object.assign(create(code), { cause: error });
}

/** The old client represents 64-bit numbers as buffers of 8 bytes. */
export function long(value: number | bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}

export type LegacyStat = { readonly [K in keyof Stat]: K extends LongField ? Buffer : number };
type LongField = "czxid" | "mzxid" | "ctime" | "mtime" | "ephemeralOwner" | "pzxid";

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
