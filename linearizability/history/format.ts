/**
 * The record of a run: written by `npm run faults` and judged by `npm run check:linearizability`. The format is stable
 * (version 1). Programs that write histories can use these types; the Schema is in `format.schema.ts`, the reader in
 * `read-history.ts`.
 *
 * A run folder:
 *
 *     runs/<name>/
 *       run.json                          RunManifest
 *       history.jsonl                     one Line of JSON each, in the order in which they were observed
 *       servers/<id>/data/version-2/      snapshots, epochs and logs as the server left them (after the final phase)
 *       servers/<id>/log/version-2/       the logs, if dataLogDir is a separate directory
 *       servers/<id>/before-<n>/          copies from before the n-th loss of data: the files of a directory that was
 *       emptied,
 *                                         or the log that was damaged
 *       servers/<id>/server.log           the server's log; there may be other files beside it (traces …)
 *       report/                           written by the checker
 *
 * The first line is a `header`, the last an `end`. Without the latter, the file was truncated and is not sufficient
 * evidence. Lines are sorted by the time at which they were recorded, so `t` never decreases.
 *
 * Times (`t`) are in µs since the start of the run, on one monotonic clock for all clients. A request is stamped
 * *before* its frame is queued, a completion *after* its reply is parsed. Delays therefore only widen the interval and
 * never cause a false violation.
 *
 * All operations of a recorded client are recorded, including those that prepare the run: a txn of a recorded session
 * without a request counts as a violation. Clients that are not recorded at all (such as an operator's shell) may write
 * anything.
 *
 * Session ids are `formatSessionId` text (`0x100001234560000`), `"0x0"` before there is one. Zxids are numbers (epoch *
 * 2^32 + counter), -1 if there is none. Data is text, sent as UTF-8; null differs from empty. Paths are absolute: a
 * client with a chroot records them including the chroot.
 */

export const HISTORY_FORMAT = "zoetrope-history";
export const HISTORY_VERSION = 1;
export const HISTORY_FILE = "history.jsonl";
export const MANIFEST_FILE = "run.json";
export const REPORT_FOLDER = "report";

/** Folder of a server in the run folder. Logs and snapshots in it are found by their names, at any depth. */
export function serverFolder(id: number): string {
  return `servers/${id}`;
}

export interface RunManifest {
  readonly format: typeof HISTORY_FORMAT;
  readonly version: typeof HISTORY_VERSION;
  readonly name: string;
  /** Command that repeats the schedule. */
  readonly command: string;
  readonly seed: number;
  /** "white": the data directories are complete. "black": only the clients' view is known (a foreign ensemble). */
  readonly box: "white" | "black";
  readonly system: string;
  readonly servers: readonly number[];
  /** Names of the workloads. The checker derives requirements from them (docs/testing.md). */
  readonly workloads: readonly string[];
  readonly nemeses: readonly string[];
  readonly tickTimeMs: number;
  /** In bytes, if the run set it. */
  readonly juteMaxBuffer?: number | undefined;
  /** What a run must reach to count as evidence. Omitted floors are not required. */
  readonly floors: Floors;
}

export interface Floors {
  /** Number of operations answered with success or a definite error. */
  readonly completed?: number;
  /** Number of elections after the first, counted by `server` lines with state "leading". */
  readonly leaderChanges?: number;
  /** Requests per second during the load phase. */
  readonly offeredPerSecond?: number;
  /** Share of the initial throughput that must be reached within `recoveryWithinMs` after each heal. */
  readonly recoveredShare?: number;
  readonly recoveryWithinMs?: number;
  /** Share of operations with a known result, among those requested outside of faults. */
  readonly determinateShare?: number;
}

export type Line =
  | Header
  | Invoke
  | Ok
  | Fail
  | Info
  | WatchEvent
  | Connection
  | Fault
  | ServerLine
  | Phase
  | Digest
  | End;

export interface Header {
  readonly kind: "header";
  readonly format: typeof HISTORY_FORMAT;
  readonly version: typeof HISTORY_VERSION;
  /** Wall clock in ms since 1970 at t = 0, to compare with the times in txns. */
  readonly startedAt: number;
}

