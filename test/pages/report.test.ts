/**
 * The report of the history checker in a real browser, for a history whose paths and faults look
 * like HTML.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { checkRun } from "../../linearizability/checker/check-run.ts";
import { play } from "../../linearizability/checker/self-test/script.ts";
import { openRun } from "../../linearizability/history/run-folder.ts";
import { writeReport } from "../../linearizability/report/index.ts";

const executablePath = (await execa("which", ["chromium"], { reject: false })).stdout;
const PATH = "/</script><s><b>&lt;<!--\u202e";
const SHOWN_PATH = String.raw`/</script><s><b>&lt;<!--\u202e`;
const FAULT = "</title></svg><s>";

/** Only a history of some length gets plots. */
const UNRELATED = `${"3 get /<\n".repeat(100)}wait 1000`;

const SCRIPT = `
  1 create /< 0
  ${UNRELATED}
  1 create ${PATH} 0
  1 set ${PATH} x as w
  fault ${FAULT}
  wait 20000
  2 sync ${PATH} ! @w-1
  2 get ${PATH} ! @w-1`;

describe.skipIf(executablePath === "")("the report of a violation (needs chromium)", () => {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-report-"));
  let browser: Browser;
  let page: Page;
  const errors: string[] = [];
  const requests: string[] = [];

  beforeAll(async () => {
    const history = join(folder, "history.jsonl");
    writeFileSync(
      history,
      play(SCRIPT, "bad")
        .lines.map((line) => `${JSON.stringify(line)}\n`)
        .join(""),
    );
    const { page: file } = await writeReport(checkRun(openRun(history)), folder);

    browser = await chromium.launch({ executablePath });
    page = await browser.newPage();
    page.setDefaultTimeout(stretched(30_000));
    page.on("pageerror", (error) => errors.push(String(error)));
    page.on("request", (request) => requests.push(request.url()));
    await page.goto(pathToFileURL(file).href);
  });

  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  test("shows data as text everywhere, and loads nothing", async () => {
    for (const part of ["pre", ".small-diagram", "tr.culprit", "svg.lanes"]) {
      expect(await page.locator(part).textContent(), part).toContain(SHOWN_PATH);
    }
    expect(await page.content()).not.toMatch(/\p{Cf}/u);
    expect(await page.locator("svg.plot").first().textContent()).toContain(FAULT);
    expect(await page.locator("s").count()).toBe(0);
    expect(requests).toEqual([page.url()]);
    expect(errors).toEqual([]);
  });

  test("the top links to the timeline, which has the violation's operations in view", async () => {
    await page.getByRole("link", { name: "on the timeline" }).click();
    expect(page.url()).toMatch(/#lanes$/);
    expect(await page.locator("svg.lanes .op.few").count()).toBe(
      await page.locator("tr.culprit").locator("xpath=../tr[td]").count(),
    );
  });

  test("buttons, the wheel and dragging change the period in view", async () => {
    const period = () => page.locator("output").textContent();
    const changes = async (action: Promise<void>, from: string | null) => {
      await action;
      await expect.poll(period).not.toBe(from);
      return period();
    };

    await page.getByRole("button", { name: "the violation" }).click();
    const home = await period();
    const closer = await changes(page.getByRole("button", { name: "closer" }).click(), home);

    const lanes = page.locator("svg.lanes");
    await lanes.hover();
    const zoomed = await changes(page.mouse.wheel(0, -100), closer);
    await changes(lanes.dragTo(lanes, { targetPosition: { x: 300, y: 30 } }), zoomed);

    await page.getByRole("button", { name: "the violation" }).click();
    await expect.poll(period).toBe(home);
    expect(errors).toEqual([]);
  });

  test("the report of a history without times runs without an error", async () => {
    const history = join(folder, "untimed.jsonl");
    const lines = play(SCRIPT, "bad").lines.map((line) =>
      JSON.stringify({ ...line, t: undefined }),
    );
    writeFileSync(history, lines.join("\n"));
    const { page: file } = await writeReport(checkRun(openRun(history)), join(folder, "untimed"));

    await page.goto(pathToFileURL(file).href);
    expect(await page.locator("#lanes, a[href='#lanes']").count()).toBe(0);
    expect(errors).toEqual([]);
  });
});
