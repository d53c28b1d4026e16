/** Lets the servers of an earlier commit write the directories that README.md describes. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildRevision } from "../../../bench/comparison/revision.ts";
import { startEnsemble } from "../../../harness/processes/ensemble.ts";
import { zoetropeLauncher } from "../../../harness/processes/launch.ts";
import { sleep } from "../../../harness/processes/until.ts";
import { connect } from "../one-session.ts";
import { type Kind, SERVERS, STORED_DATA, settingsOf, znodesOf } from "./contents.ts";

const { directory, commit } = buildRevision(process.argv[2]!, console.log);
await record("standalone");
await record("member");

// The sessions that own ephemeral nodes are still open.
process.exit(0);

async function record(kind: Kind): Promise<void> {
  await using ensemble = await startEnsemble({
    servers: SERVERS[kind],
    launcher: zoetropeLauncher({ main: join(directory, "bin", "zoetrope") }),
    ownSettings: ({ home }) => settingsOf(kind, home),
  });
  const server = ensemble.server(1);

  // The restart begins another log, and in an ensemble another epoch.
  await writeZnodes(server.address, "/app/first", 30);
  await ensemble.stopAll();
  ensemble.startAll();
  await ensemble.serves();
  await writeZnodes(server.address, "/app/second", 0);

  const znodes = await znodesOf(server);
  await sleep(1500);
  await (kind === "standalone" ? server.kill() : server.stop());

  const target = join(STORED_DATA, commit.slice(0, 8), kind);
  for (const folder of kind === "member" ? ["version-2", "logs/version-2"] : ["version-2"]) {
    cpSync(join(server.dataDir, folder), join(target, folder), { recursive: true });
  }
  writeFileSync(`${target}.json`, `${JSON.stringify(znodes, null, 2)}\n`);
}

/** @param changes how often a node is changed afterwards, to cause a snapshot */
async function writeZnodes(address: string, top: string, changes: number): Promise<void> {
  const zk = connect(address, { sessionTimeoutMs: 600_000 });
  await zk.create(top, "größe", { parents: true });
  await zk.create(`${top}/ephemeral`, null, { ephemeral: true });
  await zk.create(`${top}/sequential-`, Buffer.from([0, 255]), { sequential: true });
  await zk.create(`${top}/container`, null, { container: true });
  await zk.create(`${top}/ttl`, null, { ttlMs: 1e12 });
  await zk.create(`${top}/container/deleted`);
  await zk.create(`${top}/container/größe`);
  await zk.delete(`${top}/container/deleted`);
  await zk.setAcl(`${top}/ttl`, [{ scheme: "world", id: "anyone", perms: 17 }]);
  await zk.transaction().create(`${top}/multi`).setData(top, "changed").commit();

  for (let change = 0; change < changes; change++) await zk.setData(`${top}/multi`, `${change}`);
}
