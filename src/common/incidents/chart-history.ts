/**
 * The history of an ensemble's charts, read from servers' traces. The lab page, the live page and
 * `zoetrope explain` all use it. For the format see src/common/telemetry/trace.schema.ts.
 */
import type { TracedEvent, TraceLine } from "../telemetry/trace.schema.ts";

/** One step of one chart. */
export interface RecordedStep {
  readonly atMs: number;
  readonly server: number;
  /** "peer", "election", "recovery", "learner.7". */
  readonly chart: string;
  /** Dotted paths of states; "" before the start. */
  readonly from: string;
  readonly to: string;
  readonly event: TracedEvent;
}

export interface ChartState {
  readonly state: string;
  readonly sinceMs: number;
  /** The event that caused the step. */
  readonly eventType: string;
}

export interface ServerHistory {
  readonly charts: ReadonlyMap<string, ChartState>;
  /** Steps that changed the state, oldest first. */
  readonly steps: readonly RecordedStep[];
}

/** Number of steps kept per server. */
const CAPACITY = 500;

export class ChartHistory {
  /** Time of the last step that changed a state. */
  lastStepMs = Number.NEGATIVE_INFINITY;
  readonly #servers = new Map<number, { charts: Map<string, ChartState>; steps: RecordedStep[] }>();

  /** Reads one line of a server's trace. Lines other than steps are ignored. */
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

  step(step: RecordedStep): void {
    const { server, chart, from, to, atMs, event } = step;
    const story = this.#storyOf(server);
    if (from === to) return;
    story.charts.set(chart, { state: to, sinceMs: atMs, eventType: event.type });
    story.steps.push(step);
    if (story.steps.length > CAPACITY) story.steps.splice(0, CAPACITY / 2);
    this.lastStepMs = Math.max(this.lastStepMs, atMs);
  }

  /** The server's process has ended. */
  ended(server: number, atMs: number): void {
    this.#servers.delete(server);
    this.lastStepMs = Math.max(this.lastStepMs, atMs);
  }

  historyOf(server: number): ServerHistory | null {
    return this.#servers.get(server) ?? null;
  }

  #storyOf(server: number) {
    const known = this.#servers.get(server);
    if (known !== undefined) return known;
    const story = { charts: new Map<string, ChartState>(), steps: [] };
    this.#servers.set(server, story);
    return story;
  }
}
