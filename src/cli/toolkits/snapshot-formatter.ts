/** zkSnapShotToolkit.sh: prints the nodes of one snapshot (Apache's SnapshotFormatter). */
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { javaDate } from "../../common/java-date.ts";
import { type DataTree, newestChange, nodesBelow } from "../../server/tree/data-tree.ts";
import type { Database } from "../../server/tree/database.ts";
import { commandLine, type Runnable, runnable, UsageError } from "../command-line.ts";
import { stdout } from "../output.ts";
import { readSnapshot } from "./files.ts";

const command = commandLine("zkSnapShotToolkit.sh", "Prints the nodes and sessions of a snapshot.")
  .argument("<snapshot>")
  .option("-d", "print the data of each node, in base64")
  .option("--json", "print the sizes of the nodes for ncdu; also written -json");

const run = runnable(command, async (path, { d: withData = false, json }) => {
  if (withData && json) throw new UsageError("Give either -d or -json, not both.");

  const { database, zxid } = await readSnapshot(path);
  if (json) {
    await stdout.printAll(ncduJson(database.tree));
  } else {
    await stdout.printLines(details(database, zxid, { withData }));
  }
  return 0;
});

export const snapshotCommand: Runnable = (args) =>
  run(args.map((arg) => (arg === "-json" ? "--json" : arg)));

function* details(
  database: Database,
  zxid: Zxid,
  { withData }: { withData: boolean },
): Generator<string> {
  const { tree, sessions } = database;

  // Apache counts the root twice.
  yield `ZNode Details (count=${tree.descendantCount(tree.root) + 2}):`;
  for (const node of nodesBelow(tree, tree.root)) {
    const data = tree.data(node) ?? Buffer.alloc(0);
    yield [
      "----",
      tree.path(node),
      `  cZxid = ${paddedHex(tree.czxid(node))}`,
      `  ctime = ${javaDate(tree.ctime(node))}`,
      `  mZxid = ${paddedHex(tree.mzxid(node))}`,
      `  mtime = ${javaDate(tree.mtime(node))}`,
      `  pZxid = ${paddedHex(tree.pzxid(node))}`,
      `  cversion = ${tree.cversion(node)}`,
      `  dataVersion = ${tree.version(node)}`,
      `  aclVersion = ${tree.aversion(node)}`,
      `  ephemeralOwner = ${paddedHex(tree.ephemeralOwner(node))}`,
      withData ? `  data = ${data.toString("base64")}` : `  dataLength = ${data.length}`,
    ].join("\n");
  }

  yield "----";
  yield "Session Details (sid, timeout, ephemeralCount):";
  for (const [session, timeoutMs] of sessions) {
    yield `${paddedHex(session)}, ${timeoutMs}, ${database.ephemeralsOf(session).length}`;
  }

  yield "----";
  yield `Last zxid: ${formatZxid(Math.max(zxid, newestChange(tree)) as Zxid)}`;
}

/** Java's `%#016x`. */
function paddedHex(value: number | bigint): string {
  return `0x${BigInt.asUintN(64, BigInt(value)).toString(16).padStart(14, "0")}`;
}

/** The export format of ncdu, in which a node with children is a list that begins with itself. */
function* ncduJson(tree: DataTree): Generator<string> {
  const header = { progname: "SnapshotFormatter.java", progver: "0.01", timestamp: Date.now() };
  yield `[1,0,${JSON.stringify(header)}`;
  let ino = 1000;

  // The nodes whose lists are not closed yet. A tree can be too deep for recursion.
  const open: unknown[] = [];
  for (const node of nodesBelow(tree, tree.root)) {
    for (; open.length > 0 && open.at(-1) !== tree.parent(node); open.pop()) yield "]";

    const size = tree.data(node)?.length ?? 0;
    const name = node === tree.root ? "/" : tree.name(node);
    const hasChildren = tree.numChildren(node) > 0;
    if (hasChildren) open.push(node);

    ino++;
    const entry = JSON.stringify({ name, asize: size, dsize: size, dev: 0, ino });
    yield hasChildren ? `,[${entry}` : `,${entry}`;
  }

  yield `${"]".repeat(open.length + 1)}\n`;
}
