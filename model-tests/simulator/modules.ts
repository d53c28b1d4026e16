/** The modules of which the simulator consists. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { inCheckout, sourcesIn } from "../../harness/checkout.ts";
import { CheckoutCopy } from "../../harness/checkout-copy.ts";

/** `model-tests`, and all layers that it may import. */
export const SIMULATOR_LAYERS = ["spec", "src", "harness", "linearizability", "model-tests"];

/** A static import or re-export of one of our files. Node does not load those of types alone. */
const IMPORT = /^(?:import|export) (?!type )(?:[^";]* from )?"(\.[^"]*)"/gm;

/** A copy of what the simulator needs to run. */
export function copyOfSimulator(): CheckoutCopy {
  return new CheckoutCopy([...sourcesIn(inCheckout("."), SIMULATOR_LAYERS), "package.json"]);
}

/** The files of the checkout that this one loads, directly or not. */
export function filesLoadedBy(entry: string): Set<string> {
  const files = new Set([entry]);

  // A set is iterated in the order of insertion, including what is added meanwhile.
  for (const file of files) {
    const code = existsSync(inCheckout(file)) ? readFileSync(inCheckout(file), "utf8") : "";
    for (const [, path] of code.matchAll(IMPORT)) files.add(join(dirname(file), path!));
  }
  return files;
}
