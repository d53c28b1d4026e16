/** The live page in a real browser, served by a running server's AdminServer. */
import { mkdtempSync, rmSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { chromium } from "playwright-core";
import { describe, expect, test } from "vitest";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { connect } from "../../src/client/index.ts";
import { startServer } from "../../src/host/start-server.ts";

const executablePath = (await execa("which", ["chromium"], { reject: false })).stdout;

describe.skipIf(executablePath === "")("the live page (needs chromium)", () => {
  test("shows who leads, the chart's state, clients and data, and can change data", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zoetrope-live-"));
    const [clientPort, adminPort] = (await freePorts(2)) as [number, number];
    const server = await startServer({
      settings: {
        dataDir: join(folder, "data"),
        clientPort,
        clientPortAddress: "127.0.0.1",
        "admin.serverPort": adminPort,
        "admin.serverAddress": "127.0.0.1",
        "zoetrope.adminClients": "local",
      },
    });

    const zk = connect(`127.0.0.1:${clientPort}`);
    const browser = await chromium.launch({ executablePath });

    try {
      await zk.connected();
      const page = await browser.newPage();
      page.setDefaultTimeout(stretched(30_000));
      const errors: string[] = [];
      page.on("pageerror", (error) => errors.push(String(error)));

      // The answers are held back, so that the page can be seen while it waits.
      let answer = (): void => {};
      const held = new Promise<void>((resolve) => {
        answer = resolve;
      });
      await page.route("**/commands/**", async (route) => {
        await held;
        await route.continue();
      });

      await page.goto(`http://127.0.0.1:${adminPort}/`);
      // For the headline, the server's card, its charts and its clients.
      await expect.poll(() => page.getByText(/Asking the servers? …/).count()).toBe(4);
      expect(await page.getByText(/down|silent|No client/).count()).toBe(0);

      answer();
      await page.getByText("Server 0 runs alone.").waitFor();
      await page.getByRole("group", { name: "peer: standalone" }).waitFor();
      for (const text of ["120 s ago", "0/s", "0 ms"]) {
        await page.locator("figure text").getByText(text, { exact: true }).first().waitFor();
      }
      await page.getByText(/standalone since \d\d:\d\d:\d\d\.\d{3},/).waitFor();

      // Opens a connection without a session, like a port check.
      const silent = createConnection(clientPort, "127.0.0.1");
      await page.getByText("none yet").waitFor();
      silent.destroy();

      await zk.create("/app", '{"colour": "green"}');
      await zk.create("/app/worker", "", { ephemeral: true });
      await page
        .getByRole("button", { name: `0x${BigInt.asUintN(64, zk.sessionId).toString(16)}` })
        .click();
      await page.getByText("Ephemeral znodes: 1").waitFor();

      // The page becomes a client of the server.
      await page.getByRole("tab", { name: "Data" }).click();
      await page.getByRole("button", { name: "app", exact: true }).click();
      const data = page.getByRole("textbox", { name: "Data of /app" });
      await expect.poll(() => data.inputValue()).toBe('{"colour": "green"}');
      await data.fill("blue");
      await page.getByRole("button", { name: "Save" }).click();
      await expect.poll(async () => String((await zk.getData("/app")).data)).toBe("blue");
      await zk.setData("/app", "red");
      await expect.poll(() => data.inputValue()).toBe("red");
      await page.getByRole("tab", { name: "Shell" }).click();
      await page.locator(".shell-panel input:focus").waitFor();
      await page.keyboard.type("get /app");
      await page.keyboard.press("Enter");
      await page.getByText("red", { exact: true }).waitFor();
      await zk.setData("/app", "red\u202e\u200b");
      await page.keyboard.type("get /app");
      await page.keyboard.press("Enter");
      await page.getByText(String.raw`red\u202e\u200b`, { exact: true }).waitFor();

      await zk.close();
      server.stop();
      await server.ended;
      await page.getByText("No server responds.").waitFor();
      await page.getByRole("tab", { name: "Charts" }).click();
      const problems = page.locator(".columns").getByText("The server does not respond.");
      expect(await problems.filter({ visible: true }).count()).toBe(2);
      expect(await page.getByText(/No client|data is still/).count()).toBe(0);
      expect(errors).toEqual([]);
    } finally {
      await browser.close();
      await zk.close();
      server.stop();
      await server.ended;
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
