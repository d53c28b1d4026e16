/**
 * Compiles the TypeScript sources into `build/` if they have changed, so that a checkout runs
 * without a manual build step and servers start from plain JavaScript. This file is plain
 * JavaScript itself because it runs before there is a build.
 */
const { spawnSync } = require("node:child_process");
const {
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} = require("node:fs");
const { dirname, join } = require("node:path");

const ROOT = dirname(__dirname);
const BUILD = join(ROOT, "build");

/** Marks a complete build. Its modification time is that of the newest source in the build. */
const STAMP = join(BUILD, ".complete");

const LOCK = join(ROOT, "node_modules", ".zoetrope-build.lock");
const COMPILER = join(ROOT, "node_modules", "@typescript", "native", "bin", "tsc");

/** The folders that the compiler reads, and all folders whose changes make the build stale. */
const COMPILED = require("../tsconfig.build.json").include;
const SOURCES = [...COMPILED, "bin"];
const CONFIGURATION = ["tsconfig.json", "tsconfig.build.json", "package.json"];

/** The script that bundles the command and the exports, and the folders that it depends on. */
const BUNDLE = join(BUILD, "scripts", "package", "bundle-main.js");
const BUNDLE_SOURCES = ["spec", "src", "scripts/package", "bin"];

/** The script that bundles the web pages. */
const PAGES = join(BUILD, "scripts", "web", "main.js");

/** The script that lays out the charts for the pages, and the only folders that it depends on. */
const ATLAS = join(BUILD, "scripts", "diagrams", "write-atlas.js");
const ATLAS_SOURCES = [
  "spec",
  "scripts",
  "src/web",
  "src/common/charts",
  "model-tests/model-based",
];

const USAGE =
  "npm run build\n\nBrings build/ up to date with the sources, if it is not. " +
  "The commands do so by themselves.\n" +
  "With --modules, it only compiles the sources, and leaves bundles and pages as they are.";

const LOCK_POLL_MS = 100;
const LOCK_TIMEOUT_MS = 120_000;

/**
 * Latest modification below a folder, including the folder itself, whose time changes when files
 * are removed. Tests are skipped: they are not built, and this runs at every start.
 */
function newestChange(path) {
  let newest = statSync(path).mtimeMs;
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.name.endsWith(".test.ts")) continue;
    const child = `${path}/${entry.name}`;
    newest = Math.max(newest, entry.isDirectory() ? newestChange(child) : statSync(child).mtimeMs);
  }
  return newest;
}

function sourcesChangedMs(folders = SOURCES) {
  const times = folders.map((folder) => newestChange(join(ROOT, folder)));
  return Math.max(...times, ...CONFIGURATION.map((file) => statSync(join(ROOT, file)).mtimeMs));
}

/** Whether there is a build, and nothing in these folders has changed since. */
function isFresh(folders = SOURCES) {
  // The stamp has the modification time of the sources at the build; file systems may round it.
  return existsSync(STAMP) && statSync(STAMP).mtimeMs + 2 >= sourcesChangedMs(folders);
}

/** A build can take a minute. Its progress goes to stderr, because programs read stdout. */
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

/**
 * The compiler leaves behind the output of sources that were moved or deleted, and the package must
 * not ship it.
 */
function removeStaleOutput() {
  for (const folder of COMPILED) {
    for (const file of readdirSync(join(BUILD, folder), { recursive: true })) {
      const stem = /^(.*)\.(c?js|js\.map|d\.c?ts)$/.exec(file)?.[1];
      if (stem === undefined) continue;

      const source = join(ROOT, folder, stem);
      if (!existsSync(`${source}.ts`) && !existsSync(`${source}.tsx`)) {
        rmSync(join(BUILD, folder, file));
      }
    }
  }
}

/** Changes the code of each module below a folder of `build/`. */
function rewrite(folder, change) {
  for (const name of readdirSync(join(BUILD, folder), { recursive: true })) {
    if (!name.endsWith(".js")) continue;

    const file = join(BUILD, folder, name);
    const code = readFileSync(file, "utf8");
    const changed = change(code);
    if (changed !== code) writeFileSync(file, changed);
  }
}

