/** Tells whether two checkouts have the same servers. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { sourcesIn } from "./checkout.ts";

/** A hash of the sources in spec and src, apart from those of the web pages. */
export function fingerprintOf(checkout: string): string {
  const hash = createHash("sha256");

  for (const file of sourcesIn(checkout, ["spec", "src"]).sort()) {
    if (!file.startsWith("src/web/")) hash.update(readFileSync(join(checkout, file)));
  }
  return hash.digest("hex").slice(0, 16);
}
