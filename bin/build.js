/**
 * Brings parts of `build/` up to date, so that a checkout runs without a manual build step. Each
 * command asks only for the parts that it needs, and a part is built only if its sources have
 * changed. This file is plain JavaScript because every start of a server loads it.
 */
const { spawn, spawnSync } = require("node:child_process");
const { createHash } = require("node:crypto");
const {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} = require("node:fs");
const { dirname, join } = require("node:path");

const ROOT = dirname(__dirname);
const BUILD = join(ROOT, "build");

/** Has a file for each complete part. It contains the fingerprint of the part's sources. */
const STAMPS = join(BUILD, ".stamps");

const LOCK = join(ROOT, "node_modules", ".zoetrope-build.lock");
const BUNDLER = join(ROOT, "node_modules", "rolldown", "bin", "cli.mjs");

/** A change of these files makes every part stale. */
const CONFIGURATION = ["tsconfig.json", "package.json", "bin/build.js"];

const BUNDLE_CONFIG = "scripts/package/bundle.config.ts";
const BUNDLE_SCRIPTS = [
  BUNDLE_CONFIG,
  "scripts/package/bundle-options.ts",
  "scripts/package/entries.ts",
];
const CHART_SOURCES = [
  "spec",
  "src/common/charts",
  "src/web",
  "harness",
  "model-tests/model-based",
  "scripts/diagrams",
];

/**
 * The parts of the build. A part is built again if a file in its `sources` has changed, or if its
 * `output` in `build/` is gone. The parts that it `needs` are built before it.
 */
const PARTS = {
  bundle: {
    what: "the command zoetrope and the package's exports",
    sources: ["spec", "src", ...BUNDLE_SCRIPTS],
    output: "bundle",
    needs: [],
    build: () => run(BUNDLER, "--config", BUNDLE_CONFIG),
  },
  charts: {
    what: "the layouts of the charts",
    sources: CHART_SOURCES,
    output: "chart-data.json",
    needs: [],
    build: () => run("scripts/diagrams/write-chart-data.ts"),
  },
  pages: {
    what: "the live page and the lab",
    sources: [...CHART_SOURCES, "src", "scripts/web"],
    output: "web",
    needs: ["charts"],
    build: () => run("scripts/web/write-pages.ts"),
  },
};

const USAGE = [
  "Usage: npm run build -- [parts...]",
  "",
  "Brings these parts of build/ up to date, or all of them. Commands do so automatically.",
  "",
  ...Object.entries(PARTS).map(([name, { what }]) => `  ${name.padEnd(9)}${what}`),
].join("\n");

const LOCK_POLL_MS = 100;

/** On a busy machine, the layouts of the charts can take several minutes. */
const LOCK_TIMEOUT_MS = 900_000;

/**
 * Returns when these parts are up to date. Without the bundler (in a production installation), the
 * existing build is used.
 * @param names keys of `PARTS`; default: all
 * @throws Error if the build fails, or if there is neither a build nor the bundler
 */
function ensureBuilt(names = Object.keys(PARTS)) {
  for (const name of names) {
    if (isUsable(name)) continue;
    if (!existsSync(BUNDLER)) {
      throw new Error(`Cannot build ${PARTS[name].what} without the bundler: run npm ci first.`);
    }

    ensureBuilt(PARTS[name].needs);

    // Another process may build the part while this one waits for the lock.
    takeLock();
    try {
      if (!isUsable(name)) buildPart(name);
    } finally {
      rmSync(LOCK, { force: true });
    }
  }
}

/** Prints errors as a sentence instead of a stack trace. */
function ensureBuiltOrExit(names) {
  try {
    ensureBuilt(names);
  } catch (error) {
    console.error(error.message);
    process.exit(1);
  }
}

/** Builds what `bin/zoetrope` needs for these arguments. */
function buildForCommand([command, ...args]) {
  const writesPage = command === "explain" && args.some((arg) => arg.startsWith("--page"));
  ensureBuiltOrExit(writesPage ? ["bundle", "pages"] : ["bundle"]);

  // `start` prints the address of the live page. Its charts take many times as long as the bundle,
  // so the servers do not wait for them. They read the page anew for each request.
  const startsServers = command === "start" && !args.includes("--help") && !args.includes("-h");
  if (startsServers && !isUsable("pages") && existsSync(BUNDLER)) {
    say("The servers start now. Their live page is built meanwhile, which can take a minute.");
    buildInBackground("pages");
  }
}

