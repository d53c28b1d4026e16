/**
 * A few of the sequences of the check `operators` on real processes and files, where links,
 * the times of files and our command line are real too. Some also run on Apache ZooKeeper.
 */
import { expect, test } from "vitest";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";
import { processSite } from "../../model-tests/operators/process-site.ts";
import {
  runSequence,
  type Sequence,
  type SequenceOptions,
  settingsOf,
} from "../../model-tests/operators/sequence.ts";

const hasApache = apacheClassPath !== null;

async function runOn(kind: ServerKind, options: SequenceOptions): Promise<Sequence> {
  const settings = settingsOf(options.seed);
  await using site = await processSite({ kind, settings, hasLogDir: options.seed % 2 === 0 });
  return await runSequence(site, options);
}

// Many sequences have several right results, depending on who wins an election, or on how many
// files there are to copy while clients write. These have one, if our servers start in order.
// In sequence 11, server 2 has run alone, and must take part in the first election. If it comes too
// late, it cannot prove that the leader has its last change, and waits for the operator.
test.skipIf(!hasApache).each([3, 11])(
  `sequence %i ends with the tree that it has on Apache${unless(hasApache, "Apache ZooKeeper")}`,
  async (seed) => {
    const options = { seed, episodes: 2, withoutCommands: true };
    const ours = await runOn("zoetrope", { ...options, startsInOrder: true });
    const theirs = await runOn("apache", options);

    expect(ours.failure).toBeNull();
    expect(theirs.failure).toBeNull();
    expect(ours.outcomes, ours.steps.join("\n")).toEqual(theirs.outcomes);
  },
);

test.each([20])("sequence %i passes with our commands", async (seed) => {
  const { failure } = await runOn("zoetrope", { seed, episodes: 2 });
  expect(failure).toBeNull();
});
