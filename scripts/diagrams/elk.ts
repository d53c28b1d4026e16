/**
 * ELK's layouts, cached on disk: all charts take it a quarter of a minute, and the build needs them
 * after each change.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ELK from "elkjs/lib/elk.bundled.js";
import type { ElkNode, LayoutOptions } from "elkjs/lib/elk-api.js";
import { inCheckout } from "../../src/testing/support/checkout.ts";

/** npm removes it with this version of ELK. */
const CACHE = inCheckout("node_modules/elkjs/.layouts");

const elk = new ELK.default();

export async function layOut(graph: ElkNode, layoutOptions: LayoutOptions): Promise<ElkNode> {
  const question = JSON.stringify([graph, layoutOptions]);
  const file = join(CACHE, createHash("sha256").update(question).digest("hex"));
  if (existsSync(file)) return JSON.parse(readFileSync(file, "utf8")) as ElkNode;
  const placed = await elk.layout(graph, { layoutOptions });
  mkdirSync(CACHE, { recursive: true });
  writeFileSync(`${file}.${process.pid}`, JSON.stringify(placed), { flush: true });
  renameSync(`${file}.${process.pid}`, file);
  return placed;
}
