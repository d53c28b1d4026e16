/** The page in a real browser. Its servers are production's and behave exactly as in Node.js. */

import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { builtPage, LAB } from "../../scripts/web/build.ts";
import { allCables, LabEnsemble, WRITER } from "../../src/web/lab/lab-ensemble.ts";
import { linkOf } from "../../src/web/lab/scenario-text.ts";
import { SCENES } from "../../src/web/lab/scenes.ts";

const executablePath = (await execa("which", ["chromium"], { reject: false })).stdout;
const MAX_BYTES = 1024 * 1024;
const SEED = 11;
const UNTIL_MS = 3000;

describe.skipIf(executablePath === "")("the lab (needs chromium)", () => {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-lab-"));
  let browser: Browser;
  let page: Page;
  let bytes = 0;
  const errors: string[] = [];

  beforeAll(async () => {
    const html = await builtPage(LAB);
    bytes = Buffer.byteLength(html);
    writeFileSync(join(folder, "lab.html"), html);
    browser = await chromium.launch({ executablePath });
    page = await browser.newPage();
    page.setDefaultTimeout(stretched(30_000));
    page.on("pageerror", (error) => errors.push(String(error)));
    await page.goto(pathToFileURL(join(folder, "lab.html")).href);
  });

  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  test("is a single file of at most 1 MB", () => {
    expect(bytes).toBeLessThanOrEqual(MAX_BYTES);
  });

  test("logs fill and commit by themselves, and a leader that was cut off gives up what only it has", async () => {
    await page.getByLabel("Pace").selectOption({ label: "real time" });
    const logs = page.getByRole("table", { name: "Logs" });
    await logs.getByTitle("epoch 1, transaction 3: committed", { exact: true }).nth(4).waitFor();

    await page.getByRole("button", { name: "Cut off the leader" }).click();
    await logs
      .getByTitle("epoch 2, transaction 2: committed", { exact: true })
      .nth(3)
      .waitFor({ timeout: stretched(60_000) });
    const lost = await logs
      .getByTitle(/^epoch 1.*logged/)
      .last()
      .getAttribute("title");

    await page.getByRole("button", { name: "Reconnect all cables" }).click();
    await logs
      .getByTitle(lost!.replace("logged", "replaced by SNAP"))
      .waitFor({ timeout: stretched(60_000) });
  });

  test("a click kills the leader, and another server becomes the leader", async () => {
    await page.getByLabel("Pace").selectOption({ label: "10 times as fast" });
    const leader = page.getByRole("button", { name: /^Server \d: leader$/ });
    await leader.waitFor({ timeout: stretched(60_000) });
    const before = await leader.getAttribute("aria-label");
    await page.getByRole("button", { name: "Kill the leader" }).click();
    await page.getByRole("button", { name: /^Server \d: down$/ }).waitFor();
    await leader.waitFor({ timeout: stretched(60_000) });
    expect(await leader.getAttribute("aria-label")).not.toBe(before);
    expect(errors).toEqual([]);
  });

  test("the active state is seen within its whole chart, without scrolling, and a click shows its details", async () => {
    await page
      .getByRole("button", { name: /^Server \d: follower$/ })
      .first()
      .click();

    const chart = page.getByRole("group", { name: "follower: following.broadcast" });
    const { x, y, width, height } = (await chart.locator("rect.paper").first().boundingBox())!;
    expect(x).toBeGreaterThanOrEqual(0);
    expect(y).toBeGreaterThanOrEqual(0);
    expect(x + width).toBeLessThanOrEqual(1280);
    expect(y + height).toBeLessThanOrEqual(720);

    await chart.locator(".active[aria-label] .name").click();
    await page.getByRole("complementary", { name: "Details" }).getByText("learner.open").waitFor();
    expect(errors).toEqual([]);
  });

  test("the chart opens its boxes while the list of transitions names their states", async () => {
    await page.keyboard.press("Escape");
    const inner = page.locator('[data-state="following.synchronization.awaitingPlan"]');
    expect(await inner.count()).toBe(0);

    await page.getByText("Last transitions").click();
    await inner.waitFor();
    await page.getByText("Last transitions").click();
    await inner.waitFor({ state: "detached" });
  });

  test.for(SCENES)("the scene $title plays to its end", async ({ title, steps }) => {
    await page.getByRole("combobox", { name: "Scene" }).selectOption(title);
    await page.getByLabel("Pace").selectOption({ label: "10 times as fast" });
    await page.requestGC();
    for (const { say } of steps.slice(1)) {
      await page
        .getByRole("button", { name: "Next", exact: true })
        .click({ timeout: stretched(60_000) });
      await page.getByText(say).waitFor();
    }
    expect(errors).toEqual([]);
  });

  test("a failed copy is not called a success, and starting again drops scene and link", async () => {
    await page.evaluate(() => {
      navigator.clipboard.writeText = () => Promise.reject(new Error("denied"));
    });
    await page.getByRole("button", { name: "Share" }).click();
    await page.getByText("Copy the link from the address bar").waitFor();
    expect(page.url()).toContain("#");

    await page.getByRole("button", { name: "Start again" }).click();
    await page.getByRole("region", { name: "Scene" }).waitFor({ state: "detached" });
    expect(await page.getByRole("combobox", { name: "Scene" }).inputValue()).toBe("none");
    expect(page.url()).not.toContain("#");
  });

  test("a link works in a tab that shows the lab, and a damaged one says so", async () => {
    const address = page.url();
    await page.goto(address + linkOf({ seed: 1, servers: 3, actions: [] }));
    await page.getByText("3 servers run in this page").waitFor();
    await page.getByText("The shared run has been replayed.").waitFor();

    const actions = [{ atMs: 3_600_000, action: { do: "kill", server: 1 } }] as const;
    await page.goto(address + linkOf({ seed: 1, servers: 3, actions }));
    await page.getByText("This is a replay of a shared run. Actions still to come: 1").waitFor();

    await page.goto(`${address}#3%20serv`);
    await page.getByText("The link is damaged").waitFor();
  });

  test("a cut cable delivers nothing, and a client is connected to one server at most", async () => {
    const ensemble = new LabEnsemble({ seed: SEED, servers: 3 });
    ensemble.act({ do: "writer", isOn: true });
    await ensemble.run(UNTIL_MS);

    const [first] = ensemble.hostsServing(WRITER);
    const { id } = ensemble.servers.find(({ name }) => name === first)!;
    for (const action of allCables(ensemble, id, "cut")) ensemble.act(action as never);
    await ensemble.run(10 * UNTIL_MS);

    const across = ensemble.messages.filter(
      ({ protocol, from, to, arrivesMs }) =>
        protocol !== "client" && arrivesMs > UNTIL_MS && [from, to].includes(first!),
    );
    expect(new Set(across.map(({ isLost }) => isLost))).toEqual(new Set([true]));
    expect(ensemble.hostsServing(WRITER)).toEqual([expect.not.stringMatching(first!)]);
    ensemble.stop();
  });

  test("the servers have the same traces as in Node.js", async () => {
    const hash = createHash("sha256");
    let lines = 0;
    const ensemble = new LabEnsemble({
      seed: SEED,
      servers: 3,
      traced: (server, line) => {
        lines++;
        hash.update(`${server} ${line}`);
      },
    });
    await ensemble.run(UNTIL_MS);
    ensemble.stop();

    const told = await page.evaluate(
      async ([seed, untilMs]) => {
        const { zoetrope } = globalThis as unknown as {
          zoetrope: { LabEnsemble: typeof LabEnsemble };
        };

        const trace: string[] = [];
        const inPage = new zoetrope.LabEnsemble({
          seed,
          servers: 3,
          traced: (id, line) => trace.push(`${id} ${line}`),
        });

        await inPage.run(untilMs);
        inPage.stop();
        return trace;
      },
      [SEED, UNTIL_MS] as const,
    );

    expect(lines).toBeGreaterThan(100);
    expect(createHash("sha256").update(told.join("")).digest("hex")).toBe(hash.digest("hex"));
  });
});
