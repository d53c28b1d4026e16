import { expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import type { RawClient } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { readMultiResponse } from "../../../common/protocol/multi.ts";
import { CreateFlags, OpCode, Perms } from "../../../common/protocol/opcodes.ts";
import { ROOT } from "../../tree/store/znode-records.ts";

const LIMIT_BYTES = 2 ** 20;
const VALUE = "v".repeat(1000);

/** An ACL that lets everybody in, and differs from that of each other number. */
const aclNumber = (number: number): Acl[] => [
  { perms: Perms.ALL, scheme: "world", id: "anyone" },
  { perms: Perms.ALL, scheme: "digest", id: `user${number}:secret` },
];

/** Sends requests until one is refused, and returns how many have succeeded. */
function fill(client: RawClient, request: (number: number) => op.RawRequest): number {
  for (let number = 0; number < 100_000; number++) {
    const { err } = client.one(...request(number));
    if (err === ErrorCode.OK) continue;

    expect(err).toBe(ErrorCode.BADARGUMENTS);
    return number;
  }
  return expect.fail("no request was refused");
}

/** A server whose tree is full of the nodes /n0, /n1 and so on. */
function fullServer(): { server: StandaloneServer; client: RawClient } {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  const client = server.connect();
  fill(client, (number) => op.create(`/n${number}`, { data: VALUE }));
  return { server, client };
}

function resultsOfMulti(client: RawClient, ops: readonly op.RawRequest[]) {
  return readMultiResponse(new JuteReader(client.one(...op.multi(ops)).body));
}

test.each<[string, (number: number) => op.RawRequest]>([
  ["small nodes", (number) => op.create(`/n${number}`, { data: "v" })],
  ["long names", (number) => op.create(`/${VALUE}${number}`, { data: "v" })],
  ["large values", (number) => op.create(`/n${number}`, { data: VALUE.repeat(9) })],
  ["ephemeral nodes", (number) => op.create(`/n${number}`, { flags: 1 })],
  ["different ACLs", (number) => op.create(`/n${number}`, { acl: aclNumber(number), data: "v" })],
])("a tree of %s grows up to its limit", (_, request) => {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  fill(server.connect(), request);

  expect(server.database.memoryBytes).toBeGreaterThanOrEqual(LIMIT_BYTES);
  expect(server.database.memoryBytes).toBeLessThan(1.1 * LIMIT_BYTES);
});

test.each<[string, op.RawRequest, ErrorCode]>([
  ["a new node", op.create("/new", { data: "v" }), ErrorCode.BADARGUMENTS],
  [
    "a large ephemeral node",
    op.create("/new", { flags: 1, data: VALUE.repeat(5) }),
    ErrorCode.BADARGUMENTS,
  ],
  ["a longer value", op.setData("/n0", `${VALUE}!`), ErrorCode.BADARGUMENTS],
  ["a new ACL", op.setAcl("/n0", aclNumber(1)), ErrorCode.BADARGUMENTS],
  ["a node that exists", op.create("/n0"), ErrorCode.NODEEXISTS],
  ["a value of the same length", op.setData("/n0", VALUE), ErrorCode.OK],
  ["a shorter value", op.setData("/n0", ""), ErrorCode.OK],
  ["a delete", op.remove("/n0"), ErrorCode.OK],
  ["a read", op.getData("/n0"), ErrorCode.OK],
])("what a full tree answers to %s", (_, request, code) => {
  const { server } = fullServer();
  expect(server.connect().one(...request).err).toBe(code);
});

test("after deletes, the tree may grow again", () => {
  const { client } = fullServer();
  for (let number = 0; number < 10; number++) client.one(...op.remove(`/n${number}`));

  expect(fill(client, (number) => op.create(`/m${number}`, { data: VALUE }))).toBe(10);
});

test("a full tree refuses a multi only if all its ops together add to the tree", () => {
  const { server, client } = fullServer();
  const { nodeCount } = server.database;

  const growing = [op.remove("/n0"), op.create("/m0", { data: VALUE }), op.create("/m1")];
  expect(resultsOfMulti(client, growing)).toMatchObject([
    { err: ErrorCode.OK },
    { err: ErrorCode.OK },
    { err: ErrorCode.BADARGUMENTS },
  ]);
  expect(server.database.nodeCount).toBe(nodeCount);

  const move = [op.create("/m0", { data: VALUE }), op.remove("/n0")];
  expect(resultsOfMulti(client, move)).toMatchObject([{ path: "/m0" }, {}]);
});

test.each<[string, op.RawRequest]>([
  ["an ACL that other nodes keep", op.create("/new", { data: "x".repeat(200) })],
  [
    "a name that has as many characters, but fewer bytes",
    op.create(`/${"€".repeat(100)}`, { data: "v" }),
  ],
])("a multi cannot pay for its growth with %s", (_, create) => {
  const acl = aclNumber(0);
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  const client = server.connect();
  client.one(...op.create("/keeper", { acl }));
  client.one(...op.create(`/${"y".repeat(100)}`, { acl }));
  fill(client, (number) => op.create(`/n${number}`, { data: VALUE }));

  const swap = [op.remove(`/${"y".repeat(100)}`), create];
  expect(resultsOfMulti(client, swap)[1]).toMatchObject({ err: ErrorCode.BADARGUMENTS });
});

test("an empty tree has room, whatever the sizes of the nodes that it has had", () => {
  const client = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES }).connect();

  for (let size = 0; size < 70_000; size += 16 + (size >> 4)) {
    expect(client.one(...op.create("/n", { data: "x".repeat(size) })).err).toBe(ErrorCode.OK);
    client.one(...op.remove("/n"));
  }
});

