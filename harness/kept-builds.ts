/**
 * A recording can be replayed only by the code that made it. So each fault run keeps the
 * sources of its servers, under the fingerprint that its manifest names.
 *
 * They are kept in the user's cache, and not in the run's folder. Otherwise checking a run from
 * somebody else would execute that person's code.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { sort } from "d3-array";
import { fingerprintOf } from "./build-fingerprint.ts";
import { CACHE } from "./cache.ts";
import { IS_PACKAGE, inCheckout, sourcesIn } from "./checkout.ts";
import { fileOf } from "./tools.ts";

const BUILDS = join(CACHE, "sources");

/** A build takes about 3 MB. Those that were used last are kept. */
const MAX_BUILDS = 30;

/** This file is written last, so a folder without it is incomplete. */
const COMPLETE = "complete";

const FINGERPRINT = /^[0-9a-f]{16}$/;

/** The modules that a recording runs. The host and the tools around them are the checkout's. */
const REPLAYED_FOLDERS = ["spec", "src/common", "src/server"];
const TOOL_FOLDERS = ["harness", "linearizability", "model-tests", "scripts", "src"];

/** Keeps the servers' sources of a checkout, and returns their fingerprint. */
export function keepBuild(checkout: string): string {
  const fingerprint = fingerprintOf(checkout);
  const folder = join(BUILDS, fingerprint);

  if (!existsSync(join(folder, COMPLETE))) {
    mkdirSync(folder, { recursive: true });
    copyFolders(REPLAYED_FOLDERS, checkout, folder);
    writeFileSync(join(folder, COMPLETE), "");
  }
  utimesSync(folder, new Date(), new Date());

  const kept = readdirSync(BUILDS).map((name) => join(BUILDS, name));
  const usedMs = (path: string) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  for (const old of sort(kept, usedMs).slice(0, -MAX_BUILDS)) {
    rmSync(old, { recursive: true, force: true });
  }
  return fingerprint;
}

/** Why `toolsWithBuild` returns null, as a part of a sentence. */
export const BUILD_MISSING = IS_PACKAGE
  ? "another build than this package's made the run"
  : "the build that made the run is not on this machine";

/** A set of tools. Disposing it removes its files, unless they are the checkout's own. */
export interface Modules extends Disposable {
  readonly fileOf: typeof fileOf;
}

/**
 * This checkout's tools with the servers of that build; null if that build is not kept. The package
 * can run only its own build.
 */
export function toolsWithBuild(fingerprint: string): Modules | null {
  const own = inCheckout(".");
  if (fingerprintOf(own) === fingerprint) return { fileOf, [Symbol.dispose]: () => {} };

  const kept = join(BUILDS, fingerprint);
  if (IS_PACKAGE) return null;
  if (!FINGERPRINT.test(fingerprint) || !existsSync(join(kept, COMPLETE))) return null;

  // Inside the checkout, the modules find its packages and its other files.
  mkdirSync(inCheckout("build"), { recursive: true });
  const folder = mkdtempSync(inCheckout("build/recorded-"));
  copyFolders(TOOL_FOLDERS, own, folder);
  copyFolders(REPLAYED_FOLDERS, kept, folder);
  return {
    fileOf: (program) => join(folder, program),
    [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }),
  };
}

function copyFolders(names: readonly string[], from: string, to: string): void {
  for (const file of sourcesIn(from, names)) cpSync(join(from, file), join(to, file));
}
