/** What `zoetrope check-migration` concludes from the servers' answers. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkFiles } from "./check-files.ts";
import { planFor } from "./plan.ts";
import { type Member, survey } from "./survey.ts";

const member = (id: number, mode: string, more: Partial<Member> = {}): Member => ({
  address: `zk${id}:2181`,
  id,
  software: "ZooKeeper",
  version: "3.8.0",
  mode,
  problem: null,
  usesSecret: false,
  ...more,
});
const ours = { software: "Zoetrope" } as const;
const three = [member(1, "leader"), member(2, "follower"), member(3, "follower")];

test("followers are replaced first, the leader last", () => {
  const listed = [1, 2, 3];
  const next = (members: readonly Member[]) =>
    planFor({ members, listed }, "Zoetrope", null).next?.id;

  expect(next(three)).toBe(2);
  expect(next([three[0]!, member(2, "follower", ours), three[2]!])).toBe(3);
  expect(next([three[0]!, member(2, "follower", ours), member(3, "follower", ours)])).toBe(1);
  expect(
    next([member(1, "follower", ours), member(2, "leader", ours), member(3, "follower", ours)]),
  ).toBeUndefined();

  expect(planFor({ members: three, listed }, "Zoetrope", 3).next?.id).toBe(3);
  expect(planFor({ members: three, listed }, "Zoetrope", 1).problems).toEqual([
    "Server 1 (zk1:2181) leads: replace it last. Server 2 (zk2:2181) is next.",
  ]);
});

test("nothing is replaced while a server is missing, behind, unknown or too old", () => {
  const problems = (members: readonly Member[], listed = [1, 2, 3]) =>
    planFor({ members, listed }, "Zoetrope", null).problems;

  expect(problems(three, [1, 2, 3, 4, 5])).toEqual([
    "The ensemble has servers 4 and 5 too: add them to the addresses.",
  ]);
  expect(
    problems([
      ...three.slice(0, 2),
      member(3, "follower", { problem: "does not answer: refused" }),
    ]),
  ).toEqual(["Server 3 (zk3:2181) does not answer: refused."]);

  expect(problems([...three.slice(0, 2), member(3, "follower", { version: "3.5.9" })])).toEqual([
    "Server 3 (zk3:2181) runs ZooKeeper 3.5.9. " +
      "Zoetrope is tested only with 3.8, 3.9 and 3.10: move to one of these versions first.",
  ]);

  expect(problems([...three, member(1, "leader", { address: "10.0.0.1:2181" })])).toEqual([
    "Several of the addresses belong to server 1: give only one.",
  ]);
  expect(problems([member(1, "standalone"), member(2, "standalone")], [])).toEqual([
    "These servers belong to different ensembles.",
  ]);
});

test("a server that refuses srvr is told apart from one that does not serve", async () => {
  const problemWith = async (answer: string): Promise<string | null | undefined> => {
    const server = createServer((socket) => socket.end(answer));
    onTestFinished(() => void server.close());
    await new Promise<void>((listens) => server.listen(0, "127.0.0.1", listens));
    const { port } = server.address() as { port: number };
    return (await survey(`127.0.0.1:${port}`)).members[0]?.problem;
  };

  expect(await problemWith("srvr is not executed because it is not in the whitelist.\n")).toBe(
    "rejects the four-letter word srvr; add it to 4lw.commands.whitelist in its zoo.cfg",
  );
  expect(await problemWith("This ZooKeeper instance is not currently serving requests\n")).toMatch(
    /^does not serve: /,
  );
  expect(await problemWith("")).toMatch(/requires TLS on this port$/);
});

test("the zoo.cfg and the data of the next server are checked", async () => {
  const home = mkdtempSync(join(tmpdir(), "zoetrope-migration-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const file = join(home, "zoo.cfg");
  const members = [1, 2, 3].map((id) => `server.${id}=zk${id}:2888:3888`);

  const write = (...more: readonly string[]): void =>
    writeFileSync(
      file,
      [
        `dataDir=${home}`,
        "clientPort=2181",
        "initLimit=10",
        "syncLimit=5",
        ...members,
        ...more,
      ].join("\n"),
    );

  writeFileSync(join(home, "myid"), "2");
  writeFileSync(
    join(home, "java.env"),
    'JVMFLAGS="-Xmx1g -Dzookeeper.authProvider.1=com.example.Provider"',
  );

  write(
    "ssl.ocsp=true",
    "snapCuont=5",
    "secureClientPort=2281",
    "ssl.keyStore.location=/missing.jks",
    "ssl.clientAuth=none",
  );

  const before = readdirSync(home);
  const containing = (...texts: string[]) => texts.map((text) => expect.stringContaining(text));
  expect(await checkFiles(file)).toEqual({
    id: 2,
    isEmpty: true,
    refuses: [],
    works: containing(
      "server 2 in the ensemble of the servers 1, 2, 3",
      "port 2181 and port 2281 with TLS",
      "Only this machine can reach the AdminServer",
    ),
    differs: containing("-Xmx1g", "snapCuont", "would start empty"),
    stops: containing("com.example.Provider", "ssl.ocsp", "/missing.jks"),
  });
  expect(readdirSync(home)).toEqual(before);

  rmSync(join(home, "java.env"));
  write();
  mkdirSync(join(home, "version-2"));
  writeFileSync(join(home, "version-2", "snapshot.100000000"), "not a snapshot");
  expect((await checkFiles(file)).differs).toEqual(
    containing("There is no log", "snapshot.100000000 is not a usable"),
  );

  writeFileSync(join(home, "version-2", "log.100000001"), "");
  expect((await checkFiles(file)).stops).toEqual([
    expect.stringMatching(/^The data cannot be used\. No snapshot can be loaded/),
  ]);
});
