/**
 * Pages about an ensemble in a real browser: the messages between its servers, and its charts in
 * Stately's inspector.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { type Browser, chromium } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { connect } from "../../src/client/index.ts";
import { type RunningServer, startServer } from "../../src/host/start-server.ts";

const executablePath = (await execa("which", ["chromium"], { reject: false })).stdout;
const IDS = [1, 2, 3];
const PORTS_EACH = 4;

/**
 * Like Stately's page: asks its parent for messages, and receives those with a type and a version.
 */
const INSPECTOR = `<script>
const actors = new Set();
addEventListener("message", ({ data }) => {
  if (typeof data?.type !== "string" || typeof data._version !== "string") return;
  if (data.type === "@xstate.actor") \
actors.add(data.name + " " + JSON.stringify(data.snapshot.value));
  document.title = data.type;
  document.body.textContent = [...actors].sort().join("; ");
});
parent.postMessage({ type: "@statelyai.connected" }, "*");
</script><body></body>`;

describe.skipIf(executablePath === "")("an ensemble's pages (need chromium)", () => {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-live-"));
  let servers: RunningServer[] = [];
  let browser: Browser;
  let admin: readonly string[] = [];
  let clients = "";

  beforeAll(async () => {
    const ports = await freePorts(IDS.length * PORTS_EACH);
    const portsOf = (id: number): readonly number[] =>
      ports.slice((id - 1) * PORTS_EACH, id * PORTS_EACH);
    admin = IDS.map((id) => `127.0.0.1:${portsOf(id)[1]}`);
    clients = IDS.map((id) => `127.0.0.1:${portsOf(id)[0]}`).join(",");
    const members = Object.fromEntries(
      IDS.map((id) => [`server.${id}`, `127.0.0.1:${portsOf(id)[2]}:${portsOf(id)[3]}`]),
    );

    servers = await Promise.all(
      IDS.map((serverId) => {
        const [clientPort, adminPort] = portsOf(serverId);
        return startServer({
          serverId,
          settings: {
            dataDir: join(folder, `data${serverId}`),
            clientPort,
            clientPortAddress: "127.0.0.1",
            "admin.serverPort": adminPort,
            "admin.serverAddress": "127.0.0.1",
            "zoetrope.adminClients": "local",
            "zoetrope.adminOrigins": `http://${admin[0]}`,
            initLimit: 10,
            syncLimit: 5,
            ...members,
          },
        });
      }),
    );

    browser = await chromium.launch({
      executablePath,
      args: ["--host-resolver-rules=MAP foreign.example 127.0.0.1"],
    });
  });

  afterAll(async () => {
    await browser?.close();
    for (const server of servers) server.stop();
    await Promise.all(servers.map(({ ended }) => ended));
    rmSync(folder, { recursive: true, force: true });
  });

  test("the live page shows the messages of the last election, and counts those of writes", async () => {
    const zk = connect(clients);
    await zk.connected();
    await zk.create("/app", "");

    const page = await browser.newPage();
    page.setDefaultTimeout(stretched(30_000));
    const errors: string[] = [];
    page.on("pageerror", (error) => errors.push(String(error)));
    await page.goto(`http://${admin[0]}/?with=${admin.slice(1).join(",")}`);

    await page.getByRole("tab", { name: "Messages" }).click();
    await page.getByRole("button", { name: "Last election" }).click();
    await page.getByText(/^Epoch 1, .* messages within \d+ ms/).waitFor();
    const diagram = page.getByRole("img", { name: "Messages between servers" });
    // The titles contain all messages, also those whose names have no space.
    const titles = async () => (await diagram.locator("title").allTextContents()).join("\n");
    await expect.poll(titles).toMatch(/Server 1 to Server 2: votes for \d \(0x0\)\n/);
    for (const name of ["FOLLOWERINFO", "LEADERINFO", "ACKEPOCH", "NEWLEADER", "ACK", "UPTODATE"]) {
      await expect.poll(titles).toMatch(new RegExp(`Server \\d to Server \\d: ${name}\\b`));
    }

    await page.getByRole("button", { name: "Now" }).click();
    await page.getByText("Idle servers exchange only pings, which are not shown.").waitFor();
    await expect
      .poll(async () => {
        await Promise.all(Array.from({ length: 100 }, () => zk.setData("/app", "x")));
        return titles();
      })
      .toMatch(/Server \d to Server \d: PROPOSAL ×[\d,]+ 0x1000/);

    await zk.close();
    expect(errors).toEqual([]);
  });

  test("the leader's chart has the states and events that are listed beside it", async () => {
    const page = await browser.newPage();
    page.setDefaultTimeout(stretched(30_000));
    await page.goto(`http://${admin[0]}/?with=${admin.slice(1).join(",")}`);
    await page.getByRole("button", { name: /^Server \d leader/ }).click();

    const chart = page.getByRole("group", { name: "leader: leading.broadcast" });
    await chart.locator('.active[data-state="leading.broadcast"]').waitFor();
    const picture = await chart.textContent();

    const steps = page.getByRole("list", { name: "Last transitions" }).getByRole("listitem");
    const ofLeader = await steps.filter({ hasText: "leading." }).all();
    expect(ofLeader.length).toBeGreaterThanOrEqual(4);
    for (const step of ofLeader) {
      const state = await step.locator("b").textContent();
      expect(await chart.locator(`[data-state="${state}"]`).count(), `${state}`).toBe(1);
      expect(picture).toContain(await step.locator("code").textContent());
    }
    expect(await chart.getByRole("button", { name: /^(Open|Close) / }).count()).toBe(0);
  });

  test("on a laptop, the current state of each server is on the first screen", async () => {
    const page = await browser.newPage({ viewport: { width: 1440, height: 800 } });
    page.setDefaultTimeout(stretched(30_000));
    await page.goto(`http://${admin[0]}/?with=${admin.slice(1).join(",")}`);

    for (const id of IDS) {
      await page.getByRole("button", { name: new RegExp(`^Server ${id} `) }).click();
      const visibleShare = () =>
        page.locator('.active[data-state$=".broadcast"]').evaluate(
          (state) =>
            new Promise<number>((resolve) => {
              new IntersectionObserver(([seen]) => resolve(seen!.intersectionRatio)).observe(state);
            }),
        );
      await expect.poll(visibleShare).toBeGreaterThan(0.99);
    }
    expect(await page.evaluate(() => scrollY)).toBe(0);
  });

  test("a site whose name resolves to a server gets no answers and no WebSocket", async () => {
    const page = await browser.newPage();
    page.setDefaultTimeout(stretched(30_000));
    const rebound = admin[0]!.replace("127.0.0.1", "foreign.example");
    await page.goto(`http://${rebound}/`);

    for (const address of [rebound, admin[0]]) {
      const got = await page.evaluate(async (address) => {
        const socket = new WebSocket(`ws://${address}/client`);
        const opened = new Promise((resolve) => {
          socket.onopen = () => resolve(true);
          socket.onerror = () => resolve(false);
        });
        const answer = await fetch(`http://${address}/commands/conf`).catch(() => null);
        return [answer?.ok === true, await opened];
      }, address);
      expect(got).toEqual([false, false]);
    }
  });

  test("the inspector's page passes the charts of all servers to Stately's inspector", async () => {
    const page = await browser.newPage();
    page.setDefaultTimeout(stretched(30_000));
    await page.route("https://stately.ai/**", (route) =>
      route.fulfill({ contentType: "text/html", body: INSPECTOR }),
    );
    await page.goto(`http://${admin[0]}/inspector?with=${admin.slice(1).join(",")}`);

    const body = page.frameLocator("iframe").locator("body");
    await expect
      .poll(() => body.textContent())
      .toMatch(/server 3: peer {"leading":"broadcast"}|server 3: peer {"following"/);
    // Each server sends its charts through its own connection.
    for (const id of IDS) {
      await expect.poll(() => body.textContent()).toContain(`server ${id}: election`);
    }
    await expect.poll(() => body.textContent()).toMatch(/server \d: learner\.\d+ "streaming"/);

    const others = servers.splice(0, 1);
    others[0]?.stop();
    await others[0]?.ended;
    await page
      .getByText(`${admin[0]} does not respond. Reload this page when the server runs again.`)
      .waitFor();
    // The others see that its connections have ended.
    await expect
      .poll(() =>
        page
          .frameLocator("iframe")
          .locator("html")
          .evaluate(() => document.title),
      )
      .toMatch("@xstate.");
  });
});
