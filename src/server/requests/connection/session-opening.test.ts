import { expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { connectFrame, request } from "../../../../harness/wire/raw-client.ts";
import { closeSession, create, getData, ping } from "../../../../harness/wire/raw-requests.ts";
import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { frame } from "../../../client/connection/request.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { sessionPassword } from "../../../common/protocol/session-password.ts";
import { decodeTxn, MOVE_CXID } from "../../../common/protocol/txn.ts";

const ZEROS = Buffer.alloc(16);

test("a new session has the negotiated timeout, an id with this server's number, and a password derived from the id", () => {
  const server = new StandaloneServer();
  const response = server.accept().connect({ timeOut: 10_000, passwd: Buffer.alloc(0) });
  expect(response).toMatchObject({ protocolVersion: 0, timeOut: 10_000, readOnly: false });
  expect(response!.sessionId >> 56n).toBe(1n);
  expect(response?.passwd).toEqual(sessionPassword(response?.sessionId as SessionId));
  expect(server.zxid).toBe(1);
  expect(server.database.sessions.get(response?.sessionId as SessionId)).toBe(10_000);
});

test.each([
  [1, 4000],
  [0, 4000],
  [-5, 4000],
  [4001, 4001],
  [100_000_000, 40_000],
])("a timeout of %i ms becomes %i", (asked, given) => {
  expect(new StandaloneServer().accept().connect({ timeOut: asked })?.timeOut).toBe(given);
});

test("clients before 3.4 send no readOnly byte and receive none: 36 bytes instead of 37", () => {
  const server = new StandaloneServer();
  const old = server.accept();
  old.connect({ readOnly: null });
  old.send(frame((w) => w.raw(Buffer.alloc(0))));
  const bytes = (readOnly: boolean | null): number | undefined => {
    const client = server.accept();
    client.send(connectFrame({ readOnly }));
    return client.frames()[0]?.length;
  };
  expect(bytes(null)).toBe(36);
  expect(bytes(true)).toBe(37);
});

test.each([
  [
    "1603010200010001fc03",
    "it uses TLS, and this port does not (see secureClientPort and client.portUnification)",
  ],
  [
    "474554202f20485454502f312e31",
    "it does not speak ZooKeeper's protocol: its first bytes are 0x47455420",
  ],
])("what a client of another protocol did wrong: %s", (hex, reason) => {
  const server = new StandaloneServer();
  const other = server.accept();
  other.send(Buffer.from(hex, "hex"));
  expect(other.closed).toBe(true);
  expect(server.logMessages.map(({ message }) => message)).toEqual([
    `A client's connection was dropped: ${reason}`,
  ]);
});

test("a client that has seen a later zxid than this server is disconnected without an answer", () => {
  const server = new StandaloneServer();
  server.connect();
  const future = server.accept();
  expect(future.connect({ lastZxidSeen: (server.zxid + 1) as Zxid })).toBeNull();
  expect(future.closed).toBe(true);
  const present = server.accept();
  expect(present.connect({ lastZxidSeen: server.zxid })?.timeOut).toBe(10_000);
});

test("a zxid that is not a safe integer counts as later", () => {
  const server = new StandaloneServer();
  const client = server.accept();
  client.send(connectFrame({ lastZxidSeen: 0x7fffffffffffffffn, readOnly: null }));
  expect(client.frames()).toEqual([]);
  expect(client.closed).toBe(true);
});

test("a client reconnects to its session with the same password and a newly negotiated timeout, without a txn", () => {
  const server = new StandaloneServer();
  const first = server.connect(10_000);
  first.one(...create("/e", { flags: 1 }));
  const { zxid } = server;

  first.hangUp();
  const again = server.accept().connect({ sessionId: first.sessionId, timeOut: 8000 });
  expect(again).toMatchObject({
    sessionId: first.sessionId,
    timeOut: 8000,
    passwd: sessionPassword(first.sessionId),
  });
  expect(server.zxid).toBe(zxid);
  expect(server.database.tree.get("/e")).toBeDefined();
});

test("a standalone server grants no longer timeout than it would know after a restart", () => {
  const server = new StandaloneServer();
  const first = server.connect(4000);
  first.hangUp();

  const again = server.accept().connect({ sessionId: first.sessionId, timeOut: 20_000 });
  expect(again).toMatchObject({ sessionId: first.sessionId, timeOut: 4000 });
});

test("a session has one connection: the older one is closed when the client reconnects", () => {
  const server = new StandaloneServer();
  const first = server.connect();
  const second = server.accept();
  second.connect({ sessionId: first.sessionId });
  expect(first.closed).toBe(true);
  expect(second.one(...ping).err).toBe(ErrorCode.OK);
});

test("a wrong password is refused, and the session's owner is not affected", () => {
  const server = new StandaloneServer();
  const owner = server.connect();
  const thief = server.accept();
  const refused = { timeOut: 0, sessionId: 0n, passwd: ZEROS, readOnly: false };
  expect(thief.connect({ sessionId: owner.sessionId, passwd: Buffer.alloc(16, 7) })).toMatchObject(
    refused,
  );
  expect(thief.closed).toBe(true);
  expect(owner.closed).toBe(false);
  expect(owner.one(...ping).err).toBe(ErrorCode.OK);
});

const SECRET = "correct horse battery staple";

test("with a secret, only the password that the client got continues its session", () => {
  const server = new StandaloneServer({ sessionSecret: SECRET });
  const owner = server.accept();
  const { sessionId, passwd } = owner.connect()!;

  const elsewhere = new StandaloneServer({ sessionSecret: `another ${SECRET}` })
    .accept()
    .connect()!;
  expect(elsewhere.sessionId).toBe(sessionId);

  const guesses = [
    sessionPassword(sessionId),
    server.accept().connect()!.passwd,
    elsewhere.passwd,
    null,
  ];
  for (const guess of [...guesses, passwd!.subarray(0, 15), Buffer.concat([passwd!, ZEROS])]) {
    expect(server.accept().connect({ sessionId, passwd: guess })?.timeOut).toBe(0);
  }
  expect(owner.closed).toBe(false);

  expect(server.accept().connect({ sessionId, passwd })).toMatchObject({ sessionId, passwd });
});

test("while servers are restarted with a secret, no client is told that its session has expired", () => {
  const [without, within] = [null, SECRET].map(
    (sessionSecret) => new StandaloneServer({ sessionSecret }),
  );
  const { sessionId: older } = without!.connect();
  const { sessionId: newer, passwd } = within!.accept().connect()!;

  within!.tracker.add(
    "CREATE_PROPOSED",
    { sessionId: older, timeoutMs: 10_000 },
    within!.serverId,
    within!.time.ms,
  );
  without!.apply({ ...decodeTxn(within!.entries[0]!), zxid: 2 as Zxid });

  expect(within!.accept().connect({ sessionId: older })?.sessionId).toBe(older);

  for (const tried of [passwd, sessionPassword(newer)]) {
    const client = without!.accept();
    expect(client.connect({ sessionId: newer, passwd: tried })).toBeNull();
    expect(client.closed).toBe(true);
  }
});

test("a null or empty password is wrong", () => {
  const server = new StandaloneServer();
  const owner = server.connect();
  expect(server.accept().connect({ sessionId: owner.sessionId, passwd: null })?.timeOut).toBe(0);
  expect(
    server.accept().connect({ sessionId: owner.sessionId, passwd: Buffer.alloc(0) })?.timeOut,
  ).toBe(0);
});

test.each(["unknown", "closed", "expired"])("a session that is %s is refused", (kind) => {
  const server = new StandaloneServer();
  const client = server.connect(4000);
  let { sessionId } = client;
  if (kind === "unknown") sessionId = (sessionId + 77n) as SessionId;
  if (kind === "closed") client.one(...closeSession);
  if (kind === "expired") server.pass(100_000);
  const again = server.accept();
  expect(again.connect({ sessionId })).toMatchObject({ timeOut: 0, sessionId: 0n, passwd: ZEROS });
  expect(again.closed).toBe(true);
});

test("the connection of an expired session is closed, and its ephemeral nodes are deleted", () => {
  const server = new StandaloneServer();
  const client = server.connect(4000);
  const other = server.connect(40_000);
  client.one(...create("/e", { flags: 1 }));
  server.pass(3000);
  other.one(...ping);
  server.pass(7000);
  expect(client.closed).toBe(true);
  expect(other.closed).toBe(false);
  expect(other.one(...getData("/e")).err).toBe(ErrorCode.NONODE);
});

test("requests sent together with the ConnectRequest are answered after the session was established", () => {
  const server = new StandaloneServer();
  server.immediate = false;
  const client = server.accept();

  client.send(
    Buffer.concat([connectFrame(), Buffer.from([0, 0, 0, 8, 0xff, 0xff, 0xff, 0xfe, 0, 0, 0, 11])]),
  );
  expect(client.received).toEqual([]);
  expect(client.paused).toBe(true);

  server.commit();
  server.endTurn();
  expect(client.paused).toBe(false);
  expect(client.frames().map((bytes) => bytes.length)).toEqual([37, 16]);
});

test("a session that is closed while it is being confirmed is refused", () => {
  const server = new StandaloneServer();
  const first = server.connect(4000);
  first.hangUp();
  server.revalidates = false;

  const again = server.accept();
  expect(again.connect({ sessionId: first.sessionId })).toBeNull();

  server.pass(100_000);
  expect(again.frames()).toHaveLength(1);
  expect(again.closed).toBe(true);

  server.service.sessions.revalidated(first.sessionId, true);
  server.endTurn();
  expect(again.received).toEqual([]);
});

test("a session whose client disconnected before it was created expires like any other", () => {
  const server = new StandaloneServer();
  server.immediate = false;
  const client = server.accept();
  client.connect();
  client.hangUp();
  server.commit();
  expect(server.database.sessions.size).toBe(1);
  server.immediate = true;
  server.pass(100_000);
  expect(server.database.sessions.size).toBe(0);
});

test("a server that does not serve answers only four-letter words", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  const effects: Parameters<typeof server.service.close>[0] = [];

  server.service.close(effects);
  server.perform(effects);
  expect(client.closed).toBe(true);

  const late = server.accept();
  expect(late.connect()).toBeNull();
  expect(late.closed).toBe(true);

  const operator = server.accept().send(Buffer.from("ruok"));
  expect(Buffer.concat(operator.received).toString()).toBe("imok");
  expect(operator.closed).toBe(true);

  server.service.open(server);
  expect(server.accept().connect({ sessionId: client.sessionId })?.sessionId).toBe(
    client.sessionId,
  );
});

