/**
 * The record of a run: written by `npm run faults` and judged by `npm run check:linearizability`.
 * The format is stable (version 1). The reader is in `read-history.ts`.
 *
 * A run folder:
 *
 *     runs/<name>/
 *       run.json                          RunManifest
 *       summary.json, files.json          RunSummary and FileSizes, written at the end
 *       history.jsonl                     one Line of JSON each, in the order of observation
 *       servers/<id>/data/version-2/      snapshots, epochs and logs as the server left them
 *                                         after the final phase
 *       servers/<id>/log/version-2/       the logs, if dataLogDir is a separate directory
 *       servers/<id>/before-<n>/          copies from before the n-th loss of data: the files of a
 *                                         directory that was emptied, or the log that was damaged
 *       servers/<id>/server.log           the server's log; other files may be beside it
 *       servers/<id>/recordings/          the inputs of each process, from which it is replayed
 *       report/                           written by the checker
 *
 * The first line is a `header`, the last an `end`. Without the latter, the file was truncated and
 * is not sufficient evidence. Lines are sorted by the time at which they were recorded, so `t`
 * never decreases.
 *
 * Times (`t`) are in µs since the start of the run, on one monotonic clock for all clients. A
 * request is stamped *before* its frame is queued, a completion *after* its reply is parsed. Delays
 * therefore only widen the interval and never cause a false violation.
 *
 * All operations of a recorded client are recorded, including those that prepare the run: a txn of
 * a recorded session without a request counts as a violation. Clients that are not recorded at all
 * (such as an operator's shell) may write anything.
 *
 * Session ids are `formatSessionId` text (`0x100001234560000`), `"0x0"` before there is one. Zxids
 * are numbers (epoch * 2^32 + counter), -1 if there is none. Data is text, sent as UTF-8, or a hash
 * (values.ts); null differs from empty. Paths are as on the wire, so they include a client's
 * chroot.
 *
 * A file may leave out the fields that its recorder does not know. `optional-fields.ts` fills them
 * in before these schemas see a line.
 */

import * as S from "effect/Schema";
import * as Struct from "effect/Struct";

export const HISTORY_FORMAT = "zoetrope-history";
export const HISTORY_VERSION = 1;
export const HISTORY_FILE = "history.jsonl";
export const MANIFEST_FILE = "run.json";
export const SUMMARY_FILE = "summary.json";
export const SIZES_FILE = "files.json";
export const REPORT_FOLDER = "report";

/**
 * Folder of a server in the run folder. Logs and snapshots in it are found by their names, at any
 * depth.
 */
export function serverFolder(id: number): string {
  return `servers/${id}`;
}

const optional = S.optionalKey;
const Count = S.Number.check(
  S.makeFilter((n) => Number.isInteger(n) && n >= 0, { expected: "a non-negative integer" }),
);
const NonNegative = S.Number.check(S.isGreaterThanOrEqualTo(0));
const Strings = S.Array(S.String);
const formatAndVersion = { format: S.Literal(HISTORY_FORMAT), version: S.Literal(HISTORY_VERSION) };

/** The minimum of activity that a run must reach. A run in which little happened proves nothing. */
const Floors = S.Struct({
  /** Number of operations answered with success or a definite error. */
  completed: optional(NonNegative),

  /** Number of elections after the first, counted by `server` lines with state "leading". */
  leaderChanges: optional(NonNegative),

  /**
   * Share of the initial throughput that must be reached within `recoveryWithinMs` after each heal.
   */
  recoveredShare: optional(NonNegative),
  recoveryWithinMs: optional(NonNegative),

  /** Share of operations with a known result, among those requested outside of faults. */
  determinateShare: optional(NonNegative),
});
export type Floors = typeof Floors.Type;

