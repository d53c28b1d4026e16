/** Lists the logs and snapshots at the end of a run, in order to detect an incomplete copy of the run folder. */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { RunManifest } from "./format.ts";
import { serverPath } from "./run-folder.ts";

const FILE = "files.json";
const IS_EVIDENCE = /^(log|snapshot)\./;

/** Sizes in bytes by path, relative to the run folder. */
type Sizes = Readonly<Record<string, number>>;

export function recordLeftFiles(folder: string, servers: readonly number[]): void {
  const sizes = Object.fromEntries(servers.flatMap((id) => filesBelow(folder, serverPath(folder, id))));
  writeFileSync(join(folder, FILE), `${JSON.stringify(sizes, null, 1)}\n`);
}

/** A sentence about missing files; null if there are none. */
export function missingFiles(folder: string, { servers }: RunManifest): string | null {
  const file = join(folder, FILE);
  if (!existsSync(file)) {
    // Older runs and those of other tools do not have a list.
    const without = servers.filter((id) => filesBelow(folder, serverPath(folder, id)).length === 0);
    return without.length === 0 ? null : `There is neither log nor snapshot of server ${without.join(", ")}.`;
  }
  const sizes = JSON.parse(readFileSync(file, "utf8")) as Sizes;
  const missing = Object.entries(sizes).filter(([path, size]) => {
    const left = join(folder, path);
    return !existsSync(left) || statSync(left).size < size;
  });
  const [first] = missing;
  if (first === undefined) return null;
  const others = missing.length === 1 ? "" : `, and ${missing.length - 1} more of ${Object.keys(sizes).length}`;
  return `Files that the servers had left are missing, or shorter than they were: ${first[0]}${others}.`;
}

function filesBelow(folder: string, directory: string): [path: string, size: number][] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return filesBelow(folder, path);
    return IS_EVIDENCE.test(entry.name) ? [[relative(folder, path), statSync(path).size]] : [];
  });
}
