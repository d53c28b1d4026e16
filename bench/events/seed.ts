/**
 * Writes a snapshot from which the bench starts servers with a large tree: `node
 * bench/events/seed.ts DIRECTORY COUNT BYTES`. It has `COUNT` znodes with `BYTES` bytes of
 * data each, and both Zoetrope and Apache ZooKeeper can load it. This runs in its own process
 * because the tree needs much memory.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { writeSnapshot } from "../../harness/processes/disk/seeded-data-dir.ts";
import { OPEN } from "../../harness/wire/raw-requests.ts";
import { makeZxid, type SessionId } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { makeTxn } from "../../src/common/protocol/txn.ts";
import { snapshotName } from "../../src/server/persistence/file-names.ts";
import { Database } from "../../src/server/tree/database.ts";
import { dataOf, nodePath, ROOT } from "../load/requests.ts";

const [directory = "", count = "0", bytes = "0"] = process.argv.slice(2);
const database = new Database();
const data = dataOf(Number(bytes));

// The first txn creates the parent, and each further one a child.
const pathOf = (index: number) => (index === 0 ? ROOT : nodePath(index - 1));
for (let index = 0; index <= Number(count); index++) {
  const body = {
    type: OpCode.create,
    path: pathOf(index),
    data,
    acl: OPEN,
    ephemeral: false,
    parentCVersion: index === 0 ? 1 : index,
  } as const;
  database.apply(makeTxn(0n as SessionId, 0, makeZxid(0, index + 1), 1, body, null));
}

mkdirSync(directory, { recursive: true });
writeSnapshot(join(directory, snapshotName(database.lastProcessedZxid)), database);
