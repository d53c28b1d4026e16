/** Many manifests keep only dataDir, so that each new pod has an empty dataLogDir. */
import { cpSync, renameSync, rmSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep } from "../../harness/processes/until.ts";
import { connect } from "../../src/client/index.ts";

const three = () =>
  startEnsemble({ servers: 3, ownSettings: ({ home }) => [`dataLogDir=${home}-log`] });
const logOf = ({ directory }: ServerProcess): string => `${directory}-log`;

async function unmount(server: ServerProcess): Promise<void> {
  await server.kill();
  renameSync(logOf(server), `${logOf(server)}-away`);
}

async function mount(server: ServerProcess): Promise<void> {
  await server.kill();
  rmSync(logOf(server), { recursive: true });
  renameSync(`${logOf(server)}-away`, logOf(server));
}

async function write({ address }: ServerProcess): Promise<void> {
  await using zk = connect(address);
  await zk.create("/kept");
}

async function hasIt({ address }: ServerProcess): Promise<boolean> {
  await using zk = connect(address);
  return (await zk.exists("/kept")) !== null;
}

describe("servers that lose their logs", () => {
  test("in turn keep the data, and refuse the old log afterwards", async () => {
    await using ensemble = await three();
    await write(ensemble.server(1));

    for (const server of ensemble.servers) {
      await unmount(server);
      server.start();
      await ensemble.serves();
    }
    expect(ensemble.logs).not.toContain("COMMITTED_TXNS_LOST");

    await ensemble.stopAll();
    ensemble.startAll();
    await ensemble.serves();
    for (const server of ensemble.servers) expect(await hasIt(server)).toBe(true);

    await mount(ensemble.server(1));
    ensemble.server(1).start();
    await expect(ensemble.server(1).serves()).rejects.toThrow("not used at the last start");
  });

  test("give no vote to a server that lacks a write, also at a second start", async () => {
    await using ensemble = await three();
    const loser = ensemble.server(1);
    const keeper = ensemble.server(2);
    const behind = ensemble.server(3);

    // Server 3 misses the write.
    await behind.kill();
    await ensemble.leader();
    await write(loser);

    // Of the two servers that have the write, one is down and the other loses its log.
    await keeper.kill();
    await unmount(loser);
    behind.start();

    for (const starts of [1, 2]) {
      loser.start();
      await expect.poll(() => loser.log.match(/cause=LOG_LOST/g)).toHaveLength(starts);
      await sleep(2000);
      expect(await loser.mode()).toBeNull();
      expect(await behind.mode()).toBeNull();
      await loser.kill();
    }

    ensemble.startAll();
    await ensemble.serves();
    expect(await hasIt(loser)).toBe(true);
  });

  test("raise an alarm if the others come back without a committed write", async () => {
    await using ensemble = await three();
    const [loser, ...others] = ensemble.servers as [ServerProcess, ...ServerProcess[]];
    const volumes = others.flatMap((server) => [server.filesDir, logOf(server)]);

    await ensemble.stopAll();
    for (const volume of volumes) cpSync(volume, `${volume}-old`, { recursive: true });
    ensemble.startAll();
    await ensemble.serves();
    await write(loser);

    // A server that is killed has recorded what was committed half a tick earlier.
    await sleep(1500);
    await unmount(loser);
    await ensemble.stopAll();
    for (const volume of volumes) {
      rmSync(volume, { recursive: true });
      renameSync(`${volume}-old`, volume);
    }

    ensemble.startAll();
    await ensemble.serves();
    expect(await hasIt(loser)).toBe(false);
    expect(loser.log).toContain("code=COMMITTED_TXNS_LOST");
  });

  test("all at once change nothing, and serve when the volumes are back", async () => {
    await using ensemble = await three();
    await write(ensemble.server(1));
    await Promise.all(ensemble.servers.map(unmount));
    ensemble.startAll();
    for (const server of ensemble.servers) {
      await expect.poll(() => server.log).toContain("cause=LOG_LOST");
    }
    await Promise.all(ensemble.servers.map(mount));
    ensemble.startAll();
    await ensemble.serves();
    expect(await hasIt(ensemble.server(2))).toBe(true);
  });
});
