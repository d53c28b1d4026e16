/** The order of a walk, and how much it reads before it is needed. */
import { Readable } from "node:stream";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { childPath } from "./paths.ts";
import type { Stat } from "./replies.ts";
import { walkPaths } from "./walk.ts";

const namesUpTo = (count: number) => Array.from({ length: count }, (_, at) => String(at));

/** A tree of any size, which exists only as the number of children of each path. */
function treeOf(countAt: (path: string) => number) {
  const counts = { nodesRead: 0, namesListed: 0 };
  return {
    counts,
    async exists(path: string) {
      counts.nodesRead++;
      return { numChildren: countAt(path) } as Stat;
    },
    async getChildren(path: string) {
      counts.namesListed += countAt(path);
      return namesUpTo(countAt(path));
    },
  };
}

test("a walk has the order of a plain recursion", async () => {
  const widths = fc.array(fc.constantFrom(0, 1, 2, 3, 255, 300), { maxLength: 12 });

  const property = fc.property(widths, fc.boolean(), async (byDepth, childrenFirst) => {
    // On each level, the child "0" has the drawn number of children, and "2" has one.
    const countAt = (path: string): number => {
      if (/^(\/0)+$/.test(path)) return byDepth[path.length / 2 - 1] ?? 0;
      return path.endsWith("2") ? 1 : 0;
    };
    const recursion = (path: string): string[] => {
      const names = namesUpTo(countAt(path)).sort();
      const below = names.flatMap((name) => recursion(childPath(path, name)));
      return childrenFirst ? [...below, path] : [path, ...below];
    };

    const walked = walkPaths(treeOf(countAt), "/0", { childrenFirst });
    expect(await Readable.from(walked).toArray()).toEqual(recursion("/0"));
  });
  await fc.assert(property, { numRuns: 50 });
});

test.for([1, 2, 200])("in an endless tree of width %i, it reads little ahead", async (width) => {
  const tree = treeOf(() => width);
  const walk = walkPaths(tree, "/");
  for (let step = 0; step < 100; step++) await walk.next();

  expect(tree.counts.nodesRead).toBeLessThanOrEqual(100 + 1024);
});

test("a long list of children is read only at its turn", async () => {
  const tree = treeOf((path) => (path === "/" ? 50 : 1000));
  const walk = walkPaths(tree, "/");
  await walk.next();
  await walk.next();

  expect(tree.counts.namesListed).toBe(50 + 1000);
});
