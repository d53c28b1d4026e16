import { closeSync, constants, openSync, renameSync } from "node:fs";
import { stat } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { execaSync } from "execa";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { LiveContext } from "./live-context.ts";

function watchedStore() {
  const file = new Authority(temporaryDirectory()).issue("server", "/CN=server");
  const logger = vi.fn();
  const context = new LiveContext(
    { ...DEFAULTS.clientTls, keyStoreLocation: file },
    "ssl.",
    logger,
  );
  onTestFinished(() => context.close());
  return { file, context, lastMessage: () => logger.mock.lastCall?.[0].message };
}

test.skipIf(!openssl)("changed certificates that cannot be read are tried again", async () => {
  const { file, lastMessage } = watchedStore();

  renameSync(file, `${file}.away`);
  await expect.poll(lastMessage).toContain("the previous certificates stay in use");

  renameSync(`${file}.away`, file);
  await expect.poll(lastMessage).toContain("were reloaded");
});

test.skipIf(!openssl)("stores that hang take one thread, and not the event loop", async () => {
  const stores = Array.from({ length: 5 }, watchedStore);

  // Opening a named pipe waits for a writer.
  for (const { file } of stores) {
    execaSync("mkfifo", [`${file}.pipe`]);
    renameSync(`${file}.pipe`, file);
  }
  await sleep(2500);

  expect((await stat(".")).isDirectory()).toBe(true);

  for (const { file, context } of stores) {
    context.close();
    const writer = openSync(file, constants.O_RDWR);
    renameSync(file, `${file}.pipe`);
    closeSync(writer);
  }
});
