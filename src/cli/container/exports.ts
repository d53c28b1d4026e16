/** Prints `export` commands for a shell to evaluate. A variable without a value is left out. */
export function printExports(variables: Readonly<Record<string, string | undefined>>): void {
  for (const [key, value] of Object.entries(variables)) {
    if (value !== undefined) {
      process.stdout.write(`export ${key}='${value.replaceAll("'", "'\\''")}'\n`);
    }
  }
}
