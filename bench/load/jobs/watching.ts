/**
 * The load generator's jobs about watches: many watches on one znode, one watch on each of many
 * znodes, and millions of watches that never fire.
 */
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import { request } from "../../../harness/wire/raw-client.ts";
import { create, exists, getData, setData } from "../../../harness/wire/raw-requests.ts";
import type { TcpClient } from "../../../harness/wire/tcp-client.ts";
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

/** The job fails if the expected watch events have not arrived within this time. */
const EVENTS_TIMEOUT_MS = 60_000;

/** In each round, all sessions watch one znode, and one write notifies them all. */
export async function fanOut(
  { ports, watchers, rounds }: FanOutJob,
  { fail }: JobContext,
): Promise<WatchOutcome> {
  const writer = await openWriter(ports, fail);
  await writer.sendAll([createFrame(FAN_OUT_PATH)], { outstanding: 1, ignoreErrors: true });
  const sessions = await openSessions({
    ports,
    count: watchers,
    atOnce: 200,
    timeoutMs: TIMEOUT_MS,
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
    const events = countdown(watchers, () =>
      recordLatency(latency, (performance.now() - sentMs) * 1000),
    );
    for (const session of sessions) session.onNotification = events.count;
    await writer.sendAll([setFrame(FAN_OUT_PATH)], { outstanding: 1 });
    await events.done;
    firedSeconds += (performance.now() - sentMs) / 1000;
  }

  for (const session of sessions) session.drop();
  writer.session.drop();
  return { latency: latenciesOf(latency), setSeconds, firedSeconds, fired: watchers * rounds };
}

/** The sessions share the watches of many znodes, and each znode is then written once. */
export async function distinctWatches(
  job: DistinctWatchesJob,
  { fail }: JobContext,
): Promise<WatchOutcome> {
  const { ports, sessions: count, watches } = job;
  const writer = await openWriter(ports, fail);
  const paths = Array.from({ length: watches }, (_, i) => `${DISTINCT_PATH}/${i}`);
  await writer.sendAll([DISTINCT_PATH, ...paths].map(createFrame), {
    outstanding: SETTING_OUTSTANDING,
    ignoreErrors: true,
  });
  const sessions = await openSessions({
    ports,
    count,
    atOnce: 50,
    timeoutMs: TIMEOUT_MS,
  });

  const setMs = performance.now();
  const watchers = sessions.map((session, i) => ({
    session,
    watched: paths.filter((_, at) => at % count === i),
  }));
  await Promise.all(
    watchers.map(({ session, watched }) =>
      new Requests(session, fail).sendAll(watched.map(watchFrame), {
        outstanding: SETTING_OUTSTANDING,
      }),
    ),
  );
  const setSeconds = (performance.now() - setMs) / 1000;

  // The latencies are those of the writes. The watch events are only counted.
  const latency = createHistogram();
  const events = countdown(watches, () => {});
  for (const session of sessions) session.onNotification = events.count;
  const firedMs = performance.now();
  await writer.sendAll(paths.map(setFrame), { outstanding: FIRING_OUTSTANDING, latency });
  await events.done;
  const firedSeconds = (performance.now() - firedMs) / 1000;

  for (const session of sessions) session.drop();
  writer.session.drop();
  return { latency: latenciesOf(latency), setSeconds, firedSeconds, fired: watches };
}

/** Sets watches on absent znodes, and holds them while the parent measures the server. */
export async function heldWatches(
  job: HeldWatchesJob,
  { fail, moment }: JobContext,
): Promise<null> {
  const sessions = await openWatchers(job, fail);

  await moment("closes");
  for (const session of sessions) session.drop();
  return null;
}

/** Opens sessions that each watch the same absent znodes, and resolves when all watches are set. */
export async function openWatchers(
  job: Omit<HeldWatchesJob, "kind">,
  fail: JobContext["fail"],
): Promise<TcpClient[]> {
  const pathOf = (i: number) => `/${String(i).padStart(job.pathLength - 1, "w")}`;
  const frames = Array.from({ length: job.paths }, (_, i) =>
    request(0, ...exists(pathOf(i), true)),
  );
  const sessions = await openSessions({
    ports: job.ports,
    count: job.sessions,
    atOnce: 50,
    timeoutMs: TIMEOUT_MS,
  });

  // Each `exists` is answered with NONODE, and sets its watch all the same.
  const options = { outstanding: SETTING_OUTSTANDING, ignoreErrors: true };
  await Promise.all(
    sessions.map((session) => new Requests(session, fail).sendAll(frames, options)),
  );
  return sessions;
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
  });
  return new Requests(session as TcpClient, fail);
}

interface SendOptions {
  /** The maximum number of requests in progress. */
  readonly outstanding: number;

  /** Whether replies may have error codes. Otherwise such a reply fails the job. */
  readonly ignoreErrors?: boolean;

  /** Receives the latency of each request. */
  readonly latency?: RecordableHistogram;
}

/** Sends the requests of one session, with a limited number in progress. */
class Requests {
  readonly session: TcpClient;
  readonly #fail: (error: Error) => void;

  constructor(session: TcpClient, fail: (error: Error) => void) {
    this.session = session;
    this.#fail = fail;
    session.onLost = () =>
      fail(new Error("The server closed a client's connection while watches were being measured"));
  }

  /** Resolves when all requests are answered. */
  sendAll(
    frames: readonly Buffer[],
    { outstanding, ignoreErrors = false, latency }: SendOptions,
  ): Promise<void> {
    return new Promise((resolve) => {
      let sent = 0;
      let answered = 0;
      const sentMs: number[] = [];
      const sendNext = () => {
        sentMs.push(performance.now());
        this.session.send(frames[sent] as Buffer);
        sent++;
      };

      // Replies arrive in the order of their requests.
      this.session.onReply = ({ err }) => {
        if (err !== 0 && !ignoreErrors) {
          this.#fail(
            new Error(
              `A request of the watch load was answered with the ZooKeeper error code ${err}`,
            ),
          );
        }
        if (latency !== undefined) {
          recordLatency(latency, (performance.now() - (sentMs[answered] as number)) * 1000);
        }

        answered++;
        if (answered === frames.length) {
          resolve();
        } else if (sent < frames.length) {
          sendNext();
        }
      };

      while (sent < Math.min(outstanding, frames.length)) sendNext();
    });
  }
}

/** Sends one request, and resolves when it is answered. */
function replyTo(session: TcpClient, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    session.onReply = () => resolve();
    session.send(bytes);
  });
}

/**
 * Waits for `expected` watch events. Call `count` for each event. `done` resolves after the last
 * one, and rejects if they take too long.
 */
function countdown(
  expected: number,
  onEvent: () => void,
): { readonly count: () => void; readonly done: Promise<void> } {
  let left = expected;
  let finish: () => void = () => {};
  const done = new Promise<void>((resolve, reject) => {
    const timer = setTimeout(
      () =>
        reject(
          new Error(`${left} watch events have not arrived within ${EVENTS_TIMEOUT_MS / 1000} s`),
        ),
      EVENTS_TIMEOUT_MS,
    );
    finish = () => {
      clearTimeout(timer);
      resolve();
    };
  });

  const count = () => {
    onEvent();
    left--;
    if (left === 0) finish();
  };
  return { count, done };
}

const createFrame = (path: string) => request(0, ...create(path, { data: Buffer.alloc(100, "x") }));
const setFrame = (path: string) => request(0, ...setData(path, Buffer.alloc(100, "y")));
const watchFrame = (path: string) => request(0, ...getData(path, true));
