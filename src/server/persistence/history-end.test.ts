/** Which txn a server names as its last change of a node, from its logs or only from its tree. */
import { describe, expect, test } from "vitest";
import { createBody } from "../../../harness/fixtures/tree-txns.ts";
import {
  createTxn,
  StorageHarness,
  sessionTxn,
  type TestTxn,
  testTxn,
} from "../../../harness/in-memory/storage-harness.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { TxnBody } from "../../common/protocol/txn.ts";

/** A standalone server that has written these txns. */
function serverWith(txns: readonly TestTxn[]): StorageHarness {
  const server = StorageHarness.fresh({ epochFiles: false });
  for (const { zxid, entry, txn } of txns) {
    server.storage.log.append(zxid, entry);
    server.database.apply(txn);
  }

  server.storage.log.flush();
  server.settle();
  return server;
}

const endAsMember = (server: StorageHarness) => server.restarted().last("RECOVERED")?.ownHistory;

const LOCK = createBody("/lock", "", { ephemeral: true });

describe.for<[name: string, creation: TxnBody, removal: TxnBody]>([
  ["the end of a session with a node", LOCK, { type: OpCode.closeSession, paths: ["/lock"] }],
  ["the end of a session without a list", LOCK, { type: OpCode.closeSession, paths: null }],
  [
    "the removal of a container or a TTL node",
    createBody("/lock"),
    { type: OpCode.deleteContainer, path: "/lock" },
  ],
])("%s is a change", ([, creation, removal]) => {
  const txns = [
    sessionTxn(1),
    testTxn(2, creation),
    createTxn(3),
    testTxn(4, removal),
    sessionTxn(5),
  ];

  test("in a running server", () => {
    expect(serverWith(txns).database.lineage.lastChange?.zxid).toBe(4);
  });

  test("in the log", () => {
    expect(endAsMember(serverWith(txns))?.lastChange?.zxid).toBe(4);
  });

  test("in a log that is not the newest", () => {
    const server = serverWith(txns).restarted({ epochFiles: false });
    const { zxid, entry } = sessionTxn(6);
    server.storage.log.append(zxid, entry);
    server.storage.log.flush();
    server.settle();

    expect(server.logNames()).toHaveLength(2);
    expect(endAsMember(server)).toMatchObject({ lastTxn: { zxid: 6 }, lastChange: { zxid: 4 } });
  });

  test("in the tree, after the log has been purged", () => {
    const server = serverWith(txns);
    server.takeSnapshot();
    for (const name of server.names("log")) server.disk.remove("log", name);

    expect(endAsMember(server)?.changedUpTo).toBe(4);
  });
});

test("the end of a session without a node is no change", () => {
  const close = testTxn(3, { type: OpCode.closeSession, paths: [] });
  expect(endAsMember(serverWith([sessionTxn(1), createTxn(2), close]))?.changedUpTo).toBe(2);
});
