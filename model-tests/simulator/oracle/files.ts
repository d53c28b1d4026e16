/**
 * The part of the simulator's oracle that judges the files of one server, by what
 * docs/guide/operate.md promises of them: snapshots are taken and can be restored, logs hold what
 * was proposed, a purge keeps enough, and the epoch files are true. These rules do not apply to a
 * server whose files a nemesis has damaged.
 */

import { StorageHarness } from "../../../harness/in-memory/storage-harness.ts";
import {
  entryAt,
  logOfFiles,
  type ServerLog,
} from "../../../linearizability/checker/zxid-check/logs/server-log.ts";
import { before } from "../../../linearizability/refinement/intercept.ts";
import { difference } from "../../../linearizability/server-rules/difference.ts";
import { treeDifference } from "../../../linearizability/server-rules/replicas.ts";
import { epochOf, type Zxid } from "../../../spec/vocabulary.ts";
import { decodeTxn } from "../../../src/common/protocol/txn.ts";
import { storageConfig } from "../../../src/server/config/storage-config.ts";
import { COMMIT_MARK_FILE, parseCommitMark } from "../../../src/server/persistence/commit-mark.ts";
import { ACCEPTED_COPY } from "../../../src/server/persistence/epoch-files.ts";
import type { Server } from "../../../src/server/server.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { type FakeDisk, LOSES_UNSYNCED } from "../../../src/testing/host/fake-disk.ts";
import type { Random } from "../../../src/testing/random.ts";
import { type Facts, hex } from "./facts.ts";
import type { Ledger } from "./ledger.ts";
import { snapshotDifference } from "./snapshot-contents.ts";

/** The file `lastCommitted` lags behind by this time at most, including the time to write it. */
const MARK_AGE_MS = 300;

export class Files {
  readonly #facts: Facts;
  readonly #ledger: Ledger;
  readonly #id: number;
  readonly #disk: FakeDisk;

  /** The zxid of the last whole tree that a leader has sent. The logs before it have a gap. */
  #receivedZxid = 0;

  /** The zxid of the oldest snapshot that the last purge was to keep. */
  #oldestKeptZxid = 0;

  /** The file that the scrubber has last found damaged. */
  #foundDamaged = "";

  /** When the server has last applied a txn. */
  #appliedMs = 0;

  /** Whether the storage is busy with a job, such as recovery, a snapshot or a purge. */
  #hasJob = true;

  constructor(facts: Facts, ledger: Ledger, id: number, disk: FakeDisk) {
    this.#facts = facts;
    this.#ledger = ledger;
    this.#id = id;
    this.#disk = disk;
  }

  /**
   * Whether the files are not changing at the moment. A server reads some of them on every tick.
   */
  get isAtRest(): boolean {
    return !this.#hasJob && this.#disk.onlyReads;
  }

  /** To be called for each new process. */
  watch({ storage, replica, trace }: Server): void {
    const { verdict, config, clock } = this.#facts;

    // The zxids that were logged since the last job or fault.
    let logged: number[] = [];
    trace.watchers.add((chart, state) => {
      if (chart !== "storage") return;
      this.#hasJob = state.split(",").some((leaf) => !/idle$|resting$|verifying$/.test(leaf));
      logged = [];
    });
    before(storage.log, "append", (zxid) => logged.push(zxid));
    before(replica, "received", (zxid) => {
      this.#receivedZxid = Math.max(this.#receivedZxid, zxid);
    });

    before(replica, "deliverTxn", ({ zxid }) => {
      this.#appliedMs = clock.nowMs;
      const takesSnapshots = config.snapCount !== null && storage.log.logsTxns;
      const hasFault = this.#facts.quietSinceMs > clock.nowMs;

      // No snapshot may begin during a synchronization, which a reconfig can cause without a fault.
      const isSynchronizing = !replica.database.exact;
      if (this.#hasJob || !takesSnapshots || hasFault || isSynchronizing) {
        logged = [];
      } else {
        verdict.require(
          "SnapshotsAreTaken",
          logged.indexOf(zxid) <= config.snapCount!,
          () => `s${this.#id} has logged ${logged.length} txns without one`,
        );
      }
    });
  }