/** The last line. `lines` is the total number of lines, including this one. */
export interface End {
  readonly kind: "end";
  readonly t: number;
  readonly lines: number;
}

/** The client and its connection. */
export interface Where {
  /**
   * A thread of the load with its own client. Its operations may overlap (pipelining). When its session ends, it may
   * continue with a new one. Each has a lane in the report.
   */
  readonly proc: number;
  readonly session: string;
  /** Number of the client's connection, from 1; 0 before the first (ConnectionInfo.generation). */
  readonly conn: number;
  /** Id of the server; 0 if there is none or it is unknown. */
  readonly server: number;
}

/** Session, connection and server are those at the time of the request; those in the completion are decisive. */
export interface Invoke extends Where {
  readonly kind: "invoke";
  readonly t: number;
  /** Unique in the history; the completion has the same id. */
  readonly id: number;
  /** The cxid in the txn log, if the request was sent; 0 if the client does not provide it. */
  readonly xid: number;
  readonly op: Operation["op"];
  readonly args: Arguments;
}

/** `Where` is the connection that answered. */
export interface Completion extends Where {
  readonly t: number;
  readonly id: number;
  readonly xid: number;
  /** ReplyHeader.zxid. */
  readonly zxid: number;
}

export interface Ok extends Completion {
  readonly kind: "ok";
  readonly res: Result;
}

/**
 * An error in a reply, or a request that was certainly never sent (zxid -1). `err` is a name of ErrorCode ("NONODE"). A
 * read of a missing node, including `exists`, is a `fail` with NONODE.
 */
export interface Fail extends Completion {
  readonly kind: "fail";
  readonly err: string;
  /** For a failed multi: the code of each op, "OK" before the one that failed. */
  readonly res?: { readonly results: readonly string[] };
}

/**
 * The result is unknown: the connection broke, the session expired, or the run ended. `conn` is the connection on which
 * the request was sent.
 */
export interface Info extends Completion {
  readonly kind: "info";
  readonly err: string;
}

/**
 * A notification from the server, recorded once per connection, path and type, however many watchers the application
 * has.
 */
export interface WatchEvent extends Where {
  readonly kind: "event";
  readonly t: number;
  readonly type: "created" | "deleted" | "dataChanged" | "childrenChanged";
  readonly path: string;
  /** From the header: the zxid of the cause, or -1 from servers before 3.9. */
  readonly zxid: number;
}

export interface Connection extends Where {
  readonly kind: "conn";
  readonly t: number;
  /** vanished: the client is gone without closing its session, and no server receives anything from it afterwards. */
  readonly state:
    | "connecting"
    | "connected"
    | "readOnly"
    | "disconnected"
    | "expired"
    | "closed"
    | "authFailed"
    | "vanished";
  /** Timeout granted by the server; only with "connected". */
  readonly timeoutMs?: number;
  /** The last zxid that the client reported to the server; only with "connected". */
  readonly lastZxidSeen?: number;
  /** The invalid answer because of which the client closed the connection; only with "disconnected". */
  readonly broken?: string;
}

/** An injected fault and its repair have the same `fault`. A fault without a repair (a kill -9) is a "point". */
export interface Fault {
  readonly kind: "fault";
  readonly t: number;
  readonly fault: string;
  readonly nemesis: string;
  readonly action: "inject" | "heal" | "point" | "skipped";
  readonly targets: readonly number[];
  /** One sentence. */
  readonly detail: string;
}

export interface ServerLine {
  readonly kind: "server";
  readonly t: number;
  readonly server: number;
  readonly state:
    | "started"
    | "looking"
    | "following"
    | "leading"
    | "observing"
    | "exited"
    | "killed"
    | "paused"
    | "resumed";
  /** Only with "leading". */
  readonly epoch?: number;
  readonly detail?: string;
}

/** load: requests with faults. heal: requests without faults. final: synced reads and digests, then the end. */
export interface Phase {
  readonly kind: "phase";
  readonly t: number;
  readonly phase: "load" | "heal" | "final";
}

