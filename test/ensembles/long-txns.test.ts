/**
 * A txn that takes longer than `zoetrope.suspectAfter` costs no election
 * (docs/design/failure-detection.md).
 */
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { CreateFlags } from "../../src/common/protocol/opcodes.ts";

const OPS_OF_MULTI = 100_000;

const SETTINGS = [
  "zoetrope.suspectAfter=500",
  "jute.maxbuffer=16777216",
  "enforceQuota=true",
  "tickTime=2000",
  "initLimit=30",
  "syncLimit=30",
];

/** A quota makes each create and delete below /app slower, so that fewer of them are enough. */
const APP_WITH_QUOTA = op.multi([
  op.create("/app"),
  op.create("/zookeeper/quota/app"),
  op.create("/zookeeper/quota/app/zookeeper_limits", { data: "count=-1,bytes=-1" }),
  op.create("/zookeeper/quota/app/zookeeper_stats", { data: "count=0,bytes=0" }),
]);

const HUGE_MULTI = op.multi(
  new Array(OPS_OF_MULTI).fill(op.create("/app/", { flags: CreateFlags.ephemeralSequential })),
);

async function epochAt(server: ServerProcess): Promise<string | undefined> {
  return /Zxid: 0x(\w+)\w{8}/.exec(await server.ask("srvr"))?.[1];
}

async function ephemeralsAt(server: ServerProcess): Promise<number> {
  return Number(/zk_ephemerals_count\t(\d+)/.exec(await server.ask("mntr"))?.[1]);
}

test("huge multis and a huge session's end cost no election", async () => {
  await using ensemble = await startEnsemble({ servers: 3, settings: SETTINGS });
  const leader = await ensemble.leader();
  const [follower] = await ensemble.followers();
  const atLeader = await TcpClient.open({ port: leader.clientPort, timeOut: 40_000 });
  const atFollower = await TcpClient.open({ port: follower!.clientPort, timeOut: 40_000 });

  await atLeader.call([APP_WITH_QUOTA]);
  const epoch = await epochAt(leader);
  expect(epoch).toBeDefined();

  await atLeader.call([HUGE_MULTI]);
  expect(await epochAt(leader), "the epoch after a multi through the leader").toBe(epoch);

  await atFollower.call([HUGE_MULTI]);
  expect(await epochAt(leader), "the epoch after a multi through a follower").toBe(epoch);
  expect(await ephemeralsAt(leader)).toBe(2 * OPS_OF_MULTI);

  await atFollower.call([op.closeSession]);
  expect(await epochAt(leader), "the epoch after the end of a session").toBe(epoch);
  expect(await ephemeralsAt(leader)).toBe(OPS_OF_MULTI);

  atLeader.drop();
  atFollower.drop();
});
