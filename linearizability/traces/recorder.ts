/**
 * Records the traces of simulated servers in memory, for `checkTraces`: `new ScenarioEnsemble({ …,
 * traced: recorder.traced })`.
 */
import type { TraceSource } from "./check.ts";

export class TraceRecorder {
  readonly #lines = new Map<number, string[]>();

  readonly traced = (server: number, line: string): void => {
    const lines = this.#lines.get(server);
    if (lines === undefined) {
      this.#lines.set(server, [line]);
    } else {
      lines.push(line);
    }
  };

  /** Leaves out a server whose trace is incomplete. */
  forget(server: number): void {
    this.#lines.delete(server);
  }

  /** One source per server, as the files of real servers would be. */
  sources(): TraceSource[] {
    return [...this.#lines]
      .sort(([a], [b]) => a - b)
      .map(([server, lines]) => ({
        file: `s${server}.trace`,
        lines: lines.map((line) => line.slice(0, -1)),
      }));
  }
}
