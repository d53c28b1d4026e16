/**
 * The operations of a history as columns: a million of them fit into a few hundred megabytes, and
 * iterating over one column is fast. Everything else in a history consists of objects (history.ts).
 * `read-history.ts` fills the columns; both checkers read them.
 *
 * An operation is a request together with its completion. It is identified by its index in the
 * columns, which is called `i` throughout the checker: `operations.path[i]`, `operations.zxid[i]`.
 * Indices are in the order of the requests.
 */
import { Perms } from "../../src/common/protocol/opcodes.ts";
import type {
  Arguments,
  CreateMode,
  FilteredListArgs,
  FilteredListResult,
  KeeperOperation,
  LoginArgs,
  Result,
  StatRecord,
  SubOperation,
  SubResult,
  WatchLists,
  WatchType,
} from "./format.ts";
import { MODES, type OpName } from "./format.ts";

/** The names of the operations, indexed by the values of `Op`. */
export const OPS = [
  "create",
  "delete",
  "setData",
  "setACL",
  "multi",
  "keeperMulti",
  "closeSession",
  "getData",
  "exists",
  "getChildren",
  "checkNotExists",
  "checkStat",
  "filteredList",
  "getAllChildrenNumber",
  "getEphemerals",
  "listRecursive",
  "getACL",
  "sync",
  "addWatch",
  "removeWatches",
  "setWatches",
  "auth",
  "other",
] as const satisfies readonly OpName[];

/** The values of the column `op`. The order matters: writes come first, then reads. */
export const Op = {
  create: 0,
  delete: 1,
  setData: 2,
  setACL: 3,
  multi: 4,
  keeperMulti: 5,
  closeSession: 6,
  getData: 7,
  exists: 8,
  getChildren: 9,
  checkNotExists: 10,
  checkStat: 11,
  filteredList: 12,
  getAllChildrenNumber: 13,
  getEphemerals: 14,
  listRecursive: 15,
  getACL: 16,
  sync: 17,
  addWatch: 18,
  removeWatches: 19,
  setWatches: 20,
  auth: 21,
  other: 22,
} as const satisfies Record<OpName, number>;

export function isWrite(op: number): boolean {
  return op <= Op.closeSession;
}

export function isRead(op: number): boolean {
  return op >= Op.getData && op <= Op.getACL;
}

/** Whether its answer speaks of all znodes below a path. */
export function isSubtreeRead(op: number): boolean {
  return op >= Op.getAllChildrenNumber && op <= Op.listRecursive;
}

/**
 * Whether it need not keep its place among the requests of its client. A client library sends
 * setWatches ahead of the requests that were waiting, and a server answers a login or an unknown
 * request at once.
 */
export function isOutOfBand(op: number): boolean {
  return op >= Op.setWatches;
}

/** Whether it is a request that only ClickHouse Keeper's extension of the protocol has. */
export function isOfKeeper(op: number): boolean {
  return op === Op.keeperMulti || (op >= Op.checkNotExists && op <= Op.filteredList);
}

/** How an operation ended. As in Jepsen, `info` means that the result is unknown. */
export const Outcome = { info: 0, ok: 1, fail: 2 } as const;

/** Data that does not fit into a column: multi, lists of children, ACLs, kinds of watches. */
export interface Extra {
  readonly ops?: readonly SubOperation[];

  /** For a multi: the result of each op if it succeeded, or the error code of each if it failed. */
  readonly results?: readonly (SubResult | string)[];

  readonly children?: readonly string[];
  readonly acl?: readonly {
    readonly perms: number;
    readonly scheme: string;
    readonly id: string;
  }[];

  /** For addWatch: its mode. For removeWatches: its type. */
  readonly watches?: WatchType;

  /** For setWatches: its arguments, as far as they are recorded. */
  readonly restored?: { readonly relativeZxid?: number; readonly watches?: WatchLists };

  /** For a read of a subtree: its answer. */
  readonly count?: number;
  readonly paths?: readonly string[];

  /** For a login: its arguments. */
  readonly login?: LoginArgs;

  /** For an `other`: what it is. */
  readonly name?: string;

  readonly ttlMs?: number;

  /** The ops of a keeperMulti, or the one op that a checkNotExists or checkStat is. */
  readonly keeperOps?: readonly KeeperOperation[];

