import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { LiveContext } from "./live-context.ts";

test.skipIf(!openssl)("changed certificates that cannot be read are tried again", () => {
  const keyStoreLocation = new Authority(temporaryDirectory()).issue("server", "/CN=server");

  // The test reports the one change itself, so that nothing else causes the second attempt.
  const watchFile = vi.spyOn(fs, "watchFile").mockReturnValue(undefined as never);
  syncBuiltinESMExports();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });

  const logger = vi.fn();
  const context = new LiveContext({ ...DEFAULTS.clientTls, keyStoreLocation }, "ssl.", logger);
  onTestFinished(() => {
    context.close();
    vi.useRealTimers().restoreAllMocks();
    syncBuiltinESMExports();
  });
  const reportChange = watchFile.mock.lastCall!.at(-1) as () => void;

  fs.renameSync(keyStoreLocation, `${keyStoreLocation}.away`);
  reportChange();
  vi.advanceTimersToNextTimer();
  expect(logger.mock.lastCall?.[0].message).toContain("the previous certificates stay in use");

  fs.renameSync(`${keyStoreLocation}.away`, keyStoreLocation);
  vi.advanceTimersToNextTimer();
  expect(logger.mock.lastCall?.[0].message).toContain("were reloaded");
});
