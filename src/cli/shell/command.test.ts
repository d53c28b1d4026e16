/**
 * The shell's commands against an in-memory ensemble. The expected output of quota and membership
 * commands is that of zkCli 3.8.
 */
import { PassThrough, Readable } from "node:stream";
import { expect, test } from "vitest";
import { TestEnsemble } from "../../testing/index.ts";
import { runCli } from "./command.ts";

function cli(ensemble: TestEnsemble, ...args: readonly string[]): Promise<string> {
  return cliWithInput(ensemble, "", ...args);
}

/** Runs the shell with this standard input, which arrives byte by byte. */
async function cliWithInput(
  ensemble: TestEnsemble,
  lines: string,
  ...args: readonly string[]
): Promise<string> {
  const bytes = Array.from(Buffer.from(lines), (byte) => Buffer.of(byte));
  const input = Readable.from(bytes, { objectMode: false });
  const output = new PassThrough();
  const said: string[] = [];
  output.on("data", (chunk) => said.push(String(chunk)));
  const io = { input, output, errors: output, terminal: false };
  const exitCode = await runCli(["-server", ensemble.connectString, ...args], io);
  const text = said
    .join("")
    .replace(/^Connecting to .*\n/, "")
    .replace(/\nWATCHER::\n\n.*\n/g, "");
  return exitCode === 0 ? text : `${text}${exitCode}`;
}

test("quotas are set and printed as in zkCli", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree: { "/q/x": "1" } });

  expect(await cli(ensemble, "setquota", "-n", "5", "/q")).toBe("");
  expect(await cli(ensemble, "setquota", "-B", "200", "/q")).toBe("");

  const limits = "absolute path is /zookeeper/quota/q/zookeeper_limits\n";
  expect(await cli(ensemble, "listquota", "/q")).toBe(
    `${limits}Output quota for /q count=5,bytes=-1=;byteHardLimit=200;countHardLimit=-1\n` +
      "Output stat for /q count=2,bytes=1\n",
  );

  expect(await cli(ensemble, "setquota", "-n", "3", "/q/x")).toBe(
    "/q/x has a parent /q which has a quota\n1",
  );
  expect(await cli(ensemble, "setquota", "-n", "3", "/nope")).toBe("/nope does not exist.\n1");
  expect(await cli(ensemble, "setquota", "-N", "1", "/q")).toBe(
    "[Warning]: the count quota you create is less than the existing count:2\n",
  );

  expect(await cli(ensemble, "delquota", "-N", "/q")).toBe("");
  expect(await cli(ensemble, "delquota", "-n", "/q")).toBe("");
  expect(await cli(ensemble, "listquota", "/q")).toContain("count=-1,bytes=-1=;byteHardLimit=200");

  expect(await cli(ensemble, "delquota", "/q")).toBe("");
  expect(await cli(ensemble, "delquota", "/q")).toBe("Quota does not exist for /q\n");
  expect(await cli(ensemble, "ls", "/zookeeper/quota")).toBe("[]\n");
});

test("the configuration is printed, and invalid changes are refused", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  expect(await cli(ensemble, "config")).toMatch(
    /^server\.1=s1:2888:3888:participant\n.*\nversion=0\n$/s,
  );
  expect(await cli(ensemble, "reconfig", "-add", "server.4=a:1:2;3")).toMatch(/KeeperErrorCode = /);
  expect(await cli(ensemble, "reconfig", "-add", "x", "-members", "y")).toContain(
    "Can't use -file or -members together",
  );
  expect(await cli(ensemble, "reconfig", "-v", "zz", "-add", "x")).toContain(
    "-v must be followed by a long",
  );
});

test("if a reconfig is invalid, the shell says where the reason is", async (t) => {
  const ensemble = await TestEnsemble.for(t, {
    servers: 3,
    config: "reconfigEnabled=true\nskipACL=yes",
  });
  expect(await cli(ensemble, "reconfig", "-add", "server.6=a:1:2")).toBe(
    "If you may change the configuration, the leader's log says why this was rejected.\n" +
      "Arguments are not valid : null\n1",
  );
});

test("`tree` shows a subtree, and --json prints results for programs", async (t) => {
  const ensemble = await TestEnsemble.for(t, {
    tree: { "/app/config": "on\noff", "/app/workers/one": "" },
  });

  expect(await cli(ensemble, "tree", "/app")).toBe(
    ["/app", "├── config  on off", "└── workers", "    └── one", ""].join("\n"),
  );

  const got = JSON.parse(await cli(ensemble, "--json", "get", "/app/config")) as {
    data: string;
    stat: object;
  };
  expect(got).toMatchObject({ data: "on\noff", stat: { version: 0, ephemeralOwner: "0x0" } });

  expect(JSON.parse(await cli(ensemble, "--json", "ls", "/app"))).toMatchObject({
    children: ["config", "workers"],
  });
  expect(JSON.parse(await cli(ensemble, "--json", "create", "/new"))).toBe("/new");
});

