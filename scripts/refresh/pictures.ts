/**
 * The screenshots and the film of the documentation, and how each one is taken. The code that makes
 * their pages is loaded only then, because a test reads this list too.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execaNode } from "execa";
import type { Page } from "playwright-core";
import { inCheckout } from "../../harness/checkout.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { filmLab } from "./lab-film.ts";

export const PICTURES_FOLDER = inCheckout("docs/pictures");

/** The pages of which the pictures are taken are written here. */
const WORKSPACE = inCheckout("runs/pictures");

export interface Picture {
  readonly name: string;
  readonly ending: "png" | "gif";
  readonly shows: string;

  /** The programs that it needs besides Chromium. */
  readonly needs?: readonly string[];

  take(page: Page, path: string): Promise<void>;
}

export const PICTURES: readonly Picture[] = [
  {
    name: "charts",
    ending: "png",
    shows: "the leader's chart in the viewer, with the commit rule",
    async take(page, path) {
      const { drawnFiles } = await import("../diagrams/files.ts");
      const { writeFiles } = await import("../diagrams/viewer-files.ts");
      writeFiles(inCheckout("build/charts"), (await drawnFiles()).files);
      const selection = `#leader/${encodeURIComponent("leading.broadcast ACK")}`;

      await page.setViewportSize({ width: 1380, height: 1060 });
      await page.goto(pathToFileURL(inCheckout("build/charts/index.html")).href + selection);
      await page.getByRole("complementary", { name: "Details" }).waitFor();
      await page.getByRole("button", { name: "Fit" }).click();
      await page.screenshot({ path });
    },
  },
  {
    name: "lab",
    ending: "gif",
    shows: "the lab, in which the leader is cut off and comes back",
    needs: ["ffmpeg"],
    take: (page, path) => filmLab(page, path, join(WORKSPACE, "frames")),
  },
  {
    name: "report",
    ending: "png",
    shows: "the report of the fault run that is recorded for the site",
    async take(page, path) {
      const { reportOf } = await import("../site/demos.ts");
      const html = inWorkspace("report.html");
      writeFileSync(html, await reportOf("valid"));
      await shootSections(page, html, ["The run over time"], path);
    },
  },
  {
    name: "bench",
    ending: "png",
    shows: "a new comparison of HEAD with itself (five minutes)",
    async take(page, path) {
      const html = await runBench("bench", ["--against", "HEAD"]);
      await shootSections(page, html, ["Throughput", "All figures"], path);
    },
  },
];

export function pathOf({ name, ending }: Picture): string {
  return join(PICTURES_FOLDER, `${name}.${ending}`);
}

function inWorkspace(name: string): string {
  mkdirSync(WORKSPACE, { recursive: true });
  return join(WORKSPACE, name);
}

/** @returns the path of the page with the results */
async function runBench(name: string, options: readonly string[]): Promise<string> {
  const out = inWorkspace(`${name}.json`);
  const { failed } = await execaNode(inCheckout("bench/main.ts"), [...options, "--out", out], {
    stdio: "inherit",
    reject: false,
  });
  if (failed) throw new UsageError(`The bench failed, so the picture ${name} stays as it is.`);

  return inWorkspace(`${name}.html`);
}

/** Takes the part of a page from the section with the first heading to that with the last. */
async function shootSections(
  page: Page,
  html: string,
  headings: readonly [first: string, last?: string],
  path: string,
): Promise<void> {
  await page.setViewportSize({ width: 1300, height: 900 });
  await page.goto(pathToFileURL(html).href);

  const areaOf = async (name: string) => {
    const heading = page.getByRole("heading", { name });
    return (await page.locator("main > *", { has: heading }).first().boundingBox())!;
  };
  const first = await areaOf(headings[0]);
  const last = await areaOf(headings[1] ?? headings[0]);

  const clip = { ...first, height: last.y + last.height - first.y };
  await page.screenshot({ path, clip, fullPage: true });
}
