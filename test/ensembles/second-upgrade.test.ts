/** What a server has stored about its ensemble may be outdated after Apache ZooKeeper has run. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { decidedId } from "../../spec/ensemble/identity.ts";
import { decodeIdentity } from "../../src/server/persistence/identity-file.ts";
import { ensembleIdIn } from "../../src/server/persistence/snapshot/snapshot-format.ts";
import { connect } from "./one-session.ts";

const hasApache = apacheClassPath !== null;
const NEEDS_APACHE = unless(hasApache, "Apache ZooKeeper");

function idOf({ filesDir }: ServerProcess): string | null {
  return decidedId(decodeIdentity(readFileSync(join(filesDir, "ensembleId"))));
}

function hasSnapshotWithId({ filesDir }: ServerProcess): boolean {
  return readdirSync(filesDir)
    .filter((name) => /^snapshot\.[0-9a-f]+$/.test(name))
    .some((name) => ensembleIdIn(readFileSync(join(filesDir, name))) !== null);
}

async function restart(server: ServerProcess, kind: ServerKind, { wipes = false } = {}) {
  await server.stop();
  if (wipes) server.wipe();
  server.kind = kind;
  server.start();
  await server.serves();
}

test.runIf(hasApache).for(["first", "last"])(
  `the only server that has kept its disk under Apache can be upgraded %s${NEEDS_APACHE}`,
  { timeout: 120_000 },
  async (turn) => {
    await using ensemble = await startEnsemble({ servers: 3 });
    const kept = ensemble.server(1);
    const replaced = [ensemble.server(2), ensemble.server(3)];
    {
      await using writer = connect(kept.address);
      await writer.create("/data", null);
    }
    await expect.poll(() => hasSnapshotWithId(kept), { timeout: 20_000 }).toBe(true);

    for (const server of ensemble.servers) await restart(server, "apache");
    for (const server of replaced) await restart(server, "apache", { wipes: true });

    // Its snapshot must not bring the old id back at the next start.
    if (turn === "first") await restart(kept, "zoetrope");

    // The others choose a new id without it.
    await ensemble.stopAll();
    for (const server of replaced) {
      server.kind = "zoetrope";
      server.start();
    }
    await expect.poll(() => idOf(replaced[0]!), { timeout: 20_000 }).not.toBeNull();
    await restart(kept, "zoetrope");

    await expect.poll(() => idOf(kept)).toBe(idOf(replaced[0]!));
    await using reader = connect(kept.address);
    expect(await reader.getChildren("/")).toContain("data");
  },
);