  /** For a filteredList: what was asked for, and the answer if there is one. */
  readonly list?: FilteredListArgs & Partial<FilteredListResult>;
}

/**
 * Positions of the fields in a row of `Operations.stats`; ephemeralOwner is an index into
 * `sessions`.
 */
const STAT_FIELDS = [
  "czxid",
  "mzxid",
  "pzxid",
  "ctime",
  "mtime",
  "version",
  "cversion",
  "aversion",
  "ephemeralOwner",
  "dataLength",
  "numChildren",
] as const;
export const STAT_WIDTH = STAT_FIELDS.length;

/** The offset of each field within a row of `Operations.stats`, in the order of STAT_FIELDS. */
export const StatOffset = {
  czxid: 0,
  mzxid: 1,
  pzxid: 2,
  ctime: 3,
  mtime: 4,
  version: 5,
  cversion: 6,
  aversion: 7,
  ephemeralOwner: 8,
  dataLength: 9,
  numChildren: 10,
} as const satisfies Record<keyof StatRecord, number>;

/** Errors that a client library can produce by itself, without a reply from a server. */
const CLIENT_SIDE_ERRORS = new Set([
  "CONNECTIONLOSS",
  "OPERATIONTIMEOUT",
  "SESSIONEXPIRED",
  "AUTHFAILED",
  "CLOSING",
]);

const NO_EXTRA: Extra = {};

/**
 * Gives each 64-bit session id a small index that fits into a column. Index 0 means "no session".
 */
export class SessionNames {
  readonly ids: bigint[] = [0n];
  readonly #indexes = new Map<string, number>([["0x0", 0]]);

  /** Returns the index of a session id in hexadecimal text. An unknown id gets the next index. */
  index(text: string): number {
    if (text === "0x0") return 0;

    const known = this.#indexes.get(text);
    if (known !== undefined) return known;

    const index = this.ids.length;
    this.ids.push(BigInt.asIntN(64, BigInt(text)));
    this.#indexes.set(text, index);
    return index;
  }

  /** Like `index`, for an id as a number. */
  indexOf(id: bigint): number {
    return this.index(this.text(id));
  }

  /** Formats an id as it appears in a history: `0x100001234560000`. */
  text(id: bigint): string {
    return `0x${BigInt.asUintN(64, id).toString(16)}`;
  }
}

/**
 * A table with one row per operation. The typed arrays are longer than needed; only the first
 * `count` rows are valid.
 */
export class Operations {
  readonly sessions: SessionNames = new SessionNames();
  count = 0;

  /** The id that connects the request and the completion in the history file. */
  id: Int32Array = new Int32Array(0);

  /** The client process. */
  proc: Int32Array = new Int32Array(0);

  /** Index into `sessions`, from the completion if there is one. */
  session: Int32Array = new Int32Array(0);

  /** The number of the client's connection, from 1. */
  conn: Int32Array = new Int32Array(0);

  server: Int32Array = new Int32Array(0);
  xid: Int32Array = new Int32Array(0);

  /** A value of `Op`. */
  op: Uint8Array = new Uint8Array(0);

  /** A value of `Outcome`. */
  outcome: Uint8Array = new Uint8Array(0);

  /** For a create: index into MODES. */
  mode: Uint8Array = new Uint8Array(0);

  /** 1 if a watch is requested. */
  watch: Uint8Array = new Uint8Array(0);

  /** The version on which a write is conditional; -1 matches any. */
  version: Int32Array = new Int32Array(0);

  /** Time of the request in µs. */
  invoked: Float64Array = new Float64Array(0);

  /** Time of the answer in µs; Infinity without an answer. */
  completed: Float64Array = new Float64Array(0);

  /** Time of the completion in µs, also if the client gave up then; 0 without one. */
  ended: Float64Array = new Float64Array(0);

  /** Line of the request, counted from 0. */
  invokeLine: Int32Array = new Int32Array(0);

  /** Line of the completion; -1 without one. For `info`, the line at which the client gave up. */
  completeLine: Int32Array = new Int32Array(0);

  /** ReplyHeader.zxid; -1 if there is none. */
  zxid: Float64Array = new Float64Array(0);

  /** The row of the answer's Stat in `stats`; -1 if there is none. */
  stat: Int32Array = new Int32Array(0);

  readonly path: string[] = [];

  /** For a create: the path that the server assigned. */
  readonly created: (string | null)[] = [];

