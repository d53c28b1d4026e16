import * as fc from "fast-check";
import { expect, test } from "vitest";
import { onlyPerms } from "../../../../harness/fixtures/write-errors.ts";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import type { RawClient } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import type { ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { readMultiResponse } from "../../../common/protocol/multi.ts";
import { OpCode, Perms } from "../../../common/protocol/opcodes.ts";
import { decodeTxn, type Txn, type TxnBody } from "../../../common/protocol/txn.ts";

const bodyOf = (entry: Buffer | undefined): TxnBody => decodeTxn(entry ?? Buffer.alloc(0)).body;
const last = (server: StandaloneServer): Txn => decodeTxn(server.entries.at(-1) ?? Buffer.alloc(0));

function stage(): { server: StandaloneServer; client: RawClient } {
  const server = new StandaloneServer();
  const client = server.connect();
  client.one(...op.create("/m", { data: "0" }));
  return { server, client };
}

const results = (client: RawClient, ops: readonly op.RawRequest[]) => {
  const reply = client.one(...op.multi(ops));
  expect(reply.err).toBe(ErrorCode.OK);
  return readMultiResponse(new JuteReader(reply.body));
};

test("a txn contains the request's number, the time, and the resulting versions and counters", () => {
  const { server, client } = stage();

  server.time.ms += 1000;
  client.one(...op.setData("/m", "1", 0), 77);
  expect(last(server)).toMatchObject({
    sessionId: client.sessionId,
    cxid: 77,
    zxid: server.zxid,
    time: server.time.ms,
    type: OpCode.setData,
    body: { path: "/m", version: 1 },
    digest: { version: 2 },
  });

  client.one(...op.create("/m/x", { flags: 1 }));
  expect(last(server).body).toMatchObject({ path: "/m/x", ephemeral: true, parentCVersion: 1 });

  client.one(...op.setAcl("/m", onlyPerms(Perms.ALL), 0));
  expect(last(server).body).toMatchObject({ path: "/m", version: 1 });
});

test("an error txn has no digest", () => {
  const { server, client } = stage();
  client.one(...op.remove("/none"));
  expect(last(server)).toMatchObject({
    body: { type: OpCode.error, err: ErrorCode.NONODE },
    digest: null,
  });
});

test("the digest is right if a leader's first write is outside it", () => {
  const digests = [true, false].map((immediate) => {
    const server = new StandaloneServer();
    const client = server.connect();

    // An earlier leadership has left the digest of a txn that was never committed.
    const lost = {
      sessionId: client.sessionId,
      cxid: 9,
      authInfo: [],
      owner: server.serverId,
      op: OpCode.create,
    };
    server.prepare.prepare(
      { ...lost, body: recordOf(op.create("/lost")) },
      (server.zxid + 1) as Zxid,
      0,
    );
    server.prepare.reset();

    server.immediate = immediate;
    client.ask(...op.setData("/zookeeper/quota", "x"));
    client.ask(...op.create("/x"));
    expect(last(server).body).toMatchObject({ path: "/x" });
    return last(server).digest;
  });
  expect(digests[1]).toEqual(digests[0]);
});

test("digests can be disabled", () => {
  const server = new StandaloneServer({ digestEnabled: false });
  server.connect().one(...op.create("/x"));
  expect(last(server).digest).toBeNull();
});

test("in a multi, later ops see earlier ones, all share one zxid, and each Stat is that of its own op", () => {
  const { server, client } = stage();
  const { zxid } = server;

  const made = results(client, [
    op.create("/m/t", { type: OpCode.create2, data: "12" }),
    op.setData("/m/t", "123", 0),
    op.create("/m/t/u"),
    op.check("/m/t", 1),
    op.remove("/m/t/u", 0),
    op.create("/m/s-", { flags: 2 }),
  ]);

  expect(server.zxid).toBe(zxid + 1);
  expect(made).toMatchObject([
    { type: OpCode.create2, path: "/m/t", stat: { version: 0, dataLength: 2, numChildren: 0 } },
    { type: OpCode.setData, stat: { version: 1, dataLength: 3, mzxid: zxid + 1 } },
    { type: OpCode.create, path: "/m/t/u" },
    { type: OpCode.check },
    { type: OpCode.delete },
    { type: OpCode.create, path: "/m/s-0000000001" },
  ]);
});

test("creates of containers and TTL nodes are answered as create2 in a multi", () => {
  const client = new StandaloneServer({ extendedTypesEnabled: true }).connect();
  const ops = [
    op.create("/c", { type: OpCode.createContainer, flags: 4 }),
    op.createTtl("/t", 5, 1000),
  ];
  expect(results(client, ops)).toMatchObject([{ type: OpCode.create2 }, { type: OpCode.create2 }]);
});

test("an empty multi succeeds and is a txn", () => {
  const { server, client } = stage();
  const { zxid } = server;
  expect(results(client, [])).toEqual([]);
  expect(server.zxid).toBe(zxid + 1);
});

test("if one op fails, all fail (0 before it, its code, -2 after it), and nothing changes", () => {
  const { server, client } = stage();
  const before = server.database.digest;

  const ops = [
    op.create("/m/a"),
    op.setData("/m", "x", 0),
    op.remove("/none"),
    op.create("/m/b"),
    op.create("/m/c"),
  ];

  expect(results(client, ops)).toEqual(
    [ErrorCode.OK, ErrorCode.OK, ErrorCode.NONODE, -2, -2].map((err) => ({
      type: OpCode.error,
      err,
    })),
  );
  expect(server.database.digest).toEqual(before);

  expect(last(server).body).toMatchObject({
    type: OpCode.multi,
    txns: [0, 0, -101, -2, -2].map((err) => ({ err })),
  });
});

test("sequence numbers are never reused, whatever was deleted in the meantime", () => {
  const { server, client } = stage();
  const numbered = (): unknown => {
    client.one(...op.create("/m/s-", { flags: 2 }));
    return last(server).body;
  };
  expect(numbered()).toMatchObject({ path: "/m/s-0000000000" });
  expect(numbered()).toMatchObject({ path: "/m/s-0000000001" });
  client.one(...op.remove("/m/s-0000000001"));
  client.one(...op.remove("/m/s-0000000000"));
  expect(numbered()).toMatchObject({ path: "/m/s-0000000002" });
});

test("a failed multi does not affect later txns, including the parent's counter", () => {
  const { server, client } = stage();
  client.one(...op.create("/m/0"));

  server.immediate = false;
  client.ask(...op.setData("/m", "pending", 0));
  client.ask(
    ...op.multi([
      op.create("/m/a"),
      op.remove("/m/0"),
      op.setData("/m", "lost", 1),
      op.check("/m", 9),
    ]),
  );

  client.ask(...op.create("/m/s-", { flags: 2 }));
  client.ask(...op.setData("/m", "kept", 1));
  client.ask(...op.remove("/m/a"));
  client.ask(...op.remove("/m/0", 0));

  const errors = server.entries.slice(-5).map((entry) => bodyOf(entry));
  expect(errors).toMatchObject([
    { type: OpCode.multi },
    { path: "/m/s-0000000001" },
    { version: 2 },
    { err: ErrorCode.NONODE },
    { path: "/m/0" },
  ]);
  server.commit();
});

test("a pending change counts until it is applied itself", () => {
  const { server, client } = stage();
  server.immediate = false;
  client.ask(...op.setData("/m", "1"));
  client.ask(...op.setData("/m", "2"));
  client.ask(...op.create("/m/a"));

  server.commit(1);
  client.ask(...op.setData("/m", "3", 2));
  client.ask(...op.create("/m/s-", { flags: 2 }));
  expect(server.entries.slice(-2).map(bodyOf)).toMatchObject([
    { version: 3 },
    { path: "/m/s-0000000001" },
  ]);

  server.commit();
});

test("a request that cannot be decoded becomes a txn and leaves no change record", () => {
  const { server, client } = stage();
  expect(client.one(...op.cut(op.multi([op.create("/m/a"), op.create("/m/b")]), 4)).err).toBe(
    ErrorCode.MARSHALLINGERROR,
  );
  expect(last(server).body).toEqual({ type: OpCode.error, err: ErrorCode.MARSHALLINGERROR });
  expect(client.one(...op.create("/m/a")).err).toBe(ErrorCode.OK);
});

test("closeSession lists the session's nodes, including those that are created but not applied yet, and excluding deleted ones", () => {
  const { server, client } = stage();
  client.one(...op.create("/m/old", { flags: 1 }));
  client.one(...op.create("/m/gone", { flags: 1 }));

  server.immediate = false;
  client.ask(...op.create("/m/new", { flags: 1 }));
  client.ask(...op.remove("/m/gone"));
  client.ask(...op.closeSession);
  const body = bodyOf(server.entries.at(-1));
  expect(body.type === OpCode.closeSession && [...(body.paths ?? [])].sort()).toEqual([
    "/m/new",
    "/m/old",
  ]);

  server.commit();
  expect(server.database.ephemeralsOf(client.sessionId)).toEqual([]);
  expect(server.database.tree.get("/m/new")).toBeUndefined();
});

test("nodes of an ending session can be created again, changed and deleted before its end is applied", () => {
  const { server, client } = stage();
  const other = server.connect();
  for (const name of ["kept", "again", "twice", "written", "gone"]) {
    client.one(...op.create(`/m/${name}`, { flags: 1 }));
  }

  server.immediate = false;
  other.ask(...op.setData("/m/written", "x"));
  other.ask(...op.remove("/m/gone"));
  client.ask(...op.closeSession);
  const body = bodyOf(server.entries.at(-1));
  expect(body.type === OpCode.closeSession && (body.paths ?? []).length).toBe(4);

  other.ask(...op.setData("/m/kept", "y"));
  other.ask(...op.create("/m/again"));
  other.ask(...op.multi([op.create("/m/twice"), op.remove("/m/twice"), op.remove("/m/twice")]));
  other.ask(...op.create("/m/written", { flags: 1 }));

  // The session is closed a second time, by its expiry.
  const { sessionId } = client;
  const from = { sessionId, authInfo: [], owner: server.serverId };
  server.submit({ ...from, cxid: 0, op: OpCode.closeSession, body: Buffer.alloc(0) });

  server.commit();
  server.endTurn();
  expect(other.replies().map(({ err }) => err)).toEqual([0, 0, ErrorCode.NONODE, 0, 0, 0]);
  expect(server.database.tree.childNames(server.database.tree.get("/m")!).sort()).toEqual([
    "again",
    "written",
  ]);
  expect(server.database.ephemeralCount).toBe(1);
});

test("requests of a session after its closeSession are refused, so that none of its nodes remains (ZOOKEEPER-1208)", () => {
  const { server, client } = stage();
  server.immediate = false;

  const from = { sessionId: client.sessionId, authInfo: [], owner: server.serverId };
  server.submit({ ...from, cxid: 8, op: OpCode.closeSession, body: Buffer.alloc(0) });
  server.submit({
    ...from,
    cxid: 9,
    op: OpCode.create,
    body: recordOf(op.create("/late", { flags: 1 })),
  });
  expect(bodyOf(server.entries.at(-1))).toEqual({
    type: OpCode.error,
    err: ErrorCode.SESSIONEXPIRED,
  });

  server.commit();
  expect(server.database.tree.get("/late")).toBeUndefined();
});

test("the parent of an ephemeral node can be deleted directly after the closeSession that removes its last child", () => {
  const { server, client } = stage();
  const other = server.connect();
  client.one(...op.create("/m/e", { flags: 1 }));
  server.immediate = false;
  client.ask(...op.closeSession);
  other.ask(...op.remove("/m"));
  server.commit();
  server.endTurn();
  expect(other.replies()).toMatchObject([{ err: ErrorCode.OK }]);
});

test("only the owner of a session can write for it, or close it", () => {
  const { server, client } = stage();
  const from = { sessionId: client.sessionId, cxid: 5, authInfo: [], owner: 9 as ServerId };

  server.submit({ ...from, op: OpCode.create, body: recordOf(op.create("/x")) });
  expect(bodyOf(server.entries.at(-1))).toEqual({
    type: OpCode.error,
    err: ErrorCode.SESSIONMOVED,
  });

  server.submit({ ...from, cxid: 0, op: OpCode.closeSession, body: Buffer.alloc(0) });
  expect(bodyOf(server.entries.at(-1))).toEqual({
    type: OpCode.error,
    err: ErrorCode.SESSIONMOVED,
  });
});

test("a client whose session has moved on loses its connection, and never sees SESSIONMOVED", () => {
  const { server, client } = stage();
  server.tracker.resume(
    { sessionId: client.sessionId, timeoutMs: 4000 },
    9 as ServerId,
    server.time.ms,
  );

  client.ask(...op.create("/x"));
  server.endTurn();

  expect(last(server).body).toEqual({ type: OpCode.error, err: ErrorCode.SESSIONMOVED });
  expect(client.replies()).toEqual([]);
  expect(client.closed).toBe(true);
});

test("an empty or invalid write from another server is refused as moved, too", () => {
  const { server, client } = stage();
  const invalid = op.create("/x", { flags: 99 });

  for (const request of [
    op.multi([]),
    invalid,
    op.multi([invalid]),
    op.plain(OpCode.setData, "/cut"),
  ]) {
    const from = { sessionId: client.sessionId, cxid: 5, authInfo: [], owner: 9 as ServerId };
    server.submit({ ...from, op: request[0], body: recordOf(request) });
    expect(last(server).body).toEqual({ type: OpCode.error, err: ErrorCode.SESSIONMOVED });
  }
});

// aiozk and go-zookeeper send such requests.
test("the container flag with the opcode of plain nodes creates a persistent node, as in Apache", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  for (const type of [OpCode.create, OpCode.create2]) {
    const path = `/c${type}`;
    const { err, body } = client.one(...op.create(path, { flags: 4, type }));
    expect(err).toBe(ErrorCode.OK);
    expect(new JuteReader(body).ustring()).toBe(path);
    expect(bodyOf(server.entries.at(-1))).toMatchObject({ type, path, ephemeral: false });
  }
});

