/**
 * A server's `Storage` (logs, snapshots and recovery) on a simulated disk, for tests of the storage
 * alone. The harness records all that the storage reports, and makes simple txns to log.
 */

import type { SessionId, Zxid } from "../../spec/vocabulary.ts";
import type { DiskEffect } from "../../src/common/io/disk-io.ts";
import type { LogMessage } from "../../src/common/io/environment.ts";
import { Timers } from "../../src/common/io/timers.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Txn, TxnBody } from "../../src/common/protocol/txn.ts";
import { encodeTxn, makeTxn } from "../../src/common/protocol/txn.ts";
import { COMMIT_MARK_FILE } from "../../src/server/persistence/commit-mark.ts";
import { Storage } from "../../src/server/persistence/storage.ts";
import {
  DEFAULT_STORAGE_CONFIG,
  type StorageConfig,
  type StorageFact,
} from "../../src/server/persistence/storage-facts.ts";
import { Database } from "../../src/server/tree/database.ts";
import { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { Random } from "../../src/testing/random.ts";

const OPEN = [{ perms: 31, scheme: "world", id: "anyone" }];

/** 2020-01-01, so that txns in tests do not depend on the current time. */
const BEGINNING_MS = 1_577_836_800_000;

/** Small values, so that a few txns reach every limit. */
export const SMALL_STORAGE: StorageConfig = {
  ...DEFAULT_STORAGE_CONFIG,
  preAllocSizeBytes: 512,
  snapCount: 1000,
};

/** A txn, and its serialized form (`entry`), which is what a log stores. */
export interface TestTxn {
  readonly zxid: Zxid;
  readonly entry: Buffer;
  readonly txn: Txn;
}

/**
 * A txn that creates the node /n<zxid in hex> with `bytes` bytes of data. With `parentCVersion`, it
 * can be replayed over a fuzzy snapshot.
 */
export function createTxn(zxid: number, bytes = 8, parentCVersion = -1): TestTxn {
  return testTxn(zxid, {
    type: OpCode.create,
    path: `/n${zxid.toString(16)}`,
    data: Buffer.alloc(bytes, zxid % 251),
    acl: OPEN,
    ephemeral: false,
    parentCVersion,
  });
}

/**
 * Sets the data of the node that txn `created` created. The version is the zxid, since any distinct
 * number is sufficient.
 */
export function setDataTxn(zxid: number, created: number, bytes = 8): TestTxn {
  const path = `/n${created.toString(16)}`;
  return testTxn(zxid, {
    type: OpCode.setData,
    path,
    data: Buffer.alloc(bytes, zxid % 251),
    version: zxid % 2 ** 20,
  });
}

/** A txn that opens a session, and so changes no node. */
export function sessionTxn(zxid: number): TestTxn {
  return testTxn(zxid, { type: OpCode.createSession, timeOut: 4000 });
}

export function testTxn(zxid: number, body: TxnBody): TestTxn {
  const cxid = zxid % 1000;
  const timeMs = BEGINNING_MS + (zxid % 2 ** 20);
  const txn = makeTxn(7n as SessionId, cxid, zxid as Zxid, timeMs, body, null);
  return { zxid: zxid as Zxid, entry: entryOf(txn), txn };
}

function entryOf(txn: Txn): Buffer {
  const writer = new JuteWriter();
  encodeTxn(writer, txn);
  return writer.take();
}

/** One run of a server's storage. Its disk does nothing until `settle` or `disk.step` is called. */
export class StorageHarness {
  readonly disk: FakeDisk;
  readonly database: Database;
  readonly storage: Storage;

  /** What the storage has reported to its owner and to the operator. */
  readonly facts: StorageFact[] = [];
  readonly logMessages: LogMessage[] = [];

  /** The txns that the recovery has replayed. */
  readonly replayed: Zxid[] = [];

  /** Effects in the order of their requests. */
  readonly effects: DiskEffect[] = [];

  /** Time in ms that each reading of the clock takes, which simulates a slow processor. */
  msPerClockRead = 0;

  /** How often a snapshot has paused. A test continues it with `resumeSnapshot`. */
  pauses = 0;

  /** Whether a snapshot is under way, and may pick up the txns that are applied now. */
  isWritingSnapshot = false;

  readonly #timers = new Timers(() => this.pauses++);
  #nowMs = 0;

  constructor(
    disk: FakeDisk,
    config: Partial<StorageConfig> = {},
    random: () => number = () => 0.5,
    database = new Database(),
  ) {
    this.disk = disk;
    this.database = database;

    this.storage = new Storage({
      database: this.database,
      effects: () => ({
        push: (effect: DiskEffect) => {
          this.effects.push(effect);
          disk.perform(effect);
        },
      }),
      fact: (fact) => this.facts.push(fact),
      replayed: (txn) => this.replayed.push(txn.zxid),
      logger: (logMessage) => this.logMessages.push(logMessage),
      environment: {
        monotonicMs: () => {
          this.#nowMs += this.msPerClockRead;
          return this.#nowMs;
        },
        wallMs: () => BEGINNING_MS,
        random,
      },
      stepped: (chart, _from, _event, to) => {
        if (chart === "storage") this.isWritingSnapshot = /throttled|requested/.test(to);
      },
      pacing: { timers: this.#timers, turn: () => ({ index: 0, count: 1 }) },
      config: { ...SMALL_STORAGE, ...config },
    });

    disk.attach((input) => this.storage.disk.input(input));
  }

  /** A storage that has recovered from this disk, or has failed to. */
  static started(disk: FakeDisk, config: Partial<StorageConfig> = {}): StorageHarness {
    const harness = new StorageHarness(disk, config);
    harness.storage.recover();
    harness.settle();
    return harness;
  }

  /** A storage that has started on an empty disk. */
  static fresh(config: Partial<StorageConfig> = {}, seed = 1): StorageHarness {
    return StorageHarness.started(new FakeDisk({ random: new Random(seed) }), config);
  }

  /** Performs all pending disk operations. */
  settle(): void {
    while (this.disk.step()) {}
  }

  /** Appends and applies txns `from` to `to`, like a standalone server. */
  log(from: number, to: number, bytes = 8): void {
    for (let zxid = from; zxid <= to; zxid++) {
      const { entry, txn } = createTxn(zxid, bytes);
      this.storage.log.append(txn.zxid, entry);
      this.database.apply(txn);
    }
  }

  /** Like `log`, and waits until the txns are durable. */
  logDurably(from: number, to: number, bytes = 8): void {
    this.log(from, to, bytes);
    this.storage.log.flush();
    this.settle();
  }

  /** Ends the pause of a throttled snapshot. */
  resumeSnapshot(): void {
    this.#timers.fire("snapshot");
  }

  /** Requests a snapshot, and waits until the disk is idle. */
  takeSnapshot(): void {
    this.storage.snapshots.request();
    this.settle();
  }

  /** Simulates the death of the process, not of the machine, and returns the next run. */
  restarted(config: Partial<StorageConfig> = {}): StorageHarness {
    this.disk.kill();
    return StorageHarness.started(this.disk, config);
  }

  /** The newest fact of this type. */
  last<T extends StorageFact["type"]>(type: T): Extract<StorageFact, { type: T }> | undefined {
    return this.facts.findLast(
      (fact): fact is Extract<StorageFact, { type: T }> => fact.type === type,
    );
  }

  /** The last txn that the recovery has found; undefined if it has not succeeded. */
  get lastZxid(): number | undefined {
    return this.last("RECOVERED")?.lastZxid;
  }

  /** "CODE file offset" of the storage's failure, if any. */
  get failure(): string | undefined {
    const failed = this.last("STORAGE_FAILED");
    return failed === undefined ? undefined : `${failed.code} ${failed.file} ${failed.offset}`;
  }

  /** The codes of the log messages. */
  get loggedCodes(): unknown[] {
    return this.logMessages.map((logMessage) => logMessage.data?.["code"]);
  }

  /** The sorted names of the files in a directory. */
  names(area: "log" | "snap" | "data"): string[] {
    return [...this.disk.files(area).keys()].sort();
  }

  /** The sorted names in the log directory, apart from the commit mark. */
  logNames(): string[] {
    return this.names("log").filter((name) => name !== COMMIT_MARK_FILE);
  }

  /** The content of the tree in a form that can be compared. */
  get treeState(): string {
    return fingerprint(this.database);
  }
}

/** A short text that differs if two trees do. */
export function fingerprint(database: Database): string {
  const { digest, lastProcessedZxid, nodeCount, sessions } = database;
  return JSON.stringify({
    digest,
    lastProcessedZxid,
    nodeCount,
    sessions: [...sessions].map(String),
  });
}

/** The fingerprint of the tree after these txns. */
export function treeAfter(txns: readonly Txn[]): string {
  const database = new Database();
  for (const txn of txns) database.apply(txn);
  return fingerprint(database);
}
