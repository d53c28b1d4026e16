/**
 * The arguments of the client's operations (data, create options, the ops of a multi), and their
 * conversion to the form that the protocol has. A function that finds an argument invalid returns
 * the reason as a string, with which the operation then rejects.
 */
import type { Acl } from "../../spec/vocabulary.ts";
import type { MultiOp } from "../common/protocol/multi.ts";
import { CreateFlags, OpCode, Perms } from "../common/protocol/opcodes.ts";
import { validatePath } from "../common/protocol/path.ts";
import {
  ACL,
  type ArgumentType,
  FLAG,
  INTEGER,
  OBJECT,
  type OptionTypes,
  oneOf,
  requireOptions,
  requireType,
  TEXT,
  VERSION,
} from "./arguments.ts";
import { createdWithChroot, withChroot } from "./replies.ts";

/**
 * The data to write to a node. Text is sent as UTF-8. Null is stored as such, and differs from
 * empty data.
 */
export type Data = Uint8Array | string | null;

/** What kind of node to create. By default it is persistent. */
export interface CreateOptions {
  /** Access control list; by default everybody has all permissions. */
  readonly acl?: readonly Acl[];
  /** Whether the server deletes the node when this session ends. */
  readonly ephemeral?: boolean;
  /** Whether the server appends a sequence number of ten digits to the name. */
  readonly sequential?: boolean;
  /** Whether the server deletes the node some time after its last child was deleted. */
  readonly container?: boolean;
  /**
   * The server deletes the node after this many ms without changes, if it has no children. Requires
   * extendedTypesEnabled on the servers.
   */
  readonly ttlMs?: number;
}

/** The options of `ZooKeeper.create`. */
export interface CreateWithParents extends CreateOptions {
  /**
   * Also creates the missing ancestors, persistent and with the same `acl`, in the same
   * transaction.
   */
  readonly parents?: boolean;
}

/**
 * One op of a multi, with the arguments of the method of the same name. `version` defaults to -1,
 * which matches any version.
 */
export type TransactionOp =
  | {
      readonly type: "create";
      readonly path: string;
      readonly data?: Data;
      readonly options?: CreateOptions;
    }
  | { readonly type: "delete"; readonly path: string; readonly version?: number }
  | {
      readonly type: "setData";
      readonly path: string;
      readonly data: Data;
      readonly version?: number;
    }
  | { readonly type: "check"; readonly path: string; readonly version?: number };

/** One read of a multiRead. */
export interface ReadOp {
  /** The operation. */
  readonly type: "getData" | "getChildren";
  /** The node to read. */
  readonly path: string;
}

/** A change of the ensemble's members, for `ZooKeeper.reconfig`. */
export interface ReconfigOptions {
  /** The servers to add or change, as lines such as "server.4=host:2888:3888;2181". */
  readonly joining?: readonly string[];
  /** The ids of the servers to remove. */
  readonly leaving?: readonly string[];
  /** All lines of the new configuration, as an alternative to `joining` and `leaving`. */
  readonly members?: readonly string[];
  /**
   * Applies the change only if this is the current version (`version=` of getConfig, as a number).
   * The default, -1, matches any version.
   */
  readonly fromVersion?: number;
}

/** All permissions for everybody. This is the default for new nodes. */
export const OPEN_ACL: readonly Acl[] = [{ perms: Perms.ALL, scheme: "world", id: "anyone" }];

/** Everybody may read, and nobody may do more. */
export const READ_ACL: readonly Acl[] = [{ perms: Perms.READ, scheme: "world", id: "anyone" }];

/** All permissions for the identities authenticated on this connection. */
export const CREATOR_ALL_ACL: readonly Acl[] = [{ perms: Perms.ALL, scheme: "auth", id: "" }];

/** The version that matches every version of a node. */
export const ANY_VERSION = -1;

/** Converts data to a Buffer. Bytes are not copied. */
export function toBytes(data: Data): Buffer | null {
  if (data === null || Buffer.isBuffer(data)) return data;
  if (typeof data === "string") return Buffer.from(data);
  if (ArrayBuffer.isView(data)) return Buffer.from(data.buffer, data.byteOffset, data.byteLength);

  throw new TypeError(
    `The data must be bytes, a string or null, not ${typeof data}. ` +
      `To write JSON, use set(path, value, { as: "json" })`,
  );
}

/** The types of `CreateOptions`, for the check at run time. @internal */
export const CREATE_OPTIONS: OptionTypes = {
  acl: ACL,
  ephemeral: FLAG,
  sequential: FLAG,
  container: FLAG,
  ttlMs: INTEGER,
};

