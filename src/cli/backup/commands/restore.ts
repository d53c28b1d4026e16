/**
 * `zoetrope restore BACKUP`: restores an earlier state of the tree into an empty directory or a
 * running ensemble.
 */

import { createHash } from "node:crypto";
import { Option } from "@commander-js/extra-typings";
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { connect } from "../../../client/connect.ts";
import { pathProblem } from "../../../client/operations.ts";
import { escapeLines } from "../../../common/untrusted-text.ts";
import { readClientConfiguration } from "../../../host/config/client-configuration.ts";
import { lockDirectories } from "../../../host/disk/directory-lock.ts";
import { removeMarks } from "../../../host/disk/directory-marks.ts";
import { environment } from "../../../host/environment.ts";
import { firstZxidAfter } from "../../../server/persistence/new-history.ts";
import type { DataTree } from "../../../server/tree/data-tree.ts";
import type { Database } from "../../../server/tree/database.ts";
import { commandLine, type OptionsOf, UsageError } from "../../command-line.ts";
import { stderr, stdout } from "../../output.ts";
import { showProgress } from "../../progress-line.ts";
import { applyChanges, type Changes, compareWithLive, skipsQuotas } from "../live-restore.ts";
import { Refusal } from "../refusal.ts";
import { writeNewDirectory } from "../restore.ts";
import { historyOf, makePrivate, momentOf, openDirectory } from "./places.ts";

/** Raising sequence counters may take this many changes without the operator's consent. */
const MAX_COUNTER_CHANGES = 10_000;

export const restoreCommandLine = commandLine(
  "zoetrope restore",
  "Restores the znodes as they were at an earlier moment, from a backup or any data directory.",
)
  .usage("[options] <backup> (--to <directory> | --into <host:port,…>)")
  .argument("<backup>")
  .option(
    "--to <directory>",
    "create a data directory for a new ensemble; do this for each of its servers, " +
      "then start them. (A single member needs no restore: it gets the data of the others.) " +
      "All sessions end, and their ephemeral nodes are removed",
  )
  .option(
    "--into <host:port,…>",
    "connect to a running ensemble as a client, and write the nodes into it. The versions of " +
      "nodes are not restored. Existing sessions and ephemeral nodes stay",
  )
  .option(
    "--at <moment>",
    "restore the tree as it was at this time (2026-12-18T09:30:00Z) or zxid " +
      "(0x500000012); default: the newest",
  )
  .option("--only <path>", "restore only this node and everything below it")
  .optionsGroup("With --to:")
  .option(
    "--epoch <n>",
    "the epoch of the new history: the same for all servers, and above every epoch that " +
      "clients have seen; default: the last one in the backup plus 1000",
  )
  .option(
    "--separate-ensemble <name>",
    "for a test ensemble: its servers ignore every ensemble that was not restored under this " +
      "name, whatever their zoo.cfg says",
  )
  .optionsGroup("With --into:")
  .option(
    "--replace",
    "also change and delete existing nodes; " +
      "without it, nothing is restored if an existing node differs",
  )
  .addOption(
    new Option(
      "--counters <choice>",
      "raise the counters of sequential nodes to their old values, which takes two changes for " +
        `each step, or skip them; required above ${MAX_COUNTER_CHANGES} changes`,
    ).choices(["raise", "skip"] as const),
  )
  .option("--dry-run", "list what would be changed, and change nothing")
  .option(
    "--auth <scheme:credentials>",
    "authenticate with these credentials, such as digest:super:password",
  )
  .option(
    "--client-configuration <file>",
    "a file with settings for TLS, SASL and jute.maxbuffer, in the format of zkCli.sh",
  );

type Options = OptionsOf<typeof restoreCommandLine>;

/** How many of the differing nodes a refusal names. */
const MAX_LISTED_PATHS = 5;

