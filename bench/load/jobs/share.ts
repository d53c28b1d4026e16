/** The sessions that one process of the load generator has in a comparison (turns.ts). */
import { max } from "d3-array";
import { sleep } from "../../../harness/processes/until.ts";
import type { LoadSession, Tally } from "../load-session.ts";
import { Pacer } from "../pacer.ts";
import type { JobContext, SessionGroup, ShareOfTurn, TurnOrder, TurnsLoad } from "./job.ts";
import { openAll } from "./steady.ts";

/**
 * Servers that were frozen first run their overdue timers, with cold caches. In a short turn, that
 * alone would decide the p99. So the latencies of these first ms do not count.
 */
const LEAD_IN_MS = 10;

/** Counts responses, and keeps their latencies while `values` is not null. */
class Responses {
  count = 0;
  values: number[] | null = null;

  record(micros: number): void {
    this.count++;
    this.values?.push(micros);
  }
}

interface OpenGroup {
  readonly load: TurnsLoad;
  readonly sessions: readonly LoadSession[];
  readonly tally: Tally<Responses>;
}

/**
 * Opens the sessions, which stay open until this process ends.
 * @returns a function that runs one turn, and rejects if a request is answered with an error
 */
export async function openShare(
  groups: readonly SessionGroup[],
  fail: JobContext["fail"],
): Promise<(order: TurnOrder) => Promise<ShareOfTurn>> {
  const opened = await Promise.all(groups.map((group) => open(group, fail)));
  return (order) => runTurn(opened[order.group]!, order);
}

async function open(
  { load, ports, numbers }: SessionGroup,
  fail: JobContext["fail"],
): Promise<OpenGroup> {
  const tally = {
    reads: new Responses(),
    writes: new Responses(),
    errors: 0,
    firstError: 0,
    open: true,
  };

  const sessions = await openAll({ ...load, ports }, tally, numbers);
  for (const session of sessions) session.onFailure(fail);
  return { load, sessions, tally };
}

async function runTurn(
  { load, sessions, tally }: OpenGroup,
  { turnMs, seed }: TurnOrder,
): Promise<ShareOfTurn> {
  const { reads, writes } = tally;
  const pacer = load.ratePerSecond === null ? null : new Pacer(sessions, load.ratePerSecond, seed);
  const countBefore = reads.count + writes.count;
  const usageBefore = process.cpuUsage();
  const fromMs = machineMs();

  if (pacer === null) {
    for (const session of sessions) session.start();
  } else {
    reads.values = null;
    writes.values = null;
    pacer.start();
    await sleep(LEAD_IN_MS);
    pacer.lateMs.splice(0);
    reads.values = [];
    writes.values = [];
  }
  await sleep(turnMs);

  pacer?.stop();
  await Promise.all(sessions.map((session) => session.stop()));
  const toMs = machineMs();
  const { user, system } = process.cpuUsage(usageBefore);

  if (tally.errors > 0) {
    throw new Error(
      `${tally.errors} requests of the load returned an error, the first with the ` +
        `ZooKeeper error code ${tally.firstError}`,
    );
  }

  return {
    fromMs,
    toMs,
    cpu: (user + system) / 1e6,
    requests: reads.count + writes.count - countBefore,
    reads: reads.values ?? [],
    writes: writes.values ?? [],
    lateMs: max(pacer?.lateMs ?? []) ?? 0,
  };
}

/** Unlike `performance.now`, this clock is the same in all processes. */
function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
