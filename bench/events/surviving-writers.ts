/**
 * A server ends, with one writer on each other server: how long a write waits, and how many
 * connections end. Either the leader is killed again and again, or all servers are restarted in
 * turn.
 */

import type { Ensemble } from "../../linearizability/cluster/ensemble.ts";
import type { ServerProcess } from "../../linearizability/cluster/server-process.ts";
import { sleep } from "../../linearizability/cluster/until.ts";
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
  warm,
  withEnsemble,
} from "./event.ts";

const ENDS = 30;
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

/** kill -9 of the leader. */
export const survivingWriters: Event = (context) =>
  withEnsemble(context, { servers: 3 }, (ensemble) =>
    measured(context, ensemble, "kills", async () => {
      const leader = await ensemble.leader(0);
      return { server: leader, end: () => void leader.kill() };
    }),
  );

/** SIGTERM, one server after the other. */
export const rollingRestart: Event = (context) =>
  withEnsemble(context, { servers: context.scenario.servers }, (ensemble) =>
    measured(context, ensemble, "restarts", async (turn) => {
      const server = ensemble.servers[turn % ensemble.servers.length] as ServerProcess;
      return { server, end: () => void server.stop(STOP_GRACE_MS) };
    }),
  );

interface End {
  readonly server: ServerProcess;
  readonly end: () => void;
}

async function measured(
  context: EventContext,
  ensemble: Ensemble,
  what: string,
  next: (turn: number) => Promise<End>,
): Promise<EventMeasurement> {
  await warm(ensemble, smallWork(50), WARM_MS);
  const zk = connect(`127.0.0.1:${ensemble.ports[0]}`);
  await zk.create(PATH, null);
  await zk.close();
  const gaps: number[] = [];
  let closed = 0;
  let failed = 0;
  let lost = 0;
  for (let turn = 0; turn < ENDS; turn++) {
    const writers = await writersDuring(ensemble, await next(turn));
    gaps.push(Math.max(...writers.map(({ gapMs }) => gapMs)));
    closed += writers.filter(({ disconnected }) => disconnected).length;
    failed += writers.reduce((sum, writer) => sum + writer.failed, 0);
    lost += writers.filter(({ hasLostSession }) => hasLostSession).length;
  }
  return result(context, [
    figure(`longest wait for a write, median of the ${what}`, median(gaps), "ms"),
    figure(`slowest of the ${what}`, Math.max(...gaps), "ms"),
    figure(`connections closed, of ${ENDS * (ensemble.servers.length - 1)}`, closed, ""),
    figure("failed writes", failed, ""),
    figure("lost sessions", lost, ""),
  ]);
}

async function writersDuring(
  { servers }: Ensemble,
  { server, end }: End,
): Promise<readonly Writer[]> {
  const writers = servers
    .filter((other) => other !== server)
    .map(({ clientPort }) => new Writer(clientPort));
  await Promise.all(writers.map((writer) => writer.start()));
  await sleep(BEFORE_MS);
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
  disconnected = false;
  hasLostSession = false;
  failed = 0;
  readonly #zk: ZooKeeper;
  #writing = true;
  #written: Promise<void> = Promise.resolve();

  constructor(port: number) {
    this.#zk = connect(`127.0.0.1:${port}`, { renewSession: false, localExpiry: false });
  }

  async start(): Promise<void> {
    await this.#zk.connected();
    const { sessionId } = this.#zk;
    this.#zk.onState((state) => {
      if (state === "Disconnected") this.disconnected = true;
      if (state === "Expired" || this.#zk.sessionId !== sessionId) this.hasLostSession = true;
    });
    this.#written = this.#write();
  }

  async stop(): Promise<void> {
    this.#writing = false;
    await this.#written;
    await this.#zk.close();
  }

  async #write(): Promise<void> {
    let last = performance.now();
    while (this.#writing) {
      try {
        await this.#zk.setData(PATH, "x");
      } catch {
        this.failed++;
        // The connection was closed, as Apache ZooKeeper does; the next write waits for another
        // one.
        continue;
      }
      const now = performance.now();
      this.gapMs = Math.max(this.gapMs, now - last);
      last = now;
    }
  }
}
