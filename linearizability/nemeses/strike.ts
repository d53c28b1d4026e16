/** Runs one strike of any nemesis. */
import type { Random } from "../../src/testing/random.ts";
import type { Field, Nemesis } from "./nemesis.ts";

export interface Strike {
  readonly random: Random;
  readonly over: boolean;
  readonly field: (nemesis: string) => Field;
  /** Waits; ends early when the run ends. */
  readonly rest: (ms: number) => Promise<void>;
  readonly say: (text: string) => void;
}

/** If a fault cannot be injected, for example because there is no leader, this is reported and the run continues. */
export async function attemptStrike(strike: Strike, nemesis: Nemesis, holdMs: number): Promise<void> {
  try {
    await nemesis.strike(strike.field(nemesis.name), holdMs);
  } catch (error) {
    strike.say(`${nemesis.name} did not come about: ${(error as Error).message.split("\n")[0]}`);
  }
}
