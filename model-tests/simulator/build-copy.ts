/** A temporary copy of the simulator's build, in which single source files can be replaced. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { transformSync } from "rolldown/utils";
import { inCheckout } from "../../harness/checkout.ts";

/** `model-tests`, and all layers that it may import. */
export const SIMULATOR_LAYERS = ["spec", "src", "harness", "linearizability", "model-tests"];

const moduleOf = (file: string): string => `build/${file.replace(/\.ts$/, ".js")}`;

/** All files are named by the path of their source in the checkout. */
export class BuildCopy {
  readonly #directory = mkdtempSync(join(tmpdir(), "zoetrope-build-"));

  /** The copy is removed when the process exits. */
  constructor() {
    process.once("exit", () => rmSync(this.#directory, { recursive: true, force: true }));

    symlinkSync(inCheckout("node_modules"), join(this.#directory, "node_modules"));
    for (const path of [...SIMULATOR_LAYERS.map((layer) => `build/${layer}`), "package.json"]) {
      const filter = (file: string) => !file.endsWith(".map");
      cpSync(inCheckout(path), join(this.#directory, path), { recursive: true, filter });
    }
  }

  /** Compiles this source, without checking its types, in place of the file. */
  replace(file: string, source: string): void {
    const { code, errors } = transformSync(file, source, {
      tsconfig: false,
      typescript: { rewriteImportExtensions: true, onlyRemoveTypeImports: true },
    });
    if (errors.length > 0) throw new Error(`${file} does not compile: ${errors[0]!.message}`);

    const module = join(this.#directory, moduleOf(file));
    mkdirSync(dirname(module), { recursive: true });
    writeFileSync(module, code);
  }

  urlOf(file: string): URL {
    return pathToFileURL(join(this.#directory, moduleOf(file)));
  }
}

/** The source files whose modules this one loads, directly or not, in the build of the checkout. */
export function filesLoadedBy(entry: string): Set<string> {
  const files = new Set([entry]);

  // A set is iterated in the order of insertion, including what is added meanwhile.
  for (const file of files) {
    const module = inCheckout(moduleOf(file));
    const code = existsSync(module) ? readFileSync(module, "utf8") : "";
    for (const [, path] of code.matchAll(/(?:from|import) "(\.[^"]*)\.js"/g)) {
      files.add(join(dirname(file), `${path}.ts`));
    }
  }
  return files;
}
