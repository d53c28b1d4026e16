/** The modules at which users enter the package, and their files in the bundle. */
import { readFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";

export const BUNDLE = "build/bundle";

/** The file in `BUNDLE` that has the part of effect that we use. */
export const EFFECT_CHUNK = "effect.js";

/** Both paths begin at the root of the checkout. */
export interface Entry {
  readonly source: string;
  readonly bundled: string;
}

/** What `bin/zoetrope` imports. */
export const COMMAND: Entry = { source: "src/cli/main.ts", bundled: `${BUNDLE}/main.js` };

/** By their keys in `exports` of package.json, such as "." and "./recipes". */
export const EXPORTS: Readonly<Record<string, Entry>> = readExports();

/** The types of an export are not bundled, so their path tells where its source is. */
function readExports(): Record<string, Entry> {
  const { exports } = JSON.parse(readFileSync(inCheckout("package.json"), "utf8"));
  const targets = Object.entries<{ import?: { types: string; default: string } }>(exports);

  const entries: Record<string, Entry> = {};
  for (const [name, { import: files }] of targets) {
    if (files === undefined) continue;

    entries[name] = {
      source: files.types.replace(/^\.\/build\/(.*)\.d\.ts$/, "$1.ts"),
      bundled: files.default.replace(/^\.\//, ""),
    };
  }
  return entries;
}

/** The entries' own files in the bundle, and all that these import, at once or on demand. */
export function chunksOf(entries: readonly Entry[]): string[] {
  const chunks = new Set(entries.map(({ bundled }) => bundled));

  // The loop also visits the chunks that it adds.
  for (const chunk of chunks) {
    const code = readFileSync(inCheckout(chunk), "utf8");
    for (const [, name] of code.matchAll(/\b(?:from |import |import\()"\.\/([^"]+)"/g)) {
      chunks.add(`${BUNDLE}/${name}`);
    }
  }
  return [...chunks];
}