const RESERVE_BYTES = 4 * 2 ** 20;
const container = (path: string): op.RawRequest => [
  OpCode.createContainer,
  op.create(path, { flags: CreateFlags.container })[1],
];
const lock = (path: string) =>
  op.create(path, { flags: CreateFlags.ephemeralSequential, data: VALUE });

test.each<[string, (number: number) => op.RawRequest]>([
  ["small values", (number) => op.create(`/n${number}`, { data: "v" })],
  ["large values", (number) => op.create(`/n${number}`, { data: VALUE.repeat(1000) })],
  ["empty sequential nodes", () => op.create("/n", { flags: CreateFlags.persistentSequential })],
  ["ephemeral nodes", () => lock("/n")],
])("after one client has filled the tree with %s, another takes a new lock", (_, request) => {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  fill(server.connect(), request);

  const client = server.connect();
  expect(client.one(...op.create("/locks")).err).toBe(ErrorCode.OK);
  expect(client.one(...lock("/locks/a")).err).toBe(ErrorCode.OK);
  expect(resultsOfMulti(client, [lock("/locks/b")])).toMatchObject([
    { path: "/locks/b0000000001" },
  ]);
});

test.each([
  ["nodes", op.create],
  ["containers", container],
])("empty %s leave room for locks", (_, create) => {
  const { server, client } = fullServer();
  fill(client, (number) => create(`/${VALUE}${number}`));

  expect((server.database.memoryBytes - LIMIT_BYTES) / RESERVE_BYTES).toBeCloseTo(0.5);
  expect(client.one(...lock("/lock")).err).toBe(ErrorCode.OK);
});

test("empty persistent nodes leave room for the containers of locks", () => {
  const { client } = fullServer();
  fill(client, (number) => op.create(`/${VALUE}${number}`));

  expect(client.one(...container("/c")).err).toBe(ErrorCode.OK);
});

test("the ACLs of locks that other nodes take over stay within the reserve", () => {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  const client = server.connect();
  fill(client, (number) => op.create(`/n${number}`, { data: "v" }));

  for (let number = 0; number < 2000; number++) {
    const acl = [...aclNumber(number), { perms: Perms.ALL, scheme: "digest", id: `a:${VALUE}` }];
    client.one(...op.create("/lock", { flags: CreateFlags.ephemeral, acl }));
    client.one(...op.setAcl(`/n${number}`, acl));
    client.one(...op.remove("/lock"));
  }
  expect(server.database.memoryBytes).toBeLessThan(LIMIT_BYTES + RESERVE_BYTES);
});

