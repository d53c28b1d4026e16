/**
 * Backup and restore. A backup follows one server through the faults. After the run has been
 * judged, all servers lose their files and are restored to an earlier moment, while a client that
 * knows the old history is still there.
 */
import { formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import { Backup } from "../../src/cli/backup/backup.ts";
import { Refusal } from "../../src/cli/backup/refusal.ts";
import { writeNewDirectory } from "../../src/cli/backup/restore.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import { firstZxidAfter, removeEphemerals } from "../../src/server/persistence/new-history.ts";
import { Database } from "../../src/server/tree/database.ts";
import { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import type { Random } from "../../src/testing/random.ts";
import {
  directoryOfRunningServer,
  directoryOn,
} from "../../src/testing/support/data-directories.ts";
import { attempt } from "../workloads/workload-context.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";

const WITHIN_MS = 60_000;
const LOCK = "/held-at-the-restore";

export class Disaster {
  readonly #cluster: SimulatedCluster;
  readonly #random: Random;
  readonly #source: SimulatedMachine;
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

  /** Copies what is new at intervals, until the signal. */
  async keepBackup(everyMs: number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#cluster.time.sleep(everyMs * 2 * this.#random.next(), signal);
      // The next pass may succeed, for example once the source has caught up.
      await unlessRefused(this.#backup.pass());
    }
  }

  /** Returns what has gone wrong; null if nothing has. */
  async strike(): Promise<string | null> {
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
    const old = open();
    await old.create(`${LOCK}-before`, null, { ephemeral: true });
    const moment = old.lastZxid as Zxid;
    await old.create(LOCK, null, { ephemeral: true });
    const waitsUntilMs = time.nowMs() + WITHIN_MS;
    while (
      (this.#source.process.server?.storage.log.durable ?? 0) < old.lastZxid &&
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
      await attempt(() => old.setData(LOCK, "later"));
    }

    const at = this.#random.chance(0.5) ? moment : this.#random.pick(committed).zxid;
    const backup = directoryOfRunningServer(this.#disk);
    // The backup has gaps where its source has received a snapshot.
    const restored =
      (await unlessRefused(backup.treeAt(at))) === null ? (await backup.treeAt(null)).zxid : at;
    const expected = new Database({ extendedTypes: true });
    for (const txn of committed) if (txn.zxid <= restored) expected.apply(txn);
    const { database, mayLackEphemerals } = await backup.treeAt(restored);
    if (mayLackEphemerals) for (const one of [database, expected]) removeEphemerals(one, restored);
    if (restored <= committed.at(-1)!.zxid && !database.agreesWith(expected.digest!)) {
      return `the backup's tree at ${formatZxid(restored)} is not the one that was committed`;
    }

    cluster.oracle.stop();
    for (const server of servers) await server.kill();
    for (const server of servers) await this.#restore(server, restored);
    for (const server of servers) server.start();
    await cluster.serves(WITHIN_MS);
    return this.#objection(old, open());
  }

  async #restore({ process, files }: SimulatedMachine, at: Zxid): Promise<void> {
    const backup = directoryOfRunningServer(this.#disk);
    for (const name of files.names()) files.remove(name);
    await writeNewDirectory({
      database: (await backup.treeAt(at)).database,
      subtree: "/",
      zxid: firstZxidAfter(await backup.lastZxid()),
      target: directoryOn(process.disk),
      environment: { monotonicMs: () => 0, wallMs: () => 0, random: this.#random.next },
    });
  }

  async #objection(old: ZooKeeper, fresh: ZooKeeper): Promise<string | null> {
    const { time } = this.#cluster;
    await fresh.create(LOCK, null, { ephemeral: true });
    for (const untilMs = time.nowMs() + WITHIN_MS; old.state !== "expired"; await time.sleep(50)) {
      if (old.state === "connected") return `two clients believe that they own ${LOCK}`;
      if (time.nowMs() > untilMs) return "a client of the old history is never told so";
    }
    return null;
  }
}

function unlessRefused<T>(promise: Promise<T>): Promise<T | null> {
  return promise.catch((error: unknown) => {
    if (error instanceof Refusal) return null;
    throw error;
  });
}
