/**
 * Runs ELK, the Eclipse Layout Kernel, for all diagrams. Its layouts are cached on disk, because
 * they are slow to compute and most charts are unchanged from one run to the next.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ELK from "elkjs/lib/elk.bundled.js";
import type { ElkNode, LayoutOptions } from "elkjs/lib/elk-api.js";
import { inCheckout } from "../../harness/checkout.ts";

/** The cache is inside ELK's package, so that npm removes it together with this version of ELK. */
const CACHE = inCheckout("node_modules/elkjs/.layouts");

// elkjs is a CommonJS module with a default export, which Node wraps in a module object.
const elk = new ELK.default();

/** Returns the graph with positions for its nodes, edges and labels. */
export async function layOut(graph: ElkNode, layoutOptions: LayoutOptions): Promise<ElkNode> {
  const input = JSON.stringify([graph, layoutOptions]);
  const file = join(CACHE, createHash("sha256").update(input).digest("hex"));
  if (existsSync(file)) return JSON.parse(readFileSync(file, "utf8")) as ElkNode;

  // ELK writes its results into the graph that it is given.
  const placed = await elk.layout(structuredClone(graph), { layoutOptions });

  // The file appears atomically, because another process may be drawing the same chart.
  mkdirSync(CACHE, { recursive: true });
  writeFileSync(`${file}.${process.pid}`, JSON.stringify(placed), { flush: true });
  renameSync(`${file}.${process.pid}`, file);
  return placed;
}
