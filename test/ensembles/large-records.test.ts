/**
 * Every server can read acknowledged data again, however large it is and whatever jute.maxbuffer is
 * now.
 */
import { expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import { connect } from "./one-session.ts";

const EPHEMERALS = 3000;
const OPS_OF_MULTI = 500;
const DATA = Buffer.alloc(3_000_000, "large");

async function createEphemerals(zk: ZooKeeper): Promise<void> {
  await zk.create("/locks");
  const multis = [];

  for (let first = 0; first < EPHEMERALS; first += OPS_OF_MULTI) {
    const transaction = zk.transaction();
    for (let i = first; i < first + OPS_OF_MULTI; i++) {
      transaction.create(`/locks/a-name-that-is-as-long-as-many-are-${i}`, null, {
        ephemeral: true,
      });
    }
    multis.push(transaction.commit());
  }

  await Promise.all(multis);
}

async function killAllAndRestart(ensemble: Ensemble, juteMaxBuffer: number): Promise<void> {
  await ensemble.killAll();
  for (const server of ensemble.servers) server.set("jute.maxbuffer", juteMaxBuffer);
  ensemble.startAll();
  await ensemble.serves();
}

/** Checked on each server separately. */
async function expectEverywhere(ensemble: Ensemble, locks: number): Promise<void> {
  for (const server of ensemble.servers) {
    const zk = connect(server.address);
    await zk.sync("/");
    expect((await zk.getData("/large")).data?.equals(DATA), `/large on server ${server.id}`).toBe(
      true,
    );
    expect(await zk.getChildren("/locks"), `locks on server ${server.id}`).toHaveLength(locks);
    await zk.close();
  }
}

/** 1,000 entries `auth` of a client with 50 identities would be stored as 50,000 entries. */
async function expectExpansionRefused(ensemble: Ensemble): Promise<void> {
  const zk = connect(ensemble.addresses);
  for (let i = 0; i < 50; i++) await zk.addAuth("digest", `user${i}:secret`);
  const acl = Array.from({ length: 1000 }, (_, i) => ({ perms: 31, scheme: "auth", id: `${i}` }));
  await expect(zk.create("/expanded", null, { acl })).rejects.toThrow("InvalidACL");
  await expect(zk.setAcl("/large", acl)).rejects.toThrow("InvalidACL");
  await zk.close();
}

test.each([1, 3])(
  "%i servers restart after kill -9 with lower limits than the stored records",
  async (servers) => {
    await using ensemble = await startEnsemble({ servers, settings: ["jute.maxbuffer=8000000"] });
    const owner = connect(ensemble.addresses, { sessionTimeoutMs: 10_000 });
    await owner.create("/large", DATA);
    await createEphemerals(owner);
    await killAllAndRestart(ensemble, 65_536);
    await expectEverywhere(ensemble, EPHEMERALS);

    // The txn contains 150 KB of names, while the server accepts 64 KB.
    // Without a connection, the client could only let its session expire.
    await owner.connected();
    await owner.close();
    await expectEverywhere(ensemble, 0);
    await expectExpansionRefused(ensemble);
    await killAllAndRestart(ensemble, 32_768);
    await expectEverywhere(ensemble, 0);
    expect(ensemble.logs).not.toMatch(/damaged|corrupt|cannot be read/);
  },
);
