/**
 * Runs nemeses: one strike at a time, or faults on processes, on the network and on clients at the
 * same time.
 */
import type { Random } from "../../src/testing/random.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";

export interface Strike {
  readonly random: Random;
  readonly over: boolean;
  readonly context: (nemesis: string) => NemesisContext;
  /** Waits; ends early when the run ends. */
  readonly rest: (ms: number) => Promise<void>;
  readonly say: (text: string) => void;
}

/**
 * If a fault cannot be injected, for example because there is no leader, this is reported and the
 * run continues.
 */
export async function attemptStrike(
  strike: Strike,
  nemesis: Nemesis,
  holdMs: number,
): Promise<void> {
  try {
    await nemesis.strike(strike.context(nemesis.name), holdMs);
  } catch (error) {
    strike.say(`${nemesis.name} did not come about: ${(error as Error).message.split("\n")[0]}`);
  }
}

/** Lets either several faults run at the same time, or a single one alone. */
export class FaultAdmission {
  #inside = 0;
  #alone = false;
  readonly #waiting: (() => void)[] = [];

  /** @returns a function to call when the fault has ended */
  async enter(alone: boolean): Promise<() => void> {
    while (this.#alone || (alone && this.#inside > 0)) {
      await new Promise<void>((wake) => this.#waiting.push(wake));
    }
    this.#inside++;
    this.#alone = alone;
    return () => {
      this.#inside--;
      if (alone) this.#alone = false;
      for (const wake of this.#waiting.splice(0)) wake();
    };
  }
}

/** Injects faults of each kind in its own sequence until the time is over. */
export async function everything(
  nemeses: readonly Nemesis[],
  strike: Strike,
  { forMs, holdMs, calmMs }: { forMs: number; holdMs: number; calmMs: number },
): Promise<void> {
  const turnstile = new FaultAdmission();
  const untilMs = performance.now() + forMs;
  const lanes = (["process", "network", "clients"] as const).map(async (kind) => {
    const own = nemeses.filter((nemesis) => nemesis.kind === kind);
    if (own.length === 0) return;
    while (!strike.over && performance.now() < untilMs) {
      const nemesis = strike.random.pick(own);
      const leave = await turnstile.enter(nemesis.exclusive === true);
      try {
        await attemptStrike(strike, nemesis, holdMs * (0.3 + strike.random.next()));
      } finally {
        leave();
      }
      await strike.rest(calmMs * (0.3 + strike.random.next() * 1.4));
    }
  });
  await Promise.all(lanes);
}