test("a four-letter word can arrive byte by byte", () => {
  const operator = new StandaloneServer().accept();
  for (const letter of "ruok") operator.send(Buffer.from(letter));
  expect(Buffer.concat(operator.received).toString()).toBe("imok");
  expect(operator.closed).toBe(true);
});

test.each([
  ["a word nobody knows", Buffer.from("wxyz")],
  ["HTTP", Buffer.from("GET / HTTP/1.1\r\n\r\n")],
  ["telnet's interrupt", Buffer.from([0xff, 0xf4, 0xff, 0xfd])],
  ["a negative frame length", Buffer.from([0xff, 0xff, 0xff, 0xff, 1, 2, 3])],
  ["a frame length above jute.maxbuffer", Buffer.from([0x00, 0x10, 0x00, 0x00])],
  ["an empty first frame", Buffer.from([0, 0, 0, 0])],
  ["a first frame that is cut short", Buffer.from([0, 0, 0, 4, 0, 0, 0, 0])],
])("first bytes that mean nothing close the connection, and only that: %s", (_what, bytes) => {
  const server = new StandaloneServer();
  const other = server.connect();
  const client = server.accept().send(bytes);
  expect(client.received).toEqual([]);
  expect(client.closed).toBe(true);
  expect(server.logMessages).toMatchObject([
    { message: "session opened" },
    { data: { remote: { host: "127.0.0.1" } } },
  ]);
  expect(other.one(...ping).err).toBe(ErrorCode.OK);
});