test("the leader removes containers and TTL nodes that are empty, and no others", () => {
  const server = new StandaloneServer({ extendedTypesEnabled: true });
  const client = server.connect();
  for (const request of [
    op.create("/c", { type: OpCode.createContainer, flags: 4 }),
    op.create("/full", { type: OpCode.createContainer, flags: 4 }),
    op.create("/full/x"),
    op.createTtl("/t", 5, 1000),
    op.create("/plain"),
  ]) {
    client.one(...request);
  }

  const verdicts = ["/c", "/full", "/t", "/plain", "/none", "/", "x"].map((path) => {
    const body = recordOf(op.plain(OpCode.deleteContainer, path));
    server.submit({
      sessionId: 0n as never,
      cxid: 0,
      op: OpCode.deleteContainer,
      body,
      authInfo: [],
      owner: server.serverId,
    });
    const txn = bodyOf(server.entries.at(-1));
    return txn.type === OpCode.error ? txn.err : txn.type;
  });

  const { BADARGUMENTS, BADVERSION, NONODE, NOTEMPTY } = ErrorCode;
  const gone = OpCode.deleteContainer;
  expect(verdicts).toEqual([gone, NOTEMPTY, gone, BADVERSION, NONODE, BADARGUMENTS, BADARGUMENTS]);
});

