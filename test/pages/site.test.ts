/** Builds the site with `npm run docs`, and uses it in a real browser below a base path. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa, execaNode } from "execa";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { GENERATOR, installGenerator, WORKSPACE } from "../../scripts/site/generator.ts";
import { renderSite } from "../../scripts/site/render.ts";
import { KEY_NAMES } from "../../src/server/config/keys/config-keys.ts";

const executablePath = (await execa("which", ["chromium"], { reject: false })).stdout;
const MAIN = inCheckout("scripts/site/main.ts");
const BUILD_TIMEOUT_MS = 600_000;
const PHONE = { width: 360, height: 740 };

test("the generator's lock file names no registry but npm's", () => {
  const lock = readFileSync(join(GENERATOR, "package-lock.json"), "utf8");
  expect(lock).not.toMatch(/"resolved": "(?!https:\/\/registry\.npmjs\.org\/)/);
});

describe.skipIf(executablePath === "")("the site (needs chromium)", () => {
  let stopServer = () => false;
  let site = "";
  let browser: Browser;
  let page: Page;
  let problems: string[];

  beforeAll(async () => {
    const command = execaNode(MAIN, ["--base=zoetrope", "--serve", "--port=0"], { reject: false });
    stopServer = () => command.kill();

    site = await new Promise((resolve, reject) => {
      let output = "";
      command.stdout.on("data", (chunk) => {
        output += chunk;
        const url = /^open (\S+) /m.exec(output)?.[1];
        if (url !== undefined) resolve(url);
      });
      command.then(({ stderr }) => reject(new Error(`${output}${stderr}`)));
    });
    browser = await chromium.launch({ executablePath });
  }, BUILD_TIMEOUT_MS);

  afterAll(async () => {
    stopServer();
    await browser?.close();
  });

  beforeEach(async () => {
    problems = [];
    page = await browser.newPage({ viewport: { width: 1360, height: 800 } });
    page.setDefaultTimeout(stretched(30_000));
    page.on("pageerror", (error) => problems.push(String(error)));
    page.on("response", (answer) => answer.status() < 400 || problems.push(answer.url()));
    page.on("request", (request) => {
      const url = request.url();
      if (!url.startsWith(site) && !/^(data|blob):/.test(url)) problems.push(url);
    });
  });

  afterEach(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });

  const frame = () => page.frameLocator("iframe");

  /** Buttons work only once the script has taken over the rendered page. */
  async function open(path: string): Promise<void> {
    await page.goto(site + path);
    await page.waitForFunction(() => "__vue_app__" in document.querySelector("#app")!);
  }

  test("the top bar leads to the four parts, and each has a sidebar", async () => {
    expect(site).toMatch(/\/zoetrope\/$/);
    await open("");

    const starts = {
      Tutorial: "tutorial.html",
      Guides: "guide/",
      Concepts: "architecture.html",
      Reference: "zoo-cfg.html",
    };
    for (const [name, path] of Object.entries(starts)) {
      await page.locator(".VPNavBarMenu").getByRole("link", { name }).click();
      await page.locator(`.VPSidebar .is-active a[href="/zoetrope/${path}"]`).waitFor();
      await page.locator(".VPNavBarMenu a.active", { hasText: name }).waitFor();
    }
  });

  test("the search finds a function, a setting and a written page", async () => {
    const addresses = {
      serversFromDns: "api/zoetrope.html#serversfromdns",
      connection_throttle_fill_count: "zoo-cfg.html#connection_throttle_fill_count",
      dataDir: "zoo-cfg.html#datadir",
      syncLimit: "zoo-cfg.html#synclimit",
      "fuzzy snapshots slices": "design/scheduling.html#fuzzy-snapshots-in-slices",
    };
    await open("");

    for (const [words, address] of Object.entries(addresses)) {
      await page.locator("#local-search button").click();
      await page.locator("#localsearch-input").fill(words);
      const hit = page.locator(`a.result[href^="/zoetrope/${address}"]`).first();
      await hit.waitFor();
      const hits = await page
        .locator("a.result")
        .evaluateAll((all) => all.map((it) => it.getAttribute("href")));
      expect(hits.slice(0, 3), words).toContain(await hit.getAttribute("href"));
      await hit.click();
      await expect.poll(() => page.url()).toContain(site + address);
    }
  });

  test("the table of settings has every key once, with the comment of its field", async () => {
    await open("zoo-cfg.html");

    const keys = await page.locator("td:first-child code").allTextContents();
    expect(keys.filter((key) => !key.endsWith(".NAME")).sort()).toEqual(KEY_NAMES.toSorted());

    // A comment speaks of fields and of null, but the page must speak of keys.
    const meanings = await page.locator("td:last-child").allTextContents();
    const meaningOf = (key: string) => meanings[keys.indexOf(key)];
    expect(meaningOf("ssl.quorum.keyStore.passwordPath")).toContain("ssl.quorum.keyStore.password");
    expect(meanings.filter((meaning) => /\bnull\b/.test(meaning))).toEqual([]);
  });

  test("the home page leads to the lab, in which a leader is elected and killed", async () => {
    await open("");
    await page.getByRole("link", { name: "Kill a leader in your browser" }).click();

    await frame().getByLabel("Pace").selectOption({ label: "real time" });
    const leader = frame().getByRole("button", { name: /^Server \d: leader$/ });
    await leader.waitFor({ timeout: stretched(60_000) });
    await frame().getByRole("button", { name: "Kill the leader" }).click();
    const killed = frame().getByRole("button", { name: /^Server \d: down$/ });
    await killed.waitFor();
  });

  test("the viewer shows a chart, and its export can be fetched", async () => {
    await open("");
    await page.getByText("Open the chart viewer").click();
    await page.getByRole("link", { name: "leader", exact: true }).click();
    await page.getByRole("group", { name: "leader", exact: true }).waitFor();
    expect(page.url()).toBe(`${site}app/charts/index.html#leader`);

    const file = await page.getByRole("link", { name: "SCXML" }).getAttribute("href");
    expect(await (await fetch(`${site}app/charts/${file}`)).text()).toContain("<scxml");
  });

  test("one report is valid, and the other draws the impossible answer", async () => {
    await open("demo/valid.html");
    expect(await frame().locator("h1").textContent()).toMatch(/\bvalid\b/i);

    await open("demo/violation.html");
    await frame().locator("header.violation").waitFor();
    await frame().locator("rect.bar.culprit").first().waitFor();
  });

  test("the history of the bench has a point for every recorded commit", async () => {
    const recorded = readdirSync(inCheckout("scripts/site/recorded/bench"));
    await open("demo/bench.html");

    const points = frame().locator("figure", { hasText: "reads only" }).locator("circle title");
    await expect.poll(() => points.count()).toBe(recorded.length);
  });

  test("a link to a folder of sources leads to its files", async () => {
    await open("testing.html");
    await page.getByRole("link", { name: "test/pages", exact: true }).first().click();
    await page.getByRole("link", { name: "site.test.ts" }).click();
    await page.getByText("a link to a folder of sources leads to its files").waitFor();
  });

  test("the switch of the theme also changes the report in the frame", async () => {
    const isDark = async () => {
      const bodies = [page.locator("body"), frame().locator("body")];
      const colours = await Promise.all(
        bodies.map((body) => body.evaluate((it) => getComputedStyle(it).backgroundColor)),
      );
      return colours.map((colour) => Number(/\d+/.exec(colour)![0]) < 128);
    };

    // A scheme that the test imposes would also be imposed on the frame.
    await page.emulateMedia({ colorScheme: null });
    await open("demo/violation.html");
    const [wasDark] = await isDark();

    await page.getByRole("switch").first().click();
    await expect.poll(isDark).toEqual([!wasDark, !wasDark]);
  });

  test("no kind of page is wider than a phone, and its menu opens there", async () => {
    await page.setViewportSize(PHONE);
    const demos = ["lab", "violation", "bench"].map((name) => `demo/${name}.html`);

    for (const path of [
      "",
      ...demos,
      "zoo-cfg.html",
      "api/zoetrope-testing.html",
      "testing.html",
    ]) {
      await open(path);
      for (const part of page.frames()) {
        const width = await part.evaluate(() => document.documentElement.scrollWidth);
        expect(width, part.url()).toBeLessThanOrEqual(PHONE.width);
      }
    }

    await page.getByRole("button", { name: "Menu", exact: true }).click();
    await page.locator('.VPSidebar a[href="/zoetrope/architecture.html"]').click();
    await expect.poll(() => page.url()).toBe(`${site}architecture.html`);
  });

  test("a phone gets the narrow Zab picture, and a wide screen the wide one", async () => {
    const picture = page.getByAltText(/^Zab: election/);
    const loadedFile = () =>
      picture.evaluate((it: HTMLImageElement) => it.naturalWidth > 0 && it.currentSrc);

    await open("");
    await expect.poll(loadedFile).toBe(`${site}charts/zab.wide.svg`);
    await page.setViewportSize(PHONE);
    await expect.poll(loadedFile).toBe(`${site}charts/zab.svg`);
    expect((await picture.boundingBox())!.width).toBeGreaterThanOrEqual(300);
  });

  test("each kind of broken link fails the build, and what works on GitHub does not", {
    timeout: BUILD_TIMEOUT_MS,
  }, async () => {
    const prose = "Write <name> or {{ name }} in `{{ a.b }}` {c}";
    const first = `# A\n\n${prose}\n\n## 1. What's \`zoo.cfg\`?\n\n## Again\n\n## Again\n`;

    const second = [
      "# B",
      "[good](a.md#1-whats-zoocfg) [good](a.md#again-1) [good](#b) [good](../../LICENSE)",
      "[page](c.md) [anchor](a.md#gone) [own anchor](#gone) [source](../../src/gone.ts)",
      "![picture](https://example.com/a.png)",
    ].join("\n\n");

    const content = {
      pages: [
        { path: "docs/README.md", markdown: "# Home", frontMatter: { layout: "home" } },
        { path: "docs/guide/a.md", markdown: first },
        { path: "docs/guide/b.md", markdown: second },
      ],
      parts: { Guides: { Use: ["docs/guide"] } },
      menus: [],
      files: new Map([["logo.svg", "<svg/>"]]),
      repository: ["LICENSE"],
    };

    await installGenerator(() => {});
    const outcome = await renderSite(content, "/x/", "broken").catch((error) => error.message);
    expect(outcome.split("\n  ")).toEqual([
      "These links are broken:",
      "guide/b.html: /x/missing/docs/guide/c.html: no such file",
      "guide/b.html: /x/guide/a.html#gone: no such anchor",
      "guide/b.html: #gone: no such anchor",
      "guide/b.html: /x/missing/src/gone.ts: no such file",
      "guide/b.html: https://example.com/a.png: it is on another host",
    ]);

    const html = readFileSync(join(WORKSPACE, "broken/guide/a.html"), "utf8");
    expect(html).toContain("Write &lt;name&gt; or {{ name }} in <code>{{ a.b }}</code> {c}");
  });
});