const OP_TYPE = oneOf("create", "delete", "setData", "check");

/** Accepts everything, because `toBytes` checks the data and has a better message. */
const DATA: ArgumentType = { description: "data", accepts: () => true };

const VERSIONED: OptionTypes = { type: OP_TYPE, path: TEXT, version: VERSION };
const OP_FIELDS: Readonly<Record<TransactionOp["type"], OptionTypes>> = {
  create: { type: OP_TYPE, path: TEXT, data: DATA, options: OBJECT },
  delete: VERSIONED,
  setData: { ...VERSIONED, data: DATA },
  check: VERSIONED,
};

/** The create flags, or an error message if the options contradict each other. */
export function createFlags(options: CreateOptions): CreateFlags | string {
  const { ephemeral = false, sequential = false, container = false, ttlMs } = options;

  if (container) {
    if (ephemeral || sequential || ttlMs !== undefined) {
      return "The option container cannot be combined with ephemeral, sequential or ttlMs";
    }
    return CreateFlags.container;
  }

  if (ttlMs !== undefined) {
    if (ephemeral) return "TTLs cannot be used with ephemeral znodes";
    return sequential ? CreateFlags.persistentSequentialWithTTL : CreateFlags.persistentWithTTL;
  }

  if (ephemeral) return sequential ? CreateFlags.ephemeralSequential : CreateFlags.ephemeral;
  return sequential ? CreateFlags.persistentSequential : CreateFlags.persistent;
}

/**
 * The opcode of a create. Containers and TTL nodes have opcodes of their own.
 * @param plainOp the opcode for all other nodes: `create`, or `create2` to get a Stat
 */
export function createOpCode(flags: CreateFlags, plainOp: number): number {
  if (flags === CreateFlags.container) return OpCode.createContainer;
  if (isTtl(flags)) return OpCode.createTTL;
  return plainOp;
}

/** Whether the flags ask for a node with a time to live. */
export function isTtl(flags: CreateFlags): boolean {
  return (
    flags === CreateFlags.persistentWithTTL || flags === CreateFlags.persistentSequentialWithTTL
  );
}

/** Whether the flags ask the server to append a sequence number. */
export function isSequential(flags: CreateFlags): boolean {
  return (
    flags === CreateFlags.persistentSequential ||
    flags === CreateFlags.ephemeralSequential ||
    flags === CreateFlags.persistentSequentialWithTTL
  );
}

/**
 * Why a path is invalid, in Java's words (PathUtils); null if it is valid. Sequential paths may end
 * in a slash.
 */
export function pathProblem(path: string, sequential = false): string | null {
  requireType("path", path, TEXT);

  // The digit stands in for the sequence number that the server will append.
  const reason = validatePath(sequential ? `${path}1` : path);
  if (reason === null || reason.startsWith("Path ")) return reason;
  return `Invalid path string "${path}" caused by ${reason}`;
}

/** The op in the form that a multi contains, or an error message. */
export function toMultiOp(op: TransactionOp, chroot: string): MultiOp | string {
  requireType("type", op.type, OP_TYPE);
  requireOptions(op, OP_FIELDS[op.type]);

  // The path of a create is checked later, because its rules depend on the options.
  if (op.type !== "create") {
    const problem = pathProblem(op.path);
    if (problem !== null) return problem;
  }

  const path = withChroot(op.path, chroot);
  switch (op.type) {
    case "create":
      return toCreateOp(op, chroot);
    case "delete":
      return { type: OpCode.delete, path, version: op.version ?? ANY_VERSION };
    case "setData":
      return {
        type: OpCode.setData,
        path,
        data: toBytes(op.data),
        version: op.version ?? ANY_VERSION,
      };
    case "check":
      return { type: OpCode.check, path, version: op.version ?? ANY_VERSION };
  }
}

function toCreateOp(
  op: Extract<TransactionOp, { type: "create" }>,
  chroot: string,
): MultiOp | string {
  const options = op.options ?? {};
  requireOptions(options, CREATE_OPTIONS);
  const flags = createFlags(options);
  if (typeof flags === "string") return flags;

  const sequential = isSequential(flags);
  const problem = pathProblem(op.path, sequential);
  if (problem !== null) return problem;

  const { acl = OPEN_ACL, ttlMs = 0 } = options;
  const path = createdWithChroot(op.path, chroot, { sequential });
  const request = { path, data: toBytes(op.data ?? null), acl, flags };
  if (isTtl(flags)) return { type: OpCode.createTTL, ...request, ttl: ttlMs };
  return {
    type: flags === CreateFlags.container ? OpCode.createContainer : OpCode.create,
    ...request,
  };
}
