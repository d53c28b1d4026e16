/**
 * Searches for faults in the real `Storage`, on a fake disk. A script is a random sequence of the
 * things that a server asks of its storage, whose jobs overlap. At every operation of the disk, the
 * power fails, the process dies, or the operation fails; and after the script, each file is damaged
 * in each way. storage-search.test.ts runs the three exported checks with many seeds:
 *
 * - Crashes and errors alone never count as damage, and lose nothing that was acknowledged.
 * - Whatever has happened to a file, a server that starts has everything that it knew to be
 *   committed.
 * - Even without its commit mark, a server that starts has a tree that once existed.
 * - What a running server reads from its files for a learner has no gap.
 */
import assert from "node:assert/strict";
import { createTxn, StorageHarness, treeAfter } from "../../harness/in-memory/storage-harness.ts";
import {
  counterOf,
  type Epoch,
  epochOf,
  makeZxid,
  ZERO_ZXID,
  type Zxid,
} from "../../spec/vocabulary.ts";
import type { Txn } from "../../src/common/protocol/txn.ts";
import { COMMIT_MARK_FILE } from "../../src/server/persistence/commit-mark.ts";
import { logName } from "../../src/server/persistence/file-names.ts";
import { lengthWithoutZeros, previousZxidIn } from "../../src/server/persistence/log/log-format.ts";
import type { StorageFact } from "../../src/server/persistence/storage-facts.ts";
import { TreeSnapshotter } from "../../src/server/tree/tree-snapshotter.ts";
import { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { Random } from "../../src/testing/random.ts";

/** How likely each method of `Script` is to be the next step. */
const WEIGHTS = {
  write: 8,
  commit: 4,
  snapshot: 3,
  purge: 2,
  scrub: 1,
  epoch: 3,
  restart: 2,
  trunc: 1,
  snap: 1,
};
const STEPS = 24;

/** One server's script. It yields before each operation of the disk. */
class Script {
  readonly disk: FakeDisk;
  /** The server's txns. While they are being replaced, the previous history is the second entry. */
  histories: Txn[][] = [[]];
  /** The txns that a leader has made the server remove. */
  readonly truncated: Txn[] = [];
  /** The last zxid that the storage has reported as durable. */
  acknowledged = ZERO_ZXID;
  /** The last zxid that the server knows to be committed. */
  committed = ZERO_ZXID;
  /** The last epoch that the storage has reported as written to acceptedEpoch. */
  promised = 0 as Epoch;
  readonly #random: Random;
  #server!: StorageHarness;
  #last = ZERO_ZXID;
  /** The last txn that was applied while a snapshot was being written. */
  #inSnapshot = ZERO_ZXID;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.disk = new FakeDisk({ random: new Random(-seed) });
  }

  get hasFailed(): boolean {
    return this.#server.failure !== undefined;
  }

  *run(): Generator<void> {
    yield* this.restart();
    yield* this.epoch();

    // Only a few disk operations complete after each step, so that the jobs overlap.
    for (let step = 0; step < STEPS; step++) {
      yield* this[this.#random.weighted(WEIGHTS)]() ?? [];
      for (let left = this.#random.below(6); left > 0 && this.disk.pending > 0; left--) {
        yield* this.#step();
      }
    }

    // The script ends with everything committed and on the disk.
    for (let round = 0; round < 2; round++) {
      this.commit();
      while (this.disk.pending > 0) yield* this.#step();
    }
  }

  /** Logs and applies a few txns. Those of a leader's tree are applied without being logged. */
  write({ isLogged } = { isLogged: true }): undefined {
    for (let left = this.#random.int(1, 3); left > 0; left--) {
      this.#last = (Math.max(this.#last, makeZxid(this.promised, 0)) + 1) as Zxid;
      const { txn, entry } = createTxn(
        this.#last,
        this.#random.pick([0, 60, 700, 3000]),
        this.histories[0]!.length + 1,
      );
      this.histories[0]!.push(txn);
      if (isLogged) this.#server.storage.log.append(txn.zxid, entry);
      this.#server.database.apply(txn);
      if (this.#server.isWritingSnapshot) this.#inSnapshot = txn.zxid;
    }
    this.#server.storage.log.flush();
  }

  commit(): undefined {
    this.committed = this.#last;
    this.#server.storage.log.markCommitted(this.committed);
    this.#server.storage.log.flush();
  }

  /** A server takes snapshots only of what is committed. */
  snapshot(): undefined {
    this.commit();
    this.#server.storage.snapshots.request();
  }

  purge(): undefined {
    this.#server.storage.purge();
  }

  scrub(): undefined {
    this.#server.storage.scrubber.watchFiles();
    for (let step = 0; step < 20; step++) this.#server.storage.scrubber.step();
  }

  /** Moves to the next epoch, with both epoch files written in the order of Zab. */
  *epoch(): Generator<void> {
    const epoch = (this.promised + 1) as Epoch;
    for (const kind of ["acceptedEpoch", "currentEpoch"] as const) {
      yield* this.#until("EPOCH_WRITTEN", () =>
        this.#server.storage.epochs.writeEpoch(kind, epoch),
      );
      this.promised = epoch;
    }
  }

  *restart(): Generator<void> {
    this.disk.interrupt();
    this.disk.kill();

    this.#server = new StorageHarness(this.disk, {
      snapRetainCount: 2,
      compression: this.#random.pick(["none", "none", "gzip"]),
    });
    this.#server.msPerClockRead = 20;

    yield* this.#until("RECOVERED", () => this.#server.storage.recover());
    this.#endAt(this.#server.lastZxid as Zxid);
    this.committed = Math.min(this.committed, this.#last) as Zxid;
  }

  /** As a learner that receives TRUNC. */
  *trunc(): Generator<void> {
    const zxid = yield* this.#dropUncommitted();
    yield* this.#until("RECOVERED", () => this.#server.storage.truncate(zxid));
    this.#endAt(zxid);
  }

  /** As a learner that receives SNAP: a leader's tree replaces its own. */
  *snap(): Generator<void> {
    const zxid = yield* this.#dropUncommitted();
    const { database, storage } = this.#server;

    // The server's own database stands in for the leader's, which may have further txns.
    this.histories.unshift(this.histories[0]!.filter((txn) => txn.zxid <= zxid));
    database.clear();
    for (const txn of this.histories[0]!) database.apply(txn);
    this.#last = zxid;
    if (this.#random.chance(0.7)) this.write({ isLogged: false });

    const source = new TreeSnapshotter(database);
    const slices: Buffer[] = [];
    while (!source.ended) slices.push(source.next(1)!);

    // The tree arrives in slices, and the disk keeps up with them more or less well.
    const tree = storage.snapshots.receiveTree(this.#last);
    const diskSpeed = this.#random.pick([0, 0.3, 0.9]);
    for (const slice of slices) {
      tree.push(slice);
      while (this.disk.pending > 0 && this.#random.chance(diskSpeed)) yield* this.#step();
    }

    database.lastProcessedZxid = this.#last;
    yield* this.#until("SNAPSHOT_TAKEN", () => storage.snapshots.storeReceivedTree());
    this.#endAt(this.#last);
    this.committed = this.#last;
  }

  /** A new leader has only what is committed, which includes whatever a snapshot shows. */
  *#dropUncommitted(): Generator<void, Zxid> {
    while (!this.#server.storage.isQuiet) yield* this.#step();
    yield* this.epoch();

    this.committed = Math.max(this.committed, this.#inSnapshot) as Zxid;
    this.acknowledged = this.committed;
    this.truncated.push(...this.histories[0]!.filter(({ zxid }) => zxid > this.committed));
    return this.committed;
  }

  #endAt(zxid: Zxid): void {
    this.histories = [this.histories[0]!.filter((txn) => txn.zxid <= zxid)];
    this.#last = zxid;
    this.acknowledged = zxid;
    this.#inSnapshot = Math.min(this.#inSnapshot, zxid) as Zxid;
  }

  /** Starts a job, and lets the disk work until the storage reports a fact of this type. */
  *#until(type: StorageFact["type"], start: () => void): Generator<void> {
    const before = this.#server.last(type);
    start();
    while (this.#server.last(type) === before) yield* this.#step();
  }

  /** Completes one disk operation. The `yield` before it is where a check injects its fault. */
  *#step(): Generator<void> {
    yield;

    const server = this.#server;
    const before = server.last("LOG_APPENDED");
    assert(this.disk.step(), `storage waits for nothing: ${server.failure}`);

    const appended = server.last("LOG_APPENDED");
    if (appended !== before) this.acknowledged = appended!.upTo;
    server.storage.scrubber.step();
  }
}

/** What is wrong with a server that has recovered and should have `minZxid`; null if nothing is. */
function wrongWith(
  { lastZxid, treeState, failure }: StorageHarness,
  { histories }: Pick<Script, "histories">,
  minZxid: Zxid,
): string | null {
  if (lastZxid === undefined) return `it does not start: ${failure}`;
  if (lastZxid < minZxid) return `it lacks ${epochOf(minZxid)}.${counterOf(minZxid)}`;

  const isPrefix = histories.some(
    (txns) => treeAfter(txns.filter(({ zxid }) => zxid <= lastZxid)) === treeState,
  );
  return isPrefix ? null : "its tree never existed";
}

/** Recovers from a copy of the disk after a power failure ("crash") or the death of the process. */
function expectRecovery(
  script: Script,
  fault: "crash" | "kill",
  seed: number,
  where: string,
): void {
  const disk = script.disk.clone(new Random(seed), { withPending: true });
  disk[fault]();
  const server = StorageHarness.started(disk);

  const wrong = wrongWith(server, script, script.acknowledged);
  assert(wrong === null, `${fault} ${where}: ${wrong}`);
  assert(
    server.last("RECOVERED")!.acceptedEpoch >= script.promised,
    `${fault} ${where}: a promise is lost`,
  );
}

/** Before each disk operation the process dies, or the power fails with three different losses. */
export function crashes(seed: number): void {
  const script = new Script(seed);
  let operation = 0;
  for (const _ of script.run()) {
    for (const [index, fault] of (["kill", "crash", "crash", "crash"] as const).entries()) {
      expectRecovery(script, fault, seed + 4 * operation + index, `at operation ${operation}`);
    }
    operation++;
  }
  assert(operation > 30);
}

/** Repeats the script once for each of its disk operations, and lets that operation fail. */
export function errors(seed: number): void {
  const operations = [...new Script(seed).run()].length;
  for (let failing = 0; failing < operations; failing++) {
    const script = new Script(seed);
    let operation = 0;
    script.disk.fault = () => (operation++ === failing ? { code: "EIO", torn: true } : null);
    for (const _ of script.run()) if (script.hasFailed) break;
    expectRecovery(script, "crash", failing, `after an error of operation ${failing}`);
  }
}

/** Ways to damage a file: a description, and the new content or null for a removed file. */
function* damagesOf(
  content: Buffer,
  older: readonly Buffer[],
  random: Random,
): Generator<[string, Buffer | null]> {
  yield ["removed", null];
  for (const version of older) {
    yield [`replaced by its version of ${lengthWithoutZeros(version)} bytes`, version];
  }

  const used = lengthWithoutZeros(content);
  for (const at of used === 0 ? [] : [0, used - 1, random.below(used), random.below(used)]) {
    yield [`shortened to ${at} bytes`, content.subarray(0, at)];
    yield [`flipped at ${at}`, Buffer.from(content).fill(content[at]! ^ 16, at, at + 1)];
    const sector = at - (at % 512);
    yield [
      `without the sector at ${sector}`,
      Buffer.from(content).fill(0, sector, Math.min(sector + 512, used)),
    ];
  }
}

/**
 * What is wrong with the txns that this server would send to learners, if one lags to the start of
 * each log.
 */
function wrongWithDiffs(server: StorageHarness, { histories }: Script): string | null {
  const history = histories[0]!.map(({ zxid }) => zxid);
  for (const name of server.names("log")) {
    const at = history.findIndex((zxid) => logName(zxid) === name);
    if (at === -1) continue;

    const sent: Zxid[] = [];
    server.storage.log.readLog(history[at]!, history.at(-1)!, {
      entry: (zxid) => sent.push(zxid) > 0,
      end: () => {},
    });
    server.settle();

    if (sent.length > 0 && sent.join() !== history.slice(at).join()) {
      return `the DIFF from ${name} has a gap`;
    }
  }
  return null;
}

/** Whether the header of a replayed log says that the epoch of this txn has ended before it. */
function isDisowned(zxid: Zxid, { disk, replayed }: StorageHarness): boolean {
  return replayed.some((first) => {
    const log = disk.files("log").get(logName(first as Zxid));
    const previous = log === undefined ? ZERO_ZXID : previousZxidIn(log);
    return previous > 0 && epochOf(previous) === epochOf(zxid) && previous < zxid;
  });
}

/** A server may then miss that its log is short, but it must not show a part of a txn. */
function wrongWithoutItsMark(log: string, damaged: Buffer | null, script: Script): string | null {
  const disk = script.disk.clone();
  if (damaged === null) {
    disk.remove("log", log);
  } else {
    disk.put("log", log, damaged);
  }
  disk.remove("log", COMMIT_MARK_FILE);

  const server = StorageHarness.started(disk);
  return server.failure === undefined ? wrongWith(server, script, ZERO_ZXID) : null;
}

/** After the script, damages each file in each way. A server must refuse to start, or be right. */
export function damage(seed: number): void {
  const script = new Script(seed);
  const versions = new Map<string, Buffer[]>();
  const files = () =>
    (["log", "snap"] as const).flatMap((area) =>
      [...script.disk.files(area)].map((file) => [area, ...file] as const),
    );

  // Remember every version of each file, because one kind of damage brings an old one back.
  for (const _ of script.run()) {
    for (const [, name, content] of files()) {
      const known = versions.get(name) ?? [];
      if (!known.at(-1)?.equals(content)) versions.set(name, [...known, content]);
    }
  }
  assert(versions.has(COMMIT_MARK_FILE));

  // The damage meets both a server that already runs and one that starts.
  const running = StorageHarness.started(script.disk.clone());
  let noticed = 0;
  for (const [area, name, content] of files()) {
    for (const [how, damaged] of damagesOf(content, versions.get(name) ?? [], new Random(seed))) {
      const disk = script.disk.clone();
      if (damaged === null) {
        disk.remove(area, name);
      } else {
        disk.put(area, name, damaged);
      }

      running.disk.restore(disk);
      const server = StorageHarness.started(disk);
      const starts = server.failure === undefined;
      if (!starts) noticed++;

      // An old copy of a log can bring back truncated txns. Only the header of a later log shows
      // that (docs/guarantees.md), but the server must still have all committed ones.
      const isOldCopy = damaged !== null && versions.get(name)?.includes(damaged);
      const returned = script.truncated.filter(
        ({ zxid }) => isOldCopy && server.replayed.includes(zxid) && !isDisowned(zxid, server),
      );
      const histories = [[...script.histories[0]!, ...returned].sort((a, b) => a.zxid - b.zxid)];

      const wrong =
        wrongWithDiffs(running, script) ??
        (starts ? wrongWith(server, { histories }, script.committed) : null);
      assert(wrong === null, `${name} ${how}: ${wrong}`);

      if (area === "log" && !isOldCopy) {
        const wrongWithoutMark = wrongWithoutItsMark(name, damaged, script);
        assert(wrongWithoutMark === null, `${name} ${how}, and no mark: ${wrongWithoutMark}`);
      }
    }
  }
  assert(noticed > 0);
}
