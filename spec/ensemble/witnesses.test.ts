import { expect, test } from "vitest";
import type { ServerId } from "../vocabulary.ts";
import type { Standing } from "./standing.ts";
import { hasWitnesses } from "./witnesses.ts";

/** The first server leads. */
type Voters = readonly (Standing | "absent")[];

function mayServe(voters: Voters, { isUsed }: { isUsed: boolean }): boolean {
  const quorum = { voters: voters.map((_, id) => id as ServerId) };
  const present = voters.flatMap((it, id) => (it === "absent" ? [] : [[id, it] as const]));
  return hasWitnesses(0 as ServerId, [{ quorum, isUsed }], Object.fromEntries(present));
}

test.for<[Voters, boolean]>([
  [["member", "member", "absent"], true],
  [["member", "empty", "absent"], false],
  [["member", "empty", "empty"], false],
  [["member", "lost", "absent"], false],
  [["member", "empty"], true],
  [["member", "member", "empty", "absent"], true],
  [["member", "member", "empty", "absent", "absent"], false],
  [["member", "ranAlone", "absent"], false],
  [["member", "restored", "absent"], false],
  [["member", "declaredNew", "absent"], false],
  [["member", "declaredNew", "empty"], true],
  [["member", "forced", "absent"], true],
  [["forced", "empty", "absent"], true],
])("after txns, the voters %j may serve: %s", ([voters, may]) => {
  expect(mayServe(voters, { isUsed: true })).toBe(may);
});

test.for<[Voters, boolean]>([
  [["empty", "empty", "empty"], true],
  [["empty", "empty", "absent"], false],
  [["empty", "empty", "lost"], false],
  [["unconfirmed", "empty", "empty"], true],
  [["unconfirmed", "empty", "absent"], false],
  [["empty", "declaredNew", "absent"], true],
  [["member", "declaredNew", "absent"], false],
  [["ranAlone", "empty", "absent"], true],
  [["restored", "empty", "absent"], false],
  [["restored", "empty", "member"], false],
  [["restored", "empty", "empty"], true],
  [["restored", "restored", "absent"], true],
])("before any txn, the voters %j may serve: %s", ([voters, may]) => {
  expect(mayServe(voters, { isUsed: false })).toBe(may);
});

test("each configuration that may have acknowledged writes needs its witnesses", () => {
  const past = (...voters: number[]) => ({
    quorum: { voters: voters as ServerId[] },
    isUsed: true,
  });
  const present = { 1: "member", 2: "member", 4: "empty" } as const;

  expect(hasWitnesses(1 as ServerId, [past(1, 2, 3)], present)).toBe(true);
  expect(hasWitnesses(1 as ServerId, [past(1, 2, 3), past(1, 4, 5)], present)).toBe(false);
});
