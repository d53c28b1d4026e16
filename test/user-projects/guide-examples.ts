/**
 * The tests that run the guide's examples as they are printed: each in a process of its own, and
 * as several processes where its text speaks of several.
 *
 * user-projects.test.ts declares these tests, because only one file at a time can build the
 * packages.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { kazooPython, unless } from "../../harness/processes/installed.ts";
import type { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { connect } from "../../src/client/index.ts";
import { currentLeader } from "../../src/client/recipes/index.ts";
import {
  blockWith,
  commandsWith,
  EXAMPLES,
  type Example,
  promisedOutput,
  ReadersProject,
} from "./reader.ts";

/** An example that reads arguments is one of several programs, and runs until it is stopped. */
const hasRoles = ({ source }: Example): boolean => source.includes("process.argv");

const exampleNamed = (name: string): Example => EXAMPLES.find((it) => it.name === name)!;

/** @param packages the directory that has the packed packages when the tests begin */
export function describeGuideExamples(packages: string): void {
  const project = new ReadersProject(packages);

  describe("in the guide's install", () => {
    beforeAll(() => project.setUp());

    describe("with the guide's servers", () => {
      const servers = { control: "" };
      let program: InteractiveProgram | undefined;

      beforeAll(async () => {
        // A signal would reach only npx. With --stdin, the servers end when their input is closed.
        const [command] = commandsWith("connect.md", "npx zoetrope");
        program = project.start(`${command} --stdin`);
        servers.control = (await program.waitFor(/Commands: (\S+)\n/))[1]!;
      });
      afterAll(() => program?.ended());

      testSinglePrograms(project);
      testSeveralPrograms(project, servers);
    });

    testTestRunners(project);
  });
}

/** They share the servers, so an example also fails if an earlier one leaves a node in its way. */
function testSinglePrograms(project: ReadersProject): void {
  test.for(EXAMPLES.filter((example) => !hasRoles(example)))(
    "$name prints what it says and ends, also when it is run again",
    async (example) => {
      expect(promisedOutput(example, "first")).not.toEqual([]);
      expect(await project.run(example)).toEqual(promisedOutput(example, "first"));

      // An example with servers of its own begins anew each time.
      if (!example.source.includes("127.0.0.1:2181")) return;
      expect(await project.run(example)).toEqual(promisedOutput(example, "second"));
    },
  );
}

function testSeveralPrograms(project: ReadersProject, servers: { readonly control: string }): void {
  const tellServers = (command: string, body = {}) =>
    fetch(`${servers.control}/${command}`, { method: "POST", body: JSON.stringify(body) });

  /** Lets the sessions of killed processes run out, without waiting for 30 s. */
  const letSessionsExpire = () => tellServers("advance", { by: "35 s" });

  /** Starts the commands that a page prints for an example, and returns them by their arguments. */
  function startAll(page: string, block: number): Map<string, InteractiveProgram> {
    const programs = commandsWith(page, "node example.mts").map((command) => {
      const program = project.start(command, exampleNamed(`${page}-${block}`));
      onTestFinished(() => program[Symbol.asyncDispose]());
      return [command.replace("node example.mts", "").trim(), program] as const;
    });
    return new Map(programs);
  }

  async function pressCtrlC(program: InteractiveProgram): Promise<void> {
    program.signal("SIGINT");
    expect(await program.ended(), program.transcript).toBe(0);
  }

  test("each example with several roles has a test below", () => {
    expect(EXAMPLES.filter(hasRoles).map(({ name }) => name)).toEqual([
      "embed.md-2",
      "locks-and-leaders.md-2",
      "master-and-workers.md-1",
      "watch.md-3",
    ]);
  });

  test("programs that take invoice numbers never get the same one", async () => {
    await tellServers("reset");
    const takeNumber = () => project.run(exampleNamed("locks-and-leaders.md-1"));

    // Three programs start at once, and each is started again as soon as it has ended.
    const takeTwo = async () => [...(await takeNumber()), ...(await takeNumber())];
    const numbers = await Promise.all([takeTwo(), takeTwo(), takeTwo()]);

    expect(numbers.flat().toSorted()).toEqual(["1", "2", "3", "4", "5", "6"]);
  });

  test("candidates name the same leader, and another takes over after Ctrl-C and kill -9", async () => {
    const candidates = startAll("locks-and-leaders.md", 2);
    await using zk = connect(project.withFreePorts("127.0.0.1:2181"));

    /** Waits until all name a living leader, and that one writes. Takes it from the candidates. */
    async function takeLeader(): Promise<InteractiveProgram> {
      const living = new RegExp(`leader: (${[...candidates.keys()].join("|")})\n`);
      const lines = await Promise.all([...candidates.values()].map((it) => it.waitFor(living)));
      const names = lines.map(([, name]) => name!);
      expect(new Set(names).size).toBe(1);

      const name = names[0]!;
      await expect.poll(async () => (await zk.get("/heartbeat")).value).toBe(name);

      const leader = candidates.get(name)!;
      candidates.delete(name);
      return leader;
    }

    await pressCtrlC(await takeLeader());

    const second = await takeLeader();
    second.signal("SIGKILL");
    await second.ended();
    await letSessionsExpire();

    await pressCtrlC(await takeLeader());
  });

  test("a task is finished although its worker and the elected master are killed", async () => {
    const programs = startAll("master-and-workers.md", 1);
    await using zk = connect(project.withFreePorts("127.0.0.1:2181"));

    const workers = ["worker ann", "worker bob"].map((role) => programs.get(role)!);
    const isWorking = ({ transcript }: InteractiveProgram) =>
      transcript.includes("working on hello");
    await expect.poll(() => workers.some(isWorking), { interval: 10 }).toBe(true);
    const busy = workers.find(isWorking)!;
    busy.signal("SIGKILL");

    const elected = programs.get(`master ${await currentLeader(zk, "/master")}`)!;
    elected.signal("SIGKILL");
    await Promise.all([busy.ended(), elected.ended()]);
    await letSessionsExpire();

    const submitter = programs.get("submit task-1 hello")!;
    await submitter.waitFor(/^HELLO\n/);
    expect(await submitter.ended()).toBe(0);
    expect(workers.every(isWorking)).toBe(true);
    expect((await zk.exists("/status/task-1"))?.version).toBe(1);

    const others = [...programs.values()].filter((it) => ![busy, elected, submitter].includes(it));
    await Promise.all(others.map(pressCtrlC));
  });

  test("the load balancer lists the web servers that run", async () => {
    const programs = startAll("watch.md", 3);
    const balancer = programs.get("")!;
    await balancer.waitFor(/\[ '10.0.0.1:80', '10.0.0.2:80' \]/);

    await pressCtrlC(programs.get("10.0.0.1")!);
    await balancer.waitFor(/\[ '10.0.0.2:80' \]/);

    await pressCtrlC(programs.get("10.0.0.2")!);
    await balancer.waitFor(/\[\]/);
    await pressCtrlC(balancer);
  });

  test("three embedded servers form one ensemble", async () => {
    const members = startAll("embed.md", 2);

    for (const [index, port] of [2281, 2282, 2283].entries()) {
      await using zk = connect(project.withFreePorts(`127.0.0.1:${port}`));
      await zk.connected({ timeoutMs: 30_000 });
      const path = await zk.create("/n", "", { sequential: true });
      expect(Number(path.slice("/n".length))).toBe(index);
    }

    await Promise.all([...members.values()].map(pressCtrlC));
  });
}

