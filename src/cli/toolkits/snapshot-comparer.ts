/** zkSnapshotComparer.sh: shows which subtrees have grown or shrunk (Apache's SnapshotComparer). */

import { nodesBelow } from "../../server/tree/data-tree.ts";
import { Refusal } from "../backup/refusal.ts";
import { commandLine, integer, type OptionsOf, runnable } from "../command-line.ts";
import { stdout } from "../output.ts";
import { type MeasuredTree, measureSnapshot, type Subtree } from "./subtrees.ts";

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

type Limits = OptionsOf<typeof command>;

export const comparerCommand = runnable(command, async (options) => {
  if (options.interactive) {
    throw new Refusal("--interactive is not supported. Without it, all levels are printed.");
  }

  const left = await measureSnapshot(options.left);
  const right = await measureSnapshot(options.right);
  await stdout.printLines(comparisonLines(left, right, options));
  return 0;
});

function* comparisonLines(
  left: MeasuredTree,
  right: MeasuredTree,
  limits: Limits,
): Generator<string> {
  yield* totalLines(left);
  yield* totalLines(right);
  yield `Printing analysis for nodes difference larger than ${limits.bytes} bytes ` +
    `or node count difference larger than ${limits.nodes}.`;

  // Apache's name for the root is empty here.
  yield "Analysis for depth 0";
  yield* differenceLines("", subtreeAt(left, ""), subtreeAt(right, ""), limits);

  // Each level is sorted by path. So the paths of its parents are sorted with a slash at their end.
  let prefixes = ["/"];
  for (let depth = 1; prefixes.length > 0; depth++) {
    yield `Analysis for depth ${depth}`;

    const nextPrefixes: string[] = [];
    for (const prefix of prefixes.sort()) {
      for (const name of childrenInEither(left, right, prefix.slice(0, -1))) {
        const path = prefix + name;
        const inLeft = subtreeAt(left, path);
        const inRight = subtreeAt(right, path);

        yield* differenceLines(path, inLeft, inRight, limits);
        if (inLeft?.descendants || inRight?.descendants) nextPrefixes.push(`${path}/`);
      }
    }
    prefixes = nextPrefixes;
  }

  yield "All layers compared.";
}

function subtreeAt({ tree, subtreeOf }: MeasuredTree, path: string): Subtree | undefined {
  const node = tree.get(path);
  return node === undefined ? undefined : subtreeOf(node);
}

/** The sorted names of the children that a node has in at least one of the trees. */
function childrenInEither(
  { tree: left }: MeasuredTree,
  { tree: right }: MeasuredTree,
  path: string,
): string[] {
  const inLeft = left.get(path);
  const names = inLeft === undefined ? [] : left.childNames(inLeft);

  const inRight = right.get(path);
  if (inRight !== undefined) {
    right.forEachChild(inRight, (child) => {
      if (left.get(right.path(child)) === undefined) names.push(right.name(child));
    });
  }
  return names.sort();
}

function* totalLines({ tree, subtreeOf }: MeasuredTree): Generator<string> {
  const countsByDepth: number[] = [];
  for (const node of nodesBelow(tree, tree.root)) {
    const { depth } = subtreeOf(node);
    countsByDepth[depth] = (countsByDepth[depth] ?? 0) + 1;
  }

  const { descendants, bytes } = subtreeOf(tree.root);
  yield `Node count: ${descendants + 1}`;
  yield `Total size: ${bytes}`;
  yield `Max depth: ${countsByDepth.length}`;
  for (const [depth, count] of countsByDepth.entries()) {
    yield `Count of nodes at depth ${depth}: ${count}`;
  }
  yield "";
}

/** The line about one node, unless its difference is too small. */
function* differenceLines(
  path: string,
  left: Subtree | undefined,
  right: Subtree | undefined,
  limits: Limits,
): Generator<string> {
  const bytes = (right?.bytes ?? 0) - (left?.bytes ?? 0);
  const nodes = (right?.descendants ?? 0) - (left?.descendants ?? 0);
  const isLarge = Math.abs(bytes) > limits.bytes || Math.abs(nodes) > limits.nodes;
  if (!isLarge && !limits.debug) return;

  if (left !== undefined && right !== undefined) {
    yield isLarge
      ? `Node ${path} found in both trees. Delta: ${bytes} bytes, ${nodes} descendants`
      : `Filtered node ${path} of left size ${left.bytes}, right size ${right.bytes}`;
    return;
  }

  const side = left === undefined ? "right" : "left";
  const sizes = `Descendant size: ${Math.abs(bytes)}. Descendant count: ${Math.abs(nodes)}`;
  yield isLarge
    ? `Node ${path} found only in ${side} tree. ${sizes}`
    : `Filtered ${side} node ${path} of size ${Math.abs(bytes)}`;
}
