/** Data directories on simulated disks, for tests of backups and restores. */

import { DataDirectory } from "../../src/cli/backup/data-directory.ts";
import { DiskClient } from "../../src/server/persistence/disk-client.ts";
import { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { Random } from "../../src/testing/random.ts";

/**
 * The disk of a running simulated server as a command sees it. Each operation runs on a fresh copy
 * of the files, so that the server's own pending operations are not disturbed.
 */
export function directoryOfRunningServer(disk: FakeDisk): DataDirectory {
  const view = new FakeDisk({ random: new Random(1) });
  return directoryOn(view, () => view.restore(disk));
}

/** A directory whose operations all complete soon. `before` is called before each of them. */
export function directoryOn(disk: FakeDisk, before: () => void = () => {}): DataDirectory {
  const perform = (effect: Parameters<FakeDisk["perform"]>[0]): void => {
    queueMicrotask(() => {
      before();
      disk.perform(effect);
      while (disk.step()) {}
    });
  };

  const client: DiskClient = new DiskClient(() => ({ push: perform }), {
    logger: () => {},
    environment: { monotonicMs: () => 0 },
  });
  disk.attach((input) => client.input(input));
  return new DataDirectory(client);
}
