import { expect, test } from "vitest";
import { secretOfEpoch, usesSecret } from "./session-secret.ts";

const USED = { key: "a", isInUse: true };
const UNUSED = { key: "a", isInUse: false };

test("a follower without the secret, or with another one, does not end its use", () => {
  expect(secretOfEpoch([{ key: "b", isInUse: false }, null, USED])).toEqual(USED);
});

test("a follower that knows of the end of its use does", () => {
  expect(secretOfEpoch([USED, UNUSED])).toEqual(UNUSED);
});

test("a missing vote, or one in Apache's format, delays the use but does not end it", () => {
  const others = { hasApacheLearner: false, haveAllVotedAsOurs: false };
  expect(usesSecret(UNUSED, others)).toBe(false);
  expect(usesSecret(USED, others)).toBe(true);
});

test("a member that is connected as Apache's learner ends the use", () => {
  expect(usesSecret(USED, { hasApacheLearner: true, haveAllVotedAsOurs: true })).toBe(false);
});
