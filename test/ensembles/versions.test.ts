/** Keeps the promises of docs/guide/versions.md, with real servers of an earlier commit. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { buildRevision, hasWholeHistory } from "../../bench/comparison/revision.ts";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { zoetropeLauncher } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
import { connect } from "./one-session.ts";
import { differences, loadOf, SteadyWriter } from "./steady-writer.ts";

/** The page names the commit, so that the promise and its test cannot differ. */
const PAGE = readFileSync(inCheckout("docs/guide/versions.md"), "utf8");
const EARLIER_COMMIT = /commit `([0-9a-f]{40})`/.exec(PAGE)![1]!;

const canRun = hasWholeHistory();
const remark = canRun ? "" : " (not run: it needs the whole history, see git fetch --unshallow)";

test.runIf(canRun)(
  `an ensemble is upgraded and goes back under load, and loses no write or session${remark}`,
  async () => {
    const { directory } = buildRevision(EARLIER_COMMIT, () => {});
    const launchers = {
      earlier: zoetropeLauncher({ main: join(directory, "bin", "zoetrope") }),
      current: zoetropeLauncher(),
    };
    let version: keyof typeof launchers = "earlier";

    // With frequent snapshots, each version has to read snapshots of the other one too.
    await using ensemble = await startEnsemble({
      servers: 3,
      launcher: (configFile) => launchers[version](configFile),
      settings: ["snapCount=100", "maxSessionTimeout=40000"],
    });
    const zk = connect(ensemble.addresses);
    await zk.create("/load", null);
    await zk.close();
    const writers = await Promise.all(
      ensemble.servers.map(({ id, address }) => SteadyWriter.start(address, `w${id}`, 40_000)),
    );

    const restart = async (server: ServerProcess, { isWiped = false } = {}) => {
      expect(await server.stop(), ensemble.logs).toBe(0);
      if (isWiped) server.wipe();
      server.start();
      await ensemble.serves();
      await everybodyWrites(writers);
    };

    // The leader is restarted last. So in the first round, the earlier version leads the current
    // one, and in the second round the current version leads the earlier one.
    for (const next of ["current", "earlier"] as const) {
      version = next;
      const leader = await ensemble.leader();
      const [first, second] = await ensemble.followers();

      // One follower starts on the files of the other version, and one gets the whole tree.
      await restart(first!);
      await restart(second!, { isWiped: true });
      expect(await ensemble.leader()).toBe(leader);

      await restart(leader);
    }

    await Promise.all(writers.map((writer) => writer.stop()));
    for (const server of ensemble.servers) {
      expect(differences(writers, await loadOf(server))).toEqual({ lost: [], invented: [] });
    }
    for (const { zk, ephemeral } of writers) expect(await zk.exists(ephemeral)).not.toBeNull();
    await Promise.all(writers.map((writer) => writer.zk.close()));

    // A server that cannot read its files would take the data of the others, and hide the fault.
    expect(ensemble.logs).not.toMatch(/ ERROR |code=(DAMAGED|SET_ASIDE)|digest/i);
    expect(ensemble.logs).toContain("plan=SNAP");
  },
);

/** Waits for so many writes that each server takes a snapshot. */
async function everybodyWrites(writers: readonly SteadyWriter[]): Promise<void> {
  const before = writers.map(({ acknowledged }) => acknowledged.size);
  const haveWritten = () =>
    writers.every(({ acknowledged }, index) => acknowledged.size > before[index]! + 50);
  await until("every client to write", haveWritten, { timeoutMs: 40_000 });
}
