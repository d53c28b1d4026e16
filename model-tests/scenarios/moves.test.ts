/**
 * Once a session has been answered on a newer connection, nothing from an older one takes effect
 * (docs/sessions.md).
 */

import { expect, onTestFinished, test, vi } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import { connectFrame, RawClient, replyIn, request } from "../../harness/wire/raw-client.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { ConnectResponse } from "../../src/common/protocol/records.ts";
import { ObserverMaster } from "../../src/server/replication/observer/observer-master.ts";
import { SessionAuthority } from "../../src/server/sessions/authority.ts";
import { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import { WriteFence } from "../../src/server/sessions/write-access.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";

const SEEDS = Number(process.env["SESSION_SEEDS"] ?? 24);
const SEED = Number(process.env["TEST_SEED"] ?? 1);

/** What the servers have told the clients, by session. */
const passwords = new Map<bigint, Buffer | null>([[0n, Buffer.alloc(16)]]);

const greeting = (sessionId: bigint, lastZxidSeen = 0) =>
  connectFrame({ sessionId, passwd: passwords.get(sessionId)!, lastZxidSeen, timeOut: 40_000 });

/** A connection that its client never closes, as if the FIN were lost. */
async function dial(ensemble: ScenarioEnsemble, { name }: SimServer) {
  const client = new RawClient((bytes) => stream.write(bytes));
  const stream = ensemble.network.connect(`${name}:2181`, {
    host: "client",
    connected: () => {},
    data: (chunk) => void client.received.push(chunk),
    closed: () => {},
  });
  await ensemble.run(10);

  /** Returns the frames that arrive soon afterwards. */
  return async (...frames: Buffer[]): Promise<Buffer[]> => {
    client.send(Buffer.concat(frames));
    await ensemble.run(40);
    return client.frames();
  };
}

const headerOf = (reply: Buffer | undefined) => replyIn(reply!);

function sessionIn([response]: Buffer[]): SessionId {
  const { sessionId, passwd } = ConnectResponse.read(new JuteReader(response!));
  if (sessionId !== 0n) passwords.set(sessionId, passwd);
  return sessionId as SessionId;
}

async function startEnsemble(seed: number, settings = ""): Promise<ScenarioEnsemble> {
  const config = `preAllocSize=64\nobserverMasterPort=2191\n${settings}`;
  const ensemble = new ScenarioEnsemble({ seed, servers: 5, observers: 1, config });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 6, 10_000);
  return ensemble;
}

const SET_OLD = request(3, ...op.setData("/", "old"));

/** What waits in the socket of the frozen server. */
const LATE = {
  "a write": () => [SET_OLD],
  "a write behind a sync": () => [request(2, ...op.sync("/")), SET_OLD],
  "the end of the session": () => [request(2, ...op.closeSession)],
  "a write behind a ConnectRequest": (session: SessionId) => [greeting(session), SET_OLD],
} as const;

/** What happens after the client has moved, before the frozen server continues. */
const MEANWHILE = {
  nothing: async () => {},
  "the links of the server break": async (ensemble: ScenarioEnsemble, frozen: SimServer) => {
    for (const other of ensemble.servers) {
      if (other !== frozen) ensemble.network.reset(frozen.name, other.name);
    }
  },
  "syncLimit passes": (ensemble: ScenarioEnsemble) => ensemble.run(6000),
  "the leader dies": async (ensemble: ScenarioEnsemble) => {
    ensemble.leader()!.crash({ losesPower: false });
    await ensemble.run(500);
  },
} as const;

/** Returns the node's value in the end, or that the session has ended. */
async function moveAway(
  from: string,
  late: keyof typeof LATE,
  meanwhile: keyof typeof MEANWHILE,
  seed: number,
) {
  const ensemble = await startEnsemble(seed);
  const frozen = ensemble.servers.find(({ server }) => server?.view.mode() === from)!;
  const master = ensemble.server(frozen.server!.member.learnsFrom!);
  let old = await dial(ensemble, frozen);
  const sessionId = sessionIn(await old(greeting(0n)));

  frozen.pause();
  if (late === "a write behind a ConnectRequest") old = await dial(ensemble, frozen);
  await old(...LATE[late](sessionId));

  // The frozen server then learns of the move only with its next synchronization.
  const missesMove = seed % 2 === 1 && meanwhile !== "nothing";
  if (missesMove) ensemble.network.reset(frozen.name, master.name);
  const target =
    seed % 4 < 2 ? master : ensemble.servers.find((it) => it !== frozen && it !== master)!;
  const moved = await dial(ensemble, target);
  await moved(greeting(sessionId));
  expect(headerOf((await moved(request(4, ...op.setData("/", "new"))))[0]).err).toBe(ErrorCode.OK);

  await MEANWHILE[meanwhile](ensemble, frozen);
  frozen.resume();
  await ensemble.run(3000);
  expect(ensemble.complaints()).toEqual([]);

  const leader = ensemble.leader()!;
  if (!leader.server!.database.sessions.has(sessionId)) return "no session";
  return String(
    (await ensemble.get(ensemble.client({ servers: `${leader.name}:2181` }).getData("/"))).data,
  );
}

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[];

