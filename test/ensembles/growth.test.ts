/**
 * An ensemble of real processes that grows by restarts, while its quorum and election ports receive
 * invalid messages.
 */
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
import { ABSURD_EPOCH, absurdVote, followerInfo } from "../../harness/wire/invalid-messages.ts";
import { exchange } from "../../harness/wire/tcp-client.ts";
import { connect } from "./one-session.ts";

/** The `server.N` line of one server in a configuration, without its newline. */
const lineOf = (zooCfg: string, id: number): string =>
  new RegExp(`^server\\.${id}=.*$`, "m").exec(zooCfg)![0];
const portsOf = (zooCfg: string, id: number): number[] =>
  lineOf(zooCfg, id).split(":").slice(1, 3).map(Number);

async function leadersAmong(servers: readonly ServerProcess[]): Promise<number[]> {
  const modes = await Promise.all(servers.map((server) => server.mode()));
  return servers.filter((_, i) => modes[i] === "leader").map(({ id }) => id);
}

test("three servers become five while they serve, without a new leader or a lost write", async () => {
  await using ensemble = await startEnsemble({ servers: 5, start: false });
  const whole = (zooCfg: string) => zooCfg;
  let configuration = "";
  const { servers } = ensemble;
  for (const server of servers.slice(0, 3)) {
    server.configure((zooCfg) => {
      configuration = zooCfg;
      return zooCfg.replace(/^server\.[45]=.*\n/gm, "");
    });
    server.start();
  }
  await ensemble.serves();

  const old = await ensemble.leader();
  const zk = connect(old.address);
  await zk.create("/before", "1");

  for (const server of servers.slice(3)) {
    server.configure(whole);
    server.start();
  }
  await ensemble.serves();

  const first = servers.find((server) => server !== old) as ServerProcess;
  await first.kill();
  first.configure(
    (zooCfg) => `${zooCfg}${lineOf(configuration, 4)}\n${lineOf(configuration, 5)}\n`,
  );
  first.start();
  await ensemble.serves();
  expect(await leadersAmong(servers)).toEqual([old.id]);
  await zk.create("/during", "2");
  await zk.close();
  expect(first.log).toContain("differs from this server's: it lacks server.4; it lacks server.5");

  const late = connect((servers[4] as ServerProcess).address);
  await late.sync("/");
  expect((await late.getChildren("/")).toSorted()).toEqual(["before", "during", "zookeeper"]);
  await late.close();
});

test("messages with impossible epochs and rounds are refused, their sender is logged, and elections continue", async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  const leader = await ensemble.leader();
  const [follower] = (await ensemble.followers()) as [ServerProcess];
  let ports: number[] = [];
  leader.configure((zooCfg) => {
    ports = portsOf(zooCfg, leader.id);
    return zooCfg;
  });
  const [quorumPort, electionPort] = ports as [number, number];

  for (const epoch of [0, 1, ABSURD_EPOCH]) {
    await exchange(quorumPort, [followerInfo(follower.id, epoch)], 300);
  }
  await exchange(quorumPort, [followerInfo(99, ABSURD_EPOCH)], 300);
  for (const sid of [follower.id, 99]) await exchange(electionPort, [absurdVote(sid)], 300);

  expect(await leader.mode()).toBe("leader");
  expect(await follower.mode()).toBe("follower");
  await until("the refusals", () => leader.log.includes("its vote is for election round"));
  expect(leader.log).toMatch(
    /a learner was rejected .*127\.0\.0\.1:\d+.*reports the epoch 2097150/,
  );

  await leader.kill();
  const next = await ensemble.leader();
  leader.start();
  await ensemble.serves();
  const zk = connect(next.address);
  await zk.create("/after", "1");
  await zk.close();
});
