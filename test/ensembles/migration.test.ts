/**
 * An Apache ZooKeeper ensemble is replaced server by server under load, and back, as `zoetrope
 * check-migration` says.
 */

import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { APACHE_VERSIONS, kazooPython, unless } from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { apacheLauncher, type ServerKind, zoetrope } from "../../harness/processes/launch.ts";
import { connect } from "../../src/client/index.ts";

const WRITER = fileURLToPath(new URL("kazoo_writer.py", import.meta.url));
const isInstalled =
  APACHE_VERSIONS.every(({ classPath }) => classPath !== null) && kazooPython !== null;

test.skipIf(!isInstalled).for(APACHE_VERSIONS)(
  `an ensemble moves from $version to Zoetrope and back without losing a write or a session${unless(isInstalled, "Apache ZooKeeper or kazoo")}`,
  async ({ classPath }) => {
    await using ensemble = await startEnsemble({
      servers: 3,
      kind: "apache",
      settings: ["tickTime=1000"],
      start: false,
    });
    const apache = apacheLauncher(undefined, classPath);
    for (const server of ensemble.servers) {
      server.wrap = (launch) => (server.kind === "apache" ? apache(server.writeConfig()) : launch);
    }
    ensemble.startAll();
    await ensemble.serves();

    await using writer = new InteractiveProgram(kazooPython!, [WRITER, ensemble.addresses]);
    await writer.waitFor(/ready/);

    const move = async (kind: ServerKind, ...options: readonly string[]): Promise<void> => {
      const check = (...more: readonly string[]) =>
        zoetrope("check-migration", ...options, ...more, ensemble.addresses);

      for (let left = 3; left > 0; left--) {
        const { exitCode, output } = await check();
        expect(exitCode, output).toBe(0);
        const server = ensemble.server(
          Number(/Replace this server next: Server (\d)/.exec(output)?.[1]),
        );
        expect(await server.mode()).toBe(left === 1 ? "leader" : "follower");

        if (left === 3) {
          const withFiles = await check("--config", join(server.directory, "zoo.cfg"));
          expect(withFiles.output).toMatch(/The data in .* is complete, up to transaction 0x\w+\./);
          expect(withFiles.exitCode, withFiles.output).toBe(0);
        }

        await server.stop();
        if (left === 3) {
          const whileItIsAway = await check();
          expect(whileItIsAway.exitCode).toBe(1);
          expect(whileItIsAway.output).toContain(`${server.address} does not respond`);
        }

        server.kind = kind;
        server.start();
        // After a change of the leader, another server may be the last to serve.
        await ensemble.serves();
      }

      const { exitCode, output } = await check();
      expect(output).toContain("Nothing is left to replace.");
      expect(exitCode).toBe(0);
    };

    await move("zoetrope");

    // The writer's session is older than the secret, so it survives.
    const back = await zoetrope("check-migration", "--back", ensemble.addresses);
    expect(back.output).toContain("SESSIONS WILL END");
    await move("apache", "--back");
    const [told] = await writer.say("", /\d+ writes, .*/);
    expect(told, ensemble.logs).toMatch(/^[1-9]\d\d+ writes, 0 missing, session kept$/);
  },
);

test("check-migration fails if the tree would be full, and names enough memory", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  await using zk = connect(ensemble.addresses);
  for (const name of "abc") await zk.create(`/${name}`, Buffer.alloc(1_000_000));

  const file = join(ensemble.server(1).directory, "zoo.cfg");
  const checkWith = (limitBytes: number) => {
    appendFileSync(file, `\nzoetrope.treeMemory=${limitBytes}`);
    return zoetrope("check-migration", file);
  };

  expect(await checkWith(10_000_000)).toMatchObject({
    exitCode: 0,
    output: expect.stringMatching(/takes 3 MiB.*at least 199 MiB/),
  });
  expect(await checkWith(3_500_000)).toMatchObject({
    exitCode: 0,
    output: expect.stringContaining("nearly full"),
  });
  expect(await checkWith(2_000_000)).toMatchObject({
    exitCode: 1,
    output: expect.stringContaining("reject writes"),
  });
});
