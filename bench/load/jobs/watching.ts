/** Many watches on one znode, and one watch on each of many znodes. */
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import { request } from "../../../src/testing/support/raw-client.ts";
import { create, exists, getData, setData } from "../../../src/testing/support/raw-requests.ts";
import type { TcpClient } from "../../../src/testing/support/tcp-client.ts";
import { latenciesOf, recordLatency } from "../latencies.ts";
import type {
  DistinctWatchesJob,
  FanOutJob,
  HeldWatchesJob,
  JobContext,
  WatchOutcome,
} from "./job.ts";
import { openSessions } from "./sessions.ts";

const FAN_OUT_PATH = "/bench-fan-out";
const DISTINCT_PATH = "/bench-watched";
const TIMEOUT_MS = 40_000;
/** Maximum number of pending requests while znodes are created and watches are set. */
const SETTING_OUTSTANDING = 200;
/** Maximum number of pending writes while watches fire. */
const FIRING_OUTSTANDING = 50;
const PATIENCE_MS = 60_000;

export async function fanOut(
  { ports, watchers, rounds }: FanOutJob,
  { fail }: JobContext,
): Promise<WatchOutcome> {
  const writer = await openWriter(ports, fail);
  await writer.all([createFrame(FAN_OUT_PATH)], 1, true);
  const sessions = await openSessions({
    ports,
    count: watchers,
    atOnce: 200,
    timeoutMs: TIMEOUT_MS,
    opened: () => {},
  });
  const latency = createHistogram();
  let setSeconds = 0;
  let firedSeconds = 0;
  for (let round = 0; round < rounds; round++) {
    const setMs = performance.now();
    const watch = watchFrame(FAN_OUT_PATH);
    await Promise.all(sessions.map((session) => replyTo(session, watch)));
    setSeconds += (performance.now() - setMs) / 1000;
    const sentMs = performance.now();
    const told = countdown(watchers, () =>
      recordLatency(latency, (performance.now() - sentMs) * 1000),
    );
    for (const session of sessions) session.onNotification = told.one;
    await writer.all([setFrame(FAN_OUT_PATH)], 1);
    await told.done;
    firedSeconds += (performance.now() - sentMs) / 1000;
  }
  for (const session of sessions) session.drop();
  writer.session.drop();
  return { latency: latenciesOf(latency), setSeconds, firedSeconds, fired: watchers * rounds };
}

export async function distinctWatches(
  job: DistinctWatchesJob,
  { fail }: JobContext,
): Promise<WatchOutcome> {
  const { ports, sessions: count, watches } = job;
  const writer = await openWriter(ports, fail);
  const paths = Array.from({ length: watches }, (_, i) => `${DISTINCT_PATH}/${i}`);
  await writer.all([DISTINCT_PATH, ...paths].map(createFrame), SETTING_OUTSTANDING, true);
  const sessions = await openSessions({
    ports,
    count,
    atOnce: 50,
    timeoutMs: TIMEOUT_MS,
    opened: () => {},
  });
  const setMs = performance.now();
  const own = sessions.map((session, i) => ({
    session,
    paths: paths.filter((_, at) => at % count === i),
  }));
  await Promise.all(
    own.map(({ session, paths: watched }) =>
      new Requests(session, fail).all(
        watched.map((path) => watchFrame(path)),
        SETTING_OUTSTANDING,
      ),
    ),
  );
  const setSeconds = (performance.now() - setMs) / 1000;
  const latency = createHistogram();
  // Matched by order: writes are answered, and watches fire, in the order in which the writes were
  // sent.
  const told = countdown(watches, () => {});
  for (const { session } of own) session.onNotification = told.one;
  const firedMs = performance.now();
  await writer.all(paths.map(setFrame), FIRING_OUTSTANDING, false, latency);
  await told.done;
  const firedSeconds = (performance.now() - firedMs) / 1000;
  for (const session of sessions) session.drop();
  writer.session.drop();
  return { latency: latenciesOf(latency), setSeconds, firedSeconds, fired: watches };
}

export async function heldWatches(
  job: HeldWatchesJob,
  { fail, moment }: JobContext,
): Promise<null> {
  const pathOf = (i: number) => `/${String(i).padStart(job.pathLength - 1, "w")}`;
  const frames = Array.from({ length: job.paths }, (_, i) =>
    request(0, ...exists(pathOf(i), true)),
  );
  const sessions = await openSessions({
    ports: job.ports,
    count: job.sessions,
    atOnce: 50,
    timeoutMs: TIMEOUT_MS,
    opened: () => {},
  });
  await Promise.all(
    sessions.map((session) => new Requests(session, fail).all(frames, SETTING_OUTSTANDING, true)),
  );
  await moment("closes");
  for (const session of sessions) session.drop();
  return null;
}

async function openWriter(
  ports: readonly number[],
  fail: (error: Error) => void,
): Promise<Requests> {
  const [session] = await openSessions({
    ports,
    count: 1,
    atOnce: 1,
    timeoutMs: TIMEOUT_MS,
    opened: () => {},
  });
  return new Requests(session as TcpClient, fail);
}

/** Sends the requests of one session, with a limited number in progress. */
class Requests {
  readonly session: TcpClient;
  readonly #fail: (error: Error) => void;

  constructor(session: TcpClient, fail: (error: Error) => void) {
    this.session = session;
    this.#fail = fail;
    session.onLost = () => fail(new Error("The server closed a connection"));
  }

  /**
   * Resolves when all requests are answered. `tolerant`: ignore errors. `latency`: receives the
   * time of each answer.
   */
  all(
    frames: readonly Buffer[],
    outstanding: number,
    tolerant = false,
    latency?: RecordableHistogram,
  ): Promise<void> {
    return new Promise((resolve) => {
      let sent = 0;
      let answered = 0;
      const sentMs: number[] = [];
      const next = () => {
        sentMs.push(performance.now());
        this.session.send(frames[sent++] as Buffer);
      };
      this.session.onReply = ({ err }) => {
        if (err !== 0 && !tolerant) {
          this.#fail(new Error(`A request was answered with error ${err}`));
        }
        if (latency !== undefined) {
          recordLatency(latency, (performance.now() - (sentMs[answered] as number)) * 1000);
        }
        answered++;
        if (answered === frames.length) {
          resolve();
        } else if (sent < frames.length) {
          next();
        }
      };
      while (sent < Math.min(outstanding, frames.length)) next();
    });
  }
}

function replyTo(session: TcpClient, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    session.onReply = () => resolve();
    session.send(bytes);
  });
}

function countdown(
  count: number,
  each: () => void,
): { readonly one: () => void; readonly done: Promise<void> } {
  let left = count;
  let finish: () => void = () => {};
  const done = new Promise<void>((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error(`${left} watch events are missing`)),
      PATIENCE_MS,
    );
    finish = () => {
      clearTimeout(timer);
      resolve();
    };
  });
  const one = () => {
    each();
    left--;
    if (left === 0) finish();
  };
  return { one, done };
}

const createFrame = (path: string) => request(0, ...create(path, { data: Buffer.alloc(100, "x") }));
const setFrame = (path: string) => request(0, ...setData(path, Buffer.alloc(100, "y")));
const watchFrame = (path: string) => request(0, ...getData(path, true));
