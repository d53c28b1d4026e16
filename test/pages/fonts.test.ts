/** Checks in a real browser that the text of all figures fits its boxes in several fonts. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { expect, test } from "vitest";

const FONTS = ["sans-serif", "serif", "monospace", "DejaVu Sans", "Liberation Sans"];

/**
 * Runs in the page and returns the texts that are less than 5 px away from the border of their box.
 */
const MEASURE = `
  const texts = document.querySelectorAll("svg text");
  const wide = [];
  for (const font of ${JSON.stringify(FONTS)}) {
    const style = document.createElement("style");
    style.textContent = "svg text { font-family: '" + font + "', " + font + " !important }";
    document.body.append(style);
    for (const text of texts) {
      const room = Number(text.getAttribute("textLength"));
      if (!(text.getBBox().width <= room + 4)) wide.push(font + ": " + text.textContent);
    }
    style.remove();
  }
  document.body.textContent = "MEASURED " + JSON.stringify({ texts: texts.length, wide });
`;

const browser = (await execa("which", ["chromium"], { reject: false })).stdout;

test.skipIf(browser === "")("text fits its box in every font (needs chromium)", async () => {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-fonts-"));
  try {
    // Up to date, as stale.test.ts checks.
    const charts = join(import.meta.dirname, "../../docs/charts");
    const pictures = readdirSync(charts).filter((name) => name.endsWith(".svg"));
    const drawings = pictures.map((name) => readFileSync(join(charts, name), "utf8"));
    const page = `<meta charset="utf-8">${drawings.join("")}`;
    writeFileSync(join(folder, "page.html"), `${page}<script>${MEASURE}</script>`);

    const { stdout } = await execa(browser, [
      "--headless",
      "--disable-gpu",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      // As root, Chromium does not start without this option.
      ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
      `--user-data-dir=${join(folder, "profile")}`,
      "--dump-dom",
      pathToFileURL(join(folder, "page.html")).href,
    ]);

    const measured = JSON.parse(/MEASURED (\{.*\})/.exec(stdout)?.[1] ?? "{}") as {
      texts: number;
      wide: string[];
    };
    expect(measured.texts).toBeGreaterThan(500);
    expect(measured.wide).toEqual([]);
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
});
