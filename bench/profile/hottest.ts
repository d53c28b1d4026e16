/**
 * For `npm run bench -- --profile`: lists the hottest functions in the profiles that the servers
 * have written with Node's `--cpu-prof`.
 */
import { readdirSync, readFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { join } from "node:path";
import { frameOf, IDLE, labelOf } from "./frames.ts";

const SHOWN_FUNCTIONS = 40;

/** One list per profile: share of the busy time, function, file and line. */
export function hottestFunctions(directory: string): string {
  const files = readdirSync(directory).filter((file) => file.endsWith(".cpuprofile"));
  return files
    .map((file) => `\n${join(directory, file)}\n${hottestOf(join(directory, file))}`)
    .join("\n");
}

function hottestOf(file: string): string {
  const profile: Profiler.Profile = JSON.parse(readFileSync(file, "utf8"));
  const { nodes, samples = [], timeDeltas = [] } = profile;
  const names = new Map(nodes.map((node) => [node.id, labelOf(frameOf(node.callFrame))]));

  const spent = new Map<string, number>();
  let busy = 0;
  for (const [i, id] of samples.entries()) {
    const name = names.get(id) ?? "?";
    const micros = timeDeltas[i] ?? 0;
    if (name === IDLE) continue;

    busy += micros;
    spent.set(name, (spent.get(name) ?? 0) + micros);
  }

  return [...spent]
    .sort(([, a], [, b]) => b - a)
    .slice(0, SHOWN_FUNCTIONS)
    .map(([name, micros]) => `${((micros / busy) * 100).toFixed(1).padStart(6)} %  ${name}`)
    .join("\n");
}
