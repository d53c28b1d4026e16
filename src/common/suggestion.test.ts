import { expect, test } from "vitest";
import { closestName } from "./suggestion.ts";

const NAMES = ["start", "status", "ls", "get", "getAcl", "check-migration"];

test.each([
  ["stauts", "status"],
  ["statu", "status"],
  ["statuss", "status"],
  ["sl", "ls"],
  ["getacl", "getAcl"],
  ["chekmigration", "check-migration"],
])("%s is taken for %s", (word, name) => {
  expect(closestName(word, NAMES)).toBe(name);
});

test.each(["", "l", "stop", "frobnicate"])("%j is similar to no name", (word) => {
  expect(closestName(word, NAMES)).toBeUndefined();
});