  /** Judges a snapshot that is complete, and is about to get its name. */
  renames(from: string, name: string): void {
    const version = this.#ledger.at(zxidIn(name));
    const bytes = this.#disk.durable("snap", from)?.whole();
    if (!name.startsWith("snapshot.") || version === undefined || bytes === undefined) return;

    const wrong = snapshotDifference(name, bytes, version);
    this.#facts.verdict.require(
      "SnapshotStandsAlone",
      wrong === null || this.#isDamaged,
      () => `in ${name} of s${this.#id}, ${wrong}`,
    );
  }

  /** Whether the logs surely have these txns of one epoch, and all between them. */
  hasAllTxns(first: number, last: number): boolean {
    const logged = this.#log().zxids.filter((zxid) => first <= zxid && zxid <= last);
    return logged.length === last - first + 1 && first >= this.#receivedZxid && !this.#isDamaged;
  }

  /** Judges a purge that is about to remove the files `doomed`. */
  purges(doomed: readonly string[]): void {
    const { verdict, config } = this.#facts;
    const stays = ({ name }: { name: string }) => !doomed.some((file) => file.endsWith(`/${name}`));
    const kept = this.#listed("snap").filter(stays);
    this.#oldestKeptZxid = kept[0]?.zxid ?? 0;

    // A log is needed unless the next log begins with the first txn after the oldest snapshot, or
    // earlier.
    const needed = this.#listed("log").filter(
      (_, at, logs) => (logs[at + 1]?.zxid ?? Number.POSITIVE_INFINITY) > (kept[0]?.zxid ?? 0) + 1,
    );

    const isEnough = kept.length >= config.snapRetainCount && needed.every(stays);
    verdict.require(
      "PurgeKeepsEnough",
      isEnough || this.#isDamaged,
      () =>
        `s${this.#id} removes ${doomed.join(", ")}, ` +
        `and keeps ${kept.map(({ name }) => name).join(", ")}`,
    );
  }

  /**
   * The scrubber has found this file damaged. With null, the scrubber claims that it has replaced
   * the file that it found last.
   */
  scrubbed(file: string | null): void {
    // Only a log must be gone, because a new snapshot can have the name of the damaged one.
    const log = this.#foundDamaged.replace("log/", "");
    if (file !== null) {
      this.#foundDamaged = file;
    } else {
      this.#facts.verdict.require(
        "DamageIsMended",
        !this.#disk.files("log").has(log),
        () => `s${this.#id} keeps ${log}`,
      );
    }
  }

  /** Requires that no old file is left after a purge, during which no snapshot was taken. */
  purged(): void {
    const { verdict, config } = this.#facts;
    const snapshots = this.#listed("snap");
    const oldest = snapshots.at(-config.snapRetainCount)?.zxid ?? 0;
    const old = [
      ...snapshots.filter(({ zxid }) => zxid < oldest),
      ...this.#listed("log")
        .filter(({ zxid }) => zxid <= oldest)
        .slice(0, -1),
    ];

    verdict.require(
      "PurgeKeepsEnough",
      old.length === 0 || this.#isDamaged,
      () => `s${this.#id} keeps ${old.map(({ name }) => name).join(", ")}`,
    );
  }

  /** The file `lastCommitted` must name a committed txn, and after a while the last one. */
  #checkMark(): void {
    const bytes = this.#disk.files("log").get(COMMIT_MARK_FILE);
    const { verdict, clock, quietSinceMs } = this.#facts;
    const mark = bytes === undefined ? 0 : parseCommitMark(bytes);
    const { zxid } = this.#ledger.committed;

    const isDue = quietSinceMs < this.#appliedMs && this.#appliedMs + MARK_AGE_MS < clock.nowMs;
    const isTrue = mark <= 0 || this.#ledger.at(mark)?.isCommitted === true;
    verdict.require(
      "MarksAreTrue",
      isTrue && (!isDue || mark === zxid),
      () => `lastCommitted of s${this.#id} is ${hex(mark)}, and ${hex(zxid)} is committed`,
    );
  }

  /** Checks epoch files, logs and a random snapshot. The server must serve, with an idle disk. */
  check(server: Server, random: Random): void {
    const { verdict, config } = this.#facts;
    const epoch = Math.max(
      server.member.peer.context.newEpoch,
      epochOf(this.#ledger.committed.zxid as Zxid),
    );

    // Either copy of acceptedEpoch would hide that the other one is wrong.
    const epochFiles = ["acceptedEpoch", ACCEPTED_COPY, "currentEpoch"];
    for (const name of config.standalone ? [] : epochFiles) {
      const text = String(this.#disk.durable("snap", name)?.whole()).split("\n")[0];
      verdict.require(
        "MarksAreTrue",
        text === `${epoch}` || this.#isDamaged,
        () => `${name} of s${this.#id} is ${text} in epoch ${epoch}`,
      );
    }

    this.#checkMark();
    this.#checkLogs();
    const snapshots = this.#listed("snap");
    if (snapshots.length > 0 && config.forceSync)
      this.#checkSnapshot(server, random.pick(snapshots));
  }

  /** The logs must be readable and in order, and hold each txn as it was proposed. */
  #checkLogs(): void {
    const log = this.#log();

    let wrong =
      log.damage[0] ?? (log.backwards[0] ? `${hex(log.backwards[0].zxid)} is out of order` : null);
    for (const [index, zxid] of log.zxids.entries()) {
      const differs = difference(decodeTxn(entryAt(log, index)), this.#ledger.at(zxid)?.txn);
      wrong ??= differs && `in ${hex(zxid)}, ${differs}`;
    }

    // A replay would not mind a wrong name, but a purge and Apache ZooKeeper go by the names.
    for (const { name, zxid } of this.#listed("log")) {
      const [first = zxid] = this.#log([name]).zxids;
      if (first !== zxid) wrong ??= `${name} begins with ${hex(first)}`;
    }

    this.#facts.verdict.require(
      "LogsAreWhole",
      wrong === null || this.#isDamaged,
      () => `on s${this.#id}, ${wrong}`,
    );
  }

  /** Recovers from a copy of the disk without the later snapshots, and compares the result. */
  #checkSnapshot(
    { config, database: live }: Server,
    { name, zxid }: { name: string; zxid: number },
  ): void {
    const { tolerance } = this.#facts;
    const disk = this.#disk.clone(LOSES_UNSYNCED);
    for (const later of this.#listed("snap")) {
      if (later.zxid > zxid) disk.remove("snap", later.name);
    }

    const database = new Database({
      digest: config.digestEnabled,
      extendedTypes: config.extendedTypesEnabled,
    });
    const harness = new StorageHarness(
      disk,
      { ...storageConfig(config), appliesOnlyCommitted: false },
      undefined,
      database,
    );
    harness.storage.recover();
    harness.settle();

    const complaint = harness.logMessages.find(
      ({ level, data }) =>
        level !== "info" &&
        level !== "debug" &&
        !(data?.["code"] === "DIGEST_MISMATCH" && tolerance.allows(this.#id, "DIGEST_MISMATCH")),
    )?.message;
    const last = database.lastProcessedZxid;

    // Across a gap in the logs, a recovery may fail or end early. It must never make up a tree.
    const hasGap = zxid < this.#receivedZxid;
    if (hasGap && (harness.lastZxid === undefined || last < this.#receivedZxid)) return;

    // A purge removes logs first. So a crash can leave a snapshot without them, which is refused.
    if (zxid < this.#oldestKeptZxid && harness.lastZxid === undefined) return;

    const wrong =
      complaint ??
      (last < live.lastProcessedZxid
        ? `the history ends at ${hex(last)}`
        : treeDifference(database, this.#ledger.at(last)!.tree));
    this.#facts.verdict.require(
      "SnapshotsRestore",
      wrong === null || this.#isDamaged,
      () => `from ${name} of s${this.#id}, ${wrong}`,
    );
  }

  /** Reads the named logs, or all. */
  #log(names?: readonly string[]): ServerLog {
    const files = [...this.#disk.files("log")]
      .filter(([name]) => names?.includes(name) ?? true)
      .map(([name, bytes]) => ({ name, size: bytes.length, read: () => bytes }));
    return logOfFiles(this.#id, "", files);
  }

  get #isDamaged(): boolean {
    return this.#facts.tolerance.allows(this.#id, "unreadable files");
  }

  /** The logs or the snapshots, oldest first, each with the zxid in its name. */
  #listed(area: "log" | "snap"): { name: string; zxid: number }[] {
    return [...this.#disk.files(area).keys()]
      .map((name) => ({ name, zxid: zxidIn(name) }))
      .filter(({ zxid }) => zxid >= 0)
      .sort((a, b) => a.zxid - b.zxid);
  }
}

/** The zxid in the name of a log or a snapshot; NaN for other files. */
function zxidIn(name: string): number {
  const [, digits = ""] = /^(?:log|snapshot)\.([0-9a-f]+)(\.gz|\.snappy)?$/.exec(name) ?? [];
  return Number.parseInt(digits, 16);
}
