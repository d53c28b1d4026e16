/** `npm run check -- syscalls`: makes each system call of a running server fail for a while. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type AllPorts,
  askAndHalfClose,
  httpGet,
  startWithAllPorts,
} from "../../harness/processes/all-ports.ts";
import { openssl } from "../../harness/processes/certificates.ts";
import { attach, attachingLacks } from "../../harness/processes/disk/strace.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { SUPER_SETTING } from "../../harness/processes/super-user.ts";
import { until } from "../../harness/processes/until.ts";
import { EVERYTHING, parseShard, shardOf } from "../../harness/shard.ts";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { connect } from "../../src/client/index.ts";
import { messageOf } from "../../src/common/errors.ts";
import { describeFault, type Fault, faultsOf, straceOptions, type Trace } from "./faults.ts";
import { monitor, write } from "./use.ts";

const command = commandLine(
  "npm run check -- syscalls",
  `Traces the leader of a real ensemble while it is monitored and written to. Then it makes each
  system call of that trace fail, under the same use. Afterwards the server must serve, or must have
  stopped with a message about its storage and serve again after a restart. No acknowledged write
  may be missing. Each fault takes about ten seconds. It needs Linux, strace and openssl.

  Exit code: 0 all is well, 1 a fault did harm, 2 wrong usage or a program is missing.`,
)
  .argument("[calls...]", "only these system calls, such as openat")
  .option("--follower", "use a follower instead of the leader")
  .option("--seed <n>", "chooses the errors, and how often a call fails", integer(0), 1)
  .option("--shard <i/n>", "only this part of the faults", parseShard);

const directory = mkdtempSync(join(tmpdir(), "zoetrope-syscalls-"));
const traceFile = join(directory, "trace");
process.once("exit", () => rmSync(directory, { recursive: true, force: true }));

await runTool(command, async (calls, { follower = false, seed, shard = EVERYTHING }) => {
  const lacks = openssl ? attachingLacks() : "openssl is not installed";
  if (lacks !== null) throw new UsageError(`This check cannot run: ${lacks}.`);

  console.log("Tracing a server in use.");
  const trace = await onNewServer({ follower }, traceUse);
  const all = faultsOf(trace, seed);
  const known = new Set(all.map(({ call }) => call));
  console.log(`Its calls: ${[...known].join(" ")}`);

  const unknown = calls.find((call) => !known.has(call));
  if (unknown !== undefined) throw new UsageError(`${unknown} is not one of these calls.`);
  const wanted = all.filter(({ call }) => calls.length === 0 || calls.includes(call));
  const faults = shardOf(wanted, shard);

  let failures = 0;
  for (const [index, fault] of faults.entries()) {
    const title = `[${index + 1}/${faults.length}] ${describeFault(fault)}`;
    try {
      const outcome = await onNewServer({ follower }, (...it) => tryFault(...it, fault, trace));
      console.log(`${title}: ${outcome}`);
    } catch (error) {
      failures++;
      const options = `${fault.call} --seed ${seed}${follower ? " --follower" : ""}`;
      console.log(`${title}: FAILED. ${messageOf(error)}`);
      console.log(`  Repeat it with: npm run check -- syscalls ${options}`);
    }
  }

  console.log(`${faults.length} faults, ${failures} failed.`);
  return failures > 0 ? 1 : 0;
});

/** Each fault gets a new ensemble, so that it also hits what a server does only on first use. */
async function onNewServer<T>(
  { follower }: { readonly follower: boolean },
  run: (site: AllPorts, server: ServerProcess) => Promise<T>,
): Promise<T> {
  await using site = await startWithAllPorts(directory, {
    settings: [SUPER_SETTING, "snapCount=10", "commitLogCount=5", "audit.enable=true"],
    ownSettings: ({ home }) => [`zoetrope.auditFile=${join(home, "audit.log")}`],
  });
  const server = follower ? (await site.ensemble.followers())[0]! : await site.ensemble.leader();

  try {
    return await run(site, server);
  } catch (error) {
    throw new Error(`${messageOf(error)}\nThe end of the log:\n${server.log.slice(-2000)}`);
  }
}

async function traceUse(site: AllPorts, server: ServerProcess): Promise<Trace> {
  const detach = await attach(server.pid, ["-y", "-s", "0", "-o", traceFile]);
  await monitor(site, server);
  const created = await write(site, server);
  await detach();

  if (created.length === 0) throw new Error("Even without a fault, no write has succeeded.");
  return { text: readFileSync(traceFile, "latin1"), dataDir: server.dataDir };
}

/**
 * @returns what has become of the server
 * @throws Error if the fault has done harm
 */
async function tryFault(
  site: AllPorts,
  server: ServerProcess,
  fault: Fault,
  trace: Trace,
): Promise<string> {
  const heal = await attach(server.pid, ["-o", traceFile, ...straceOptions(fault, server, trace)]);

  // Monitors come first. A failed write may stop the server, and would hide what they do to it.
  await monitor(site, server);
  const created = await write(site, server);
  await heal();

  const outcome = await judge(site, server, created);
  const hits = readFileSync(traceFile, "latin1").split("(INJECTED)").length - 1;
  return hits === 0 ? "not tried, because the call was too rare" : `${outcome} (hits: ${hits})`;
}

async function judge(site: AllPorts, server: ServerProcess, created: string[]): Promise<string> {
  await until("the server to serve or to stop", () => !server.running || works(site, server));
  if (/internal error/i.test(server.log)) throw new Error("It has logged an internal error.");

  let outcome = "it serves";
  if (!server.running) {
    const reason = /ERROR the server stops: (E[A-Z]+: .*)/.exec(server.log)?.[1];
    if ((await server.ended) !== 1 || reason === undefined) {
      throw new Error("It has stopped without a message about its storage.");
    }

    outcome = `it has stopped with "${reason}"`;
    server.start();
    await until("the restarted server to serve", () => works(site, server));
  }

  await using zk = connect(server.address);
  for (const path of created) {
    if ((await zk.exists(path)) === null) throw new Error(`The acknowledged ${path} is missing.`);
  }
  return outcome;
}

/** Whether the server commits a write, and answers on its other ports too. */
async function works({ portOf, tls }: AllPorts, server: ServerProcess): Promise<boolean> {
  const word = await askAndHalfClose(portOf(server, "secureClient"), "mntr", { tls });
  const page = await askAndHalfClose(portOf(server, "admin"), httpGet("/metrics"));
  if (!word.includes("znode_count") || !page.includes("znode_count")) return false;

  await using zk = connect(server.address);
  const written = zk.with({ timeoutMs: 5000 }).setData("/", "x");
  return await written.then(
    () => true,
    () => false,
  );
}