/** The contents of `run.json`: what was tested, and with which settings. */
export const RunManifest = S.Struct({
  ...formatAndVersion,
  name: S.String,

  /** Command that repeats the schedule. */
  command: S.String,
  seed: S.Finite,

  /**
   * "white": the data directories are complete. "black": only the clients' view is known (a foreign
   * ensemble).
   */
  box: S.Literals(["white", "black"]),
  system: S.String,

  /**
   * For servers of Zoetrope: a fingerprint of their code (harness/kept-builds.ts), and the folder
   * that it came from.
   */
  build: S.optional(S.String),
  buildFolder: S.optional(S.String),

  /**
   * "zookeeper": the verdict counts only what ZooKeeper documents. Default: also what Zoetrope
   * promises.
   */
  promises: S.optional(S.Literals(["zookeeper", "zoetrope"])),

  /** The runs of one command have the same text here. */
  batch: S.optional(S.String),

  /**
   * The znode below which the run has stayed, in an ensemble that has other data and clients too.
   */
  root: S.optional(S.String),

  /** Whether the load has come from somebody's program, and not from the workloads. */
  hasProgram: S.optional(S.Boolean),

  /** Whether so many clients have competed for the znodes that the search may give up on some. */
  isContended: S.optional(S.Boolean),

  /** Whether a session may be known only to its server, until it creates an ephemeral node. */
  localSessions: S.optional(S.Boolean),
  servers: S.Array(Count),

  /** Names of the workloads. The checker derives requirements from them. */
  workloads: Strings,
  nemeses: Strings,

  /** The names of all nemeses that the run could have been given. */
  knownNemeses: S.optional(Strings),
  tickTimeMs: Count,

  /** In bytes, if the run set it. */
  juteMaxBuffer: S.optional(Count),

  /**
   * The servers' settings. Without them, or without logs, NOAUTH and QUOTAEXCEEDED are believed.
   */
  access: S.optional(
    S.Struct({
      skipAcl: S.Boolean,
      enforceQuota: S.Boolean,

      /** The IPv4 address from which the servers saw all clients come, if there is one. */
      clientAddress: S.optional(S.String),
    }),
  ),

  /** What a run must reach to count as evidence. Omitted floors are not required. */
  floors: Floors,

  /**
   * Set if the run waited for a core for this share of its time, so its recovery is not timed.
   */
  busyShare: S.optional(S.Finite),
});
export type RunManifest = typeof RunManifest.Type;

/** The program that was the load of a run. */
const Program = S.Struct({
  /** Its shell command; null if it was started elsewhere. */
  command: S.NullOr(S.String),

  /** How it has ended, as a part of a sentence: "exit code 0". null if that is not known. */
  ending: S.NullOr(S.String),

  /** When it ended, or was told to, in µs. Absent if that is not known. */
  endedAt: optional(S.Number),

  /** Only if it has failed: the last lines that it has printed. */
  failure: optional(S.Struct({ output: Strings })),

  /** Whether it was still running when the nemesis expire-session had expired all its sessions. */
  hasOutlivedSessions: optional(S.Boolean),

  /** A sentence about why it could not be recorded; null if it could. */
  problem: S.NullOr(S.String),

  /** The numbers of its clients in the history. */
  procs: S.Array(Count),
});
export type Program = typeof Program.Type;

/** The contents of `summary.json`. `command` and `skipped` are only for people. */
export const RunSummary = S.Struct({
  command: S.String,

  /** Problems of the servers that no injected fault explains, one sentence each. */
  findings: Strings,

  /** Failures of the test tools themselves. */
  mishaps: Strings,

  /** The parts of the run that could not be carried out. */
  skipped: Strings,

  /** Why the run has ended early, if it has. */
  failure: S.String,

  program: Program,
}).mapFields(Struct.map(S.optional));

/** Sizes in bytes of all logs and snapshots, by their path in the run folder. */
export const FileSizes = S.Record(S.String, Count);

// ---- operations
//
// Values from servers need only have the right type: a wrong value is a violation, not a damaged
// file.

const Session = S.String.check(S.isPattern(/^0x[0-9a-f]{1,16}$/i));
const path = S.String.check(S.isStartingWith("/"));
const data = S.NullOr(S.String);
/** -1 matches any version. */
const version = S.Int;
const acl = S.Array(S.Struct({ perms: S.Number, scheme: S.String, id: S.String }));
export type AclRecord = (typeof acl.Type)[number];

const Stat = S.Struct({
  czxid: S.Number,
  mzxid: S.Number,
  pzxid: S.Number,
  ctime: S.Number,
  mtime: S.Number,
  version: S.Number,
  cversion: S.Number,
  aversion: S.Number,
  ephemeralOwner: Session,
  dataLength: S.Number,
  numChildren: S.Number,
});
export type StatRecord = typeof Stat.Type;

const PartialStat = Stat.mapFields(Struct.map(optional)).annotate({ identifier: "a Stat" });

/** An answer may omit its Stat, or any of its fields. The checker then checks less. */
const stat = optional(PartialStat);

export const MODES = [
  "persistent",
  "ephemeral",
  "persistentSequential",
  "ephemeralSequential",
  "container",
  "persistentWithTTL",
  "persistentSequentialWithTTL",
] as const;
export type CreateMode = (typeof MODES)[number];

