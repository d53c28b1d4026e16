/**
 * Assembles the npm package zoetrope-tools: the fault run, the checker, the replay and the bench.
 * It is laid out like a checkout, so the tools find their files with `inCheckout`. It has its own
 * copy of the server, because only the code that made a recording can replay it.
 */
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import { build } from "rolldown";
import { ensureBuilt, inCheckout, sourcesIn } from "../../harness/checkout.ts";
import { bundle } from "../../harness/pages/bundle.ts";
import { BUNDLED, bundledName, HELPERS, TOOLS } from "../../harness/tools.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { bundleOptions } from "./bundle-options.ts";

/** The package's own files. From a git URL, npm builds the package in this folder. */
export const TOOLS_FOLDER = "scripts/package/tools";

const LAUNCHER = "bin/zoetrope-tools";
const COMMAND = "scripts/package/tools-main.ts";
const EXPORT = "linearizability/checker/index.ts";

/** These programs name the source lines of a wrong step. They import the server on demand. */
const REPLAYING = [TOOLS.replay, "linearizability/steps/main.ts"];
const USE_SOURCE_MAPS =
  'process.getBuiltinModule("node:module").setSourceMapsSupport(true, { nodeModules: true });';

/** The scripts of the pages that the tools write. */
const PAGE_SCRIPTS = ["linearizability/report/lanes-main.tsx", "scripts/diagrams/page/main.tsx"];

/** What the tools start or read, besides the servers' sources, and what their messages refer to. */
const FILES = [
  "bin/{zoetrope,package.json,zkEnvFile.sh}",
  "build/bundle/*.js",
  "build/web/live.html",
  "build/chart-data.json",
  ".ci/{fetch-apache,apache.sha256}",
  "{src/web,scripts/diagrams/page}/**/*.css",
  "docs/**/*.{md,svg,json}",
  "LICENSE",
];

/**
 * Writes the package into the directory `output`, and replaces an earlier one there.
 * @throws UsageError if the directory has other files
 */
export async function writeToolsPackage(output: string): Promise<void> {
  const read = (file: string): string => readFileSync(inCheckout(file), "utf8");
  const [readme, launcher] = ["README.md", LAUNCHER].map((file) => read(`${TOOLS_FOLDER}/${file}`));
  const { scripts: _forGit, ...manifest } = JSON.parse(read(`${TOOLS_FOLDER}/package.json`));

  clear(output, manifest);
  ensureBuilt("bundle", "pages");
  writeFileSync(join(output, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  writeFileSync(join(output, "README.md"), readme!);
  mkdirSync(join(output, "bin"));
  writeFileSync(join(output, LAUNCHER), launcher!, { mode: 0o755 });

  // The sources give a build its fingerprint, and the report shows parts of them.
  const cwd = inCheckout(".");
  for (const file of [...globSync(FILES, { cwd }), ...sourcesIn(cwd, ["spec", "src"])]) {
    cpSync(inCheckout(file), join(output, file));
  }

  await bundlePrograms(output, Object.keys(manifest.dependencies));
  for (const source of PAGE_SCRIPTS) {
    const file = join(output, BUNDLED, `${bundledName(source)}.json`);
    writeFileSync(file, JSON.stringify(await bundle(source)));
  }
}

/** Its folders have names such as src and docs, so the package must not go into another project. */
function clear(output: string, { name, files }: { name: string; files: string[] }): void {
  mkdirSync(output, { recursive: true });

  const manifest = join(output, "package.json");
  const isOurs = existsSync(manifest) && JSON.parse(readFileSync(manifest, "utf8")).name === name;
  if (!isOurs && readdirSync(output).length > 0) {
    throw new UsageError(`${output} is not empty, and is no earlier copy of ${name}.`);
  }

  for (const folder of files) rmSync(join(output, folder), { recursive: true, force: true });
}

async function bundlePrograms(output: string, dependencies: readonly string[]): Promise<void> {
  const entries = [COMMAND, EXPORT, ...Object.values(TOOLS), ...HELPERS];

  // Only a clone loads the bundler.
  const options = bundleOptions([...dependencies, "rolldown"]);

  await build({
    ...options,
    input: Object.fromEntries(entries.map((source) => [bundledName(source), source])),
    output: {
      ...options.output,
      dir: join(output, BUNDLED),

      banner: ({ name }) => (REPLAYING.map(bundledName).includes(name) ? USE_SOURCE_MAPS : ""),
      sourcemapExcludeSources: true,
      sourcemapPathTransform: (source, map) =>
        join("../..", relative(inCheckout("."), join(dirname(map), source))),
    },
  });
}
