/**
 * `npm run bench -- --clients`: compares the speed of our TypeScript client with that of other
 * ZooKeeper clients on one server. Each client runs in its own process, and the clients take turns,
 * so that other activity on the machine affects all alike.
 */
import { existsSync, mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, kazooPython } from "../../harness/processes/installed.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { connect } from "../../src/client/index.ts";
import { median } from "../measurement.ts";
import type { ClientsOptions } from "../options.ts";
import { RESULTS } from "../paths.ts";
import {
  DATA_BYTES,
  DRIVERS,
  MEASURED_MS,
  PATH,
  type Speed,
  WARM_MS,
  WORKS,
  type Work,
} from "./drivers.ts";

/** Where the packages of the other clients are installed. */
const FOLDER = join(RESULTS, "clients");

const JAVASCRIPT = fileURLToPath(new URL("./javascript-client.js", import.meta.url));
const PYTHON = inCheckout("bench/clients/kazoo_client.py");
const KAZOO = "kazoo";
const RUN_LIMIT_MS = 30_000;

/** Prints a table for each kind of request. Clients that cannot be installed are left out. */
export async function measureClients({ rounds, onApache }: ClientsOptions): Promise<number> {
  if (onApache && apacheClassPath === null) {
    throw new UsageError(
      "Apache ZooKeeper is not installed. Install Debian's package " +
        "zookeeper, or set ZOOKEEPER_HOME.",
    );
  }

  const clients = await installedClients();
  await using ensemble = await startEnsemble({
    servers: 1,
    kind: onApache ? "apache" : "zoetrope",
    settings: ["forceSync=no"],
  });

  const zk = connect(ensemble.addresses);
  await zk.create(PATH, "x".repeat(DATA_BYTES));
  await zk.close();

  process.stdout.write(
    `"get x100" means: reads of ${DATA_BYTES} bytes with 100 replies outstanding.\n\n`,
  );
  for (const work of WORKS) {
    process.stdout.write(`${await compareClients(work, clients, ensemble, rounds)}\n`);
  }
  return 0;
}

/**
 * Measures all clients, and returns a table with one line for each: the medians of all rounds, and
 * how many times as fast our client is.
 */
async function compareClients(
  work: Work,
  clients: readonly string[],
  ensemble: Ensemble,
  rounds: number,
): Promise<string> {
  const speeds = new Map<string, Speed[]>(clients.map((client) => [client, []]));
  for (let round = 0; round < rounds; round++) {
    for (const [client, runs] of speeds) runs.push(await measure(client, work, ensemble.addresses));
  }

  const [ourRuns = []] = speeds.values();
  const rows = [...speeds].map(([client, runs]) => {
    const ratios = runs.map(
      ({ perSecond }, round) => (ourRuns[round] as Speed).perSecond / perSecond,
    );
    const perSecond = Math.round(median(runs.map((speed) => speed.perSecond))).toLocaleString("en");
    const cpu = median(runs.map((speed) => speed.cpuPerOperation)).toFixed(1);
    const times = runs === ourRuns ? "" : `zoetrope is ${median(ratios).toFixed(1)} times as fast`;
    return [client, `${perSecond} /s`, `${cpu} µs CPU`, times];
  });

  return [
    `${work.kind} x${work.outstanding}`,
    ...formatTable(rows, { right: [1, 2], indent: 2 }),
  ].join("\n");
}

/** Runs one client in a new process, whose last line of output is the result. */
async function measure(
  client: string,
  { kind, outstanding }: Work,
  address: string,
): Promise<Speed> {
  const isKazoo = client === KAZOO;
  const interpreter = isKazoo ? (kazooPython as string) : process.execPath;
  const args = isKazoo
    ? [PYTHON, address, kind, outstanding, DATA_BYTES, WARM_MS, MEASURED_MS]
    : [JAVASCRIPT, client, address, kind, outstanding, FOLDER];

  const { stdout } = await execa(interpreter, args.map(String), { timeout: RUN_LIMIT_MS });
  return JSON.parse(stdout.split("\n").at(-1) as string) as Speed;
}

/**
 * Installs the packages of the other clients. Returns the names of all usable clients, with ours
 * first.
 */
async function installedClients(): Promise<string[]> {
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(join(FOLDER, "package.json"), JSON.stringify({ private: true }));

  const clients: string[] = [];
  for (const name of Object.keys(DRIVERS)) {
    if (name === "zoetrope" || (await install(name))) {
      clients.push(name);
    } else {
      process.stderr.write(`${name} is left out: it cannot be installed here\n`);
    }
  }

  if (kazooPython !== null) {
    clients.push(KAZOO);
  } else {
    process.stderr.write("kazoo is left out: no Python with kazoo was found\n");
  }
  return clients;
}

/** Installs a package unless it is there already. Returns whether it can be loaded. */
async function install(name: string): Promise<boolean> {
  if (await canLoad(name)) return true;

  // The native client is compiled with the headers of this Node, if they are installed.
  const node = dirname(dirname(realpathSync(process.execPath)));
  const env = existsSync(join(node, "include", "node")) ? { npm_config_nodedir: node } : {};
  await execa("npm", ["install", "--no-audit", "--no-fund", name], {
    cwd: FOLDER,
    reject: false,
    env,
  });
  return canLoad(name);
}

async function canLoad(name: string): Promise<boolean> {
  const { exitCode } = await execa(process.execPath, ["-e", `require(${JSON.stringify(name)})`], {
    cwd: FOLDER,
    reject: false,
  });
  return exitCode === 0;
}
