/**
 * Power failures at every disk operation: everything that was acknowledged survives, nothing that
 * was never appended appears, and the tree is exactly that of the surviving txns.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  setDataTxn,
  type TestTxn,
  treeAfter,
} from "../../../harness/in-memory/storage-harness.ts";
import { type Epoch, makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { FakeDisk } from "../../testing/host/fake-disk.ts";
import { Random } from "../../testing/random.ts";
import { snapshotsOf } from "./file-names.ts";
import type { EpochKind } from "./storage-facts.ts";

type Op =
  | { readonly op: "create" | "setData"; readonly count: number; readonly bytes: number }
  | {
      readonly op:
        | "flush"
        | "snapshot"
        | "purge"
        | "newEpoch"
        | "currentEpoch"
        | "crash"
        | "kill"
        | "fullDisk";
    }
  | { readonly op: "disk"; readonly steps: number }
  | { readonly op: "truncate"; readonly back: number };

const plain = (
  op: "flush" | "snapshot" | "purge" | "newEpoch" | "currentEpoch" | "crash" | "kill" | "fullDisk",
) => fc.constant<Op>({ op });
const anyOp: fc.Arbitrary<Op> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      op: fc.constantFrom("create" as const, "setData" as const),
      count: fc.integer({ min: 1, max: 3 }),
      bytes: fc.constantFrom(0, 8, 60, 700),
    }),
  },
  { weight: 6, arbitrary: plain("flush") },
  {
    weight: 8,
    arbitrary: fc.record({
      op: fc.constant("disk" as const),
      steps: fc.integer({ min: 1, max: 20 }),
    }),
  },
  { weight: 4, arbitrary: plain("snapshot") },
  { weight: 1, arbitrary: plain("purge") },
  { weight: 1, arbitrary: plain("newEpoch") },
  { weight: 1, arbitrary: plain("currentEpoch") },
  { weight: 2, arbitrary: plain("crash") },
  { weight: 1, arbitrary: plain("kill") },
  { weight: 1, arbitrary: plain("fullDisk") },
  {
    weight: 2,
    arbitrary: fc.record({
      op: fc.constant("truncate" as const),
      back: fc.integer({ min: 0, max: 25 }),
    }),
  },
);

const NODES_AT_FIRST = 100;

/** What may be on the disk after the operations so far. */
class Expected {
  /** Appended and not truncated, oldest first. */
  history: TestTxn[] = [];
  /** Recovery must reach at least this zxid. */
  acked = 0;
  /** Highest epoch acknowledged, and highest requested. */
  readonly epochs: Record<EpochKind, { acked: number; asked: number }> = {
    acceptedEpoch: { acked: 0, asked: 0 },
    currentEpoch: { acked: 0, asked: 0 },
  };

  get last(): number {
    return this.history.at(-1)?.zxid ?? 0;
  }

  cutAfter(zxid: number): void {
    this.history = this.history.filter((txn) => txn.zxid <= zxid);
    this.acked = Math.min(this.acked, zxid);
  }
}

class Run {
  readonly disk: FakeDisk;
  readonly expected = new Expected();
  readonly #msPerClockRead: number;
  #server: StorageHarness;
  #heard = 0;
  recoveries = 0;

  constructor(seed: number, msPerClockRead: number) {
    this.disk = new FakeDisk({ random: new Random(seed) });
    this.#msPerClockRead = msPerClockRead;
    this.#server = this.#start();
    this.#recoverFully();
    // Enough nodes that a snapshot takes several slices and is fuzzy.
    for (let i = 0; i < NODES_AT_FIRST; i++) this.#append("create", 0);
    this.#server.storage.log.flush();
    for (let i = 0; i < 3; i++) this.perform({ op: "disk", steps: 1 });
  }

