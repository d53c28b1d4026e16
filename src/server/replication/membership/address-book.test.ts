import { expect, test } from "vitest";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import { parseMembership } from "../../config/ensemble/membership.ts";
import { AddressBook } from "./address-book.ts";

const SERVER = 2 as ServerId;
const configuration = (text: string) => parseMembership(text)!;

test("a server that has moved is looked for at its new address too, if a newer configuration has one", () => {
  const book = new AddressBook(() => configuration("server.2=old:2888:3888\nversion=100000001"));
  const tried = () => {
    book.failed(SERVER);
    return book.of(SERVER)?.host;
  };
  book.addConfiguration(configuration("server.2=older:2888:3888\nversion=100000000"));
  expect(tried()).toBe("old");
  expect(tried()).toBe("old");
  book.addConfiguration(configuration("server.2=new:2888:3888\nversion=200000001"));
  expect([tried(), tried()].sort()).toEqual(["new", "old"]);
});

test("a server that the own configuration lacks is found through another one", () => {
  const book = new AddressBook(() => configuration("server.1=a:2888:3888\nversion=0"));
  expect(book.of(SERVER)).toBeNull();
  book.addConfiguration(configuration("server.2=b:2888:3888\nversion=0"));
  expect(book.of(SERVER)).toEqual({ host: "b", quorumPort: 2888, electionPort: 3888, others: [] });
});
