/**
 * Writes a CommonJS twin of every exported module and of its types beside it in `build/`, for Jest
 * and for TypeScript that compiles to CommonJS. Node itself loads the ES modules even for
 * `require`, so that a process has one copy.
 */
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "rolldown";
import { inCheckout } from "../../src/testing/support/checkout.ts";

/** The ES module of each export, as `./build/….js`. */
export function entries(): Record<string, string> {
  const { exports } = JSON.parse(readFileSync(inCheckout("package.json"), "utf8"));
  const modules = Object.entries<{ import?: { default: string } }>(exports);
  return Object.fromEntries(
    modules.flatMap(([name, it]) => (it.import ? [[name, it.import.default]] : [])),
  );
}

/** A dependency that Jest could not load, so its code is included. */
const ONLY_ESM = "hysnappy";

/**
 * By this export an ES module says what `require` returns. Only modules with a default export alone
 * use it.
 */
const WHOLE = "module.exports";

/** npm packs no folder of that name. */
const entryFileNames = ({ name }: { readonly name: string }) =>
  `${name.replace(/^.*node_modules/, "_virtual")}.cjs`;

export async function writeCommonJs(): Promise<void> {
  const root = inCheckout("build");
  await build({
    input: Object.values(entries()).map((file) => inCheckout(file)),
    platform: "node",
    external: (id) => id !== ONLY_ESM && !/^(\.|\/|[A-Za-z]:\\)/.test(id),
    treeshake: false,
    output: {
      format: "cjs",
      exports: "named",
      esModule: true,
      comments: false,
      dynamicImportInCjs: false,
      dir: root,
      preserveModules: true,
      preserveModulesRoot: root,
      entryFileNames,
      footer: ({ exports }) =>
        exports.includes(WHOLE) ? `module.exports = exports["${WHOLE}"];` : "",
    },
  });
  copyFileSync(
    inCheckout(`node_modules/${ONLY_ESM}/LICENSE`),
    join(root, "_virtual", ONLY_ESM, "LICENSE"),
  );
  for (const file of readdirSync(root, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".d.ts")) continue;
    const types = readFileSync(join(root, file), "utf8");
    const importing = (extension: string) =>
      types.replace(/("\.[^"]*)\.[jt]s"/g, `$1${extension}"`);
    writeFileSync(join(root, file), importing(".js"));
    writeFileSync(
      join(root, file.replace(/ts$/, "cts")),
      importing(".cjs").replace(/^export default (?=ZooKeeper;)/m, "export = "),
    );
  }
}
