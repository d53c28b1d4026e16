/** Each counter about clients grows by what has happened, and by nothing else. */
import { expect, test } from "vitest";
import { StandaloneServer } from "../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../harness/wire/raw-client.ts";
import * as op from "../../../harness/wire/raw-requests.ts";

const COUNTERS = [
  "connectionsDropped",
  "connectionsShed",
  "sessionlessExpired",
  "sessionsRevalidated",
  "ensembleAuthPassed",
  "ensembleAuthFailed",
] as const;

type Growth = Partial<Record<(typeof COUNTERS)[number], number>>;

test.for<[string, (server: StandaloneServer) => void, Growth]>([
  ["a login with a password", (server) => server.connect().one(...op.auth("digest", "a:b")), {}],
  [
    "a client that names this ensemble",
    (server) => server.connect().one(...op.auth("ensemble", "ours")),
    { ensembleAuthPassed: 1 },
  ],
  [
    "a client that names another ensemble",
    (server) => server.connect().ask(...op.auth("ensemble", "theirs")),
    { ensembleAuthFailed: 1, connectionsDropped: 1 },
  ],
  [
    "a connection that never asks for a session",
    (server) => {
      server.accept();
      server.pass(4000);
    },
    { sessionlessExpired: 1, connectionsDropped: 1 },
  ],
  [
    "a session that is resumed",
    (server) => {
      const first = server.accept();
      const { sessionId, passwd } = first.connect({ timeOut: 10_000 })!;
      first.hangUp();
      server.accept().connect({ timeOut: 10_000, sessionId, passwd: passwd! });
    },
    { sessionsRevalidated: 1 },
  ],
  [
    "half of four clients that are shed",
    (server) => {
      for (let clients = 0; clients < 4; clients++) server.connect();
      server.turn((effects) => server.service.shed(50, effects));
    },
    { connectionsShed: 2 },
  ],
])("%s", ([, happen, growth]) => {
  const server = new StandaloneServer({ ensembleNames: ["ours"], sessionlessTimeoutMs: 3000 });
  happen(server);

  const grown = COUNTERS.map((name) => [name, server.counters[name]]).filter(([, count]) => count);
  expect(Object.fromEntries(grown)).toEqual(growth);
});

test("the bytes of a request and of its answer are counted", () => {
  const server = new StandaloneServer();
  const client = server.connect();
  const { bytesReceived, bytesSent } = server.counters;

  const ping = request(-2, ...op.ping);
  client.send(ping);

  // The answer to a ping has a length, an xid, a zxid and an error code.
  expect(server.counters.bytesReceived - bytesReceived).toBe(ping.length);
  expect(server.counters.bytesSent - bytesSent).toBe(4 + 4 + 8 + 4);
});
