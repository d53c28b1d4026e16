/**
 * The current states and the recent steps of the statecharts ("charts") of an ensemble's servers,
 * as web pages display them. The lab page, the live page and the page of `zoetrope explain` fill it
 * from the servers' traces, whose format is in src/common/telemetry/trace.schema.ts.
 */
import type { TracedEvent, TraceLine } from "../telemetry/trace.schema.ts";

/** One step of one chart. */
export interface RecordedStep {
  readonly atMs: number;
  readonly server: number;
  /** The chart's name: "peer", "election", "recovery", "learner.7". */
  readonly chart: string;
  /** Dotted paths of states; "" before the start. */
  readonly from: string;
  readonly to: string;
  readonly event: TracedEvent;
}

/** The state that a chart is in, as a dotted path, and how it got there. */
export interface ChartState {
  readonly state: string;
  readonly sinceMs: number;
  /** The type of the event that led to this state. */
  readonly eventType: string;
}

export interface ServerHistory {
  /** The current state of each chart, by its name. */
  readonly charts: ReadonlyMap<string, ChartState>;
  /** Steps that changed the state, oldest first. */
  readonly steps: readonly RecordedStep[];
}

/** At most this many steps are kept per server. When there are more, the older half is dropped. */
const CAPACITY = 500;

export class ChartHistory {
  /** Time of the last step that changed a state. */
  lastStepMs = Number.NEGATIVE_INFINITY;
  readonly #servers = new Map<number, { charts: Map<string, ChartState>; steps: RecordedStep[] }>();

  /**
   * Reads one line of a server's trace. A `server` line means that the server has started again,
   * and clears its history. Other lines than these and steps are ignored.
   */
  line(server: number, line: string): void {
    // Checked before parsing: most lines are about single packets, and a page receives thousands of
    // them per second.
    if (!line.includes('"step"')) {
      if (line.includes('"server"')) this.#servers.delete(server);
      return;
    }

    const [, kind, chart, from, event, to, atMs] = JSON.parse(line) as TraceLine;
    if (kind === "step") this.step({ atMs, server, chart, from, event, to });
  }

  /** Adds a step, unless it has left the chart's state unchanged. */
  step(step: RecordedStep): void {
    const { server, chart, from, to, atMs, event } = step;
    const history = this.#getOrCreate(server);
    if (from === to) return;

    history.charts.set(chart, { state: to, sinceMs: atMs, eventType: event.type });
    history.steps.push(step);
    if (history.steps.length > CAPACITY) history.steps.splice(0, CAPACITY / 2);

    this.lastStepMs = Math.max(this.lastStepMs, atMs);
  }

  /** The server's process has ended. */
  ended(server: number, atMs: number): void {
    this.#servers.delete(server);
    this.lastStepMs = Math.max(this.lastStepMs, atMs);
  }

  /** Returns null if the server has made no step since its process started, or has ended. */
  historyOf(server: number): ServerHistory | null {
    return this.#servers.get(server) ?? null;
  }

  #getOrCreate(server: number) {
    const known = this.#servers.get(server);
    if (known !== undefined) return known;

    const history = { charts: new Map<string, ChartState>(), steps: [] };
    this.#servers.set(server, history);
    return history;
  }
}
