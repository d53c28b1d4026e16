/**
 * Films the lab: the leader is cut off, the others elect a new one, and the old leader comes back
 * and gives up what only it has. The browser's clock is stopped between two frames, so the film
 * does not depend on the speed of the machine.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import type { Locator, Page } from "playwright-core";
import { inCheckout } from "../../harness/checkout.ts";

const FRAME_MS = 250;

/** A scene that takes more frames than this has gone wrong. */
const MAX_FRAMES_OF_SCENE = 200;

/** @param folder gets the single frames */
export async function filmLab(page: Page, path: string, folder: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });

  let frames = 0;
  const pass = () => page.clock.runFor(FRAME_MS);
  const film = async (count = 1): Promise<void> => {
    for (let taken = 0; taken < count; taken++) {
      await pass();
      await page.screenshot({ path: join(folder, `${frames++}.png`) });
    }
  };

  await page.setViewportSize({ width: 1280, height: 720 });
  await page.clock.install({ time: 0 });
  await page.goto(pathToFileURL(inCheckout("build/web/lab.html")).href);
  await page.getByLabel("Pace").selectOption({ label: "real time" });
  await page.clock.pauseAt((await page.evaluate(() => Date.now())) + 1000);

  const logs = page.getByRole("table", { name: "Logs" });
  const committed = (epoch: number) =>
    logs.getByTitle(`epoch ${epoch}, transaction 3: committed`, { exact: true });
  const leader = page.getByRole("button", { name: /^Server \d: leader$/ });

  // The film begins when the first leader serves, and shows that server's chart throughout.
  await repeatUntil(committed(1), pass);
  await leader.dispatchEvent("click");
  await film(6);

  await page.getByRole("button", { name: "Cut off the leader" }).dispatchEvent("click");
  await repeatUntil(committed(2), film);
  await film(4);

  await page.getByRole("button", { name: "Reconnect all cables" }).dispatchEvent("click");
  await repeatUntil(page.getByRole("group", { name: "follower: following.broadcast" }), film);
  await film(10);

  await encodeGif(folder, path);
}

async function repeatUntil(awaited: Locator, step: () => Promise<void>): Promise<void> {
  for (let steps = 0; (await awaited.count()) === 0; steps++) {
    if (steps === MAX_FRAMES_OF_SCENE) throw new Error(`The lab never showed ${awaited}.`);
    await step();
  }
}

/** One palette for all frames, and no dithering, keep the text sharp and the file small. */
async function encodeGif(folder: string, path: string): Promise<void> {
  const filter =
    "split[a][b];[a]palettegen=max_colors=128[palette];[b][palette]paletteuse=dither=none";
  const frames = join(folder, "%d.png");
  const rate = 1000 / FRAME_MS;
  await execa`ffmpeg -framerate ${rate} -i ${frames} -filter_complex ${filter} -y ${path}`;
}
