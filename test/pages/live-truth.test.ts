/** The live page in a real browser says only what is true of server processes and their data. */
import { execa } from "execa";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { atLeastOneIn, testShard } from "../../harness/shard.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";

const executablePath = (await execa("which", ["chromium"], { reject: false })).stdout;
const KILLS = 3;

describe.skipIf(executablePath === "")("the live page of three processes (needs chromium)", () => {
  let ensemble: Ensemble;
  let browser: Browser;
  let page: Page;
  let zk: ZooKeeper;
  let address: string;
  const errors: string[] = [];

  beforeAll(async () => {
    const ports = await freePorts(3);
    const [own, ...others] = ports.map((port) => `127.0.0.1:${port}`);
    ensemble = await startEnsemble({
      servers: 3,
      ownSettings: ({ id }) => [
        "snapCount=2",
        "admin.enableServer=true",
        "admin.serverAddress=127.0.0.1",
        `admin.serverPort=${ports[id - 1]}`,
        "zoetrope.adminClients=local",
        `zoetrope.adminOrigins=http://${own}`,
      ],
    });
    zk = connect(ensemble.addresses);

    browser = await chromium.launch({ executablePath });
    page = await browser.newPage();
    page.setDefaultTimeout(stretched(30_000));
    page.on("pageerror", (error) => errors.push(String(error)));
    address = `http://${own}/?with=${others.join(",")}`;
    await page.goto(address);
    await page.getByRole("tab", { name: "Data" }).click();
  });

  afterAll(async () => {
    await browser?.close();
    await zk?.close();
    await ensemble?.[Symbol.asyncDispose]();
    expect(errors).toEqual([]);
  });

  const button = (name: string | RegExp) => page.getByRole("button", { name, exact: true });

  test("an edit keeps the line ends of a value, or is refused", async () => {
    await zk.create("/windows", "a=1\r\nb=2\r\n");
    await zk.create("/mixed", "a=1\r\nb=2\n");

    await button("windows").click();
    await page.getByLabel("Data of /windows").press("Control+End");
    await page.keyboard.type("c=3\n");
    await button("Save").click();
    await expect.poll(async () => (await zk.get("/windows")).value).toBe("a=1\r\nb=2\r\nc=3\r\n");

    await button("mixed").click();
    await page.getByText("An editor would change its line ends.").waitFor();
    expect(await page.getByLabel("Data of /mixed").isEditable()).toBe(false);
  });

  test("a znode that is created again has neither its error nor its old children", async () => {
    await zk.create("/lock", "first");
    await zk.create("/lock/old", "");
    await button("Children of /lock").click();
    await button("lock").click();
    await button("old").waitFor();

    await zk.transaction().delete("/lock/old").delete("/lock").commit();
    await page.getByRole("alert").waitFor();
    await zk.create("/lock", "second");
    await zk.create("/lock/new ", "");

    await button('"new "').waitFor();
    await expect.poll(() => page.getByLabel("Data of /lock").inputValue()).toBe("second");
    expect(await page.locator(".problem").or(button("old")).count()).toBe(0);
  });

  test("a new ACL is shown, although no watch reports it", async () => {
    await zk.setAcl("/lock", [{ perms: 1, scheme: "world", id: "anyone" }]);
    await page.getByText("world:anyone:r, version 1").waitFor();
  });

  test("a search says what it has left out", async () => {
    await zk.create("/many", "");
    await Promise.all(Array.from({ length: 300 }, (_, at) => zk.create(`/many/${at}`, "")));
    const search = page.getByLabel("Search for znodes");

    await search.fill("many");
    await page.getByText("Only the first 200 matches are shown.").waitFor();
    await search.fill("nowhere");
    await page.getByText("No path contains this text.").waitFor();
    await search.fill("/many/99");
    await button("/many/99").waitFor();
    await search.fill("");
  });

  test("an edit outlives views, servers, clicks and its znode, and a conflict shows both", async () => {
    await zk.create("/draft", "old");
    const editor = page.getByRole("textbox", { name: "Data of /draft" });
    await button("draft").click();
    await editor.fill("mine");

    await page.getByRole("tab", { name: "Charts" }).click();
    await page.getByRole("tab", { name: "Data" }).click();
    await button("draft").click();
    await button(/^Server 2 /).click();
    await button("/draft").click();
    expect(await editor.inputValue()).toBe("mine");

    await button(/^Server 1 /).click();
    await zk.delete("/draft");
    await page.getByRole("alert").waitFor();
    expect(await editor.inputValue()).toBe("mine");

    await zk.create("/draft", "theirs");
    const stored = page.getByRole("textbox", { name: "Stored value of /draft" });
    expect(await stored.inputValue()).toBe("theirs");
    await button("Overwrite").dblclick();
    await page.getByText("text, 4 bytes.").filter({ visible: true }).waitFor();

    expect(await zk.get("/draft")).toMatchObject({ value: "mine", stat: { version: 1 } });
    expect(await page.getByRole("alert").count()).toBe(0);
  });

  test("Delete spares a znode that was created again during its dialog, and reports success", async () => {
    await zk.create("/twice", "first");
    await button("twice").click();

    page.once("dialog", async (dialog) => {
      await zk.transaction().delete("/twice").create("/twice", "second").commit();
      await dialog.accept();
    });
    await button("Delete").click();
    await page.getByText("Nothing was done, because somebody has changed /twice").waitFor();
    await expect.poll(() => page.getByLabel("Data of /twice").inputValue()).toBe("second");

    page.once("dialog", (dialog) => void dialog.accept());
    await button("Delete").click();
    await page.getByText("/twice was deleted.").waitFor();
    expect(await page.getByRole("alert").count()).toBe(0);
  });

  // A thousand steps of the charts take a minute, so this has its turn in a quarter of the shards.
  if (atLeastOneIn(4, testShard()).number === 1) {
    test("after the servers have forgotten their election, a new page still knows its time", async () => {
      const since = async (of: Page) =>
        /led since ([\d:]+)/.exec((await of.getByText("has led since").textContent())!)![1]!;
      const toSeconds = (time: string) => Date.parse(`1970-01-01T${time}Z`) / 1000;

      const stepsOf = async (host: string) =>
        (await fetch(`http://${host}/commands/charts`)).json();
      const hosts = address.match(/127\.0\.0\.1:\d+/g)!;
      const hasPeerSteps = async (host: string) =>
        (await stepsOf(host)).steps.some(([, chart]: string[]) => chart === "peer");
      while ((await Promise.all(hosts.map(hasPeerSteps))).includes(true)) {
        for (let write = 0; write < 100; write++) await zk.setData("/many", "x");
      }

      const late = await browser.newPage();
      await late.goto(address);
      expect(Math.abs(toSeconds(await since(late)) - toSeconds(await since(page)))).toBeLessThan(2);
      expect(await late.locator(".headline").textContent()).not.toContain("because");
      await late.locator('.active[data-state$=".broadcast"]').waitFor();
      await late.close();
    });
  }

  test("an open editor keeps its text and the focus while its server restarts", async () => {
    await button("draft").click();
    await page.getByRole("textbox", { name: "Data of /draft" }).fill("before");

    await ensemble.server(1).kill();
    await page.locator(".znodes").getByText("The server does not respond.").waitFor();
    await page.keyboard.type(", during");
    ensemble.server(1).start();
    await button("lock").waitFor();
    await page.keyboard.type(", after");

    await button("Save").click();
    const value = () => zk.with({ retry: true }).get("/draft");
    await expect.poll(value).toMatchObject({ value: "before, during, after" });
  });

  test("a dead server's tree is not shown, and its configuration is not blamed", async () => {
    await ensemble.server(1).kill();
    await page.locator(".znodes").getByText("The server does not respond.").waitFor();
    expect(await button("lock").or(page.getByText("zoo.cfg")).count()).toBe(0);

    ensemble.server(1).start();
    await button("lock").waitFor();
  });

  test("no rendered state shows a killed leader as the leader again", async () => {
    const rendered: string[][] = [];
    await page.exposeFunction("rendered", (texts: string[]) => rendered.push(texts));
    await page.evaluate(`new MutationObserver(() => {
      rendered([...document.querySelectorAll(".card, .headline")].map((it) => it.textContent));
    }).observe(document.body, { subtree: true, childList: true, characterData: true })`);

    for (let kill = 0; kill < KILLS; kill++) {
      const leader = await ensemble.leader();
      const card = (mode: string) => button(new RegExp(`^Server ${leader.id} ${mode}`));

      // The page then also asks this server for its clients, or for its messages.
      await card("leader").click();
      await page.getByRole("tab", { name: kill % 2 === 0 ? "Messages" : "Charts" }).click();
      await leader.kill();
      await card("silent").waitFor();
      await ensemble.leader();

      rendered.length = 0;
      leader.start();
      await card("follower").waitFor();

      const claimsToLead = new RegExp(`^Server ${leader.id} (leader|leads|has led)`);
      expect(rendered.length).toBeGreaterThan(0);
      expect(rendered.flat().filter((text) => claimsToLead.test(text))).toEqual([]);
    }
  });
});
