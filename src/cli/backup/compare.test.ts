import { expect, test } from "vitest";
import { makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { Database } from "../../server/tree/database.ts";
import { differences } from "./compare.ts";

test("configurations are compared only if a reconfig wrote both", () => {
  const withConfiguration = (text: string, version: Zxid): Database => {
    const database = new Database({ extendedTypes: true });
    database.setConfigText(text, version, 0);
    return database;
  };
  const found = (one: Database, other: Database) => [...differences(one.tree, other.tree)];

  const three = withConfiguration("server.1=a", makeZxid(3, 0));
  const four = withConfiguration("server.1=b", makeZxid(4, 0));

  expect(found(three, four)).toEqual([]);
  expect(found(new Database({ extendedTypes: true }), four)).toEqual([]);
  expect(
    found(
      withConfiguration("server.1=a", makeZxid(3, 7)),
      withConfiguration("server.1=b", makeZxid(4, 1)),
    ),
  ).toEqual([{ path: "/zookeeper/config", only: null, what: ["data"] }]);
});
