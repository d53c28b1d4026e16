/**
 * The work of `zoetrope salvage`: finds the best among the copies that the servers of an ensemble
 * have of its history, tells what the other copies have beyond it, and makes it the beginning of a
 * new history. The copies are compared as a leader compares its learners' histories with its own
 * (spec/ensemble/histories.ts), because equal zxids do not prove that they belong together.
 */
import {
  compareStamps,
  type Finding,
  type HistoryEnd,
  isOnlyRestored,
  lossBy,
  mayTrustZxids,
  relationOf,
  type Stamp,
} from "../../../spec/ensemble/histories.ts";
import { areForeign } from "../../../spec/ensemble/identity.ts";
import { UNFINISHED_REPAIR } from "../../../spec/storage/recovery-setup.ts";
import { formatZxid, type ServerId, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import { originIn, votersIn } from "../../server/persistence/epoch-metadata.ts";
import { logsFrom } from "../../server/persistence/file-names.ts";
import {
  findInTree,
  originWithoutEpochFile,
  readHistoryEnd,
  stampOf,
} from "../../server/persistence/history-end.ts";
import { beginHistory, firstZxidAfter } from "../../server/persistence/new-history.ts";
import { placed, setAside } from "../../server/persistence/set-aside.ts";
import type { StorageConfig, StorageFailure } from "../../server/persistence/storage-facts.ts";
import type { Database } from "../../server/tree/database.ts";
import type { Lineage } from "../../server/tree/lineage.ts";
import { lastKnownIn, verdictOn } from "./damage.ts";
import type { DataDirectory } from "./data-directory.ts";
import { runJob } from "./disk-calls.ts";
import { Refusal } from "./refusal.ts";

/** One server's copy of the history, with the result of a trial recovery. */
export interface Copy {
  /** How the operator has named the server. */
  readonly where: string;
  readonly directory: DataDirectory;
  /** Why a server does not start from these files alone; null if it does. */
  readonly failure: StorageFailure | null;
  /** The part of the history that is whole. */
  readonly end: HistoryEnd;
  /** Where its epochs have ended, as far as the files tell. */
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

  const origin =
    epochFiles.currentEpoch === null
      ? originWithoutEpochFile(database.tree, reach)
      : originIn(epochFiles.epochMetadata);

  if (reach < 0) database.clear();
  const logs = reach < 0 ? [] : await directory.logs();
  const end = await runJob(
    readHistoryEnd(directory.disk, logs, database, { origin, lastZxid: reach }),
  );

  return {
    where,
    directory,
    failure,
    end,
    lineage: database.lineage,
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
  if (best === undefined || best.end.lastZxid <= 0) {
    const hasOthers = copies.some((copy) => isBeingRepaired(copy) && copy.end.lastZxid > 0);
    throw new Refusal(
      hasOthers
        ? CHOOSE_YOURSELF
        : "None of these directories has usable data to continue from. Restore a backup.",
    );
  }
  const { database } = await best.directory.treeAt(best.end.lastZxid);

  const losses: string[] = [];
  for (const copy of copies) {
    const { isOtherHistory, loss } = await compare(copy, best, database);
    if (isOtherHistory && loss !== null && chosen === undefined) {
      throw new Refusal(
        `The files do not show that the history of ${copy.where} is a part of that of ` +
          `${best.where}, and only one of them can be continued. Nothing has been changed. ` +
          "See whether their nodes differ with `zoetrope compare`, and choose one with --from.",
      );
    }
    if (loss !== null) losses.push(loss);
  }

  const isFurther = (copy: Copy) => isBeingRepaired(copy) && copy.end.lastZxid > best.end.lastZxid;
  if (chosen === undefined && copies.some(isFurther)) losses.push(CHOOSE_YOURSELF);

  // Clients may have seen txns that are lost, so the new history begins above all known zxids.
  const newestKnown = Math.max(...copies.map(({ lastKnown }) => lastKnown)) as Zxid;
  return { best, database, losses, firstZxid: firstZxidAfter(newestKnown) };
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
  const reachOf = ({ end }: Copy): Zxid => (isOnlyRestored(end) ? end.changedUpTo : end.lastZxid);

  const eligible = copies.filter((copy) => !isBeingRepaired(copy));
  return eligible.sort((a, b) => reachOf(b) - reachOf(a))[0];
}

/** What is lost of one copy if the ensemble continues from the best one, whose tree is given. */
async function compare(
  copy: Copy,
  best: Copy,
  database: Database,
): Promise<{ readonly isOtherHistory: boolean; readonly loss: string | null }> {
  const { where, end, lastKnown } = copy;
  const lastShared = best.lineage.lastUpTo(Math.min(lastKnown, best.end.lastZxid) as Zxid);

  const findings = {
    lastTxn: await find(end.lastTxn, best, database),
    lastChange: await find(end.lastChange, best, database),
  };

  // The zxids of one ensemble are enough to choose a copy. But only a txn that was found shows that
  // nothing is lost: a copy that has run as an ensemble of one has the same id.
  const relation = copy === best || end.lastZxid <= 0 ? "shared" : relationOf(findings, false);
  const areOfOneEnsemble = !areForeign(copy.ensembleId, best.ensembleId);
  const trustsZxids = mayTrustZxids([end.origin, best.end.origin], areOfOneEnsemble);
  const isOtherHistory = relation !== "shared" && relationOf(findings, trustsZxids) !== "shared";

  if (!isOtherHistory && lastShared < lastKnown) {
    const range = `after ${formatZxid(lastShared)}, up to ${formatZxid(lastKnown)}`;
    return { isOtherHistory, loss: `Lost: the transactions of ${where} ${range}.` };
  }
  if (relation === "shared") return { isOtherHistory, loss: null };

  // Whatever lies behind damage may be a change too.
  const changedUpTo = lastKnown > end.lastZxid ? lastKnown : end.changedUpTo;
  const found = lossBy({
    own: { ...end, changedUpTo },
    committed: lastKnown,
    relation,
    lastShared,
  });
  if (found === null) return { isOtherHistory, loss: null };

  const loss =
    `${found.isCertain ? "Lost" : "Perhaps lost"}: the history of ${where}, ` +
    `with changes of nodes up to ${formatZxid(found.upTo)}. ` +
    `The files do not show that it is a part of the history of ${best.where}.`;
  return { isOtherHistory, loss };
}

/** Looks for the txn of a stamp in the tree and in the logs of the best copy. */
async function find(stamp: Stamp | null, best: Copy, { tree }: Database): Promise<Finding> {
  if (stamp === null) return "unknown";

  const isInHistory =
    stamp.zxid <= best.end.lastZxid && best.lineage.lastUpTo(stamp.zxid) === stamp.zxid;
  if (!isInHistory) return "unknown";

  let finding = findInTree(tree, stamp);
  const logs = logsFrom(await best.directory.logs(), stamp.zxid).slice(0, 1);
  await best.directory.walk(logs, ({ zxid, entry }) => {
    if (zxid === stamp.zxid) finding = compareStamps(stamp, stampOf(zxid, entry));
    return zxid < stamp.zxid;
  });
  return finding;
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
