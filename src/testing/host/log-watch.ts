/**
 * Observes what becomes of each txn at one simulated server, from the log files on its disk and the
 * txns in its tree. The lab draws its table of logs from this.
 */
import { lastUpTo } from "../../../spec/ensemble/lineage.ts";
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { LOG_HEADER_BYTES, RecordScanner } from "../../server/persistence/log/log-format.ts";
import type { SimServer } from "./sim-server.ts";

/**
 * What a server has done with a txn:
 * - `logged`: it is in the log, and not known to be committed
 * - `committed`: it is in the log, and committed
 * - `applied`: it is committed but not in this log, because the disk is slow or it came in a
 *   snapshot
 * - `truncated`: it was removed from the log
 * - `replaced`: it is still in a file, but the leader's snapshot has replaced that history
 */
export type TxnState = "logged" | "committed" | "applied" | "truncated" | "replaced";

/** The txns of one server. It takes the `changed` hook of the server's disk. */
export class LogWatch {
  readonly #machine: SimServer;

  /** The durable txns in each log file. */
  readonly #files = new Map<string, readonly Zxid[]>();

  readonly #logged = new Set<Zxid>();
  readonly #removed = new Set<Zxid>();
  readonly #committed = new Set<Zxid>();
  #lastCommitted = NO_ZXID;

  /** @param onLogged is called for each txn that has become durable here */
  constructor(machine: SimServer, onLogged: (zxid: Zxid) => void) {
    this.#machine = machine;

    machine.disk.changed = (area, name) => {
      if (area !== "log" || !name.startsWith("log.")) return;

      const before = this.#files.get(name) ?? [];
      const now = zxidsIn(machine.disk.durable(area, name)?.whole());
      this.#files.set(name, now);

      // A log only grows or shrinks at its end.
      for (const zxid of before.slice(now.length)) {
        this.#logged.delete(zxid);
        this.#removed.add(zxid);
      }
      for (const zxid of now.slice(before.length)) {
        this.#logged.add(zxid);
        onLogged(zxid);
      }
    };
  }

  /**
   * Finds out which of these txns the server has committed. Before an election a server applies its
   * whole log, committed or not, so its tree counts only while it serves.
   */
  updateCommits(among: readonly Zxid[]): void {
    const { server } = this.#machine;
    if (server === null || server.view.mode() === null) return;

    const last = server.view.lastProcessedZxid();
    if (last === this.#lastCommitted) return;
    this.#lastCommitted = last;

    const lineage = server.database.lineage.current;
    for (const zxid of among) {
      const isInHistory = lastUpTo(lineage, zxid) === zxid;
      if (isInHistory) this.#committed.add(zxid);
    }
  }

  /** null if this server has never had the txn. */
  stateOf(zxid: Zxid): TxnState | null {
    if (this.#committed.has(zxid)) return this.#logged.has(zxid) ? "committed" : "applied";
    if (this.#logged.has(zxid)) return zxid < this.#lastCommitted ? "replaced" : "logged";
    return this.#removed.has(zxid) ? "truncated" : null;
  }
}

function zxidsIn(file: Buffer | undefined): Zxid[] {
  if (file === undefined) return [];

  const scanner = new RecordScanner(file.length);
  scanner.reset(file, LOG_HEADER_BYTES);
  const zxids: Zxid[] = [];
  while (scanner.next()) zxids.push(scanner.zxid);
  return zxids;
}
