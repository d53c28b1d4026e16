/** Full disks: file systems of a few megabytes, which only root on Linux can mount. */

import { mkdirSync, rmSync } from "node:fs";
import { execaSync } from "execa";
import { expect, test } from "vitest";
import { fillDisk, freeDisk } from "../../harness/processes/disk/fill-disk.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import { connect } from "./one-session.ts";
import { differences, loadOf, SteadyWriter } from "./steady-writer.ts";

const mayMount = process.platform === "linux" && process.getuid?.() === 0 && tmpfsMounts();

function tmpfsMounts(): boolean {
  const probe = "/tmp/zoetrope-tmpfs-probe";
  mkdirSync(probe, { recursive: true });
  const mounted =
    execaSync("mount", ["-t", "tmpfs", "-o", "size=64k", "probe", probe], { reject: false })
      .exitCode === 0;
  if (mounted) execaSync("umount", [probe]);
  rmSync(probe, { recursive: true, force: true });
  return mounted;
}

/** Creates a separate disk of 16 MB for the files of each server. */
class SmallDisks implements Disposable {
  readonly #servers: readonly ServerProcess[];

  constructor(servers: readonly ServerProcess[]) {
    this.#servers = servers;
    for (const directory of servers.map((server) => server.filesDir)) {
      mkdirSync(directory, { recursive: true });
      execaSync("mount", ["-t", "tmpfs", "-o", "size=16m", "zoetrope", directory]);
    }
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) {
      execaSync("umount", ["-l", server.filesDir], { reject: false });
    }
  }
}

const MORE_WRITES = 100;
/** Longer than syncLimit. */
const STALLED_MS = 6000;

test.runIf(mayMount)(
  "when a disk is full, reads continue, and writes continue as soon as there is space (needs Linux, root)",
  async () => {
    await using ensemble = await startEnsemble({
      servers: 3,
      start: false,
      settings: ["preAllocSize=64"],
    });

    using _disks = new SmallDisks(ensemble.servers);
    ensemble.startAll();
    await ensemble.serves();

    const zk = connect(ensemble.addresses);
    await zk.create("/load", null);
    await zk.close();

    const writer = await SteadyWriter.start(ensemble.addresses, "w");
    const moreWrites = async (): Promise<void> => {
      const enough = writer.acknowledged.size + MORE_WRITES;
      await until("more writes", () => writer.acknowledged.size >= enough, { timeoutMs: 30_000 });
    };

    for (const victim of [await ensemble.leader(), (await ensemble.followers())[0]!]) {
      await moreWrites();
      fillDisk(victim.filesDir);
      await until("the server to notice", () => / ERROR The disk is full: /.test(victim.log), {
        timeoutMs: 30_000,
      });
      await moreWrites();
      freeDisk(victim.filesDir);
      await until("the server to go on", () => / INFO {2}Disk space is /.test(victim.log), {
        timeoutMs: 30_000,
      });
      await ensemble.serves();
    }

    await moreWrites();

    // Uses its own session, because reads after a write wait for it.
    const reader = connect(ensemble.addresses);
    await reader.exists("/load");

    for (const server of ensemble.servers) fillDisk(server.filesDir);

    // Writes still succeed while the logs have allocated blocks. After that, there is no write for
    // longer than syncLimit, and sessions must survive.
    for (let before = -1; writer.acknowledged.size !== before;) {
      before = writer.acknowledged.size;
      await sleep(STALLED_MS);
    }
    expect((await reader.exists("/load"))?.version).toBe(0);
    expect(ensemble.running).toHaveLength(3);

    for (const server of ensemble.servers) freeDisk(server.filesDir);
    await moreWrites();
    await writer.stop();
    for (const server of ensemble.servers) {
      expect(differences([writer], await loadOf(server)), `on server ${server.id}`).toEqual({
        lost: [],
        invented: [],
      });
    }

    await writer.zk.close();
    await reader.close();
  },
);
