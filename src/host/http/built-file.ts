/** Reads the web pages that the build bundles into `build/web`, such as the AdminServer's. */
import { existsSync, readFileSync } from "node:fs";

/** `build/web`, as seen from the compiled module or, in tests, from its source. */
const PAGES = new URL(
  import.meta.url.endsWith(".ts") ? "../../../build/web/" : "../../../web/",
  import.meta.url,
);

/** The content of a page that the build has created; null if it does not exist. */
export function builtFile(name: string): string | null {
  const file = new URL(name, PAGES);
  return existsSync(file) ? readFileSync(file, "utf8") : null;
}
