/**
 * Loads bundled files with V8's code cache from the build, if there is a valid one: compilation took half of a server's
 * start. V8 rejects a cache of another version or with other flags, and then compiles the file as usual.
 */
const { readFileSync, renameSync, writeFileSync } = require("node:fs");
const { dirname, join } = require("node:path");
const { Script } = require("node:vm");
const { crc32 } = require("node:zlib");

/** Bytes before the cached code: checksums of the source (of which V8 checks only the length) and of the code. */
const HEAD_BYTES = 8;
/** Start of the source's checksum. V8 accepts the cache of another Node.js with the same V8, and then crashes. */
const RUNTIME = crc32(`${process.version} ${process.arch}`);

/** Exports and script by file. */
const loaded = new Map();

/** Returns the exports of a file. Modules that it requires by a relative path are loaded in the same way. */
function load(file) {
  const known = loaded.get(file);
  if (known !== undefined) return known.exports;
  const source = readFileSync(file);
  const options = { filename: file, cachedData: compiledCode(file, source) };
  const script = new Script(`(function (exports, require, __filename) {${source.toString("latin1")}\n})`, options);
  const module = { exports: {}, source, script };
  loaded.set(file, module);
  const requireFrom = (name) => (name.startsWith(".") ? load(join(dirname(file), name)) : require(name));
  script.runInThisContext()(module.exports, requireFrom, file);
  return module.exports;
}

function compiledCode(file, source) {
  try {
    const kept = readFileSync(nameFor(file));
    const code = kept.subarray(HEAD_BYTES);
    if (kept.readUInt32BE(0) === crc32(source, RUNTIME) && kept.readUInt32BE(4) === crc32(code)) return code;
  } catch {
    // The cache is missing or incomplete.
  }
  return undefined;
}

/** Writes the code cache of all loaded files, including functions that have been called so far. */
function keepCompiledCode() {
  for (const [file, { source, script }] of loaded) {
    const code = script.createCachedData();
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUInt32BE(crc32(source, RUNTIME), 0);
    head.writeUInt32BE(crc32(code), 4);
    const unfinished = `${nameFor(file)}.tmp`;
    writeFileSync(unfinished, Buffer.concat([head, code]));
    renameSync(unfinished, nameFor(file));
  }
}

function nameFor(file) {
  return `${file}.compiled`;
}

module.exports = { load, keepCompiledCode };