/** Rebuilds the tree from the backup and writes it to the target. Returns the exit code. */
export async function restore(backup: string, options: Options): Promise<number> {
  const { to, into, only = "/" } = options;
  checkOptions(options);

  await using source = openDirectory(historyOf(backup).dirs);
  const at = options.at === undefined ? null : await momentOf(source.directory, options.at);
  const { database, zxid, snapshot, remarks } = await source.directory.treeAt(at);

  for (const { message } of remarks) stderr.print(`${message}\n`);
  const nodeCount = database.tree.descendantCount(database.tree.root);
  printLine(
    `The tree at ${formatZxid(zxid)} has ${nodeCount} nodes. It was rebuilt from ${snapshot} ` +
      "and the transaction logs.",
  );

  if (to !== undefined) {
    const firstZxid = firstZxidAfter(await source.directory.lastZxid(), options.epoch);
    await restoreToDirectory(to, firstZxid, database, options, backup);

    if (options.separateEnsemble === undefined) {
      printLine(
        "An ensemble continues from this tree only if you restore all its servers before you " +
          "start one. A restored server that finds the others running may join them, and take " +
          "their data instead. For a test server, prevent that with --separate-ensemble.",
      );
    }
    if (options.epoch === undefined) {
      printLine(
        "If servers have already run on an earlier restore of this backup, " +
          "restore with a higher --epoch instead, or their clients will get no response.",
      );
    }
  }

  if (into !== undefined) await restoreIntoEnsemble(into, database, only, options);
  return 0;
}

/** @throws UsageError or Refusal if the options do not go together */
function checkOptions(options: Options): void {
  const { to, into, only = "/" } = options;
  if ((to === undefined) === (into === undefined)) {
    throw new UsageError("Give either --to or --into.");
  }

  const optionsOfInto = {
    replace: options.replace,
    counters: options.counters,
    "dry-run": options.dryRun,
    auth: options.auth,
    "client-configuration": options.clientConfiguration,
  };
  const [misplaced] = Object.entries(optionsOfInto).find(([, value]) => value !== undefined) ?? [];
  if (to !== undefined && misplaced !== undefined) {
    throw new Refusal(`--${misplaced} can be used only with --into, not with --to.`);
  }
  if (to === undefined && options.epoch !== undefined) {
    throw new Refusal("--epoch can be used only with --to, not with --into.");
  }
  if (to === undefined && options.separateEnsemble !== undefined) {
    throw new Refusal("--separate-ensemble can be used only with --to, not with --into.");
  }

  if (pathProblem(only) !== null) {
    throw new Refusal(`--only must be the path of a node, such as /app, not ${only}.`);
  }
}

/** `--to`: writes the data directory of a new server, whose history begins with `zxid`. */
async function restoreToDirectory(
  to: string,
  zxid: Zxid,
  database: Database,
  { only: subtree = "/", separateEnsemble }: Options,
  backup: string,
): Promise<void> {
  const dirs = makePrivate(to);
  const release = await lockDirectories([to], { purpose: `restore of ${backup}`, warn: () => {} });

  try {
    await using target = openDirectory(dirs);
    await writeNewDirectory({
      database,
      subtree,
      zxid,
      ensembleId: separateEnsemble === undefined ? null : idOf(separateEnsemble),
      target: target.directory,
      environment,
    });
    await removeMarks(dirs);
    printLine(
      `${to} is ready to be used as a dataDir. It begins at the zxid ` +
        `${formatZxid(zxid)}, and has no sessions.`,
    );
  } finally {
    release();
  }
}

/** The servers of an ensemble are restored one by one, and must all get the same id. */
function idOf(ensembleName: string): string {
  return createHash("sha256").update(ensembleName).digest("hex").slice(0, 16);
}

