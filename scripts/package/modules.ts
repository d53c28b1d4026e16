import { execa } from "execa";
import { inCheckout } from "../../src/testing/support/checkout.ts";

/** The compiled modules that the entries (`./build/….js`) import, directly or not, as the compiler lists them. */
export async function modulesOf(entries: readonly string[]): Promise<string[]> {
  const root = inCheckout(".");
  const sources = entries.map((entry) => entry.replace(/^\.\/build\/(.*)\.js$/, "$1.ts"));
  const args = ["--ignoreConfig", "--listFilesOnly", "--module", "nodenext", ...sources];
  const { stdout } = await execa("tsc", args, { cwd: root, preferLocal: true, lines: true });
  return stdout
    .filter((file) => !/\.d\.[cm]?ts$/.test(file))
    .map((file) => `build/${file.slice(root.length).replace(/\.ts$/, ".js")}`);
}
