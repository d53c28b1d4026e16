import { expect, test } from "vitest";
import { differences, parseMembership } from "./membership.ts";

test("two spellings of one IPv6 address are no difference between configurations", () => {
  const at = (host: string) => parseMembership(`server.1=[${host}]:2888:3888\nversion=0`)!;

  expect(differences(at("0:0:0:0:0:0:0:1"), at("::1"))).toEqual([]);
  expect(differences(at("FD00::A"), at("fd00:0:0:0:0:0:0:a"))).toEqual([]);
  expect(differences(at("::2"), at("::1"))).toHaveLength(1);
});

test.for([
  ["group.1=1:2\nweight.1=1", []],
  ["group.1=1:2\nweight.1=2", ["its groups or weights are different"]],
  ["group.1=1\ngroup.2=2", ["its groups or weights are different"]],
] as const)("%j, compared with one group without weights", ([groups, expected]) => {
  const having = (lines: string) =>
    parseMembership(`server.1=a:2888:3888\nserver.2=b:2888:3888\n${lines}\nversion=0`)!;

  expect(differences(having(groups), having("group.1=1:2"))).toEqual(expected);
});
