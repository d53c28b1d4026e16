/**
 * Reads zoo.cfg and myid and checks that the data directories are usable, so that a failure to
 * start is reported in one sentence.
 */
import { accessSync, constants, mkdirSync, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { totalmem } from "node:os";
import { dirname, join, resolve } from "node:path";
import { getHeapStatistics } from "node:v8";
import {
  ConfigError,
  type ParsedConfig,
  parseConfig,
  withMyId,
} from "../../server/config/config.ts";
import { SERVER_MODES } from "../disk/disk.ts";
import { readIfThere } from "../disk/files.ts";
import { codeOf, reason, StartError } from "../start-error.ts";

export { StartError } from "../start-error.ts";

/**
 * @param properties Java system properties; the file has precedence
 * @throws ConfigError for wrong settings, StartError for files that cannot be read
 */
export function loadConfig(
  file: string,
  properties: ReadonlyMap<string, string> = new Map(),
  text = readText(file, "configuration"),
): ParsedConfig {
  const parsed = parseConfig(text, file, readText, properties, loadModule, ownMemory());
  if (parsed.config.standalone) return parsed;
  return withMyId(parsed, readIfThere(join(parsed.config.dataDir, "myid")));
}

/** The limit of the cgroup counts, if there is one. */
function ownMemory() {
  const processBytes = Math.min(
    totalmem(),
    process.constrainedMemory() || Number.POSITIVE_INFINITY,
  );
  return { processBytes, heapBytes: getHeapStatistics().heap_size_limit };
}

export function readText(file: string, what: string, encoding: "utf8" | "latin1" = "utf8"): string {
  try {
    return readFileSync(file, encoding);
  } catch (error) {
    throw new StartError(codeOf(error), `Cannot read the ${what} ${file}: ${reason(error)}.`, {
      cause: error,
    });
  }
}

function loadModule(file: string): unknown {
  try {
    const loaded = createRequire(import.meta.url)(resolve(file));
    return loaded?.default ?? loaded;
  } catch (error) {
    const [why] = String((error as Error)?.message ?? error).split("\n");
    throw new StartError("BAD_MODULE", `Cannot load the authProvider ${file}: ${why}.`, {
      cause: error,
    });
  }
}

/**
 * Creates `version-2` below dataDir and dataLogDir if necessary, unless `datadir.autocreate=false`
 * is set.
 * @throws StartError if one of them cannot be read and
 * written
 */
export function prepareDirectories(config: {
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly createsDirectories?: boolean;
}): void {
  for (const [key, directory] of [
    ["dataDir", config.dataDir],
    ["dataLogDir", config.dataLogDir],
  ] as const) {
    const versioned = join(directory, "version-2");
    try {
      if (config.createsDirectories !== false) makeDirectory(versioned, SERVER_MODES.directory);
      accessSync(versioned, constants.R_OK | constants.W_OK | constants.X_OK);
    } catch (error) {
      throw new StartError(codeOf(error), `Cannot use ${versioned} (${key}): ${reason(error)}.`, {
        cause: error,
      });
    }
  }
}

/**
 * Creates a directory with its parents. Node's own `recursive` option never returns if a directory
 * cannot be created in an existing one, as in /proc. `mode` does not apply to the parents.
 */
export function makeDirectory(path: string, mode = 0o777): void {
  const parent = dirname(path);
  if (parent !== path && !isMade(path, mode)) {
    makeDirectory(parent);
    if (!isMade(path, mode)) mkdirSync(path, mode);
  }
}

/**
 * Returns false if the parent is missing. Another server may create the same parents at the same
 * time.
 */
function isMade(path: string, mode: number): boolean {
  try {
    mkdirSync(path, mode);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return false;
    if (codeOf(error) !== "EEXIST" || !statSync(path).isDirectory()) throw error;
  }
  return true;
}

/** The message for a failed start, instead of a stack trace; null for internal errors. */
export function startFailure(error: unknown): string | null {
  return error instanceof ConfigError || error instanceof StartError ? error.message : null;
}
