/** Follows one server's log, from the files on its disk and the txns in its tree. */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { LOG_HEADER_BYTES, RecordScanner } from "../../server/persistence/log/log-format.ts";
import type { SimServer } from "./sim-server.ts";

/**
 * "applied": committed, but not in this log, because the disk is slow or the txn came in a
 * snapshot. "replaced": still in a file, but the leader's snapshot has replaced that history.
 */
export type TxnState = "logged" | "committed" | "applied" | "truncated" | "replaced";

export class LogWatch {
  readonly #machine: SimServer;
  readonly #files = new Map<string, readonly Zxid[]>();
  readonly #logged = new Set<Zxid>();
  readonly #removed = new Set<Zxid>();
  readonly #committed = new Set<Zxid>();
  #lastCommitted = NO_ZXID;

  /** @param appeared is told of each txn that has become durable here */
  constructor(machine: SimServer, appeared: (zxid: Zxid) => void) {
    this.#machine = machine;
    machine.disk.changed = (area, name) => {
      if (area !== "log" || !name.startsWith("log.")) return;
      const before = this.#files.get(name) ?? [];
      const now = zxidsIn(machine.disk.durable(area, name)?.whole());
      this.#files.set(name, now);
      for (const zxid of before.slice(now.length)) {
        this.#logged.delete(zxid);
        this.#removed.add(zxid);
      }
      for (const zxid of now.slice(before.length)) {
        this.#logged.add(zxid);
        appeared(zxid);
      }
    };
  }

  /**
   * A server applies its whole log for an election, so only the tree of one that serves tells what
   * is committed.
   */
  noteCommits(among: readonly Zxid[]): void {
    const { server } = this.#machine;
    if (server === null || server.view.mode() === null) return;
    const last = server.view.lastProcessedZxid();
    if (last === this.#lastCommitted) return;
    this.#lastCommitted = last;
    for (const zxid of among) if (server.replica.lastUpTo(zxid) === zxid) this.#committed.add(zxid);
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