test("the locks of many sessions use the reserve, and no more", () => {
  const { server } = fullServer();
  for (let session = 0; session < 20; session++) fill(server.connect(), () => lock("/lock"));

  expect((server.database.memoryBytes - LIMIT_BYTES) / RESERVE_BYTES).toBeCloseTo(1);
});

test("a tree that was loaded far beyond its limit has a reserve too", () => {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  server.database.store.setData(ROOT, Buffer.alloc(10 * LIMIT_BYTES));
  expect(server.connect().one(...lock("/lock")).err).toBe(ErrorCode.OK);

  for (let session = 0; session < 20; session++) fill(server.connect(), () => lock("/lock"));
  expect(server.database.memoryBytes).toBeLessThan(10 * LIMIT_BYTES + RESERVE_BYTES);
});

test.each<[string, op.RawRequest]>([
  ["creates a lock", lock("/other")],
  ["deletes a lock", op.remove("/lock")],
  ["empties a lock", op.setData("/lock", "")],
])("a multi that %s cannot put other data into the reserve", (_, first) => {
  const { server, client } = fullServer();
  client.one(...op.create("/lock", { flags: CreateFlags.ephemeral, data: VALUE }));

  resultsOfMulti(client, [first, op.create("/data", { data: "v" })]);
  expect(server.database.tree.get("/data")).toBeUndefined();
});

test("writes that are not applied yet count too", () => {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  const client = server.connect();

  server.immediate = false;
  const data = VALUE.repeat(100);
  for (let number = 0; number < 30; number++) client.ask(...op.create(`/n${number}`, { data }));
  server.commit();

  expect(server.database.memoryBytes).toBeGreaterThan(0.85 * LIMIT_BYTES);
  expect(server.database.memoryBytes).toBeLessThan(1.15 * LIMIT_BYTES);
});

test("a stream of writes that come and go never fills the tree", () => {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  const client = server.connect();

  // Some writes are under way at each moment.
  server.immediate = false;
  client.ask(...op.create("/first"));
  for (let number = 0; number < 3000; number++) {
    client.ask(...op.create("/n", { data: VALUE }));
    client.ask(...op.remove("/n"));
    server.commit(2);
  }
  server.commit();

  expect(client.replies().filter(({ err }) => err !== ErrorCode.OK)).toEqual([]);
});

test("different ACLs have a limit of their own, and those that are in use can be used again", () => {
  const client = new StandaloneServer({ aclMemoryBytes: 100_000 }).connect();
  const count = fill(client, (number) => op.create(`/n${number}`, { acl: aclNumber(number) }));

  expect(client.one(...op.setAcl("/n0", aclNumber(count))).err).toBe(ErrorCode.BADARGUMENTS);
  expect(client.one(...op.create("/same", { acl: aclNumber(0) })).err).toBe(ErrorCode.OK);

  client.one(...op.remove("/n1"));
  expect(client.one(...op.setAcl("/n0", aclNumber(count))).err).toBe(ErrorCode.OK);
});

test.for([1, 7, 500])("writes count before they are applied, with %i under way", (underWay) => {
  const server = new StandaloneServer({ treeMemoryBytes: LIMIT_BYTES });
  const client = server.connect();
  server.immediate = false;

  for (let number = 0; number < 2000; number++) {
    client.pipeline([op.create(`/n${number}`, { data: VALUE })]);
    if (number >= underWay) server.commit(1);
  }
  server.commit();
  server.endTurn();

  expect(server.database.memoryBytes).toBeGreaterThan(0.9 * LIMIT_BYTES);
  expect(server.database.memoryBytes).toBeLessThan(1.1 * LIMIT_BYTES);
});
