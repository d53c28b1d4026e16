/**
 * The load generator's two basic jobs. `prepare` creates the znodes. `load` runs a constant load,
 * either as fast as the replies arrive (a closed loop) or at a fixed rate (an open loop).
 *
 * Sessions send their requests from a ring: a list of encoded requests that is repeated.
 */
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import { max, range } from "d3-array";
import { sleep } from "../../../harness/processes/until.ts";
import { latenciesOf } from "../latencies.ts";
import { LoadSession, type Tally } from "../load-session.ts";
import { LockContender } from "../lock-contender.ts";
import { Pacer } from "../pacer.ts";
import { cpuSeconds, residentBytes } from "../process-usage.ts";
import type { RequestRing } from "../requests.ts";
import { hasRingPerSession, preparationOf, ringOf, valuesRing } from "../requests.ts";
import { ShortSessions } from "../short-sessions.ts";
import type { JobContext, LoadJob, LoadOutcome, OutcomeOf, PrepareJob } from "./job.ts";

const PREPARING_OUTSTANDING = 500;
const NODEEXISTS = -110;

/**
 * Maximum number of unanswered requests per session. A server that keeps up with the rate never
 * reaches it.
 */
const MAX_UNANSWERED = 100_000;

/** Each run has other arrivals, but the nth runs of all systems have the same. */
let runs = 0;

/** Returns empty counters, which ignore latencies until the window is opened. */
export function newTally(): Tally<RecordableHistogram> {
  return {
    reads: createHistogram(),
    writes: createHistogram(),
    errors: 0,
    firstError: 0,
    open: false,
  };
}

/** Creates the znodes of a load and writes their values. Some of them may exist already. */
export async function prepare(
  { ports, work, only }: PrepareJob,
  { fail }: JobContext,
): Promise<OutcomeOf["prepare"]> {
  const port = ports[0] as number;
  let requests = 0;

  for (const ring of only === "values" ? [valuesRing(work)] : preparationOf(work)) {
    const tally = newTally();
    const session = await LoadSession.open({
      port,
      ring,
      first: 0,
      outstanding: PREPARING_OUTSTANDING,
      tally,
    });
    session.onFailure(fail);
    session.start(ring.length);
    await session.idle();
    await session.close();

    if (tally.firstError !== 0 && tally.firstError !== NODEEXISTS) {
      throw new Error(
        "The load cannot begin, because creating one of its znodes failed with the ZooKeeper " +
          `error code ${tally.firstError}`,
      );
    }
    requests += ring.length;
  }
  return { requests };
}

/** Runs the load through its warm-up and its window, and returns what the window has measured. */
export async function load(job: LoadJob, context: JobContext): Promise<LoadOutcome> {
  const { pids, ratePerSecond, warmUpMs, windowMs } = job;
  const tally = newTally();

  const special = specialClients(job, tally);
  const sessions = special === null ? await openAll(job, tally) : [];
  const clients = special ?? sessions;
  for (const client of clients) client.onFailure(context.fail);

  const pacer = ratePerSecond === null ? null : new Pacer(sessions, ratePerSecond, ++runs);
  if (pacer === null) {
    for (const client of clients) client.start();
  } else {
    pacer.start();
  }
  await sleep(warmUpMs);

  await context.moment("opens");
  const cpuBefore = pids.map(cpuSeconds);
  const generatorCpuBefore = process.cpuUsage();
  pacer?.lateMs.splice(0);
  const startedMs = performance.now();
  tally.open = true;
  await Promise.all([sleep(windowMs), context.moment("during")]);
  tally.open = false;

  const seconds = (performance.now() - startedMs) / 1000;
  const generatorCpu = process.cpuUsage(generatorCpuBefore);
  const serverCpu = pids.map((pid, i) => cpuSeconds(pid) - (cpuBefore[i] as number));
  const serverMemory = pids.map(residentBytes);
  await context.moment("closes");

  pacer?.stop();
  await Promise.all(clients.map((client) => client.stop()));
  await Promise.all(sessions.map((session) => session.close()));

  const { reads, writes, errors, firstError } = tally;
  return {
    seconds,
    operations: reads.count + writes.count,
    errors,
    firstError,
    latency: latenciesOf(reads, writes),
    reads: latenciesOf(reads),
    writes: latenciesOf(writes),
    serverCpu,
    serverMemory,
    generatorCpu: (generatorCpu.user + generatorCpu.system) / 1e6,
    lateMs: max(pacer?.lateMs ?? []) ?? 0,
    dropped: pacer?.dropped ?? 0,
  };
}

/** The clients for a kind of work that is more than a ring of requests; null for other kinds. */
function specialClients(
  { ports, work, sessions, tls = false }: LoadJob,
  tally: Tally,
): (ShortSessions | LockContender)[] | null {
  if (work.kind !== "churn" && work.kind !== "lock") return null;

  return range(sessions).map((i) => {
    const port = ports[i % ports.length]!;
    return work.kind === "lock"
      ? new LockContender(port, tls, tally)
      : new ShortSessions(port, ringOf(work, i).bytes, tally);
  });
}

/**
 * Opens the sessions. If they share a ring, each begins at a different place in it.
 * @param numbers which of the job's sessions this process opens; default: all
 */
export function openAll(
  job: Omit<LoadJob, "kind" | "pids" | "warmUpMs" | "windowMs">,
  tally: Tally,
  numbers: readonly number[] = range(job.sessions),
): Promise<LoadSession[]> {
  const { hosts, ports, tls = false, work, sessions, outstanding, ratePerSecond } = job;
  const shared: RequestRing | null = hasRingPerSession(work.kind) ? null : ringOf(work, 0);

  return Promise.all(
    numbers.map((i) => {
      const port = ports[i % ports.length] as number;
      const ring = shared ?? ringOf(work, i);
      const first = shared === null ? 0 : Math.floor((i * ring.length) / sessions);
      const limit = ratePerSecond === null ? outstanding : MAX_UNANSWERED;
      return LoadSession.open({
        host: hosts?.[i % ports.length],
        port,
        tls,
        ring,
        first,
        outstanding: limit,
        tally,
      });
    }),
  );
}
