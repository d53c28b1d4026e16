/**
 * Writes a snapshot with `COUNT` znodes of `BYTES` bytes of data each, which both kinds of servers can load: `node
 * build/bench/events/seed.js DIRECTORY COUNT BYTES`. It runs in its own process because the tree is large.
 */
import { closeSync, mkdirSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { makeZxid, type SessionId } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { makeTxn } from "../../src/common/protocol/txn.ts";
import { ADLER_START, adler32 } from "../../src/server/persistence/adler32.ts";
import { snapshotName } from "../../src/server/persistence/file-names.ts";
import { snapshotHeader, snapshotTrailer } from "../../src/server/persistence/snapshot/snapshot-format.ts";
import { Database } from "../../src/server/tree/database.ts";
import { TreeSnapshotter } from "../../src/server/tree/tree-snapshotter.ts";
import { OPEN } from "../../src/testing/support/raw-requests.ts";
import { dataOf, nodePath, ROOT } from "../load/requests.ts";

const NODES_PER_SLICE = 5000;

const [directory = "", count = "0", bytes = "0"] = process.argv.slice(2);
const database = new Database();
const data = dataOf(Number(bytes));
const paths = (index: number) => (index === 0 ? ROOT : nodePath(index - 1));
for (let index = 0; index <= Number(count); index++) {
  const body = {
    type: OpCode.create,
    path: paths(index),
    data,
    acl: OPEN,
    ephemeral: false,
    parentCVersion: index === 0 ? 1 : index,
  } as const;
  database.apply(makeTxn(0n as SessionId, 0, makeZxid(0, index + 1), 1, body, null));
}

const zxid = database.lastProcessedZxid;
mkdirSync(directory, { recursive: true });
const file = openSync(join(directory, snapshotName(zxid)), "w");
const source = new TreeSnapshotter(database);
let sum = ADLER_START;
const write = (part: Buffer) => {
  sum = adler32(sum, part, 0, part.length);
  writeSync(file, part);
};
write(snapshotHeader());
for (let part = source.next(NODES_PER_SLICE); part !== null; part = source.next(NODES_PER_SLICE)) write(part);
const { digest } = database;
writeSync(file, snapshotTrailer(sum, digest === null ? null : { zxid, digest }));
closeSync(file);