/** Without `acl`, everybody has all permissions. */
const CreateArgs = S.Struct({
  path,
  data,
  mode: S.Literals(MODES),
  ttlMs: optional(Count),
  acl: optional(acl),
});
const VersionArgs = S.Struct({ path, version });
const SetDataArgs = S.Struct({ path, data, version });

/** `watch`: a watch is set if the reply is a success, or NONODE for `exists`. */
const ReadArgs = S.Struct({ path, watch: optional(S.Boolean) });

const Nothing: S.Codec<Readonly<Record<string, never>>> = S.Struct({});

/** One operation within a multi. */
const SubOperation = S.Union([
  S.Struct({ op: S.Literal("create"), args: CreateArgs }),
  S.Struct({ op: S.Literal("delete"), args: VersionArgs }),
  S.Struct({ op: S.Literal("setData"), args: SetDataArgs }),
  S.Struct({ op: S.Literal("check"), args: VersionArgs }),
]);
export type SubOperation = typeof SubOperation.Type;

/** The fields that a checkStat compares. Those that are left out match any value. */
const CheckStatArgs = S.Struct({ path, version, stat: PartialStat });

/** One operation within a multi that may have those of ClickHouse Keeper. */
const KeeperOperation = S.Union([
  SubOperation,
  S.Struct({ op: S.Literal("createIfNotExists"), args: CreateArgs }),
  S.Struct({ op: S.Literal("tryRemove"), args: VersionArgs }),
  S.Struct({ op: S.Literal("removeRecursive"), args: S.Struct({ path, limit: Count }) }),
  S.Struct({ op: S.Literal("checkNotExists"), args: VersionArgs }),
  S.Struct({ op: S.Literal("checkStat"), args: CheckStatArgs }),
]);
export type KeeperOperation = typeof KeeperOperation.Type;

const FilteredListArgs = S.Struct({
  path,
  kind: S.Literals(["all", "persistent", "ephemeral"]),
  watch: optional(S.Boolean),
  withStat: optional(S.Boolean),
  withData: optional(S.Boolean),
});
export type FilteredListArgs = typeof FilteredListArgs.Type;

/** `childStats` and `childData` are parallel to `children`, or empty if they were not asked for. */
const FilteredListResult = S.Struct({
  children: Strings,
  stat,
  childStats: optional(S.Array(Stat)),
  childData: optional(S.Array(data)),
});
export type FilteredListResult = typeof FilteredListResult.Type;

/**
 * The result of one operation within a multi. A setData has a stat; a create has one only from some
 * servers.
 */
const SubResult = S.Struct({ path: optional(path), stat });
export type SubResult = typeof SubResult.Type;

/** The paths of the watches that a client sets again, by their kind. */
const WatchLists = S.Struct({
  data: Strings,
  exist: Strings,
  child: Strings,
  persistent: Strings,
  persistentRecursive: Strings,
});
export type WatchLists = typeof WatchLists.Type;

const WatchType = S.Literals(["children", "data", "any", "persistent", "persistentRecursive"]);
export type WatchType = typeof WatchType.Type;

/** `id` is the identity that the login gives, if it is known. It never has a password. */
const LoginArgs = S.Struct({ scheme: S.String, id: optional(S.String) });
export type LoginArgs = typeof LoginArgs.Type;

/** The field `args` of an operation's `invoke` line, and the field `res` of its `ok` line. */
const operation = <Args, Res>(args: S.Codec<Args>, res: S.Codec<Res>) => ({
  invoke: S.Struct({ args }),
  ok: S.Struct({ res }),
});

