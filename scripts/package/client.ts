/**
 * Assembles the npm package zoetrope-client, for programs that never start a server. It has those
 * files of the main package that the client and its recipes import.
 */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { entries } from "./commonjs.ts";

const read = (file: string): string => readFileSync(inCheckout(file), "utf8");

/** Writes the package into the directory `output`, whose folder `build` is replaced. */
export async function writeClientPackage(output: string): Promise<void> {
  // This writes the types and the CommonJS modules into build/.
  await execa("npm", ["run", "prepack"], { cwd: inCheckout(".") });
  const { version, license, engines, main, types, typesVersions, exports, dependencies } =
    JSON.parse(read("package.json"));

  const modules = await modulesOf([entries()["."]!, entries()["./recipes"]!]);
  const files = modules.flatMap((file) =>
    [".js", ".js.map", ".cjs", ".d.ts", ".d.cts"].map((end) => file.replace(/\.js$/, end)),
  );

  // A module of types alone has no CommonJS twin, so some of these files do not exist.
  rmSync(join(output, "build"), { recursive: true, force: true });
  for (const file of ["LICENSE", ...files].filter((path) => existsSync(inCheckout(path)))) {
    cpSync(inCheckout(file), join(output, file));
  }

  // The package depends only on what its own modules import.
  const code = modules.map(read).join("\n");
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
    files: ["build"],
    dependencies: Object.fromEntries(imported),
  };
  writeFileSync(join(output, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
}

/**
 * The compiled modules that the entries (`./build/….js`) import, directly or not, as the compiler
 * lists them.
 */
export async function modulesOf(files: readonly string[]): Promise<string[]> {
  const root = inCheckout(".");
  const sources = files.map((entry) => entry.replace(/^\.\/build\/(.*)\.js$/, "$1.ts"));
  const args = ["--ignoreConfig", "--listFilesOnly", "--module", "nodenext", ...sources];
  const { stdout } = await execa("tsc", args, { cwd: root, preferLocal: true, lines: true });

  return stdout
    .filter((file) => !/\.d\.[cm]?ts$/.test(file))
    .map((file) => `build/${file.slice(root.length).replace(/\.ts$/, ".js")}`);
}
