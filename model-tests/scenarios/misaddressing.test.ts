/**
 * Two ensembles in one network, addresses that lead to the wrong server, and strangers
 * (docs/design/lineage.md).
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { type Heartbeat, writeHeartbeat } from "../../src/common/protocol/quorum/heartbeat.ts";
import {
  type InitialMessage,
  type Notification,
  writeInitialMessage,
  writeNotification,
} from "../../src/common/protocol/quorum/notification.ts";
import { parseConfig, withMyId } from "../../src/server/config/config.ts";
import { LeaderRole } from "../../src/server/replication/leader/leader-role.ts";
import { EnsembleIdentity } from "../../src/server/replication/membership/ensemble-identity.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { epochOf, serving, untilReplaced } from "./serving-ensemble.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = testSeeds(Number(process.env["ADDRESS_SEEDS"] ?? 40), SEED);

function configure(server: SimServer, id: number, hosts: readonly string[], settings = ""): void {
  const members = hosts.map((host, at) => `server.${at + 1}=${host}:2888:3888`);
  const limits = ["tickTime=500", "initLimit=10", "syncLimit=5", "preAllocSize=16"];
  const lines = ["dataDir=/data", "clientPort=2181", ...limits, settings, ...members];
  server.configure(withMyId(parseConfig(lines.join("\n"), "zoo.cfg"), String(id)).config);
}

const namesOf = (servers: readonly SimServer[]) => servers.map(({ name }) => name);
const idOf = ({ server }: SimServer) => server?.member.identity.id;

/** s1 to s3 have the node /0, and s4 to s6 have /1 and a later epoch. */
async function twoEnsembles(seed: number, settings: string) {
  const ensemble = new ScenarioEnsemble({ seed, servers: 6 });
  const groups = [ensemble.servers.slice(0, 3), ensemble.servers.slice(3)] as const;
  for (const group of groups) {
    for (const [at, server] of group.entries()) configure(server, at + 1, namesOf(group), settings);
  }
  /** By "from address": where it leads instead. */
  const detours = new Map<string, string>();
  const connect = ensemble.network.connect.bind(ensemble.network);
  ensemble.network.connect = (address, end) =>
    connect(detours.get(`${end.host} ${address}`) ?? address, end);

  const restart = (servers: readonly SimServer[]): void => {
    for (const server of servers) server.crash({ losesPower: false });
    for (const server of servers) server.start();
  };
  const allServe = () => ensemble.serving().length === 6;
  restart(ensemble.servers);
  await ensemble.until(allServe, 20_000);
  restart(groups[1]);
  await ensemble.until(allServe, 20_000);

  for (const [at, [first]] of groups.entries()) {
    const zk = ensemble.client({ servers: `${first!.name}:2181` });
    await ensemble.get(zk.create(`/${at}`, ""));
    await ensemble.get(zk.close());
  }
  await ensemble.run(100);

  return {
    ensemble,
    mislead(from: SimServer, meant: SimServer, found: SimServer, ports = [2888, 3888]): void {
      for (const port of ports) {
        detours.set(`${from.name} ${meant.name}:${port}`, `${found.name}:${port}`);
      }
    },
    /**
     * Corrects all addresses. Returns the nodes of each server; none if it has ended or does not
     * serve.
     */
    async outcome(): Promise<string> {
      const ended = ensemble.servers.filter(({ exit }) => exit !== null);
      detours.clear();
      restart(ensemble.servers);

      // A server that does not serve in time is part of the outcome, which the caller judges.
      await ensemble.untilOrTimeout(allServe, 20_000);

      const nodesOf = async (server: SimServer) => {
        if (ended.includes(server) || !ensemble.serving().includes(server)) return "-";
        const children = await ensemble.client({ servers: `${server.name}:2181` }).getChildren("/");
        return children.filter((name) => name !== "zookeeper").join("+");
      };
      return (await ensemble.get(Promise.all(ensemble.servers.map(nodesOf)))).join("");
    },
  };
}

/** Servers stop and start at random, each time with other wrong addresses. */
async function confused(seed: number): Promise<string> {
  const settings = ["", "zoetrope.suspectAfter=0", "reconfigEnabled=true"][seed % 3]!;
  const { ensemble, mislead, outcome } = await twoEnsembles(seed, settings);
  const { random, servers } = ensemble;

  for (let round = 0; round < 12; round++) {
    const server = random.pick(servers);
    server.crash({ losesPower: false });
    for (const [at, meant] of servers.entries()) {
      const found = random.pick([
        meant,
        servers[(at + 3) % 6]!,
        servers[(at + 3) % 6]!,
        random.pick(servers),
      ]);
      mislead(server, meant, found, random.pick([[2888, 3888], [2888, 3888], [2888], [3888]]));
    }
    if (random.chance(0.7) && server.exit === null) server.start();
    await ensemble.run(random.below(700));
  }

  return outcome();
}

