/** Microbenchmark of the request path. */

import { argumentsOf, commandLine, positive } from "../../src/cli/command-line.ts";
import { formatRow } from "../../src/cli/table.ts";
import { connectFrame } from "../../src/testing/support/raw-client.ts";
import { preparingRing, type RequestRing, ringOf } from "../load/requests.ts";
import { InProcessEnsemble } from "./in-process-ensemble.ts";

const SESSIONS = 50;
const OUTSTANDING = 50;
const CREATED_AT_ONCE = 1001;
const SMALL = { valueBytes: 1024, nodes: 1000 };
/** Far larger than the CPU caches, so that waits for memory dominate. */
const LARGE = { valueBytes: 100, nodes: 1_000_000 };
const command = commandLine(
  "node build/bench/micro/request-path.bench.js",
  "Cost of a request inside the servers, without sockets and disks.",
)
  .argument("[seconds]", "length of each measurement", positive, 2)
  .argument("[name]", "only measurements whose name contains this", "");
const [seconds, only] = await argumentsOf(command);

class Client {
  replies = 0;
  readonly #send: (chunk: Buffer) => void;

  constructor(world: InProcessEnsemble, server: number) {
    this.#send = world.connect(server, (bytes) => this.#receive(bytes));
    this.#send(connectFrame({ timeOut: 30_000 }));
    world.run();
    this.replies = 0;
  }

  send(ring: RequestRing, from: number, count: number): void {
    // A new chunk each time, as from a socket.
    this.#send(Buffer.from(ring.bytes.subarray(ring.offsets[from], ring.offsets[from + count])));
  }

  /** Receives only complete replies, since nothing divides them here. */
  #receive(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += 4 + bytes.readInt32BE(at)) this.replies++;
  }
}

function measure(name: string, servers: number, readPercent: number, mix = SMALL): void {
  const world = new InProcessEnsemble(servers);
  const creator = new Client(world, world.leader);
  const nodes = preparingRing({ ...mix, readPercent: 0 });
  for (let from = 0; from < nodes.length; from += CREATED_AT_ONCE) {
    creator.send(nodes, from, Math.min(CREATED_AT_ONCE, nodes.length - from));
    world.run();
  }
  const clients = Array.from({ length: SESSIONS }, (_, i) => new Client(world, i % servers));
  const ring = ringOf({ kind: "mix", ...mix, readPercent }, 0);
  // Each client reads different nodes, so that they do not profit from each other's cache contents.
  const apart = Math.floor((ring.length - OUTSTANDING) / SESSIONS);
  const round = (from: number): void => {
    for (const [i, client] of clients.entries()) {
      client.send(ring, (from + i * apart) % (ring.length - OUTSTANDING), OUTSTANDING);
    }
    world.run();
  };
  let from = 0;
  const rounds = (ms: number): number => {
    const until = performance.now() + ms;
    let done = 0;
    for (; performance.now() < until; done++) {
      round(from);
      from = (from + OUTSTANDING) % (ring.length - OUTSTANDING);
    }
    return done * SESSIONS * OUTSTANDING;
  };
  rounds(500);
  for (const client of clients) client.replies = 0;
  const before = process.cpuUsage();
  const operations = rounds(seconds * 1000);
  const { user, system } = process.cpuUsage(before);
  const answered = clients.reduce((sum, { replies }) => sum + replies, 0);
  if (answered !== operations) throw new Error(`${answered} replies to ${operations} requests`);
  const cost = `${((user + system) / operations).toFixed(2)} µs CPU per operation`;
  process.stdout.write(`${formatRow([name, cost], [27, 28], { right: [1] })}\n`);
}

function measureIf(name: string, servers: number, readPercent: number, mix = SMALL): void {
  if (name.includes(only)) measure(name, servers, readPercent, mix);
}

measureIf("reads, 1 server", 1, 100);
measureIf("writes, 1 server", 1, 0);
measureIf("reads, 3 servers", 3, 100);
measureIf("writes, 3 servers", 3, 0);
measureIf("reads, 1,000 small znodes", 1, 100, { ...LARGE, nodes: 1000 });
measureIf("reads, 1 million znodes", 1, 100, LARGE);
