import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { connect } from "../../src/client/index.ts";

const IDS = [1001, 70_000, 2 ** 31 - 2];

test("every id that zoo.cfg accepts can leave, join and be made the leader", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    start: false,
    settings: [
      "reconfigEnabled=true",
      "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
    ],
    ownSettings: ({ admin }) => [
      "admin.enableServer=true",
      `admin.serverPort=${admin}`,
      "admin.serverAddress=127.0.0.1",
    ],
  });

  for (const server of ensemble.servers) {
    server.configure((text) => text.replace(/^server\.(\d)/gm, (_, id) => `server.${IDS[id - 1]}`));
    server.wrap = (launch) => {
      writeFileSync(join(server.dataDir, "myid"), String(IDS[server.id - 1]));
      return launch;
    };
  }
  ensemble.startAll();
  await ensemble.serves();

  const admins = ensemble.servers.map(({ ports }) => `127.0.0.1:${ports.admin}`).join();
  const lead = (id: number) =>
    execa`${inCheckout("bin/zoetrope")} lead ${id} --admin ${admins} --auth digest:super:test`;
  await lead(IDS[0]!);
  expect(await ensemble.server(1).mode()).toBe("leader");

  await using zk = connect(ensemble.server(1).address);
  await zk.addAuth("digest", "super:test");
  const { quorum, election, client } = ensemble.server(3).ports;
  await zk.reconfig({ leaving: [String(IDS[2])] });
  await zk.reconfig({ joining: [`server.${IDS[2]}=127.0.0.1:${quorum}:${election};${client}`] });
  await expect.poll(() => lead(IDS[2]!)).toBeDefined();
  expect(await ensemble.server(3).mode()).toBe("leader");
});
