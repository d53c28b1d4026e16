/**
 * Tests backup and restore at the end of a simulated run. While the faults go on, a backup follows
 * one server. After the run has been judged, all servers lose their files and are restored to an
 * earlier moment. A client that knows the old history is still there, and must be told that its
 * session is gone.
 */

import { directoryOfRunningServer, directoryOn } from "../../harness/in-memory/data-directories.ts";
import { attempt } from "../../linearizability/workloads/workload-context.ts";
import { formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import { Backup } from "../../src/cli/backup/backup.ts";
import { Refusal } from "../../src/cli/backup/refusal.ts";
import { writeNewDirectory } from "../../src/cli/backup/restore.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import { firstZxidAfter, removeEphemerals } from "../../src/server/persistence/new-history.ts";
import { Database } from "../../src/server/tree/database.ts";
import { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import type { Random } from "../../src/testing/random.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";

/** Virtual time limit of each wait. */
const WITHIN_MS = 60_000;

/** An ephemeral node that the old client and, after the restore, a new client both create. */
const LOCK = "/held-at-the-restore";

export class Disaster {
  readonly #cluster: SimulatedCluster;
  readonly #random: Random;

  /** The server that is backed up. */
  readonly #source: SimulatedMachine;

  /** The disk that holds the backup. */
  readonly #disk: FakeDisk;
  readonly #backup: Backup;

  constructor(cluster: SimulatedCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
    this.#source = random.pick(cluster.voters);
    this.#disk = new FakeDisk({ random });
    this.#backup = new Backup({
      source: directoryOfRunningServer(this.#source.process.disk),
      target: directoryOn(this.#disk),
      aside: () => directoryOn(new FakeDisk({ random })),
      logger: () => {},
    });
  }

  /** Updates the backup at random intervals of `everyMs` on average, until the signal aborts. */
  async keepBackup(everyMs: number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#cluster.time.sleep(everyMs * 2 * this.#random.next(), signal);
      // The next pass may succeed, for example once the source has caught up.
      await unlessRefused(this.#backup.pass());
    }
  }

  /** Restores all servers from the backup. Returns what has gone wrong, or null if nothing has. */
  async restore(): Promise<string | null> {
    const cluster = this.#cluster;
    const { time, servers } = cluster;
    const { addresses } = await cluster.network.openClientLinks();
    const open = () =>
      connect(addresses, {
        sessionTimeoutMs: 30_000,
        renewSession: false,
        localExpiry: false,
        runtime: cluster.clientRuntime(addresses),
      });

    // A restore to `beforeLock` keeps the old client's session in the tree, but not its lock.
    const oldClient = open();
    await oldClient.create(`${LOCK}-before`, null, { ephemeral: true });
    const beforeLock = oldClient.lastZxid as Zxid;
    await oldClient.create(LOCK, null, { ephemeral: true });

    // The backup can copy these writes only when they are on the disk of its source.
    const waitsUntilMs = time.nowMs() + WITHIN_MS;
    while (
      (this.#source.process.server?.storage.log.durable ?? 0) < oldClient.lastZxid &&
      time.nowMs() < waitsUntilMs
    ) {
      await time.sleep(10);
    }
    await this.#backup.pass();
    const committed = cluster.oracle.ledger.txns();

    // The ensemble goes on for some epochs, of which the backup knows nothing.
    for (let kills = this.#random.int(0, 3); kills > 0; kills--) {
      const leader = await cluster.leader(WITHIN_MS);
      await leader.kill();
      leader.start();
      await cluster.serves(WITHIN_MS);
      await attempt(() => oldClient.setData(LOCK, "later"));
    }

    // The backup has gaps where its source has received a snapshot. If the wanted zxid is in a gap,
    // the newest tree is restored instead.
    const wanted = this.#random.chance(0.5) ? beforeLock : this.#random.pick(committed).zxid;
    const backup = directoryOfRunningServer(this.#disk);
    const isInGap = (await unlessRefused(backup.treeAt(wanted))) === null;
    const restored = isInGap ? (await backup.treeAt(null)).zxid : wanted;

    // The backup's tree must be what the committed txns give.
    const expected = new Database({ extendedTypes: true });
    for (const txn of committed) if (txn.zxid <= restored) expected.apply(txn);
    const { database, mayLackEphemerals } = await backup.treeAt(restored);
    if (mayLackEphemerals) {
      removeEphemerals(database, restored);
      removeEphemerals(expected, restored);
    }
    if (restored <= committed.at(-1)!.zxid && !database.agreesWith(expected.digest!)) {
      return `the backup's tree at ${formatZxid(restored)} is not the one that was committed`;
    }

    // The restore undoes committed txns on purpose, so the oracle must stop judging the history.
    cluster.oracle.stop();
    for (const server of servers) await server.kill();
    for (const server of servers) await this.#restore(server, restored);
    for (const server of servers) server.start();
    await cluster.serves(WITHIN_MS);

    return this.#checkOldClient(oldClient, open());
  }

  /** Replaces the files of a stopped server by the backup's tree at this zxid. */
  async #restore({ process, files }: SimulatedMachine, zxid: Zxid): Promise<void> {
    const backup = directoryOfRunningServer(this.#disk);
    for (const name of files.names()) files.remove(name);

    await writeNewDirectory({
      database: (await backup.treeAt(zxid)).database,
      subtree: "/",
      zxid: firstZxidAfter(await backup.lastZxid()),
      target: directoryOn(process.disk),
      environment: { monotonicMs: () => 0, wallMs: () => 0, random: this.#random.next },
    });
  }

  /** A new client takes the lock. Returns a sentence unless the old client's session expires. */
  async #checkOldClient(oldClient: ZooKeeper, newClient: ZooKeeper): Promise<string | null> {
    const { time } = this.#cluster;
    await newClient.create(LOCK, null, { ephemeral: true });

    const untilMs = time.nowMs() + WITHIN_MS;
    while (oldClient.state !== "expired") {
      if (oldClient.state === "connected") return `two clients believe that they own ${LOCK}`;
      if (time.nowMs() > untilMs) return "a client of the old history is never told so";
      await time.sleep(50);
    }
    return null;
  }
}

/** Resolves to null if the backup refuses the operation. */
function unlessRefused<T>(promise: Promise<T>): Promise<T | null> {
  return promise.catch((error: unknown) => {
    if (error instanceof Refusal) return null;
    throw error;
  });
}
