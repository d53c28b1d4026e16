/** Finds the source of the functions that V8's profiles and stack traces name. */
import { existsSync, readFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { SourceMap, type SourceMapping } from "node:module";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";

/** A place in the running code. Lines and columns count from 0. */
export type CallFrame = Pick<
  Profiler.ProfileNode["callFrame"],
  "functionName" | "url" | "lineNumber" | "columnNumber"
>;

export interface Frame {
  readonly name: string;

  /** The source file in the checkout, or a module of Node or of a library; "" for native code. */
  readonly file: string;
  readonly line: number;

  /** Whether it is this project's code. */
  readonly isOwn: boolean;
}

/** What V8 calls the time in which the event loop has nothing to do. */
export const IDLE = "(idle)";

/** What stands before the path of a file in its checkout or in the build. */
const OWN_FOLDER = /^.*\/(build\/|(?=(src|spec|bench)\/))/;

const sourceMaps = new Map<string, SourceMap | null>();

export function frameOf({ functionName, url, lineNumber, columnNumber }: CallFrame): Frame {
  // The bundler adds "$1" to a name that two modules have.
  const name = functionName === "" ? "(anonymous)" : functionName.replace(/\$\d+$/, "");
  const isOwn = url.startsWith("file:") && !url.includes("/node_modules/");

  // A place without a mapping gives an empty object.
  const map = isOwn ? sourceMapOf(url) : null;
  const entry = map?.findEntry(lineNumber, columnNumber) as SourceMapping | undefined;
  if (entry?.originalSource !== undefined) {
    const file = entry.originalSource.replace(/^(\.\.\/)+/, "");
    return { name, file, line: entry.originalLine + 1, isOwn };
  }

  const file = url.replace(isOwn ? OWN_FOLDER : /^.*\/node_modules\//, "");
  return { name, file, line: lineNumber + 1, isOwn };
}

function sourceMapOf(url: string): SourceMap | null {
  if (!sourceMaps.has(url)) {
    const file = `${fileURLToPath(url)}.map`;
    const payload = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : null;
    sourceMaps.set(url, payload && new SourceMap(payload));
  }
  return sourceMaps.get(url)!;
}

/** Identifies a function in two revisions, in which its line and its folder may differ. */
export function keyOf({ name, file }: Frame): string {
  return `${name} ${basename(file)}`;
}

/** Such as `answer (src/server/requests/read/reads.ts:88)`. */
export function labelOf({ name, file, line }: Frame): string {
  return file === "" ? name : `${name} (${file}:${line})`;
}
