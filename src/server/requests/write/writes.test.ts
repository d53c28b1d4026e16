import { expect, test, vi } from "vitest";
import {
  CONTRADICTORY_REQUESTS,
  FIXTURE_NODES,
  onlyPerms,
  READ_ONLY,
  WRITE_ERRORS,
} from "../../../../harness/fixtures/write-errors.ts";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import type { RawClient } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { ErrorCode, errorName } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { CreateFlags, OpCode, Perms } from "../../../common/protocol/opcodes.ts";
import {
  Create2Response,
  CreateResponse,
  GetACLResponse,
  Stat,
} from "../../../common/protocol/records.ts";
import { OPEN_ACL } from "../../tree/acl/acl-cache.ts";

/** A server with the nodes that the error tables refer to. */
function stage(): { server: StandaloneServer; client: RawClient } {
  const server = new StandaloneServer();
  const client = server.connect();
  for (const request of FIXTURE_NODES) expect(client.one(...request).err).toBe(ErrorCode.OK);
  return { server, client };
}

test.each([...WRITE_ERRORS, ...CONTRADICTORY_REQUESTS])("%s → %s", (_what, request, err) => {
  const { server, client } = stage();
  const { zxid } = server;
  const reply = client.one(...request);
  expect(errorName(reply.err)).toBe(err);
  // A failed write is a txn too, and its reply contains the zxid.
  expect(server.zxid).toBe(zxid + 1);
  expect(reply.zxid).toBe(zxid + 1);
  expect(reply.body).toHaveLength(0);
  expect(client.closed).toBe(false);
});

test("paths with surrogates in Java's encoding are refused", () => {
  const { client } = stage();
  const cesu = Buffer.from([0x2f, 0xed, 0xa0, 0xbd, 0xed, 0xb8, 0x80]);
  const create = client.one(OpCode.create, (w) => {
    w.buffer(cesu);
    w.buffer(null);
    w.vectorCount(1);
    w.int(31);
    w.ustring("world");
    w.ustring("anyone");
    w.int(0);
  });

  expect(create.err).toBe(ErrorCode.BADARGUMENTS);
  expect(client.one(...op.create("/\u{1f600}")).err).toBe(ErrorCode.BADARGUMENTS);
});

test("create returns the path, create2 and createContainer the path and a Stat", () => {
  const { server, client } = stage();
  expect(
    CreateResponse.read(new JuteReader(client.one(...op.create("/x", { data: null })).body)),
  ).toEqual({
    path: "/x",
  });

  const reply = client.one(...op.create("/y", { type: OpCode.create2, data: "abc" }));
  const { zxid } = server;

  expect(Create2Response.read(new JuteReader(reply.body))).toEqual({
    path: "/y",
    stat: {
      czxid: zxid,
      mzxid: zxid,
      pzxid: zxid,
      ctime: server.time.ms,
      mtime: server.time.ms,
      version: 0,
      cversion: 0,
      aversion: 0,
      ephemeralOwner: 0n,
      dataLength: 3,
      numChildren: 0,
    },
  });

  const container = client.one(...op.create("/c", { type: OpCode.createContainer, flags: 4 }));
  expect(Create2Response.read(new JuteReader(container.body)).stat.ephemeralOwner).toBe(0n);

  const ephemeral = client.one(...op.create("/e", { type: OpCode.create2, flags: 1 }));
  expect(Create2Response.read(new JuteReader(ephemeral.body)).stat.ephemeralOwner).toBe(
    client.sessionId,
  );
});

test("setData and setACL return the new Stat; delete and closeSession return nothing", () => {
  const { client } = stage();
  const stat = (request: op.RawRequest) => Stat.read(new JuteReader(client.one(...request).body));

  expect(stat(op.setData("/a", "longer", 0))).toMatchObject({
    version: 1,
    dataLength: 6,
    aversion: 0,
    numChildren: 1,
  });
  expect(stat(op.setData("/a", null, 1))).toMatchObject({ version: 2, dataLength: 0 });
  expect(stat(op.setAcl("/a", READ_ONLY, 0))).toMatchObject({ version: 2, aversion: 1 });

  expect(client.one(...op.remove("/a/b", 0)).body).toHaveLength(0);
  const last = client.one(...op.closeSession);
  expect(last).toMatchObject({ err: ErrorCode.OK, body: Buffer.alloc(0) });
  expect(client.closed).toBe(true);
});

