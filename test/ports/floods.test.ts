/** More connections than a server has descriptors cost no server, session or election. */
import { createConnection, type Socket } from "node:net";
import { describe, expect, test } from "vitest";
import { PORT_NAMES, startWithAllPorts } from "../../harness/processes/all-ports.ts";
import { openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { unless } from "../../harness/processes/installed.ts";
import { type Launcher, zoetropeLauncher } from "../../harness/processes/launch.ts";
import { HOST } from "../../harness/processes/ports.ts";
import { until } from "../../harness/processes/until.ts";
import { casesInTurn } from "../../harness/shard.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import {
  LEARNER_PROTOCOL_VERSION,
  PacketType,
} from "../../src/common/protocol/quorum/quorum-packet.ts";
import { connect } from "../ensembles/one-session.ts";

const FILE_LIMIT = 400;
const RECONNECT_MS = 200;

const launcher: Launcher = (configFile) => {
  const launch = zoetropeLauncher()(configFile);
  const script = `ulimit -n ${FILE_LIMIT}; exec "$0" "$@"`;
  return { ...launch, command: "sh", args: ["-c", script, launch.command, ...launch.args] };
};

/** Holds too many connections to each port, and replaces those that are closed. */
function flood(ports: readonly number[], greeting: () => string | Buffer): Disposable {
  const sockets = new Set<Socket>();
  let isOver = false;

  const open = (port: number): void => {
    if (isOver) return;

    const socket = createConnection(port, HOST).on("error", () => {});
    sockets.add(socket);
    socket.resume().write(greeting());
    socket.on("close", () => {
      sockets.delete(socket);
      setTimeout(open, RECONNECT_MS, port);
    });
  };
  for (let i = 0; i < FILE_LIMIT + 20; i++) ports.forEach(open);

  return {
    [Symbol.dispose]() {
      isOver = true;
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Connections that say nothing, and those that send only the first byte of a TLS handshake. */
const FLOODS = [
  { greeting: "", sslQuorum: false },
  { greeting: "\x16", sslQuorum: true },
].flatMap((kind) => PORT_NAMES.map((port) => ({ ...kind, port })));

describe.skipIf(!openssl)(`under a flood${unless(openssl, "openssl")}`, () => {
  test.for(casesInTurn(FLOODS))(
    "a session goes on, and a leader is elected: $port port, sslQuorum=$sslQuorum",
    async ({ port, greeting, sslQuorum }) => {
      // With so many snapshots, the servers open files all the time.
      const settings = [
        "tickTime=2000",
        "snapCount=10",
        "maxClientCnxns=0",
        `sslQuorum=${sslQuorum}`,
      ];
      await using site = await startWithAllPorts(temporaryDirectory(), { launcher, settings });
      const { ensemble } = site;
      const leader = await ensemble.leader();
      await using zk = connect(leader.address);
      await zk.connected();

      const ports = ensemble.servers.map((server) => site.portOf(server, port));
      using _flood = flood(ports, () => greeting);
      await until("a displaced connection", () => leader.log.includes("may open only 400 files"));
      for (let i = 0; i < 30; i++) await zk.setData("/", "x");
      expect(leader.log).not.toContain("session disconnected");
      await zk.close();

      await leader.kill();
      await ensemble.leader();
      leader.start();
      await ensemble.serves();

      expect(ensemble.running).toHaveLength(3);
      expect(ensemble.logs).not.toContain("EMFILE");
    },
  );
});

test("a server that has no descriptors for another session still answers monitors", async () => {
  const settings = ["tickTime=2000", "maxClientCnxns=0"];
  await using ensemble = await startEnsemble({ servers: 1, launcher, settings });
  const server = ensemble.server(1);
  const open = () => TcpClient.open({ port: server.clientPort, timeOut: 40_000 });

  const clients = await Promise.all(Array.from({ length: 270 }, open));
  await expect(open()).rejects.toThrow("did not open a session");
  await expect.poll(() => server.log).toContain("file descriptors for only 270 sessions");
  expect(await server.ask("ruok")).toBe("imok");

  await clients[0]!.close();
  await open();
});

/** The packet OBSERVERINFO. Its data has the id of the server, and two versions. */
function introductionOf(serverId: number): Buffer {
  const info = new JuteWriter();
  info.long(serverId);
  info.int(LEARNER_PROTOCOL_VERSION);
  info.long(0);

  const packet = new JuteWriter();
  packet.int(PacketType.OBSERVERINFO);
  packet.long(0);
  packet.buffer(info.take());
  packet.int(-1);
  return packet.take();
}

test("observers with invented ids displace neither followers nor monitors", async () => {
  await using ensemble = await startEnsemble({ servers: 3, launcher, settings: ["tickTime=2000"] });
  const leader = await ensemble.leader();

  let serverId = 100;
  using _flood = flood([leader.ports.quorum], () => introductionOf(serverId++));
  await until("a displaced connection", () => leader.log.includes("may open only 400 files"));

  expect(await leader.ask("mntr")).toContain("zk_synced_followers\t2");
  expect(ensemble.logs).not.toContain("the leader is lost");
});
