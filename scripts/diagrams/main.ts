/**
 * `npm run diagrams`: draws every chart of spec/charts.ts. All files go to build/charts, and the
 * pictures, which are committed, also to docs/charts.
 */
import { pathToFileURL } from "node:url";
import { inCheckout } from "../../harness/checkout.ts";
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import "../../harness/pages/jsx.ts";

const command = commandLine(
  "npm run diagrams --",
  "Draws every chart of spec/charts.ts: " +
    "the pictures into docs/charts, and with them the viewer and the exports into build/charts.",
);

await runTool(command, async () => {
  const { COMMITTED, drawnFiles } = await import("./files.ts");
  const { writeFiles } = await import("./viewer-files.ts");

  console.log("Drawing the charts. Those that have changed take a few seconds each.");
  let isComplete = true;
  const { files } = await drawnFiles(undefined, ({ message }) => {
    isComplete = false;
    console.log(
      "With your changes, a simulated failover does not go as scripts/diagrams/zab/failover.ts " +
        `expects, so its pictures and docs/charts are not updated. ${message.split(": ").at(-1)}`,
    );
  });

  writeFiles(inCheckout("build/charts"), files);
  const committed = [...files].filter(([name]) => COMMITTED.files.test(name));
  if (isComplete) writeFiles(COMMITTED.directory, committed);

  console.log(`open ${pathToFileURL(inCheckout("build/charts/index.html"))}`);
  return isComplete ? 0 : 1;
});