test("a terminal gets no control characters from a node, and a pipe gets its data unchanged", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "\u001b[2J\nb" } });
  expect(await cli(ensemble, "get", "/a")).toBe("\u001b[2J\nb\n");
  const output = Object.assign(new PassThrough(), { isTTY: true });
  const io = { input: Readable.from([]), output, errors: output, terminal: false };
  await runCli(["-server", ensemble.connectString, "get", "/a"], io);
  expect((await output.end().toArray()).join("")).toContain("\\u001b[2J\nb\n");
});

test("a mistyped command or option is answered with the name that was meant", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 1 });
  expect(await cli(ensemble, "craete", "/a")).toMatch(/found craete\nDid you mean create\?\n127$/);
  expect(await cli(ensemble, "help", "getacl")).toContain("Did you mean getAcl?");
  expect(await cli(ensemble, "--timeout", "5")).toBe(
    "Unrecognized option: --timeout\nDid you mean -timeout?\n1",
  );
});

test("binary data is written and read as in zkCli 3.10", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 1, tree: { "/a": "" } });
  const base64 = Buffer.from("\x00\xff binary data, too\n", "latin1").toString("base64");
  expect(await cli(ensemble, "set", "-b", "/a", base64)).toBe("");
  expect(await cli(ensemble, "set", "-b", "/a", "a b")).toBe(
    "With -b, the data must be in Base64\n1",
  );

  expect(await cli(ensemble, "get", "-b", "/a")).toBe(`${base64}\n`);
  expect((await cli(ensemble, "get", "-x", "/a")).split("\n")).toEqual([
    "         +-------------------------------------------------+",
    "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |",
    "+--------+-------------------------------------------------+----------------+",
    "|00000000| 00 ff 20 62 69 6e 61 72 79 20 64 61 74 61 2c 20 |.. binary data, |",
    "|00000010| 74 6f 6f 0a                                     |too.            |",
    "+--------+-------------------------------------------------+----------------+",
    "",
  ]);
});

test("removewatches removes one kind of persistent watch, and exit ends the shell", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 1, tree: { "/a/b": "" } });
  const lines = [
    "addWatch -m PERSISTENT /a",
    "addWatch -m PERSISTENT_RECURSIVE /a",
    "removewatches /a -r",
    "set /a/b unseen",
    "set /a seen",
    "removewatches /a -p",
    "set /a unseen",
    "exit",
    "get /missing",
  ];

  let said = "";
  const output = new PassThrough().on("data", (chunk) => {
    said += chunk;
  });
  const input = Readable.from([`${lines.join("\n")}\n`]);
  const io = { input, output, errors: output, terminal: false };

  expect(await runCli(["-server", ensemble.connectString], io)).toBe(0);
  expect(said.match(/type:\w+ path:\/.*/g)).toEqual([
    "type:PersistentWatchRemoved path:/a",
    "type:NodeDataChanged path:/a",
    "type:PersistentWatchRemoved path:/a",
  ]);
});

test("a wait for the connection that fails names the address", async (t) => {
  const ensemble = await TestEnsemble.for(t, { clock: "running" });
  ensemble.kill(1);

  const said = await cli(ensemble, "-timeout", "200", "-waitforconnection", "ls", "/");

  expect(said).toContain(`${ensemble.connectString}: `);
});

/** A tree with this many children of /a. */
function wide(count: number, prefix = ""): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`/a/${prefix}${at}`, ""]));
}

test("`tree` with --json nests the nodes", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a/b/c": "]}", "/a/d": "" } });
  expect(JSON.parse(await cli(ensemble, "--json", "tree", "/a"))).toMatchObject({
    name: "/a",
    children: [
      { name: "b", data: null, children: [{ name: "c", data: "]}", children: [] }] },
      { name: "d", ephemeral: false, children: [] },
    ],
  });
});

test("`deleteall` keeps to jute.maxbuffer, and its error says how", async (t) => {
  const tree = wide(100, "€".repeat(100));
  const ensemble = await TestEnsemble.for(t, { tree, config: "jute.maxbuffer=8192" });

  expect(await cli(ensemble, "deleteall", "/a")).toMatch(/same -Djute.maxbuffer.\n1$/);
  expect(await cli(ensemble, "-Djute.maxbuffer=8192", "deleteall", "/a")).toBe("");
  expect(await ensemble.tree()).toEqual({});
});

test("`deleteall` goes on if another client deletes and creates nodes", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: wide(100) });
  const zk = ensemble.connect();
  await zk.exists("/a/0", () => void Promise.all([zk.delete("/a/70"), zk.create("/a/80/new")]));

  expect(await cli(ensemble, "deleteall", "/a", "-b", "5")).toMatch(/created nodes meanwhile.*1$/s);
  expect(Object.keys(await ensemble.tree())).toEqual(["/a", "/a/80", "/a/80/new"]);
  expect(await cli(ensemble, "deleteall", "/a")).toBe("");
});

