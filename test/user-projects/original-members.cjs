/**
 * Walks everything that an original npm package offers, and prints where its replacement differs:
 * `node original-members.cjs ORIGINAL REPLACEMENT`, with the folders of the two packages.
 *
 * A member may be left out only if reading it throws an error that says so.
 */
const { execFileSync } = require("node:child_process");
const { EventEmitter } = require("node:events");
const { readFileSync } = require("node:fs");
const Module = require("node:module");
const { join } = require("node:path");

const [originalFolder, replacementFolder] = process.argv.slice(2);

/** Their members are JavaScript's or Node's, and not the package's. */
const BUILT_IN = new Set(
  [Object, Function, Array, Buffer, Error, Promise, EventEmitter].flatMap((it) => [
    it,
    it.prototype,
  ]),
);
const OF_THE_LANGUAGE = /^(arguments|caller|constructor|length|name|stack|super_|_.*)$/;

/** Stands for a value that only the native addon of the package zookeeper knows. */
const UNKNOWN = Symbol("unknown");

/**
 * The addon is not compiled. Its constants are those of the C client, so they are taken from that
 * client's sources, which the package contains.
 */
function replaceAddon() {
  const archive = join(originalFolder, "deps", "zookeeper-client-c.tar.gz");
  const tarArguments = ["-xzOf", archive, "--wildcards", "*/zookeeper.[hc]", "*/zk_adaptor.h"];
  const sources = execFileSync("tar", tarArguments, { stdio: "pipe" }).toString();

  const constantOf = (name) => {
    const [, text] = new RegExp(`\\b${name}(?: *= *| +(?=[-\\d]))([^,;/\\n]+)`).exec(sources) ?? [];
    if (text === undefined) return UNKNOWN;

    const [first, shift = 0] = text.split("<<").map(Number);
    if (!Number.isNaN(first)) return first << shift;
    return /^\w+$/.test(text.trim()) ? constantOf(text.trim()) : UNKNOWN;
  };

  const addon = new Proxy(EventEmitter, {
    get: (target, name) => (name in target ? target[name] : constantOf(String(name))),
    construct: () => new Proxy({}, { get: () => UNKNOWN }),
  });
  const load = Module._load;
  Module._load = (name, ...rest) =>
    name === "node-gyp-build" ? () => ({ ZooKeeper: addon }) : load(name, ...rest);
}

function membersOf(value) {
  const names = new Set();
  for (let at = value; at !== null && !BUILT_IN.has(at); at = Object.getPrototypeOf(at)) {
    for (const name of Object.getOwnPropertyNames(at)) names.add(name);
  }
  return [...names].filter((name) => !OF_THE_LANGUAGE.test(name));
}

const visited = new Set();
let comparedCount = 0;

function compare(path, original, replacement) {
  comparedCount++;
  if (original === UNKNOWN && replacement !== undefined) return;

  const isValue = Object(original) !== original;

  // A class may stand for an object of constants, but not the other way round.
  const hasSameKind = typeof original === typeof replacement || typeof replacement === "function";
  if (isValue ? original !== replacement : !hasSameKind) {
    console.log(`${path} is ${String(replacement)} instead of ${String(original).slice(0, 40)}`);
    return;
  }
  if (isValue || visited.has(original)) return;
  visited.add(original);

  // Members of a prototype are compared on an instance, where its getters work.
  for (const name of membersOf(original).filter((it) => it !== "prototype")) {
    try {
      compare(`${path}.${name}`, original[name], replacement[name]);
    } catch (error) {
      if (!error.message.includes(`.${name} is an internal part`)) throw error;
    }
  }
}

/** For each package: what it exports, and an instance of each class that a program can get. */
const ROOTS = {
  zookeeper: (exported) => ({
    exported,
    client: new exported({ connect: "127.0.0.1:1" }),
    callbackClient: new exported.ZooKeeper("127.0.0.1:1"),
    promise: new exported("127.0.0.1:1").on_connected(),
  }),

  "node-zookeeper-client": (exported) => {
    const client = exported.createClient("127.0.0.1:1");
    return {
      exported,
      client,
      transaction: client.transaction(),
      event: exported.Event.create({ type: 1, path: "/a" }),
      exception: exported.Exception.create(-101, "/a"),
    };
  },
};

const { name } = JSON.parse(readFileSync(join(originalFolder, "package.json"), "utf8"));
if (name === "zookeeper") replaceAddon();

const rootsOf = (folder) => ROOTS[name](require(folder));
compare(name, rootsOf(originalFolder), rootsOf(replacementFolder));
console.log(`compared ${comparedCount}`);