function testTestRunners(project: ReadersProject): void {
  test("Vitest runs the guide's test", async () => {
    project.save("job.test.mts", blockWith("testing.md", "ts", 'from "vitest"'));
    expect(await project.type(commandsWith("testing.md", "npx vitest"))).toContain("1 passed");
  });

  test("node:test takes TestEnsemble.for too", async () => {
    project.save(
      "plain.mjs",
      `import { test } from "node:test";
       import { connect } from "zoetrope-client";
       import { TestEnsemble } from "zoetrope/testing";
       test("a node", async (t) => {
         await connect((await TestEnsemble.for(t)).connectString).create("/job");
       });`,
    );
    expect(await project.type(["node --test plain.mjs"])).toContain("pass 1");
  });

  test("Jest runs the guide's test, also with fake timers, and starts a server", async () => {
    project.save("leader.test.js", blockWith("testing.md", "js", "beforeEach"));
    expect(await project.type(commandsWith("testing.md", "npx jest"))).toMatch(/Tests: +1 passed/);

    const withFakeTimers = `npx jest leader --config '{"fakeTimers":{"enableGlobally":true}}'`;
    expect(await project.type([withFakeTimers])).toMatch(/Tests: +1 passed/);

    const [port] = await freePorts(1);
    const settings = {
      dataDir: "data",
      clientPort: port,
      clientPortAddress: "127.0.0.1",
      "admin.enableServer": false,
    };
    project.save(
      "server.test.js",
      `test("a server", async () => {
         const settings = ${JSON.stringify(settings)};
         const server = await require("zoetrope/server").startServer({ settings });
         const zk = require("zoetrope").connect("127.0.0.1:${port}");
         await zk.connected();
         await zk.set("/a", new TextEncoder().encode("bytes"));
         await expect(zk.create("/a")).rejects.toThrow(require("zoetrope").NodeExists);
         await zk.close();
         server.stop();
         await server.ended;
       });`,
    );
    expect(await project.type(["npx jest --testTimeout=60000 server.test.js"])).toMatch(
      /Tests: +1 passed/,
    );
  });

  const hasKazoo = kazooPython !== null;
  test.skipIf(!hasKazoo)(`Python runs the guide's test${unless(hasKazoo, "kazoo")}`, async () => {
    project.save("example.py", blockWith("testing-in-any-language.md", "python", "kazoo"));
    expect(await project.type([`${kazooPython} example.py`])).toMatch(/^\{\}$/m);
  });
}
