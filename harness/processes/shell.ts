/** Helpers for the test tools that print or run command lines. */
import { execaSync } from "execa";
import { UsageError } from "../../src/cli/command-line.ts";

/**
 * The command that runs containers: CONTAINER_ENGINE, or else podman, or else docker.
 * @throws UsageError if there is none
 */
export function containerEngine(): string {
  const isInstalled = (name: string) => !execaSync(name, ["--version"], { reject: false }).failed;
  const engine = process.env["CONTAINER_ENGINE"] ?? ["podman", "docker"].find(isInstalled);
  if (engine === undefined) {
    throw new UsageError("Containers need podman or docker, and neither is installed.");
  }
  return engine;
}

/** The words `--name value` for each option that is defined. A list is joined with commas. */
export function argsOf(
  options: Readonly<Record<string, string | number | readonly string[] | undefined>>,
): string[] {
  return Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, String(value)],
  );
}
