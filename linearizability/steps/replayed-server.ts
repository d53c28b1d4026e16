/** Production's `Server`, which gets its inputs and its readings from a recording. */
import type { Effects } from "../../src/common/io/inputs-and-effects.ts";
import { setThresholds } from "../../src/common/threshold.ts";
import { diskDirs } from "../../src/host/disk/disk.ts";
import { cryptography, environment } from "../../src/host/environment.ts";
import { hostFacts } from "../../src/host/host-facts.ts";
import type { Header, Readings, RecordedStep } from "../../src/host/recording/format.ts";
import {
  MONOTONIC_CLOCK,
  type Read,
  readingThrough,
  WALL_CLOCK,
} from "../../src/host/recording/sources.ts";
import { Server } from "../../src/server/server.ts";

const ignore = (): void => {};

export class ReplayedServer {
  readonly server: Server;
  readonly #listings: (() => void)[] = [];

  /** The readings of the running step that the server has not taken yet. */
  #readings: Readings;
  readonly #latest = new Map<string, unknown>();

  /** @param traced receives the lines of a trace, even if the recorded server wrote none */
  constructor(header: Header, traced?: (line: string) => void) {
    const { config, authSchemes, configurationHistory, lostLog } = header;
    const providers = authSchemes.map((scheme) => ({ scheme, authenticate: () => [] }));
    const host = hostFacts(diskDirs(config.dataDir, config.dataLogDir), ignore);

    const options = {
      config: { ...config, authProviders: new Map(providers.map((it) => [it.scheme, it])) },
      environment,
      stopwatch: environment.monotonicMs,
      cryptography,
      host: { ...host, listDataFiles: (done: () => void) => void this.#listings.push(done) },
      lostLog: lostLog && { damage: lostLog, givenUp: ignore },
      ...(configurationHistory && { configurationHistory }),
      ...(header.isAudited && { audited: ignore }),
      ...((header.isTraced || traced) && { traced: traced ?? ignore }),
    };

    // The first line of a trace needs the wall clock, which the recorded server may not have read.
    const [startedMs = 0] = (header.readings[MONOTONIC_CLOCK] ?? []) as number[];
    this.#latest.set(WALL_CLOCK, header.clockZero.wallMs + startedMs);

    // Thresholds are global, and all servers of a run have the same ones.
    setThresholds(config.thresholds);
    this.#readings = header.readings;
    this.server = new Server(readingThrough(options, this.#read));
  }

  /**
   * Changed code may read a source more often than the recorded code did. It then gets the latest
   * reading again, or this machine's if there was none so far.
   */
  readonly #read: Read = <T>(source: string, real: () => T): T => {
    const recorded = this.#readings[source] ?? [];
    if (recorded.length > 0) this.#latest.set(source, recorded.shift());

    const result = this.#latest.has(source) ? this.#latest.get(source) : real();
    if (result instanceof Error) throw result;
    return result as T;
  };

  /** @param pauses whether an attached debugger stops before the step */
  step({ input, readings }: RecordedStep, effects: Effects, { pauses = false } = {}): void {
    this.#readings = readings;

    if (input.type === "FILES_LISTED") return this.#listings[input.call]?.();
    if (input.type === "ACTION") {
      return (this.server.actions[input.name] as (...args: unknown[]) => void)(...input.args);
    }

    // biome-ignore lint/suspicious/noDebugger: this is what --inspect is for.
    if (pauses) debugger;

    // Step into this call, or set a breakpoint and resume.
    this.server.step(input, effects);
  }
}
