/** Commands for a shell. */
import { execaSync } from "execa";
import { UsageError } from "../../src/cli/command-line.ts";

/** These words as a line that a POSIX shell splits into them again. */
export function quoted(...words: readonly string[]): string {
  return words
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(" ");
}

/** CONTAINER_ENGINE, or else podman, or else docker. @throws UsageError */
export function containerEngine(): string {
  const isInstalled = (name: string) => !execaSync(name, ["--version"], { reject: false }).failed;
  const engine = process.env["CONTAINER_ENGINE"] ?? ["podman", "docker"].find(isInstalled);
  if (engine === undefined) {
    throw new UsageError("Containers need podman or docker, and neither is installed.");
  }
  return engine;
}

/** `--name value` for each option that is given. */
export function argsOf(
  options: Readonly<Record<string, string | number | readonly string[] | undefined>>,
): string[] {
  return Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, String(value)],
  );
}