test("connections above maxClientCnxns from one address are closed at once", () => {
  const server = new StandaloneServer({ maxClientCnxns: 2 });
  const clients = [server.accept("10.0.0.1"), server.accept("10.0.0.1"), server.accept("10.0.0.1")];
  expect(clients.map(({ closed }) => closed)).toEqual([false, false, true]);
  expect(server.accept("10.0.0.2").closed).toBe(false);
  clients[0]?.hangUp();
  expect(server.accept("10.0.0.1").closed).toBe(false);
  expect(server.accept("10.0.0.1").closed).toBe(true);
  expect(server.counters.connectionsRejected).toBe(2);
});

test("a client that returns is answered after the writes of its last connection", () => {
  const server = new StandaloneServer();
  const first = server.connect();
  server.immediate = false;
  first.ask(...create("/old"));
  const second = server.accept();
  expect(second.connect({ sessionId: first.sessionId })).toBeNull();
  server.commit();
  server.endTurn();
  expect(second.connectResponse()?.sessionId).toBe(first.sessionId);
});

test("a write behind a ConnectRequest is refused if the session already has a connection that was opened later", () => {
  const server = new StandaloneServer();
  const { sessionId } = server.connect();
  const abandoned = server.accept();
  server.accept().connect({ sessionId });
  abandoned.send(Buffer.concat([connectFrame({ sessionId }), request(1, ...create("/old"))]));
  expect(abandoned.replies().at(-1)).toMatchObject({ err: ErrorCode.CONNECTIONLOSS });
  expect(abandoned.closed).toBe(true);
});

test("a waiting connection is not confirmed by the answer for its predecessor, and ends at a second move", () => {
  const server = new StandaloneServer();
  const { sessionId } = server.connect();
  const move = {
    sessionId,
    cxid: MOVE_CXID,
    op: OpCode.error,
    body: ZEROS,
    authInfo: [],
    owner: server.serverId,
  };

  server.revalidates = false;
  server.accept().connect({ sessionId });
  const waiting = server.accept();
  waiting.connect({ sessionId });

  server.submit(move);
  server.service.sessions.revalidated(sessionId, true);
  server.endTurn();
  expect(waiting.connectResponse()).toBeNull();
  expect(waiting.closed).toBe(false);

  server.submit(move);
  server.endTurn();
  expect(waiting.connectResponse()).toBeNull();
  expect(waiting.closed).toBe(true);
});
