/** What bin/build.js builds and says, in a checkout whose bundler and other tools do nothing. */
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execaNode } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";

const BUNDLER = "node_modules/rolldown/bin/cli.mjs";
const LAYOUT = "scripts/diagrams/write-chart-data.ts";
const COMMAND = "build/bundle/main.js";

const FILES = {
  "package.json": "{}",
  "tsconfig.json": "{}",
  "spec/chart.ts": "",
  "src/common/charts/table.ts": "",
  "src/server/server.ts": "",
  "src/web/page.ts": "",
  "harness/checkout.ts": "",
  "model-tests/model-based/untaken.ts": "",
  "scripts/diagrams/layout.ts": "",
  "scripts/package/bundle.config.ts": "",
  "scripts/package/bundle-options.ts": "",
  "scripts/package/entries.ts": "",
  "scripts/web/write-pages.ts": "",
  [BUNDLER]: "",
  [LAYOUT]: "",
  [COMMAND]: "",
  "build/chart-data.json": "",
  "build/web/.keep": "",
};

const BUNDLE = "the command zoetrope and the package's exports";
const CHARTS = "the layouts of the charts";
const PAGES = "the live page and the lab";

/** A script that notes its process id, and never ends. */
const ENDLESS = `
  require("node:fs").writeFileSync("endless.pid", String(process.pid));
  setInterval(() => {}, 1000);`;

function emptyCheckout(changed: Readonly<Record<string, string>> = {}): string {
  const root = mkdtempSync(join(tmpdir(), "zoetrope-build-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));

  for (const file of ["bin/build.js", "bin/zoetrope"]) cpSync(inCheckout(file), join(root, file));
  for (const [file, content] of Object.entries({ ...FILES, ...changed })) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), content);
  }
  return root;
}

function run(root: string, program: string, ...args: string[]) {
  return execaNode(join(root, program), args, { env: { ZOETROPE_SKIP_BUILD: "0" }, reject: false });
}

const build = (root: string, ...parts: string[]) => run(root, "bin/build.js", ...parts);

/** The parts that a command has built, in order. */
function partsBuilt({ stderr }: { readonly stderr: string }): string[] {
  return stderr.match(/(?<=^Built ).*(?= in \d+ s\.$)/gm) ?? [];
}

/** Sets the file's modification time to this many minutes from now. */
function change(root: string, file: string, minutes = 1): void {
  const time = new Date(Date.now() + minutes * 60_000);
  utimesSync(join(root, file), time, time);
}

/** A process that has ended may stay a zombie, if nobody reaps orphans. */
function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

test("the first build names all parts on stderr, and a fresh build is silent", async () => {
  const root = emptyCheckout();

  const first = await build(root);
  expect(first.stdout).toBe("");
  expect(first.stderr).toContain(`Building ${BUNDLE}.`);
  expect(partsBuilt(first)).toEqual([BUNDLE, CHARTS, PAGES]);

  expect(await build(root)).toMatchObject({ stdout: "", stderr: "", exitCode: 0 });
});

test.for([
  { file: "scripts/web/write-pages.ts", parts: [PAGES] },
  { file: "src/server/server.ts", parts: [BUNDLE, PAGES] },
  { file: "spec/chart.ts", parts: [BUNDLE, CHARTS, PAGES] },
])("a change of $file builds only what depends on it, and says why", async ({ file, parts }) => {
  const root = emptyCheckout();
  await build(root);

  change(root, file);
  const again = await build(root);

  expect(again.stderr).toContain("again, because sources have changed");
  expect(partsBuilt(again)).toEqual(parts);
});

