/**
 * What a server tells its operator when it refuses to go on with its files. Each message says what
 * is at stake, and names one command with the real paths of this server. `check-migration` gives
 * the same advice. `npm run check -- operators` types these commands and checks what they cost.
 */
import { type Comparison, isWholeEnsemble } from "../../../spec/ensemble/histories.ts";
import type { Period, Writer } from "../../../spec/ensemble/lineage.ts";
import { SNAPSHOT_AHEAD_OF_LOG } from "../../../spec/storage/recovery-setup.ts";
import { formatZxid, type ServerId, type Zxid } from "../../../spec/vocabulary.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { REPAIR_METADATA, votersIn } from "../persistence/epoch-metadata.ts";
import type { StorageFailure } from "../persistence/storage-facts.ts";
import type { ServerConfig } from "./config.ts";

/** Where a server has its settings and its files. */
export type ServerPaths = Pick<ServerConfig, "file" | "dataDir" | "dataLogDir">;

/** The codes with which a recovery says that snapshots, logs or epoch files are unusable. */
const DAMAGE_CODES: ReadonlySet<string> = new Set([
  "ACCEPTED_EPOCH_BEHIND",
  "BAD_EPOCH_FILE",
  "BAD_LOG_HEADER",
  "BAD_TXN",
  "CORRUPT_RECORD",
  "EPOCH_BEHIND_LOG",
  "LOG_GAP",
  "LOG_LOST",
  "LOG_TOO_SHORT",
  "LOG_WITHOUT_SNAPSHOT",
  "NO_VALID_SNAPSHOT",
  "SNAPSHOT_LOST",
  SNAPSHOT_AHEAD_OF_LOG,
  "TREE_DIFFERS",
  "TRUNC_INTO_SNAPSHOT",
  "UNFINISHED_REPAIR",
]);