const OPERATIONS = {
  create: operation(CreateArgs, S.Struct({ path, stat })),
  delete: operation(VersionArgs, Nothing),
  setData: operation(SetDataArgs, S.Struct({ stat })),
  setACL: operation(S.Struct({ path, version, acl }), S.Struct({ stat })),
  multi: operation(
    S.Struct({ ops: S.Array(SubOperation) }),
    S.Struct({ results: S.Array(SubResult) }),
  ),
  getData: operation(ReadArgs, S.Struct({ data, stat })),
  exists: operation(ReadArgs, S.Struct({ stat })),
  getChildren: operation(ReadArgs, S.Struct({ children: Strings, stat })),
  getACL: operation(ReadArgs, S.Struct({ acl, stat })),
  sync: operation(ReadArgs, Nothing),
  addWatch: operation(
    S.Struct({ path, mode: S.Literals(["persistent", "persistentRecursive"]) }),
    Nothing,
  ),
  removeWatches: operation(S.Struct({ path, type: WatchType }), Nothing),
  /**
   * Sent by the client library after a reconnect (setWatches, setWatches2) to set all its watches
   * again.
   */
  setWatches: operation(
    S.Struct({ relativeZxid: optional(S.Number), watches: optional(WatchLists) }),
    Nothing,
  ),
  closeSession: operation(Nothing, Nothing),

  getAllChildrenNumber: operation(S.Struct({ path }), S.Struct({ count: S.Number })),
  /** `path` is the text with which the paths must begin. */
  getEphemerals: operation(S.Struct({ path }), S.Struct({ paths: Strings })),

  /** An auth packet, or one step of SASL. */
  auth: operation(LoginArgs, Nothing),

  /** A request that is not judged, but counted in the verdict. `name` says what it is. */
  other: operation(S.Struct({ name: S.String }), Nothing),

  // The requests of ClickHouse Keeper. A write that was sent alone is recorded as a keeperMulti
  // with one op, which is also what a server makes of it. A check that is sent alone is a read.
  keeperMulti: operation(
    S.Struct({ ops: S.Array(KeeperOperation) }),
    S.Struct({ results: S.Array(SubResult) }),
  ),
  checkNotExists: operation(VersionArgs, Nothing),
  checkStat: operation(CheckStatArgs, Nothing),
  filteredList: operation(FilteredListArgs, FilteredListResult),
  listRecursive: operation(S.Struct({ path }), S.Struct({ paths: Strings })),
};
type Schemas = typeof OPERATIONS;
export type OpName = keyof Schemas;

/** An operation with its arguments. */
export type Operation = {
  [Op in OpName]: { readonly op: Op } & Schemas[Op]["invoke"]["Type"];
}[OpName];
export type Arguments = Operation["args"];
export type Result = Schemas[OpName]["ok"]["Type"]["res"];

/** The schema of an `invoke` line accepts any arguments, so the reader decodes them with this. */
export function argumentsSchema(op: OpName): S.Codec<{ readonly args: Arguments }> {
  return OPERATIONS[op].invoke;
}

/**
 * An `ok` line does not name its operation, so the reader decodes its result when it has found the
 * request.
 */
export function resultSchema(op: OpName): S.Codec<{ readonly res: Result }> {
  return OPERATIONS[op].ok;
}

// ---- lines

/**
 * Defines a kind of line: every line has a `kind` and a time `t`, in addition to its own fields.
 */
const line = <const Kind extends string, Fields extends S.Struct.Fields>(
  kind: Kind,
  fields: Fields,
) => S.Struct({ kind: S.Literal(kind), t: NonNegative, ...fields });

export const Header = S.Struct({
  kind: S.Literal("header"),
  ...formatAndVersion,
  /** Wall clock in ms since 1970 at t = 0, to compare with the times in txns. */
  startedAt: NonNegative,

  /** Whether the recorded clients work in a new tree, or below a new znode. Default: true. */
  beginsEmpty: optional(S.Boolean),

  /** Whether clients that are not recorded may change the same znodes. Default: false. */
  hasOtherWriters: optional(S.Boolean),

  /**
   * The recorder writes every argument. So one that is missing is a mistake, and has no default.
   */
  complete: optional(S.Boolean),
}).annotate({ identifier: "the header of a history" });

/** The client and its connection. */
const where = {
  /**
   * A thread of the load with its own client. Its operations may overlap (pipelining). When its
   * session ends, it may continue with a new one. Each has a lane in the report.
   */
  proc: Count,
  session: Session,

  /** Number of the client's connection, from 1; 0 before the first, or if it is unknown. */
  conn: Count,

  /** Id of the server; 0 if there is none or it is unknown. */
  server: Count,
};
export type Where = S.Struct.Type<typeof where>;

const request = {
  /** Unique in the history; a request and its completion have the same id. */
  id: Count,

  /** The cxid in the txn log, if the request was sent; 0 if the client does not provide it. */
  xid: S.Int,
  ...where,
};

/**
 * A request. Session, connection and server are those at the time of the request; if the completion
 * names others, those count.
 */
const Invoke = line("invoke", {
  ...request,
  op: S.Literals(Object.keys(OPERATIONS) as OpName[]),
  args: S.make<S.Codec<Arguments>>(S.ObjectKeyword.ast),
});
export type Invoke = typeof Invoke.Type;

