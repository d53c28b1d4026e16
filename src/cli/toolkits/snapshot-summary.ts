/** zkSnapshotRecursiveSummaryToolkit.sh (Apache's SnapshotRecursiveSummary). */
import { commandLine, integer, runnable } from "../command-line.ts";
import { print } from "./files.ts";
import { subtreesIn } from "./subtrees.ts";

const command = commandLine(
  "zkSnapshotRecursiveSummaryToolkit.sh",
  "Prints the number of descendants and the bytes of data of each node that has children.",
)
  .argument("<snapshot>")
  .argument("<path>", "the node to begin with")
  .argument("<depth>", "how many levels below it are printed; 0 for all", integer(0));

export const summaryCommand = runnable(command, async (snapshot, top, maxDepth) => {
  for (const { path, depth, descendants, bytes } of await subtreesIn(snapshot, top)) {
    if (descendants === 0 || (maxDepth > 0 && depth > maxDepth)) continue;

    const indent = "--".repeat(depth);
    print(
      `${indent} ${path}`,
      `${indent}   children: ${descendants}`,
      `${indent}   data: ${bytes}`,
    );
  }

  print("");
  return 0;
});
