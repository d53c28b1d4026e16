/**
 * How rolldown bundles our own code for a package.
 *
 * Each module is in exactly one file, called a chunk, which all entries share. So a process has one
 * set of error classes, and an entry loads only the modules that it imports. Libraries stay
 * outside, except for the part of effect that we use (docs/design/build.md).
 */
import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { relative } from "node:path";
import type { InputOptions, OutputOptions, Plugin, PreRenderedChunk } from "rolldown";
import { inCheckout } from "../../harness/checkout.ts";
import { EFFECT_CHUNK } from "./entries.ts";

const INSIDE_A_PACKAGE = /[\\/]node_modules[\\/]/;

/**
 * All options but the entries and the folder for the result.
 * @param dependencies the packages that are installed with the bundle
 */
export function bundleOptions(
  dependencies: readonly string[],
): InputOptions & { readonly output: OutputOptions } {
  return {
    cwd: inCheckout("."),
    platform: "node",
    external: (id) => isBuiltin(id) || dependencies.some((name) => `${id}/`.startsWith(`${name}/`)),
    plugins: [effectWithLicence()],

    // A command's entry waits for the chunks that it imports on demand. If they imported shared
    // code from that entry, they would wait for it too, for ever.
    preserveEntrySignatures: "strict",

    output: {
      cleanDir: true,
      chunkFileNames: chunkName,
      codeSplitting: { groups: [{ name: "effect", test: INSIDE_A_PACKAGE }] },
      sourcemap: true,

      // A stack trace must be readable without the source maps too, and errors take their names
      // from their classes.
      minify: false,
      minifyInternalExports: false,
      keepNames: true,

      // Node keeps the text of every module in memory. The source maps have the comments.
      comments: false,
    },
  };
}

/** A chunk is named after its last module, such as `host-server-host.js`. */
function chunkName({ name, moduleIds }: PreRenderedChunk): string {
  const source = relative(inCheckout("."), moduleIds.at(-1) ?? "").replaceAll("\\", "/");
  const path = /^(?:src\/|(?=spec\/))(.*)\.ts$/.exec(source)?.[1];
  return `${path?.replaceAll("/", "-") ?? name}.js`;
}

/**
 * With its dependencies, effect takes 39 MB, of which we need a small part. So it is only a
 * development dependency, and that part is a chunk. No other library may get into the bundle.
 */
function effectWithLicence(): Plugin {
  return {
    name: "effect-with-licence",
    generateBundle(_options, files) {
      const chunk = files[EFFECT_CHUNK];
      if (chunk?.type !== "chunk") throw new Error(`The bundle has no ${EFFECT_CHUNK}.`);

      for (const [file, { renderedLength }] of Object.entries(chunk.modules)) {
        const isEffect = /^effect[\\/]/.test(file.split(INSIDE_A_PACKAGE).at(-1)!);
        if (renderedLength > 0 && !isEffect) {
          throw new Error(`The bundle contains ${file}, but not its licence.`);
        }
      }

      // The source map would bring several megabytes of effect's sources into the package.
      const code = chunk.code.replace(/^\/\/# sourceMappingURL=.*$/m, "");
      chunk.code = `${licenceNotice()}\n${code}`;
      delete files[`${EFFECT_CHUNK}.map`];
    },
  };
}

/** A comment with effect's version and licence, which every copy of its code must include. */
function licenceNotice(): string {
  const read = (file: string) => readFileSync(inCheckout(`node_modules/effect/${file}`), "utf8");
  const { version, license } = JSON.parse(read("package.json"));

  return [
    "/*! This file contains parts of the following third-party software.",
    `== effect ${version} (${license}) ==`,
    read("LICENSE").trim(),
    "*/",
  ].join("\n\n");
}
