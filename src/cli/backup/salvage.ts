/**
 * The work of `zoetrope salvage`: finds the best among the copies that the servers of an ensemble
 * have of its history, tells what the other copies have beyond it, and makes it the beginning of a
 * new history. The copies are compared as a leader compares its learners' histories with its own
 * (spec/ensemble/lineage.ts), because equal zxids do not prove that they belong together.
 */
import { isOnlyRestored, type Origin, originOf } from "../../../spec/ensemble/histories.ts";
import { areForeign } from "../../../spec/ensemble/identity.ts";
import {
  isAlone,
  type Lineage,
  lastUpTo,
  periodsAfter,
  reuseZxids,
} from "../../../spec/ensemble/lineage.ts";
import { SNAPSHOT_AHEAD_OF_LOG, UNFINISHED_REPAIR } from "../../../spec/storage/recovery-setup.ts";
import { formatZxid, type ServerId, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import { originIn, votersIn } from "../../server/persistence/epoch-metadata.ts";
import { beginHistory, firstZxidAfter } from "../../server/persistence/new-history.ts";
import { placed, setAside } from "../../server/persistence/set-aside.ts";
import type { StorageConfig, StorageFailure } from "../../server/persistence/storage-facts.ts";
import type { Database } from "../../server/tree/database.ts";
import { lastCommonIn } from "./compare.ts";
import { lastKnownIn } from "./damage.ts";
import type { DataDirectory } from "./data-directory.ts";
import { runJob } from "./disk-calls.ts";
import { Refusal } from "./refusal.ts";
import { verdictOn } from "./trial-recovery.ts";

/** One server's copy of the history, with the result of a trial recovery. */
export interface Copy {
  /** How the operator has named the server. */
  readonly where: string;
  readonly directory: DataDirectory;
  /** Why a server does not start from these files alone; null if it does. */
  readonly failure: StorageFailure | null;
  readonly origin: Origin;
  /** The end and the lineage of the part of the history that is whole. */
  readonly lastZxid: Zxid;
  readonly lineage: Lineage;
  /** The newest txn that the files mention, even if it lies behind damage. */
  readonly lastKnown: Zxid;
  readonly ensembleId: string | null;
  /** The voters under which the history was last written; none if that is unknown. */
  readonly voters: readonly ServerId[];
}

/** Tries a recovery of one server's files. */
export async function examine(
  where: string,
  directory: DataDirectory,
  config: StorageConfig,
): Promise<Copy> {
  const { failure, reach, database, ensembleId } = await verdictOn(directory, config);
  const epochFiles = await directory.readEpochFiles();

  if (reach < 0) database.clear();
  const lineage = database.lineage.current;

  return {
    where,
    directory,
    failure,
    origin:
      epochFiles.currentEpoch === null ? originOf(lineage) : originIn(epochFiles.epochMetadata),
    lastZxid: reach,
    lineage,
    lastKnown: await lastKnownIn(directory, reach),
    ensembleId: ensembleId ?? epochFiles.ensembleId,
    voters: votersIn(epochFiles.epochMetadata),
  };
}

/** What a salvage will do. */
export interface SalvagePlan {
  readonly best: Copy;
  /** The tree of that copy. */
  readonly database: Database;
  /** A sentence for each copy that has writes which the best one lacks, and how to keep them. */
  readonly losses: readonly string[];
  readonly firstZxid: Zxid;
}

/**
 * @param chosen the copy that the operator wants; by default, the one that reaches furthest
 * @throws Refusal if there is no history, or if only the operator can choose among several
 */
export async function planSalvage(copies: readonly Copy[], chosen?: Copy): Promise<SalvagePlan> {
  const best = chosen ?? furthestOf(copies);
  if (best === undefined || best.lastZxid <= 0) {
    const hasOthers = copies.some((copy) => isBeingRepaired(copy) && copy.lastZxid > 0);
    throw new Refusal(
      hasOthers
        ? CHOOSE_YOURSELF
        : "None of these directories has usable data to continue from. Restore a backup.",
    );
  }
  const { database, isExact } = await treeOf(best);

  const losses: string[] = [];
  if (!isExact) {
    losses.push(
      `Incomplete: the snapshot of ${best.where} contains parts of transactions after ` +
        `${formatZxid(best.lastZxid)}, whose log is lost. A multi may be applied only in part.`,
    );
  }
  for (const copy of copies) {
    const { isOtherHistory, loss } = await compare(copy, best);
    if (isOtherHistory && loss !== null && chosen === undefined) {
      throw new Refusal(
        `The files do not show that the history of ${copy.where} is a part of that of ` +
          `${best.where}, and only one of them can be continued. Nothing was changed. ` +
          "See whether their nodes differ with `zoetrope compare`, and choose one with --from.",
      );
    }
    if (loss !== null) losses.push(loss);
  }

  const isFurther = (copy: Copy) => isBeingRepaired(copy) && copy.lastZxid > best.lastZxid;
  if (chosen === undefined && copies.some(isFurther)) losses.push(CHOOSE_YOURSELF);

  // Clients may have seen txns that are lost, so the new history begins above all known zxids.
  const newestKnown = Math.max(...copies.map(({ lastKnown }) => lastKnown)) as Zxid;
  return { best, database, losses, firstZxid: firstZxidAfter(newestKnown) };
}

/** A snapshot that is ahead of its log is used only if no earlier one leads to the same txn. */
async function treeOf(copy: Copy): Promise<{ database: Database; isExact: boolean }> {
  const { directory, lastZxid, failure } = copy;
  try {
    const { database } = await directory.treeAt(lastZxid);
    return { database, isExact: true };
  } catch (error) {
    if (!(error instanceof Refusal) || failure?.code !== SNAPSHOT_AHEAD_OF_LOG) throw error;

    const { database } = await directory.recover();
    return { database, isExact: false };
  }
}

/** Such a server may have a wrong tree, or only the beginning of its leader's. */
function isBeingRepaired({ failure }: Copy): boolean {
  return failure?.code === UNFINISHED_REPAIR.code;
}

const CHOOSE_YOURSELF =
  "A server that waits for its leader's history is never chosen by default, because its tree may " +
  "be wrong. If you have only run `zoetrope rejoin` on it, its files are as before: " +
  "choose it with --from.";

function furthestOf(copies: readonly Copy[]): Copy | undefined {
  // The late epoch of a restored server says nothing about the age of its tree.
  const reachOf = ({ origin, lineage, lastZxid }: Copy): Zxid =>
    isOnlyRestored(origin, lineage) ? lineage.lastChange : lastZxid;

  const eligible = copies.filter((copy) => !isBeingRepaired(copy));
  return eligible.sort((a, b) => reachOf(b) - reachOf(a))[0];
}

/** What is lost of one copy if the ensemble continues from the best one. */
async function compare(
  copy: Copy,
  best: Copy,
): Promise<{ readonly isOtherHistory: boolean; readonly loss: string | null }> {
  const { where, lineage, lastZxid, lastKnown } = copy;
  const { common } = await lastCommonIn(lineage, best.lineage, best.directory);

  // Zab itself leaves txns behind that were never committed. Those make no other history.
  const hasGoneOnAlone = [copy, best].some((one) =>
    periodsAfter(one.lineage, common).some(isAlone),
  );
  const hasRunApart =
    hasGoneOnAlone ||
    areForeign(copy.ensembleId, best.ensembleId) ||
    reuseZxids(lineage, best.lineage, common);
  const isOtherHistory = hasRunApart && common < lastZxid;

  // Of the txns behind damage, only the zxids are known. Any of them may have been a change.
  const isDamaged = lastKnown > lastZxid;
  const trustsZxids = !hasRunApart && common >= lastZxid;
  const kept = trustsZxids ? lastUpTo(best.lineage, lastKnown) : common;
  const lostUpTo = isOtherHistory && !isDamaged ? lineage.lastChange : lastKnown;
  if (kept >= lostUpTo) return { isOtherHistory, loss: null };

  const range = `after ${formatZxid(kept)}, up to ${formatZxid(lostUpTo)}`;
  const loss = isOtherHistory
    ? `Lost: the changes of nodes of ${where} ${range}. ` +
      `The files do not show that they are a part of the history of ${best.where}.`
    : `Lost: the transactions of ${where} ${range}.`;
  return { isOtherHistory, loss };
}

/**
 * Writes the new history into one directory, and renames the old files with `prefix`. The new
 * history is written first, so an interrupted command can be repeated.
 */
export async function replaceHistory(
  directory: DataDirectory,
  { database, firstZxid }: SalvagePlan,
  prefix: string,
  environment: Environment,
): Promise<void> {
  const { disk } = directory;
  const oldFiles = [
    ...placed("log", await directory.logs()),
    ...placed("snap", await directory.snapshots()),
  ];

  await runJob(beginHistory({ disk, database, zxid: firstZxid, environment }));
  await runJob(setAside(disk, oldFiles, prefix));
}
