/** Tells whether two builds have the same servers. */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** A hash of the compiled modules of src and spec in a folder such as `build`. */
export function fingerprintOf(build: string): string {
  const hash = createHash("sha256");

  for (const folder of ["spec", "src"]) {
    const files = readdirSync(join(build, folder), { recursive: true, encoding: "utf8" });
    for (const file of files.filter((name) => name.endsWith(".js")).sort()) {
      hash.update(readFileSync(join(build, folder, file)));
    }
  }
  return hash.digest("hex").slice(0, 16);
}
