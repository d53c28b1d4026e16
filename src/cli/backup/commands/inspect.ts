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
import type { DataDirectory } from "../data-directory.ts";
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

/** Prints one result, either as data for programs or as text. */
type Print = (row: Readonly<Record<string, unknown>>, text: string) => void;

/** Returns the exit code: 1 if no txn wrote the node given with `--node`, otherwise 0. */
export async function inspect(
  where: string,
  options: OptionsOf<typeof inspectCommandLine>,
): Promise<number> {
  const print: Print = (row, text) =>
    process.stdout.write(`${escapeControls(options.json ? JSON.stringify(row) : text)}\n`);

  const { dirs, file } = placeOf(where);
  await using open = openDirectory(dirs);
  const { directory } = open;
  const logs = (await directory.logs()).filter(({ name }) => file === null || name === file);
  const snapshot = (await directory.snapshots()).find(({ name }) => name === file);

  if (options.node !== undefined) {
    const wasWritten = await printNodeHistory(directory, logs, options.node, print);
    return wasWritten ? 0 : 1;
  }

  const isSingleLog = file !== null && snapshot === undefined;
  if (options.txns || isSingleLog) {
    await printTxns(directory, logs, print);
  } else if (snapshot !== undefined) {
    printNodes((await directory.treeIn(snapshot)).database, print);
  } else if (options.nodes) {
    const at = options.at === undefined ? null : await momentOf(directory, options.at);
    const { database, zxid, remarks } = await directory.treeAt(at);
    for (const { message } of remarks) process.stderr.write(`${message}\n`);
    if (!options.json) process.stdout.write(`The tree at ${formatZxid(zxid)}:\n`);
    printNodes(database, print);
  } else {
    for (const snapshotFile of (await directory.snapshots()).reverse()) {
      await printSnapshotSummary(directory, snapshotFile, print);
    }
    for (const log of logs) await printLogSummary(directory, log, print);
  }
  return 0;
}

async function printSnapshotSummary(
  directory: DataDirectory,
  file: SnapshotFile,
  print: Print,
): Promise<void> {
  const { name, size } = file;
  try {
    const { database, showsUpTo } = await directory.treeIn(file);

    const nodes = database.tree.descendantCount(database.tree.root) + 1;
    const sessions = database.sessions.size;
    const upTo = formatZxid(showsUpTo);

    print(
      { file: name, bytes: size, nodes, sessions, upTo },
      `${name}  ${size} bytes  ${nodes} nodes, ${sessions} sessions, changes up to ${upTo}`,
    );
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    print({ file: name, bytes: size, problem: error.message }, error.message);
  }
}

async function printLogSummary(
  directory: DataDirectory,
  log: LogFile,
  print: Print,
): Promise<void> {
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
  print({ file, bytes, txns, first, last, from, to }, `${file}  ${bytes} bytes  ${contents}`);
}

async function printTxns(
  directory: DataDirectory,
  logs: readonly LogFile[],
  print: Print,
): Promise<void> {
  await directory.walk(logs, ({ entry }) => {
    const txn = decodeTxn(entry);
    const what = describeTxn(txn);
    print({ ...whoAndWhen(txn), what }, `${whoAndWhenText(txn)}  ${what}`);
    return true;
  });
}

/** Prints every change of one node, and returns whether there was any. */
async function printNodeHistory(
  directory: DataDirectory,
  logs: readonly LogFile[],
  path: string,
  print: Print,
): Promise<boolean> {
  const history = new NodeHistory(path);
  let wasWritten = false;

  await directory.walk(logs, ({ entry }) => {
    const txn = decodeTxn(entry);
    for (const { action, details } of history.changes(txn)) {
      wasWritten = true;
      print(
        { ...whoAndWhen(txn), action, details },
        `${whoAndWhenText(txn)}  ${action} ${details}`.trimEnd(),
      );
    }
    return true;
  });

  if (!wasWritten) process.stderr.write(`No transaction in these logs wrote ${path}.\n`);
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

function printNodes({ tree }: Database, print: Print): void {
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
    print(
      { path, data: data?.toString("base64") ?? null, version, mzxid, mtime, acl, kind, owner },
      `${path}  ${dataText(data)}  version ${version}, ${mzxid}, ${mtime}  ${acl}${kindText}`,
    );
  }
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString();
}
