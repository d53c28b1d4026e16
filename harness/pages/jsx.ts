/**
 * Lets Node load `.tsx` files, which it cannot do by itself. Node loads all static imports before
 * it runs this module, so a tool must reach its `.tsx` files through `import()`.
 */
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { fileURLToPath } from "node:url";
import { compile } from "../compile.ts";

registerHooks({
  load(url, context, nextLoad) {
    if (!url.endsWith(".tsx")) return nextLoad(url, context);

    const file = fileURLToPath(url);
    const source = compile(file, readFileSync(file, "utf8"));
    return { format: "module", source, shortCircuit: true };
  },
});
