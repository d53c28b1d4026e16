/**
 * Runs the nemeses (kinds of injected faults) of `npm run faults`. Their faults are injected either
 * one at a time, or in three parallel sequences: on processes, on the network and on clients.
 */
import type { Random } from "../../src/testing/random.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";

/** What all injections of a run share. */
export interface Injector {
  readonly random: Random;

  /** Whether the run has ended. */
  readonly over: boolean;

  /** Makes the context for one injection by the nemesis with this name. */
  readonly context: (nemesis: string) => NemesisContext;

  /** Waits between two faults; ends early when the run ends. */
  readonly rest: (ms: number) => Promise<void>;

  /** Prints a line of progress. */
  readonly say: (text: string) => void;
}

/**
 * Lets a nemesis inject its fault once. If that is not possible, for example because there is no
 * leader, this is printed and the run continues.
 */
export async function tryToInject(
  injector: Injector,
  nemesis: Nemesis,
  holdMs: number,
): Promise<void> {
  try {
    await nemesis.injectFault(injector.context(nemesis.name), holdMs);
  } catch (error) {
    injector.say(
      `the fault ${nemesis.name} could not be injected: ` +
        `${(error as Error).message.split("\n")[0]}`,
    );
  }
}

/** Admits either several faults at the same time, or a single one alone, like a read-write lock. */
export class FaultAdmission {
  #activeFaults = 0;
  #isExclusive = false;
  readonly #waiting: (() => void)[] = [];

  /** Waits until the fault may begin. Returns a function to call when the fault has ended. */
  async enter({ alone }: { alone: boolean }): Promise<() => void> {
    while (this.#isExclusive || (alone && this.#activeFaults > 0)) {
      await new Promise<void>((wake) => this.#waiting.push(wake));
    }
    this.#activeFaults++;
    this.#isExclusive = alone;

    return () => {
      this.#activeFaults--;
      if (alone) this.#isExclusive = false;
      for (const wake of this.#waiting.splice(0)) wake();
    };
  }
}

/**
 * Injects faults of each kind in a sequence of its own, for the time `forMs`. A fault lasts about
 * `holdMs`, and is followed by a pause of about `restMs`.
 */
export async function injectInParallel(
  nemeses: readonly Nemesis[],
  injector: Injector,
  { forMs, holdMs, restMs }: { forMs: number; holdMs: number; restMs: number },
): Promise<void> {
  const admission = new FaultAdmission();
  const untilMs = performance.now() + forMs;

  const sequences = (["process", "network", "clients"] as const).map(async (kind) => {
    const ofKind = nemeses.filter((nemesis) => nemesis.kind === kind);
    if (ofKind.length === 0) return;

    while (!injector.over && performance.now() < untilMs) {
      const nemesis = injector.random.pick(ofKind);
      const leave = await admission.enter({ alone: nemesis.exclusive === true });
      try {
        await tryToInject(injector, nemesis, holdMs * (0.3 + injector.random.next()));
      } finally {
        leave();
      }
      await injector.rest(restMs * (0.3 + injector.random.next() * 1.4));
    }
  });
  await Promise.all(sequences);
}