test.for(
  ["follower", "observer"].flatMap((from) => keysOf(LATE).map((late) => [late, from] as const)),
)(
  "%s that has waited at a frozen %s has no effect after its session has moved",
  async ([late, from]) => {
    for (const meanwhile of keysOf(MEANWHILE)) {
      for (const seed of testSeeds(SEEDS, SEED)) {
        const data = await moveAway(from, late, meanwhile, seed);
        expect(data, `${meanwhile}, seed ${seed}`).toBe("new");
      }
    }
  },
);

test("a write behind a ConnectRequest that is older than the last move is refused, and succeeds on the next connection", async () => {
  const ensemble = await startEnsemble(1);
  const at = async (id: number, ...frames: Buffer[]) =>
    (await dial(ensemble, ensemble.server(id)))(...frames);
  const sessionId = sessionIn(await at(1, greeting(0n)));
  await at(2, greeting(sessionId));

  const { err, zxid } = headerOf((await at(3, greeting(sessionId), SET_OLD))[1]);
  expect(err).toBe(ErrorCode.CONNECTIONLOSS);
  expect(headerOf((await at(4, greeting(sessionId, zxid), SET_OLD))[1]).err).toBe(ErrorCode.OK);

  // A client that waits for the answer is evidently there.
  const patient = await dial(ensemble, ensemble.server(5));
  await patient(greeting(sessionId));
  expect(headerOf((await patient(SET_OLD))[0]).err).toBe(ErrorCode.OK);
});

// A proxy or a retransmission can deliver the abandoned connection long after the move.
test.for(["its disk", "a snapshot"])(
  "such a write is also refused by a server that has loaded the move from %s",
  async (source) => {
    const ensemble = await startEnsemble(1, "commitLogCount=5");
    const leader = ensemble.leader()!;
    const loader = ensemble.servers.find(({ server }) => server?.view.mode() === "follower")!;
    const sessionId = sessionIn(await (await dial(ensemble, leader))(greeting(0n)));

    const zk = ensemble.client({ servers: `${leader.name}:2181` });
    const { zxid: lastZxidSeen } = headerOf(
      (await (await dial(ensemble, leader))(greeting(sessionId), request(1, ...op.sync("/"))))[1],
    );
    if (source === "a snapshot") loader.crash({ losesPower: false });

    const moved = await dial(ensemble, leader);
    await moved(greeting(sessionId));
    await moved(request(4, ...op.setData("/", "new")));
    await ensemble.get(zk.create("/filler"));
    for (let i = 0; i < 20; i++) await ensemble.get(zk.setData("/filler", Buffer.alloc(100_000)));

    if (source === "its disk") loader.crash({ losesPower: false });
    loader.start();
    await ensemble.until(() => ensemble.serving().includes(loader), 10_000);
    expect(leader.server!.counters.snapsSent).toBe(source === "a snapshot" ? 1 : 0);

    const abandoned = await dial(ensemble, loader);
    const [, reply] = await abandoned(greeting(sessionId, lastZxidSeen), SET_OLD);
    expect(String((await ensemble.get(zk.getData("/"))).data)).toBe("new");
    expect(headerOf(reply).err).toBe(ErrorCode.CONNECTIONLOSS);
  },
);

test("a standalone server has no moves, and takes such a write after its restart", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 1, config: "preAllocSize=64" });
  const server = ensemble.server(1);
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 1, 10_000);
  const sessionId = sessionIn(await (await dial(ensemble, server))(greeting(0n)));

  server.crash({ losesPower: false });
  server.start();
  await ensemble.until(() => ensemble.serving().length === 1, 10_000);

  const [, reply] = await (await dial(ensemble, server))(greeting(sessionId), SET_OLD);
  expect(headerOf(reply).err).toBe(ErrorCode.OK);
});

