/**
 * `node bin/tool.js FILE [arguments...]` is like `node FILE [arguments...]`, but the tool and its
 * child processes use Node's compile cache. Without it, each of them would spend about a second on
 * stripping types. This file is plain JavaScript so that it does not load the stripper itself.
 */
const { existsSync, readdirSync, rmSync } = require("node:fs");
const { enableCompileCache } = require("node:module");
const { join, resolve } = require("node:path");
const { pathToFileURL } = require("node:url");

const CACHE = join(__dirname, "..", "node_modules", ".cache", "zoetrope");

/** About 200 MB. Node removes nothing, and each temporary copy of the checkout adds its files. */
const MAX_FILES = 20_000;

if (existsSync(CACHE) && readdirSync(CACHE, { recursive: true }).length > MAX_FILES) {
  rmSync(CACHE, { recursive: true, maxRetries: 3, force: true });
}
process.env.NODE_COMPILE_CACHE ??= CACHE;
enableCompileCache();

process.argv.splice(1, 1);
void import(pathToFileURL(resolve(process.argv[1])));
