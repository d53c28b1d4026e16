/** Reads the bytes after the last valid record of a log, without the padding. */
import type { DiskClient } from "../disk-client.ts";
import type { LogFile } from "../file-names.ts";
import type { StorageFailure } from "../storage-facts.ts";
import { lengthWithoutZeros, RECORD_HEAD_BYTES, RECORD_OVERHEAD_BYTES } from "./log-format.ts";

/**
 * Limit for a torn write: no write is longer than a group of records, or a single record that is longer than a group.
 */
const LONGEST_GROUP_BYTES = 16 * 2 ** 20;
/** Bytes per read. There can be 64 MB of padding. */
const WINDOW_BYTES = 2 ** 20;

/**
 * `tail`: the bytes from `offset` to the last one that is not zero; null if there are more than one torn write can
 * leave.
 */
export type TailRead = (failure: StorageFailure | null, tail: Buffer | null) => void;

export function readTail(disk: DiskClient, file: LogFile, offset: number, done: TailRead): void {
  let end = offset;
  let longestTear = LONGEST_GROUP_BYTES;
  const look = (from: number): void => {
    const looked = (failure: StorageFailure | null, bytes: Buffer): void => {
      if (failure !== null) return done(failure, null);
      const used = lengthWithoutZeros(bytes);
      if (used > 0) end = from + used;
      if (from === offset && used >= RECORD_HEAD_BYTES) {
        longestTear = Math.max(longestTear, bytes.readInt32BE(8) + RECORD_OVERHEAD_BYTES);
      }
      if (end - offset > longestTear) done(null, null);
      else if (bytes.length === WINDOW_BYTES) look(from + WINDOW_BYTES);
      else if (end === offset) done(null, NOTHING);
      else disk.read("log", file.name, offset, end - offset, done);
    };
    disk.read("log", file.name, from, WINDOW_BYTES, looked);
  };
  look(offset);
}

const NOTHING = Buffer.alloc(0);