test.for([
  [
    "servers ignore moves",
    "follower",
    "the leader dies",
    () => vi.spyOn(WriteFence.prototype, "moved"),
  ],
  [
    "the leader forgets when a session moved",
    "observer",
    "nothing",
    () => vi.spyOn(SessionTracker.prototype, "moved"),
  ],
] as const)("the old write is noticed if %s", async ([, from, meanwhile, plant]) => {
  const planted = plant().mockImplementation(() => {});
  onTestFinished(() => planted.mockRestore());
  expect(await moveAway(from, "a write", meanwhile, 1)).toBe("old");
});

test.for([true, false])(
  "an observer keeps its clients only if the next leader records moves: %s",
  async (records) => {
    const ensemble = await startEnsemble(1);
    const client = await dial(
      ensemble,
      ensemble.servers.find(({ server }) => server?.view.mode() === "observer")!,
    );
    await client(greeting(0n));
    const next = vi.spyOn(ObserverMaster.prototype, "recordsMoves", "get").mockReturnValue(records);
    onTestFinished(() => next.mockRestore());
    ensemble.leader()!.crash({ losesPower: false });
    await ensemble.run(3000);
    expect(await client(SET_OLD)).toHaveLength(records ? 1 : 0);
  },
);

test("a local session ends if its observer's last master may still have its write", async () => {
  const ensemble = await startEnsemble(1, "localSessionsEnabled=true");
  const observer = ensemble.servers.find(({ server }) => server?.view.mode() === "observer")!;
  const master = ensemble.server(observer.server!.member.learnsFrom!);

  const connect = async (id: bigint) => {
    const send = await dial(ensemble, observer);
    return { send, id: sessionIn(await send(greeting(id))) };
  };
  const writer = await connect(0n);
  const idle = await connect(0n);

  master.pause();
  await writer.send(SET_OLD);
  ensemble.network.reset(observer.name, master.name);
  await ensemble.run(3000);

  expect((await connect(writer.id)).id).toBe(0n);
  expect((await connect(idle.id)).id).toBe(idle.id);
});

test("a local session is not resumed while the leader has its write from before a broken link", async () => {
  const ensemble = await startEnsemble(1, "localSessionsEnabled=true");
  const follower = ensemble.server(1);
  const old = await dial(ensemble, follower);
  const sessionId = sessionIn(await old(greeting(0n)));
  const leader = ensemble.leader()!;

  for (const server of ensemble.servers) {
    if (server !== follower) ensemble.network.stall(server.name, leader.name, 1500);
  }
  await old(SET_OLD);
  ensemble.network.reset(follower.name, leader.name);
  await ensemble.run(500);

  const resumed = await dial(ensemble, follower);
  expect(await resumed(greeting(sessionId))).toEqual([]);

  await ensemble.run(1500);
  expect(sessionIn(await resumed())).toBe(sessionId);
});

test.for([
  ["is on its way to the leader", true],
  ["reaches the old server afterwards", false],
] as const)(
  "a local session that another server calls expired gets no lock from a create that %s",
  async ([, isForwarded]) => {
    const ensemble = await startEnsemble(
      1,
      "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true",
    );
    const home = ensemble.server(1);
    const leader = ensemble.leader()!;
    const old = await dial(ensemble, home);
    const sessionId = sessionIn(await old(greeting(0n)));
    const takeLock = () => old(request(1, ...op.create("/lock", { flags: 1 })));

    ensemble.network.stall(home.name, leader.name, 500);
    if (isForwarded) await takeLock();
    const other = await dial(ensemble, ensemble.server(2));
    expect(sessionIn(await other(greeting(sessionId)))).toBe(0n);

    if (!isForwarded) await takeLock();
    await ensemble.run(1000);
    const { database } = leader.server!;
    expect(database.sessions.has(sessionId)).toBe(false);
    expect(database.tree.get("/lock")).toBeUndefined();
    expect(ensemble.complaints()).toEqual([]);
  },
);

test("a local session is upgraded under the next leader, although it has asked to close", async () => {
  const ensemble = await startEnsemble(
    1,
    "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true",
  );
  const client = await dial(ensemble, ensemble.server(1));
  await client(greeting(0n));
  const leader = ensemble.leader()!;

  leader.pause();
  await client(
    Buffer.concat([request(1, ...op.create("/e", { flags: 1 })), request(2, ...op.closeSession)]),
  );
  leader.crash({ losesPower: false });
  await ensemble.run(500);

  const replies = (await client()).map(replyIn);
  expect(replies.map(({ err }) => err)).toEqual([ErrorCode.OK, ErrorCode.OK]);
});