/** Builds a part in another process, which is stopped when this one exits. */
function buildInBackground(name) {
  // A process group of its own lets one signal reach the script that it runs.
  const child = spawn(process.execPath, [__filename, name], {
    stdio: ["ignore", "ignore", "pipe"],
    detached: true,
  });
  child.stderr.pipe(process.stderr);
  child.stderr.unref();
  child.unref();

  process.on("exit", () => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    try {
      // After another signal the script goes on for a while, perhaps beside the next build.
      process.kill(-child.pid, "SIGKILL");
    } catch {
      // It has just ended, or the system has no process groups. Then it ends by itself.
    }
  });
}

/** Whether a part needs no build, or must be taken as it is. */
function isUsable(name) {
  if (process.env.ZOETROPE_SKIP_BUILD === "1") return true;

  const stamp = readStamp(name);
  if (stamp === null) return false;
  return !existsSync(BUNDLER) || stamp === fingerprintOf(name);
}

/** Null if the part was never completed, is being built, or has lost its output. */
function readStamp(name) {
  if (!existsSync(join(BUILD, PARTS[name].output))) return null;

  try {
    return readFileSync(join(STAMPS, name), "utf8");
  } catch (error) {
    if (error.code === "ENOENT") return null;
    throw error;
  }
}

function buildPart(name) {
  const { what, build } = PARTS[name];
  const stamp = join(STAMPS, name);
  const startMs = performance.now();

  // This is taken first, so that a source that changes during the build makes it stale.
  const fingerprint = fingerprintOf(name);

  const wasComplete = readStamp(name) !== null;
  say(`Building ${what}${wasComplete ? " again, because sources have changed" : ""}.`);
  rmSync(stamp, { force: true });

  // This also creates `build/`, into which the part writes.
  mkdirSync(STAMPS, { recursive: true });
  build();

  writeFileSync(stamp, fingerprint);
  say(`Built ${what} in ${Math.ceil((performance.now() - startMs) / 1000)} s.`);
}

/**
 * A hash of the names, sizes and modification times of a part's sources. The newest time alone
 * would miss a file that is restored from a backup. Reading the files would slow down every start.
 */
function fingerprintOf(name) {
  const paths = [...PARTS[name].sources, ...CONFIGURATION];
  return createHash("sha256").update(paths.flatMap(describeFiles).join("\n")).digest("hex");
}

/** A line for this file, or for each file below this folder. Tests are not built. */
function describeFiles(path) {
  if (path.endsWith(".test.ts")) return [];

  // Editors and the bundler create files that are gone a moment later.
  const stats = statSync(join(ROOT, path), { throwIfNoEntry: false });
  if (stats === undefined) return [];

  if (!stats.isDirectory()) return [`${path} ${stats.size} ${Math.round(stats.mtimeMs)}`];
  return readdirSync(join(ROOT, path)).flatMap((name) => describeFiles(`${path}/${name}`));
}

/** Progress goes to stderr, because programs read stdout. */
function say(text) {
  console.error(text);
}

/**
 * The process that creates the lock builds; the others wait. A lock whose process has ended is
 * taken over.
 */
function takeLock() {
  const deadline = performance.now() + LOCK_TIMEOUT_MS;
  let isWaiting = false;
  while (performance.now() < deadline) {
    try {
      writeFileSync(LOCK, String(process.pid), { flag: "wx" });
      return;
    } catch (error) {
      if (error.code !== "EEXIST") throw error;
    }

    if (!isLockHeld()) {
      rmSync(LOCK, { force: true });
      continue;
    }

    if (!isWaiting) say("Waiting for another process that is building Zoetrope.");
    isWaiting = true;

    // This is a synchronous sleep.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOCK_POLL_MS);
  }
  throw new Error(`Another build seems to hang; remove ${LOCK} if none runs.`);
}

/** Whether the process that wrote the lock still exists. Signal 0 only tests for that. */
function isLockHeld() {
  try {
    const pid = Number(readFileSync(LOCK, "utf8"));
    // The file is empty while its owner is between creating and writing it.
    if (pid !== 0) process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === "EPERM";
  }
}

/** Runs a script with this Node. Its output is shown only if it fails. */
function run(...script) {
  const result = spawnSync(process.execPath, script, { cwd: ROOT, encoding: "utf8" });
  if (result.status !== 0) throw new Error(`The build failed.\n${result.stdout}${result.stderr}`);
}

module.exports = { buildForCommand, ensureBuilt };

if (require.main === module) {
  const names = process.argv.slice(2);
  const unknown = names.find((name) => !Object.hasOwn(PARTS, name));

  if (unknown === undefined) {
    ensureBuiltOrExit(names.length === 0 ? undefined : names);
  } else if (unknown === "--help" || unknown === "-h") {
    console.log(USAGE);
  } else {
    console.error(`There is no part ${unknown}. The parts are ${Object.keys(PARTS).join(", ")}.`);
    process.exitCode = 2;
  }
}