test("sequence numbers count the parent's creates, including txns that are not applied yet", () => {
  const { server, client } = stage();
  server.immediate = false;
  const path = (flags: number) =>
    client.send(Buffer.alloc(0)).ask(...op.create("/s/n-", { flags }));

  client.ask(...op.create("/s"));
  path(2);
  client.ask(...op.create("/s/other"));
  path(2);
  path(3);
  client.ask(...op.remove("/s/other"));
  path(2);

  server.commit();
  server.endTurn();
  const replies = client.replies();
  expect(replies.map(({ err }) => err)).toEqual([0, 0, 0, 0, 0, 0, 0]);
  expect([1, 3, 4, 6].map((at) => new JuteReader(replies[at]!.body).ustring())).toEqual([
    "/s/n-0000000000",
    "/s/n-0000000002",
    "/s/n-0000000003",
    "/s/n-0000000004",
  ]);
});

test("the name of a sequential node can consist of its number alone", () => {
  const { client } = stage();
  expect(new JuteReader(client.one(...op.create("/a/", { flags: 2 })).body).ustring()).toBe(
    "/a/0000000001",
  );
});

test("checks see txns that are prepared but not applied yet", () => {
  const { server, client } = stage();
  server.immediate = false;

  const requests: readonly (readonly [op.RawRequest, number])[] = [
    [op.create("/p"), ErrorCode.OK],
    [op.create("/p"), ErrorCode.NODEEXISTS],
    [op.create("/p/c"), ErrorCode.OK],
    [op.remove("/p"), ErrorCode.NOTEMPTY],
    [op.setData("/p", "x", 0), ErrorCode.OK],
    [op.setData("/p", "x", 0), ErrorCode.BADVERSION],
    [op.setAcl("/p", onlyPerms(Perms.READ | Perms.WRITE), 0), ErrorCode.OK],
    [op.create("/p/d"), ErrorCode.NOAUTH],
    [op.remove("/p/c"), ErrorCode.NOAUTH],
    [op.create("/q", { flags: 1 }), ErrorCode.OK],
    [op.create("/q/c"), ErrorCode.NOCHILDRENFOREPHEMERALS],
    [op.remove("/q"), ErrorCode.OK],
    [op.remove("/q"), ErrorCode.NONODE],
    [op.create("/q"), ErrorCode.OK],
  ];

  for (const [request] of requests) client.ask(...request);
  server.commit();
  server.endTurn();
  expect(client.replies().map(({ err }) => err)).toEqual(requests.map(([, err]) => err));
});

test("identities of the connection: digest users, expanded `auth`, unrestricted super user", () => {
  const superDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
  const server = new StandaloneServer({ superDigest });
  const alice = server.connect();
  const bob = server.connect();
  const root = server.connect();
  const ok = { zxid: 0, err: ErrorCode.OK, xid: -4 };

  expect(alice.one(...op.auth("digest", "alice:secret"), -4)).toMatchObject(ok);
  expect(bob.one(...op.auth("digest", "bob:secret"), -4)).toMatchObject(ok);

  expect(
    alice.one(...op.create("/hers", { acl: [{ perms: 31, scheme: "auth", id: "ignored" }] })).err,
  ).toBe(0);
  expect(bob.one(...op.setData("/hers", "")).err).toBe(ErrorCode.NOAUTH);
  expect(alice.one(...op.setData("/hers", "")).err).toBe(ErrorCode.OK);

  const { acl } = GetACLResponse.read(new JuteReader(alice.one(...op.getAcl("/hers")).body));
  expect(acl).toEqual([
    { perms: 31, scheme: "digest", id: expect.stringMatching(/^alice:.{28}$/) },
  ]);

  expect(root.one(...op.auth("digest", "super:test"), -4)).toMatchObject(ok);
  expect(root.one(...op.setData("/hers", "")).err).toBe(ErrorCode.OK);
});

test.each(["world", "nope", ""])("auth by scheme %j fails and closes the connection", (scheme) => {
  const client = new StandaloneServer().connect();
  expect(client.one(...op.auth(scheme, "x"), -4)).toMatchObject({
    xid: -4,
    zxid: 0,
    err: ErrorCode.AUTHFAILED,
  });
  expect(client.closed).toBe(true);
});

