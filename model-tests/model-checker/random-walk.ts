/**
 * Random runs of a model from its initial states, for models that are too large to explore and for
 * depths that breadth-first search reaches too late. The same seed gives the same runs.
 */

import { Random } from "../../src/testing/random.ts";
import { Fingerprinter } from "./fingerprint.ts";
import type { Model, StateProperty, Words } from "./model.ts";
import { type Counterexample, counterexampleAt } from "./trace.ts";

export interface WalkOptions {
  readonly seed: number;
  /** Maximum number of runs. */
  readonly walks: number;
  /** Maximum number of steps per run. */
  readonly maxSteps: number;
  readonly maxSeconds?: number;
}

export interface WalkReport {
  readonly model: string;
  readonly seed: number;
  readonly walks: number;
  readonly steps: number;
  readonly seconds: number;
  readonly sometimes: readonly { readonly name: string; readonly reached: boolean }[];
  /**
   * The first violation ends the search. Loops are removed from its trace, but it need not be a
   * shortest one.
   */
  readonly violation: Counterexample | null;
}

/** Takes random runs until a property fails or a limit is reached. */
export function randomWalks<State>(model: Model<State>, options: WalkOptions): WalkReport {
  const walker = new Walker(model, options.seed);
  const started = performance.now();
  const seconds = () => (performance.now() - started) / 1000;
  const maxSeconds = options.maxSeconds ?? Number.POSITIVE_INFINITY;

  let walks = 0;
  let violation: Counterexample | null = null;
  while (walks < options.walks && violation === null && seconds() < maxSeconds) {
    violation = walker.walk(options.maxSteps);
    walks += 1;
  }

  const sometimes = model.properties.sometimes.map(({ name }, i) => ({
    name,
    reached: walker.reached[i] ?? false,
  }));
  return {
    model: model.name,
    seed: options.seed,
    walks,
    steps: walker.steps,
    seconds: seconds(),
    sometimes,
    violation,
  };
}

/** Takes one run after another, and remembers which `sometimes` goals any of them has reached. */
class Walker<State> {
  steps = 0;
  readonly reached: boolean[];
  readonly #model: Model<State>;
  readonly #random: Random;
  readonly #fingerprinter: Fingerprinter;

  /** The current state, and the successor that `#choose` has picked. */
  readonly #words: Words;
  readonly #chosen: Words;

  #before: State | undefined;
  #after: State | undefined;

  constructor(model: Model<State>, seed: number) {
    this.#model = model;
    this.#random = new Random(seed);
    this.#fingerprinter = new Fingerprinter(model.width, null);
    this.#words = new Int32Array(model.width);
    this.#chosen = new Int32Array(model.width);
    this.reached = model.properties.sometimes.map(() => false);
  }

  /** Takes one run from an initial state. Returns null if no property fails. */
  walk(maxSteps: number): Counterexample | null {
    // For each state of the run: its position among the alternatives, and its fingerprint.
    const ordinals: number[] = [];
    const fingerprints: string[] = [];

    /** Moves to the chosen state, and returns an invariant that fails there, if any does. */
    const enter = (ordinal: number) => {
      this.#words.set(this.#chosen);
      this.#fingerprinter.of(this.#words);
      ordinals.push(ordinal);
      fingerprints.push(`${this.#fingerprinter.lo},${this.#fingerprinter.hi}`);

      this.#after = this.#model.decode(this.#words, this.#after);
      this.#recordGoals(this.#after);
      return this.#model.properties.always.find(
        (property) => !property.holds(this.#after as State),
      );
    };

    const initial = this.#choose((emit) => this.#model.initial((words) => emit(words, -1)));
    const broken = enter(initial.ordinal);
    if (broken !== undefined) return counterexampleAt(this.#model, broken.name, "always", ordinals);

    for (let step = 0; step < maxSteps; step++) {
      this.#before = this.#model.decode(this.#words, this.#before);
      const { ordinal, action } = this.#choose((emit) => this.#model.successors(this.#words, emit));
      if (ordinal === -1) return null;

      this.steps += 1;
      const failed = enter(ordinal);
      if (failed !== undefined) {
        return counterexampleAt(
          this.#model,
          failed.name,
          "always",
          withoutLoops(ordinals, fingerprints),
        );
      }

      const happened = this.#model.properties.neverStep.find((property) =>
        property.happens(this.#before as State, this.#after as State, action),
      );
      if (happened !== undefined) {
        return this.#stepCounterexample(happened.name, ordinals, fingerprints);
      }
    }

    return null;
  }

  /**
   * The last step is the violation, so it remains in the trace even if it leads back to an earlier
   * state.
   */
  #stepCounterexample(
    property: string,
    ordinals: number[],
    fingerprints: string[],
  ): Counterexample {
    const before = withoutLoops(ordinals.slice(0, -1), fingerprints.slice(0, -1));
    return counterexampleAt(this.#model, property, "neverStep", [
      ...before,
      ordinals.at(-1) as number,
    ]);
  }

  /**
   * Chooses one of the emitted states with equal probability, without storing all: the n-th one
   * replaces the choice with probability 1/n. The ordinal is -1 if nothing was emitted.
   */
  #choose(emitAll: (emit: (words: Words, action: number) => void) => void): {
    ordinal: number;
    action: number;
  } {
    let count = 0;
    const choice = { ordinal: -1, action: -1 };
    emitAll((words, action) => {
      count += 1;
      if (this.#random.next() * count >= 1) return;
      choice.ordinal = count - 1;
      choice.action = action;
      this.#chosen.set(words);
    });
    return choice;
  }

  #recordGoals(state: State): void {
    this.#model.properties.sometimes.forEach((goal: StateProperty<State>, i) => {
      if (this.reached[i] === false && goal.holds(state)) this.reached[i] = true;
    });
  }
}

/** Removes the steps between two visits of the same state. */
function withoutLoops(ordinals: readonly number[], fingerprints: readonly string[]): number[] {
  const kept: number[] = [];
  let at = 0;
  while (at < ordinals.length) {
    kept.push(ordinals[at] as number);
    at = fingerprints.lastIndexOf(fingerprints[at] as string) + 1;
  }
  return kept;
}
