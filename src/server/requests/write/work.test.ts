/**
 * The work of one request is linear in its size, or bounded by a limit. These tests count the items
 * for which the server reports progress, so they do not depend on the speed of the machine.
 */
import { describe, expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { ITEMS_PER_REPORT, onProgress } from "../../../common/progress.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { CreateFlags, Perms } from "../../../common/protocol/opcodes.ts";
import { decodeTxn } from "../../../common/protocol/txn.ts";

const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

const removeAll = (path: string) => op.keeper("removeRecursive", { path, limit: 2 ** 31 - 1 });

const withChildren = (parent: string, count: number, flags = 0) => [
  op.create(parent),
  ...times(count, (index) => op.create(`${parent}/${index}`, { flags })),
];

const statsOf = (path: string) => `/zookeeper/quota${path}/zookeeper_stats`;

/** A server, and functions that submit requests to it without passing the scheduler. */
function stage() {
  const server = new StandaloneServer({ keeperExtensions: true, juteMaxBuffer: 2 ** 24 });
  const { sessionId } = server.connect();

  const submit = ([type, write]: op.RawRequest): void => {
    const body = op.bytesOf(write);
    server.submit({ sessionId, cxid: -100, op: type, body, authInfo: [], owner: server.serverId });
  };

  /** Returns the error of the op that has failed, or OK. */
  const multi = (ops: readonly op.RawRequest[]): number => {
    submit(op.multi(ops));
    const { body } = decodeTxn(server.entries.at(-1)!);
    const errors = "txns" in body ? body.txns.map((sub) => ("err" in sub ? sub.err : 0)) : [];
    return errors.find((err) => err !== ErrorCode.OK) ?? ErrorCode.OK;
  };

  return { server, submit, multi };
}

function itemsOf(work: () => void): number {
  let items = 0;
  const stop = onProgress(() => {
    items += ITEMS_PER_REPORT;
  });

  work();
  stop();
  return items;
}

describe("recursive removes", () => {
  const CHILDREN = 2000;
  const ROUNDS = 300;
  const rounds = times(ROUNDS, () => [op.create("/a"), op.create("/a/x"), removeAll("/a")]).flat();

  test.each([
    { origin: "the tree", earlier: withChildren("/a", CHILDREN), first: [] },
    { origin: "the same multi", earlier: [], first: withChildren("/a", CHILDREN) },
  ])("do not look again at removed children from $origin", ({ earlier, first }) => {
    const { multi } = stage();
    multi(earlier);

    const ops = [...first, removeAll("/a"), ...rounds, op.check("/none")];
    const items = itemsOf(() => expect(multi(ops)).toBe(ErrorCode.NONODE));
    expect(items).toBeLessThan(30 * (CHILDREN + rounds.length));
  });

  describe.each(["/a", "/a/b"])("that may not delete %s", (protectedPath) => {
    test.each([2, CHILDREN, 2 ** 31 - 1])("do not look below it, with the limit %i", (limit) => {
      const { submit, multi } = stage();
      multi([op.create("/a"), ...withChildren("/a/b", CHILDREN)]);
      submit(op.setAcl(protectedPath, [{ perms: Perms.READ, scheme: "world", id: "anyone" }]));

      const remove = op.keeper("removeRecursive", { path: "/a", limit });
      const items = itemsOf(() => expect(multi([remove])).toBe(ErrorCode.NOAUTH));
      expect(items).toBeLessThanOrEqual(ITEMS_PER_REPORT);
    });
  });

  test("count the children whose deletion is pending, and do not look at too many", () => {
    const { server, multi } = stage();
    multi(withChildren("/a", 50_000));

    server.immediate = false;
    multi(times(49_999, (index) => op.remove(`/a/${index}`)));

    const items = itemsOf(() => expect(multi([removeAll("/a")])).toBe(ErrorCode.NOTEMPTY));
    expect(items).toBeLessThanOrEqual(ITEMS_PER_REPORT);
  });
});

describe("the quotas of one multi", () => {
  const recounts = (count: number) =>
    times(count, () => [op.create(statsOf("/a")), op.remove(statsOf("/a"))]).flat();

  test("cannot have its own new nodes counted a thousand times", () => {
    const { multi } = stage();
    multi([op.create("/zookeeper/quota/a")]);

    expect(multi([...withChildren("/a", 2000), ...recounts(1000)])).toBe(ErrorCode.BADARGUMENTS);
  });

  test("are refused after one count of a subtree that they name again and again", () => {
    const { multi } = stage();
    multi([op.create("/zookeeper/quota/a"), ...withChildren("/a", 10_000)]);

    const items = itemsOf(() => expect(multi(recounts(200))).toBe(ErrorCode.BADARGUMENTS));
    expect(items).toBeLessThan(2 * 10_000);
  });

  test("are judged by the present size of a subtree, not by that in an earlier multi", () => {
    const { multi } = stage();
    multi([op.create("/zookeeper/quota/a"), ...withChildren("/a", 1)]);
    expect(multi(recounts(200))).toBe(ErrorCode.OK);

    multi(withChildren("/a/more", 10_000));
    expect(multi(recounts(200))).toBe(ErrorCode.BADARGUMENTS);
  });

  test("may be many if they cover few nodes, however large the tree is", () => {
    const { multi } = stage();
    multi([op.create("/zookeeper/quota/a"), ...withChildren("/a", 2000)]);

    const quotas = times(1000, (index) => [
      op.create(`/zookeeper/quota/a/${index}`),
      op.create(statsOf(`/a/${index}`)),
    ]);
    expect(multi(quotas.flat())).toBe(ErrorCode.OK);
  });
});

test("the end of a session reports progress while it is prepared, and while it is applied", () => {
  const { server, submit, multi } = stage();
  multi(withChildren("/a", 2000, CreateFlags.ephemeral));

  server.immediate = false;
  expect(itemsOf(() => submit(op.closeSession))).toBeGreaterThan(1900);
  expect(itemsOf(() => server.commit())).toBeGreaterThan(1900);
});

test("a short write reports progress for each of its watchers", () => {
  const { server, submit } = stage();
  for (const watcher of times(500, () => server.connect())) watcher.one(...op.getData("/", true));

  expect(itemsOf(() => submit(op.setData("/", "x")))).toBeGreaterThan(400);
});
