/**
 * The viewer of charts in a real browser at 1280 × 720: build/charts/index.html, and the page of a
 * counterexample.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { CheckoutCopy } from "../../harness/checkout-copy.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { drawnFiles } from "../../scripts/diagrams/files.ts";
import { writeFiles } from "../../scripts/diagrams/viewer-files.ts";
import { VIEWS } from "../../scripts/diagrams/views.ts";

const executablePath = (await execa("which", ["chromium"], { reject: false })).stdout;
writeFiles(inCheckout("build/charts"), (await drawnFiles()).files);
const INDEX = pathToFileURL(inCheckout("build/charts/index.html")).href;
const SCREEN = { width: 1280, height: 720 };
const ROLES = ["election", "leader", "follower", "observer", "session"];
const SESSION_CHART = "spec/session/session.machine.ts";
const PEER_GUARDS = "spec/peer/setup.ts";
const EXPORTS = { Stately: "machine.js", Mermaid: "mmd", SCXML: "scxml" };

describe.skipIf(executablePath === "")("the viewer of charts (needs chromium)", () => {
  let browser: Browser;
  let page: Page;
  let errors: string[];

  beforeAll(async () => {
    browser = await chromium.launch({ executablePath });
  });
  afterAll(() => browser?.close());

  beforeEach(async () => {
    errors = [];
    page = await browser.newPage({ viewport: SCREEN });
    page.setDefaultTimeout(stretched(30_000));
    page.on("pageerror", (error) => errors.push(String(error)));
    page.on(
      "request",
      (request) => request.url().startsWith("file:") || errors.push(request.url()),
    );
  });

  afterEach(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });

  const button = (name: string | RegExp, within: Page | Locator = page) =>
    within.getByRole("button", { name, exact: true });
  const pane = (name: string | RegExp) => page.getByRole("group", { name, exact: true });
  const details = () => page.getByRole("complementary", { name: "Details" });
  const clickArrow = (name: string | RegExp) => button(name).locator("text").first().click();
  const labels = (selector: string, within: Page | Locator = page) =>
    within
      .locator(`${selector}[aria-label]`)
      .evaluateAll((all) => all.map((it) => it.getAttribute("aria-label")));
  /** Where the drawing is on the screen, and its scale. */
  const drawing = () =>
    page.locator(".overview > g").evaluate((it) => {
      const { x, y, right, bottom } = (it.querySelector("rect") as Element).getBoundingClientRect();
      return { x, y, right, bottom, scale: (it as SVGGElement).getCTM()?.a ?? 0 };
    });

  test("a row in a state selects its transition", async () => {
    await page.goto(`${INDEX}#leader`);
    await button(/^ACK, .* in leading\.broadcast$/).click();
    await details().getByRole("region", { name: "ACK in leading.broadcast" }).waitFor();
    expect(await details().textContent()).toContain("quorumHasLogged");
  });

  test("beside the details of any transition of the follower, the text stays legible", async () => {
    await page.goto(`${INDEX}#follower`);
    await page.getByRole("searchbox").fill("TRUNC");
    const links = await page
      .locator('.hits a[href^="#follower/"]')
      .evaluateAll((all) => all.map((it) => it.getAttribute("href")));
    expect(links).not.toEqual([]);

    for (const link of links) {
      await page.goto(INDEX + link);
      await details().waitFor();
      await expect
        .poll(async () => (await drawing()).scale, { message: link! })
        .toBeGreaterThan(0.84);
    }
  });

  test("the session's chart is found by a failover, and leads to the charts of a move", async () => {
    await page.goto(`${INDEX}#session`);
    await page.getByRole("searchbox").fill("failover");
    await page.getByRole("link", { name: /^INHERITED session/ }).click();
    await details().getByText("After a failover, the new leader").waitFor();

    await page.getByRole("link", { name: "write-access" }).click();
    await pane("write-access").waitFor();
  });

  test("opens on Zab's phases, and shows one run", async () => {
    await page.goto(INDEX);
    const picture = page.locator("main img");
    const widthOfPicture = () => picture.evaluate((it: HTMLImageElement) => it.naturalWidth);
    await expect.poll(widthOfPicture).toBeGreaterThan(0);
    const { y, height } = (await picture.boundingBox())!;
    expect(y + height).toBeLessThan(SCREEN.height);

    await page.getByRole("link", { name: "one run" }).click();
    await page.getByAltText("An election, the handshake and one write.").waitFor();
    await expect.poll(widthOfPicture).toBeGreaterThan(0);
  });

  test("shows each view legibly from its top, whole on request, and with its exports", async () => {
    await page.goto(INDEX);
    for (const { name } of VIEWS) {
      if (ROLES.includes(name)) {
        await page.getByRole("link", { name, exact: true }).click();
      } else {
        await page.getByLabel("Other charts").selectOption(name);
      }
      await pane(name).waitFor();
      await expect
        .poll(async () => (await drawing()).scale, { message: name })
        .toBeGreaterThan(0.85);
      const { x, y, right } = await drawing();
      expect(x, name).toBeGreaterThan(-1);
      expect(y, name).toBeGreaterThan(0);
      expect(right, name).toBeLessThan(SCREEN.width + 1);
      await button("Fit").click();
      await expect.poll(async () => (await drawing()).bottom).toBeLessThan(SCREEN.height + 1);

      for (const [tool, ending] of Object.entries(EXPORTS)) {
        const file = await page.getByRole("link", { name: tool }).getAttribute("href");
        expect(file).toBe(`${name}.${ending}`);
        expect(existsSync(inCheckout(`build/charts/${file}`)), file ?? "").toBe(true);
      }
    }
  });

  test.for(ROLES)("opens the %s whole and legible on a laptop", async (name) => {
    await page.setViewportSize({ width: 1440, height: 800 });
    await page.goto(`${INDEX}#${name}`);
    await pane(name).waitFor();

    await expect.poll(async () => (await drawing()).scale).toBeGreaterThan(0.85);
    const { x, y, right, bottom } = await drawing();
    const room = (await pane(name).boundingBox())!;
    expect(Math.min(x - room.x, y - room.y)).toBeGreaterThan(-1);
    expect(Math.max(right - room.x - room.width, bottom - 800)).toBeLessThan(1);
  });

  test.for([
    ["follower", "following"],
    ["observer", "observing"],
  ])(
    "opens the %s with its synchronization in sight, and scrolls to an opened box",
    async ([name, role]) => {
      await page.setViewportSize({ width: 1440, height: 800 });
      await page.goto(`${INDEX}#${name}`);
      const isInSight = async (label: string): Promise<boolean> => {
        const { y, height } = (await button(label).boundingBox())!;
        return y >= (await pane(name!).boundingBox())!.y && y + height <= 800;
      };

      await expect.poll(async () => (await drawing()).scale).toBeGreaterThan(0.85);
      expect(await isInSight(`${role}.synchronization.truncating`)).toBe(true);

      await button(`Close ${role}.synchronization`).press("Enter");
      await button(`Open ${role}.discovery`).press("Enter");
      await button(`Open ${role}.synchronization`).press("Enter");
      await expect.poll(() => isInSight(`${role}.synchronization.loggingHistory`)).toBe(true);
    },
  );

  test("colours a chart by the model-based tests, and says why one leaves out a transition", async () => {
    await page.goto(`${INDEX}#leader`);
    await pane("leader").waitFor();
    expect(await labels(".tested")).toEqual([]);

    await page.getByLabel("Colour by model-based tests").check();
    await expect.poll(() => labels(".tested")).toContain("ELECTED to leading");

    // The tests leave out an event that this state ignores, which is not drawn.
    expect(await labels(":is(.partlyTested, .untested)")).toEqual([]);

    await page.getByText(/The real code takes \d+ of these \d+ transitions/).click();
    await page.getByRole("link", { name: "LEARNER_PING in synchronization" }).click();
    await details().getByText("No model-based test").waitFor();

    await page.goto(`${INDEX}#server-connection`);
    const stroke = (selector: string) =>
      page
        .locator(`${selector} > .edge`)
        .first()
        .evaluate((it) => getComputedStyle(it).stroke);
    expect(await stroke(":is(.partlyTested, .untested)")).not.toBe(await stroke(".tested"));
  });

  test("one click on an arrow shows its guard, effects, origin and checks, and a second one its source", async () => {
    await page.goto(`${INDEX}#follower`);
    await button("Open following.discovery").click();
    await clickArrow("LEADERINFO to following.discovery.persistingAcceptedEpoch");
    for (const text of [
      "event.epoch > context.acceptedEpoch",
      "newEpoch ← event.epoch",
      "step f.1.2",
      "the model checker",
    ]) {
      await details().getByText(text).waitFor();
    }

    await button(/^spec\/peer\/learner.states.ts:\d+$/).click();
    expect((await page.getByRole("dialog").locator("mark").allTextContents()).join("")).toMatch(
      /^ *\{ *guard: "epochAboveAccepted"/,
    );

    const line = await page.locator("mark").first().boundingBox();
    expect(line!.y).toBeGreaterThan(0);
    expect(line!.y).toBeLessThan(SCREEN.height);

    await page.keyboard.press("Escape");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    expect(await details().count()).toBe(1);
  });

  test("an arrow shows its action of the proof, which leads to its source and back to the chart", async () => {
    await page.goto(`${INDEX}#follower`);
    await button("Fit").click();
    await clickArrow("CURRENT_EPOCH_WRITTEN to following.synchronization.awaitingUpToDate");
    await details().getByText("Implements ackNewLeader of the proof").click();
    await details().getByText("all that was sent before NEWLEADER is on the disk").waitFor();
    await button("following › persistingCurrentEpoch: CURRENT_EPOCH_WRITTEN").waitFor();
    await button(/^spec\/proof\/synchronization.ts:\d+$/).click();
    expect(await page.getByRole("dialog").locator("mark").first().textContent()).toContain(
      "ackNewLeader: {",
    );
  });

  test("an arrow names the guards that are tried before it, and the effects that depend on the state", async () => {
    await page.goto(`${INDEX}#follower`);
    await clickArrow("ELECTED to following");
    await details().getByText("electedSelf, isObserver, which all must fail").waitFor();
    await page.goto(`${INDEX}#leader/leading%20QUORUM_LOST`);
    await expect
      .poll(() => details().textContent())
      .toMatch(/Effectslearners.close, role.settleIn some statesreadOnly.close, broadcast.close/);
  });

  test("the wheel, dragging, buttons and keys zoom and pan, and a selection keeps the zoom", async () => {
    await page.goto(`${INDEX}#leader`);
    await pane("leader").waitFor();
    await button("Fit").click();
    await expect.poll(async () => (await drawing()).bottom).toBeLessThan(SCREEN.height + 1);
    const home = await drawing();
    const changes = async (action: Promise<void>) => {
      await action;
      await expect.poll(drawing).not.toEqual(home);
      await button("Fit").click();
      await expect.poll(drawing).toEqual(home);
    };

    await page.mouse.move(100, 300);
    await changes(page.mouse.wheel(0, -200));
    await changes(
      pane("leader").dragTo(pane("leader"), {
        sourcePosition: { x: 50, y: 50 },
        targetPosition: { x: 150, y: 90 },
      }),
    );
    await changes(button("Zoom out").click());
    for (const key of ["+", "-", "ArrowLeft", "ArrowDown"]) {
      await changes(pane("leader").press(key));
    }

    await button("Zoom in").click();
    await button("leading.broadcast").locator(".name").click();
    await details().waitFor();
    expect((await drawing()).scale).toBeGreaterThan(home.scale);
  });

  test("a box closes and opens, also by keyboard, and a role opens as its own view", async () => {
    await page.goto(`${INDEX}#follower`);
    const inner = button("following.synchronization.awaitingPlan");

    await inner.waitFor();
    await button("Fit").click();
    await button("Close following.synchronization").click();
    await inner.waitFor({ state: "detached" });

    await button("following.synchronization").press(" ");
    await inner.press("Enter");
    await details().getByText("The leader compares the histories").waitFor();
    await page.keyboard.press("Tab");
    expect(await labels(":focus")).toEqual(["following.synchronization.truncating"]);

    await page.keyboard.press("Escape");
    await details().waitFor({ state: "detached" });

    await page.getByLabel("Other charts").selectOption("peer");
    await button("Open leading").click();
    await pane("leader").waitFor();

    await page.goBack();
    await pane("peer").waitFor();
  });

  test("a search leads to a state of another chart, and its address leads there again", async () => {
    await page.goto(`${INDEX}#follower`);
    await pane("follower").waitFor();

    await page.keyboard.press("/");
    await page.keyboard.type("no such thing");
    await page.getByText("No state, event, guard or effect has these words.").waitFor();

    await page.getByLabel("Search").fill("unconnected");
    await page.keyboard.press("Enter");
    const path = "running.transfer.paused.awaitingVote.unconnected";
    await expect.poll(() => labels(".selected")).toEqual([path]);
    expect(page.url()).toBe(`${INDEX}#leadership-transfer/${path}`);

    await page.keyboard.press("Escape");
    await details().waitFor({ state: "detached" });
    await page.getByLabel("Search").fill("voterHasNewerHistory");
    await page.keyboard.press("Enter");
    await pane("leader").waitFor();

    await page.reload();
    await expect.poll(() => labels(".selected")).toEqual(["EPOCH_ACKED to settling"]);

    await page.goto(`${INDEX}#leader/%E0%A4%A/gone`);
    await details().waitFor({ state: "detached" });
  });

  test("each row of a marker selects its transition", async () => {
    await page.setViewportSize({ width: 1440, height: 800 });
    await page.goto(`${INDEX}#election`);
    const rows = page.locator("g:has(> rect.row)");
    await expect.poll(() => rows.count()).toBeGreaterThanOrEqual(10);

    for (const row of await rows.all()) {
      await row.click();
      const guard = /\[(\w+)\]/.exec((await row.textContent())!)?.[1];
      await expect.poll(() => row.getAttribute("class")).toContain("selected");
      expect(await details().textContent()).toContain(guard ?? "Guard");
    }
  });

  test("a search finds an event that is only ignored, and Back returns to its result", async () => {
    await page.goto(`${INDEX}#session`);
    await page.getByLabel("Search").fill("TOUCHED closing ignored");
    await page.keyboard.press("Enter");
    await details().getByRole("heading", { name: "TOUCHED" }).waitFor();
    const result = page.url();

    await button("Close the details").click();
    await page.getByRole("link", { name: "leader", exact: true }).click();
    await page.goBack();
    await page.goBack();
    expect(page.url()).toBe(result);
  });

  test("a link brings its arrow into sight, and its source shows its guard", async () => {
    await page.setViewportSize({ width: 1000, height: 500 });
    const arrow = "following.synchronization.awaitingUpToDate UPTODATE";
    await page.goto(`${INDEX}#follower/${encodeURIComponent(arrow)}`);
    await expect
      .poll(async () => {
        const { y, height } = (await page.locator(".selected text").first().boundingBox())!;
        return y > 0 && y + height < 500;
      })
      .toBe(true);

    const refusal = "following.synchronization.awaitingPlan TRUNC [leaderLacksWrites]";
    await page.goto(`${INDEX}#follower/${encodeURIComponent(refusal)}`);
    await details().getByRole("heading", { name: "TRUNC" }).waitFor();
    await button(/^spec\/peer\/learner.states.ts:\d+$/).click();
    const marked = await page.getByRole("dialog").locator("mark").allTextContents();
    expect(marked.join("")).toContain('guard: "leaderLacksWrites"');
  });

  test("after an edit of a chart, exactly the changed transitions count as not tested", async () => {
    const copy = new CheckoutCopy([
      "package.json",
      "tsconfig.json",
      "bin",
      "build",
      "spec",
      "src",
      "scripts",
      "harness",
      "linearizability",
      "model-tests",
    ]);
    const edit = (file: string, before: string, after: string) =>
      copy.replace(file, readFileSync(inCheckout(file), "utf8").replace(before, after));
    edit(SESSION_CHART, "closing: {", 'closing: { after: { 1: "live" },');
    edit(
      PEER_GUARDS,
      "event.epoch > context.acceptedEpoch",
      "event.epoch >= context.acceptedEpoch",
    );
    await execa("node", ["scripts/diagrams/main.ts"], { cwd: copy.directory });

    const notMeasured = async (view: string) => {
      await page.goto(`${pathToFileURL(join(copy.directory, "build/charts/index.html"))}#${view}`);
      await page.getByLabel("Colour by model-based tests").check();
      await pane(view).waitFor();
      return page
        .locator(".coverage li", { hasText: "not measured" })
        .locator("a")
        .allTextContents();
    };

    expect(await notMeasured("session")).toEqual(["after 1 in closing"]);
    expect(await labels(".untested")).toContain("after 1 to live");
    expect(await notMeasured("follower")).toEqual(
      Array(3).fill("LEADERINFO in awaitingLeaderInfo"),
    );
  });

  test("a search opens the box that hides its state", async () => {
    await page.goto(`${INDEX}#follower`);
    await button("Close following.synchronization").press("Enter");
    await page.getByLabel("Search").fill("awaitingUpToDate");
    await page.keyboard.press("Enter");
    await expect
      .poll(() => labels(".selected"))
      .toEqual(["following.synchronization.awaitingUpToDate"]);
  });

  test("events lead from an election to serving, back a step, and into another role", async () => {
    await page.goto(`${INDEX}#follower`);
    await button("looking").click();
    const events = [
      "ELECTED else",
      "LEADER_CONNECTED",
      "LEADERINFO [epochAboveAccepted]",
      "ACCEPTED_EPOCH_WRITTEN",
      "DIFF",
    ];
    const fire = (name: string) =>
      page.getByRole("region", { name: "Events" }).getByRole("button", { name }).first().click();

    for (const name of [
      ...events,
      "NEWLEADER [namesAcceptedEpoch]",
      "HISTORY_LOGGED",
      "CURRENT_EPOCH_WRITTEN",
      "UPTODATE",
    ]) {
      await fire(name);
    }

    expect(await labels(".walked")).toEqual(["following.broadcast"]);
    await expect
      .poll(async () => (await button("following.broadcast").boundingBox())!.y)
      .toBeLessThan(SCREEN.height);
    expect((await button(/ in following\.broadcast$/).allTextContents()).join()).toMatch(
      /PROPOSAL.*send ACK.*COMMIT/s,
    );
    await details().getByText("Fired UPTODATE: packet.send ACK, learner.open.").waitFor();

    await button("Step back").click();
    await expect
      .poll(() => labels(".walked"))
      .toEqual(["following.synchronization.awaitingUpToDate"]);
    for (const name of ["LEADER_LOST", "SETTLED else", "ELECTED [electedSelf]"]) await fire(name);
    await expect
      .poll(() => labels(".walked", pane("leader")))
      .toEqual(["leading.discovery.awaitingFollowers"]);
  });

  test("side by side, a packet marks where it is taken, and can be followed there", async () => {
    await page.goto(`${INDEX}#follower`);
    await page.getByRole("link", { name: "side by side" }).click();
    await clickArrow(/^UPTODATE to/);
    await expect
      .poll(() => labels(".marked", pane("learner-handler")))
      .toContain("ACK to awaitingStart");

    await pane("leader").hover();
    await page.mouse.wheel(0, 450);
    await clickArrow("at once to leading.broadcast");
    await expect
      .poll(() => labels(".marked", pane("learner-handler")))
      .toEqual(["at once to streaming", "SERVING in learner-handler"]);
    await button("at once to awaitingAckEpoch").press("Enter");
    await expect
      .poll(() => labels(".marked", pane("follower")))
      .toContain("following.discovery.awaitingLeaderInfo");

    await button(
      /^LEADERINFO \[epochEqualsAccepted\]/,
      page.getByRole("region", { name: "Taken by follower" }),
    ).click();
    await expect
      .poll(() => labels(".marked", pane("learner-handler")))
      .toEqual(["ACKEPOCH to awaitingSynchronization"]);
    await button(/^ACKEPOCH →/).click();
    await expect
      .poll(() => labels(".marked", pane("leader")))
      .toContain("leading.discovery.awaitingEpochAcks");
  });

  test("is dark if the system is, and a button changes that", async () => {
    await page.emulateMedia({ colorScheme: "dark" });
    await page.goto(`${INDEX}#follower`);
    const paper = () =>
      page
        .locator("rect.paper")
        .first()
        .evaluate((it) => getComputedStyle(it).fill);
    expect(await paper()).toBe("rgb(16, 22, 29)");
    await button("Light or dark").click();
    expect(await paper()).toBe("rgb(255, 255, 255)");
  });

  test("a counterexample shows the chart of the server that acts, step by step", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zoetrope-counterexample-"));
    try {
      await execa("node", [
        inCheckout("scripts/mutants/main.ts"),
        "searches",
        "--only",
        "zab: a role reports an epoch as stored",
        "--diagrams",
        folder,
      ]);

      await page.goto(
        pathToFileURL(join(folder, readdirSync(folder).find((name) => name.endsWith(".html"))!))
          .href,
      );
      await pane(/^(leader|follower): /).waitFor();
      expect(await button("Next step").isDisabled()).toBe(true);

      await page.locator("g.step").first().click();
      await page.getByText(/^1 of \d+: elect s\d/).waitFor();
      await expect
        .poll(() => labels(".active"))
        .toEqual([expect.stringMatching(/^(leading|following)\.discovery\./)]);

      await page.locator(".active[aria-label] .name").click();
      await button("Step back").click();
      await pane("peer: looking.voting").waitFor();
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
