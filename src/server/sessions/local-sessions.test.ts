/** Local sessions, as recorded from Apache ZooKeeper 3.8.0 with localSessionsEnabled. */
import { expect, test } from "vitest";
import type { StandaloneClient } from "../../../harness/in-memory/standalone-server.ts";
import { StandaloneServer } from "../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../harness/wire/raw-client.ts";
import * as op from "../../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { sessionPassword } from "../../common/protocol/session-password.ts";

const LOCAL = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true };

/** Continues the session on a new connection. */
function back(server: StandaloneServer, { sessionId }: StandaloneClient): StandaloneClient {
  const client = server.accept();
  client.connect({ sessionId, passwd: sessionPassword(sessionId), timeOut: 4000 });
  return client;
}

test("a local session causes no txns except for its writes", () => {
  const server = new StandaloneServer(LOCAL);
  const client = server.connect();
  expect(client.sessionId).not.toBe(0n);
  expect(server.service.sessions.localSessionCount).toBe(1);
  expect(server.database.lastProcessedZxid).toBe(0);
  expect(client.one(...op.create("/n")).err).toBe(ErrorCode.OK);
  expect(client.one(...op.closeSession).err).toBe(ErrorCode.OK);
  expect(client.closed).toBe(true);
  expect(server.database.lastProcessedZxid).toBe(1);
  expect(server.service.sessions.localSessionCount).toBe(0);
});

test("its first ephemeral znode makes it a session of the ensemble, once, and the client does not notice", () => {
  const server = new StandaloneServer(LOCAL);
  const client = server.connect();

  server.immediate = false;
  client.send(
    Buffer.concat([1, 2, 3].map((xid) => request(xid, ...op.create(`/e${xid}`, { flags: 1 })))),
  );
  server.commit();
  server.endTurn();

  expect(client.replies().map(({ xid, err }) => [xid, err])).toEqual(
    [1, 2, 3].map((xid) => [xid, ErrorCode.OK]),
  );
  expect(server.database.lastProcessedZxid).toBe(4);
  expect(server.database.sessions.has(client.sessionId)).toBe(true);
  expect(server.service.sessions.localSessionCount).toBe(0);
});

test.each([0, 1, 2, 3])(
  "each way to create a znode with the flags %i upgrades it only for an ephemeral one",
  (flags) => {
    for (const type of [OpCode.create, OpCode.create2]) {
      const create = op.create("/n", { flags, type });
      for (const way of [create, op.multi([op.create("/p"), create])]) {
        const server = new StandaloneServer(LOCAL);
        const client = server.connect();
        expect(client.one(...way).err).toBe(ErrorCode.OK);
        expect(server.database.sessions.has(client.sessionId)).toBe(flags % 2 === 1);
      }
    }
  },
);

test("without upgrading it cannot create an ephemeral znode, and continues", () => {
  const server = new StandaloneServer({ ...LOCAL, localSessionsUpgradingEnabled: false });
  const client = server.connect();
  expect(client.one(...op.create("/e", { flags: 1 })).err).toBe(ErrorCode.EPHEMERALONLOCALSESSION);
  expect(client.one(...op.create("/n")).err).toBe(ErrorCode.OK);
});

test("its client can reconnect to this server, and without a sign of life it expires here", () => {
  const server = new StandaloneServer(LOCAL);
  const client = server.connect(4000);
  client.hangUp();
  server.pass(2000);
  const again = back(server, client);
  expect(again.one(...op.ping).err).toBe(ErrorCode.OK);
  again.hangUp();
  server.pass(7000);
  server.pass(1000);
  expect(server.service.sessions.localSessionCount).toBe(0);
  expect(back(server, client).sessionId).toBe(0n);
});

test("requests of a closed session are not treated as those of a local one", () => {
  const server = new StandaloneServer(LOCAL);
  const client = server.connect();
  client.one(...op.create("/e", { flags: 1 }));
  client.one(...op.closeSession);
  const body = op.bytesOf(op.create("/late")[1]);

  server.submit({
    sessionId: client.sessionId,
    cxid: 9,
    op: 1,
    body,
    authInfo: [],
    owner: server.serverId,
  });

  expect(server.database.tree.get("/late")).toBeUndefined();
});

test("a ping during a slow upgrade keeps the session alive", () => {
  const server = new StandaloneServer(LOCAL);
  const client = server.connect(18_000);
  server.immediate = false;
  client.send(request(1, ...op.create("/lock", { flags: 1 })));
  server.pass(10_000);
  client.send(request(-2, ...op.ping));
  server.immediate = true;
  server.commit();
  server.pass(12_000);
  expect(server.database.sessions.has(client.sessionId)).toBe(true);
});