/**
 * V8 reads an imported name from memory at each use, but compiles a module's own constants into its
 * machine code. So each import is copied into a constant, on the same line, which keeps the source
 * map right. This makes requests 5 to 12 % cheaper (decision 4). It changes no behaviour, because
 * there are no import cycles and no module exports a variable.
 */
function bindImports(code) {
  return code.replace(/^import \{ (.+?),? \} from ("\..+");$/gm, (_, list, from) => {
    const names = list.split(", ").map((name) => name.split(" as "));
    const imports = names.map(([name, local = name]) => `${name} as ${local}$`);
    const constants = names.map(([name, local = name]) => `${local} = ${local}$`);
    return `import { ${imports.join(", ")} } from ${from}; const ${constants.join(", ")};`;
  });
}

/**
 * V8 treats an exported name like an imported one, even in its own file. In a file of the bundle,
 * many modules may use that name, so a copy is exported in its place.
 */
function bindExports(code) {
  return code.replace(/^export \{ (.+) \};$/gm, (_, list) => {
    const names = list.split(", ").map((name) => name.split(" as "));
    const constants = names.map(([local], index) => `exported$${index} = ${local}`);
    const exports = names.map(([local, name = local], index) => `exported$${index} as ${name}`);
    return `const ${constants.join(", ")}; export { ${exports.join(", ")} };`;
  });
}

function compileModules() {
  run(COMPILER, "-p", join(ROOT, "tsconfig.build.json"));
  removeStaleOutput();
  for (const folder of ["src/common", "src/server"]) rewrite(folder, bindImports);
}

function compile() {
  // The time is read first, so that a source that changes during the build makes it stale.
  const changedMs = sourcesChangedMs();

  const startMs = performance.now();
  const reason = existsSync(STAMP) ? "the sources have changed" : "there is no build yet";
  say(`Building Zoetrope first, because ${reason}. This can take a minute.`);

  say("  compiling the sources");
  compileModules();

  if (!isFresh(BUNDLE_SOURCES)) {
    say("  bundling the command and the exports");
    run(BUNDLE);
    rewrite("bundle", (code) => bindExports(bindImports(code)));
  }

  if (!isFresh(ATLAS_SOURCES)) {
    say("  laying out the charts");
    run(ATLAS);
  }

  say("  bundling the web pages");
  run(PAGES);

  writeFileSync(STAMP, "");
  utimesSync(STAMP, changedMs / 1000, changedMs / 1000);
  say(`Built in ${Math.ceil((performance.now() - startMs) / 1000)} s.`);
}

/**
 * Returns when `build/` is up to date. Without a compiler (in a production installation), the
 * existing build is used.
 * @param build `compileModules` leaves the build stale, so that the next command completes it
 * @throws Error if there is neither a build nor a compiler
 */
function ensureBuilt(build) {
  if (process.env.ZOETROPE_SKIP_BUILD === "1") return;
  if (!existsSync(COMPILER)) {
    if (existsSync(STAMP)) return;
    throw new Error("There is no build/ and no TypeScript to make it: run npm ci first.");
  }

  if (isFresh()) return;

  // Another process may finish the build while this one waits for the lock.
  takeLock();
  try {
    if (!isFresh()) build();
  } finally {
    rmSync(LOCK, { force: true });
  }
}

/** Prints errors as a sentence instead of a stack trace. */
function ensureBuiltOrExit(build = compile) {
  try {
    ensureBuilt(build);
  } catch (error) {
    console.error(error.message);
    process.exit(1);
  }
}

module.exports = { ensureBuiltOrExit };

if (require.main === module) {
  const [option] = process.argv.slice(2);
  if (option === undefined) {
    ensureBuiltOrExit();
  } else if (option === "--modules") {
    ensureBuiltOrExit(compileModules);
  } else if (option === "--help" || option === "-h") {
    console.log(USAGE);
  } else {
    console.error(`There is no option ${option}: it takes only --modules.`);
    process.exitCode = 2;
  }
}
