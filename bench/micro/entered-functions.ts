/**
 * Starts a standalone server in this process and counts, with V8's precise coverage, the functions of `src/` and `spec/`
 * that are called between a request and its answer, and until the server is idle again. Functions that only some of
 * several equal requests enter belong to timers or to rare work, and are not counted.
 */

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../linearizability/cluster/ports.ts";
import { zooCfg } from "../../linearizability/cluster/zoo-cfg.ts";
import { argumentsOf, commandLine } from "../../src/cli/command-line.ts";
import { connect as connectClient } from "../../src/client/index.ts";
import { startServer } from "../../src/host/start-server.ts";
import { connectFrame, request } from "../../src/testing/support/raw-client.ts";
import { getData, setData } from "../../src/testing/support/raw-requests.ts";
import { dataOf } from "../load/requests.ts";

const command = commandLine(
  "node build/bench/micro/entered-functions.js",
  "Counts the functions that one request enters.",
).option("--list", "print their names");
const [{ list }] = await argumentsOf(command);

/** Requests before the counted one, so that rare work (growing buffers, new files) is done. */
const EARLIER_REQUESTS = 50;
const COUNTED_REQUESTS = 5;
const IDLE_MS = 20;
const PARENT = "/parent";
const PATH = `${PARENT}/node`;

/** Sends a request, and resolves when the server is idle after its answer. */
async function exchange(socket: Socket, bytes: Buffer): Promise<void> {
  socket.write(bytes);
  await once(socket, "data");
  await sleep(IDLE_MS);
}

/** File, offset in the file and name of each function that this request enters. */
async function functionsOf(bytes: Buffer): Promise<string[]> {
  await session.post("Profiler.takePreciseCoverage");
  await exchange(socket, bytes);
  const { result } = await session.post("Profiler.takePreciseCoverage");
  return result.flatMap(({ url, functions }) => {
    const file = /\/build\/((src|spec)\/.*)\.js$/.exec(url)?.[1];
    const called = functions.filter(
      ({ ranges: [range] }) => file !== undefined && range !== undefined && range.count > 0,
    );
    return called.map(({ functionName, ranges: [range] }) => `${file} ${range?.startOffset} ${functionName}`);
  });
}

const directory = mkdtempSync(join(tmpdir(), "zoetrope-entered-"));
const port = (await freePorts(1))[0]!;
const file = join(directory, "zoo.cfg");
// With this tick, no timer fires while the functions are counted.
writeFileSync(file, zooCfg(join(directory, "data"), port, ["tickTime=600000"]));
const server = await startServer(file);
const data = dataOf(100);
const creator = connectClient(`127.0.0.1:${port}`);
// Requests fail until the server serves.
while (!(await creator.exists(PARENT).catch(() => null))) await creator.create(PARENT).catch(() => sleep(IDLE_MS));
await creator.create(PATH, data);
await creator.close();
// A bare socket, because the functions of a client in this process would be counted too.
const socket = connect(port, "127.0.0.1").setNoDelay();
await exchange(socket, connectFrame({ timeOut: 600_000 }));
const requests = { setData: request(1, ...setData(PATH, data)), getData: request(1, ...getData(PATH)) };
const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
for (const [name, bytes] of Object.entries(requests)) {
  for (let i = 0; i < EARLIER_REQUESTS; i++) await exchange(socket, bytes);
  let entered = await functionsOf(bytes);
  for (let i = 1; i < COUNTED_REQUESTS; i++) {
    const again = await functionsOf(bytes);
    entered = entered.filter((one) => again.includes(one));
  }
  const files = new Set(entered.map((one) => one.split(" ")[0]));
  process.stdout.write(`${name}: ${entered.length} functions in ${files.size} files\n`);
  if (list) process.stdout.write(`${entered.map((one) => `  ${one}\n`).join("")}`);
}
socket.destroy();
server.stop();
await server.ended;
rmSync(directory, { recursive: true });
