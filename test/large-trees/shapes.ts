/** The trees of the check `large-trees`. */
import type { TransactionOp } from "../../src/client/index.ts";

/** Each tree is below this node. */
export const TOP = "/top";

export interface Shape {
  /** The number of nodes below the top, in the short form of the check and with `--large`. */
  readonly nodes: { readonly short: number; readonly large: number };
  readonly dataBytes: number;

  /** The path of a node, without the top. A parent has a lower index than its children. */
  pathOf(index: number): string;
}

export const SHAPES: Readonly<Record<string, Shape>> = {
  wide: {
    nodes: { short: 20_000, large: 600_000 },
    dataBytes: 1,
    pathOf: (index) => `/node-${index}`,
  },
  deep: {
    nodes: { short: 1200, large: 8000 },
    dataBytes: 1,
    pathOf: (index) => "/nöde".repeat(index + 1),
  },
  heavy: {
    nodes: { short: 600, large: 6000 },
    dataBytes: 100_000,
    pathOf: (index) => `/node-${index}`,
  },
  bushy: {
    nodes: { short: 20_000, large: 600_000 },
    dataBytes: 1,
    pathOf: (index) => (index + 1).toString(4).replaceAll(/./g, "/node-$&"),
  },
};

export function* creationsOf(shape: Shape, nodes: number): Generator<TransactionOp> {
  const data = Buffer.alloc(shape.dataBytes, "x");
  yield { type: "create", path: TOP, data };
  for (let index = 0; index < nodes; index++) {
    yield { type: "create", path: TOP + shape.pathOf(index), data };
  }
}
