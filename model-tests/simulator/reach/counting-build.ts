/**
 * A temporary copy of the build in which chosen source files count what they execute. It behaves
 * like the build itself, so a seed means the same run in both.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { transformSync } from "rolldown/utils";
import { inCheckout } from "../../../harness/checkout.ts";
import type { WorkerScript } from "../campaign.ts";
import { type Place, piecesOf, withCounters } from "./pieces.ts";
import { TRANSITIONS } from "./transitions.ts";

/** The compiled modules of `model-tests`, and of all layers that it may import. */
const COPIED = ["spec", "src", "harness", "linearizability", "model-tests"].map(
  (folder) => `build/${folder}`,
);
const WORKER = "build/model-tests/simulator/reach/counting-worker.js";

export interface CountingBuild {
  /** What is counted, in the order of the counts in `Reach`. */
  readonly places: readonly Place[];
  readonly worker: WorkerScript;
}

export const sourceOf = (file: string): string => readFileSync(inCheckout(file), "utf8");

/** Makes the copy, which is removed when the process exits. `files` are paths in the checkout. */
export function countingBuild(
  files: readonly string[],
  { withTransitions }: { withTransitions: boolean },
): CountingBuild {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-reach-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));

  symlinkSync(inCheckout("node_modules"), join(directory, "node_modules"));
  for (const path of [...COPIED, "package.json"]) {
    const filter = (file: string) => !file.endsWith(".map");
    cpSync(inCheckout(path), join(directory, path), { recursive: true, filter });
  }

  // All files share one array of counts, which the first of them creates.
  const piecesByFile = files.map((file) => piecesOf(file, sourceOf(file)));
  const pieces = piecesByFile.flat();
  const header = `const $counts = (globalThis.pieceCounts ??= new Uint32Array(${pieces.length}));`;

  let first = 0;
  for (const [index, file] of files.entries()) {
    const own = piecesByFile[index]!;
    const source = withCounters(sourceOf(file), own, (at) => `$counts[${first + at}]`);
    first += own.length;

    const { code, errors } = transformSync(file, header + source, {
      tsconfig: false,
      typescript: { rewriteImportExtensions: true },
    });
    if (errors.length > 0) throw new Error(`${file} does not compile: ${errors[0]!.message}`);
    writeFileSync(join(directory, "build", file.replace(/\.ts$/, ".js")), code);
  }

  return {
    places: [...pieces, ...(withTransitions ? TRANSITIONS : [])],
    worker: {
      url: pathToFileURL(join(directory, WORKER)),
      data: { withTransitions, pieceCount: pieces.length },
    },
  };
}
