/**
 * Sends the same bytes to our server and to a running Apache ZooKeeper, and compares the frames
 * they return, except for session ids and times. Intentional differences are named in the tests and
 * not compared.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FIXTURE_NODES, onlyPerms, WRITE_ERRORS } from "../../harness/fixtures/write-errors.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { frame } from "../../src/client/connection/request.ts";
import { ErrorCode, errorName } from "../../src/common/protocol/error-codes.ts";
import { AddWatchMode, OpCode, Perms, WatcherType } from "../../src/common/protocol/opcodes.ts";
import { decodeTxn } from "../../src/common/protocol/txn.ts";
import { Dialogue, REFERENCES, type Sides, startSides } from "./dialogue.ts";
import { describeTxns, txnsIn } from "./logged-txns.ts";

for (const reference of REFERENCES) {
  describe.skipIf(reference.lacks !== "")(
    `the same bytes sent to us and to ${reference.version}${reference.lacks}`,
    () => compare(reference),
  );
}

function compare(reference: (typeof REFERENCES)[number]): void {
  const { isOld } = reference;
  let sides: Sides;

  beforeAll(async () => {
    sides = await startSides(reference);
  });

  afterAll(() => sides?.apache[Symbol.asyncDispose]());

  test("a new server's tree", async () => {
    const client = await new Dialogue(sides).connect();
    for (const path of ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config", ""]) {
      await client.ask(op.exists(path));
      await client.ask(op.getData(path));
      await client.ask(op.getChildren(path, false, OpCode.getChildren2));
      await client.ask(op.getAcl(path));
    }
  });

  test("all errors of writes", async () => {
    const client = await new Dialogue(sides).connect();
    for (const request of FIXTURE_NODES) await client.ask(request);
    for (const [what, request, err] of WRITE_ERRORS) {
      // 3.9 logs these with the zxid of the txn before.
      if (!isOld && err === "MARSHALLINGERROR") continue;
      const [reply] = await client.ask(request);
      expect(`${what} → ${errorName(reply?.err ?? 0)}`).toBe(`${what} → ${err}`);
    }
  });

  test("opening a session", async () => {
    const dialogue = new Dialogue(sides);

    for (const timeOut of [0, -1, 1, 4000, 4001, 5_000_000]) {
      const client = await dialogue.open();
      await client.connect({ timeOut });
      // Otherwise it would expire during the later tests, but only on Apache's server: the other
      // one has no clock.
      await client.ask(op.closeSession);
    }

    const old = await dialogue.open();
    await old.connect({ readOnly: null });

    await (await dialogue.open()).connect({ passwd: null });
    await (await dialogue.open()).connect({ passwd: Buffer.alloc(0), readOnly: true });

    await (await dialogue.open()).connect({ lastZxidSeen: 0x7fffffffffffffffn });
    await (await dialogue.open()).connect({ lastZxidSeen: 0x7fffffffn });
    await (await dialogue.open()).connect({ lastZxidSeen: -1n });
  });

  test("reconnecting to a session", async () => {
    const dialogue = new Dialogue(sides);
    const first = await dialogue.connect();
    await first.ask(op.create("/back", { flags: 1 }));

    const second = await dialogue.open();
    await second.connect({ of: first, timeOut: 5000 });
    expect(await first.closes()).toBe(true);
    await second.ask(op.exists("/back"));

    // Not compared: Apache then disconnects the session's owner, which remains connected here
    // (docs/differences/README.md).
    const thief = await dialogue.open();
    await thief.connect({ of: second, passwd: Buffer.alloc(16, 1) });

    const third = await dialogue.open();
    await third.connect({ of: first });
    await third.ask(op.closeSession);
    await (await dialogue.open()).connect({ of: first });
  });

  test.each([
    ["a negative length", "ffffffff00"],
    ["a length above jute.maxbuffer", "00100000"],
    ["a length that is far too large", "7fffffff"],
    ["an empty frame", "00000000"],
    ["a connect request that is cut", "0000000400000000"],
    ["HTTP", Buffer.from("GET / HTTP/1.1\r\n\r\n").toString("hex")],
    ["a word nobody knows", Buffer.from("wxyz").toString("hex")],
  ])("first bytes: %s", async (_what, hex) => {
    const client = await new Dialogue(sides).open();
    client.send(() => Buffer.from(hex, "hex"));
    expect(await client.closes()).toBe(true);
  });

  test.each([
    ["a negative length", "fffffffe"],
    ["a length above jute.maxbuffer", "00100000"],
    ["an empty frame", "00000000"],
    ["half a header", "0000000400000001"],
  ])("invalid bytes in an open session: %s", async (_what, hex) => {
    const client = await new Dialogue(sides).connect();
    client.send(() => Buffer.from(hex, "hex"));
    expect(await client.closes()).toBe(true);
    await client.compareReplies();
  });

  test.each([55, 0, 10, 13_000, -1, -2, 108, 99])("opcode %i", async (type) => {
    const client = await new Dialogue(sides).connect();
    // Sent separately: Apache answers such a request in another thread than the previous ping, and
    // sometimes before it.
    await client.ask(op.empty(type));
    expect(await client.closes()).toBe(true);
  });

  test("valid and invalid reads", async () => {
    const client = await new Dialogue(sides).connect();
    const made = [
      op.create("/r", { data: "text" }),
      op.create("/r/null", { data: null }),
      op.create("/r/empty", { data: "" }),
      op.create("/r/ephemeral", { flags: 1, data: "e" }),
      op.create("/r/hidden", { acl: onlyPerms(Perms.ALL & ~Perms.READ) }),
      op.create("/r/sealed", { acl: onlyPerms(Perms.WRITE) }),
      op.create("/r/adminless", {
        acl: [
          { perms: Perms.READ, scheme: "world", id: "anyone" },
          { perms: Perms.ALL, scheme: "digest", id: "bob:hash=" },
          { perms: Perms.ALL, scheme: "ip", id: "10.0.0.0/8" },
        ],
      }),
      op.create("/r/ünïcödé→", { data: "ü" }),
    ];

    for (const request of made) await client.ask(request);

    const paths = [
      "/r",
      "/r/null",
      "/r/empty",
      "/r/ephemeral",
      "/r/hidden",
      "/r/sealed",
      "/r/adminless",
      "/r/ünïcödé→",
      "/none",
      "/r/",
      "/r//null",
      "r",
      "",
      "/r/.",
      "/r/null\0",
      "/\ud83d",
    ];
    const unreadable = ["/r/hidden", "/r/sealed"];

    for (const path of paths) {
      // 3.8.0 asks for no permission.
      if (!isOld || !unreadable.includes(path)) await client.ask(op.exists(path));
      await client.ask(op.getData(path));
      await client.ask(op.getChildren(path));
      await client.ask(op.getChildren(path, false, OpCode.getChildren2));
      await client.ask(op.getAcl(path));
      // For "", Apache also counts the root as its own descendant.
      if (path !== "") await client.ask(op.plain(OpCode.getAllChildrenNumber, path));
      await client.ask(op.sync(path));
    }

    await client.ask(op.plain(OpCode.getAllChildrenNumber, "/"));
    for (const prefix of [null, "", "/", " ", "/r", "/r/eph", "/x"]) {
      await client.ask(op.plain(OpCode.getEphemerals, prefix));
    }
    await client.ask(op.whoAmI);
    await client.ask(op.ping);
  });

  test("truncated reads", async () => {
    const client = await new Dialogue(sides).connect();
    await client.ask(op.create("/short"));

    const requests = [
      op.cut(op.getData("/short"), 1),
      op.cut(op.exists("/short"), 3),
      op.cut(op.getChildren("/short"), 6),
      op.cut(op.getAcl("/short"), 1),
      op.empty(OpCode.getData),
      op.plain(OpCode.getData, null),
      op.multi([op.getData("/short"), op.create("/x")], OpCode.multiRead),
      op.multi([op.empty(55)], OpCode.multiRead),
      op.addWatch("/short", 7),
      op.checkWatches("/short", 9),
    ];

    for (const request of requests) await client.ask(request, { zxid: true });
  });

  test("sequential nodes and the parent's Stat", async () => {
    const client = await new Dialogue(sides).connect();
    await client.ask(op.create("/seq"));

    for (const flags of [2, 3, 0, 2, 1, 3]) {
      await client.ask(op.create(`/seq/f${flags}-`, { flags, type: OpCode.create2, data: "abc" }));
      await client.ask(op.exists("/seq"));
    }
    await client.ask(op.create("/seq/", { flags: 2 }));

    await client.ask(op.create("/seq/c", { flags: 4, type: OpCode.createContainer }));
    await client.ask(op.create("/seq/c/x"));
    await client.ask(op.remove("/seq/f0-", 0));
    await client.ask(op.exists("/seq"));

    await client.ask(op.setData("/seq", "x", 0));
    await client.ask(op.setData("/seq", null, 1));
    await client.ask(op.setData("/seq", "y"));
    await client.ask(op.setAcl("/seq", onlyPerms(31), 0));

    await client.ask(op.getData("/seq"));
    await client.ask(op.getAcl("/seq"));
    await client.ask(op.create("/", { flags: 2 }));
  });

  test("valid and invalid multis", async () => {
    const client = await new Dialogue(sides).connect();
    const { create, check, remove, setData, multi } = op;

    // Without create2: 3.8.0 treats it as create and answers without the Stat that the C client
    // expects.
    const requests = [
      multi([]),
      multi([create("/m", { data: "0" }), create("/m/a"), setData("/m", "1", 0), check("/m", 1)]),
      multi([create("/m/c", { type: OpCode.createContainer, flags: 4 }), remove("/m/c", 0)]),
      multi([
        create("/m/t", { data: "12" }),
        setData("/m/t", "123"),
        create("/m/t/u"),
        remove("/m/t/u"),
      ]),
      multi([create("/m/b"), setData("/m", "2", 7), create("/m/never")]),
      multi([check("/m", 9)]),
      multi([create("/m/b"), create("/m/b"), remove("/m"), check("/none")]),
      multi([
        create("/m/s-", { flags: 2 }),
        create("/m/s-", { flags: 3 }),
        create("/m/s-", { flags: 2 }),
      ]),
      multi([remove("/m/a"), create("/m/a"), setData("/m/a", "x", 0)]),
      multi([setData("/m", "x", -1), setData("/m", "y", 2), setData("/m", "z", 3), check("/m", 4)]),
      multi([create("/bad/path/x"), create("/ok")]),
      multi([create("x")]),
      multi([create("/m/eph", { flags: 1 }), create("/m/eph/child")]),
      multi([create("/m/s-", { flags: 2 })]),
      multi([op.setAcl("/m", op.OPEN)]),
      multi([multi([])]),
    ];

    for (const request of requests) {
      await client.ask(request);
      await client.ask(op.exists("/m"));
      await client.ask(op.getChildren("/m", false, OpCode.getChildren2));
    }

    await client.ask(
      multi(
        [op.getData("/m"), op.getChildren("/m"), op.getData("/none"), op.getData("/m", true)],
        OpCode.multiRead,
      ),
    );
    await client.ask(multi([], OpCode.multiRead));
    await client.ask(setData("/m", "no watch was left"));
  });

  /** `change` makes the writer ask, and compares what the watcher hears after each request. */
  async function watcherAndWriter() {
    const dialogue = new Dialogue(sides);
    const watcher = await dialogue.connect();
    const writer = await dialogue.connect();
    const change = async (...requests: op.RawRequest[]): Promise<void> => {
      for (const request of requests) {
        await writer.ask(request);
        await watcher.compareReplies();
      }
    };
    return { watcher, writer, change };
  }

  test("one-shot watches: kinds, order, and position relative to replies", async () => {
    const { watcher, writer, change } = await watcherAndWriter();
    await watcher.ask(op.exists("/w", true));
    await watcher.ask(op.getChildren("/", true));
    await change(op.create("/w"), op.setData("/w", "unwatched"));

    for (const request of [
      op.getData("/w", true),
      op.exists("/w", true),
      op.getChildren("/w", true),
    ]) {
      await watcher.ask(request);
    }
    await change(
      op.setAcl("/w", op.OPEN),
      op.setData("/w", "unwatched"),
      op.create("/w/c"),
      op.create("/w/d"),
    );

    for (const request of [
      op.getData("/w/c", true),
      op.getChildren("/w/c", true),
      op.getChildren("/w", true),
    ]) {
      await watcher.ask(request);
    }
    await change(op.remove("/w/c"), op.remove("/w/d"));

    await watcher.ask(op.getChildren("/", true));
    await watcher.ask(op.getData("/w", true));
    await change(
      op.multi([op.setData("/w", "1"), op.remove("/w"), op.create("/w"), op.setData("/w", "2")]),
    );

    await watcher.ask(op.getData("/none", true));
    await change(op.create("/none"));
    // If a client writes the node that it watches, the event arrives before the reply.
    await watcher.ask(op.getData("/w", true));
    await watcher.askAll([
      op.setData("/w", "own"),
      op.getData("/w", true),
      op.setData("/w", "own"),
      op.ping,
    ]);

    await watcher.ask(op.create("/w/e1", { flags: 1 }));
    await writer.ask(op.getData("/w/e1", true));
    await writer.ask(op.getChildren("/w", true));
    await watcher.ask(op.closeSession);
    await writer.compareReplies();
  });

  test("persistent watches, checkWatches and removeWatches", async () => {
    const { watcher, change } = await watcherAndWriter();
    await watcher.ask(op.addWatch("/p", AddWatchMode.persistent));
    await watcher.ask(op.addWatch("/rec", AddWatchMode.persistentRecursive));

    await change(
      op.create("/p"),
      op.setData("/p", "1"),
      op.create("/p/c"),
      op.setData("/p/c", ""),
      op.remove("/p/c"),
    );
    await change(
      op.create("/rec"),
      op.create("/rec/a"),
      op.create("/rec/a/b"),
      op.setData("/rec/a/b", "1"),
    );
    await change(op.remove("/rec/a/b"), op.remove("/rec/a"), op.remove("/p"));

    for (const type of isOld ? [WatcherType.any] : Object.values(WatcherType)) {
      for (const path of ["/p", "/rec", "/none"]) await watcher.ask(op.checkWatches(path, type));
    }
    for (const path of isOld ? [] : ["/p", "/rec"]) {
      await watcher.ask(op.exists(path, true));
      for (const type of [WatcherType.data, WatcherType.data, WatcherType.children]) {
        await watcher.ask(op.removeWatches(path, type));
      }
    }

    await change(op.create("/p"), op.create("/p/c"), op.create("/rec/c"));
    await watcher.ask(op.removeWatches("/p", WatcherType.any));
    await watcher.ask(op.removeWatches("/p", WatcherType.any));
    await change(op.remove("/p/c"));
  });

  test("setWatches: missed events are sent at once and in order, and the other watches are registered", async () => {
    const dialogue = new Dialogue(sides);
    const watcher = await dialogue.connect();
    const writer = await dialogue.connect();
    for (const request of [op.create("/sw"), op.create("/sw/a"), op.create("/sw/b")]) {
      await writer.ask(request);
    }

    const all = ["/sw", "/sw/a", "/sw/gone"];
    // Relative zxids before and after all txns.
    for (const relative of [0, 0x7fffffff]) {
      await watcher.ask(op.setWatches(relative, all, all, all), {}, -8);
      for (const path of ["/sw/a", "/sw", "/sw/a"]) {
        await writer.ask(op.setData(path, "x"));
        await watcher.compareReplies();
      }
      await writer.ask(op.create("/sw/gone"));
      await watcher.compareReplies();
      await writer.ask(op.remove("/sw/gone"));
      await watcher.compareReplies();
    }

    await watcher.ask(op.setWatches2(0x7fffffff, [[], [], [], ["/sw/a"], ["/sw/b"]]), {}, -8);
    for (const path of ["/sw/a/1", "/sw/b/1", "/sw/b/1/2"]) {
      await writer.ask(op.create(path));
      await watcher.compareReplies();
    }
  });

  test("logins and ACLs", async () => {
    const dialogue = new Dialogue(sides);
    const alice = await dialogue.connect();
    const bob = await dialogue.connect();
    await alice.ask(op.auth("digest", "alice:secret"), {}, -4);
    await alice.ask(op.auth("digest", "alice:secret"), {}, -4);
    await alice.ask(op.auth("ip", ""), {}, -4);
    await bob.ask(op.auth("digest", "bob:a:b"), {}, -4);
    await alice.ask(op.whoAmI);
    await bob.ask(op.whoAmI);

    const mine = [{ perms: 31, scheme: "auth", id: "" }];
    await alice.ask(op.create("/mine", { acl: mine }));
    await alice.ask(op.create("/mine/double", { acl: [...mine, ...mine, ...op.OPEN, ...op.OPEN] }));
    for (const client of [alice, bob]) {
      for (const path of ["/mine", "/mine/double"]) {
        await client.ask(op.getAcl(path));
        await client.ask(op.getData(path));
        await client.ask(op.setData(path, "x"));
        await client.ask(op.setAcl(path, [...op.OPEN, ...mine]));
      }
    }

    await bob.ask(op.create("/net", { acl: [{ perms: 31, scheme: "ip", id: "127.0.0.0/8" }] }));
    await alice.ask(op.getData("/net"));
    await bob.ask(
      op.create("/othernet", { acl: [{ perms: 31, scheme: "ip", id: "10.1.0.0/16" }] }),
    );
    await bob.ask(op.getData("/othernet"));

    await bob.ask(op.auth("nope", "x"), {}, -4);
    expect(await bob.closes()).toBe(true);
  });

  test("closing a session with requests after closeSession", async () => {
    const dialogue = new Dialogue(sides);
    const client = await dialogue.connect();
    const other = await dialogue.connect();
    await client.ask(op.create("/cl", { flags: 1 }));
    await other.ask(op.exists("/cl", true));
    await client.askAll([op.setData("/cl", "1"), op.getData("/cl"), op.closeSession]);
    expect(await client.closes()).toBe(true);
    await other.compareReplies();
    await other.ask(op.exists("/cl"));
  });

  test("a long pipeline of all kinds of requests", async () => {
    const client = await new Dialogue(sides).connect();

    const requests: op.RawRequest[] = [op.create("/pipe")];
    for (let n = 0; n < 50; n++) {
      requests.push(
        op.create(`/pipe/${n % 7}`, { data: `${n}` }),
        op.getData(`/pipe/${n % 5}`),
        op.ping,
      );
      requests.push(
        op.setData(`/pipe/${n % 3}`, `${n}`, n % 4),
        op.sync("/pipe"),
        op.remove(`/pipe/${n % 7}`, n % 3),
      );
      requests.push(
        op.getChildren("/pipe", false, OpCode.getChildren2),
        op.create("/pipe/s", { flags: 2 }),
      );
    }

    const replies = await client.askAll(requests);
    expect(replies).toHaveLength(requests.length);
    expect(replies.some(({ err }) => err === ErrorCode.BADVERSION)).toBe(true);
  });

  test("a frame with bytes after its record", async () => {
    const client = await new Dialogue(sides).connect();
    const longer = ([type, write]: op.RawRequest): op.RawRequest => [
      type,
      (w) => {
        write(w);
        w.raw(frame(() => {}));
      },
    ];

    for (const request of [
      op.create("/more"),
      op.getData("/more"),
      op.setData("/more", ""),
      op.remove("/more"),
    ]) {
      await client.ask(longer(request));
    }
  });

  test("both servers have logged the same txns", () => {
    expect(sides.own.entries.length).toBeGreaterThan(400);
    expect(describeTxns(sides.own.entries.map(decodeTxn))).toEqual(
      describeTxns(txnsIn(sides.apache.server(1).dataDir)),
    );
  });
}
