import { expect, test } from "vitest";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import { parseMembership } from "../../config/ensemble/membership.ts";
import { EnsembleMembership } from "./ensemble-membership.ts";

const list = (id: number, version: string): string => `server.${id}=s${id}:1:2:participant\nversion=${version}`;

function edited(text: string): EnsembleMembership {
  const membership = new EnsembleMembership(parseMembership(text)!);
  membership.remember({ edited: true, lastVersion: 0x100000000 });
  return membership;
}

test("an edited list needs the servers of a reconfig that may have been committed", () => {
  const membership = edited(list(3, "0"));
  membership.reloaded(null, list(2, "100000005"));
  membership.recovered('[{"voters":[1]}]');
  expect(membership.quorum).toEqual({ voters: [3], also: [{ voters: [1] }, { voters: [2] }] });
  expect([list(2, "100000005"), list(2, "100000006")].map((text) => membership.isReplaced(text))).toEqual([
    true,
    false,
  ]);
});

test("an edited dynamic file gets a higher version than the reconfig that wrote it", () => {
  const membership = edited(list(3, "100000005"));
  membership.reloaded(list(2, "100000005"));
  membership.establish(0x200000000 as Zxid);
  expect(membership.text).toBe(list(3, "200000000"));
});
