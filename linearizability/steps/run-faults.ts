/** What the faults of a run mean for the check of its steps. */

import { readLines } from "../../src/cli/text-files.ts";
import type { Fault, Line, RunManifest } from "../history/format.ts";
import type { RunFolder } from "../history/run-folder.ts";
import type { Cause } from "../server-rules/tolerated-errors.ts";

/** The nemeses that change a server's files. Its recording does not show how. */
const DAMAGES_FILES = /^(corrupt|bit-rot)/;

/** This nemesis gives the servers their files before they first start. */
const PREPARES_FILES = "zxid-end";

/** These can happen on any real machine, or with any fault that kills a process or holds a link. */
const USUAL_CAUSES: readonly Cause[] = [
  "slow disk",
  "torn write",
  "held link",
  "fault in the ensemble",
];

const CAUSES: readonly (readonly [nemesis: RegExp, cause: Cause])[] = [
  [DAMAGES_FILES, "damage"],
  [/^wipe$/, "damage"],
  [/^fsync-error$/, "EIO"],
  [/^full-disk$/, "ENOSPC"],
  [/^unknown-peers$/, "stranger"],
];

export interface RunFaults {
  /** The start of the run, in ms since 1970. */
  readonly startedAt: number;

  /** From this time on, in ms since 1970, the files are not those that the servers have written. */
  readonly filesChanged: { readonly atMs: number; readonly nemesis: string } | null;

  /** What can explain an error that a server logs, at any time of the run. */
  readonly causes: readonly Cause[];
}

export function faultsOf({ historyFile, manifest }: RunFolder): RunFaults {
  const { startedAt, faults } = readFaults(historyFile);
  const causes = CAUSES.filter(([name]) => faults.some(({ nemesis }) => name.test(nemesis)));

  return {
    startedAt,
    filesChanged: firstChangeOfFiles(manifest, startedAt, faults),
    causes: [...USUAL_CAUSES, ...causes.map(([, cause]) => cause)],
  };
}

function firstChangeOfFiles(
  { nemeses }: RunManifest,
  startedAt: number,
  faults: readonly Fault[],
): RunFaults["filesChanged"] {
  if (nemeses.includes(PREPARES_FILES)) return { atMs: 0, nemesis: PREPARES_FILES };

  const damage = faults.find(({ nemesis }) => DAMAGES_FILES.test(nemesis));
  return damage ? { atMs: startedAt + damage.t / 1000, nemesis: damage.nemesis } : null;
}

/** The checker reads and validates the whole history at the same time, so this only skims it. */
function readFaults(historyFile: string): { startedAt: number; faults: Fault[] } {
  let startedAt = 0;
  const faults: Fault[] = [];

  for (const text of readLines(historyFile)) {
    if (!/"kind":"(header|fault)"/.test(text)) continue;

    const line = JSON.parse(text) as Line;
    if (line.kind === "header") startedAt = line.startedAt;
    if (line.kind === "fault" && line.action !== "skipped") faults.push(line);
  }
  return { startedAt, faults };
}
