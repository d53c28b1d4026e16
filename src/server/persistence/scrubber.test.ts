/**
 * The scrubber among random appends, commits, snapshots and purges, with one disk operation at a
 * time.
 */
import { describe, expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  treeAfter,
} from "../../../harness/in-memory/storage-harness.ts";
import { Random } from "../../testing/random.ts";

const SEEDS = Array.from({ length: 150 }, (_, at) => at + 1);
/** Log files have so many txns. */
const CONFIG = { snapCount: 4 };
const COMPRESSIONS = ["none", "gzip", "none", "snappy"] as const;

class Run {
  readonly random: Random;
  readonly server: StorageHarness;
  #appended = 0;
  #applied = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
    this.server = StorageHarness.fresh({ ...CONFIG, compression: COMPRESSIONS[seed % 4]! }, seed);
  }

  /** The tree lags behind the log, as a follower's does. */
  step(): void {
    const { random, server } = this;
    const { storage, database, disk } = server;

    if (random.chance(0.1)) this.#append();
    if (random.chance(0.1) && this.#applied < this.#appended) {
      database.apply(createTxn(++this.#applied).txn);
    }
    if (random.chance(0.01)) storage.snapshots.request();
    if (random.chance(0.02)) storage.snapshots.takeIfDue();
    if (random.chance(0.05)) server.resumeSnapshot();
    if (random.chance(0.01)) storage.purge();

    storage.scrubber.step();
    for (let steps = random.below(4); steps > 0; steps--) disk.step();
  }

  run(steps: number, isOver = () => false): void {
    for (let left = steps; left > 0 && !isOver(); left--) this.step();
  }

  /** Gets a leader's tree, with these many txns that this server has never logged. */
  synchronize(missed: number): void {
    const { storage, database } = this.server;
    this.#appended += missed;
    while (this.#applied < this.#appended) database.apply(createTxn(++this.#applied).txn);
    storage.snapshots.storeReceivedTree();
    this.server.settle();
  }

  /** Flips a bit in one of the newer logs or snapshots, or removes it. */
  damage(): void {
    const { random, server } = this;
    server.settle();

    const area = random.chance(0.7) ? "log" : "snap";
    const files = [...server.disk.files(area)].filter(([name]) =>
      /^(log|snapshot)\.[0-9a-f]+(\.gz|\.snappy)?$/.test(name),
    );
    const [name, content] = random.pick(files.slice(-3));
    const at = random.below(content.findLastIndex((byte) => byte !== 0));

    if (random.chance(0.3)) {
      server.disk.remove(area, name);
    } else {
      server.disk.put(area, name, Buffer.from(content).fill(content[at]! ^ 4, at, at + 1));
    }
  }

  #append(): void {
    const { zxid, entry } = createTxn(++this.#appended);
    this.server.storage.log.append(zxid, entry);
    this.server.storage.log.flush();
  }
}

test("after a repair, or some rounds without a finding, a restart has every txn", () => {
  let repairs = 0;

  for (const seed of SEEDS) {
    const run = new Run(seed);
    const { server } = run;
    run.run(150);

    run.damage();
    const isRepaired = () => server.loggedCodes.includes("SCRUB_REPAIRED");
    run.run(1500, isRepaired);
    repairs += Number(isRepaired());

    const { durable } = server.storage.log;
    const again = server.restarted(CONFIG);
    expect(again.failure, `seed ${seed}`).toBeUndefined();
    expect(again.lastZxid, `seed ${seed}`).toBeGreaterThanOrEqual(durable);
    const txns = Array.from({ length: again.lastZxid! }, (_, at) => createTxn(at + 1).txn);
    expect(again.treeState, `seed ${seed}`).toBe(treeAfter(txns));
  }

  expect(repairs).toBeGreaterThan(SEEDS.length / 2);
});

test("whole files give no finding, also with a leader's snapshots among them", () => {
  for (const seed of SEEDS) {
    const run = new Run(seed);
    for (let round = 0; round < 6; round++) {
      run.run(40 + run.random.below(40));
      run.synchronize(run.random.below(3));
    }
    expect(
      run.server.logMessages.filter(({ level }) => level !== "info"),
      `seed ${seed}`,
    ).toEqual([]);
  }
});

/** A server with log.1, log.5 and log.9, which it still writes. */
function withThreeLogs(stepsBetweenScrubs: number): StorageHarness {
  // Each start begins a new log.
  let server = StorageHarness.fresh(CONFIG);
  for (const first of [1, 5, 9]) {
    server = server.restarted({ ...CONFIG, stepsBetweenScrubs });
    server.logDurably(first, first + 3);
  }
  return server;
}

function passHalfTicks(server: StorageHarness, count: number): void {
  for (let step = 0; step < count; step++) {
    server.storage.scrubber.watchFiles();
    server.storage.scrubber.step();
    server.settle();
  }
}

function foundDamage({ logMessages }: StorageHarness): unknown[] {
  return logMessages.flatMap(({ data }) => data?.["cause"] ?? []);
}

test("a gap between two logs is found", () => {
  const server = withThreeLogs(0);
  server.disk.remove("log", "log.5");
  passHalfTicks(server, 40);
  expect(foundDamage(server)).toContain("LOG_GAP");
});

describe("with a pause between two readings", () => {
  const PAUSE = 200;

  /** Enough half ticks for the next round to begin, and to read and repair these few files. */
  const ROUND = 40;

  const readsOfOldLog = ({ effects }: StorageHarness) =>
    effects.filter((it) => it.type === "disk.read" && it.file === "log.1").length;

  test("the files are read once after each pause, also after a start", () => {
    const server = withThreeLogs(PAUSE);

    for (let pause = 0; pause < 2; pause++) {
      const before = readsOfOldLog(server);
      passHalfTicks(server, PAUSE - ROUND);
      expect(readsOfOldLog(server)).toBe(before);

      passHalfTicks(server, 2 * ROUND);
      expect(readsOfOldLog(server)).toBeGreaterThan(before);
    }
  });

  test("a flipped bit is found after the pause", () => {
    const server = withThreeLogs(PAUSE);
    const content = Buffer.from(server.disk.files("log").get("log.5")!);
    server.disk.put("log", "log.5", content.fill(content[40]! ^ 4, 40, 41));

    passHalfTicks(server, PAUSE + ROUND);
    expect(foundDamage(server)).toEqual(["CORRUPT_RECORD"]);
  });

  test.for<[string, (server: StorageHarness) => void]>([
    ["an older log that is removed", ({ disk }) => disk.remove("log", "log.5")],
    ["an older log that is emptied", ({ disk }) => disk.put("log", "log.5", Buffer.alloc(0))],
    ["the removal of the current log", ({ disk }) => disk.remove("log", "log.9")],
    ["an emptied snapshot", ({ disk }) => disk.put("snap", "snapshot.0", Buffer.alloc(0))],
  ])("%s is repaired without that pause", ([, damage]) => {
    const server = withThreeLogs(PAUSE);
    damage(server);

    passHalfTicks(server, ROUND);
    expect(server.loggedCodes).toContain("SCRUB_REPAIRED");
    expect(server.restarted(CONFIG).lastZxid).toBe(12);
  });
});

test("a snapshot that is written again while it is being verified gives no finding", () => {
  const first = StorageHarness.fresh(CONFIG);
  first.logDurably(1, 3);
  first.takeSnapshot();
  const server = first.restarted({ digestEnabled: false });
  for (let step = 0; step < 60; step++) {
    server.settle();
    if (step === 20) server.takeSnapshot();
    server.storage.scrubber.step();
  }
  expect(server.loggedCodes).not.toContain("SCRUB_FOUND_DAMAGE");
});

test("a recovery waits for the file that is being set aside", () => {
  const server = StorageHarness.fresh(CONFIG);
  server.logDurably(1, 3);
  server.disk.remove("snap", "snapshot.0");
  const isRenaming = () =>
    server.effects.some((it) => it.type === "disk.rename" && it.to.startsWith("damaged-"));
  while (!isRenaming()) if (!server.disk.step()) server.storage.scrubber.step();
  const effects = server.effects.length;
  server.storage.recover();
  expect(server.effects).toHaveLength(effects);
  server.settle();
  expect(server.lastZxid).toBe(3);
});

test("a damaged snapshot is set aside also if the new one of the same txn is compressed otherwise", () => {
  const first = StorageHarness.fresh();
  first.logDurably(1, 10);
  first.takeSnapshot();

  const server = first.restarted({ compression: "gzip" });
  server.disk.put(
    "snap",
    "snapshot.a",
    Buffer.from(server.disk.files("snap").get("snapshot.a")!).fill(7, 99, 100),
  );

  for (let steps = 0; steps < 200; steps++) {
    server.storage.scrubber.step();
    server.settle();
  }

  expect(server.loggedCodes.filter((code) => code === "SCRUB_REPAIRED")).toHaveLength(1);
  expect(server.names("snap").filter((name) => name.startsWith("snapshot"))).toEqual([
    "snapshot.a.gz",
  ]);
});
