/**
 * `npm run bench:clients`: compares the TypeScript client with others, each in its own
 * process, in alternating runs.
 */
import { existsSync, mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Option } from "@commander-js/extra-typings";
import { execa } from "execa";
import { type Ensemble, startEnsemble } from "../../linearizability/cluster/ensemble.ts";
import { apacheClassPath, kazooPython } from "../../linearizability/cluster/installed.ts";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { connect } from "../../src/client/index.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { median } from "../measurement.ts";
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

const command = commandLine(
  "npm run bench:clients --",
  `Requests per second and CPU time per request of ZooKeeper's clients on one server: zoetrope,
  node-zookeeper-client, zookeeper (which wraps the C client) and kazoo. The two npm packages are installed into
  runs/bench/clients first. Clients that cannot be installed are left out.

  A line such as "get x100" means: reads of ${DATA_BYTES} bytes with 100 replies outstanding.`,
)
  .option("--rounds <n>", "measurements of each client and kind of request", integer(1, 100), 3)
  .addOption(
    new Option("--peer <system>", "use Apache ZooKeeper as the server").choices(["zookeeper"]),
  );

const FOLDER = join(RESULTS, "clients");
const JAVASCRIPT = fileURLToPath(new URL("./javascript-client.js", import.meta.url));
const PYTHON = inCheckout("bench/clients/kazoo_client.py");
const KAZOO = "kazoo";
const RUN_LIMIT_MS = 30_000;

await runTool(command, async ({ rounds, peer }) => {
  if (peer !== undefined && apacheClassPath === null) {
    throw new UsageError("Apache ZooKeeper is not installed.");
  }
  const clients = await installedClients();
  await using ensemble = await startEnsemble({
    servers: 1,
    kind: peer === undefined ? "zoetrope" : "apache",
    settings: ["forceSync=no"],
  });
  const zk = connect(ensemble.addresses);
  await zk.create(PATH, "x".repeat(DATA_BYTES));
  await zk.close();
  for (const work of WORKS) {
    process.stdout.write(`${await compared(work, clients, ensemble, rounds)}\n`);
  }
  return 0;
});

/** One line per client: medians of all rounds, and how many times as fast the first client is. */
async function compared(
  work: Work,
  clients: readonly string[],
  ensemble: Ensemble,
  rounds: number,
): Promise<string> {
  const speeds = new Map<string, Speed[]>(clients.map((client) => [client, []]));
  for (let round = 0; round < rounds; round++) {
    for (const [client, all] of speeds) all.push(await measure(client, work, ensemble.addresses));
  }
  const [own = []] = speeds.values();
  const rows = [...speeds].map(([client, all]) => {
    const ratio = median(all.map(({ perSecond }, i) => (own[i] as Speed).perSecond / perSecond));
    const perSecond = Math.round(median(all.map((speed) => speed.perSecond))).toLocaleString("en");
    const cpu = median(all.map((speed) => speed.cpuPerOperation)).toFixed(1);
    const times = all === own ? "" : `zoetrope is ${ratio.toFixed(1)} times as fast`;
    return [client, `${perSecond} /s`, `${cpu} µs CPU`, times];
  });
  return [
    `${work.kind} x${work.outstanding}`,
    ...formatTable(rows, { right: [1, 2], indent: 2 }),
  ].join("\n");
}

async function measure(
  client: string,
  { kind, outstanding }: Work,
  address: string,
): Promise<Speed> {
  const { stdout } =
    client === KAZOO
      ? await execa(
          kazooPython as string,
          [PYTHON, address, kind, ...[outstanding, DATA_BYTES, WARM_MS, MEASURED_MS].map(String)],
          { timeout: RUN_LIMIT_MS },
        )
      : await execa(
          process.execPath,
          [JAVASCRIPT, client, address, kind, String(outstanding), FOLDER],
          {
            timeout: RUN_LIMIT_MS,
          },
        );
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

async function install(name: string): Promise<boolean> {
  const loads = () =>
    execa(process.execPath, ["-e", `require(${JSON.stringify(name)})`], {
      cwd: FOLDER,
      reject: false,
    });
  if ((await loads()).exitCode === 0) return true;
  // The native client is compiled with the headers of this Node, if they are installed.
  const node = dirname(dirname(realpathSync(process.execPath)));
  const env = existsSync(join(node, "include", "node")) ? { npm_config_nodedir: node } : {};
  await execa("npm", ["install", "--no-audit", "--no-fund", name], {
    cwd: FOLDER,
    reject: false,
    env,
  });
  return (await loads()).exitCode === 0;
}