  perform(op: Op): void {
    switch (op.op) {
      case "create":
      case "setData":
        for (let i = 0; i < op.count; i++) this.#append(op.op, op.bytes);
        break;
      case "flush":
        this.#server.storage.log.flush();
        break;
      case "disk":
        for (let i = 0; i < op.steps && this.disk.step(); i++) this.#hear();
        break;
      case "snapshot":
        if (this.#ready) this.#server.storage.snapshots.request();
        break;
      case "purge":
        if (this.#ready) this.#server.storage.purge();
        break;
      case "newEpoch":
        this.#writeEpoch("acceptedEpoch", this.expected.epochs.acceptedEpoch.asked + 1);
        break;
      case "currentEpoch":
        this.#writeEpoch("currentEpoch", this.expected.epochs.acceptedEpoch.acked);
        break;
      case "truncate":
        this.#truncate(op.back);
        break;
      case "fullDisk":
        this.disk.fault = (effect) =>
          effect.type === "disk.write" ? { code: "ENOSPC", torn: true } : null;
        break;
      case "crash":
        this.disk.crash();
        this.#comeBack();
        break;
      case "kill":
        this.disk.kill();
        this.#comeBack();
        break;
    }
    this.#hear();
  }

  end(): void {
    this.perform({ op: "crash" });
    while (this.#server.last("RECOVERED") === undefined) {
      expect(this.disk.pending).toBeGreaterThan(0);
      this.perform({ op: "disk", steps: 1 });
    }
  }

  get #ready(): boolean {
    const { facts } = this.#server;
    return (
      facts.some((fact) => fact.type === "RECOVERED") &&
      !this.#recovering &&
      this.#server.failure === undefined
    );
  }

  #recovering = true;
  /**
   * Whether a TRUNC goes back so far that a purge may have removed what it needs. It must then
   * fail, and not guess.
   */
  #truncatesPurged = false;
  /** The last txn that the oldest snapshot which a purge has kept may contain. */
  #purgedUpTo = 0;

  #start(): StorageHarness {
    const server = new StorageHarness(this.disk, { snapRetainCount: 3 });
    server.msPerClockRead = this.#msPerClockRead;
    server.storage.recover();
    this.#heard = 0;
    this.#truncatesPurged = false;
    this.#recovering = true;
    return server;
  }

