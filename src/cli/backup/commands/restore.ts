/** `zoetrope restore BACKUP`: restores an earlier state of the tree into an empty directory or a running ensemble. */
import { parseArgs } from "node:util";
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { connect } from "../../../client/connect.ts";
import { pathProblem } from "../../../client/operations.ts";
import { escapeLines } from "../../../common/untrusted-text.ts";
import { readClientConfiguration } from "../../../host/config/client-configuration.ts";
import { lockDirectories } from "../../../host/disk/directory-lock.ts";
import { removeMarks } from "../../../host/disk/directory-marks.ts";
import { firstZxidAfter } from "../../../server/persistence/new-history.ts";
import type { Database } from "../../../server/tree/database.ts";
import { carryOut, compareWithLive } from "../live-restore.ts";
import { Refusal } from "../refusal.ts";
import { writeNewDirectory } from "../restore.ts";
import { environment, historyOf, makePrivate, momentOf, openDirectory } from "./places.ts";

const HELP = `Usage: zoetrope restore [OPTIONS] BACKUP --to DIRECTORY
       zoetrope restore [OPTIONS] BACKUP --into HOST:PORT,…

Restores the tree of an earlier moment from a backup or any data directory.

  --to DIRECTORY   create a data directory for a new ensemble; do this for each of its servers, then start them.
                   All sessions end, and their ephemeral nodes are removed
  --into LIST      change a running ensemble as a client; node versions start again, sessions and ephemeral nodes stay
  --at MOMENT      the tree at this time (2026-12-18T09:30:00Z) or zxid (0x500000012); default: the newest
  --only PATH      only this node and everything below it

With --to:
  --epoch N        the epoch of the new history: the same for all servers, and above every epoch that clients have seen;
                   default: the last one in the backup plus 1000

With --into:
  --replace        also change and delete existing nodes; without it, only missing nodes are created
  --dry-run        list what would be changed, and change nothing
  --auth SCHEME:CREDENTIALS       such as digest:super:password
  --client-configuration FILE     for TLS and SASL, in the format of zkCli.sh
`;

const OPTIONS = {
  to: { type: "string" },
  into: { type: "string" },
  epoch: { type: "string" },
  at: { type: "string" },
  only: { type: "string", default: "/" },
  replace: { type: "boolean", default: false },
  "dry-run": { type: "boolean", default: false },
  auth: { type: "string" },
  "client-configuration": { type: "string" },
  help: { type: "boolean", short: "h" },
} as const;

export async function restore(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseArgs({ args: [...args], allowPositionals: true, options: OPTIONS });
  const [backup, ...more] = positionals;
  const { to, into, only } = values;
  if (values.help === true) return help(process.stdout, 0);
  if (backup === undefined || more.length > 0 || (to === undefined) === (into === undefined))
    return help(process.stderr, 2);
  const live = ["replace", "dry-run", "auth", "client-configuration"] as const;
  const unused =
    to === undefined ? undefined : live.find((name) => values[name] !== undefined && values[name] !== false);
  if (unused !== undefined) throw new Refusal(`--${unused} is for --into, not for --to.`);
  if (to === undefined && values.epoch !== undefined) throw new Refusal("--epoch is for --to, not for --into.");
  if (pathProblem(only) !== null) throw new Refusal(`--only is the path of a node, such as /app, not ${only}.`);
  await using from = openDirectory(historyOf(backup).dirs);
  const at = values.at === undefined ? null : await momentOf(from.directory, values.at);
  const tree = await from.directory.treeAt(at);
  for (const { message } of tree.remarks) process.stderr.write(`${message}\n`);
  const { database, zxid, snapshot } = tree;
  say(
    `The tree at ${formatZxid(zxid)} has ${database.tree.descendantCount(database.tree.root)} nodes; it is made from ${snapshot} and the logs.`,
  );
  if (to !== undefined)
    await restoreTo(to, firstZxidAfter(await from.directory.lastZxid(), values.epoch), database, only, backup);
  if (to !== undefined && values.epoch === undefined)
    say(
      "If servers have already run on an earlier restore of this backup, restore with a higher --epoch instead, or their clients will get no answer.",
    );
  if (into !== undefined) await restoreInto(into, database, only, values);
  return 0;
}

async function restoreTo(to: string, zxid: Zxid, database: Database, subtree: string, backup: string): Promise<void> {
  const dirs = makePrivate(to);
  const release = await lockDirectories([to], { purpose: `restore of ${backup}`, warn: () => {} });
  try {
    await using target = openDirectory(dirs);
    await writeNewDirectory({ database, subtree, zxid, target: target.directory, environment });
    await removeMarks(dirs);
    say(`${to} is ready; its history begins with ${formatZxid(zxid)}, without sessions.`);
  } finally {
    release();
  }
}

interface LiveOptions {
  readonly replace: boolean;
  readonly "dry-run": boolean;
  readonly auth?: string | undefined;
  readonly "client-configuration"?: string | undefined;
}

async function restoreInto(hosts: string, { tree }: Database, subtree: string, options: LiveOptions): Promise<void> {
  const file = options["client-configuration"];
  await using zk = connect(hosts, file === undefined ? {} : readClientConfiguration(file));
  if (options.auth !== undefined) {
    const [scheme = "", ...credentials] = options.auth.split(":");
    await zk.addAuth(scheme, credentials.join(":"));
  }
  const changes = await compareWithLive(tree, subtree, zk);
  const { created, dataSet, aclSet, deleted, counters, ephemerals } = changes;
  say(
    `Nodes to create: ${created.length}; to delete: ${deleted.length}; with other data: ${dataSet.length}; with other ACLs: ${aclSet.length}; ` +
      `with a sequence counter to raise: ${counters.length}. Ephemeral nodes are left out: ${ephemerals}.`,
  );
  if (options["dry-run"]) {
    for (const node of created) say(`create ${tree.path(node)}`);
    for (const node of dataSet) say(`change the data of ${tree.path(node)}`);
    for (const node of aclSet) say(`change the ACL of ${tree.path(node)}`);
    for (const path of deleted) say(`delete ${path}`);
    return;
  }
  const touched = [...dataSet.map((node) => tree.path(node)), ...aclSet.map((node) => tree.path(node)), ...deleted];
  if (touched.length > 0 && !options.replace) {
    const some = touched.slice(0, 5).join(", ");
    throw new Refusal(
      `Nothing was changed: some existing nodes are different (${some}${touched.length > 5 ? ", …" : ""}). To restore them too, add --replace.`,
    );
  }
  await carryOut(changes, tree, zk);
  say("Done.");
}

function say(sentence: string): void {
  process.stdout.write(`${escapeLines(sentence)}\n`);
}

function help(stream: NodeJS.WritableStream, exitCode: number): number {
  stream.write(HELP);
  return exitCode;
}
