/**
 * The lines are those of Apache ZooKeeper 3.8.0 for the same requests, except for the session id.
 */
import { expect, test } from "vitest";
import { StandaloneServer } from "../../../harness/in-memory/standalone-server.ts";
import * as op from "../../../harness/wire/raw-requests.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { decodeTxn } from "../../common/protocol/txn.ts";
import { Audit, auditLine } from "./audit.ts";

function audited(): { server: StandaloneServer; lines: string[] } {
  const lines: string[] = [];
  const audit = new Audit(
    (event) => lines.push(auditLine(event).replace(/^session=0x[0-9a-f]+\t/, "")),
    "root",
  );
  return { server: new StandaloneServer({}, audit), lines };
}

test("each write has a line, including refused ones; reads have none", () => {
  const { server, lines } = audited();
  const client = server.connect();

  client.one(...op.create("/c"));
  client.one(...op.create("/c/d", { flags: 2 }));
  client.one(...op.create("/c"));
  client.one(...op.getData("/c"));
  client.one(...op.setData("/c", "x"));
  client.one(...op.remove("/nope"));

  const who = "user=127.0.0.1\tip=127.0.0.1\t";
  expect(lines).toEqual([
    `${who}operation=create\tznode=/c\tznode_type=persistent\tresult=success`,
    `${who}operation=create\tznode=/c/d0000000000\t` +
      "znode_type=persistent_sequential\tresult=success",
    `${who}operation=create\tznode=/c\tznode_type=persistent\tresult=failure`,
    `${who}operation=setData\tznode=/c\tresult=success`,
    `${who}operation=delete\tznode=/nope\tresult=failure`,
  ]);
});

test("the line of a request that ends right after its path has that path", () => {
  const { server, lines } = audited();
  server.connect().ask(...op.cut(op.remove("/c"), 4));
  expect(lines).toEqual([expect.stringContaining("operation=delete\tznode=/c\tresult=failure")]);
});

test("ephemeral znodes that are deleted with a session are logged as deleted by the server", () => {
  const { server, lines } = audited();
  const client = server.connect();
  client.one(...op.create("/e", { flags: 1 }));
  client.one(OpCode.closeSession, () => {});
  expect(lines.at(-1)).toBe(
    "user=root\toperation=ephemeralZNodeDeletionOnSessionCloseOrExpire\tznode=/e\tresult=success",
  );
});

test("a name cannot imitate another field", () => {
  expect(auditLine({ user: "a\tresult=success\n", operation: "create", result: "failure" })).toBe(
    "user=a\\tresult=success\\n\toperation=create\tresult=failure",
  );
});

test("a very long user name is shown completely only in the first line of a multi", () => {
  const { server, lines } = audited();
  const client = server.connect();
  const user = "x".repeat(10_000);
  client.one(...op.auth("digest", `${user}:secret`));
  client.one(...op.multi([op.create("/a"), op.create("/b")]));
  expect(lines[0]).toContain(user);
  expect(lines[1]).toMatch(/^user=x{256}… \(10010 characters\)\t.*znode=\/b/);
});

test("controls beyond ASCII are escaped too", () => {
  expect(
    auditLine({ user: "é\u009b\u2028\u202e", operation: "create", result: "failure" }),
  ).toContain("user=é\\u009b\\u2028\\u202e\t");
});

test("a write is logged although its client has left, with the identities that it was sent with", () => {
  const { server, lines } = audited();
  const client = server.connect();
  client.one(...op.create("/a"));

  server.immediate = false;
  client.ask(...op.remove("/a"));
  client.ask(...op.remove("/b"));
  client.ask(...op.auth("digest", "later:secret"));
  client.hangUp();
  server.commit();

  expect(lines.slice(1)).toEqual([
    "user=127.0.0.1\tip=127.0.0.1\toperation=delete\tznode=/a\tresult=success",
    "user=127.0.0.1\tip=127.0.0.1\toperation=delete\tznode=/b\tresult=failure",
  ]);
});

test("a write whose outcome was lost with a leader is logged as invoked", () => {
  const { server, lines } = audited();
  const client = server.connect();
  server.immediate = false;
  client.ask(...op.remove("/a"));
  server.restartRole();
  expect(lines).toEqual([
    "user=127.0.0.1\tip=127.0.0.1\toperation=delete\tznode=/a\tresult=invoked",
  ]);
});

test("a write that the leader has dropped is logged as invoked when the session's next one is applied", () => {
  const { server, lines } = audited();
  const client = server.connect();
  server.immediate = false;
  client.ask(...op.remove("/dropped"));
  client.ask(...op.create("/applied"));
  server.apply(decodeTxn(server.entries.at(-1)!));
  expect(lines.map((line) => line.replace(/.*znode=(\S+).*result=/, "$1 "))).toEqual([
    "/dropped invoked",
    "/applied success",
  ]);
});