  #comeBack(): void {
    this.disk.fault = null;
    this.#server = this.#start();
  }

  #recoverFully(): void {
    while (this.#recovering) {
      expect(this.disk.step()).toBe(true);
      this.#hear();
    }
  }

  #append(op: "create" | "setData", bytes: number): void {
    if (!this.#ready) return;

    const { last, epochs } = this.expected;
    const epoch = epochs.acceptedEpoch.acked;
    const zxid = makeZxid(epoch, 0) > last ? makeZxid(epoch, 1) : ((last + 1) as Zxid);

    // Changes nodes that were created early, some of which a running snapshot has not reached yet.
    const txn =
      op === "create"
        ? createTxn(zxid, bytes)
        : setDataTxn(zxid, 1 + (zxid % NODES_AT_FIRST), bytes);

    this.expected.history.push(txn);
    this.#server.storage.log.append(zxid, txn.entry);
    this.#server.database.apply(txn.txn);
  }

  #writeEpoch(kind: EpochKind, epoch: number): void {
    if (!this.#ready) return;
    this.expected.epochs[kind].asked = Math.max(this.expected.epochs[kind].asked, epoch);
    this.#server.storage.epochs.writeEpoch(kind, epoch as Epoch);
  }

  #truncate(back: number): void {
    if (!this.#ready) return;
    const zxid = this.expected.history.at(-1 - back)?.zxid ?? (0 as Zxid);
    // From now until TRUNC is done, later txns may or may not be on the disk.
    this.expected.acked = Math.min(this.expected.acked, zxid);
    this.#recovering = true;
    this.#truncatesPurged = zxid < this.#purgedUpTo;
    this.#server.storage.truncate(zxid);
  }

  #hear(): void {
    const { facts, logMessages } = this.#server;

    if (logMessages.splice(0).some(({ data }) => data?.["code"] === "PURGE")) {
      const [, secondNewest] = snapshotsOf(
        [...this.disk.files("snap").keys()].map((name) => ({ name, size: 0 })),
      );
      this.#purgedUpTo = secondNewest!.zxid;
    }

    for (; this.#heard < facts.length; this.#heard++) {
      const fact = facts[this.#heard]!;
      switch (fact.type) {
        case "LOG_APPENDED":
          expect(fact.upTo).toBeLessThanOrEqual(this.expected.last);
          // Txns flushed while a TRUNC is under way are no longer promised.
          if (!this.#recovering) this.expected.acked = Math.max(this.expected.acked, fact.upTo);
          break;
        case "EPOCH_WRITTEN":
          this.expected.epochs[fact.kind].acked = fact.epoch;
          break;
        case "RECOVERED":
          this.#recovered(fact);
          break;
        case "STORAGE_FAILED":
          if (fact.code === "ENOSPC") {
            expect(this.disk.fault).not.toBeNull();
          } else {
            expect(this.#truncatesPurged, fact.message).toBe(true);
          }
          // Nothing is acknowledged after a failure.
          expect(this.#heard).toBe(facts.length - 1);
          break;
        case "SNAPSHOT_TAKEN":
          break;
      }
    }
  }

  #recovered(fact: { lastZxid: Zxid; currentEpoch: Epoch; acceptedEpoch: Epoch }): void {
    const { expected } = this;
    this.recoveries++;
    this.#recovering = false;

    expect(fact.lastZxid).toBeGreaterThanOrEqual(expected.acked);
    expect(fact.lastZxid).toBeOneOf([0, ...expected.history.map((txn) => txn.zxid)]);

    expected.cutAfter(fact.lastZxid);
    expected.acked = fact.lastZxid;
    expect(this.#server.treeState).toBe(treeAfter(expected.history.map(({ txn }) => txn)));

    for (const kind of ["acceptedEpoch", "currentEpoch"] as const) {
      const epoch = expected.epochs[kind];
      expect(fact[kind]).toBeGreaterThanOrEqual(epoch.acked);
      expect(fact[kind]).toBeLessThanOrEqual(
        Math.max(epoch.asked, expected.epochs.acceptedEpoch.asked),
      );
      epoch.asked = fact[kind];
      epoch.acked = fact[kind];
    }
  }
}

test("after a crash at any moment, recovery restores a prefix that contains everything acknowledged", async () => {
  let recoveries = 0;

  await fc.assert(
    fc.property(
      fc.array(anyOp, { minLength: 5, maxLength: 60, size: "max" }),
      fc.nat(),
      fc.constantFrom(0, 1),
      (ops, seed, msPerClockRead) => {
        const run = new Run(seed, msPerClockRead);
        for (const op of ops) run.perform(op);
        run.end();
        recoveries += run.recoveries;
      },
    ),
    { numRuns: 150 },
  );

  expect(recoveries).toBeGreaterThan(300);
});

test("a txn is never on disk without the epoch metadata that was written before it", () => {
  const found = new Set<string>();

  for (let seed = 1; seed <= 60; seed++) {
    const disk = new FakeDisk({ random: new Random(seed) });
    const server = StorageHarness.started(disk);
    for (const kind of ["acceptedEpoch", "currentEpoch"] as const) {
      server.storage.epochs.writeEpoch(kind, 1 as Epoch);
    }
    server.logDurably(1, 1);

    server.storage.epochs.writeEpochMetadata(1 as Epoch, "later");
    server.log(2, 2);
    server.storage.log.flush();

    for (let steps = seed % 12; steps > 0; steps--) disk.step();
    disk.crash();
    const recovered = StorageHarness.started(disk).last("RECOVERED");
    found.add(`${recovered?.lastZxid} ${recovered?.epochMetadata}`);
  }

  expect([...found].sort()).toEqual(["1 later", "1 undefined", "2 later"]);
});
