/** A bit flips in the log of a member (decision 14). */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startEnsemble } from "../../linearizability/cluster/ensemble.ts";
import { apacheClassPath, unless } from "../../linearizability/cluster/installed.ts";
import type { ServerProcess } from "../../linearizability/cluster/server-process.ts";
import { until } from "../../linearizability/cluster/until.ts";
import { connect } from "./one-session.ts";

const NODES = 50;

async function write({ address }: ServerProcess): Promise<void> {
  const zk = connect(address);
  for (let i = 0; i < NODES; i++) await zk.create(`/n${i}`, "data");
  await zk.close();
}

async function countAt({ address }: ServerProcess): Promise<number> {
  const zk = connect(address);
  const names = await zk.getChildren("/").finally(() => zk.close());
  return names.filter((name) => name.startsWith("n")).length;
}

function flipBit({ filesDir }: ServerProcess): { name: string; bytes: Buffer } {
  const name = readdirSync(filesDir).find((one) => one.startsWith("log."))!;
  const bytes = readFileSync(join(filesDir, name));
  bytes[1000]! ^= 1;
  writeFileSync(join(filesDir, name), bytes.subarray(0, 1001), { flag: "r+" });
  return { name, bytes };
}

for (const others of ["zoetrope", "apache"] as const) {
  const isPossible = others === "zoetrope" || apacheClassPath !== null;
  const name = `a follower with a damaged log is repaired by ${others} servers, and keeps that log`;
  test.runIf(isPossible)(`${name}${unless(isPossible, "Apache ZooKeeper")}`, { timeout: 120_000 }, async () => {
    await using ensemble = await startEnsemble({
      servers: 3,
      kind: ["zoetrope", others, others],
      settings: ["preAllocSize=64"],
    });
    const victim = ensemble.server(1);
    await write(victim);
    await victim.kill();
    const { name, bytes } = flipBit(victim);
    victim.start();
    expect(await victim.serves()).toBe("follower");
    expect(await countAt(victim)).toBe(NODES);
    expect(victim.log).toMatch(new RegExp(`ERROR .*${name} is damaged at offset \\d+.*code=DAMAGED`));
    const aside = readdirSync(victim.filesDir).find((one) => one.startsWith("damaged-") && one.endsWith(name))!;
    expect(readFileSync(join(victim.filesDir, aside)).equals(bytes)).toBe(true);
    await (await ensemble.leader()).kill();
    await ensemble.leader();
    await victim.serves();
    expect(await countAt(victim)).toBe(NODES);
  });
}

test("a running server finds a flipped bit, and later starts from its own files", { timeout: 60_000 }, async () => {
  await using ensemble = await startEnsemble({ servers: 1, settings: ["tickTime=200", "preAllocSize=64"] });
  const server = ensemble.server(1);
  await write(server);
  flipBit(server);
  await until("the scrubber", () => server.log.includes("code=SCRUB_REPAIRED"));
  await server.kill();
  server.start();
  await server.serves();
  expect(await countAt(server)).toBe(NODES);
});