test("an invalid request from another server becomes an error txn and does not stop the leader", () => {
  const { server, client } = stage();
  for (const type of [OpCode.check, OpCode.getData, 55]) {
    server.submit({
      sessionId: client.sessionId,
      cxid: 5,
      op: type,
      body: Buffer.alloc(3),
      authInfo: [],
      owner: server.serverId,
    });
    expect(bodyOf(server.entries.at(-1))).toEqual({
      type: OpCode.error,
      err: ErrorCode.UNIMPLEMENTED,
    });
  }
});

test("after `reset`, only the present tree counts", () => {
  const { server, client } = stage();
  server.immediate = false;
  client.ask(...op.create("/m/never"));
  server.prepare.reset();
  const from = { sessionId: client.sessionId, cxid: 9, authInfo: [], owner: server.serverId };
  const made = server.prepare.prepare(
    { ...from, op: OpCode.delete, body: recordOf(op.remove("/m/never")) },
    99 as Zxid,
    0,
  );
  expect(made.txn.body).toEqual({ type: OpCode.error, err: ErrorCode.NONODE });
});

// ---- when txns are applied must not matter

const name = fc.constantFrom("/a", "/b", "/a/x", "/a/y", "/a/x/z", "/b/x");
const version = fc.constantFrom(-1, -1, 0, 1, 2);
const flags = fc.constantFrom(0, 0, 0, 1, 1, 2, 3);
const change: fc.Arbitrary<op.RawRequest> = fc.oneof(
  fc
    .tuple(name, flags, fc.constantFrom("", "data"))
    .map(([path, mode, data]) => op.create(path, { flags: mode, data })),
  fc.tuple(name, version).map(([path, expected]) => op.remove(path, expected)),
  fc
    .tuple(name, version, fc.string())
    .map(([path, expected, data]) => op.setData(path, data, expected)),
  fc.tuple(name, version).map(([path, expected]) => op.check(path, expected)),
);
const topLevel = change.filter(([type]) => type !== OpCode.check);
const setAcl = fc
  .tuple(name, version, fc.constantFrom(31, 31, 31, 27, 15))
  .map(([path, expected, perms]) => op.setAcl(path, onlyPerms(perms), expected));
