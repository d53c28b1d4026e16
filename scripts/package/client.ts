/**
 * Assembles the npm package zoetrope-client, for programs that never start a server. It has those
 * files of the main package that the client and its recipes import.
 */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { chunksOf, type Entry, EXPORTS } from "./entries.ts";

/** The source of the package's README.md. */
export const CLIENT_README = "scripts/package/client-readme.md";

const GUIDE = "docs/guide";

/** Code that the bundler generates, and that the CommonJS modules require. */
const COMMONJS_HELPERS = "build/_virtual/_rolldown";

const read = (file: string): string => readFileSync(inCheckout(file), "utf8");

/** Writes the package into the directory `output`, whose folder `build` is replaced. */
export async function writeClientPackage(output: string): Promise<void> {
  // This writes the types and the CommonJS modules into build/.
  await execa("npm", ["run", "prepare"], { cwd: inCheckout(".") });
  const { version, license, engines, main, types, typesVersions, exports, dependencies } =
    JSON.parse(read("package.json"));

  const entries = [EXPORTS["."]!, EXPORTS["./recipes"]!];
  const chunks = chunksOf(entries);
  const sources = await sourcesOf(entries);
  const files = [
    ...chunks.flatMap((chunk) => [chunk, `${chunk}.map`]),
    ...sources.flatMap((file) =>
      [".cjs", ".d.ts", ".d.cts"].map((end) => `build/${file.replace(/\.ts$/, end)}`),
    ),
  ];

  // A module of types alone has no CommonJS twin, so some of these files do not exist.
  rmSync(join(output, "build"), { recursive: true, force: true });
  for (const file of ["LICENSE", ...files].filter((path) => existsSync(inCheckout(path)))) {
    cpSync(inCheckout(file), join(output, file));
  }

  cpSync(inCheckout(COMMONJS_HELPERS), join(output, COMMONJS_HELPERS), { recursive: true });
  cpSync(inCheckout(GUIDE), join(output, GUIDE), { recursive: true });
  cpSync(inCheckout(CLIENT_README), join(output, "README.md"));

  // The package depends only on what its own modules import.
  const code = chunks.map(read).join("\n");
  const imported = Object.entries(dependencies).filter(([name]) =>
    new RegExp(`from "${name}["/]`).test(code),
  );

  const manifest = {
    name: "zoetrope-client",
    version,
    description:
      "A client for Apache ZooKeeper and Zoetrope, with locks, caches and other recipes.",
    license,
    type: "module",
    engines,
    main,
    types,
    typesVersions: { "*": { recipes: typesVersions["*"].recipes } },
    exports: { ".": exports["."], "./recipes": exports["./recipes"] },
    files: ["build", GUIDE],
    dependencies: Object.fromEntries(imported),
  };
  writeFileSync(join(output, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
}

/** The sources that the entries import, directly or not, as the compiler lists them. */
export async function sourcesOf(entries: readonly Entry[]): Promise<string[]> {
  const root = inCheckout(".");
  const sources = entries.map(({ source }) => source);
  const args = ["--ignoreConfig", "--listFilesOnly", "--module", "nodenext", ...sources];
  const { stdout } = await execa("tsc", args, { cwd: root, preferLocal: true, lines: true });

  return stdout
    .filter((file) => !/\.d\.[cm]?ts$/.test(file))
    .map((file) => file.slice(root.length));
}
