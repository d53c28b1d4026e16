/**
 * Once a session has been answered on a newer connection, nothing from an older one takes effect
 * (decision 9).
 */

import { expect, onTestFinished, test, vi } from "vitest";
import type { SessionId } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { ConnectResponse } from "../../src/common/protocol/records.ts";
import { Primary } from "../../src/server/replication/leader/primary.ts";
import { ObserverMaster } from "../../src/server/replication/observer/observer-master.ts";
import { SessionOpening } from "../../src/server/requests/connection/session-opening.ts";
import { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { connectFrame, RawClient, replyIn, request } from "../../src/testing/support/raw-client.ts";
import * as op from "../../src/testing/support/raw-requests.ts";
import { World } from "./scenario-ensemble.ts";

const SEEDS = Number(process.env["SESSION_SEEDS"] ?? 24);
const SEED = Number(process.env["TEST_SEED"] ?? 1);

const greeting = (sessionId: bigint, lastZxidSeen = 0) =>
  connectFrame({ sessionId, lastZxidSeen, timeOut: 40_000 });

/** A connection that its client never closes, as if the FIN were lost. */
async function dial(world: World, { name }: SimServer) {
  const client = new RawClient((bytes) => stream.write(bytes));
  const stream = world.network.connect(`${name}:2181`, {
    host: "client",
    connected: () => {},
    data: (chunk) => void client.received.push(chunk),
    closed: () => {},
  });
  await world.run(10);
  /** Returns the frames that arrive soon afterwards. */
  return async (...frames: Buffer[]): Promise<Buffer[]> => {
    client.send(Buffer.concat(frames));
    await world.run(40);
    return client.frames();
  };
}

const headerOf = (reply: Buffer | undefined) => replyIn(reply!);
const sessionIn = ([response]: Buffer[]) =>
  ConnectResponse.read(new JuteReader(response!)).sessionId;

async function ensemble(seed: number, settings = ""): Promise<World> {
  const config = `preAllocSize=64\nobserverMasterPort=2191\n${settings}`;
  const world = new World({ seed, servers: 5, observers: 1, config });
  world.start();
  expect(await world.until(() => world.serving().length === 6, 10_000)).toBe(true);
  return world;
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
  "the links of the server break": async (world: World, frozen: SimServer) => {
    for (const other of world.servers) {
      if (other !== frozen) world.network.reset(frozen.name, other.name);
    }
  },
  "syncLimit passes": (world: World) => world.run(6000),
  "the leader dies": async (world: World) => {
    world.leader()!.crash(false);
    await world.run(500);
  },
} as const;

/** Returns the node's value in the end, or that the session has ended. */
async function moveAway(
  from: string,
  late: keyof typeof LATE,
  meanwhile: keyof typeof MEANWHILE,
  seed: number,
) {
  const world = await ensemble(seed);
  const frozen = world.servers.find(({ server }) => server?.view.mode() === from)!;
  const master = world.server(frozen.server!.member.learnsFrom!);
  let old = await dial(world, frozen);
  const sessionId = sessionIn(await old(greeting(0n)));
  frozen.pause();
  if (late === "a write behind a ConnectRequest") old = await dial(world, frozen);
  await old(...LATE[late](sessionId));
  // The frozen server then learns of the move only with its next synchronization.
  const missesMove = seed % 2 === 1 && meanwhile !== "nothing";
  if (missesMove) world.network.reset(frozen.name, master.name);
  const target =
    seed % 4 < 2 ? master : world.servers.find((it) => it !== frozen && it !== master)!;
  const moved = await dial(world, target);
  await moved(greeting(sessionId));
  expect(headerOf((await moved(request(4, ...op.setData("/", "new"))))[0]).err).toBe(ErrorCode.OK);
  await MEANWHILE[meanwhile](world, frozen);
  frozen.resume();
  await world.run(3000);
  expect(world.complaints()).toEqual([]);
  const leader = world.leader()!;
  if (!leader.server!.database.sessions.has(sessionId)) return "no session";
  return String(
    (await world.get(world.client({ servers: `${leader.name}:2181` }).getData("/"))).data,
  );
}

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[];

test.for(
  ["follower", "observer"].flatMap((from) => keysOf(LATE).map((late) => [late, from] as const)),
)(
  "%s that has waited at a frozen %s has no effect after its session has moved",
  { timeout: 300_000 },
  async ([late, from]) => {
    for (const meanwhile of keysOf(MEANWHILE)) {
      for (let seed = SEED; seed < SEED + SEEDS; seed++) {
        expect([meanwhile, seed, await moveAway(from, late, meanwhile, seed)]).toEqual([
          meanwhile,
          seed,
          "new",
        ]);
      }
    }
  },
);

test("a write behind a ConnectRequest that is older than the last move is refused, and succeeds on the next connection", async () => {
  const world = await ensemble(1);
  const at = async (id: number, ...frames: Buffer[]) =>
    (await dial(world, world.server(id)))(...frames);
  const sessionId = sessionIn(await at(1, greeting(0n)));
  await at(2, greeting(sessionId));
  const { err, zxid } = headerOf((await at(3, greeting(sessionId), SET_OLD))[1]);
  expect(err).toBe(ErrorCode.CONNECTIONLOSS);
  expect(headerOf((await at(4, greeting(sessionId, zxid), SET_OLD))[1]).err).toBe(ErrorCode.OK);
  // A client that waits for the answer is evidently there.
  const patient = await dial(world, world.server(5));
  await patient(greeting(sessionId));
  expect(headerOf((await patient(SET_OLD))[0]).err).toBe(ErrorCode.OK);
});

test.for([
  [
    "servers ignore moves",
    "follower",
    "the leader dies",
    () => vi.spyOn(SessionOpening.prototype, "moved"),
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
    const world = await ensemble(1);
    const client = await dial(
      world,
      world.servers.find(({ server }) => server?.view.mode() === "observer")!,
    );
    await client(greeting(0n));
    const next = vi.spyOn(ObserverMaster.prototype, "recordsMoves", "get").mockReturnValue(records);
    onTestFinished(() => next.mockRestore());
    world.leader()!.crash(false);
    await world.run(3000);
    expect(await client(SET_OLD)).toHaveLength(records ? 1 : 0);
  },
);

test("a local session ends if its observer's last master may still have its write", async () => {
  const world = await ensemble(1, "localSessionsEnabled=true");
  const observer = world.servers.find(({ server }) => server?.view.mode() === "observer")!;
  const master = world.server(observer.server!.member.learnsFrom!);
  const connect = async (id: bigint) => {
    const send = await dial(world, observer);
    return { send, id: sessionIn(await send(greeting(id))) };
  };
  const writer = await connect(0n);
  const idle = await connect(0n);
  master.pause();
  await writer.send(SET_OLD);
  world.network.reset(observer.name, master.name);
  await world.run(3000);
  expect([(await connect(writer.id)).id, (await connect(idle.id)).id]).toEqual([0n, idle.id]);
});

test("a local session is not resumed while the leader has its write from before a broken link", async () => {
  const world = await ensemble(1, "localSessionsEnabled=true");
  const follower = world.server(1);
  const old = await dial(world, follower);
  const sessionId = sessionIn(await old(greeting(0n)));
  const leader = world.leader()!;
  for (const server of world.servers) {
    if (server !== follower) world.network.stall(server.name, leader.name, 1500);
  }
  await old(SET_OLD);
  world.network.reset(follower.name, leader.name);
  await world.run(500);
  const resumed = await dial(world, follower);
  expect(await resumed(greeting(sessionId))).toEqual([]);
  await world.run(1500);
  expect(sessionIn(await resumed())).toBe(sessionId);
});

test.for([true, false])(
  "a follower keeps its clients only if the last leader recorded moves: %s",
  async (recorded) => {
    const world = await ensemble(1);
    const follower = world.server(1);
    const client = await dial(world, follower);
    await client(greeting(0n));
    follower.server!.member.roles.learner!.connection.recordsMoves = recorded;
    world.leader()!.crash(false);
    await world.run(500);
    expect(await client(SET_OLD)).toHaveLength(recorded ? 1 : 0);
  },
);

test("a client that returns is not answered before a quorum has its move", async () => {
  const world = await ensemble(1);
  const leader = world.leader()!;
  const sessionId = sessionIn(await (await dial(world, world.server(1)))(greeting(0n)));
  const others = world.servers.filter((server) => server !== leader);
  for (const server of others) server.pause();
  const client = await dial(world, leader);
  expect(await client(greeting(sessionId))).toEqual([]);
  for (const server of others) server.resume();
  expect(await client(SET_OLD)).toHaveLength(2);
});

test.for([true, false])(
  "a write that an observer master has dropped takes no answer from a later one; the leader records moves: %s",
  async (recorded) => {
    const world = await ensemble(1);
    const observer = world.server(6);
    const master = world.server(observer.server!.member.learnsFrom!);
    const old = await dial(world, master);
    const sessionId = sessionIn(await old(greeting(0n)));
    if (!recorded) {
      const { revalidateFor } = Primary.prototype;
      const apache = vi.spyOn(Primary.prototype, "revalidateFor");
      apache.mockImplementation(function (this: Primary, owner, id, timeoutMs, answer) {
        if (id === sessionId) {
          answer(this.tracker.revalidate(id, timeoutMs, owner, world.clock.nowMs));
        } else {
          revalidateFor.call(this, owner, id, timeoutMs, answer);
        }
      });
      onTestFinished(() => apache.mockRestore());
    }
    world.leader()!.pause();
    await (await dial(world, observer))(greeting(sessionId));
    await old(SET_OLD);
    world.leader()!.resume();
    await world.run(100);

    const returned = await dial(world, master);
    await returned(greeting(sessionId, master.server!.database.lastProcessedZxid));
    const replies = await returned(request(3, ...op.create("/n-", { flags: 2 })));
    // Under Apache's leader, the server cannot know whose txn it is, and closes the connection.
    expect([replies.length, master.server!.service.connectionCount]).toEqual(
      recorded ? [1, 1] : [0, 0],
    );
  },
);

test("an idle connection stays when its session moves, and reads, but cannot write", async () => {
  const world = await ensemble(1);
  const first = await dial(world, world.server(1));
  const second = await dial(world, world.server(2));
  await second(greeting(sessionIn(await first(greeting(0n)))));
  const errorOf = async (send: typeof first, frame: Buffer) => headerOf((await send(frame))[0]).err;
  expect(await errorOf(first, request(1, ...op.getData("/")))).toBe(ErrorCode.OK);
  expect([await first(SET_OLD), world.server(1).server!.service.connectionCount]).toEqual([[], 0]);
  expect(await errorOf(second, SET_OLD)).toBe(ErrorCode.OK);
});

test.for(["leader", "follower", "observer"])(
  "while its move to a %s waits for the disks, a client gets its session and its pings, and nothing else",
  async (mode) => {
    const world = await ensemble(1);
    const old = await dial(world, world.server(2));
    const sessionId = sessionIn(await old(greeting(0n)));
    for (const server of world.servers) server.isDiskStalled = true;
    await old(SET_OLD);
    const moved = await dial(
      world,
      world.servers.find(({ server }) => server?.view.mode() === mode)!,
    );
    await moved(greeting(sessionId));
    await world.run(200);
    expect(sessionIn(await moved())).toBe(sessionId);
    const early = await moved(
      request(4, ...op.getData("/")),
      request(5, ...op.setData("/", "new")),
      request(-2, ...op.ping),
    );
    expect(early.map((reply) => headerOf(reply).xid)).toEqual([-2]);
    for (const server of world.servers) server.isDiskStalled = false;
    await world.run(100);
    const [read, written] = await moved();
    expect([read?.includes("old"), headerOf(written).err]).toEqual([true, ErrorCode.OK]);
  },
);
