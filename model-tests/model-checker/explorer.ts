/**
 * The search of the model checker. It visits every reachable state of a model breadth first and
 * checks the model's properties, so the first counterexample of a property is a shortest one.
 *
 * A state is a tuple of 32-bit "words" (model.ts). Only the states that wait to be expanded are
 * stored in full. Of the others, the search keeps a fingerprint, the parent, and the "ordinal": the
 * state's position among its parent's successors. The ordinals suffice to rebuild a trace.
 */

import { Fingerprinter } from "./fingerprint.ts";
import { EXEMPT, type RecordedGraph, unreachableGoals } from "./liveness.ts";
import type { Model, StateProperty, Words } from "./model.ts";
import type { Report } from "./report.ts";
import { Ancestry, LevelQueue, NO_PARENT, NumberList } from "./state-store.ts";
import { counterexampleAt } from "./trace.ts";
import { VisitedSet } from "./visited-set.ts";

export interface ExploreOptions {
  /** Whether states that differ only by a renaming of servers count as one. Default false. */
  readonly symmetry?: boolean;

  /**
   * Whether to continue after a violation and report the first one of each property. Default false.
   */
  readonly keepGoing?: boolean;

  /**
   * Limits for distinct states, seconds and levels, after which the search stops incomplete.
   * Default: none.
   */
  readonly maxStates?: number;
  readonly maxSeconds?: number;
  readonly maxDepth?: number;

  /** Called every few seconds. */
  readonly onProgress?: (progress: Progress) => void;
}

/** The counters of a running search. They mean the same as in `Report`. */
export interface Progress {
  readonly depth: number;
  readonly distinct: number;
  readonly generated: number;
  readonly queue: number;
  readonly seconds: number;
}

/** The clock is read after each batch of this many expanded states. */
const BATCH_STATES = 8192;
const PROGRESS_SECONDS = 5;

/** Searches the model until every state is expanded, a property fails, or a limit is reached. */
export function explore<State>(model: Model<State>, options: ExploreOptions = {}): Report {
  const { symmetry = false, maxSeconds, maxDepth, onProgress } = options;
  const search = new BreadthFirstSearch(model, options);
  const started = performance.now();
  const elapsed = () => (performance.now() - started) / 1000;
  let nextProgress = PROGRESS_SECONDS;
  let isLimitReached = false;

  search.seed();
  while (!isLimitReached && !search.halted && search.advance() > 0) {
    if (maxDepth !== undefined && search.depth >= maxDepth) {
      isLimitReached = true;
      break;
    }

    while (!search.expand(BATCH_STATES)) {
      const seconds = elapsed();
      if (maxSeconds !== undefined && seconds > maxSeconds) {
        isLimitReached = true;
        break;
      }

      if (onProgress !== undefined && seconds > nextProgress) {
        nextProgress = seconds + PROGRESS_SECONDS;
        const { depth, distinct, generated, queue } = search;
        onProgress({ depth, distinct, generated, queue, seconds });
      }
    }
  }

  const complete = !isLimitReached && !search.halted;
  const violations = search.findings.map(({ property, kind, parent, ordinal }) =>
    counterexampleAt(model, property, kind, [...search.ancestry.ordinalsTo(parent), ordinal]),
  );

  // In an incomplete graph, every state that was not expanded would look like a dead end.
  if (complete && search.graph !== null) {
    const deadEnds = unreachableGoals(model.properties.reachable, search.graph, search.distinct);
    for (const { property, state } of deadEnds) {
      violations.push(
        counterexampleAt(model, property, "reachable", search.ancestry.ordinalsTo(state)),
      );
    }
  }

  const seconds = elapsed();
  return {
    model: model.name,
    complete,
    distinct: search.distinct,
    generated: search.generated,
    depth: search.depth,
    queue: complete ? 0 : search.queue,
    terminal: search.terminal,
    bytes: search.bytes,
    actions: model.actionKinds.map((name, kind) => ({ name, taken: search.taken[kind] ?? 0 })),
    sometimes: model.properties.sometimes.map(({ name }, goal) => ({
      name,
      reached: search.reached[goal] ?? false,
    })),
    coverage: model.coverage?.() ?? null,
    seconds,
    statesPerSecond: Math.round(search.generated / Math.max(seconds, 0.001)),
    symmetry: symmetry && model.symmetry !== undefined,
    violations,
  };
}

/** Location of a violation: the `ordinal`-th successor of the state `parent`. */
interface Finding {
  readonly property: string;
  readonly kind: "always" | "neverStep";
  readonly parent: number;
  readonly ordinal: number;
}

/**
 * States are numbered in the order in which they are found and expanded, so a level is a range of
 * numbers.
 */
class BreadthFirstSearch<State> {
  /** Number of initial states and successors, including repeated ones. */
  generated = 0;

  /** Number of states without a successor. */
  terminal = 0;

  /** The last level with a state; initial states are on level 1. */
  depth = 0;

  /** Whether a violation or `maxStates` has ended the search. */
  halted = false;

  readonly ancestry = new Ancestry();
  readonly findings: Finding[] = [];

  /** How many steps of each kind were generated. */
  readonly taken: Float64Array;

  /** For each `sometimes` goal, whether a state has met it. */
  readonly reached: boolean[];

  /** The steps between states; null unless the model has `reachable` properties. */
  readonly graph: RecordedGraph | null;

  readonly #model: Model<State>;
  readonly #keepGoing: boolean;
  readonly #maxStates: number;
  readonly #fingerprinter: Fingerprinter;
  readonly #visited: VisitedSet;

  /** The level that is being expanded, and the new states that it leads to. */
  #current: LevelQueue;
  #next: LevelQueue;

  /** The number of the first state in `#current`, and the index of the next state to expand. */
  #levelStart = 0;
  #position = 0;

