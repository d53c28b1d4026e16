/** The compiled modules of which the simulator consists. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { compiledFileOf, inCheckout } from "../../harness/checkout.ts";

/** `model-tests`, and all layers that it may import. */
export const SIMULATOR_LAYERS = ["spec", "src", "harness", "linearizability", "model-tests"];

/** What a `CheckoutCopy` needs to run the simulator. */
export const SIMULATOR_BUILD = [
  ...SIMULATOR_LAYERS.map((layer) => `build/${layer}`),
  "package.json",
];

/** The source files whose modules this one loads, directly or not, in the build of the checkout. */
export function filesLoadedBy(entry: string): Set<string> {
  const files = new Set([entry]);

  // A set is iterated in the order of insertion, including what is added meanwhile.
  for (const file of files) {
    const module = inCheckout(compiledFileOf(file));
    const code = existsSync(module) ? readFileSync(module, "utf8") : "";
    for (const [, path] of code.matchAll(/(?:from|import) "(\.[^"]*)\.js"/g)) {
      files.add(join(dirname(file), `${path}.ts`));
    }
  }
  return files;
}