test.for(
  Object.entries({
    "a source is restored from an older copy": (root) => change(root, "spec/chart.ts", -60),
    "a source is deleted": (root) => rmSync(join(root, "spec/chart.ts")),
    "a source changes while another is dated in the future": (root) =>
      change(root, "spec/chart.ts"),
    "its output is deleted": (root) => rmSync(join(root, "build/bundle"), { recursive: true }),
  } satisfies Record<string, (root: string) => void>),
)("a part is built again if %s", async ([, happen]) => {
  const root = emptyCheckout();
  change(root, "src/server/server.ts", 60);
  await build(root, "bundle");

  happen(root);
  expect(partsBuilt(await build(root, "bundle"))).toEqual([BUNDLE]);
});

test("a test, or a file that has come and gone, causes no build", async () => {
  const root = emptyCheckout();
  await build(root);

  writeFileSync(join(root, "src/server/server.test.ts"), "");
  writeFileSync(join(root, "src/server/temporary.js"), "");
  rmSync(join(root, "src/server/temporary.js"));

  expect(partsBuilt(await build(root))).toEqual([]);
});

test.for([
  { args: ["server", "zoo.cfg"], parts: [BUNDLE] },
  { args: ["explain", "a.log"], parts: [BUNDLE] },
  { args: ["explain", "a.log", "--page", "a.html"], parts: [BUNDLE, CHARTS, PAGES] },
])("zoetrope $args builds only what it needs", async ({ args, parts }) => {
  expect(partsBuilt(await run(emptyCheckout(), "bin/zoetrope", ...args))).toEqual(parts);
});

test("zoetrope start does not wait for the charts, and stops their build when it ends", async () => {
  const root = emptyCheckout({
    [LAYOUT]: ENDLESS,
    [COMMAND]: 'console.log("serving"); process.stdin.resume();',
  });
  const pidFile = join(root, "endless.pid");

  const start = run(root, "bin/zoetrope", "start");
  onTestFinished(() => void start.stdin.end());
  expect(String(await once(start.stdout, "data"))).toBe("serving\n");

  await expect.poll(() => existsSync(pidFile) && readFileSync(pidFile, "utf8")).toBeTruthy();
  const pid = Number(readFileSync(pidFile, "utf8"));

  start.stdin.end();
  expect((await start).stderr).toContain("The servers start now.");
  await expect.poll(() => isRunning(pid)).toBe(false);

  // The next build takes over the lock, and does what was left undone.
  writeFileSync(join(root, LAYOUT), "");
  expect(partsBuilt(await build(root))).toEqual([CHARTS, PAGES]);
});

test("zoetrope start --help builds no pages", async () => {
  const { stderr } = await run(emptyCheckout(), "bin/zoetrope", "start", "--help");
  expect(stderr).not.toContain("The servers start now.");
});

test("a part whose build has failed is not taken for fresh", async () => {
  const root = emptyCheckout({ [BUNDLER]: 'console.error("no such import"); process.exit(1);' });

  for (const _attempt of [1, 2]) {
    const { stderr, exitCode } = await build(root, "bundle");
    expect(stderr).toContain("The build failed.\nno such import");
    expect(exitCode).toBe(1);
  }
});

test("without the development packages, a command uses the build that there is", async () => {
  const root = emptyCheckout();
  await build(root, "bundle");
  rmSync(join(root, BUNDLER));
  change(root, "spec/chart.ts");

  expect(await run(root, "bin/zoetrope", "start")).toMatchObject({ stderr: "", exitCode: 0 });
  expect((await build(root, "charts")).stderr).toContain("run npm ci first");
});

test("a command says that it waits for another build, while it waits", async () => {
  const root = emptyCheckout();
  const lock = join(root, "node_modules/.zoetrope-build.lock");
  writeFileSync(lock, String(process.pid));

  const waiting = build(root);
  onTestFinished(() => void waiting.kill());
  const [first] = await once(waiting.stderr, "data");
  expect(String(first)).toBe("Waiting for another process that is building Zoetrope.\n");

  rmSync(lock);
  const { stderr } = await waiting;
  expect(stderr.match(/Waiting/g)).toHaveLength(1);
});
