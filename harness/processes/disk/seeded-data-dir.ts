/**
 * Writes the files of a data directory without a server. Tests use it to start servers in a state
 * that would take too long to reach, such as a large tree or a zxid near the end of its epoch.
 */
import { closeSync, openSync, writeSync } from "node:fs";
import { epochOf, makeZxid, type SessionId, type Zxid } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { makeTxn } from "../../../src/common/protocol/txn.ts";
import { ADLER_START, adler32 } from "../../../src/server/persistence/adler32.ts";
import { snapshotName } from "../../../src/server/persistence/file-names.ts";
import {
  snapshotHeader,
  snapshotTrailer,
} from "../../../src/server/persistence/snapshot/snapshot-format.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { TreeSnapshotter } from "../../../src/server/tree/tree-snapshotter.ts";
import type { DataFiles } from "../testbed.ts";

const NODES_PER_SLICE = 5000;

/** Writes the snapshot of an empty tree at this zxid, and the epoch files that go with it. */
export function seedDataDir(files: DataFiles, zxid: Zxid): void {
  const database = new Database();
  // An error txn changes nothing, but sets the tree's zxid.
  const body = { type: OpCode.error, err: ErrorCode.NONODE } as const;
  database.apply(makeTxn(0n as SessionId, 0, zxid, 0, body, null));

  files.write(
    snapshotName(zxid),
    Buffer.concat(Array.from(snapshotOf(database), (part) => Buffer.from(part))),
  );
  for (const name of ["currentEpoch", "acceptedEpoch"]) {
    files.write(name, Buffer.from(String(epochOf(zxid))));
  }
}

/** Writes a tree as a snapshot file. */
export function writeSnapshot(path: string, database: Database): void {
  const file = openSync(path, "w");
  for (const part of snapshotOf(database)) writeSync(file, part);
  closeSync(file);
}

/** The parts of a snapshot file: header, slices of the tree, and the trailer with the checksum. */
function* snapshotOf(database: Database): Generator<Buffer> {
  const source = new TreeSnapshotter(database);
  let sum = ADLER_START;

  let part: Buffer | null = snapshotHeader();
  while (part !== null) {
    sum = adler32(sum, part, 0, part.length);
    yield part;
    source.recycle();
    part = source.next(NODES_PER_SLICE);
  }

  const { digest, lastProcessedZxid: zxid } = database;
  yield snapshotTrailer(sum, digest === null ? null : { zxid, digest });
}

/** The zxid after which an epoch has room for only `left` more txns. */
export function nearEndOfEpoch(epoch: number, left: number): Zxid {
  return makeZxid(epoch, 2 ** 32 - 1 - left);
}
