/**
 * Creates two small packages that replace other clients. A project installs them under the original
 * name (docs/guide/from-another-client.md), and needs no change in its code.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";

/** What node-zookeeper-client exports. */
const NAMES = [
  "createClient",
  "ACL",
  "CreateMode",
  "Event",
  "Exception",
  "Id",
  "Permission",
  "State",
];

/**
 * The lines of each package's module and of its types. They are CommonJS, like the originals. Each
 * export is assigned by name, because only then can an ES module import it by name.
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

  for (const [name, { code, types }] of Object.entries(ALIASES)) {
    const directory = join(output, name);
    mkdirSync(directory, { recursive: true });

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
  }
}
