/**
 * Two scenarios of the bench in which one server ends while a client writes on each of the others.
 * They measure how long a write waits, and how many connections and sessions are lost. Either the
 * leader is killed again and again, or all servers are restarted in turn.
 */

import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep } from "../../harness/processes/until.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import { median } from "../measurement.ts";
import type { EventMeasurement } from "../results.ts";
import { START_TIMEOUT_MS, STOP_GRACE_MS } from "../systems/system.ts";
import {
  type Event,
  type EventContext,
  figure,
  result,
  smallWork,
  warmUp,
  withEnsemble,
} from "./event.ts";

/** How often a server is killed or stopped. */
const ROUNDS = 30;

const WARM_MS = 2500;

/**
 * Time in ms between a start of the writers and the server's end, and for which they write
 * afterwards.
 */
const BEFORE_MS = 400;
const AFTER_MS = 500;

/** Time in ms until the restarted server has caught up. */
const BETWEEN_MS = 500;

const PATH = "/written";

/** Each round kills the leader with kill -9. */
export const survivingWriters: Event = (context) =>
  withEnsemble(context, { servers: 3 }, (ensemble) =>
    measureOutages(context, ensemble, "kills", async () => {
      const leader = await ensemble.leader(0);
      return { server: leader, end: () => void leader.kill() };
    }),
  );

/** Each round stops the next server with SIGTERM. */
export const rollingRestart: Event = (context) =>
  withEnsemble(context, { servers: context.scenario.servers }, (ensemble) =>
    measureOutages(context, ensemble, "restarts", async (round) => {
      const server = ensemble.servers[round % ensemble.servers.length] as ServerProcess;
      return { server, end: () => void server.stop(STOP_GRACE_MS) };
    }),
  );

/** The server that ends in a round, and the way to end it. */
interface Victim {
  readonly server: ServerProcess;
  readonly end: () => void;
}

/** @param what "kills" or "restarts", for the names of the figures */
async function measureOutages(
  context: EventContext,
  ensemble: Ensemble,
  what: string,
  chooseVictim: (round: number) => Promise<Victim>,
): Promise<EventMeasurement> {
  await warmUp(ensemble, smallWork(50), WARM_MS);
  const zk = connect(`127.0.0.1:${ensemble.ports[0]}`);
  await zk.create(PATH, null);
  await zk.close();

  const gaps: number[] = [];
  let closed = 0;
  let failed = 0;
  let lost = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const writers = await runRound(ensemble, await chooseVictim(round));
    gaps.push(Math.max(...writers.map(({ gapMs }) => gapMs)));
    closed += writers.filter(({ wasDisconnected }) => wasDisconnected).length;
    failed += writers.reduce((sum, writer) => sum + writer.failed, 0);
    lost += writers.filter(({ hasLostSession }) => hasLostSession).length;
  }

  return result(context, [
    figure(`longest wait for a write, median of the ${what}`, median(gaps), "ms"),
    figure(`slowest of the ${what}`, Math.max(...gaps), "ms"),
    figure(`connections closed, of ${ROUNDS * (ensemble.servers.length - 1)}`, closed, ""),
    figure("failed writes", failed, ""),
    figure("lost sessions", lost, ""),
  ]);
}

/** Ends one server while the others have writers, and restarts it. Returns the stopped writers. */
async function runRound(
  { servers }: Ensemble,
  { server, end }: Victim,
): Promise<readonly Writer[]> {
  const writers = servers
    .filter((other) => other !== server)
    .map(({ clientPort }) => new Writer(clientPort));
  await Promise.all(writers.map((writer) => writer.start()));
  await sleep(BEFORE_MS);

  // Waits before the server's end do not count.
  for (const writer of writers) writer.gapMs = 0;
  end();
  await sleep(AFTER_MS);
  await Promise.all(writers.map((writer) => writer.stop()));

  await server.ended;
  server.start();
  await Promise.all(servers.map((each) => each.serves(START_TIMEOUT_MS)));
  await sleep(BETWEEN_MS);
  return writers;
}

/** Writes without a pause, one request at a time. */
class Writer {
  /** Longest time in ms between two acknowledged writes. */
  gapMs = 0;
  wasDisconnected = false;
  hasLostSession = false;
  failed = 0;

  readonly #zk: ZooKeeper;
  #isWriting = true;
  #written: Promise<void> = Promise.resolve();

  constructor(port: number) {
    this.#zk = connect(`127.0.0.1:${port}`, { renewSession: false, localExpiry: false });
  }

  async start(): Promise<void> {
    await this.#zk.connected();
    const { sessionId } = this.#zk;
    this.#zk.onState((state) => {
      if (state === "Disconnected") this.wasDisconnected = true;
      if (state === "Expired" || this.#zk.sessionId !== sessionId) this.hasLostSession = true;
    });
    this.#written = this.#write();
  }

  async stop(): Promise<void> {
    this.#isWriting = false;
    await this.#written;
    await this.#zk.close();
  }

  async #write(): Promise<void> {
    let lastAckMs = performance.now();
    while (this.#isWriting) {
      try {
        await this.#zk.setData(PATH, "x");
      } catch {
        // The server has closed the connection, as Apache ZooKeeper does when it loses its leader.
        // The next write waits for a new connection.
        this.failed++;
        continue;
      }

      const nowMs = performance.now();
      this.gapMs = Math.max(this.gapMs, nowMs - lastAckMs);
      lastAckMs = nowMs;
    }
  }
}
