/**
 * Creates two small packages that replace other clients. A project installs them under the original name, for example
 * with `npm install node-zookeeper-client@npm:zoetrope-node-zookeeper-client`, and needs no change in its code.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const ALIASES = {
  "node-zookeeper-client": 'module.exports = require("zoetrope/compat/node-zookeeper-client");\n',
  // The original module exports the class itself.
  zookeeper: 'module.exports = require("zoetrope/compat/zookeeper").default;\n',
} as const;

/** @param dependency version or location of the main package */
export function writeAliases(output: string, dependency?: string): void {
  const { version, license, engines } = JSON.parse(readFileSync(inCheckout("package.json"), "utf8"));
  for (const [name, source] of Object.entries(ALIASES)) {
    const directory = join(output, name);
    mkdirSync(directory, { recursive: true });
    const manifest = {
      name: `zoetrope-${name}`,
      version,
      description: `The API of ${name}, on the client of zoetrope.`,
      license,
      engines,
      main: "index.js",
      dependencies: { zoetrope: dependency ?? version },
    };
    writeFileSync(join(directory, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
    writeFileSync(join(directory, "index.js"), source);
  }
}