/** As if one ensemble had been made from copies of the other's disks. */
function withoutIdentities(): void {
  const planted = vi.spyOn(EnsembleIdentity.prototype, "id", "get").mockReturnValue(null);
  const admitted = vi.spyOn(EnsembleIdentity.prototype, "refuses").mockReturnValue(false);
  onTestFinished(() => void [planted.mockRestore(), admitted.mockRestore()]);
}

test("wherever addresses lead, each ensemble keeps its own data", async () => {
  for (const seed of SEEDS) {
    expect(
      await confused(seed),
      `TEST_SEED=${seed} ADDRESS_SEEDS=1 npx vitest run misaddressing -t wherever`,
    ).toBe("000111");
  }
});

test("that check fails without the ids of the ensembles", async () => {
  withoutIdentities();
  let seed = 1;
  while (seed <= 40 && (await confused(seed)) === "000111") seed++;
  expect(seed).toBeLessThanOrEqual(40);
});

test.for([true, false])(
  "a server does not join a leader on that leader's word; ids differ: %s",
  async (differ) => {
    if (!differ) withoutIdentities();
    const { ensemble, mislead, outcome } = await twoEnsembles(1, "");

    for (const id of [1, 2, 3, 6]) ensemble.server(id).crash({ losesPower: false });
    await ensemble.run(1000);
    expect(ensemble.leader()?.name).toBe("s5");

    mislead(ensemble.server(3), ensemble.server(2), ensemble.server(5));
    ensemble.server(3).start();
    await ensemble.run(10_000);
    expect(ensemble.server(3).server?.member.peer.matches("looking")).toBe(true);
    expect(
      ensemble.server(3).logMessages.filter(({ data }) => data?.["code"] === "FOREIGN_SERVER"),
    ).toHaveLength(Number(differ));
    expect(await outcome()).toBe("000111");
  },
);

test("what a foreign server says before a server has read its id has no effect later", async () => {
  const { ensemble, mislead } = await twoEnsembles(1, "");
  const starting = ensemble.server(5);
  const foreign = ensemble.server(3);

  // If these two were of one ensemble, they would be a quorum, and `starting` would lead.
  for (const server of ensemble.servers) server.crash({ losesPower: false });
  mislead(foreign, ensemble.server(2), starting);
  foreign.start();

  // With the shorter limit, it acts on a heartbeat before the sender counts as silent.
  configure(starting, 2, ["s4", "s5", "s6"], "zoetrope.suspectAfter=500");

  starting.logMessages.length = 0;
  starting.isDiskStalled = true;
  starting.start();
  await ensemble.run(5000);
  expect(starting.server?.member.reaches(3 as ServerId)).toBe(true);

  // Another message would close the connection, and its last heartbeat would be forgotten.
  foreign.pause();
  starting.isDiskStalled = false;

  const leads = () => starting.server!.member.peer.matches("leading");
  expect(await ensemble.untilOrTimeout(leads, 5000)).toBe(false);
  expect(starting.logMessages.filter(({ message }) => message.includes("differs"))).toEqual([]);
});

test.for(["missing", "damaged"])(
  "a server whose id is %s gets it back, also as the leader",
  async (how) => {
    const { ensemble, leader } = await serving(3);
    const id = idOf(leader);

    for (const server of ensemble.servers) server.crash({ losesPower: false });
    const bytes = Buffer.from(leader.disk.files("snap").get("ensembleId")!);
    bytes[0] = bytes[0] === 0x30 ? 0x31 : 0x30;
    if (how === "missing") {
      leader.disk.remove("snap", "ensembleId");
    } else {
      leader.disk.put("snap", "ensembleId", bytes);
    }

    ensemble.start();
    await ensemble.run(1000);

    expect(id).toMatch(/^[0-9a-f]{16}$/);
    expect(ensemble.leader()).toBe(leader);
    expect(ensemble.servers.map(idOf)).toEqual([id, id, id]);
  },
);

test("a copy of only the snapshots and logs keeps its id through restarts", async () => {
  const { ensemble, leader } = await serving(3);
  const id = idOf(leader);
  await ensemble.get(ensemble.client().create("/a", ""));
  await ensemble.run(5000);

  for (const server of ensemble.servers) server.crash({ losesPower: false });
  for (const name of [...leader.disk.files("snap").keys()]) {
    if (!/^(snapshot|log)\./.test(name)) leader.disk.remove("snap", name);
  }

  for (const start of ["first", "second"]) {
    leader.start();
    await ensemble.run(1000);
    expect(idOf(leader), `the id after the ${start} start`).toBe(id);
    leader.crash({ losesPower: false });
  }
});

