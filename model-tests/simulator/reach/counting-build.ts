/**
 * A temporary copy of the simulator in which chosen files count what they execute. It behaves
 * like the checkout, so a seed means the same run in both.
 */
import { readFileSync } from "node:fs";
import { inCheckout } from "../../../harness/checkout.ts";
import type { WorkerScript } from "../campaign.ts";
import { copyOfSimulator } from "../modules.ts";
import { type Place, piecesOf, withCounters } from "./pieces.ts";
import { TRANSITIONS } from "./transitions.ts";

const COUNTING_WORKER = "model-tests/simulator/reach/counting-worker.ts";

export interface CountingBuild {
  /** What is counted, in the order of the counts in `Reach`. */
  readonly places: readonly Place[];
  readonly worker: WorkerScript;
}

interface CountingOptions {
  readonly withTransitions: boolean;

  /** The source file of the worker, which must use counters.ts. Default: counting-worker.ts. */
  readonly worker?: string;
}

export const sourceOf = (file: string): string => readFileSync(inCheckout(file), "utf8");

/** Makes the copy, which is removed when the process exits. `files` are paths in the checkout. */
export function countingBuild(
  files: readonly string[],
  { withTransitions, worker = COUNTING_WORKER }: CountingOptions,
): CountingBuild {
  const copy = copyOfSimulator();

  // All files share one array of counts, which the first of them creates.
  const piecesByFile = files.map((file) => piecesOf(file, sourceOf(file)));
  const pieces = piecesByFile.flat();
  const header = `const $counts = (globalThis.pieceCounts ??= new Uint32Array(${pieces.length}));`;

  let first = 0;
  for (const [index, file] of files.entries()) {
    const own = piecesByFile[index]!;
    copy.replace(
      file,
      header + withCounters(sourceOf(file), own, (at) => `$counts[${first + at}]`),
    );
    first += own.length;
  }

  return {
    places: [...pieces, ...(withTransitions ? TRANSITIONS : [])],
    worker: { url: copy.urlOf(worker), data: { withTransitions, pieceCount: pieces.length } },
  };
}
