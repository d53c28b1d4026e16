/**
 * Keeper's extensions on one server. The simulator compares their results with the reference model,
 * so these tests are about the rest: the setting, the bytes, the limits and the audit log.
 */
import { describe, expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { connectFrame, type Reply } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { FEATURE_FLAGS_PATH } from "../../../common/protocol/keeper.ts";
import { KeeperOpCode, OpCode } from "../../../common/protocol/opcodes.ts";
import { GetDataResponse } from "../../../common/protocol/records.ts";
import { decodeTxn } from "../../../common/protocol/txn.ts";
import { Audit } from "../audit.ts";
import type { ServingConfig } from "../base/serving-options.ts";

const MIB = 2 ** 20;
const END = "ffffffff01ffffffff";

function started(config: Partial<ServingConfig> = {}, audit: Audit | null = null) {
  const server = new StandaloneServer({ keeperExtensions: true, ...config }, audit);
  const clickHouse = server.connect();
  const flags = clickHouse.one(...op.getData(FEATURE_FLAGS_PATH));
  return { server, clickHouse, flags };
}

const dataIn = ({ body }: Reply) => GetDataResponse.read(new JuteReader(body)).data!;
const multiRead = (...reads: op.RawRequest[]) => op.multi(reads, OpCode.multiRead);
const removeAll = (path: string, limit = 1000) => op.keeper("removeRecursive", { path, limit });
const ensure = (path: string, flags = 0) =>
  op.keeper("createIfNotExists", { path, data: null, acl: op.OPEN, flags });

/** Creates a node with this many children, each with this many bytes of data. */
function fill(server: StandaloneServer, parent: string, children: number, bytes = 0): void {
  const data = Buffer.alloc(bytes);
  const paths = Array.from({ length: children }, (_, at) => `${parent}/${at}`);

  for (const path of [parent, ...paths]) {
    server.submit({
      sessionId: [...server.database.sessions.keys()][0]!,
      cxid: -100,
      op: OpCode.create,
      body: op.bytesOf(op.create(path, { data })[1]),
      authInfo: [],
      owner: server.serverId,
    });
  }
}

describe("without the setting", () => {
  test("there are no feature flags, and a multi or multiRead with Keeper's ops is malformed", () => {
    const { clickHouse, flags } = started({ keeperExtensions: false });

    expect(flags.err).toBe(ErrorCode.NONODE);
    expect(clickHouse.one(...op.multi([ensure("/a")])).err).toBe(ErrorCode.MARSHALLINGERROR);
    expect(clickHouse.one(...multiRead(op.exists("/"))).err).toBe(ErrorCode.MARSHALLINGERROR);
  });

  test.each([OpCode.check, ...Object.values(KeeperOpCode)])("opcode %i is unknown", (type) => {
    const { clickHouse } = started({ keeperExtensions: false });

    expect(clickHouse.one(type, op.check("/")[1]).err).toBe(ErrorCode.UNIMPLEMENTED);
    expect(clickHouse.closed).toBe(true);
  });
});

describe("discovery", () => {
  test("the flags are 0 to 10, 13 and 14, and 12 if TTLs are enabled", () => {
    expect(dataIn(started().flags).toString("hex")).toBe("ffe6");
    expect(dataIn(started({ extendedTypesEnabled: true }).flags).toString("hex")).toBe("ffee");
  });

  test("the largest request is that of zoetrope.maxListBytes", () => {
    const { clickHouse } = started({ maxListBytes: 5_000_000 });
    const size = clickHouse.one(...op.getData("/keeper/max_request_size"));
    expect(String(dataIn(size))).toBe("5000000");
  });

  test("a real /keeper stays as it is, beside the flags", () => {
    const { server, clickHouse } = started();
    clickHouse.one(...op.create("/keeper", { data: "mine" }));
    clickHouse.one(...op.create("/keeper/mine"));

    const other = server.connect();
    expect(dataIn(other.one(...op.getData(FEATURE_FLAGS_PATH)))).toHaveLength(2);
    expect(String(dataIn(other.one(...op.getData("/keeper"))))).toBe("mine");
    expect(other.one(...op.getChildren("/keeper")).body.toString("hex")).toBe(
      ["00000001", "00000004", Buffer.from("mine").toString("hex")].join(""),
    );
  });

  test("a real /keeper/feature_flags is not hidden, and the log says what that means", () => {
    const { server, clickHouse } = started();
    clickHouse.one(
      ...op.multi([op.create("/keeper"), op.create(FEATURE_FLAGS_PATH, { data: "x" })]),
    );

    const other = server.connect();
    expect(String(dataIn(other.one(...op.getData(FEATURE_FLAGS_PATH))))).toBe("x");
    expect(server.logMessages.at(-1)?.message).toContain("If the client is ClickHouse, delete");
    expect(other.one(...multiRead(op.getData("/none"))).body.toString("hex")).toMatch(/^ffffffff/);
  });

  test.each([
    [10, "use_compression"],
    [11, "use_xid_64"],
    [12, "pass_opentelemetry_tracing_context"],
  ])("for the protocol version %i, the log names %s", (version, setting) => {
    const { server } = started();
    const frame = connectFrame();
    frame.writeInt32BE(version, 4);

    expect(server.accept().send(frame).closed).toBe(true);
    expect(server.logMessages.at(-1)?.message).toContain(`Set <${setting}> to false`);
  });
});

test("each client gets its own form of a failed op in a multiRead", () => {
  const { server, clickHouse } = started();
  const answerTo = (client: typeof clickHouse) =>
    client.one(...multiRead(op.getData("/none"))).body.toString("hex");
  const keeperForm = `00000004${"00"}ffffff9b${END}`;
  const apacheForm = `ffffffff${"00"}ffffff9b${"ffffff9b"}${END}`;

  const withLogin = server.connect();
  withLogin.one(...op.auth("digest", "ann:1"));
  withLogin.one(...op.ping);
  withLogin.one(...op.getData(FEATURE_FLAGS_PATH));

  // A tool that browses the tree does not become ClickHouse by looking at the flags.
  const browser = server.connect();
  browser.one(...op.getChildren("/"));
  browser.one(...op.getData(FEATURE_FLAGS_PATH));

  expect([clickHouse, withLogin].map(answerTo)).toEqual([keeperForm, keeperForm]);
  expect([server.connect(), browser].map(answerTo)).toEqual([apacheForm, apacheForm]);
});

describe("a request that is longer than jute.maxbuffer", () => {
  const limits = { juteMaxBuffer: 4096, maxListBytes: MIB };
  const longRead = (reads: number) => multiRead(...new Array(reads).fill(op.getData("/")));

  test("is answered if it is a multiRead of ClickHouse", () => {
    const { clickHouse } = started(limits);
    expect(clickHouse.one(...longRead(1000)).err).toBe(ErrorCode.OK);
  });

  test("is refused if it is a multiRead whose answer would be too long", () => {
    const { server, clickHouse } = started(limits);
    expect(clickHouse.one(...longRead(10_000)).err).toBe(ErrorCode.BADARGUMENTS);
    expect(server.logMessages.at(-1)?.message).toContain("zoetrope.maxListBytes");
  });

  test("is refused in its order, and becomes no txn, if it is a write of ClickHouse", () => {
    const { server, clickHouse } = started(limits);
    const before = server.entries.length;

    server.immediate = false;
    clickHouse.pipeline([op.create("/a"), op.create("/b", { data: Buffer.alloc(4096) })]);
    server.commit();
    server.endTurn();

    expect(clickHouse.replies().map(({ err }) => err)).toEqual([0, ErrorCode.BADARGUMENTS]);
    expect(server.entries.length).toBe(before + 1);
    expect(server.logMessages.at(-1)?.message).toContain("raise jute.maxbuffer");
  });

  test("ends the connection of any other client", () => {
    const client = started(limits).server.connect();
    client.one(...op.exists("/"));

    client.pipeline([longRead(1000)]);
    expect(client.closed).toBe(true);
  });
});

describe("writes", () => {
  test("a recursive remove is one multi of deletes, and also takes nodes that are not committed", () => {
    const { server, clickHouse } = started();
    fill(server, "/a", 2);

    server.immediate = false;
    clickHouse.pipeline([op.remove("/a/0"), op.create("/a/1/x"), removeAll("/a", 3)]);
    server.commit();
    server.endTurn();

    expect(clickHouse.replies().map(({ err }) => err)).toEqual([0, 0, 0]);
    expect(decodeTxn(server.entries.at(-1)!).body).toEqual({
      type: OpCode.multi,
      txns: ["/a/1/x", "/a/1", "/a"].map((path) => ({ type: OpCode.delete, path })),
    });
  });

  test("bytes behind the record of a single op are no further ops, and missing bytes are an error", () => {
    const { server, clickHouse } = started();
    const [type, write] = ensure("/a");
    const withMore = clickHouse.one(type, (writer) => {
      write(writer);
      op.multi([op.create("/smuggled")])[1](writer);
    });

    expect(withMore.err).toBe(ErrorCode.OK);
    expect(clickHouse.one(...op.cut(removeAll("/a"), 4)).err).toBe(ErrorCode.MARSHALLINGERROR);
    expect(server.database.tree.childNames(server.database.tree.root).sort()).toEqual([
      "a",
      "zookeeper",
    ]);
  });

  test("the audit log has each node that is created or removed, and each failure", () => {
    const lines: string[] = [];
    const audit = new Audit((it) => lines.push(`${it.operation} ${it.znode} ${it.result}`), "root");
    const { clickHouse } = started({}, audit);

    for (const request of [ensure("/a"), ensure("/a"), ensure("/a/b"), removeAll("/a", 1)]) {
      clickHouse.one(...request);
    }
    clickHouse.one(...removeAll("/a"));

    expect(lines).toEqual([
      "create /a success",
      "create /a/b success",
      "delete /a failure",
      "delete /a/b success",
      "delete /a success",
    ]);
  });
});

describe("limits", () => {
  test("a recursive remove above its limit, or too long for a txn, changes nothing", () => {
    const { server, clickHouse } = started({ juteMaxBuffer: 4096 });
    fill(server, "/few", 10);
    fill(server, "/many", 1000);
    const { nodeCount } = server.database;

    expect(clickHouse.one(...removeAll("/few", 10)).err).toBe(ErrorCode.NOTEMPTY);
    expect(clickHouse.one(...removeAll("/many", 5000)).err).toBe(ErrorCode.NOTEMPTY);
    expect(server.database.nodeCount).toBe(nodeCount);

    expect(clickHouse.one(...removeAll("/few", 11)).err).toBe(ErrorCode.OK);
    expect(server.database.nodeCount).toBe(nodeCount - 11);
  });

  test("one request removes at most 50,000 nodes, however they are spread", () => {
    const { server, clickHouse } = started({ juteMaxBuffer: 16 * MIB });
    fill(server, "/a", 0);
    for (const parent of ["/a/x", "/a/y"]) fill(server, parent, 25_000);

    expect(clickHouse.one(...removeAll("/a", 2 ** 32 - 1)).err).toBe(ErrorCode.NOTEMPTY);
    expect(server.prepare.records.get("/a/x")).toBeDefined();

    const inTwoOps = op.multi([removeAll("/a/x", 2 ** 32 - 1), removeAll("/a/y", 2 ** 32 - 1)]);
    const { nodeCount } = server.database;
    clickHouse.one(...inTwoOps);
    expect(server.database.nodeCount).toBe(nodeCount);
  });

  test("the limits of a multiRead count the children that it looks at, and their data", () => {
    const { server, clickHouse } = started({ maxListBytes: MIB, multiReadMaxBytes: 200_000 });
    fill(server, "/a", 1000, 300);
    const fields = { path: "/a", watch: false, kind: 2 };
    const errorOf = (...reads: op.RawRequest[]) => clickHouse.one(...multiRead(...reads)).err;

    const ephemerals = op.keeper("filteredList", fields);
    expect(errorOf(ephemerals)).toBe(ErrorCode.OK);
    expect(errorOf(...new Array(5).fill(ephemerals))).toBe(ErrorCode.BADARGUMENTS);

    const withData = op.keeper("listWithData", {
      ...fields,
      kind: 0,
      withStat: false,
      withData: true,
    });
    expect(errorOf(withData)).toBe(ErrorCode.BADARGUMENTS);
  });

  test("a recursive list above its limit is an error", () => {
    const { server, clickHouse } = started();
    fill(server, "/a", 10);

    const errorAt = (limit: number) =>
      clickHouse.one(...op.keeper("listRecursive", { path: "/a", limit })).err;
    expect([9, 10].map(errorAt)).toEqual([ErrorCode.BADARGUMENTS, ErrorCode.OK]);
  });

  test("a list whose data exceeds zoetrope.maxListBytes is refused, and sets no watch", () => {
    const { server, clickHouse } = started({ maxListBytes: 2 * MIB });
    fill(server, "/a", 5, MIB / 2);
    const list = (withData: boolean) =>
      op.keeper("listWithData", { path: "/a", watch: withData, kind: 0, withStat: true, withData });

    for (const request of [list(true), multiRead(op.exists("/", true), list(true))]) {
      expect(clickHouse.one(...request).err).toBe(ErrorCode.BADARGUMENTS);
    }
    expect(server.service.watches.watchCount).toBe(0);
    expect(clickHouse.one(...multiRead(list(false))).err).toBe(ErrorCode.OK);
  });

  test("lists that look at many children and return none still use up their client's turn", () => {
    const { server, clickHouse } = started();
    fill(server, "/a", 1000);

    server.stopwatch = () => 0.125 * server.counters.reads;
    const ephemerals = op.keeper("filteredList", { path: "/a", watch: false, kind: 2 });
    clickHouse.pipeline(Array.from({ length: 500 }, () => ephemerals));
    expect(clickHouse.replies().length, "answers in two slices of 5 ms").toBe(80);
  });
});
