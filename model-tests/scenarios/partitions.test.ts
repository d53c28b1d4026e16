/**
 * Every set of working links. A set in which the leader keeps a quorum must keep the leader; else a
 * server with a quorum must take over.
 */
import { describe, expect, test } from "vitest";
import type { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import { epochOf, serving } from "./serving-ensemble.ts";

function getsNewLeader(ensemble: ScenarioEnsemble, withinMs: number): Promise<boolean> {
  const epoch = epochOf(ensemble.leader());
  return ensemble.untilOrTimeout(() => epochOf(ensemble.leader()) > epoch, withinMs);
}

describe.for([
  { servers: 3, directed: true, parts: 1 },
  { servers: 5, directed: false, parts: 13 },
])("all partitions of $servers servers", ({ servers, directed, parts }) => {
  const ids = Array.from({ length: servers }, (_, at) => at + 1);
  const links = ids.flatMap((a) =>
    ids.filter((b) => (directed ? a !== b : a < b)).map((b) => [a, b] as const),
  );

  // The number of a set of links is also the seed of its ensemble.
  test.for(testSeeds(parts, 0))("part %i", async (part) => {
    const wrong: string[] = [];
    for (let broken = part; broken < 2 ** links.length; broken += parts) {
      const cut = links.filter((_, bit) => (broken >> bit) & 1);
      const works = (a: number, b: number) =>
        !cut.some((link) => link.includes(a) && link.includes(b));
      const hasQuorum = (a: number) =>
        ids.filter((b) => a === b || works(a, b)).length > servers / 2;
      const { ensemble, leader } = await serving(servers, { seed: broken });
      for (const [a, b] of cut) {
        ensemble.network.cut(`s${a}`, `s${b}`);
        if (!directed) ensemble.network.cut(`s${b}`, `s${a}`);
      }

      const mustBeReplaced = !hasQuorum(leader.id) && ids.some(hasQuorum);
      const isReplaced = await getsNewLeader(ensemble, 8000);
      const isReplacedTwice = isReplaced && (await getsNewLeader(ensemble, 6000));
      if (isReplaced !== mustBeReplaced || isReplacedTwice) {
        wrong.push(
          `leader ${leader.id}, without ` +
            `${cut.map((link) => link.join(directed ? ">" : "-")).join(" ")}: ` +
            JSON.stringify({ mustBeReplaced, isReplaced, isReplacedTwice }),
        );
      }
    }
    expect(wrong).toEqual([]);
  });
});
