import { describe, expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import type { RawClient } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { readMultiResponse } from "../../../common/protocol/multi.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { decodeTxn, type TxnBody } from "../../../common/protocol/txn.ts";
import type { ServingConfig } from "../base/serving-options.ts";

const bodyOf = (entry: Buffer | undefined): TxnBody => decodeTxn(entry ?? Buffer.alloc(0)).body;

function stage(limits: Partial<ServingConfig>): { server: StandaloneServer; client: RawClient } {
  const server = new StandaloneServer(limits);
  const client = server.connect();
  client.one(...op.create("/m", { data: "0" }));
  return { server, client };
}

describe("every txn can be read by any server with the same settings:", () => {
  const limits = { juteMaxBuffer: 4096, juteMaxBufferExtra: 1024 };
  const longest = (server: StandaloneServer): number =>
    Math.max(...server.entries.map((entry) => entry.length));

  test("a session with more nodes than a txn can list is closed, and all its nodes are deleted", () => {
    const server = new StandaloneServer(limits);
    const client = server.connect();
    for (const parent of ["/a", "/b"]) client.one(...op.create(parent));
    for (let i = 0; i < 300; i++) {
      client.one(...op.create(`${i < 290 ? "/a" : "/b"}/ephemeral-${i}`, { flags: 1 }));
    }

    const { zxid } = server;
    client.ask(...op.closeSession);
    expect(longest(server)).toBeLessThanOrEqual(4096);
    expect(server.database.ephemeralCount).toBe(0);

    const body = bodyOf(server.entries.at(-1));
    const paths = body.type === OpCode.closeSession ? (body.paths ?? []) : [];
    expect(new Set(paths.map((path) => path.slice(0, 2)))).toEqual(new Set(["/a", "/b"]));

    // On a server whose snapshot no longer contains the children, the parents must have the same
    // stat afterwards.
    const { tree } = server.database;
    expect(["/a", "/b"].map((path) => tree.pzxid(tree.get(path)!))).toEqual([zxid + 1, zxid + 1]);
  });

  test.each([
    { nodes: "in the tree", arePending: false },
    { nodes: "not yet applied", arePending: true },
  ])(
    "a session with more parents than a txn can list is closed: nodes $nodes",
    ({ arePending }) => {
      const server = new StandaloneServer(limits);
      const client = server.connect();
      const parents = Array.from({ length: 100 }, (_, i) => `/${i}`.padEnd(100, "x"));
      for (const parent of parents) client.one(...op.create(parent));

      server.immediate = !arePending;
      client.pipeline(parents.map((parent) => op.create(`${parent}/mine`, { flags: 1 })));
      client.ask(...op.closeSession);
      server.commit();

      // The txn lists as many of the nodes as fit.
      const body = bodyOf(server.entries.at(-1));
      const paths = body.type === OpCode.closeSession ? (body.paths ?? []) : [];
      expect(paths.length).toBeGreaterThan(20);
      expect(longest(server)).toBeLessThanOrEqual(4096);
      expect(server.database.ephemeralCount).toBe(0);
    },
  );

  test("a multi that becomes too long by its headers fails and changes nothing", () => {
    const { server, client } = stage({ juteMaxBuffer: 16_384, juteMaxBufferExtra: 1024 });
    const before = server.database.digest;
    const ops = Array.from({ length: 300 }, (_, i) => op.create(`/m/${i % 10}`, { flags: 2 }));
    expect(client.one(...op.multi(ops)).err).toBe(ErrorCode.MARSHALLINGERROR);
    expect(server.database.digest).toEqual(before);
    expect(client.one(...op.multi(ops.slice(0, 270))).err).toBe(ErrorCode.OK);
    expect(longest(server)).toBeLessThanOrEqual(17_408);
  });

  test("an ACL that `auth` makes too long is refused in a create, a setACL and a multi", () => {
    const { server, client } = stage(limits);
    for (let i = 0; i < 20; i++) client.one(...op.auth("digest", `user${i}:x`));
    const acl = (entries: number): Acl[] =>
      Array.from({ length: entries }, (_, i) => ({ perms: 31, scheme: "auth", id: `${i}` }));

    expect(client.one(...op.create("/m/x", { acl: acl(10) })).err).toBe(ErrorCode.INVALIDACL);
    expect(client.one(...op.setAcl("/m", acl(10))).err).toBe(ErrorCode.INVALIDACL);

    const ops = Array.from({ length: 10 }, (_, i) => op.create(`/m/${i}`, { acl: acl(1) }));
    expect(
      readMultiResponse(new JuteReader(client.one(...op.multi(ops)).body)).at(-1),
    ).toMatchObject({
      type: OpCode.error,
    });

    expect(client.one(...op.create("/m/x", { acl: acl(2) })).err).toBe(ErrorCode.OK);
    expect(longest(server)).toBeLessThanOrEqual(5120);
  });

  test("a request that came through a server with higher limits is refused", () => {
    const { server, client } = stage(limits);
    const from = { sessionId: client.sessionId, cxid: 5, authInfo: [], owner: server.serverId };
    const body = op.bytesOf(op.create("/m/long", { data: Buffer.alloc(5100) })[1]);
    server.submit({ ...from, op: OpCode.create, body });
    expect(bodyOf(server.entries.at(-1))).toEqual({
      type: OpCode.error,
      err: ErrorCode.MARSHALLINGERROR,
    });
  });
});
