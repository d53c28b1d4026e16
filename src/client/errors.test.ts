/** The message of an error says what has happened, and what to do about it. */
import { expect, test } from "vitest";
import { TestEnsemble } from "../testing/index.ts";
import { BadArguments, ConnectionLoss } from "./index.ts";
import { acquireLock, runAsLeader } from "./recipes/index.ts";
import { errorText } from "./shell/output-format.ts";

const failureOf = (call: Promise<unknown>): Promise<ConnectionLoss> =>
  call.then(
    () => expect.fail("The call has succeeded."),
    (error) => error,
  );

test("a write above the size limit names its size and the limit, also for the calls behind it", async (t) => {
  const zk = (await TestEnsemble.for(t, { tree: { "/a": "" } })).connect();

  // Beside the data, this request has 22 bytes.
  await zk.setData("/a", Buffer.alloc(1_048_575 - 22));
  const data = Buffer.alloc(1_048_576 - 22);
  const errors = await Promise.all([failureOf(zk.setData("/a", data)), failureOf(zk.exists("/"))]);
  for (const error of errors) {
    expect(error).toBeInstanceOf(ConnectionLoss);
    expect(error.message).toMatch(
      /request for \/a has 1048576 bytes.* jute\.maxbuffer, which is 1048575 bytes by default/,
    );
  }

  await zk.connected();
  const multi = await failureOf(zk.transaction().create("/b", data).commit());
  expect(multi.message).toMatch(/request for \/b has \d+ bytes.*jute\.maxbuffer/);
});

test("a loop that tries again after ConnectionLoss does not repeat an oversized write for ever", async (t) => {
  const zk = (await TestEnsemble.for(t, { tree: { "/a": "" } })).connect();

  let terms = 0;
  const error = await failureOf(
    runAsLeader(zk, "/leader", "one", async (term) => {
      terms++;
      await term.zk.setData("/a", Buffer.alloc(1_100_000));
    }),
  );

  expect(terms).toBe(5);
  expect(error).toBeInstanceOf(BadArguments);
  expect(error.message).toMatch(/has \d+ bytes.*jute\.maxbuffer/);
  expect(error.outcomeUnknown).toBe(true);
});

test("a size that servers have taken once is never blamed for later losses", async (t) => {
  const ensemble = await TestEnsemble.for(t, { config: "jute.maxbuffer=4000000" });
  const zk = ensemble.connect();
  const data = Buffer.alloc(1_100_000);
  await zk.create("/a");
  await zk.setData("/a", data);

  for (let loss = 0; loss < 6; loss++) {
    ensemble.isolate(zk);
    const failure = failureOf(zk.setData("/a", data));
    await ensemble.advance(10);
    await ensemble.drop(zk);
    ensemble.heal();
    expect(await failure).toMatchObject({ name: "ConnectionLoss", outcomeUnknown: true });
    await zk.connected();
  }
});

test("servers with a higher limit take a larger write, and a later loss does not blame it", async (t) => {
  const ensemble = await TestEnsemble.for(t, { config: "jute.maxbuffer=4000000" });
  const zk = ensemble.connect();
  await zk.create("/a", Buffer.alloc(2_000_000));

  ensemble.kill(1);

  expect((await failureOf(zk.exists("/a"))).message).not.toContain("jute.maxbuffer");
});

test("a reply above the client's limit names the option", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "x".repeat(2000) } });
  const zk = ensemble.connect({ maxFrameBytes: 1000 });

  expect((await failureOf(zk.getData("/a"))).message).toMatch(
    /:2181: a reply has 2088 bytes, but this client accepts at most 1000\. .*maxFrameBytes/,
  );
});

test("a failed connection names each address with its own reason", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  ensemble.kill(1);
  ensemble.kill(2);
  await ensemble.advance("30 s");

  const { message } = await failureOf(ensemble.connect().getData("/a"));

  const [first, second, third] = ensemble.connectString.split(",");
  expect(message).toMatch(/^KeeperErrorCode = ConnectionLoss for \/a \(/);
  expect(message).toMatch(new RegExp(`${first}: [^;]*refused`, "i"));
  expect(message).toMatch(new RegExp(`${second}: [^;]*refused`, "i"));
  expect(message).toMatch(new RegExp(`${third}: [^;]*may have no quorum`));
});

test("an error that a setting causes names the setting, but the shell keeps to zkCli's words", async (t) => {
  const ensemble = await TestEnsemble.for(t, { config: "extendedTypesEnabled=false" });
  const zk = ensemble.connect();

  const ttl = await failureOf(zk.create("/a", "", { ttlMs: 1000 }));
  const reconfig = await failureOf(zk.reconfig({ leaving: ["2"] }));

  expect(ttl.message).toContain("extendedTypesEnabled");
  expect(reconfig.message).toContain("reconfigEnabled=true");
  expect(errorText(ttl)).toBe("KeeperErrorCode = Unimplemented for /a");
  expect(errorText(reconfig)).toBe("KeeperErrorCode = Reconfig is disabled");
});

test("a recipe says what it was given in place of a client", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();
  const lease = await acquireLock(zk, "/lock");

  for (const [given, words] of [
    [lease.zk, "the zk of a lease"],
    [zk.with({ retry: true }), "the result of zk.with()"],
    ["/lock", "something else as its first argument"],
  ]) {
    await expect(acquireLock(given as never, "/b")).rejects.toThrow(
      `This recipe needs a client from connect(). It was given ${words}.`,
    );
  }
});

test("a wait refuses a time that is no number, which would make its loop spin", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();

  for (const ms of ["1 s", undefined, Number.NaN] as number[]) {
    await expect(zk.wait(ms)).rejects.toThrow("ms must be a number of milliseconds");
    expect(() => zk.after(ms, () => {})).toThrow("ms must be a number of milliseconds");
  }
});
