import { expect, test } from "vitest";
import { Txns } from "../../../../harness/fixtures/tree-txns.ts";
import { EventType } from "../../../common/protocol/watch-events.ts";
import { Database } from "../database.ts";
import { setWatches } from "./set-watches.ts";
import { WatchTable } from "./watch-table.ts";

const client = { name: "client" };

/** While the client was away, /new and a child of /old were created; /old itself is unchanged. */
function reconnectingClient() {
  const database = new Database();
  const txns = new Txns();
  database.apply(txns.create("/old"));
  const relativeZxid = txns.zxid;

  const missed: string[] = [];
  const watches = new WatchTable<typeof client>(() => undefined);

  const resume = (
    lists: Partial<Record<"dataWatches" | "existWatches" | "childWatches", string[]>>,
  ): string[] => {
    const none = { dataWatches: null, existWatches: null, childWatches: null };
    setWatches(
      database.tree,
      watches,
      client,
      { relativeZxid, ...none, ...lists },
      (_, type, path) => {
        missed.push(`${type} ${path}`);
      },
    );

    return missed.splice(0);
  };

  return { database, txns, watches, resume, relativeZxid };
}

test("watches on unchanged nodes are registered again", () => {
  const { watches, resume } = reconnectingClient();
  expect(
    resume({ dataWatches: ["/old"], existWatches: ["/none"], childWatches: ["/old"] }),
  ).toEqual([]);
  expect(watches.has(client, "/old", "data")).toBe(true);
  expect(watches.has(client, "/old", "child")).toBe(true);
  expect(watches.has(client, "/none", "data")).toBe(true);
});

test("missed changes are reported at once in the order of the lists, and these watches are not registered", () => {
  const { database, txns, watches, resume } = reconnectingClient();
  database.apply(txns.create("/old/child"));
  database.apply(txns.setData("/old", "x", 1));
  database.apply(txns.create("/new"));

  const lists = {
    dataWatches: ["/old", "/gone"],
    existWatches: ["/new"],
    childWatches: ["/old", "/gone"],
  };

  expect(resume(lists)).toEqual([
    `${EventType.dataChanged} /old`,
    `${EventType.deleted} /gone`,
    `${EventType.created} /new`,
    `${EventType.childrenChanged} /old`,
    `${EventType.deleted} /gone`,
  ]);
  expect(watches.watchCount).toBe(0);
});

test("a changed list of children does not trigger data watches, and vice versa", () => {
  const { database, txns, watches, resume } = reconnectingClient();
  database.apply(txns.create("/old/child"));
  expect(resume({ dataWatches: ["/old"] })).toEqual([]);
  expect(watches.has(client, "/old", "data")).toBe(true);
});

test("persistent watches are registered without reporting earlier changes", () => {
  const { database, watches, relativeZxid } = reconnectingClient();

  setWatches(
    database.tree,
    watches,
    client,
    {
      relativeZxid,
      dataWatches: null,
      existWatches: [],
      childWatches: [null],
      persistentWatches: ["/p"],
      persistentRecursiveWatches: ["/r"],
    },
    () => expect.unreachable(),
  );

  expect(watches.has(client, "/p", "persistent")).toBe(true);
  expect(watches.has(client, "/r", "persistentRecursive")).toBe(true);
});