/** `--into`: changes the nodes of a running ensemble, as its client. */
async function restoreIntoEnsemble(
  hosts: string,
  { tree }: Database,
  subtree: string,
  options: Options,
): Promise<void> {
  const { clientOptions, maxRequestBytes } = readClientConfiguration(
    options.clientConfiguration ?? null,
  );
  await using zk = connect(hosts, { ...clientOptions, renewSession: false });
  if (options.auth !== undefined) {
    const [scheme = "", ...credentials] = options.auth.split(":");
    await zk.addAuth(scheme, credentials.join(":"));
  }

  const changes = await compareWithLive(tree, subtree, zk, showProgress);
  const { created, dataSet, aclSet, deletedCount, counters, ephemerals } = changes;
  printLine(
    `Nodes to create: ${created.length}; to delete: ${deletedCount}; ` +
      `with other data: ${dataSet.length}; with other ACLs: ${aclSet.length}; ` +
      `with a sequence counter to raise: ${counters.size}. ` +
      `Ephemeral nodes are left out: ${ephemerals}.`,
  );

  // Each step of a counter creates and deletes a child.
  const counterChanges = 2 * [...counters.values()].reduce((sum, steps) => sum + steps, 0);
  const skipsCounters = options.counters === "skip";
  const mustChoose = counterChanges > MAX_COUNTER_CHANGES && options.counters === undefined;
  if (counterChanges > 0) {
    const skipped = skipsCounters ? " They are skipped." : "";
    const choice = mustChoose ? " That needs --counters raise or --counters skip." : "";
    printLine(`Raising the counters takes ${counterChanges} more changes.${skipped}${choice}`);
  }

  const chosen = skipsCounters ? { ...changes, counters: new Map() } : changes;
  if (options.dryRun) return stdout.printLines(changeLines(chosen, tree));

  // Creating nodes destroys nothing. Anything else needs the operator's consent.
  const overwrittenCount = dataSet.length + aclSet.length + deletedCount;
  if (overwrittenCount > 0 && !options.replace) {
    const listed = (await firstOverwrittenPaths(changes, tree)).join(", ");
    const ellipsis = overwrittenCount > MAX_LISTED_PATHS ? ", …" : "";
    throw new Refusal(
      `Nothing was changed: some existing nodes are different (${listed}${ellipsis}). ` +
        "To restore them too, add --replace.",
    );
  }

  if (mustChoose) {
    throw new Refusal(
      `Nothing was changed: raising the sequence counters would take ${counterChanges} changes. ` +
        "To make them, add --counters raise. With --counters skip, new sequential nodes can get " +
        "numbers that were used before, and may sort before the restored ones.",
    );
  }

  await applyChanges(chosen, tree, zk, showProgress, maxRequestBytes);
  if (skipsQuotas(tree, subtree, zk)) {
    throw new Refusal(
      "The nodes were restored, but not their quotas, which a client with a chroot does not " +
        "reach. Set them with setquota, without the chroot.",
    );
  }
  printLine("Done.");
}

async function* changeLines(changes: Changes, tree: DataTree): AsyncGenerator<string> {
  const line = (action: string, path: string) => `${action} ${escapeLines(path)}`;

  for (const node of changes.created) yield line("create", tree.path(node));
  for (const node of changes.dataSet) yield line("change the data of", tree.path(node));
  for (const node of changes.aclSet) yield line("change the ACL of", tree.path(node));
  for await (const path of changes.deletedPaths()) yield line("delete", path);
  for (const [node, steps] of changes.counters) {
    yield line(`raise by ${steps} the sequence counter of`, tree.path(node));
  }
}

async function firstOverwrittenPaths(changes: Changes, tree: DataTree): Promise<string[]> {
  const changed = changes.dataSet.concat(changes.aclSet).slice(0, MAX_LISTED_PATHS);
  const paths = changed.map((node) => tree.path(node));

  for await (const path of changes.deletedPaths()) {
    if (paths.length === MAX_LISTED_PATHS) break;
    paths.push(path);
  }
  return paths;
}

function printLine(sentence: string): void {
  stdout.print(`${escapeLines(sentence)}\n`);
}