test("`setAcl -R` reaches the nodes that only the new ACL makes readable", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a/b/c/d": "" } });
  for (const path of ["/a/b/c/d", "/a/b/c"]) await cli(ensemble, "setAcl", path, "world:anyone:a");

  expect(await cli(ensemble, "setAcl", "-R", "/a", "world:anyone:r")).toBe("");
  expect(await cli(ensemble, "getAcl", "/a/b/c/d")).toContain(": r\n");
});

test("`deleteall` of the root deletes nothing", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "" } });
  expect(await cli(ensemble, "deleteall", "/", "-b", "0")).toContain("The root cannot be deleted");
  expect(await ensemble.tree()).toEqual({ "/a": "" });
});

test("a `deleteall` that fails while it lists says what it has deleted", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { ...wide(12), "/a/z/hidden": "" } });
  await cli(ensemble, "setAcl", "/a/z", "world:anyone:a");

  expect(await cli(ensemble, "deleteall", "/a", "-b", "5")).toContain(
    "Insufficient permission : /a/z\nAt least 10 nodes have been deleted.",
  );
});

test.for(["00a0", "2003", "2028", "2029", "202f", "3000", "feff"])(
  "U+%s is a part of a path or a value",
  async (code, t) => {
    const space = String.fromCharCode(Number.parseInt(code, 16));
    const ensemble = await TestEnsemble.for(t, { tree: { "/price": "", "/unit": "" } });

    await cliWithInput(ensemble, `set /price 10${space}000\r\nset /unit ${space}kg${space}`);
    expect(await ensemble.tree()).toEqual({
      "/price": `10${space}000`,
      "/unit": `${space}kg${space}`,
    });
  },
);

test("`deleteall` of a path with a Unicode space deletes only that path", async (t) => {
  const tree = { "/shop": "", "/shop\u3000old": "", "/shop\u00a0": "" };
  const ensemble = await TestEnsemble.for(t, { tree });

  await cliWithInput(ensemble, "deleteall /shop\u3000old\ndeleteall /shop\u00a0\n");
  expect(await ensemble.tree()).toEqual({ "/shop": "" });
});

test.for([
  ["deleteall /shop old", "Too many arguments"],
  ["set /shop 10 000", "Too many arguments"],
  ["setAcl /shop world:anyone:r auth::cdrwa", "Too many arguments"],
  ["reconfig -remove 1, 2", "Too many arguments"],
  ['deleteall "/shop', "must end with the next such quote"],
  ['set /shop "{"a":1}"', "must end with the next such quote"],
  ["reconfig -remove 1 -remove 2", "Option given twice: -remove"],
  ["setAcl /shop world:anyone:RW", "Unknown perm type: R"],
  ["sett /shop closed", "Command not found"],
  ["set shop closed", "Path must start with /"],
  ["setAcl /shop auth::cdrwa", "Acl is not valid"],
  ["close\nset /shop closed", "Not connected"],
] as const)("%j fails, and changes nothing", async ([lines, message], t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/shop": "open" } });

  const output = await cliWithInput(ensemble, `${lines}\nquit`);
  expect(output).toContain(message);
  expect(output).toMatch(/\n1$/);
  expect(await ensemble.tree()).toEqual({ "/shop": "open" });
});

test("a script may have comments, and may create or delete what needs no change", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/vault": "", "/old/x": "" } });
  const script = [
    "# The vault's ACL",
    "create /vault",
    "delete /missing",
    "delete /old/x # first the child",
    "deleteall /missing",
    "deleteall /old #unused",
    "set /vault #ff0000 # red",
    "setAcl /vault world:anyone:r # nobody's to change",
    "getAcl /vault",
  ];

  expect(await cliWithInput(ensemble, script.join("\n"))).toMatch(/'world,'anyone\n: r\n$/);
  expect(await ensemble.tree()).toEqual({ "/vault": "#ff0000" });
});

test.for([
  ["setquota -n 5 -b 10 /q", "-n cannot be combined with -b"],
  ["setquota -N 5 -B 10 /q", "-N cannot be combined with -B"],
  ["delquota -n -b /q", "-n cannot be combined with -b"],
  ["removewatches /q -c -d", "-c cannot be combined with -d"],
  ["get -bx /q", "-b cannot be combined with -x"],
  ["ls -R -s /q", "-s cannot be combined with -R"],
  ["setAcl -R -s /q world:anyone:r", "-s cannot be combined with -R"],
  ["delete -v 0 /q 7", "The version is given twice"],
  ["setquota -n 5 /zookeeper/quota", "cannot set a quota under"],
  ["-timeout 5000 -timeout 6000 ls /", "Option given twice: -timeout"],
] as const)("rejected: %s, because a part would have no effect", async ([line, message], t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/q": "1" } });

  const text = await cli(ensemble, ...line.split(" "));
  expect(text).toContain(message);
  expect(text).toMatch(/\n1$/);
});
