/** The API reference: one page for each export of the package, from the types and docstrings. */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import { EXPORTS } from "../package/entries.ts";
import { GENERATOR, run, writeFolder } from "./generator.ts";
import type { Files, Page } from "./page.ts";

/** The replacements of other clients are left out, since they have the API of their originals. */
const MODULES = Object.entries(EXPORTS)
  .filter(([key]) => !key.startsWith("./compat/"))
  .map(([key, { source }]) => {
    const name = posix.join("zoetrope", key);
    return { name, source, file: name.replaceAll("/", "-") };
  });

export async function apiPages(): Promise<Page[]> {
  // TypeDoc names a page after its entry point, so each export gets an entry point of its name.
  const entries: Files = new Map(
    MODULES.map(({ file, source }) => [
      `${file}.ts`,
      `export * from ${JSON.stringify(inCheckout(source))};`,
    ]),
  );
  const project = { extends: inCheckout("tsconfig.json"), include: ["*.ts"] };
  const folder = writeFolder(
    "api",
    new Map([...entries, ["tsconfig.json", JSON.stringify(project)]]),
  );

  const options = {
    "--options": join(GENERATOR, "typedoc.json"),
    "--plugin": "typedoc-plugin-markdown",
    "--tsconfig": join(folder, "tsconfig.json"),
    "--out": join(folder, "pages"),
  };
  const entryFiles = [...entries.keys()].map((file) => join(folder, file));
  await run("typedoc", [...Object.entries(options).flat(), ...entryFiles]);

  return MODULES.map(({ name, file }) => ({
    path: `docs/api/${file}.md`,
    markdown: [
      `# ${name}`,
      `This page lists everything that you can import from \`${name}\`. It is generated from the ` +
        "types and their comments. For examples, see [the guide](../guide/README.md).",
      readFileSync(join(folder, "pages", `${file}.md`), "utf8"),
    ].join("\n\n"),
  }));
}