  /** The data that was written or read. */
  readonly data: (string | null)[] = [];

  /** The name of the error; "" if there is none. */
  readonly err: string[] = [];

  readonly extra: Extra[] = [];

  /** The Stats of all answers, STAT_WIDTH numbers each. */
  stats: Float64Array = new Float64Array(0);
  statCount = 0;

  /** By operation: a Stat that lacks some fields. It has no row in `stats`. */
  readonly partialStats = new Map<number, Partial<StatRecord>>();

  constructor(capacity = 1024) {
    this.#grow(capacity);
  }

  get capacity(): number {
    return this.id.length;
  }

  /** Adds an operation that was requested. Returns its index. */
  add(op: number, args: Arguments): number {
    const given = args as Partial<AllArguments>;
    if (this.count === this.capacity) this.#grow(this.capacity * 2);

    const i = this.count++;
    this.op[i] = op;
    this.version[i] = given.version ?? -1;
    this.mode[i] = op === Op.create ? MODES.indexOf(given.mode as CreateMode) : 0;
    this.watch[i] = given.watch ? 1 : 0;
    this.completed[i] = Number.POSITIVE_INFINITY;
    this.completeLine[i] = -1;
    this.zxid[i] = -1;
    this.stat[i] = -1;

    this.path.push(given.path ?? "");
    this.created.push(null);
    this.data.push(given.data ?? null);
    this.err.push("");
    this.extra.push(isOfKeeper(op) ? keeperExtraOf(op, args) : extraOf(op, args));
    return i;
  }

  /** Stores the result of a successful operation. */
  answer(i: number, res: Result): void {
    const { path, data, stat, children, acl, results, count, paths } = res as Partial<AllResults>;
    if (path !== undefined) this.created[i] = path;
    if (data !== undefined) this.data[i] = data;

    if (stat !== undefined && isComplete(stat)) {
      const row = STAT_FIELDS.map((field) => (field === "ephemeralOwner" ? 0 : stat[field]));
      row[StatOffset.ephemeralOwner] = this.sessions.index(stat.ephemeralOwner);
      this.#storeStat(i, row);
    } else if (stat !== undefined) {
      this.partialStats.set(i, stat);
    }

    const { list } = this.extra[i]!;
    if (children !== undefined) {
      this.extra[i] = list === undefined ? { children } : { list: { ...list, ...res } };
    }
    if (acl !== undefined) this.extra[i] = { acl };
    if (count !== undefined) this.extra[i] = { count };
    if (paths !== undefined) this.extra[i] = { paths };
    if (results !== undefined) this.extra[i] = { ...this.extra[i]!, results };
  }

  /**
   * Whether a server has answered the operation. A `fail` can also come from the client itself, for
   * a request that it never sent.
   */
  isAnswered(i: number): boolean {
    if (this.outcome[i] !== Outcome.fail) return this.outcome[i] === Outcome.ok;
    return this.zxid[i]! >= 0 || !CLIENT_SIDE_ERRORS.has(this.err[i]!);
  }

  /**
   * Returns the Stat of the answer, or null. This allocates an object, so it is only for reports.
   */
  statOf(i: number): StatRecord | null {
    const row = this.stat[i]!;
    if (row < 0) return null;

    const at = row * STAT_WIDTH;
    const numbers = Object.fromEntries(STAT_FIELDS.map((field, j) => [field, this.stats[at + j]!]));
    const ownerIndex = this.stats[at + StatOffset.ephemeralOwner]!;
    const owner = this.sessions.text(this.sessions.ids[ownerIndex]!);
    return { ...(numbers as unknown as StatRecord), ephemeralOwner: owner };
  }

  /** The znode's version in the answer; undefined if the answer does not have it. */
  versionOf(i: number): number | undefined {
    const row = this.stat[i]!;
    if (row < 0) return this.partialStats.get(i)?.version;
    return this.stats[row * STAT_WIDTH + StatOffset.version];
  }

  /**
   * A copy whose outcomes, times, errors, Stats and extras can be changed. It shares the other
   * columns.
   */
  editableCopy(): Operations {
    return Object.assign(new Operations(0), this, {
      outcome: this.outcome.slice(0, this.count),
      invoked: this.invoked.slice(0, this.count),
      completed: this.completed.slice(0, this.count),
      stat: this.stat.slice(0, this.count),
      partialStats: new Map(this.partialStats),
      err: [...this.err],
      extra: [...this.extra],
    });
  }

