/** Finds the first damaged or missing part of a history, which prevents a server from starting. */
import { formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { timeOfEntry } from "../../common/protocol/txn.ts";
import { COMMIT_MARK_FILE, CommitMark } from "../../server/persistence/commit-mark.ts";
import { logsFrom } from "../../server/persistence/file-names.ts";
import { follows, judgeTail, RecordScanner } from "../../server/persistence/log/log-format.ts";
import { leapsOver } from "../../server/persistence/log/log-replay.ts";
import type { LogEnd } from "../../server/persistence/log/log-walk.ts";
import type { DataDirectory } from "./data-directory.ts";
import { read } from "./disk-calls.ts";

/** Complete txns after the damage, which a replay does not reach. */
interface Unreachable {
  readonly count: number;
  readonly first: Zxid;
  readonly last: Zxid;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Damage {
  /** The last txn that a replay reaches; NO_ZXID if there is no snapshot to begin with. */
  readonly after: Zxid;
  /** "log.5 at offset 1200: a damaged record". */
  readonly what: string;
  /** null if there are no complete txns after the damage; part of a txn may still be lost. */
  readonly behind: Unreachable | null;
}

/**
 * @returns null if nothing is damaged: everything after the newest complete snapshot is readable, except possibly an
 * incomplete last record
 */
export async function findDamage(directory: DataDirectory): Promise<Damage | null> {
  // A running server writes the mark after the log, so it is read before.
  const committed = await new Promise<Zxid>((resolve) =>
    new CommitMark(directory.disk).read(new Set([COMMIT_MARK_FILE]), resolve),
  );
  const snapshots = await directory.snapshots();
  let after = NO_ZXID;
  const reasons: string[] = [];
  for (const file of snapshots) {
    const reason = await directory.problemOf(file);
    if (reason === null) {
      after = file.zxid;
      break;
    }
    reasons.push(`${file.name}: ${reason}`);
  }
  if (after === NO_ZXID && reasons.length > 0)
    return { after, what: `No snapshot can be loaded (${reasons.join("; ")})`, behind: null };
  const newer = snapshots.map(({ zxid }) => zxid).filter((zxid) => zxid > after);
  const logs = logsFrom(await directory.logs(), (after + 1) as Zxid);
  const lost = new Lost();
  let what: string | null = null;
  for (const log of logs) {
    const ends = await directory.walk([log], ({ zxid, entry, offset }) => {
      if (what === null && zxid > after && !(follows(after, zxid) && !leapsOver(newer, after, zxid)))
        what = `${log.name} at offset ${offset}: it continues with ${formatZxid(zxid)}, but earlier txns are missing`;
      if (what !== null) lost.add(zxid, entry);
      else if (zxid > after) after = zxid;
      return true;
    });
    const rest = await restOf(directory, ends[0]!);
    if (what === null && judgeTail(rest, after) === "corrupt")
      what = `${log.name} at offset ${ends[0]!.length}: a damaged record`;
    if (what !== null) lost.search(rest);
  }
  const unusable = snapshots.find(({ zxid }) => zxid > after);
  if (what === null && unusable !== undefined) what = `${unusable.name} is incomplete, and the logs end before it`;
  if (what === null && after < committed)
    what = `The log ends too early: lastCommitted says that it had the txn ${formatZxid(committed)}`;
  return what === null ? null : { after, what, behind: lost.found };
}

async function restOf({ disk }: DataDirectory, { file, length, exact }: LogEnd): Promise<Buffer> {
  return exact || file.size <= length ? Buffer.alloc(0) : read(disk, "log", file.name, length, file.size - length);
}

class Lost {
  found: Unreachable | null = null;

  add(zxid: Zxid, entry: Buffer): void {
    const ms = timeOfEntry(entry);
    const { count, first, fromMs } = this.found ?? { count: 0, first: zxid, fromMs: ms };
    this.found = { count: count + 1, first, last: zxid, fromMs, toMs: ms };
  }

  /** Finds complete records at any position. */
  search(bytes: Buffer): void {
    const scanner = new RecordScanner(bytes.length);
    for (let at = 0; at < bytes.length; at++) {
      // The upper half of the checksum is zero in every record.
      if (bytes[at] !== 0 || bytes[at + 3] !== 0) continue;
      scanner.reset(bytes, at);
      if (!scanner.next()) continue;
      this.add(scanner.zxid, scanner.entry);
      at = scanner.offset - 1;
    }
  }
}
