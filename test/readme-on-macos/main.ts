/**
 * `npm run check -- readme-on-macos`: the commands of the README, as a developer with a Mac would
 * run them: in a download without .git, and as an ordinary user. On Linux, the Mac is emulated
 * (as-on-a-mac.ts). The developer's settings are not ours either: a German locale, a time zone far
 * from UTC, and a git that checks out text with CRLF.
 */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { compile } from "../../harness/compile.ts";
import { consecutiveFreePorts } from "../../harness/processes/ports.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { USES, type Use } from "./uses.ts";

const NAMES = Object.keys(USES);

/** The commands find only these programs, which macOS has too. */
const PROGRAMS =
  `node npm npx sh bash env cat cp dirname basename git grep gzip kill ln ls mkdir mkfifo mv
  ps readlink rm sed sleep tar touch tr true uname which`.split(/\s+/);

/** Every process loads this, so it is compiled beforehand. */
const EMULATION = inCheckout("test/readme-on-macos/as-on-a-mac.ts");

const NOT_DOWNLOADED = [".git", "build", "coverage", "data", "runs"];
const NOBODY = 65_534;
const TIMEOUT_MS = 20 * 60_000;

const command = commandLine(
  "npm run check -- readme-on-macos",
  `Runs the commands of the README in a copy without .git, as an ordinary user. On Linux it emulates
  a Mac: no /proc, only 127.0.0.1, slow syncs, and a temporary folder behind a symbolic link.
  The locale is German, and the files are checked out with core.autocrlf=true.`,
).argument("[uses...]", `${NAMES.join(", ")} (default: all)`);

/** Fills a home directory, and returns the options with which commands run there. */
async function prepare(home: string) {
  const cwd = join(home, "zoetrope");
  for (const folder of ["zoetrope", "bin", "private"]) mkdirSync(join(home, folder));
  symlinkSync("private", join(home, "tmp"));

  const files = readdirSync(inCheckout(".")).filter((name) => !NOT_DOWNLOADED.includes(name));
  await execa("cp", ["-RP", ...files.map((name) => inCheckout(name)), cwd]);
  await checkOutAsOnWindows(cwd, join(home, "repository"));

  const folders = process.env["PATH"]!.split(delimiter);
  for (const name of PROGRAMS) {
    const program = folders.map((folder) => join(folder, name)).find(existsSync);
    if (program !== undefined) symlinkSync(program, join(home, "bin", name));
  }

  const emulation = join(home, "as-on-a-mac.mjs");
  writeFileSync(emulation, compile(EMULATION, readFileSync(EMULATION, "utf8")));

  // `npm run docs` installs packages, so it needs this machine's way to the registry.
  const network = Object.entries(process.env).filter(([name]) => /_proxy$|_CA_CERTS$/i.test(name));
  const env = {
    ...Object.fromEntries(network),
    npm_config_registry: (await execa("npm", ["config", "get", "registry"])).stdout,
    HOME: home,
    PATH: join(home, "bin"),
    TMPDIR: join(home, "tmp/"),
    PORT: String(await consecutiveFreePorts(3)),
    LC_ALL: "de_DE.UTF-8",
    TZ: "Pacific/Chatham",
    NO_COLOR: "1",
    npm_config_update_notifier: "false",
    ...(process.platform === "linux" && { NODE_OPTIONS: `--import=${emulation}` }),
  };

  // A Node.js in root's own home directory cannot be run by anybody else.
  const user = { uid: NOBODY, gid: NOBODY };
  const canSwitch =
    process.getuid?.() === 0 &&
    !(await execa(process.execPath, ["--version"], { ...user, cwd: "/", reject: false })).failed;
  if (canSwitch) await execa("chown", ["-R", `${NOBODY}:${NOBODY}`, home]);
  return { cwd, env, extendEnv: false, ...(canSwitch && user) };
}

/** Writes the files in `cwd` again, as Git for Windows would in a new clone. */
async function checkOutAsOnWindows(cwd: string, repository: string): Promise<void> {
  const git = execa({ cwd, env: { GIT_DIR: repository, GIT_WORK_TREE: cwd } });
  await git`git init`;
  await git`git add --all`;

  // Git skips a file that looks unchanged.
  const { stdout } = await git`git ls-files -z`;
  for (const name of stdout.split("\0").slice(0, -1)) rmSync(join(cwd, name));
  await git`git -c core.autocrlf=true checkout-index --all`;
}

async function works({ line, prints }: Use, options: Awaited<ReturnType<typeof prepare>>) {
  console.log(`$ ${line}`);

  // A group of its own lets this end the servers that the line leaves running.
  const shell = execa("sh", ["-c", line], {
    ...options,
    detached: true,
    all: true,
    reject: false,
    timeout: TIMEOUT_MS,
  });
  const endGroup = () => execa("kill", ["--", `-${shell.pid}`], { reject: false });
  shell.nodeChildProcess.once("exit", endGroup);
  const { all, failed, durationMs } = await shell;

  const isOk = !failed && all.includes(prints);
  if (!isOk) console.log(`${all}\nFAIL: expected the exit code 0, and the words "${prints}"`);
  console.log(`  ${isOk ? "ok" : "failed"} after ${Math.round(durationMs / 1000)} s`);
  return isOk;
}

await runTool(command, async (chosen) => {
  const unknown = chosen.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new UsageError(`There is no use ${unknown}.`);

  const home = mkdtempSync(join(tmpdir(), "zoetrope-laptop-"));
  try {
    const options = await prepare(home);
    let exitCode = 0;
    for (const name of chosen.length > 0 ? chosen : NAMES) {
      if (!(await works(USES[name]!, options))) exitCode = 1;
    }
    return exitCode;
  } finally {
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
});
