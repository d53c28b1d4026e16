/** `zoetrope inspect WHERE`: shows the content of logs and snapshots, and who wrote a node. */

import {
  formatSessionId,
  formatZxid,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { decodeTxn, type Txn, timeOfEntry } from "../../../common/protocol/txn.ts";
import { escapeControls } from "../../../common/untrusted-text.ts";
import type { LogFile, SnapshotFile } from "../../../server/persistence/file-names.ts";
import { nodesBelow } from "../../../server/tree/data-tree.ts";
import type { Database } from "../../../server/tree/database.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { stderr, stdout } from "../../output.ts";
import type { DataDirectory, Gap } from "../data-directory.ts";
import { Refusal } from "../refusal.ts";
import { aclText, dataText, describeTxn, NodeHistory } from "../txn-text.ts";
import { momentOf, openDirectory, placeOf } from "./places.ts";

export const inspectCommandLine = commandLine(
  "zoetrope inspect",
  `Shows the content of logs and snapshots: of a server (running or not), a backup, or Apache
  ZooKeeper. Changes nothing.

  Without options, it lists the files and the period that each file covers. For a single log, it
  lists the transactions, and for a single snapshot the nodes.`,
)
  .argument(
    "<where>",
    "a zoo.cfg, a data directory, a backup, or one log or snapshot (compressed ones too)",
  )
  .option("--txns", "list every transaction: its time, zxid, session, cxid, and what it changed")
  .option("--node <path>", "show who created, changed and deleted a node, and when")
  .option("--nodes", "list every node")
  .option(
    "--at <moment>",
    "with --nodes: the tree at this time (2026-12-18T09:30:00Z) or zxid (0x500000012); " +
      "default: the newest",
  )
  .option("--json", "print one JSON object per line, with data in base64");

/** Makes the line for one result, either from its data for programs or from its text. */
type Format = (row: Readonly<Record<string, unknown>>, text: string) => string;

/** Returns the exit code: 1 if a file is corrupt or missing, or no txn wrote the `--node`. */
export async function inspect(
  where: string,
  options: OptionsOf<typeof inspectCommandLine>,
): Promise<number> {
  const format: Format = (row, text) => escapeControls(options.json ? JSON.stringify(row) : text);

  const { dirs, file } = placeOf(where);
  await using open = openDirectory(dirs);
  const { directory } = open;
  const logs = (await directory.logs()).filter(({ name }) => file === null || name === file);
  const snapshot = (await directory.snapshots()).find(({ name }) => name === file);

  // A single log has only txns, and a single snapshot only nodes.
  const readsLogs = options.txns || options.node !== undefined || (file !== null && !snapshot);
  const showsTree = options.nodes || snapshot !== undefined;
  if ((readsLogs && showsTree) || (options.txns && options.node !== undefined)) {
    throw new Refusal("Give only one of --txns and --node, for logs, and --nodes, for a tree.");
  }
  if (options.at !== undefined && (!showsTree || file !== null)) {
    throw new Refusal("--at can be used only with --nodes, and only for a whole directory.");
  }

  if (snapshot !== undefined) {
    await stdout.printLines(nodeLines((await directory.treeIn(snapshot)).database, format));
    return 0;
  }
  if (showsTree) {
    const at = options.at === undefined ? null : await momentOf(directory, options.at);
    const { database, zxid, remarks } = await directory.treeAt(at);
    for (const { message } of remarks) stderr.print(`${message}\n`);
    if (!options.json) stdout.print(`The tree at ${formatZxid(zxid)}:\n`);
    await stdout.printLines(nodeLines(database, format));
    return 0;
  }

  let isSuccess = true;
  if (options.node !== undefined) {
    isSuccess = await printNodeHistory(directory, logs, options.node, format);
  } else if (readsLogs) {
    await stdout.printLines(txnLines(directory, logs, format));
  } else {
    await stdout.printLines(
      summaryLines(directory, format, () => {
        isSuccess = false;
      }),
    );
  }

  if (stdout.isClosed) return isSuccess ? 0 : 1;

  const corruptions = await directory.corruptionIn(logs);
  for (const it of corruptions) stderr.print(`${it} The rest of that log is not shown.\n`);
  if (corruptions.length > 0) return 1;

  for (const { kind, message } of await gapsOf(directory, logs, file)) {
    stderr.print(`${message}\n`);
    isSuccess &&= kind === "received";
  }

  const problem = file === null ? await directory.replayProblem() : null;
  if (problem !== null) stderr.print(`${problem}\n`);
  return isSuccess && problem === null ? 0 : 1;
}

/** The gaps in all logs. For a single `file`, only the next log shows that its end is missing. */
async function gapsOf(
  directory: DataDirectory,
  logs: readonly LogFile[],
  file: string | null,
): Promise<Gap[]> {
  if (file === null) return directory.gapsIn(logs);

  const withNext = (await directory.logs()).filter(({ zxid }) => zxid >= logs[0]!.zxid).slice(0, 2);
  return (await directory.gapsIn(withNext)).filter(({ kind }) => kind === "truncated");
}

async function* summaryLines(
  directory: DataDirectory,
  format: Format,
  onUnusable: () => void,
): AsyncGenerator<string> {
  for (const snapshot of (await directory.snapshots()).reverse()) {
    yield await snapshotSummary(directory, snapshot, format).catch((error: unknown) => {
      if (!(error instanceof Refusal)) throw error;

      onUnusable();
      const { name: file, size: bytes } = snapshot;
      return format({ file, bytes, problem: error.message }, error.message);
    });
  }
  for (const log of await directory.logs()) yield await logSummary(directory, log, format);
}

async function snapshotSummary(
  directory: DataDirectory,
  file: SnapshotFile,
  format: Format,
): Promise<string> {
  const { name, size } = file;
  const { database, showsUpTo } = await directory.treeIn(file);

  const nodes = database.tree.descendantCount(database.tree.root) + 1;
  const sessions = database.sessions.size;
  const upTo = formatZxid(showsUpTo);

  return format(
    { file: name, bytes: size, nodes, sessions, upTo },
    `${name}  ${size} bytes  ${nodes} nodes, ${sessions} sessions, changes up to ${upTo}`,
  );
}

async function logSummary(directory: DataDirectory, log: LogFile, format: Format): Promise<string> {
  // The zxids and times of the first and the last txn; null if the log has none.
  let first: string | null = null;
  let last: string | null = null;
  let from: string | null = null;
  let to: string | null = null;
  let txns = 0;

  const [end] = await directory.walk([log], ({ zxid, entry }) => {
    txns++;
    last = formatZxid(zxid);
    to = formatTime(timeOfEntry(entry));
    first ??= last;
    from ??= to;
    return true;
  });

  const { name: file } = log;
  const bytes = end?.length ?? 0;
  const contents =
    txns === 0 ? "no transactions" : `${txns} transactions, ${first} to ${last}, ${from} to ${to}`;
  return format(
    { file, bytes, txns, first, last, from, to },
    `${file}  ${bytes} bytes  ${contents}`,
  );
}

async function* txnLines(
  directory: DataDirectory,
  logs: readonly LogFile[],
  format: Format,
): AsyncGenerator<string> {
  for await (const txn of txnsIn(directory, logs)) {
    const what = describeTxn(txn);
    yield format({ ...whoAndWhen(txn), what }, `${whoAndWhenText(txn)}  ${what}`);
  }
}

async function* txnsIn(directory: DataDirectory, logs: readonly LogFile[]): AsyncGenerator<Txn> {
  for await (const batch of directory.batches(logs)) {
    for (const { entry } of batch) yield decodeTxn(entry);
  }
}

/** Prints every change of one node, and returns whether there was any. */
async function printNodeHistory(
  directory: DataDirectory,
  logs: readonly LogFile[],
  path: string,
  format: Format,
): Promise<boolean> {
  const history = new NodeHistory(path);
  let wasWritten = false;

  async function* lines(): AsyncGenerator<string> {
    for await (const txn of txnsIn(directory, logs)) {
      for (const { action, details } of history.changes(txn)) {
        wasWritten = true;
        yield format(
          { ...whoAndWhen(txn), action, details },
          `${whoAndWhenText(txn)}  ${action} ${details}`.trimEnd(),
        );
      }
    }
  }
  await stdout.printLines(lines());

  if (!wasWritten) stderr.print(`No transaction in these logs wrote ${path}.\n`);
  return wasWritten;
}

function whoAndWhen({ zxid, time, sessionId, cxid }: Txn): Readonly<Record<string, unknown>> {
  return {
    time: formatTime(time),
    zxid: formatZxid(zxid),
    session: formatSessionId(sessionId),
    cxid,
  };
}

function whoAndWhenText({ zxid, time, sessionId, cxid }: Txn): string {
  const session = formatSessionId(sessionId);
  return `${formatTime(time)}  ${formatZxid(zxid)}  session ${session} cxid ${cxid}`;
}

function* nodeLines({ tree }: Database, format: Format): Generator<string> {
  for (const node of nodesBelow(tree, tree.root)) {
    const path = tree.path(node);
    const data = tree.data(node);
    const version = tree.version(node);
    const kind = tree.ephemeralKind(node);
    const acl = aclText(tree.acl(node));
    const mzxid = formatZxid(tree.mzxid(node) as Zxid);
    const mtime = formatTime(tree.mtime(node));
    const owner =
      kind === "ephemeral" ? formatSessionId(tree.ephemeralOwner(node) as SessionId) : null;

    const ownerText = owner === null ? "" : ` of session ${owner}`;
    const kindText = kind === "persistent" ? "" : `  ${kind}${ownerText}`;
    yield format(
      { path, data: data?.toString("base64") ?? null, version, mzxid, mtime, acl, kind, owner },
      `${path}  ${dataText(data)}  version ${version}, ${mzxid}, ${mtime}  ${acl}${kindText}`,
    );
  }
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString();
}
