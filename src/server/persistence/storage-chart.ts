/**
 * Runs the storage chart (spec/storage/storage.machine.ts), which says in which phase the storage
 * is and which of its jobs may run together. The parts of `Storage` keep no phase of their own:
 * they ask this object, and send it their events.
 */
import type { StorageFailure } from "../../../spec/storage/recovery-setup.ts";
import {
  type StorageEffect,
  type StorageEvent,
  storageMachine,
} from "../../../spec/storage/storage.machine.ts";
import { assert } from "../../common/assert.ts";
import { ChartRunner } from "../../common/charts/chart-runner.ts";
import type { ChartStepListener } from "../../common/charts/chart-trace.ts";

type Runner = ChartRunner<typeof storageMachine, StorageEffect>;

export class StorageChart {
  readonly #runner: Runner;

  /**
   * @param perform starts what the chart asks for
   * @param stepped receives every transition, for the server's trace
   */
  constructor(perform: (effect: StorageEffect) => void, stepped: ChartStepListener | undefined) {
    this.#runner = new ChartRunner<typeof storageMachine, StorageEffect>(storageMachine, {
      name: "storage",
      perform,
      timer: () => assert(false, "The statechart of storage sets no timers."),
      unexpected: (state, event) =>
        assert(false, `Storage gets no event ${event} while it is in the state ${state}.`),
    });

    if (stepped !== undefined) {
      this.#runner.onTransition = (from, event, to) =>
        stepped("storage", from, event, to, this.#runner);
    }
  }

  /** Once the storage is closing, only the events that end the closing count. */
  send(event: StorageEvent): void {
    // The chart starts with its first event and not in the constructor, because the server's trace
    // must have begun by then.
    if (!this.#hasStarted) this.#runner.start();
    if (this.isDone) return;

    const endsClosing = event.type === "WRITES_SETTLED" || event.type === "FAILED";
    if (this.isOpen || endsClosing) this.#runner.send(event);
  }

  /** Whether the state with this dotted path is active. */
  matches(state: Parameters<Runner["matches"]>[0]): boolean {
    return this.#runner.matches(state);
  }

  hasTag(tag: Parameters<Runner["hasTag"]>[0]): boolean {
    return this.#runner.hasTag(tag);
  }

  /** Whether new writes may begin: the storage is not closing, and has not closed or failed. */
  get isOpen(): boolean {
    return !this.#runner.done && !this.#runner.matches("closing");
  }

  /** Whether the storage has closed or failed. */
  get isDone(): boolean {
    return this.#runner.done;
  }

  /** Why the history in the files must not be used; null if nothing is known against it. */
  get damage(): StorageFailure | null {
    return this.#hasStarted ? this.#runner.context.damage : null;
  }

  /** Number of rounds in a row in which the scrubber has found damage. */
  get badRounds(): number {
    return this.#hasStarted ? this.#runner.context.badRounds : 0;
  }

  get #hasStarted(): boolean {
    return this.#runner.state !== "";
  }
}