test.for([true, false])(
  "a follower keeps its clients only if the last leader recorded moves: %s",
  async (recorded) => {
    const ensemble = await startEnsemble(1);
    const follower = ensemble.server(1);
    const client = await dial(ensemble, follower);
    await client(greeting(0n));
    follower.server!.member.roles.learner!.connection.recordsMoves = recorded;
    ensemble.leader()!.crash({ losesPower: false });
    await ensemble.run(500);
    expect(await client(SET_OLD)).toHaveLength(recorded ? 1 : 0);
  },
);

test("a client that returns is not answered before a quorum has its move", async () => {
  const ensemble = await startEnsemble(1);
  const leader = ensemble.leader()!;
  const sessionId = sessionIn(await (await dial(ensemble, ensemble.server(1)))(greeting(0n)));
  const others = ensemble.servers.filter((server) => server !== leader);
  for (const server of others) server.pause();
  const client = await dial(ensemble, leader);
  expect(await client(greeting(sessionId))).toEqual([]);
  for (const server of others) server.resume();
  expect(await client(SET_OLD)).toHaveLength(2);
});

test.for([true, false])(
  "a late write at an observer master takes no answer from a later one; the leader records moves: %s",
  async (recorded) => {
    const ensemble = await startEnsemble(1);
    const observer = ensemble.server(6);
    const master = ensemble.server(observer.server!.member.learnsFrom!);
    const old = await dial(ensemble, master);
    const sessionId = sessionIn(await old(greeting(0n)));

    if (!recorded) {
      const { move } = SessionAuthority.prototype;
      const apache = vi.spyOn(SessionAuthority.prototype, "move");
      apache.mockImplementation(function (this: SessionAuthority, session, owner, answer) {
        if (session.sessionId === sessionId) {
          answer(this.tracker.resume(session, owner, ensemble.clock.nowMs));
        } else {
          move.call(this, session, owner, answer);
        }
      });
      onTestFinished(() => apache.mockRestore());
      master.server!.member.roles.learner!.connection.recordsMoves = false;
    }

    ensemble.leader()!.pause();
    await (await dial(ensemble, observer))(greeting(sessionId));
    await old(SET_OLD);
    ensemble.leader()!.resume();
    await ensemble.run(100);

    const returned = await dial(ensemble, master);
    await returned(greeting(sessionId, master.server!.database.lastProcessedZxid));
    const replies = await returned(request(3, ...op.create("/n-", { flags: 2 })));
    // Under Apache's leader, the server cannot know whose txn it is, and closes the connection.
    expect(replies).toHaveLength(recorded ? 1 : 0);
    expect(master.server!.service.connectionCount).toBe(recorded ? 1 : 0);
  },
);

test("an idle connection stays when its session moves, and reads, but cannot write", async () => {
  const ensemble = await startEnsemble(1);
  const first = await dial(ensemble, ensemble.server(1));
  const second = await dial(ensemble, ensemble.server(2));
  await second(greeting(sessionIn(await first(greeting(0n)))));
  const errorOf = async (send: typeof first, frame: Buffer) => headerOf((await send(frame))[0]).err;
  expect(await errorOf(first, request(1, ...op.getData("/")))).toBe(ErrorCode.OK);
  expect(await first(SET_OLD)).toEqual([]);
  expect(ensemble.server(1).server!.service.connectionCount).toBe(0);
  expect(await errorOf(second, SET_OLD)).toBe(ErrorCode.OK);
});

test.for(["leader", "follower", "observer"])(
  "while its move to a %s waits for the disks, a client gets its session and its pings, and nothing else",
  async (mode) => {
    const ensemble = await startEnsemble(1);
    const old = await dial(ensemble, ensemble.server(2));
    const sessionId = sessionIn(await old(greeting(0n)));

    for (const server of ensemble.servers) server.isDiskStalled = true;
    await old(SET_OLD);

    const moved = await dial(
      ensemble,
      ensemble.servers.find(({ server }) => server?.view.mode() === mode)!,
    );
    await moved(greeting(sessionId));
    await ensemble.run(200);
    expect(sessionIn(await moved())).toBe(sessionId);

    const early = await moved(
      request(4, ...op.getData("/")),
      request(5, ...op.setData("/", "new")),
      request(-2, ...op.ping),
    );
    expect(early.map((reply) => headerOf(reply).xid)).toEqual([-2]);

    for (const server of ensemble.servers) server.isDiskStalled = false;
    await ensemble.run(100);
    const [read, written] = await moved();
    expect(read?.toString("latin1")).toContain("old");
    expect(headerOf(written).err).toBe(ErrorCode.OK);
  },
);
