/**
 * Creates two small packages that replace other clients. A project installs them under the original
 * name (docs/guide/from-another-client.md), and needs no change in its code.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";

/** The classes and constants of node-zookeeper-client. Each has a file of its own there. */
const VALUES = ["ACL", "CreateMode", "Event", "Exception", "Id", "Permission", "State"];

/** What node-zookeeper-client exports. */
const NAMES = ["createClient", ...VALUES];

/**
 * The lines of each package's module and of its types. They are CommonJS, like the originals. Each
 * export is assigned by name, because only then can an ES module import it by name.
 *
 * Programs also import files of the originals directly. `lib` says which export each of them is.
 */
const ALIASES = {
  "node-zookeeper-client": {
    code: [
      'const client = require("zoetrope/compat/node-zookeeper-client");',
      ...NAMES.map((name) => `exports.${name} = client.${name};`),
    ],
    types: [
      `export { ${NAMES.join(", ")} } from "zoetrope/compat/node-zookeeper-client";`,
      "export type { Client, Option, Stat, Transaction } " +
        'from "zoetrope/compat/node-zookeeper-client";',
    ],
    lib: Object.fromEntries(VALUES.map((name) => [name, name])),
  },

  // The original module exports the class itself.
  zookeeper: {
    code: [
      'const client = require("zoetrope/compat/zookeeper");',
      "module.exports = client;",
      ...["constants", "Promise", "ZooKeeper"].map(
        (name) => `module.exports.${name} = client.${name};`,
      ),
    ],
    types: ['import client = require("zoetrope/compat/zookeeper");', "export = client;"],
    lib: { constants: "constants", zk_promise: "Promise", zookeeper: "ZooKeeper" },
  },
};

/**
 * Writes each package into a folder of its own below `output`.
 * @param dependency version or location of the main package; default: this checkout's version
 */
export function writeAliases(output: string, dependency?: string): void {
  const { version, license, engines } = JSON.parse(
    readFileSync(inCheckout("package.json"), "utf8"),
  );

  for (const [name, { code, types, lib }] of Object.entries(ALIASES)) {
    const directory = join(output, name);
    mkdirSync(join(directory, "lib"), { recursive: true });

    const manifest = {
      name: `zoetrope-${name}`,
      version,
      description: `The API of ${name}, on the client of zoetrope.`,
      license,
      engines,
      type: "commonjs",
      main: "index.js",
      types: "index.d.ts",
      dependencies: { zoetrope: dependency ?? version },
    };

    writeFileSync(join(directory, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
    writeFileSync(join(directory, "index.js"), `${code.join("\n")}\n`);
    writeFileSync(join(directory, "index.d.ts"), `${types.join("\n")}\n`);

    for (const [file, exported] of Object.entries(lib)) {
      const path = join(directory, "lib", file);
      writeFileSync(`${path}.js`, `module.exports = require("..").${exported};\n`);
      writeFileSync(`${path}.d.ts`, `import all = require("..");\nexport = all.${exported};\n`);
    }
  }
}