/** The connection is the one that answered, and the zxid is ReplyHeader.zxid. */
const completion = {
  ...request,
  zxid: S.Number.check(S.isLessThanOrEqualTo(Number.MAX_SAFE_INTEGER)),
};

const Ok = line("ok", { ...completion, res: S.make<S.Codec<Result>>(S.ObjectKeyword.ast) });

/**
 * An error in a reply, or a request that was certainly never sent (zxid -1). `err` is a name of
 * ErrorCode ("NONODE"). A read of a missing node, including `exists`, is a `fail` with NONODE. A
 * multi has the code of each op in `results`, "OK" before the one that failed.
 */
const Fail = line("fail", {
  ...completion,
  err: S.String,
  res: optional(S.Struct({ results: Strings })),
});

/**
 * The result is unknown: the connection broke, the session expired, or the run ended. `conn` is the
 * connection on which the request was sent.
 */
const Info = line("info", { ...completion, err: S.String });
export type Completion = typeof Ok.Type | typeof Fail.Type | typeof Info.Type;

export const EVENT_TYPES = ["created", "deleted", "dataChanged", "childrenChanged"] as const;

/**
 * A notification, recorded once per connection, path and type, however many watchers the
 * application has.
 */
const WatchEvent = line("event", {
  ...where,
  type: S.Literals(EVENT_TYPES),
  path,
  /** From the header: the zxid of the cause, or -1 from servers before 3.9. */
  zxid: S.Number,
});
export type WatchEvent = typeof WatchEvent.Type;

/** A change in the state of a client's connection. */
const Connection = line("conn", {
  ...where,
  /**
   * vanished: the client is gone without closing its session, and no server receives anything from
   * it afterwards.
   *
   * connecting: the client begins a connection. It must set all its watches again.
   *
   * resuming: a proxy has seen a client begin another connection for its session. The client then
   * has only the watches that its setWatches requests name.
   *
   * undecodable: the recorder has not understood a frame, and ignores the rest of the connection.
   */
  state: S.Literals([
    "connecting",
    "resuming",
    "undecodable",
    "connected",
    "readOnly",
    "disconnected",
    "expired",
    "closed",
    "authFailed",
    "vanished",
  ]),

  /** Timeout granted by the server; only with "connected". */
  timeoutMs: optional(S.Number),

  /** The last zxid that the client reported to the server; only with "connected". */
  lastZxidSeen: optional(S.Number),

  /**
   * The invalid answer because of which the client closed the connection; only with "disconnected".
   */
  broken: optional(S.String),

  /** A sentence about the frame; only with "undecodable". */
  detail: optional(S.String),
});
export type Connection = typeof Connection.Type;

/**
 * An injected fault and its repair have the same `fault`. A fault without a repair (a kill -9) is a
 * "point".
 */
const Fault = line("fault", {
  fault: S.String,
  nemesis: S.String,
  action: S.Literals(["inject", "heal", "point", "skipped"]),
  targets: S.Array(Count),
  /** One sentence. */
  detail: S.String,
});
export type Fault = typeof Fault.Type;

/** A change in the role of a server, or in the state of its process. */
const ServerLine = line("server", {
  server: Count,
  state: S.Literals([
    "started",
    "looking",
    "following",
    "leading",
    "observing",
    "exited",
    "killed",
    "paused",
    "resumed",
  ]),
  /** Only with "leading". */
  epoch: optional(S.Number),
  detail: optional(S.String),
});
export type ServerLine = typeof ServerLine.Type;

/**
 * load: requests with faults. heal: requests without faults. final: synced reads and digests, then
 * the end.
 */
const Phase = line("phase", { phase: S.Literals(["load", "heal", "final"]) });
export type Phase = typeof Phase.Type;

/**
 * A server's digest of its tree at a zxid: any text that is equal for equal trees, from the
 * four-letter words `hash` or `mntr`.
 */
const Digest = line("digest", { server: Count, zxid: S.Number, digest: S.String });
export type Digest = typeof Digest.Type;

/** The last line. `lines` is the total number of lines, including this one. */
const End = line("end", { lines: Count });

export const Line = S.Union([
  Header,
  Invoke,
  Ok,
  Fail,
  Info,
  WatchEvent,
  Connection,
  Fault,
  ServerLine,
  Phase,
  Digest,
  End,
]).annotate({ identifier: "a line of a history" });
export type Line = typeof Line.Type;
