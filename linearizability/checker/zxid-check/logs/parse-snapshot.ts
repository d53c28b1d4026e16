/**
 * Loads a whole snapshot file at once with the server's own parser, for tools that inspect the
 * files of a run.
 */

import { gunzipSync } from "node:zlib";
import { MAGIC } from "../../../../src/server/persistence/snapshot/compression.ts";
import {
  type SnapshotDigest,
  SnapshotError,
} from "../../../../src/server/persistence/snapshot/snapshot-format.ts";
import { SnapshotParser } from "../../../../src/server/persistence/snapshot/snapshot-reader.ts";
import type { Database } from "../../../../src/server/tree/database.ts";

/**
 * Loads the bytes of a snapshot file, gzipped or not, into `database`. Returns the digest that the
 * file records, if any.
 * @throws OperatingError if the file is damaged or incomplete
 */
export function parseSnapshot(file: Buffer, database: Database): SnapshotDigest | null {
  const parser = new SnapshotParser(database);
  parser.push(file[0] === MAGIC.gzip[0] ? gunzip(file) : file);
  return parser.end();
}

function gunzip(file: Buffer): Buffer {
  try {
    return gunzipSync(file);
  } catch (cause) {
    throw new SnapshotError("it cannot be decompressed", { cause });
  }
}
