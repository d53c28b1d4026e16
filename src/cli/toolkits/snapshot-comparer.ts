/** zkSnapshotComparer.sh: shows which subtrees have grown or shrunk (Apache's SnapshotComparer). */
import { Refusal } from "../backup/refusal.ts";
import { commandLine, integer, type OptionsOf, runnable } from "../command-line.ts";
import { print } from "./files.ts";
import { type Subtree, subtreesIn } from "./subtrees.ts";

const command = commandLine(
  "zkSnapshotComparer.sh",
  "Prints the subtrees whose sizes differ between two snapshots, level by level.",
)
  .requiredOption("-l, --left <snapshot>")
  .requiredOption("-r, --right <snapshot>")
  .requiredOption("-b, --bytes <n>", "print differences of more than n bytes", integer(-1))
  .requiredOption("-n, --nodes <n>", "print differences of more than n descendants", integer(-1))
  .option("-d, --debug", "also print the nodes with smaller differences")
  .option("-i, --interactive", "not supported");

/** The subtrees of a snapshot by depth, and then by path. */
type Levels = readonly ReadonlyMap<string, Subtree>[];

export const comparerCommand = runnable(command, async (options) => {
  if (options.interactive) {
    throw new Refusal("--interactive is not supported. Without it, all levels are printed.");
  }

  const left = levelsOf(await subtreesIn(options.left));
  const right = levelsOf(await subtreesIn(options.right));
  printTotals(left);
  printTotals(right);

  print(
    `Printing analysis for nodes difference larger than ${options.bytes} bytes ` +
      `or node count difference larger than ${options.nodes}.`,
  );
  for (let depth = 0; depth < Math.max(left.length, right.length); depth++) {
    print(`Analysis for depth ${depth}`);

    const paths = new Set([...(left[depth]?.keys() ?? []), ...(right[depth]?.keys() ?? [])]);
    for (const path of [...paths].sort()) {
      printDifference(path, left[depth]?.get(path), right[depth]?.get(path), options);
    }
  }

  print("All layers compared.");
  return 0;
});

function levelsOf(subtrees: readonly Subtree[]): Levels {
  const levels: Map<string, Subtree>[] = [];
  for (const subtree of subtrees) {
    levels[subtree.depth] ??= new Map();
    // Apache's name for the root is empty here.
    levels[subtree.depth]!.set(subtree.depth === 0 ? "" : subtree.path, subtree);
  }
  return levels;
}

function printTotals(levels: Levels): void {
  const { descendants, bytes } = levels[0]!.get("")!;
  print(`Node count: ${descendants + 1}`, `Total size: ${bytes}`, `Max depth: ${levels.length}`);
  for (const [depth, { size }] of levels.entries()) {
    print(`Count of nodes at depth ${depth}: ${size}`);
  }
  print("");
}

function printDifference(
  path: string,
  left: Subtree | undefined,
  right: Subtree | undefined,
  limits: OptionsOf<typeof command>,
): void {
  const bytes = (right?.bytes ?? 0) - (left?.bytes ?? 0);
  const nodes = (right?.descendants ?? 0) - (left?.descendants ?? 0);
  const isLarge = Math.abs(bytes) > limits.bytes || Math.abs(nodes) > limits.nodes;
  if (!isLarge && !limits.debug) return;

  if (left !== undefined && right !== undefined) {
    print(
      isLarge
        ? `Node ${path} found in both trees. Delta: ${bytes} bytes, ${nodes} descendants`
        : `Filtered node ${path} of left size ${left.bytes}, right size ${right.bytes}`,
    );
    return;
  }

  const side = left === undefined ? "right" : "left";
  const sizes = `Descendant size: ${Math.abs(bytes)}. Descendant count: ${Math.abs(nodes)}`;
  print(
    isLarge
      ? `Node ${path} found only in ${side} tree. ${sizes}`
      : `Filtered ${side} node ${path} of size ${Math.abs(bytes)}`,
  );
}
