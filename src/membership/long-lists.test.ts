import { expect, test } from "vitest";
import type { ServerId } from "../../spec/vocabulary.ts";
import { AddressBook } from "./address-book.ts";
import { parseMembership } from "./membership.ts";

test("a line with very many blanks is parsed without backtracking", () => {
  const blanks = " ".repeat(200_000);
  expect(parseMembership(`server.1=a${blanks}b`)).toBeNull();
  expect(parseMembership(` server.1 =${blanks}a:1:2${blanks}\r`)?.servers).toHaveLength(1);
});

test("the number of addresses learned from peers is limited", () => {
  const book = new AddressBook(() => parseMembership("server.1=a:1:2")!);
  for (let id = 2; id <= 2000; id++) book.heard(parseMembership(`server.${id}=b:1:2`)!);
  book.heard(parseMembership("server.2=moved:1:2")!);
  expect([1, 2, 2000].map((id) => book.of(id as ServerId)?.host)).toEqual(["a", "moved", undefined]);
});
