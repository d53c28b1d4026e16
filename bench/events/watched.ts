/**
 * The bench's scenario `watched`: what it costs three servers that somebody has their live page
 * open. That page polls the AdminServer of every server. The same load runs in short turns,
 * alternately with and without these requests.
 */

import type { Ensemble } from "../../harness/processes/ensemble.ts";
import { median } from "../measurement.ts";
import type { EventMeasurement } from "../results.ts";
import {
  type Event,
  type EventContext,
  figure,
  result,
  runBurst,
  smallWork,
  warmUp,
  withEnsemble,
} from "./event.ts";

const WARM_MS = 2500;

/** The number of pairs of a turn with the page and a turn without it. */
const PAIRS = 8;

const WARM_REQUESTS = 150;
const TURN_MS = 1000;
const TURN_WARM_UP_MS = 200;

/** The commands that the page polls while it shows messages, and their intervals in ms. */
const REQUESTS = [
  ["charts", 1000],
  // The page polls this less often. Its real interval is longer than a turn.
  ["connections", 1000],
  ["messages", 1000],
] as const;

export const watched: Event = (context) =>
  withEnsemble(
    context,
    {
      servers: 3,
      ownSettings: ({ admin }) => ["admin.enableServer=true", `admin.serverPort=${admin}`],
    },
    (ensemble) => measure(context, ensemble),
  );

async function measure(context: EventContext, ensemble: Ensemble): Promise<EventMeasurement> {
  await warmUp(ensemble, smallWork(50), WARM_MS);
  const page = new Page(ensemble.servers.map(({ ports }) => ports.admin));
  await page.warm();

  const reads = await compare(ensemble, page, 100);
  const writes = await compare(ensemble, page, 0);

  return result(context, [
    figure("reads: CPU per request, with the page / without", reads.cpu, "×"),
    figure("reads: throughput, with / without", reads.throughput, "×"),
    figure("writes: CPU per request, with / without", writes.cpu, "×"),
    figure("writes: throughput, with / without", writes.throughput, "×"),
  ]);
}

/** CPU time per request and requests per second, or the ratios of these between two turns. */
interface Performance {
  readonly cpu: number;
  readonly throughput: number;
}

/** Returns the medians of the ratios between adjacent turns, with the page to without it. */
async function compare(ensemble: Ensemble, page: Page, readPercent: number): Promise<Performance> {
  const pairs: Performance[] = [];
  for (let pair = 0; pair < PAIRS; pair++) {
    // Every second pair is in reverse order, so that the page does not always come first.
    const isPageFirst = pair % 2 === 0;
    const first = await runTurn(ensemble, isPageFirst ? page : null, readPercent);
    const second = await runTurn(ensemble, isPageFirst ? null : page, readPercent);

    const withPage = isPageFirst ? first : second;
    const without = isPageFirst ? second : first;
    pairs.push({
      cpu: withPage.cpu / without.cpu,
      throughput: withPage.throughput / without.throughput,
    });
  }

  return {
    cpu: median(pairs.map(({ cpu }) => cpu)),
    throughput: median(pairs.map(({ throughput }) => throughput)),
  };
}

async function runTurn(
  ensemble: Ensemble,
  page: Page | null,
  readPercent: number,
): Promise<Performance> {
  page?.open();
  try {
    const { serverCpu, operations, seconds } = await runBurst(ensemble, {
      work: smallWork(readPercent),
      sessions: 60,
      outstanding: 20,
      windowMs: TURN_MS,
      warmUpMs: TURN_WARM_UP_MS,
    });
    return {
      cpu: serverCpu.reduce((sum, cpu) => sum + cpu, 0) / operations,
      throughput: operations / seconds,
    };
  } finally {
    page?.close();
  }
}

/** Sends the requests of one open page. */
class Page {
  readonly #ports: readonly number[];

  /** By URL: how many steps or messages the page has received. */
  readonly #received = new Map<string, string>();

  #timers: readonly NodeJS.Timeout[] = [];

  constructor(ports: readonly number[]) {
    this.#ports = ports;
  }

  /**
   * Sends many requests in quick succession, so that V8 compiles the servers' code for them as it
   * would after some minutes of watching.
   */
  async warm(): Promise<void> {
    const urls = this.#ports.flatMap((port) => REQUESTS.map(([command]) => urlOf(port, command)));
    for (let i = 0; i < WARM_REQUESTS; i++) await Promise.all(urls.map((url) => this.#ask(url)));
  }

  open(): void {
    this.#timers = this.#ports.flatMap((port) =>
      REQUESTS.map(([command, everyMs]) => {
        const url = urlOf(port, command);
        // A request that the end of a turn interrupts is no failure.
        return setInterval(() => void this.#ask(url).catch(() => {}), everyMs);
      }),
    );
  }

  close(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** Asks for what is new since the last answer from this URL. */
  async #ask(url: string): Promise<void> {
    const answer = await fetch(`${url}?after=${this.#received.get(url) ?? 0}`);
    const [, received] = /_written" : (\d+)/.exec(await answer.text()) ?? [];
    if (received !== undefined) this.#received.set(url, received);
  }
}

function urlOf(port: number, command: string): string {
  return `http://127.0.0.1:${port}/commands/${command}`;
}
