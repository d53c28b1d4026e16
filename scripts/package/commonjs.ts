/**
 * Writes a CommonJS twin of every exported module and of its types into `build/`, for Jest
 * and for TypeScript that compiles to CommonJS. Node itself loads the bundle even for `require`,
 * so that a process has one copy.
 */
import { copyFileSync, existsSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "rolldown";
import { inCheckout } from "../../harness/checkout.ts";
import { EXPORTS } from "./entries.ts";

/** The dependencies that Jest could not load, so their code is included. */
const ONLY_ESM = ["hysnappy", "@exodus/bytes"];

/**
 * With an export of this name, an ES module tells Node what `require` returns. Our modules use it
 * if they have only a default export.
 */
const REQUIRE_EXPORT = "module.exports";

/** Names the output files. npm packs no folder `node_modules`, so that becomes `_virtual`. */
const entryFileNames = ({ name }: { readonly name: string }) =>
  `${name.replace(/^.*node_modules/, "_virtual")}.cjs`;

/** Writes the `.cjs` and `.d.cts` files. The `.d.ts` files must exist. */
export async function writeCommonJs(): Promise<void> {
  const root = inCheckout("build");
  await build({
    input: Object.values(EXPORTS).map(({ source }) => inCheckout(source)),
    platform: "node",
    external: (id) =>
      !ONLY_ESM.some((name) => id.startsWith(name)) && !/^(\.|\/|[A-Za-z]:\\)/.test(id),
    treeshake: false,
    output: {
      format: "cjs",
      exports: "named",
      esModule: true,
      comments: false,
      dynamicImportInCjs: false,
      dir: root,
      preserveModules: true,
      preserveModulesRoot: inCheckout("."),
      entryFileNames,
      footer: ({ exports }) =>
        exports.includes(REQUIRE_EXPORT) ? `module.exports = exports["${REQUIRE_EXPORT}"];` : "",
    },
  });

  // The included code must come with its licence.
  for (const name of ONLY_ESM) {
    const licence = inCheckout(`node_modules/${name}/LICENSE`);
    copyFileSync(licence, join(root, "_virtual", name, "LICENSE"));
  }

  // The package must not ship what is left of sources that were moved or deleted.
  for (const file of globSync("{spec,src}/**/*.{cjs,d.ts,d.cts}", { cwd: root })) {
    const source = inCheckout(file.replace(/\.(cjs|d\.c?ts)$/, ".ts"));
    if (!existsSync(source)) rmSync(join(root, file));
  }

  // Each declaration file must import files of its own module system.
  for (const file of globSync("{spec,src}/**/*.d.ts", { cwd: root })) {
    const types = withoutPrivateMarks(readFileSync(join(root, file), "utf8"));
    const importing = (extension: string) =>
      types.replace(/("\.[^"]*)\.[jt]s"/g, `$1${extension}"`);
    writeFileSync(join(root, file), importing(".js"));
    writeFileSync(
      join(root, file.replace(/ts$/, "cts")),
      importing(".cjs").replace(/^export default (?=ZooKeeper;)/m, "export = "),
    );
  }
}

/**
 * TypeScript declares the private fields of a class as `#private;`, and then accepts only instances
 * of this very declaration. But a project can have several declarations of the client: its service
 * imports zoetrope-client and its tests zoetrope, or one file is CommonJS and another an ES module.
 * Their objects work together at run time, so their types must be compared by their public members.
 */
function withoutPrivateMarks(types: string): string {
  return types.replace(/^ *#private;\r?\n/gm, "");
}