test("an id is only proposed after Apache has written the epoch, and the others confirm it", async () => {
  const { ensemble, leader } = await serving(3);
  const id = idOf(leader);
  const epoch = epochOf(leader);
  await ensemble.run(5000);

  for (const server of ensemble.servers) {
    server.crash({ losesPower: false });
    server.disk.put("snap", "currentEpoch", Buffer.from(String(epoch)));
  }

  leader.start();
  await ensemble.run(1000);
  expect(leader.server?.member.identity.stored).toEqual({ id, proposedIn: epoch });

  for (const server of ensemble.servers) if (server !== leader) server.start();
  await ensemble.run(2000);
  expect(ensemble.servers.map(idOf)).toEqual([id, id, id]);
});

test("an id is chosen without an election as soon as a quorum knows of ids, as at the end of an upgrade", async () => {
  const likeApache = vi.spyOn(LeaderRole.prototype, "identitiesOf").mockReturnValue(new Map());
  onTestFinished(() => likeApache.mockRestore());

  const { ensemble, leader, followers } = await serving(3, {
    observers: 1,
    config: "observerMasterPort=2191",
  });

  likeApache.mockRestore();
  for (const follower of followers) follower.isDiskStalled = true;
  await ensemble.run(4000);
  expect(ensemble.servers.map(idOf)).toEqual(Array(4).fill(null));

  for (const follower of followers) follower.isDiskStalled = false;
  await ensemble.run(4000);
  expect(epochOf(ensemble.leader())).toBe(1);
  expect(idOf(leader)).toHaveLength(16);
  expect(ensemble.servers.map(idOf)).toEqual(Array(4).fill(idOf(leader)));
});

test("a server that is in no configuration changes nothing, even if it knows the id", async () => {
  const { ensemble, leader } = await serving(3);
  const epoch = epochOf(leader);

  const sender = { sid: 99, ensemble: idOf(leader) };
  const vote = { leader: 99, zxid: 0, electionEpoch: 1, peerEpoch: epoch };

  const claims = {
    hearsUs: true,
    isQuorumConnected: true,
    hasPreVotes: true,
    beatMs: 100,
    disk: "works",
    leader: 99,
  };
  const history = {
    currentEpoch: epoch,
    acceptedEpoch: epoch + 9999,
    zxid: 0,
    since: -1,
    agreed: -1,
    dissent: null,
  };

  for (const { name } of ensemble.servers) {
    const writer = new JuteWriter();
    writeInitialMessage(writer, {
      sid: 99,
      addresses: ["stranger:3888"],
    } as unknown as InitialMessage);

    const send = (): void => {
      writeNotification(writer, {
        state: "LEADING",
        vote,
        version: 2,
        config: "server.99=stranger:2888:3888",
        wantsHeartbeats: true,
      } as Notification);

      writeHeartbeat(writer, {
        isLooking: false,
        isEstablished: false,
        isElectable: true,
        ...claims,
        ...history,
        sender,
      } as Heartbeat);

      stream.write(writer.take());
      ensemble.clock.after(5, send);
    };

    const stream = ensemble.network.connect(`${name}:3888`, {
      host: "stranger",
      connected: send,
      data() {},
      closed() {},
    });
  }

  await ensemble.run(5000);
  expect(epochOf(ensemble.leader())).toBe(epoch);

  for (const id of [2, 3]) ensemble.server(id).crash({ losesPower: false });
  expect(
    await ensemble.untilOrTimeout(
      () => ensemble.server(1).server!.member.peer.context.leader === 99,
      2000,
    ),
  ).toBe(false);
});

test("servers that list themselves as 0.0.0.0 keep each other's addresses, through elections and a reconfig", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3 });
  for (const server of ensemble.servers) {
    const hosts = ensemble.servers.map((it) => (it === server ? "0.0.0.0" : it.name));
    configure(server, server.id, hosts, "reconfigEnabled=true\nskipACL=yes");
  }

  ensemble.start();
  await ensemble.run(1000);

  await ensemble.get(
    ensemble.client().reconfig({ joining: ["server.4=s4:2888:3888:observer;2181"] }),
  );

  for (let round = 0; round < 4; round++) {
    const leader = ensemble.leader()!;
    leader.crash({ losesPower: false });
    expect(await untilReplaced(ensemble)).toBeLessThan(1000);
    leader.start();
    await ensemble.until(() => ensemble.serving().length === 3, 2000);
  }
});