/** Puts a path in quotes if a shell would otherwise change it. */
export function shellWord(path: string): string {
  return /^[\w./:@%+=,-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}

/** A command for this server's files, such as `zoetrope rejoin /conf/zoo.cfg`. */
export function commandFor({ file, dataDir }: ServerPaths, command: string): string {
  return `zoetrope ${command} ${shellWord(file ?? dataDir)}`;
}

/** The storage knows its files only as `snap/NAME` and `log/NAME`. This gives them their paths. */
export function withRealPaths(text: string, { dataDir, dataLogDir }: ServerPaths): string {
  return text.replace(
    /(?<![\w/.-])(snap|log)\/(?=\w)/g,
    (_, area) => `${area === "snap" ? dataDir : dataLogDir}/version-2/`,
  );
}

/** Completes a log message of the storage with real paths, and with advice if it needs some. */
export function forOperator(logMessage: LogMessage, paths: ServerPaths): LogMessage {
  const { code, cause } = logMessage.data ?? {};
  const advice =
    code === "DAMAGED" && cause !== "UNFINISHED_REPAIR"
      ? " If too few servers are intact, this command shows what can be saved: " +
        commandFor(paths, "salvage")
      : "";
  return { ...logMessage, message: withRealPaths(logMessage.message, paths) + advice };
}

/** Why the storage has stopped the server, and what to do. */
export function explainFailure(
  failure: StorageFailure,
  config: ServerPaths & Pick<ServerConfig, "standalone">,
): string {
  const sentence = withRealPaths(failure.message, config).replace(/[^.?]$/, "$&.");
  const advice = failure.advice ?? adviceForDamage(failure, config);

  // Some failures concern a whole directory, and name no file.
  const directory = failure.file.startsWith("log") ? config.dataLogDir : config.dataDir;
  const place = sentence.includes(directory) ? "" : ` The files are in ${directory}/version-2.`;
  const message = sentence + place;

  return advice === null ? message : `${message} ${advice}`;
}

function adviceForDamage(
  { code, wholeUpTo }: StorageFailure,
  config: ServerPaths & Pick<ServerConfig, "standalone">,
): string | null {
  if (!DAMAGE_CODES.has(code)) return null;

  if (!config.standalone) {
    return (
      "Check that the other servers have a leader. If they have none, see " +
      '"A majority is corrupt" in docs/guide/troubleshoot.md. ' +
      "If they have a leader, this server can take their data. Its present files are then " +
      "renamed, and writes that only these files have are lost. " +
      `For that, run: ${commandFor(config, "rejoin")}`
    );
  }

  if (code === SNAPSHOT_AHEAD_OF_LOG) return adviceForSnapshotAhead(config);

  if (wholeUpTo === undefined) {
    return (
      "This is the only server, so do not empty its directories. " +
      "Put the missing or corrupt snapshot back from a backup."
    );
  }

  const last = formatZxid(wholeUpTo);
  return (
    `The history is complete up to ${last}. If a log has only been moved or compressed, put it ` +
    `back. Otherwise continue from ${last}, which loses every later write and keeps a copy of ` +
    `the corrupt files. To do that, run: ${commandFor(config, `cut --after ${last}`)}`
  );
}

/** A cut needs an earlier snapshot and all logs since, but a salvage can do without them. */
export function adviceForSnapshotAhead(paths: ServerPaths): string {
  return (
    "If a log has only been moved, put it back. Otherwise continue from what is left, which " +
    "loses the later writes and keeps the present files. To do that, run: " +
    `${commandFor(paths, "salvage")} --apply --servers 1`
  );
}

/**
 * Why a learner keeps its history instead of taking its leader's.
 * @param periods those of the learner that the leader lacks, in whole or in part
 */
export function explainLoss(
  { lastCommon, lastAcknowledged, isCertain }: Comparison,
  periods: readonly Period[],
  paths: ServerPaths,
): string {
  const after = lastCommon > 0 ? `after ${formatZxid(lastCommon)} and ` : "";
  const changes = `changes of nodes ${after}up to ${formatZxid(lastAcknowledged)}`;
  const finding = isCertain
    ? `This server has ${changes}, which the leader lacks.`
    : `This server has ${changes}, and the files do not show whether the leader has them too.`;

  const isWrittenBy = (writer: Writer) => periods.some((period) => period.writer === writer);
  let cause =
    "Other servers have come back with empty, older or foreign files, or a part of the ensemble " +
    "has run without the rest.";
  if (isWrittenBy("standalone")) cause = "It has acknowledged them as a standalone server.";
  if (periods.at(-1)?.writer === "restore") {
    cause = "It has been restored, and the ensemble was founded without it.";
  }

  return `${finding} ${cause} ${lastCopyAdvice(paths)}`;
}

/** For a server that does not follow the winner of an election, who has no quorum yet. */
export function explainRefusedLeader(
  leader: ServerId,
  { lastAcknowledged, isCertain }: Comparison,
): string {
  const changes = `this server's changes of nodes (up to ${formatZxid(lastAcknowledged)})`;
  const reaction = "This server keeps its data and votes for another leader.";
  const seeGuide =
    'follow "This server has writes that the others lack" in docs/guide/troubleshoot.md.';

  // Servers with equal files may refuse each other in turn, and a rejoin takes a vote each time.
  if (!isCertain) {
    return (
      `Server ${leader} was elected, but the servers cannot check whether it has ` +
      `${changes}. The two may well have the same data. ${reaction} ` +
      `If no leader is found, ${seeGuide}`
    );
  }

  return (
    `Server ${leader} was elected, but it has another history, which lacks some of ${changes}. ` +
    `${reaction} If no leader is found, first start all servers that are down. ` +
    "If that does not help, and the server that logs this message has the right data, " +
    `stop server ${leader}, and run \`zoetrope rejoin\` there, with its zoo.cfg. ` +
    `Then start all servers. If you do not know which data is right, ${seeGuide}`
  );
}

/** For a repaired server whose leader's history ends at `kept`, or leaves its own there. */
export function explainForgottenTxns(kept: Zxid, committed: Zxid, paths: ServerPaths): string {
  return (
    `Before its repair, this server knew that the transactions up to ${formatZxid(committed)} ` +
    `were committed. Its leader lacks those after ${formatZxid(kept)}, so acknowledged writes ` +
    "may be lost. If you have given them up with `zoetrope rejoin`, nothing needs to be done. " +
    "Otherwise the other servers have come back with empty or older files. Check their volumes, " +
    `and keep the files damaged-* in ${paths.dataDir}/version-2 and with the logs. Then follow ` +
    '"Committed transactions are lost" in docs/guide/troubleshoot.md.'
  );
}

/** For a server whose data may be the only copy, or may not be needed. Only its operator knows. */
export function lastCopyAdvice(paths: ServerPaths): string {
  return (
    "This server may have the last copy, so it keeps its files. If you need its data, follow " +
    '"This server has writes that the others lack" in docs/guide/troubleshoot.md. ' +
    "If the other servers have the right data, give up this server's own writes: " +
    "stop it and run: " +
    commandFor(paths, "rejoin")
  );
}

/**
 * A server that belonged to an ensemble may lack writes that the others have acknowledged.
 * @returns why the server must not run standalone, or null if it may
 */
export function refusalToRunStandalone(
  epochMetadata: string | null,
  paths: ServerPaths,
): string | null {
  if (epochMetadata === REPAIR_METADATA) {
    return (
      `${paths.dataDir} belongs to an ensemble, and its history is incomplete because a repair ` +
      "has begun. Put the server.N lines back into the configuration, and start the server again."
    );
  }

  const voters = votersIn(epochMetadata);
  if (isWholeEnsemble(1, voters)) return null;

  return (
    `${paths.dataDir} belongs to an ensemble of the servers ${voters.join(", ")}. ` +
    "Alone, this server may lack writes that the others have acknowledged. " +
    `Put its server.N lines back. ${adviceWithoutOthers(paths)}`
  );
}

/** For a server that waits for voters that its configuration does not list any more. */
export function adviceWithoutOthers(paths: ServerPaths): string {
  return (
    "Only if those servers will never run again, continue without them and without the writes " +
    `that only they have. Stop this server and run: ${commandFor(paths, "force-new-ensemble")}`
  );
}

/** For a server whose data has another configuration than its files, as after a reconfig. */
export function adviceToObeyFiles(paths: ServerPaths): string {
  return (
    "To use only the configuration in the files, at the risk of losing writes that only other " +
    `servers have, stop this server and run: ${commandFor(paths, "force-new-ensemble")}`
  );
}

/** The end of a sentence about a lack of file descriptors. */
export const RAISE_FILE_LIMIT =
  "raise the limit of open files (ulimit -n, or LimitNOFILE in a unit of systemd)";

const REASONS_TO_WAIT = {
  "new ensemble": "A new ensemble needs all its voters once, because a missing one may have data.",
  "lost writes": "They may have acknowledged writes that no other server has.",
  "unchecked leader":
    "The leader may well have all writes, but it runs Apache ZooKeeper or an older Zoetrope, " +
    "which does not check that. So this empty server does not count for its quorum.",
} as const;

/** For a wait in which the only candidate has missed a reconfig that the servers `ahead` know. */
export function explainMissedReconfig(candidate: ServerId, ahead: readonly ServerId[]): string {
  return (
    `Server ${candidate} has missed a reconfig, so it does not vote for server ` +
    `${ahead.join(", ")}, which may have later writes. Start the other members. Or replace the ` +
    `server lines in the configuration of server ${candidate} by those of server ${ahead[0]}, ` +
    "and restart it."
  );
}

/** The voters for which an ensemble waits, and why. */
export interface WaitForData {
  readonly absent: readonly ServerId[];
  readonly empty: readonly ServerId[];

  /** Those whose history a restore or a standalone server has written. */
  readonly restored: readonly ServerId[];
  readonly cause: keyof typeof REASONS_TO_WAIT;

  /** The servers on which `force-new-ensemble` ends the wait. All of them may need it. */
  readonly commandOn: readonly ServerId[];
}

export function explainWait(
  { absent, empty, restored, cause, commandOn }: WaitForData,
  config: ServerPaths & Pick<ServerConfig, "serverId">,
): string {
  const list = (title: string, ids: readonly ServerId[]): string =>
    ids.length === 0 ? "" : `${title}: server ${ids.join(", ")}. `;

  const who =
    list("Missing", absent) +
    list("Empty", empty) +
    list("Restored or formerly standalone", restored);
  const remedy = absent.length > 0 ? "Start the missing servers." : "Check their volumes.";

  // Only the server that needs the command knows its paths.
  const command = commandOn.includes(config.serverId)
    ? "stop this server, run the following command, and start the server again. Repeat that on " +
      `each server that still asks for it: ${commandFor(config, "force-new-ensemble")}`
    : `run force-new-ensemble on server ${commandOn.join(", ")}, as the log there says.`;

  return (
    `The ensemble waits for servers with data. ${who}${REASONS_TO_WAIT[cause]} ${remedy} ` +
    `Only if their data is lost for good or never existed, continue without it: ${command}`
  );
}

/** A leader turns away one of Apache's servers, whose history it would erase. */
export function apacheHistoryAtStake(sid: ServerId, lastZxid: Zxid): LogMessage {
  return {
    level: "error",
    message:
      `Server ${sid} runs Apache ZooKeeper, and has data up to ${formatZxid(lastZxid)} that was ` +
      "written outside this ensemble. Joining would delete it, so that server is rejected. If " +
      "you need its data, stop all servers, and start the old ones with their former zoo.cfg. " +
      "Empty the directories of the added ones, which drops their writes, and add them again one " +
      "at a time. If you do not need its data, stop that server and empty its directories.",
    data: { code: "HISTORY_AT_STAKE", sid },
  };
}
