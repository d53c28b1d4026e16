import { expect, test } from "vitest";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import { parseMembership } from "../../config/ensemble/membership.ts";
import { EnsembleMembership } from "./ensemble-membership.ts";

const configuration = (id: number, version: string): string =>
  `server.${id}=s${id}:1:2:participant\nversion=${version}`;

function edited(text: string): EnsembleMembership {
  const membership = new EnsembleMembership(parseMembership(text)!);
  membership.remember({ edited: true, lastVersion: 0x100000000 });
  return membership;
}

test("an edited configuration needs the servers of a reconfig that may have been committed", () => {
  const membership = edited(configuration(3, "0"));
  membership.reloaded(null, configuration(2, "100000005"));
  membership.recovered('[{"voters":[1]}]');
  expect(membership.quorum).toEqual({ voters: [3], also: [{ voters: [1] }, { voters: [2] }] });
  expect(
    [configuration(2, "100000005"), configuration(2, "100000006")].map((text) =>
      membership.isReplaced(text),
    ),
  ).toEqual([true, false]);
});

test("an edited dynamic file gets a higher version than the reconfig that wrote it", () => {
  const membership = edited(configuration(3, "100000005"));
  membership.reloaded(configuration(2, "100000005"));
  membership.assignVersion(0x200000000 as Zxid);
  expect(membership.text).toBe(configuration(3, "200000000"));
});

test("a learner that has promised a joint epoch needs all of its leader's configurations, also after a restart", () => {
  const leader = edited(configuration(3, "0"));
  leader.recovered('[{"voters":[1]}]');
  const learner = edited(configuration(3, "0"));
  learner.follows(leader.newLeaderText);
  const restarted = edited(configuration(3, "0"));
  restarted.recovered(learner.epochMetadataFor("learner"));
  expect(restarted.quorum).toEqual({ voters: [3], also: [{ voters: [1] }] });
});
