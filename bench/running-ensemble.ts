/**
 * `npm run bench -- --connect`: runs the read-heavy loads on an ensemble that the user runs. All
 * requests stay below one new znode, which is removed afterwards.
 */
import { randomUUID } from "node:crypto";
import { sum } from "d3-array";
import { UsageError } from "../src/cli/command-line.ts";
import { parseConnectString } from "../src/client/connection/connect-string.ts";
import { connect, NoNode } from "../src/client/index.ts";
import { messageOf } from "../src/common/errors.ts";
import { dataOf, nodePath } from "./load/requests.ts";
import { runLoad } from "./load/run-load.ts";
import { writeResult } from "./measure.ts";
import { measurementOf } from "./measurement.ts";
import type { ConnectOptions } from "./options.ts";
import { resultFile } from "./paths.ts";
import { Progress } from "./report/progress.ts";
import { resultTables } from "./report/table.ts";
import { type LoadMeasurement, thisMachine } from "./results.ts";
import { generatorNote } from "./run.ts";
import { type LoadScenario, readHeavy } from "./scenarios.ts";
import { RAMP_MS } from "./steady-load.ts";

/** The name of the measured system in tables and results. */
const NAME = "ensemble";

/** @returns the exit code: 1 if it was interrupted, or a load has failed */
export async function measureRunning(
  options: ConnectOptions,
  interrupted: AbortSignal,
): Promise<number> {
  const { connectString, only, rounds } = options;
  const date = new Date().toISOString();
  const out = resultFile(options.out, date);

  const root = `/zoetrope-bench-${randomUUID().slice(0, 8)}`;
  await using tree = await createTree(options, root).catch((error: unknown) => {
    if (error instanceof UsageError) throw error;

    const reason = error instanceof NoNode ? "its chroot does not exist" : messageOf(error);
    throw new UsageError(`Cannot run the load against "${connectString}": ${reason}`);
  });

  const { scenarios } = tree;
  const runs = scenarios.flatMap((scenario) => Array.from({ length: rounds }, () => scenario));
  const secondsOf = (scenario: LoadScenario) => options.seconds ?? scenario.seconds;
  const progress = new Progress(sum(runs, secondsOf));
  const extent = only.length === 0 ? ", up to the servers' limit" : "";
  progress.say(`Running the load against ${connectString}, below the znode ${root}${extent}.`);

  const measurements: LoadMeasurement[] = [];
  for (const scenario of runs) {
    if (interrupted.aborted) break;

    progress.beginStep(scenario.title);
    try {
      measurements.push(await measureOnce(scenario, root, options));
    } catch (error) {
      if (!interrupted.aborted) progress.printFailure(scenario.title, error as Error);
      break;
    }
    progress.advance(secondsOf(scenario));
    progress.printLoad(scenario.title, measurements.at(-1)!);
  }

  if (interrupted.aborted) progress.say("Interrupted.");
  if (measurements.length === 0) return 1;

  progress.say(
    `\n${resultTables(scenarios, [NAME], measurements)}\n\n${generatorNote(measurements, NAME)}`,
  );
  const systems = [{ name: NAME, title: `${connectString}, loaded from the machine above` }];
  await writeResult(out, { date, machine: thisMachine(), systems, measurements }, scenarios);
  return measurements.length < runs.length ? 1 : 0;
}

/**
 * Selects the scenarios and creates their znodes below `root`. Disposing of the result removes the
 * znodes. They are ephemeral and their parent is a container, so the servers remove them even if
 * this process is killed.
 */
async function createTree({ connectString, only }: ConnectOptions, root: string) {
  const all = readHeavy(parseConnectString(connectString).servers.length);
  const scenarios = all.filter(
    ({ name }) => only.length === 0 || only.some((part) => name.includes(part)),
  );
  if (scenarios.length === 0) {
    throw new UsageError(
      "With --connect, --only must name some of these scenarios: " +
        `${all.map(({ name }) => name).join(", ")}.`,
    );
  }

  const { nodes, valueBytes } = scenarios[0]!.work;
  const zk = connect(connectString);
  const retrying = zk.with({ retry: true, timeoutMs: 30_000 });
  try {
    await zk.connected({ timeoutMs: 10_000 });
    await retrying.create(root, null, { container: true });
    const data = dataOf(valueBytes);
    await Promise.all(
      Array.from({ length: nodes }, (_, at) =>
        retrying.create(nodePath(at, root), data, { ephemeral: true }),
      ),
    );
  } catch (error) {
    await zk.close();
    throw error;
  }

  const remove = async (): Promise<void> => {
    await retrying.deleteAll(root).catch((error: unknown) => {
      process.stderr.write(
        `${root} could not be removed: ${messageOf(error)}. The servers remove it when the ` +
          "bench's session has ended.\n",
      );
    });
    await zk.close();
  };
  return { scenarios, [Symbol.asyncDispose]: remove };
}

async function measureOnce(
  scenario: LoadScenario,
  root: string,
  { connectString, seconds = scenario.seconds }: ConnectOptions,
) {
  const { servers, chroot } = parseConnectString(connectString);
  const { name, work, sessions, outstanding, ratePerSecond } = scenario;

  const outcome = await runLoad({
    kind: "load",
    hosts: servers.map(({ host }) => host),
    ports: servers.map(({ port }) => port),
    pids: [],
    sessions,
    outstanding,
    ratePerSecond,
    warmUpMs: RAMP_MS,
    windowMs: seconds * 1000,
    work: { ...work, root: chroot + root },
  });

  if (outcome.errors > 0) {
    throw new Error(
      `${outcome.errors} requests returned an error, the first with the ZooKeeper ` +
        `error code ${outcome.firstError}`,
    );
  }

  // The bench has no probe in these servers, so it knows neither their stalls nor their steps.
  return measurementOf(name, NAME, outcome, {
    stalls: null,
    chartSteps: null,
    offeredPerSecond: ratePerSecond,
  });
}
