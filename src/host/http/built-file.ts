/** Reads the web pages that the build bundles into `build/web`, such as the AdminServer's. */
import { readFile } from "node:fs/promises";
import { isErrno } from "../disk/directory-listing.ts";

const PAGES = new URL(pathToPages(import.meta.url), import.meta.url);

/** The folder of the checkout or of the installed package. */
export const PACKAGE_ROOT = new URL("../../", PAGES);

/** The way to `build/web` from this module: from its source, the bundle, or its CommonJS copy. */
function pathToPages(moduleUrl: string): string {
  if (moduleUrl.endsWith(".ts")) return "../../../build/web/";
  return /\/bundle\/[^/]+$/.test(moduleUrl) ? "../web/" : "../../../web/";
}

/** Requests for a page share one read, so a volume that hangs takes one thread for each page. */
const reads = new Map<string, Promise<Buffer | null>>();

/** The content of a page that the build has created; null if it does not exist. */
export function builtFile(name: string): Promise<Buffer | null> {
  return reads.getOrInsertComputed(name, () =>
    readFile(new URL(name, PAGES))
      .catch((error: unknown) => {
        if (!isErrno(error, "ENOENT")) throw error;
        return null;
      })
      .finally(() => reads.delete(name)),
  );
}
