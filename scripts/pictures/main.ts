/** `npm run pictures`: takes the screenshots and the film in docs/pictures again. */
import { Argument } from "@commander-js/extra-typings";
import { execa } from "execa";
import { chromium } from "playwright-core";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { recordCharts } from "./charts-shown.ts";
import { PICTURES, pathOf } from "./pictures.ts";

const list = PICTURES.map(({ name, shows }) => `  ${name.padEnd(12)}${shows}`).join("\n");

const command = commandLine(
  "npm run pictures --",
  "Takes the screenshots and the film in docs/pictures again, from the pages as they are now. " +
    "It needs chromium, and ffmpeg for the film. The picture bench needs a quiet machine.",
)
  .addArgument(
    new Argument("[names...]", "the pictures to take (default: all)").choices(
      PICTURES.map(({ name }) => name),
    ),
  )
  .addHelpText("after", `\nThe pictures:\n${list}`);

await runTool(command, async (names) => {
  const chosen = PICTURES.filter(({ name }) => names.length === 0 || names.includes(name));

  // A missing program is reported before minutes are spent on measurements.
  for (const program of ["chromium", ...chosen.flatMap(({ needs = [] }) => needs)]) {
    if ((await pathOfProgram(program)) === "") {
      throw new UsageError(`Cannot take the pictures without ${program}. Please install it.`);
    }
  }

  const browser = await chromium.launch({ executablePath: await pathOfProgram("chromium") });
  try {
    for (const picture of chosen) {
      console.log(`Taking ${picture.name}: ${picture.shows}`);
      const page = await browser.newPage();
      await picture.take(page, pathOf(picture));
      await page.close();
      recordCharts(picture);
    }
  } finally {
    await browser.close();
  }

  console.log("Look at the pictures in docs/pictures before you commit them.");
  return 0;
});

/** "" if the program is not installed. */
async function pathOfProgram(name: string): Promise<string> {
  return (await execa("which", [name], { reject: false })).stdout;
}
