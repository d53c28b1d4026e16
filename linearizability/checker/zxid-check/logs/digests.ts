/**
 * Checks that equal histories led to equal trees. A digest is a hash of the whole tree. The digests
 * that servers reported for the same zxid must be equal, and those in logged txns and in snapshots
 * must be the ones that a replay of the merged log produces.
 */
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { OperatingError } from "../../../../src/common/errors.ts";
import { Database } from "../../../../src/server/tree/database.ts";
import type { History } from "../../../history/history.ts";
import type { Findings } from "../../findings/violation.ts";
import type { MergedLog } from "./merged-log.ts";
import { parseSnapshot } from "./parse-snapshot.ts";

/**
 * A snapshot received from a running leader may contain parts of up to this many txns after its
 * zxid. After replaying them, it is exact.
 */
const FUZZY_TXNS = 20_000;

/** Compares all digests. Those in logs and snapshots are compared only if `log` has no gaps. */
export function checkDigests(history: History, log: MergedLog | null, findings: Findings): void {
  checkReported(history, findings);
  if (log !== null && log.gaps.length === 0 && log.count > 0) new DigestCheck(log, findings).run();
}

/** Servers must have reported equal digests for equal zxids. */
function checkReported({ digests }: History, findings: Findings): void {
  /** By zxid: digests with the servers that reported them. */
  const reported = new Map<number, Map<string, Set<number>>>();
  for (const { zxid, digest, server } of digests) {
    const serversByDigest = reported.get(zxid) ?? new Map<string, Set<number>>();
    const servers = serversByDigest.get(digest) ?? new Set<number>();
    servers.add(server);
    serversByDigest.set(digest, servers);
    reported.set(zxid, serversByDigest);
  }

  /** The last zxid at which several servers reported the same digest. */
  let agreed = -1;
  for (const [zxid, serversByDigest] of [...reported].sort(([a], [b]) => a - b)) {
    if (serversByDigest.size === 1) {
      if ([...serversByDigest.values()][0]!.size > 1) agreed = zxid;
      continue;
    }

    // The digest that most servers reported is taken as the expected one.
    const [commonest, ...others] = [...serversByDigest].map(
      ([digest, servers]) => `${digest} on server ${[...servers].join(" and ")}`,
    );
    const since =
      agreed < 0
        ? ""
        : ` They last agreed at ${formatZxid(agreed as Zxid)}: see what was written after it.`;
    findings.add({
      property: "I10 digests agree",
      rule: "digests",
      anomaly: "servers with different trees",
      summary:
        "The servers have different znodes after the same transaction, " +
        `${formatZxid(zxid as Zxid)}. The digest (checksum) of the tree is ` +
        `${[commonest, ...others].join(", ")}.${since}`,
      expected: commonest!,
      actual: others.join(", "),
      ops: [],
      line: -1,
      zxid,
    });
  }
}

/** Replays all txns with the server's own tree, since the reference tree computes no digest. */
class DigestCheck {
  readonly #log: MergedLog;
  readonly #findings: Findings;

  constructor(log: MergedLog, findings: Findings) {
    this.#log = log;
    this.#findings = findings;
  }

  run(): void {
    const snapshotDigests = this.#snapshotDigests();
    // If the servers do not compute digests, there is nothing to compare.
    if (snapshotDigests.size === 0 && !this.#hasDigests()) return;

    const database = new Database({ extendedTypes: true });
    let differs = false;
    for (let row = 0; row < this.#log.count; row++) {
      const txn = this.#log.txn(row);
      database.apply(txn);

      // Only the first difference is reported, since the later ones follow from it.
      if (!differs && txn.digest !== null && !database.agreesWith(txn.digest)) {
        differs = true;
        this.#findings.add({
          property: "I10 digests agree",
          rule: "digests",
          anomaly: "digest in the log differs",
          summary:
            `With transaction ${formatZxid(txn.zxid)}, the leader logged a digest (checksum) of ` +
            "its tree. But the logged transactions lead to another tree.",
          ops: [],
          line: -1,
          zxid: txn.zxid,
        });
      }

      for (const { name, digest } of snapshotDigests.get(txn.zxid) ?? []) {
        if (database.agreesWith(digest)) continue;
        this.#findings.add({
          property: "I9 snapshots restore the tree",
          rule: "digests",
          anomaly: "snapshot with another tree",
          summary:
            `A server that starts from ${name} gets wrong znodes. After transaction ` +
            `${formatZxid(txn.zxid)}, they differ from those that the log alone gives.`,
          ops: [],
          line: -1,
          zxid: txn.zxid,
        });
      }
    }
  }

  #hasDigests(): boolean {
    for (let row = 0; row < this.#log.count; row++) {
      if (this.#log.txn(row).digest !== null) return true;
    }
    return false;
  }

  /**
   * Loads the newest snapshot of each server, and replays txns on it until it is no longer fuzzy.
   * Returns the resulting digests by the zxid that was reached.
   */
  #snapshotDigests(): Map<number, { name: string; digest: Database["digest"] }[]> {
    const snapshotDigests = new Map<number, { name: string; digest: Database["digest"] }[]>();
    for (const { name, snapshots, final } of this.#log.logs) {
      const newest = snapshots.findLast(({ zxid }) => zxid > 0);
      if (newest === undefined || !final) continue;

      const restored = this.#restore(newest.read(), newest.zxid);
      if (restored === null) continue;
      snapshotDigests.set(restored.zxid, [
        ...(snapshotDigests.get(restored.zxid) ?? []),
        { name: `${newest.name} of ${name}`, digest: restored.digest },
      ]);
    }
    return snapshotDigests;
  }

  /**
   * Loads a snapshot and replays the following txns. Returns null if the snapshot is incomplete,
   * which is normal in runs with disk faults, or if the log does not reach far enough.
   */
  #restore(snapshot: Buffer, zxid: Zxid): { zxid: Zxid; digest: Database["digest"] } | null {
    const database = new Database({ extendedTypes: true });
    try {
      const settled = Math.max(parseSnapshot(snapshot, database)?.zxid ?? zxid, zxid);
      const from = this.#log.find(zxid);
      const named = this.#log.find(settled);
      if (from < 0 || named < 0) return null;

      const to = Math.min(named + FUZZY_TXNS, this.#log.count - 1);
      for (let row = from + 1; row <= to; row++) database.apply(this.#log.txn(row));
      return { zxid: this.#log.zxids[to] as Zxid, digest: database.digest };
    } catch (error) {
      if (error instanceof OperatingError) return null;
      throw error;
    }
  }
}
