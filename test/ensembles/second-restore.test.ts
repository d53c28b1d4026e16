/** Two restores of one backup choose the same epoch, which the first ensemble has left behind. */
import { expect, test } from "vitest";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { create, filled, NODES, nodesAt, shell } from "../guide/servers.ts";

async function restore(server: ServerProcess): Promise<void> {
  server.wipe();
  await shell(server, 'zoetrope restore backup --to "$DATA"');
}

test("a server that was left out of a second restore does not undo it", async () => {
  await using ensemble = await filled(3, false);
  const leftOut = ensemble.server(1);
  const second = ensemble.server(2);
  const third = ensemble.server(3);
  await shell(leftOut, 'zoetrope backup --once "$CFG" backup');

  await ensemble.stopAll();
  for (const server of ensemble.servers) await restore(server);
  ensemble.startAll();
  await create(leftOut, "unwanted");

  await ensemble.stopAll();
  for (const server of [second, third]) await restore(server);

  // These two are a quorum, and the one that was left out has the better vote.
  leftOut.start();
  second.start();
  await expect.poll(() => second.log).toContain("RESTORE_OVERTAKEN");
  expect(await second.mode()).toBeNull();

  third.start();
  expect(await nodesAt(second)).toEqual(NODES);
  expect(await nodesAt(third)).toEqual(NODES);
});