  /** The number of requests of ClickHouse Keeper, whether they were answered or not. */
  countOfKeeper(): number {
    return this.op.subarray(0, this.count).filter(isOfKeeper).length;
  }

  /** Index of the operation with this id, for tests and tools. */
  find(id: number): number {
    return this.id.subarray(0, this.count).indexOf(id);
  }

  /** `values`: in the order of STAT_FIELDS, with the owner as an index into `sessions`. */
  #storeStat(i: number, values: ArrayLike<number>): void {
    const row = this.statCount++;
    const at = row * STAT_WIDTH;
    if (at + STAT_WIDTH > this.stats.length) {
      const grown = new Float64Array(Math.max(STAT_WIDTH * 256, this.stats.length * 2));
      grown.set(this.stats);
      this.stats = grown;
    }

    const { stats } = this;
    for (let field = 0; field < STAT_WIDTH; field++) stats[at + field] = values[field]!;
    this.stat[i] = row;
  }

  #grow(capacity: number): void {
    const enlarge = <T extends Int32Array | Uint8Array | Float64Array>(old: T): T => {
      const grown = new (old.constructor as new (length: number) => T)(capacity);
      grown.set(old);
      return grown;
    };

    this.id = enlarge(this.id);
    this.proc = enlarge(this.proc);
    this.session = enlarge(this.session);
    this.conn = enlarge(this.conn);
    this.server = enlarge(this.server);
    this.xid = enlarge(this.xid);
    this.op = enlarge(this.op);
    this.outcome = enlarge(this.outcome);
    this.mode = enlarge(this.mode);
    this.watch = enlarge(this.watch);
    this.version = enlarge(this.version);
    this.invoked = enlarge(this.invoked);
    this.completed = enlarge(this.completed);
    this.ended = enlarge(this.ended);
    this.invokeLine = enlarge(this.invokeLine);
    this.completeLine = enlarge(this.completeLine);
    this.zxid = enlarge(this.zxid);
    this.stat = enlarge(this.stat);
  }
}

interface AllArguments {
  readonly path: string;
  readonly data: string | null;
  readonly version: number;
  readonly mode: string;
  readonly watch: boolean;
  readonly ops: readonly SubOperation[];
  readonly acl: NonNullable<Extra["acl"]>;
  readonly type: WatchType;
  readonly name: string;
  readonly ttlMs: number;
}

interface AllResults {
  readonly path: string;
  readonly data: string | null;
  readonly stat: Partial<StatRecord>;
  readonly children: readonly string[];
  readonly acl: NonNullable<Extra["acl"]>;
  readonly results: readonly SubResult[];
  readonly count: number;
  readonly paths: readonly string[];
}

function isComplete(stat: Partial<StatRecord>): stat is StatRecord {
  return STAT_FIELDS.every((field) => stat[field] !== undefined);
}

function keeperExtraOf(op: number, args: Arguments): Extra {
  if (op === Op.filteredList) return { list: args as FilteredListArgs };
  return { keeperOps: "ops" in args ? args.ops : [{ op: OPS[op], args } as KeeperOperation] };
}

/** Most operations have no extra data and share one object. */
function extraOf(op: number, args: Arguments): Extra {
  const { ops, acl, mode, type, ttlMs, name } = args as Partial<AllArguments>;
  if (ops !== undefined) return { ops };
  if (op === Op.addWatch) return { watches: mode as "persistent" };
  if (op === Op.removeWatches && type !== undefined) return { watches: type };
  if (op === Op.setWatches) return { restored: args as NonNullable<Extra["restored"]> };
  if (op === Op.auth) return { login: args as LoginArgs };
  if (name !== undefined) return { name };

  const hasAcl = acl !== undefined && (op === Op.setACL || !isOpen(acl));
  if (hasAcl) return ttlMs === undefined ? { acl } : { acl, ttlMs };
  return ttlMs === undefined ? NO_EXTRA : { ttlMs };
}

/** Whether an ACL gives everybody all permissions, as that of a create without an ACL does. */
function isOpen([entry, ...others]: NonNullable<Extra["acl"]>): boolean {
  const { perms, scheme, id } = entry ?? {};
  return others.length === 0 && perms === Perms.ALL && scheme === "world" && id === "anyone";
}
