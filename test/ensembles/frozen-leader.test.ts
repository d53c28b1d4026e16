/** A leader that is frozen closes no socket (docs/design/failure-detection.md). */
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { connect } from "./one-session.ts";

test("a frozen leader is replaced long before syncLimit, a follower's client stays, and the old leader follows", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    // These limits are ten minutes, far more than the test may take.
    settings: ["tickTime=2000", "initLimit=300", "syncLimit=300"],
  });

  const leader = await ensemble.leader();
  const [follower] = await ensemble.followers();
  const zk = connect(follower!.address, { sessionTimeoutMs: 40_000 });
  await zk.create("/app", "before");

  process.kill(leader.pid, "SIGSTOP");
  await zk.setData("/app", "after").finally(() => process.kill(leader.pid, "SIGCONT"));
  expect(follower!.log).toContain("and a quorum of the servers does not hear it either");
  await expect.poll(() => leader.mode()).toBe("follower");

  await zk.close();
});
