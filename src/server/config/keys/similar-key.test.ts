import { expect, test } from "vitest";
import { parseConfig, parseSettings } from "../config.ts";

const warningsFor = (key: string) =>
  parseConfig(`dataDir=d\nclientPort=1\n${key}=1`, "zoo.cfg").warnings;

test.each([
  ["ticktime", "tickTime"],
  ["snapCuont", "snapCount"],
  ["maxClientCnxn", "maxClientCnxns"],
  ["zookeeper.tickTime", "tickTime"],
  ["ssl.keystore.location", "ssl.keyStore.location"],
  ["sever.12", "server.12"],
])("the warning about %s suggests %s", (key, meant) => {
  expect(warningsFor(key)).toEqual([
    `zoo.cfg line 3: unknown key ${key} is ignored. Did you mean ${meant}?`,
  ]);
});

test("a key that is like no other gets no suggestion", () => {
  expect(warningsFor("colour")).toEqual(["zoo.cfg line 3: unknown key colour is ignored."]);
});

test("a program that gives a misspelt setting gets the suggestion in its error", () => {
  expect(() => parseSettings({ datadir: "d" })).toThrow("Did you mean dataDir?");
});
