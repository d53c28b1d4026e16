/** What bin/build.js tells the user, in a checkout whose compiler and other steps do nothing. */
import { once } from "node:events";
import {
  cpSync,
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

const FILES = {
  "package.json": "{}",
  "tsconfig.json": "{}",
  "tsconfig.build.json": JSON.stringify({ include: ["src"] }),
  "spec/chart.ts": "",
  "scripts/package/bundle.ts": "",
  "src/web/page.ts": "",
  "model-tests/model-based/untaken.ts": "",
  "src/common/charts/table.ts": "",
  "node_modules/@typescript/native/bin/tsc": "",
  "build/bundle/.keep": "",
  "build/src/common/.keep": "",
  "build/src/server/.keep": "",
  "build/scripts/diagrams/write-atlas.js": "",
  "build/scripts/package/bundle-main.js": "",
  "build/scripts/web/main.js": "",
};

function emptyCheckout(): string {
  const root = mkdtempSync(join(tmpdir(), "zoetrope-build-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));

  cpSync(inCheckout("bin/build.js"), join(root, "bin/build.js"));
  for (const [file, content] of Object.entries(FILES)) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), content);
  }
  return root;
}

function build(root: string) {
  return execaNode(join(root, "bin/build.js"), { env: { ZOETROPE_SKIP_BUILD: "0" } });
}

test("the first build names its steps on stderr, and a fresh build is silent", async () => {
  const root = emptyCheckout();

  const { stdout, stderr } = await build(root);
  expect(stdout).toBe("");
  expect(stderr.split("\n")).toEqual([
    "Building Zoetrope first, because there is no build yet. This can take a minute.",
    "  compiling the sources",
    "  bundling the command and the exports",
    "  laying out the charts",
    "  bundling the web pages",
    expect.stringMatching(/^Built in \d+ s\.$/),
  ]);

  expect(await build(root)).toMatchObject({ stdout: "", stderr: "" });
});

test("a later build gives its reason, and names only the steps that it takes", async () => {
  const root = emptyCheckout();
  await build(root);

  const later = new Date(Date.now() + 60_000);
  utimesSync(join(root, "src"), later, later);

  const { stderr } = await build(root);
  expect(stderr).toContain("because the sources have changed");
  expect(stderr).not.toContain("charts");
});

test("imports and exports of the bundle are copied into constants, on their lines", async () => {
  const root = emptyCheckout();
  const chunk = join(root, "build/bundle/chunk.js");
  writeFileSync(chunk, 'import { a, b as c } from "./other.js";\nexport { a, c as "d.e" };');

  await build(root);
  expect(readFileSync(chunk, "utf8").split("\n")).toEqual([
    'import { a as a$, b as c$ } from "./other.js"; const a = a$, c = c$;',
    'const exported$0 = a, exported$1 = c; export { exported$0 as a, exported$1 as "d.e" };',
  ]);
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
