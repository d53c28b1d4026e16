import { expect, test } from "vitest";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import { AddressBook } from "../../replication/membership/address-book.ts";
import { parseMembership } from "./membership.ts";
import { applyReconfig } from "./reconfiguration.ts";

test("a line with very many blanks is parsed without backtracking", () => {
  const blanks = " ".repeat(200_000);
  expect(parseMembership(`server.1=a${blanks}b`)).toBeNull();
  expect(parseMembership(` server.1 =${blanks}a:1:2${blanks}\r`)?.servers).toHaveLength(1);
});

test("the number of addresses learned from peers is limited", () => {
  const book = new AddressBook(() => parseMembership("server.1=a:1:2")!);
  for (let id = 2; id <= 2000; id++) book.addConfiguration(parseMembership(`server.${id}=b:1:2`)!);
  book.addConfiguration(parseMembership("server.2=moved:1:2")!);
  expect([1, 2, 2000].map((id) => book.of(id as ServerId)?.host)).toEqual([
    "a",
    "moved",
    undefined,
  ]);
});

test("a reconfig may use addresses that it has freed, but no text that peers would refuse", () => {
  const join = (joiningServers: string) =>
    applyReconfig(
      parseMembership("server.1=a:1:2")!,
      { joiningServers, leavingServers: null, newMembers: null, curConfigId: -1 },
      { standaloneEnabled: false },
    );

  expect(join("1=b:1:2;3,2=a:1:2;3")).toHaveProperty("servers.length", 2);

  expect(join("1=b:1:2;3,2=b:2:4;3")).toHaveProperty(
    "reason",
    "server 2 would get an address that server 1 already uses",
  );
  expect(join("2=b:1:2;3,".repeat(7000))).toHaveProperty(
    "reason",
    "the request has more than 65536 characters",
  );
});