test("TTL and container nodes can be created if extended types are enabled", () => {
  const server = new StandaloneServer({ extendedTypesEnabled: true });
  const client = server.connect();
  expect(client.one(...op.createTtl("/t", 5, 1000)).err).toBe(ErrorCode.OK);
  expect(client.one(...op.createTtl("/t-", 6, 1000)).err).toBe(ErrorCode.OK);
  expect(client.one(...op.create("/t/child")).err).toBe(ErrorCode.OK);
  expect(client.one(...op.createTtl("/u", 5, 0)).err).toBe(ErrorCode.BADARGUMENTS);
  expect(client.one(...op.createTtl("/u", 5, 2 ** 40)).err).toBe(ErrorCode.BADARGUMENTS);
  expect(client.one(...op.createTtl("/u", 0, 1000)).err).toBe(ErrorCode.BADARGUMENTS);
  expect(client.one(...op.create("/u", { flags: 5 })).err).toBe(ErrorCode.BADARGUMENTS);
});

test("invalid quota limits are refused when they are written", () => {
  const client = new StandaloneServer({ enforceQuota: true }).connect();
  const limits = "/zookeeper/quota/q/zookeeper_limits";
  for (const path of ["/q", "/zookeeper/quota/q"]) client.one(...op.create(path));
  expect(client.one(...op.create(limits, { data: "ten" })).err).toBe(ErrorCode.BADARGUMENTS);
  expect(client.one(...op.create(limits, { data: "count=10,bytes=-1" })).err).toBe(ErrorCode.OK);
  expect(client.one(...op.setData(limits, "count=ten")).err).toBe(ErrorCode.BADARGUMENTS);
  expect(client.one(...op.create("/q/a")).err).toBe(ErrorCode.OK);
});

test.for(["/zookeeper/quota/q", "/zookeeper/zookeeper_limits", "/zookeeper_limits"])(
  "%s is no quota's limit, so it takes any data",
  (path) => {
    const client = new StandaloneServer({ enforceQuota: true }).connect();
    expect(client.one(...op.create(path, { data: "ten" })).err).toBe(ErrorCode.OK);
    expect(client.one(...op.setData(path, "eleven")).err).toBe(ErrorCode.OK);
  },
);

test("hard quotas are enforced only if this is enabled", () => {
  for (const enforceQuota of [false, true]) {
    const client = new StandaloneServer({ enforceQuota }).connect();
    const setup = [
      op.create("/q"),
      op.create("/zookeeper/quota/q"),
      op.create("/zookeeper/quota/q/zookeeper_limits", {
        data: "count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=3",
      }),
      op.create("/zookeeper/quota/q/zookeeper_stats", { data: "count=0,bytes=0" }),
      op.create("/q/one", { data: "12345" }),
    ];
    for (const request of setup) expect(client.one(...request).err).toBe(ErrorCode.OK);

    const exceeded = enforceQuota ? ErrorCode.QUOTAEXCEEDED : ErrorCode.OK;
    expect(client.one(...op.create("/q/big", { data: "123456" })).err).toBe(exceeded);
    expect(client.one(...op.setData("/q/one", "12345678901")).err).toBe(exceeded);
    expect(client.one(...op.setData("/q/one", "1234567890", enforceQuota ? 0 : 1)).err).toBe(
      ErrorCode.OK,
    );
  }
});

test("a version that has wrapped round skips -1, which means any version", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  client.one(...op.create("/a"));
  server.database.edits.setData("/a", null, -2, server.zxid, 0);

  const { body } = client.one(...op.setData("/a", "x", -2));
  expect(Stat.read(new JuteReader(body)).version).toBe(0);
});

test("after 2^31 creates below one parent, its number stays, and the digests still agree", () => {
  const server = new StandaloneServer();
  const { database } = server;
  database.edits.create("/first", null, OPEN_ACL, 0n, 2 ** 31 - 2, server.zxid, 0);
  const differences = vi.spyOn(database.agreement, "recordDifference");

  const client = server.connect();
  const createNext = () =>
    client.one(...op.create("/n", { flags: CreateFlags.persistentSequential }));
  expect(String(createNext().body)).toContain("/n2147483646");
  expect(String(createNext().body)).toContain("/n2147483647");
  expect(createNext().err).toBe(ErrorCode.NODEEXISTS);
  expect(client.one(...op.create("/plain")).err).toBe(ErrorCode.OK);

  expect(differences).not.toHaveBeenCalled();
});
