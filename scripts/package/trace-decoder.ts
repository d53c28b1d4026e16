/**
 * Bundles the trace decoder of `zoetrope explain` for the npm package.
 *
 * The decoder uses the Schema module of `effect`. With its dependencies, effect takes 39 MB, of
 * which the decoder needs a small part. So effect is only a development dependency, and the package
 * carries that part inside the decoder's module (decision 2).
 */
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { rolldown } from "rolldown";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const SOURCE = "src/cli/explain/trace-decoder.ts";

/** The compiled module that the bundle replaces. */
export const TRACE_DECODER = "build/src/cli/explain/trace-decoder.js";

/** Our modules that are part of the bundle. `files` in package.json leaves them out. */
export const BUNDLED_MODULES = [
  "build/src/cli/json-files.js",
  "build/src/common/telemetry/trace.schema.js",
];

/** Replaces the compiled trace decoder in `build/` by a bundle that does not import effect. */
export async function bundleTraceDecoder(): Promise<void> {
  const code = `${licenceNotice()}\n${await bundle()}`;

  // The incremental compiler would keep the bundle until the decoder's own source changes, even if
  // the schema in it is out of date. Without this file, the next build writes every module again.
  rmSync(inCheckout("build/.tsbuildinfo"), { force: true });

  // Other tests may run `zoetrope explain` meanwhile, so the module is replaced atomically.
  const target = inCheckout(TRACE_DECODER);
  const temporary = inCheckout(`build/trace-decoder.${process.pid}.tmp`);
  writeFileSync(temporary, code);
  renameSync(temporary, target);
  rmSync(`${target}.map`, { force: true });
}

/** The decoder with its schema and the part of effect that these use, as one ES module. */
async function bundle(): Promise<string> {
  // Commands recognize a FileFormatError by `instanceof`, so the bundle must not have its own copy.
  const errorsModule = inCheckout("src/common/errors.ts");

  const bundler = await rolldown({
    input: inCheckout(SOURCE),
    cwd: inCheckout("."),
    platform: "node",
    external: ["jsonc-parser", errorsModule],
  });
  const { output } = await bundler.generate({
    format: "esm",
    comments: false,
    paths: { [errorsModule]: "../../common/errors.js" },
  });
  await bundler.close();
  const [chunk] = output;

  const withoutNotice = Object.entries(chunk.modules).find(
    ([file, { renderedLength }]) => renderedLength > 0 && !isOursOrEffect(file),
  );
  if (withoutNotice !== undefined) {
    throw new Error(`The trace decoder contains ${withoutNotice[0]}, but not its licence.`);
  }

  return chunk.code;
}

function isOursOrEffect(file: string): boolean {
  const [, ...insidePackages] = file.replaceAll("\\", "/").split("/node_modules/");
  return insidePackages.at(-1)?.startsWith("effect/") ?? true;
}

/** A comment with effect's version and licence, which every copy of its code must include. */
function licenceNotice(): string {
  const read = (file: string) => readFileSync(inCheckout(`node_modules/effect/${file}`), "utf8");
  const { version, license } = JSON.parse(read("package.json"));

  return [
    `/*! Generated from ${SOURCE}. It contains parts of the following third-party software.`,
    `== effect ${version} (${license}) ==`,
    read("LICENSE").trim(),
    "*/",
  ].join("\n\n");
}
