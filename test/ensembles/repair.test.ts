/** Damaged and lost files, and whole ones that look so (docs/design/repair.md). */
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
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

function flipBit({ filesDir }: ServerProcess, at = 1000): { name: string; bytes: Buffer } {
  const name = readdirSync(filesDir).find((one) => one.startsWith("log."))!;
  const bytes = readFileSync(join(filesDir, name));
  bytes[at]! ^= 1;
  writeFileSync(join(filesDir, name), bytes.subarray(0, at + 1), { flag: "r+" });
  return { name, bytes };
}

for (const others of ["zoetrope", "apache"] as const) {
  const isPossible = others === "zoetrope" || apacheClassPath !== null;
  const name = `a follower with a damaged log is repaired by ${others} servers, and keeps that log`;
  test.runIf(isPossible)(`${name}${unless(isPossible, "Apache ZooKeeper")}`, async () => {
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
    expect(victim.log).toMatch(
      new RegExp(`ERROR .*${name} is corrupt at offset \\d+.*code=DAMAGED`),
    );

    const aside = readdirSync(victim.filesDir).find(
      (one) => one.startsWith("damaged-") && one.endsWith(name),
    )!;
    expect(readFileSync(join(victim.filesDir, aside)).equals(bytes)).toBe(true);

    await (await ensemble.leader()).kill();
    await ensemble.leader();
    await victim.serves();
    expect(await countAt(victim)).toBe(NODES);
  });
}

test("the last copy of committed txns is kept, and salvage continues from it", async () => {
  await using ensemble = await startEnsemble({ servers: 3, settings: ["preAllocSize=64"] });
  const [a, b, c] = ensemble.servers as [ServerProcess, ServerProcess, ServerProcess];
  await countAt(c);
  await c.stop();
  await ensemble.serves();
  await write(a);

  // An empty server would have no vote, but old files look right.
  await ensemble.killAll();
  b.wipe();
  cpSync(c.filesDir, b.filesDir, { recursive: true });
  for (const server of [b, c]) server.start();
  await ensemble.serves();

  a.start();
  expect(await a.ended).toBe(1);
  expect(a.log).toContain("HISTORY_AT_STAKE");

  const salvage = () =>
    zoetrope(
      "salvage",
      a.dataDir,
      b.dataDir,
      c.dataDir,
      "--from",
      a.dataDir,
      "--apply",
      "--servers=3",
    );
  expect(await salvage()).toMatchObject({ exitCode: 1 });
  await ensemble.stopAll();
  expect(await salvage()).toMatchObject({ exitCode: 0 });

  ensemble.startAll();
  await ensemble.serves();
  for (const server of ensemble.servers) expect(await countAt(server)).toBe(NODES);
});

test("salvage finds the best of the damaged copies, and says what is lost", async () => {
  await using ensemble = await startEnsemble({ servers: 3, settings: ["preAllocSize=64"] });
  await write(ensemble.server(1));
  await ensemble.killAll();

  for (const server of ensemble.servers) {
    const log = readdirSync(server.filesDir).find((one) => one.startsWith("log."))!;
    flipBit(
      server,
      readFileSync(join(server.filesDir, log)).indexOf(server.id === 2 ? "/n40" : "/n20"),
    );
  }
  ensemble.server(3).wipe();

  const directories = ensemble.servers.map(({ dataDir }) => dataDir);
  for (const options of [[], ["--servers=3"]]) {
    expect((await zoetrope("salvage", directories[0]!, "--apply", ...options)).output).toContain(
      "would split",
    );
  }

  const { output } = await zoetrope("salvage", ...directories);
  expect(output).toContain(`continues from ${directories[1]}`);
  expect(output).toMatch(/Lost: the transactions of .* after 0x\w+29, up to 0x\w+34/);
  expect(await zoetrope("salvage", ...directories, "--apply", "--servers=3")).toMatchObject({
    exitCode: 0,
  });

  ensemble.startAll();
  await ensemble.serves();
  for (const server of ensemble.servers) expect(await countAt(server)).toBe(40);
});

test.skipIf(apacheClassPath === null)(
  `two epochs with the digests of another charset are no damage${unless(apacheClassPath !== null, "Apache ZooKeeper")}`,
  async () => {
    await using ensemble = await startEnsemble({
      servers: 3,
      kind: "apache",
      start: false,
      settings: ["preAllocSize=64"],
    });

    for (const server of ensemble.servers) {
      server.wrap = (launch) => ({
        ...launch,
        env: { ...launch.env, _JAVA_OPTIONS: "-Dfile.encoding=US-ASCII" },
      });
    }

    for (const [index, kind] of (["apache", "apache", "zoetrope", "zoetrope"] as const).entries()) {
      for (const server of ensemble.servers) server.kind = kind;
      ensemble.startAll();
      await ensemble.serves();

      await using zk = connect(ensemble.addresses);
      await zk.create(`/n${index}-café`);
      await zk.close();
      expect(await countAt(ensemble.server(1))).toBe(index + 1);

      if (index === 0) {
        expect(
          (
            await zoetrope(
              "salvage",
              ...ensemble.servers.map(({ dataDir }) => dataDir),
              "--apply",
              "--servers=3",
            )
          ).output,
        ).toContain("Stop it first");
      }
      await ensemble.killAll();
    }

    expect(ensemble.logs).toContain("code=DIGEST_MISMATCH");
    expect(ensemble.logs).not.toContain("code=DAMAGED");
  },
);

test("a running server finds a flipped bit, and later starts from its own files", async () => {
  await using ensemble = await startEnsemble({
    servers: 1,
    settings: ["tickTime=200", "preAllocSize=64", "zoetrope.scrubInterval=3000"],
  });
  const server = ensemble.server(1);
  await write(server);

  flipBit(server);
  await until("the scrubber", () => server.log.includes("code=SCRUB_REPAIRED"));

  await server.kill();
  server.start();
  await server.serves();
  expect(await countAt(server)).toBe(NODES);
});
