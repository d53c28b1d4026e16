/**
 * Provokes incidents on real processes, and looks for each answer where the table "After an
 * incident" of docs/guide/troubleshoot.md says that it is. The log has its default level.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import { serverPorts } from "../../harness/processes/ports.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import { create, type RawRequest } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { formatSessionId, type SessionId } from "../../spec/vocabulary.ts";
import { connect } from "./one-session.ts";

const EPHEMERAL = { flags: 1 };

let ensemble: Ensemble;
let adminPorts: readonly number[];

beforeAll(async () => {
  adminPorts = (await serverPorts(3)).map(({ client }) => client);
  ensemble = await startEnsemble({
    servers: 3,
    settings: ["maxClientCnxns=0", "admin.enableServer=true", "admin.serverAddress=127.0.0.1"],
    ownSettings: ({ id }) => [`admin.serverPort=${adminPorts[id - 1]}`],
  });
});
afterAll(() => ensemble[Symbol.asyncDispose]());

/** A client that sends these requests and then nothing, not even pings. */
async function silentClient(server: ServerProcess, timeOut: number, ...requests: RawRequest[]) {
  const client = await TcpClient.open({ port: server.clientPort, timeOut });
  await client.call(requests);

  const session = formatSessionId(client.sessionId as SessionId);
  return { client, session, port: client.socket.localPort };
}

/** Waits for a line, or an entry of a shared line, that has all these words. */
function logged(server: ServerProcess, ...words: string[]): Promise<string> {
  const find = () =>
    server.log.split(/\n| \| /).find((entry) => words.every((word) => entry.includes(word)));
  return until(`${words.join(", ")} in the log`, find).catch((error: Error) => {
    throw new Error(`${error.message}\n${server.log}`);
  });
}

test("who has lost the lock, when was it last heard, and from where?", async () => {
  const leader = await ensemble.leader();
  const follower = (await ensemble.followers())[0]!;
  const beforeMs = Date.now();
  const near = await silentClient(leader, 2000, create("/near", EPHEMERAL));
  const far = await silentClient(follower, 3000, create("/far", EPHEMERAL));
  const afterMs = Date.now();

  expect(await logged(leader, "session expired", '"/near"')).toMatch(
    RegExp(`session=${near.session} timeoutMs=2000 .* server=${leader.id} .*"port":${near.port}`),
  );

  const line = await logged(leader, "session expired", '"/far"');
  expect(line).toMatch(RegExp(`session=${far.session} timeoutMs=3000 .* server=${follower.id} `));
  const heardMs = Date.parse(/lastHeard=(\S+)/.exec(line)![1]!);
  expect(heardMs).toBeGreaterThanOrEqual(beforeMs);
  expect(heardMs).toBeLessThan(afterMs + 1500);

  await logged(follower, "session opened", far.session, `"port":${far.port}`);
  await logged(
    follower,
    "session disconnected: this server heard nothing from the client for too long",
    far.session,
  );
});

test("a session with many nodes has all of them named", async () => {
  const leader = await ensemble.leader();
  const paths = Array.from({ length: 600 }, (_, i) => `/member-${i}`);
  const { session } = await silentClient(leader, 2000, ...paths.map((it) => create(it, EPHEMERAL)));

  await logged(leader, "session expired", session, "ephemerals=600");
  await expect.poll(() => paths.filter((path) => !leader.log.includes(`"${path}"`))).toEqual([]);
});

test("why was this client disconnected?", async () => {
  const server = (await ensemble.followers())[0]!;
  const open = (path: string) => silentClient(server, 10_000, create(path, EPHEMERAL));

  const crashed = await open("/crashed");
  crashed.client.drop();
  await logged(server, "the client or the network closed the connection", crashed.session);

  const moved = await open("/moved");
  const { sessionId, passwd } = moved.client;
  const resumed = await TcpClient.open({ port: server.clientPort, sessionId, passwd });
  await logged(server, "the session has a newer connection", `"port":${moved.port}`);
  await logged(server, "session resumed", moved.session);

  await resumed.close();
  await logged(server, "the client closed its session", moved.session);

  await expect(TcpClient.open({ port: server.clientPort, sessionId, passwd })).rejects.toThrow();
  await logged(server, "the client asks for a session that has ended", moved.session);

  const guess = { port: server.clientPort, sessionId, passwd: Buffer.alloc(16) };
  await expect(TcpClient.open(guess)).rejects.toThrow();
  await logged(server, "the password is wrong", moved.session);

  const greedy = await open("/greedy");
  greedy.client.pipeline([create("/huge", { data: Buffer.alloc(2_000_000) })]);
  await logged(server, "jute.maxbuffer", greedy.session);
});

test("who fills the tree, and who has deleted this node?", async () => {
  const server = ensemble.server(1);
  const zk = connect(server.address);
  await zk.create("/uploads", null);
  await zk.create("/uploads/film", Buffer.alloc(500_000));

  const answer = await fetch(`http://127.0.0.1:${adminPorts[0]}/commands/subtrees?depth=1`);
  const { subtrees } = (await answer.json()) as { subtrees: { by_bytes: unknown[] } };
  expect(subtrees.by_bytes[0]).toEqual({ path: "/uploads", nodes: 2, bytes: 500_021 });

  await zk.delete("/uploads/film");
  const session = formatSessionId(zk.sessionId as SessionId);
  await zk.close();

  const { output } = await zoetrope("inspect", server.dataDir, "--node", "/uploads/film");
  expect(output.split("\n").find((line) => line.includes("deleted"))).toContain(session);
  await logged(server, "session opened", session, "127.0.0.1");
});

test("500 locks that are lost at once take few lines, and each is named", async () => {
  const leader = await ensemble.leader();
  const start = leader.log.length;
  const paths = Array.from({ length: 500 }, (_, i) => `/crowd-${i}`);
  await Promise.all(paths.map((path) => silentClient(leader, 4000, create(path, EPHEMERAL))));

  await expect.poll(() => paths.filter((path) => !leader.log.includes(`"${path}"`))).toEqual([]);
  expect(leader.log.slice(start).match(/INFO +session expired/g)!.length).toBeLessThan(125);
});

test("why was there an election, and what became of the old leader's clients?", async () => {
  const oldLeader = await ensemble.leader();
  const followers = await ensemble.followers();
  const { session } = await silentClient(oldLeader, 2000, create("/orphan", EPHEMERAL));

  oldLeader.pause();
  const leader = await until("a new leader", async () => {
    const modes = await Promise.all(followers.map((server) => server.mode()));
    return followers[modes.indexOf("leader")];
  });

  // The new leader prolongs all sessions, which must not look like a sign of life.
  await logged(leader, "session expired", session, "timeoutMs=2000 notHeardSince=", '"/orphan"');

  oldLeader.resume();
  await logged(oldLeader, "the event loop stalled", "atLeastMs=");
  await logged(oldLeader, "serving server=");
  await sleep(100);
  const files = ensemble.servers.map(({ directory, log }) => {
    writeFileSync(join(directory, "server.log"), log);
    return join(directory, "server.log");
  });
  const { output } = await zoetrope("explain", ...files);
  expect(output).toContain(`server ${oldLeader.id}, the leader, was paused`);
});