/** Digest of a server's tree (from the four-letter words `hash` or `mntr`). Equal zxids must have equal digests. */
export interface Digest {
  readonly kind: "digest";
  readonly t: number;
  readonly server: number;
  readonly zxid: number;
  /** Any text that is equal for equal trees. */
  readonly digest: string;
}

export type CreateMode =
  | "persistent"
  | "ephemeral"
  | "persistentSequential"
  | "ephemeralSequential"
  | "container"
  | "persistentWithTTL"
  | "persistentSequentialWithTTL";

/** The Stat that clients receive. */
export interface StatRecord {
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  /** As by formatSessionId; "0x0" if there is none. */
  readonly ephemeralOwner: string;
  readonly dataLength: number;
  readonly numChildren: number;
}

export interface AclRecord {
  readonly perms: number;
  readonly scheme: string;
  readonly id: string;
}

export type SubOperation =
  | { readonly op: "create"; readonly args: CreateArgs }
  | { readonly op: "delete"; readonly args: VersionArgs }
  | { readonly op: "setData"; readonly args: SetDataArgs }
  | { readonly op: "check"; readonly args: VersionArgs };

export interface CreateArgs {
  readonly path: string;
  readonly data: string | null;
  readonly mode: CreateMode;
  readonly ttlMs?: number;
  /** Default: everybody has all permissions. */
  readonly acl?: readonly AclRecord[];
}
/** `version` -1 matches any version. */
export interface VersionArgs {
  readonly path: string;
  readonly version: number;
}
export interface SetDataArgs extends VersionArgs {
  readonly data: string | null;
}
export interface SetAclArgs extends VersionArgs {
  readonly acl: readonly AclRecord[];
}
/** `watch`: a watch is set if the reply is a success, or NONODE for `exists`. */
export interface ReadArgs {
  readonly path: string;
  readonly watch?: boolean;
}

/** Arguments and successful result of each kind of operation. */
export type Operation =
  | {
      readonly op: "create";
      readonly args: CreateArgs;
      readonly res: { readonly path: string; readonly stat?: StatRecord };
    }
  | { readonly op: "delete"; readonly args: VersionArgs; readonly res: Nothing }
  | { readonly op: "setData"; readonly args: SetDataArgs; readonly res: { readonly stat: StatRecord } }
  | { readonly op: "setACL"; readonly args: SetAclArgs; readonly res: { readonly stat: StatRecord } }
  | {
      readonly op: "multi";
      readonly args: { readonly ops: readonly SubOperation[] };
      readonly res: { readonly results: readonly SubResult[] };
    }
  | {
      readonly op: "getData";
      readonly args: ReadArgs;
      readonly res: { readonly data: string | null; readonly stat: StatRecord };
    }
  | { readonly op: "exists"; readonly args: ReadArgs; readonly res: { readonly stat: StatRecord } }
  | {
      readonly op: "getChildren";
      readonly args: ReadArgs;
      readonly res: { readonly children: readonly string[]; readonly stat?: StatRecord };
    }
  | {
      readonly op: "getACL";
      readonly args: ReadArgs;
      readonly res: { readonly acl: readonly AclRecord[]; readonly stat: StatRecord };
    }
  | { readonly op: "sync"; readonly args: ReadArgs; readonly res: Nothing }
  | {
      readonly op: "addWatch";
      readonly args: { readonly path: string; readonly mode: "persistent" | "persistentRecursive" };
      readonly res: Nothing;
    }
  | {
      readonly op: "removeWatches";
      readonly args: { readonly path: string; readonly type: "children" | "data" | "any" };
      readonly res: Nothing;
    }
  /** Sent by the client library after a reconnect (setWatches, setWatches2) to set all its watches again. */
  | { readonly op: "setWatches"; readonly args: { readonly relativeZxid?: number }; readonly res: Nothing }
  | { readonly op: "closeSession"; readonly args: Nothing; readonly res: Nothing };

export type Nothing = Readonly<Record<string, never>>;
export type Arguments = Operation["args"];
export type Result = Operation["res"];

/** In the order of the ops. A setData has a stat; a create has one only from some servers. */
export interface SubResult {
  readonly path?: string;
  readonly stat?: StatRecord;
}
