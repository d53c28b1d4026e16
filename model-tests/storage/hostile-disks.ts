/**
 * Checks of a simulated ensemble of three in which the disk of one server, the victim, is hostile:
 * its files are damaged, or it comes back with old contents. Meanwhile servers stop, start and lag
 * in any order, and clients write. Each exported function is one check, which hostile-disks.test.ts
 * runs with many seeds.
 *
 * The nemeses of linearizability/ let all servers catch up before they damage a disk. These checks
 * do not wait, so they may destroy more than Zab can tolerate.
 */
import assert from "node:assert/strict";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { StorageHarness } from "../../harness/in-memory/storage-harness.ts";
import { epochOf, type Zxid } from "../../spec/vocabulary.ts";
import type { Database } from "../../src/server/tree/database.ts";
import type { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { Random } from "../../src/testing/random.ts";

/** Each run draws one value for each setting; a repeated value is more likely. */
const SETTINGS = {
  preAllocSize: [4],
  commitLogCount: [1, 1, 2, 500],
  snapCount: [10, 1000, 1000, 1000],
};

const ROUNDS = 12;

/** One ensemble with its victim, and the writes that clients have seen succeed. */
class Run {
  readonly ensemble: ScenarioEnsemble;
  readonly random: Random;
  readonly victim: SimServer;
  /** The paths of the nodes whose creation was acknowledged. */
  readonly acknowledged: string[] = [];
  /** For each of these paths, the epoch in which that was. */
  readonly #epochs = new Map<string, number>();
  /** The victim's disk at earlier times. */
  readonly volumes: FakeDisk[] = [];
  #writes = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
    const config = Object.entries(SETTINGS)
      .map(([key, values]) => `${key}=${this.random.pick(values)}`)
      .join("\n");
    this.ensemble = new ScenarioEnsemble({
      seed,
      servers: 3,
      tickTimeMs: this.random.pick([200, 2000]),
      config,
    });
    this.victim = this.random.pick(this.ensemble.servers);
  }

  /**
   * In each round one server may be absent. The others may restart, and take some writes. At the
   * end all servers are started.
   *
   * @param absenceChoices for how many rounds a server stays absent; one value is drawn for the run
   * @param betweenStopAndStart is called in each round, before the stopped servers start again
   */
  async rounds(absenceChoices: readonly number[], betweenStopAndStart: () => void): Promise<void> {
    const { ensemble, random } = this;
    let absent: SimServer | undefined;

    // Each run has its own rates, so that in some a server lives through many epochs (swarm
    // testing).
    const restartChances = new Map(
      ensemble.servers.map((server) => [
        server,
        random.pick(server === this.victim ? [0, 0, 0.3] : [0, 0.3, 1]),
      ]),
    );
    const awayRounds = random.pick(absenceChoices);
    const candidates = random.chance(0.3)
      ? [...ensemble.servers, undefined]
      : ensemble.servers.filter((server) => server !== this.victim);

    for (let round = 0; round < ROUNDS; round++) {
      this.volumes.push(this.victim.disk.clone());

      if (round % awayRounds === 0 && round > 0) {
        absent = random.pick(candidates.filter((server) => server !== absent));
      }
      for (const server of ensemble.servers) {
        if (server.running && (server === absent || random.chance(restartChances.get(server)!))) {
          server.crash({ losesPower: false });
        }
      }

      // A leader outlasts a quick restart of its last follower, but not a slow one.
      await ensemble.run(random.pick([0, 0, 1500]));
      betweenStopAndStart();
      for (const server of ensemble.servers) {
        if (!server.running && server !== absent) server.start();
      }
      await ensemble.run(700);

      if (random.chance(0.8)) this.write();
      await ensemble.run(150);
    }

    for (const server of ensemble.servers) if (!server.running) server.start();
    await ensemble.run(3000);
    this.write();
    await ensemble.run(1000);
  }

  /** Lets a new client create some nodes, without waiting for the answers. */
  write(): void {
    const [server] = this.ensemble.serving();
    if (server === undefined) return;

    const zk = this.ensemble.client({ servers: `${server.name}:2181` });
    const paths = Array.from({ length: this.random.int(1, 6) }, () => `/n${this.#writes++}`);
    const created = paths.map(async (path) => {
      this.acknowledged.push(await zk.create(path, "x".repeat(900)));
      this.#epochs.set(path, epochOf(Number(zk.lastZxid) as Zxid));
    });
    void Promise.allSettled(created).then(() => zk.close());
  }

  /**
   * Asserts that each serving server has the writes of its own epoch and of all earlier ones. A
   * leader that was replaced goes on answering reads until it notices that, as in Apache ZooKeeper.
   */
  expectServingKept(): void {
    for (const { name, server } of this.ensemble.serving()) {
      const { currentEpoch } = server!.member.peer.context;
      const due = this.acknowledged.filter((path) => this.#epochs.get(path)! <= currentEpoch);
      expectIn(server!.database, due, name);
    }
  }

  /** Asserts that all servers serve, and that each has every acknowledged write. */
  expectAllKept(): void {
    assert.equal(
      this.ensemble.serving().length,
      3,
      `Not all serve.\n${this.ensemble.complaints().join("\n")}`,
    );

    assert(this.acknowledged.length > 0, "Nothing was written.");
    for (const { name, server } of this.ensemble.servers) {
      expectIn(server!.database, this.acknowledged, name);
    }
  }
}

function expectIn({ tree }: Database, paths: Iterable<string>, name: string): void {
  for (const path of paths) assert(tree.get(path) !== undefined, `${name} has lost ${path}.`);
}

/** The `code` of each message that the server has logged. */
const codesOf = ({ logMessages }: ScenarioEnsemble, { id }: SimServer) =>
  logMessages.flatMap(({ server, logMessage }) => (server === id ? logMessage.data?.["code"] : []));

/** No damage to one server's snapshots and logs loses a write, or spreads. */
export async function damagedFiles(seed: number): Promise<void> {
  const run = new Run(seed);
  const { ensemble, random, victim, volumes } = run;

  // Obvious damage hides subtle damage, so most runs have only one kind.
  const kinds = random
    .shuffled(["removed", "shortened", "flipped", "older"] as const)
    .slice(0, random.pick([1, 1, 4]));

  await run.rounds([1, 2, 2, 3], () => {
    run.expectServingKept();

    const area = random.pick(["log", "log", "snap"] as const);
    const files = [...victim.disk.files(area)].filter(([name]) => /^(log|snapshot)\./.test(name));
    if (files.length === 0 || random.chance(0.4)) return;

    const [name, content] = random.pick(random.chance(0.7) ? files.slice(-3) : files);
    const at = random.below(content.findLastIndex((byte) => byte !== 0) + 1);
    const flipped = content.map((byte, index) => (index === at ? byte ^ 4 : byte));
    const older = random.pick(volumes).files(area).get(name);
    const damaged = { removed: undefined, shortened: content.subarray(0, at), flipped, older }[
      random.pick(kinds)
    ];

    if (damaged === undefined) {
      victim.disk.remove(area, name);
    } else {
      victim.disk.put(area, name, Buffer.from(damaged));
    }
  });

  run.expectAllKept();
  for (const server of ensemble.servers) {
    assert(
      server === victim || !codesOf(ensemble, server).includes("DAMAGED"),
      `${server.name} counts as damaged.`,
    );
  }
}

/** Whatever volume one server comes back with, the others keep what they have served. */
export async function oldVolumes(seed: number): Promise<void> {
  const run = new Run(seed);
  const { ensemble, random, victim, volumes, acknowledged } = run;

  // For each server but the victim: the acknowledged nodes that its files have held so far.
  const served = new Map(
    ensemble.servers.flatMap((server) =>
      server === victim ? [] : [[server, new Set<string>()] as const],
    ),
  );

  await run.rounds([1, 1, 2], () => {
    // A server that forgets its promise can give one epoch two leaders. Zxids then no longer tell
    // txns apart, and only the files must keep them.
    const epochs = ensemble.logMessages.flatMap(({ logMessage }) =>
      logMessage.message === "leading" ? logMessage.data!["epoch"] : [],
    );

    for (const [{ disk, name }, paths] of served) {
      const { database } = StorageHarness.started(disk.clone());
      if (new Set(epochs).size === epochs.length) expectIn(database, paths, name);

      const stored = Buffer.concat([...disk.files("log").values(), ...disk.files("snap").values()]);
      for (const path of paths) {
        assert(stored.includes(`${path}\0`), `${name} has deleted ${path}.`);
      }
      for (const path of acknowledged) if (database.tree.get(path) !== undefined) paths.add(path);
    }

    // In some rounds the victim's disk goes back to an earlier state.
    if (random.chance(0.7)) return;
    if (victim.running) victim.crash({ losesPower: false });
    victim.disk.restore(random.pick(volumes));
  });

  // A server may stop to protect its history, but for no other reason.
  for (const { exit } of served.keys()) {
    if (exit) assert.match(exit.reason, /HISTORY_AT_STAKE.*may have the last copy/);
  }
}

/** Power failures of all servers in the midst of writes are no damage. */
export async function powerFailures(seed: number): Promise<void> {
  const run = new Run(seed);
  const { ensemble, random } = run;
  for (let round = 0; round < 6; round++) {
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 3, 5000);
    run.write();
    await ensemble.run(round === 0 ? 100 : random.next() * 16);
    if (round < 5) for (const server of ensemble.servers) server.crash({ losesPower: true });
  }

  await ensemble.run(500);
  run.expectAllKept();
  assert.deepEqual(ensemble.complaints(), []);
}
