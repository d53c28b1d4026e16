/**
 * A session with ZooKeeper's unmodified C client shell (cli_mt), which prints every reply in its
 * callbacks.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { cShell, unless } from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { until } from "../../harness/processes/until.ts";
import { KINDS } from "./kinds.ts";

const CONNECTED = /SESSION_EVENT state = CONNECTED_STATE/;

function shell(addresses: string, clientIdFile: string): InteractiveProgram {
  // `stdbuf` disables buffering, which the shell otherwise uses when its output is not a terminal.
  return new InteractiveProgram("stdbuf", ["-o0", cShell!, "-h", addresses, "-m", clientIdFile]);
}

async function basics(zk: InteractiveProgram): Promise<void> {
  await zk.waitFor(CONNECTED);
  await zk.say("create /c", /\[\/c\]: rc = 0\n\tname = \/c\n/);
  await zk.say("create /c", /\[\/c\]: rc = -110\n/);
  await zk.say("set /c hello", /\/c: rc = 0 Stat:\n[\s\S]*version=1\taversion=0\n/);
  await zk.say("get /c", /\/c: rc = 0\n value_len = 5\nhello\nStat:\n[\s\S]*version=1\t/);
  await zk.say("get /none", /\/none: rc = -101\n/);
  await zk.say("exists /none", /Error -101 for \/none\n/);
  await zk.say("create2 /c/two", /\[\/c\/two\]: rc = 0\n\tname = \/c\/two\n/);
  await zk.say("sync /c", /\[\/c\]: rc = 0\n/);
}

async function children(zk: InteractiveProgram): Promise<void> {
  await zk.say("create +e /c/eph", /\[\/c\/eph\]: rc = 0\n/);
  await zk.say("create /c/eph/child", /\[\/c\/eph\/child\]: rc = -108\n/);
  await zk.say("create +s /c/seq-", /name = \/c\/seq-0000000002\n/);
  await zk.say("create +es /c/es-", /name = \/c\/es-0000000003\n/);

  await zk.say(
    "ls /c",
    new RegExp(
      /\/c: rc = 0\n\tes-0000000003\n\teph\n\tseq-0000000002\n\ttwo\n/.source +
        /|\/c: rc = 0\n(\t[a-z0-9-]+\n){4}/.source,
    ),
  );
  await zk.say("ls2 /c", /\/c: rc = 0\n(\t[a-z0-9-]+\n){4}[\s\S]*version=1\t/);

  await zk.say("delete /c", /\/c: rc = -111\n/);
  await zk.say("delete /c/seq-0000000002", /seq-0000000002: rc = 0\n/);
}

/**
 * A synchronous `wexists` of an existing node prints nothing, and ends before the shell reads its
 * next line.
 */
async function watches(zk: InteractiveProgram): Promise<void> {
  zk.tell("wexists /c");
  await zk.say("set /c fired", /CHANGED_EVENT state = CONNECTED_STATE for path \/c\n/);
  await zk.say("wexists /c/none", /Error -101 for \/c\/none\n/);
  await zk.say("create /c/none", /CREATED_EVENT state = CONNECTED_STATE for path \/c\/none\n/);
}

describe.skipIf(cShell === null)(`the C client's shell${unless(cShell !== null, "cli_mt")}`, () => {
  const clientIdFile = () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-c-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    return join(directory, "client-id");
  };

  test.each(KINDS)("uses a session with one server of %s, also after its restart", async (kind) => {
    await using ensemble = await startEnsemble({ servers: 1, kind });
    const file = clientIdFile();
    await using zk = shell(ensemble.addresses, file);
    await basics(zk);
    await children(zk);
    await watches(zk);
    zk.tell("wexists /c");
    await zk.say("sync /c", /rc = 0/);
    await ensemble.servers[0]!.kill();
    await zk.waitFor(/SESSION_EVENT state = CONNECTING_STATE/);
    ensemble.servers[0]!.start();
    await zk.waitFor(CONNECTED);
    await zk.say("get /c/eph", /\/c\/eph: rc = 0\n/);
    await zk.say("set /c again", /CHANGED_EVENT state = CONNECTED_STATE for path \/c\n/);

    // Otherwise this shell would reconnect and take its session back.
    zk.signal("SIGSTOP");
    // Another process continues the session with its id and password, and owns its ephemeral
    // nodes.
    await using heir = shell(ensemble.addresses, file);
    await heir.waitFor(CONNECTED);
    await heir.say("get /c/eph", /\/c\/eph: rc = 0\n/);
    heir.tell("quit");
    expect(await heir.ended()).toBe(0);
  });

  test.each(KINDS)(
    "keeps its session when the leader of three servers of %s is killed",
    async (kind) => {
      await using ensemble = await startEnsemble({ servers: 3, kind });
      const leader = await ensemble.leader();
      await using zk = shell(`${leader.address},${ensemble.addresses}`, clientIdFile());

      await basics(zk);
      await children(zk);
      await watches(zk);

      await leader.kill();
      await ensemble.leader();

      // While the shell looks for a server, requests fail with ConnectionLoss (-4).
      const code = await until("an answer of a server", async () => {
        const [, rc] = await zk.say("get /c/eph", /\/c\/eph: rc = (-?\d+)\n/);
        return rc !== "-4" && rc;
      });
      expect(code).toBe("0");
    },
  );
});
