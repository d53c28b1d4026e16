/** Bundles the script of a generated page, so that the page is a single file. It runs in Node. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { InputOptions } from "rolldown";
import { IS_PACKAGE, inCheckout } from "../checkout.ts";
import { BUNDLED, bundledName } from "../tools.ts";

/**
 * Bundles a source file and its imports into a script for `htmlDocument`.
 * @param input its path in the repository
 */
export async function bundle(
  input: string,
  options: InputOptions = {},
): Promise<{ script: string; notices: string }> {
  // The package comes with the result, and without the bundler.
  if (IS_PACKAGE) {
    return JSON.parse(readFileSync(inCheckout(`${BUNDLED}/${bundledName(input)}.json`), "utf8"));
  }

  const { rolldown } = await import("rolldown");
  const project = { cwd: inCheckout("."), tsconfig: inCheckout("tsconfig.json") };
  const bundler = await rolldown({ input, platform: "browser", ...project, ...options });
  // No comment is needed in the script: the licences are collected below.
  const { output } = await bundler.generate({ format: "iife", minify: true, comments: false });
  await bundler.close();

  return {
    // The script is inlined, so it must not contain the tag that would end it.
    script: output[0].code.replaceAll("</script", "<\\/script"),
    notices: licenceNotices(output[0].moduleIds),
  };
}

/**
 * Name, version and licence text of each bundled package. They are part of the page, since a page
 * is passed on without any other file.
 */
function licenceNotices(modules: readonly string[]): string {
  const folders = new Set(
    modules.flatMap((id) => /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []),
  );

  const notices = [...folders].sort().map((folder) => {
    const read = (file: string): string => readFileSync(join(folder, file), "utf8").trim();
    const { name, version, license } = JSON.parse(read("package.json"));
    const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
    if (files.length === 0) throw new Error(`A page bundles ${name}, which has no licence file.`);
    return [`== ${name} ${version} (${license}) ==`, ...files.map(read)].join("\n\n");
  });

  return ["This page contains the following third-party software.", ...notices].join("\n\n");
}
