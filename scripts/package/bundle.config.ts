/**
 * The configuration of rolldown, which bundles our own code into `build/bundle`, for the command
 * and for the exports of the package. Node needs longer to find and link the 320 modules of a
 * server than the server needs to start (docs/design/build.md).
 */
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { defineConfig } from "rolldown";
import { inCheckout } from "../../harness/checkout.ts";
import { bundleOptions } from "./bundle-options.ts";
import { BUNDLE, COMMAND, EXPORTS } from "./entries.ts";

const entries = [COMMAND, ...Object.values(EXPORTS)];
const { dependencies } = JSON.parse(readFileSync(inCheckout("package.json"), "utf8"));
const options = bundleOptions(Object.keys(dependencies));

export default defineConfig({
  ...options,
  input: Object.fromEntries(
    entries.map(({ source, bundled }) => [basename(bundled, ".js"), inCheckout(source)]),
  ),
  output: { ...options.output, dir: inCheckout(BUNDLE) },
});
