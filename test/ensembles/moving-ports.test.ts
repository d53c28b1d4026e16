/**
 * A reconfig moves the ports of a running server; the same with Apache ZooKeeper, if it is
 * installed.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath } from "../../harness/processes/installed.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { until } from "../../harness/processes/until.ts";
import { askFourLetterWord } from "../../src/cli/four-letter-query.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import { connect } from "./one-session.ts";

function clientOf(port: number): ZooKeeper {
  const zk = connect(`127.0.0.1:${port}`, { sessionTimeoutMs: 8000 });
  onTestFinished(() => zk.close().catch(() => {}));
  return zk;
}

const modeOf = (port: number): Promise<string | undefined> =>
  askFourLetterWord("127.0.0.1", port, "srvr").then(
    (answer) => /^Mode: (.+)$/m.exec(answer)?.[1],
    () => undefined,
  );

test.for(["zoetrope", "apache"] as const)(
  "a %s server moves all its ports while it serves",
  async (kind, { skip }) => {
    skip(kind === "apache" && apacheClassPath === null, "Apache ZooKeeper is not installed");

    await using ensemble = await startEnsemble({
      servers: 3,
      kind,
      settings: ["reconfigEnabled=true", "skipACL=yes"],
    });
    const [clientPort, quorumPort, electionPort] = (await freePorts(3)) as [number, number, number];
    const moved = ensemble.server(1);

    const zk = clientOf(moved.clientPort);
    await zk.create("/a", "0", { ephemeral: true });
    let lost = 0;
    void (async () => {
      for await (const state of zk.states()) if (state === "Disconnected") lost++;
    })();

    await zk.reconfig({
      joining: [
        `server.1=127.0.0.1:${quorumPort}:${electionPort}:participant;127.0.0.1:${clientPort}`,
      ],
    });
    await until("the new client port", async () => (await modeOf(clientPort)) === "follower");
    expect(await modeOf(moved.clientPort)).toBe(undefined);

    await clientOf(clientPort).setData("/a", "1");
    await zk.sync("/a");
    expect(String((await zk.getData("/a")).data)).toBe("1");
    expect(lost).toBe(0);

    // Server 2 wins the next election only if it is not behind server 1.
    await clientOf(ensemble.server(2).clientPort).sync("/a");
    // Server 2 finds the other voter at its new address.
    await ensemble.server(3).kill();
    await until("a new leader", async () => (await ensemble.server(2).mode()) === "leader");
    await until("its follower", async () => (await modeOf(clientPort)) === "follower");
    await clientOf(clientPort).create("/b", "1");

    await moved.kill();
    const file = readFileSync(join(moved.directory, "zoo.cfg"), "utf8");
    moved.configure(() => file);
    moved.start();
    await until("the restarted server", async () => (await modeOf(clientPort)) === "follower");
  },
);
