/** `npm run docs`: builds the documentation as a static site, and serves it if asked. */
import { relative } from "node:path";
import { InvalidArgumentError } from "@commander-js/extra-typings";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { messageOf } from "../../src/common/errors.ts";
import { installGenerator } from "./generator.ts";
import { SiteError } from "./page.ts";
import { serveSite } from "./serve.ts";
import "../../harness/pages/jsx.ts";

const command = commandLine(
  "npm run docs --",
  `Builds the site into runs/site/html: the pages of docs/ with a search, the API reference, the
  table of settings, the lab, the chart viewer, two fault reports and the history of the bench.
  This takes about a minute. The first call also downloads VitePress and TypeDoc.

  Exit code: 0 the site is built, 1 a link is broken or the build failed, 2 wrong usage.`,
)
  .option("--base <path>", "path at which the site is published, such as /zoetrope/", basePath, "/")
  .option("--serve", "serve the site on this machine after the build, until Ctrl-C")
  .option("--port <n>", "port for --serve; 0 chooses a free one", integer(0, 65_535), 4173);

await runTool(command, async ({ base, serve, port }) => {
  const startMs = performance.now();
  const say = (step: string) => console.log(`  ${step}`);
  console.log("Building the site. This takes about a minute.");

  // These modules take seconds to load, which --help does not need.
  const { collectContent } = await import("./content.ts");
  const { renderSite } = await import("./render.ts");

  let folder: string;
  try {
    await installGenerator(say);
    const content = await collectContent(say);
    say(`rendering ${content.pages.length} pages, and checking their links`);
    folder = await renderSite(content, base, "html");
  } catch (error) {
    if (!(error instanceof SiteError)) throw error;
    console.error(error.message);
    return 1;
  }

  const seconds = Math.ceil((performance.now() - startMs) / 1000);
  console.log(`Built ${relative(process.cwd(), folder)} in ${seconds} s.`);
  if (!serve) {
    console.log("The site needs a web server. To read it here: npm run docs -- --serve");
    return 0;
  }

  const { url } = await serveSite(folder, base, port).catch((error) => {
    throw new UsageError(`Cannot serve the site: ${messageOf(error)}. Try another --port.`);
  });
  console.log(`open ${url} (Ctrl-C stops the server)`);
  return 0;
});

/** Gives a path a slash at both ends. */
function basePath(text: string): string {
  if (!/^[\w./~-]*$/.test(text)) {
    throw new InvalidArgumentError("It must be a path such as /zoetrope/, without a host.");
  }
  return `/${text}/`.replaceAll(/\/+/g, "/");
}
