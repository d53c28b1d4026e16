/** What it costs the servers that somebody watches them on the live page. */

import type { Ensemble } from "../../linearizability/cluster/ensemble.ts";
import { median } from "../measurement.ts";
import type { EventMeasurement } from "../results.ts";
import {
  burst,
  type Event,
  type EventContext,
  figure,
  result,
  smallWork,
  warm,
  withEnsemble,
} from "./event.ts";

const WARM_MS = 2500;
/** Pairs of a turn with the page and one without it. */
const PAIRS = 8;
const WARM_REQUESTS = 150;
const TURN_MS = 1000;
const TURN_WARM_UP_MS = 200;

/** The page's requests and their intervals in ms, with the messages in view. */
const REQUESTS = [
  ["charts", 1000],
  // The page's interval is longer than a turn.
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
  await warm(ensemble, smallWork(50), WARM_MS);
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

interface Ratios {
  readonly cpu: number;
  readonly throughput: number;
}

/** @returns medians of the ratios of adjacent turns */
async function compare(ensemble: Ensemble, page: Page, readPercent: number): Promise<Ratios> {
  const pairs: Ratios[] = [];
  for (let pair = 0; pair < PAIRS; pair++) {
    // Every second pair is in reverse order, so that the page does not always come first.
    const isFirst = pair % 2 === 0;
    const first = await turn(ensemble, isFirst ? page : null, readPercent);
    const second = await turn(ensemble, isFirst ? null : page, readPercent);
    const [seen, alone] = isFirst ? [first, second] : [second, first];
    pairs.push({ cpu: seen.cpu / alone.cpu, throughput: seen.throughput / alone.throughput });
  }
  return {
    cpu: median(pairs.map(({ cpu }) => cpu)),
    throughput: median(pairs.map(({ throughput }) => throughput)),
  };
}

async function turn(ensemble: Ensemble, page: Page | null, readPercent: number): Promise<Ratios> {
  page?.open();
  try {
    const { serverCpu, operations, seconds } = await burst(ensemble, {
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
   * Requests in quick succession, so that the servers' code for them is compiled as after some
   * minutes of watching.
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

  async #ask(url: string): Promise<void> {
    const answer = await fetch(`${url}?after=${this.#received.get(url) ?? 0}`);
    const [, received] = /_written" : (\d+)/.exec(await answer.text()) ?? [];
    if (received !== undefined) this.#received.set(url, received);
  }
}

function urlOf(port: number, command: string): string {
  return `http://127.0.0.1:${port}/commands/${command}`;
}