const step = fc.oneof(
  { weight: 6, arbitrary: topLevel.map((request) => ({ request })) },
  { weight: 1, arbitrary: setAcl.map((request) => ({ request })) },
  {
    weight: 3,
    arbitrary: fc.array(change, { maxLength: 5 }).map((ops) => ({ request: op.multi(ops) })),
  },
  { weight: 1, arbitrary: fc.constant({ request: op.closeSession }) },
  // This node does not count in the digest.
  { weight: 1, arbitrary: fc.constant({ request: op.setData("/zookeeper/quota", "x") }) },
  { weight: 4, arbitrary: fc.integer({ min: 1, max: 4 }).map((commits) => ({ commits })) },
);

const QUOTA: readonly op.RawRequest[] = [
  op.create("/zookeeper/quota/a"),
  op.create("/zookeeper/quota/a/zookeeper_limits", {
    data: "count=-1,bytes=-1=;byteHardLimit=9;countHardLimit=3",
  }),
  op.create("/zookeeper/quota/a/zookeeper_stats", { data: "count=0,bytes=0" }),
];

test.each([
  ["", false],
  [", and nobody gets past a quota by writing faster", true],
])(
  "txns are the same to the byte, with the right digest, whenever earlier ones are applied%s",
  async (_, enforceQuota) => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const eager = new StandaloneServer({ enforceQuota });
        const lazy = new StandaloneServer({ enforceQuota });
        if (enforceQuota) {
          for (const server of [eager, lazy]) {
            for (const request of QUOTA) server.connect().one(...request);
          }
        }

        const servers = [eager, lazy];
        const sessions = servers.map((server) => [
          server.connect().sessionId,
          server.connect().sessionId,
        ]);
        lazy.immediate = false;

        for (const [cxid, made] of steps.entries()) {
          if ("commits" in made) {
            lazy.commit(made.commits);
            continue;
          }

          const [type, write] = made.request;
          for (const [at, server] of servers.entries()) {
            const sessionId = sessions[at]?.[cxid % 2] ?? (0n as never);
            const body = recordOf([type, write]);

            server.submit({
              sessionId,
              cxid,
              op: type,
              body,
              authInfo: [],
              owner: server.serverId,
            });
          }
        }

        lazy.commit();
        // Each commit also asserts that the txn's digest equals the tree's.
        expect(lazy.entries.map(sorted)).toEqual(eager.entries.map(sorted));
        expect(lazy.database.digest).toEqual(eager.database.digest);
      }),
      { numRuns: 200 },
    );
  },
);

/** The entry, with the paths of a closeSession sorted, because their order is unspecified. */
function sorted(entry: Buffer): Buffer | Txn {
  const txn = decodeTxn(entry);
  if (txn.body.type !== OpCode.closeSession) return entry;
  return { ...txn, body: { ...txn.body, paths: [...(txn.body.paths ?? [])].sort() } };
}

function recordOf([, write]: op.RawRequest): Buffer {
  return op.bytesOf(write);
}