  // The state being expanded. These are fields instead of arguments, so that callbacks are created
  // only once.
  readonly #words: Words;
  #number = 0;
  #ordinal = 0;
  #before: State | undefined;
  #after: State | undefined;

  /** The `sometimes` goals that no state has met yet. */
  readonly #unreached: StateProperty<State>[];

  constructor(model: Model<State>, options: ExploreOptions) {
    const recordGraph = model.properties.reachable.length > 0;
    this.#model = model;
    this.#keepGoing = options.keepGoing ?? false;
    this.#maxStates = options.maxStates ?? Number.POSITIVE_INFINITY;

    this.#fingerprinter = new Fingerprinter(
      model.width,
      options.symmetry ? (model.symmetry ?? null) : null,
    );
    this.#visited = new VisitedSet(recordGraph);
    this.#current = new LevelQueue(model.width);
    this.#next = new LevelQueue(model.width);
    this.#words = new Int32Array(model.width);

    this.taken = new Float64Array(model.actionKinds.length);
    this.reached = model.properties.sometimes.map(() => false);
    this.#unreached = [...model.properties.sometimes];
    this.graph = recordGraph
      ? { offsets: new NumberList(), targets: new NumberList(), goals: new NumberList() }
      : null;
  }

  get distinct(): number {
    return this.#visited.size;
  }

  /** Number of states that were found but not expanded yet. */
  get queue(): number {
    return this.#current.size - this.#position + this.#next.size;
  }

  get bytes(): number {
    return this.#visited.bytes + this.ancestry.bytes;
  }

  /** Puts the initial states into the first level. */
  seed(): void {
    this.#model.initial((words) => this.#admit(words, NO_PARENT, this.generated++));
  }

  /** Expands at most `budget` states of the current level; returns true when the level is done. */
  expand(budget: number): boolean {
    const end = Math.min(this.#current.size, this.#position + budget);
    const hasStepProperties = this.#model.properties.neverStep.length > 0;

    while (this.#position < end && !this.halted) {
      this.#current.read(this.#position, this.#words);
      this.#number = this.#levelStart + this.#position;
      this.#ordinal = 0;
      if (hasStepProperties) this.#before = this.#model.decode(this.#words, this.#before);

      this.graph?.offsets.push(this.graph.targets.size);
      this.#model.successors(this.#words, this.#emit);
      if (this.#ordinal === 0) this.terminal += 1;
      this.#position += 1;
    }

    return this.#position === this.#current.size || this.halted;
  }

  /** Starts the next level with the states found so far; returns their number. */
  advance(): number {
    const done = this.#current;
    this.#levelStart += done.size;
    this.#current = this.#next;
    this.#next = done;
    this.#next.clear(this.#current.size);
    this.#position = 0;

    if (this.#current.size > 0) this.depth += 1;
    return this.#current.size;
  }

  /** Receives one successor of the state that is being expanded. */
  readonly #emit = (words: Words, action: number): void => {
    if (this.halted) return;

    const ordinal = this.#ordinal++;
    this.generated += 1;
    this.#count(action);
    if (this.#before !== undefined) this.#checkStep(words, action, ordinal);
    const number = this.#admit(words, this.#number, ordinal);

    // A goal must be reachable without faults, so the graph leaves them out.
    if (this.graph !== null && this.#model.isFault?.(action) !== true) {
      this.graph.targets.push(number);
    }
  };

  #count(action: number): void {
    const kind = this.#model.kindOf(action);
    this.taken[kind] = (this.taken[kind] as number) + 1;
  }

  /** Adds the state if it is new; returns its number. */
  #admit(words: Words, parent: number, ordinal: number): number {
    this.#fingerprinter.of(words);
    const { lo, hi } = this.#fingerprinter;
    const number = this.ancestry.size;
    const known = this.#visited.add(lo, hi, number);
    if (known !== -1) return known;

    this.ancestry.push(parent, ordinal);
    this.#next.push(words);
    this.#checkState(words, parent, ordinal);
    if (this.#visited.size >= this.#maxStates) this.halted = true;
    return number;
  }

  #checkState(words: Words, parent: number, ordinal: number): void {
    const { always, reachable } = this.#model.properties;
    const state = this.#model.decode(words, this.#after);
    this.#after = state;

    for (const property of always) {
      if (!property.holds(state)) this.#found("always", property.name, parent, ordinal);
    }

    for (let i = this.#unreached.length - 1; i >= 0; i--) {
      const goal = this.#unreached[i] as StateProperty<State>;
      if (!goal.holds(state)) continue;
      this.#unreached.splice(i, 1);
      this.reached[this.#model.properties.sometimes.indexOf(goal)] = true;
    }

    // Which `reachable` goals hold here is recorded for the analysis after the search.
    if (this.graph !== null) {
      let goals = 0;
      for (let i = 0; i < reachable.length; i++) {
        if (reachable[i]?.holds(state) === true) goals |= 1 << i;
        if (reachable[i]?.applies?.(state) === false) goals |= EXEMPT << i;
      }
      this.graph.goals.push(goals);
    }
  }

  #checkStep(words: Words, action: number, ordinal: number): void {
    const after = this.#model.decode(words, this.#after);
    this.#after = after;
    for (const property of this.#model.properties.neverStep) {
      if (property.happens(this.#before as State, after, action)) {
        this.#found("neverStep", property.name, this.#number, ordinal);
      }
    }
  }

  /** Records a violation, unless the property has failed before. */
  #found(kind: Finding["kind"], property: string, parent: number, ordinal: number): void {
    if (!this.#keepGoing) this.halted = true;
    if (this.findings.some((finding) => finding.property === property)) return;
    this.findings.push({ property, kind, parent, ordinal });
  }
}
