/** zkSnapshotRecursiveSummaryToolkit.sh (Apache's SnapshotRecursiveSummary). */

import { nodesBelow } from "../../server/tree/data-tree.ts";
import { Refusal } from "../backup/refusal.ts";
import { commandLine, integer, runnable } from "../command-line.ts";
import { stdout } from "../output.ts";
import { measureSnapshot } from "./subtrees.ts";

const command = commandLine(
  "zkSnapshotRecursiveSummaryToolkit.sh",
  "Prints the number of descendants and the bytes of data of each node that has children.",
)
  .argument("<snapshot>")
  .argument("<path>", "the node to begin with")
  .argument("<depth>", "how many levels below it are printed; 0 for all", integer(0));

export const summaryCommand = runnable(command, async (snapshot, top, maxDepth) => {
  await stdout.printLines(summaryLines(snapshot, top, maxDepth));
  return 0;
});

async function* summaryLines(
  snapshot: string,
  top: string,
  maxDepth: number,
): AsyncGenerator<string> {
  const { tree, subtreeOf } = await measureSnapshot(snapshot);
  const topNode = tree.get(top);
  if (topNode === undefined) throw new Refusal(`${snapshot} has no node ${top}.`);

  for (const node of nodesBelow(tree, topNode)) {
    const { depth, descendants, bytes } = subtreeOf(node);
    const level = depth - subtreeOf(topNode).depth;
    if (descendants === 0 || (maxDepth > 0 && level > maxDepth)) continue;

    const indent = "--".repeat(level);
    yield `${indent} ${tree.path(node)}`;
    yield `${indent}   children: ${descendants}`;
    yield `${indent}   data: ${bytes}`;
  }
  yield "";
}
