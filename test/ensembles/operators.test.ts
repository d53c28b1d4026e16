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
// files there are to copy while clients write. These have one.
test.skipIf(!hasApache).each([3, 11])(
  `sequence %i ends with the tree that it has on Apache${unless(hasApache, "Apache ZooKeeper")}`,
  { timeout: 300_000 },
  async (seed) => {
    const options = { seed, episodes: 2, withoutCommands: true };
    const ours = await runOn("zoetrope", options);
    const theirs = await runOn("apache", options);

    expect(ours.failure).toBeNull();
    expect(theirs.failure).toBeNull();
    expect(ours.outcomes).toEqual(theirs.outcomes);
  },
);

test.each([20])("sequence %i passes with our commands", { timeout: 300_000 }, async (seed) => {
  const { failure } = await runOn("zoetrope", { seed, episodes: 2 });
  expect(failure).toBeNull();
});
