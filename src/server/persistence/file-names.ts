/**
 * The names of the logs and snapshots in the `version-2` directories, which are the same as Apache
 * ZooKeeper's (persistence.Util, SnapStream). Each name has a zxid in hexadecimal. Files are
 * ordered by that zxid, never by their names as text or by their times.
 */
import { ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { ListedFile } from "../../common/io/disk-io.ts";

export type SnapshotCompression = "none" | "gzip" | "snappy";

export type StoredFile = ListedFile;

/** `log.N`: N is the zxid of its first txn. */
export interface LogFile extends StoredFile {
  readonly zxid: Zxid;
}

/** `snapshot.N`: N is the last zxid applied before writing began. */
export interface SnapshotFile extends StoredFile {
  readonly zxid: Zxid;
  readonly compression: SnapshotCompression;
}

const LOG_NAME = /^log\.([0-9a-f]{1,16})$/i;
const SNAPSHOT_NAME = /^snapshot\.([0-9a-f]{1,16})(?:\.(gz|snappy))?$/i;
const EPOCH_NAME = /^(?:acceptedEpoch|currentEpoch)$/;
const TEMPORARY_NAME = /\.tmp$/;

const SUFFIXES = { none: "", gzip: ".gz", snappy: ".snappy" };

export function logName(firstZxid: Zxid): string {
  return `log.${firstZxid.toString(16)}`;
}

export function snapshotName(zxid: Zxid, compression: SnapshotCompression = "none"): string {
  return `snapshot.${zxid.toString(16)}${SUFFIXES[compression]}`;
}

/**
 * The name of a snapshot while it is being written. It is not `snapshot.N.tmp`, because Apache
 * ZooKeeper would accept that as a snapshot if its last bytes look right.
 */
export function unfinishedSnapshotName(zxid: Zxid): string {
  return `snapshot-${zxid.toString(16)}.tmp`;
}

/**
 * Whether the file was left by an interrupted write. Such files are never read, except
 * `currentEpoch.tmp`.
 */
export function isTemporary(name: string): boolean {
  return TEMPORARY_NAME.test(name);
}

/** Whether a server loses txns or a promise if it overlooks the file with this name. */
export function isEssential(name: string): boolean {
  return (zxidTextOf(name) !== undefined && !hasImpossibleZxid(name)) || EPOCH_NAME.test(name);
}

/** Whether this is the name of a log or a snapshot whose zxid is too high for a number. */
export function hasTooHighZxid(name: string): boolean {
  const hex = zxidTextOf(name);
  return hex !== undefined && !hasImpossibleZxid(name) && parseZxid(hex) === null;
}

/**
 * Whether the name has a negative zxid, such as `snapshot.fffffffffffffff6`. No txn has one, and
 * Apache ZooKeeper ignores such files.
 */
export function hasImpossibleZxid(name: string): boolean {
  return /^[89a-f].{15}$/i.test(zxidTextOf(name) ?? "");
}

function zxidTextOf(name: string): string | undefined {
  return (LOG_NAME.exec(name) ?? SNAPSHOT_NAME.exec(name))?.[1];
}

/** @returns null if the file is not a log */
export function parseLogName(file: StoredFile): LogFile | null {
  const match = LOG_NAME.exec(file.name);
  if (match === null) return null;

  const zxid = parseZxid(match[1]!);
  return zxid === null ? null : { ...file, zxid };
}

/** @returns null if the file is not a snapshot */
export function parseSnapshotName(file: StoredFile): SnapshotFile | null {
  const match = SNAPSHOT_NAME.exec(file.name);
  if (match === null) return null;

  const zxid = parseZxid(match[1]!);
  return zxid === null ? null : { ...file, zxid, compression: compressionOf(match[2]) };
}

/** The logs in a directory listing, oldest first. */
export function logsOf(files: readonly StoredFile[]): LogFile[] {
  return files
    .map(parseLogName)
    .filter((file) => file !== null)
    .sort((a, b) => a.zxid - b.zxid);
}

/** The snapshots in a directory listing, newest first. */
export function snapshotsOf(files: readonly StoredFile[]): SnapshotFile[] {
  return files
    .map(parseSnapshotName)
    .filter((file) => file !== null)
    .sort((a, b) => b.zxid - a.zxid);
}

/**
 * The logs that can contain `zxid` or later txns: the newest one that starts at or before it, and
 * all later ones.
 */
export function logsFrom(logs: readonly LogFile[], zxid: Zxid): LogFile[] {
  const first = logs.findLastIndex((log) => log.zxid <= zxid);
  return logs.slice(Math.max(first, 0));
}

function compressionOf(suffix: string | undefined): SnapshotCompression {
  switch (suffix?.toLowerCase()) {
    case "gz":
      return "gzip";
    case "snappy":
      return "snappy";
    default:
      return "none";
  }
}

function parseZxid(hex: string): Zxid | null {
  const zxid = Number.parseInt(hex, 16);
  return zxid >= ZERO_ZXID && Number.isSafeInteger(zxid) ? (zxid as Zxid) : null;
}
