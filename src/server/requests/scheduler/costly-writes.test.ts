/** Short writes that cause much work, at once or later. */
import { describe, expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";

const EPHEMERAL = { flags: 1 };
const SEQUENTIAL = 2;
const STATS = "/zookeeper/quota/a/zookeeper_stats";

test("a session whose ephemeral paths have reached the limit gets no more until it deletes some; others do", () => {
  const server = new StandaloneServer({ maxEphemeralBytes: 1024 });
  const client = server.connect();
  const other = server.connect();
  const path = (i: number): string => `/${i}`.padEnd(512, "x");

  const errors = [0, 1, 2].map((i) => client.one(...op.create(path(i), EPHEMERAL)).err);
  expect(errors).toEqual([ErrorCode.OK, ErrorCode.OK, ErrorCode.BADARGUMENTS]);
  expect(client.one(...op.create(path(3))).err).toBe(ErrorCode.OK);
  expect(other.one(...op.create(path(4), EPHEMERAL)).err).toBe(ErrorCode.OK);

  other.one(...op.remove(path(0)));
  expect(client.one(...op.create(path(2), EPHEMERAL)).err).toBe(ErrorCode.OK);

  client.one(...op.closeSession);
  expect(server.database.ephemeralPathBytes).toBe(512);
});

test("the end of a session considers pending changes of its nodes, but not those of a failed multi", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  const other = server.connect();
  for (const path of ["/changed", "/taken", "/same"]) client.one(...op.create(path, EPHEMERAL));

  server.immediate = false;
  other.ask(
    ...op.multi([op.setData("/changed", "x"), op.remove("/taken"), op.create("/taken", EPHEMERAL)]),
  );
  client.ask(
    ...op.multi([
      op.remove("/changed"),
      op.remove("/same"),
      op.create("/new", EPHEMERAL),
      op.check("/none"),
    ]),
  );

  client.ask(...op.closeSession);
  server.commit();

  const { tree } = server.database;
  expect(tree.childNames(tree.root).sort()).toEqual(["taken", "zookeeper"]);
});

test("one multi cannot have a tree counted a thousand times", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  client.one(...op.create("/zookeeper/quota/a"));
  client.one(...op.create("/a"));
  server.connect().one(...op.multi(Array.from({ length: 2000 }, (_, i) => op.create(`/a/${i}`))));

  const changes = (count: number) =>
    Array.from({ length: count }, () => [op.create(STATS), op.remove(STATS)]).flat();
  server.connect().one(...op.multi([...changes(1000), op.create("/many")]));
  server.connect().one(...op.multi([...changes(10), op.create("/few")]));
  expect(["/many", "/few"].filter((path) => server.database.tree.get(path) !== undefined)).toEqual([
    "/few",
  ]);
});

test("a long text is refused as the limits of a quota", () => {
  const client = new StandaloneServer().connect();
  client.one(...op.create("/zookeeper/quota/a"));
  const limits = op.create("/zookeeper/quota/a/zookeeper_limits", { data: "a=1,".repeat(100) });
  expect(client.one(...limits).err).toBe(ErrorCode.BADARGUMENTS);
});

test("identities count as the client's memory, and their total size is limited", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  const login = (i: number): number =>
    client.one(...op.auth("digest", `${i}${"x".repeat(40_000)}:secret`)).err;
  expect(login(1)).toBe(ErrorCode.OK);
  expect(server.service.memory.usage().totalBytes).toBeGreaterThan(40_000);
  expect(login(2)).toBe(ErrorCode.AUTHFAILED);
  expect(server.logMessages.at(-1)?.message).toContain(
    "more than 65536 bytes (zoetrope.maxIdentities)",
  );
});

test("a client at the limit of identities may repeat a login", () => {
  const client = new StandaloneServer({ maxIdentities: 1 }).connect();
  const errors = ["a:x", "a:x", "b:x"].map((login) => client.one(...op.auth("digest", login)).err);
  expect(errors).toEqual([ErrorCode.OK, ErrorCode.OK, ErrorCode.AUTHFAILED]);
});

test("a write counts with its client's identities, which a learner would send with it", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  client.one(...op.auth("digest", `${"x".repeat(50_000)}:secret`));

  server.immediate = false;
  client.pipeline(Array(500).fill(op.setData("/", "")));
  expect(server.counters.outstanding).toBeLessThan(100);
});

describe("a write that stores an ACL", () => {
  const authEntries = (count: number) =>
    Array.from({ length: count }, (_, perms) => ({ perms, scheme: "auth", id: "" }));
  const digestEntries = (count: number) => [
    ...op.OPEN,
    ...Array.from({ length: count }, (_, i) => ({ perms: 1, scheme: "digest", id: `${i}:x` })),
  ];

  const writes = {
    setACL: (acl: Acl[]) => op.setAcl("/a", acl),
    create: (acl: Acl[]) => op.create("/a/b", { acl, data: "some data", flags: SEQUENTIAL }),
    multi: (acl: Acl[]) =>
      op.multi([op.setData("/a", "x"), op.create("/a/b", { acl }), op.remove("/a/b")]),
  };

  test.each(Object.entries(writes))("a %s that is cut off anywhere is answered", (_, writeOf) => {
    const client = new StandaloneServer().connect();
    const [type, write] = writeOf([...authEntries(1), ...digestEntries(1)]);
    const record = op.bytesOf(write);

    for (let length = 0; length < record.length; length++) {
      const { err } = client.one(type, (writer) => writer.raw(record.subarray(0, length)));
      expect(err, `${length} bytes`).toBe(ErrorCode.MARSHALLINGERROR);
    }
  });
});
