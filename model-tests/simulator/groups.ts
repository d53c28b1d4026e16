/**
 * Hierarchical quorums (`group.N` and `weight.N` in zoo.cfg) for simulated ensembles. The rule is
 * written down a second time here, because the servers and the refinement check share the one in
 * spec/quorum.ts, and would agree on a mistake in it.
 */
import * as S from "effect/Schema";
import type { Random } from "../../src/testing/random.ts";

/** Each group lists its members. Every voter is in exactly one group. */
export const Groups = S.Array(
  S.Array(S.Struct({ id: S.Int.check(S.isGreaterThan(0)), weight: S.Natural })),
);
export type Groups = typeof Groups.Type;

/** Draws one to three groups for the voters 1 to `voters`. At least one voter has a weight. */
export function drawGroups(voters: number, random: Random): Groups {
  const count = random.int(1, 3);
  const ids = random.shuffled(Array.from({ length: voters }, (_, index) => index + 1));
  const members = ids.map((id, index) => ({
    id,
    weight: random.pick(index === 0 ? [1, 2, 3] : [0, 1, 1, 1, 2]),
  }));

  return Array.from({ length: count }, (_, group) =>
    members.filter((_, index) => index % count === group),
  ).filter((group) => group.length > 0);
}

/** The lines of zoo.cfg for these groups. */
export function settingsOfGroups(groups: Groups): string[] {
  return groups.flatMap((group, index) => [
    `group.${index + 1}=${group.map(({ id }) => id).join(":")}`,
    ...group.map(({ id, weight }) => `weight.${id}=${weight}`),
  ]);
}

/**
 * Whether these servers are a quorum. With groups, they need most of the weight in most of the
 * groups that have any weight. Without groups, they must be most of the voters.
 */
export function formQuorum(
  ids: readonly number[],
  voters: readonly number[],
  groups: Groups | undefined,
): boolean {
  const weightOf = (members: Groups[number]) => members.reduce((sum, it) => sum + it.weight, 0);
  const counted = (groups ?? [voters.map((id) => ({ id, weight: 1 }))]).filter(weightOf);
  const won = counted.filter(
    (group) => 2 * weightOf(group.filter(({ id }) => ids.includes(id))) > weightOf(group),
  );
  return 2 * won.length > counted.length;
}
