import { expect, test } from "vitest";
import { type Expected, Tally } from "./tally.ts";

function differences(got: readonly string[], expected: Expected): string[] {
  const tally = new Tally();
  for (const name of got) tally.add(name);
  return tally.differencesFrom(expected);
}

test("successful replies need not be listed", () => {
  expect(differences(["OK", "NOAUTH"], { NOAUTH: 1 })).toEqual([]);
});

test.for(["disconnections", "events", "NONODE"])("%s must be listed", (name) => {
  expect(differences([name], {})).toEqual([`The load got 1 ${name} instead of 0.`]);
});

test("an expected disconnection does not excuse the replies that should precede it", () => {
  expect(differences(["disconnections"], { OK: { min: 2, max: 3 }, disconnections: 1 })).toEqual([
    "The load got 0 OK instead of 2 to 3.",
  ]);
});
