/** `npm run check -- large-trees`: the operator's tools on trees that have got out of hand. */
import assert from "node:assert/strict";
import { peakResidentBytes } from "../../bench/load/process-usage.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { megabytes } from "../../src/cli/progress-line.ts";
import { multisOf } from "../../src/client/batches.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import { parentOf } from "../../src/client/paths.ts";
import { messageOf } from "../../src/common/errors.ts";
import { commandsFor, type TreeFacts } from "./commands.ts";
import { runWithClosingReader, runWithSlowReader } from "./readers.ts";
import { creationsOf, SHAPES, type Shape, TOP } from "./shapes.ts";

const NAMES = Object.keys(SHAPES);

/** With half of this, the commands still work, but mostly collect garbage. */
const HEAP_MIB = { short: 48, large: 128 };

/** For Node itself, its heap, and buffers that wait for the garbage collector. */
const BASE_BYTES = 260e6;

/** Without snapshots, all txns are in one log. */
const SETTINGS = ["forceSync=no", "snapCount=100000000", "maxSessionTimeout=60000"];

const command = commandLine(
  "npm run check -- large-trees",
  `Fills a real server with a tree, and runs the commands that walk a tree or a log, with a small
  heap. Each must print everything to a slow reader, end quietly if the reader goes away, and stay
  below ${megabytes(BASE_BYTES)}. One that loads the tree may take the server's memory in addition.

  Exit code: 0 all is well, 1 a command failed, 2 wrong usage.`,
)
  .argument("[shapes...]", `${NAMES.join(", ")} (default: all)`)
  .option("--large", "up to 600,000 nodes, 8,000 levels or 600 MB, which takes minutes for each");

await runTool(command, async (chosen, { large }) => {
  const unknown = chosen.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new UsageError(`There is no shape ${unknown}.`);

  let failures = 0;
  for (const name of chosen.length > 0 ? chosen : NAMES) {
    console.log(`A ${name} tree:`);
    failures += await tryShape(SHAPES[name]!, large ? "large" : "short");
  }

  console.log(`Failed commands: ${failures}.`);
  return failures > 0 ? 1 : 0;
});

/** @returns the number of commands that have failed */
async function tryShape(shape: Shape, size: "short" | "large"): Promise<number> {
  await using ensemble = await startEnsemble({ servers: 1, settings: SETTINGS });
  const server = ensemble.servers[0]!;
  await using zk = connect(server.address);

  const facts = await fill(zk, shape, shape.nodes[size]);
  const serverBytes = peakResidentBytes(server.pid);
  console.log(`It has ${facts.nodes} nodes, and its server takes ${megabytes(serverBytes)}.`);

  let failures = 0;
  for (const treeCommand of commandsFor(server, facts)) {
    const { title, loadsTree, prints, leaves } = treeCommand;
    try {
      const startedMs = performance.now();
      const bytes = await runWithSlowReader(treeCommand, HEAP_MIB[size]);
      const seconds = (performance.now() - startedMs) / 1000;

      assert(bytes < BASE_BYTES + (loadsTree ? serverBytes : 0), `It took ${megabytes(bytes)}.`);
      if (leaves !== undefined) assert.equal(await countNodes(zk), leaves);
      if (prints !== undefined) await runWithClosingReader(treeCommand, HEAP_MIB[size]);
      console.log(`  ok   ${seconds.toFixed(1)} s, ${megabytes(bytes)}: ${title}`);
    } catch (error) {
      failures++;
      console.log(`  FAIL ${title}\n${messageOf(error)}`);
    }
  }
  return failures;
}

async function fill(zk: ZooKeeper, shape: Shape, nodes: number): Promise<TreeFacts> {
  // Siblings are created one after another. The parent of the top does not count.
  let parents = 0;
  let lastParent = "/";

  for await (const creations of multisOf(creationsOf(shape, nodes))) {
    await zk.multi(creations);
    for (const { path } of creations) {
      if (parentOf(path) !== lastParent) parents++;
      lastParent = parentOf(path);
    }
  }
  return { nodes: nodes + 1, parents, childrenOfTop: (await zk.exists(TOP))!.numChildren };
}

async function countNodes(zk: ZooKeeper): Promise<number> {
  return (await zk.exists(TOP)) === null ? 0 : 1 + (await zk.getAllChildrenNumber(TOP));
}
