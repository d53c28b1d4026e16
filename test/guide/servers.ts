/**
 * Real servers for the tests that follow the guide and the servers' own advice: a small tree, ways
 * to spoil its files, and a shell in which an operator types.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import {
  type Ensemble,
  type EnsembleOptions,
  startEnsemble,
} from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { connect } from "../../src/client/index.ts";

/** The nodes that `filled` creates, in this order. */
export const NODES = ["first", "second", "third"];

/** Settings for servers with an admin server, and perhaps a directory of their own for the logs. */
export function ownSettings(hasLogDir: boolean): NonNullable<EnsembleOptions["ownSettings"]> {
  return ({ admin, home }) => [
    ...(hasLogDir ? [`dataLogDir=${home}-log`] : []),
    "preAllocSize=64",
    "admin.enableServer=true",
    `admin.serverPort=${admin}`,
    "admin.serverAddress=127.0.0.1",
  ];
}

/** Starts servers that all have `NODES`. */
export async function filled(servers: number, hasLogDir: boolean): Promise<Ensemble> {
  const ensemble = await startEnsemble({ servers, ownSettings: ownSettings(hasLogDir) });

  await create(ensemble.server(1), ...NODES);
  for (const server of ensemble.servers) await nodesAt(server);
  return ensemble;
}

export async function create(server: ServerProcess, ...names: string[]): Promise<void> {
  await server.serves();
  await using zk = connect(server.address);
  for (const name of names) await zk.create(`/${name}`);
}

/** The sorted names of the nodes that clients have created, as soon as this server has them all. */
export async function nodesAt(server: ServerProcess): Promise<string[]> {
  await server.serves();
  await using zk = connect(server.address);
  await zk.sync("/");
  return (await zk.getChildren("/")).filter((name) => name !== "zookeeper").toSorted();
}

// ---- typing commands

const configFileOf = ({ directory }: ServerProcess): string => join(directory, "zoo.cfg");

/** The server's dataLogDir, or else its dataDir. */
export function logDirOf(server: ServerProcess): string {
  const zooCfg = readFileSync(configFileOf(server), "utf8");
  return /^dataLogDir=(.*)/m.exec(zooCfg)?.[1] ?? server.dataDir;
}

/** The variables that the guide's commands use. */
export function variablesOf(server: ServerProcess) {
  return {
    CFG: configFileOf(server),
    DATA: server.dataDir,
    LOGS: logDirOf(server),
    ADMIN: `http://127.0.0.1:${server.ports.admin}`,
  };
}

/**
 * Runs commands on this server's host, in the directory that holds those of all servers.
 * @returns their standard output
 * @throws Error if one of them fails
 */
export async function shell(server: ServerProcess, commands: string): Promise<string> {
  const env = { PATH: `${inCheckout("bin")}:${process.env["PATH"]}`, ...variablesOf(server) };
  const cwd = dirname(server.directory);
  return (await execa("bash", ["-ec", commands], { env, cwd })).stdout;
}

// ---- spoiling the files of stopped servers

/** The paths of a server's logs or snapshots. */
export function filesOf(server: ServerProcess, kind: "log" | "snapshot"): string[] {
  const folder = join(kind === "log" ? logDirOf(server) : server.dataDir, "version-2");
  const names = readdirSync(folder).filter((name) => name.startsWith(`${kind}.`));
  return names.map((name) => join(folder, name));
}

/** Changes each log or snapshot of a server. */
export function spoil(kind: "log" | "snapshot", change: (file: string) => void) {
  return (server: ServerProcess): void => {
    for (const file of filesOf(server, kind)) change(file);
  };
}

/** Changes one byte of the txn that has created /second. */
export const damageSecond = spoil("log", (file) =>
  writeFileSync(file, readFileSync(file, "latin1").replace("/second", "/sekond"), "latin1"),
);

export function loseLog(server: ServerProcess): void {
  rmSync(join(logDirOf(server), "version-2"), { recursive: true, force: true });
}

/** Overwrites the files in which a server keeps the epoch that it has accepted. */
export function setPromise({ filesDir }: ServerProcess, text: string): void {
  for (const name of ["acceptedEpoch", "acceptedEpoch.copy"]) {
    writeFileSync(join(filesDir, name), text);
  }
}

export function setPromises(text: string) {
  return (_: ServerProcess, { servers }: Ensemble): void => {
    for (const server of servers) setPromise(server, text);
  };
}

/** Lets all servers but the first found a new, empty ensemble. */
export async function emptyTheOthers(
  _: ServerProcess,
  { servers: [, ...others] }: Ensemble,
): Promise<void> {
  for (const server of others) server.wipe();
  others.forEach(loseLog);
  others[0]!.declareNew();
  for (const server of others) server.start();
  for (const server of others) await server.serves();
}
