/** The client and its recipes as a package of their own, for programs that never start a server. */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { entries } from "./commonjs.ts";

const read = (file: string): string => readFileSync(inCheckout(file), "utf8");

export async function writeClientPackage(output: string): Promise<void> {
  await execa("npm", ["run", "prepack"], { cwd: inCheckout(".") });
  const { version, license, engines, main, types, typesVersions, exports, dependencies } =
    JSON.parse(read("package.json"));
  const modules = await modulesOf([entries()["."]!, entries()["./recipes"]!]);
  const files = modules.flatMap((file) =>
    [".js", ".js.map", ".cjs", ".d.ts", ".d.cts"].map((end) => file.replace(/\.js$/, end)),
  );
  rmSync(join(output, "build"), { recursive: true, force: true });
  // A module of types alone has no CommonJS twin.
  for (const file of ["LICENSE", ...files].filter((it) => existsSync(inCheckout(it)))) {
    cpSync(inCheckout(file), join(output, file));
  }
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
