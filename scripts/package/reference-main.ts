/** `npm run package:reference`: generates the API reference with TypeDoc, which npm downloads. */
import { execa } from "execa";
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const command = commandLine(
  "npm run package:reference --",
  "Writes the API reference to build/reference. Downloads TypeDoc the first time.",
);

await runTool(command, async () => {
  const packages = ["--package=typedoc@0.28.20", "--package=typescript@5.9.3"];
  const args = [
    "exec",
    "--yes",
    ...packages,
    "--",
    "typedoc",
    "--options",
    "scripts/package/typedoc.json",
  ];

  const { exitCode } = await execa("npm", args, {
    cwd: inCheckout("."),
    stdio: "inherit",
    reject: false,
  });
  return exitCode ?? 1;
});
