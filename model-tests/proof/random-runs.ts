/**
 * Searches for a run of the abstract protocol that begins in the initial state and breaks a
 * theorem. The solver cannot give one: its counterexamples begin in a state that may not be
 * reachable, and it often finds none at all. A run shows a reader what a changed rule really costs.
 *
 * The search knows nothing of what the rules should be. It tries actions at random, and the guards
 * decide. It only keeps to one leader and one epoch for a while (a "term"), because steps that
 * scatter over all leaders and epochs would hardly ever commit anything.
 */

import {
  describeBindings,
  describeReads,
} from "../../linearizability/refinement/abstract-state/describe.ts";
import { EMPTY, Histories } from "../../linearizability/refinement/abstract-state/histories.ts";
import {
  interpret,
  isIn,
  isMajority,
  setOf,
  showServers,
} from "../../linearizability/refinement/abstract-state/interpretation.ts";
import {
  type Bindings,
  type Interpretation,
  State,
} from "../../linearizability/refinement/abstract-state/state.ts";
import {
  closed,
  freeNames,
  guardsOf,
} from "../../linearizability/refinement/abstract-state/terms.ts";
import type { Actions, Formula, Name, Statements } from "../../spec/proof/logic.ts";
import * as zab from "../../spec/proof/zab-state.ts";
import { counterOf, epochOf, makeZxid } from "../../spec/vocabulary.ts";
import { Random } from "../../src/testing/random.ts";

const SERVERS = [1, 2, 3];
const MAJORITIES = [[1, 2], [1, 3], [2, 3], SERVERS].map(setOf);
const SETS = [...[[], [1], [2], [3]].map(setOf), ...MAJORITIES];

/** The most terms of a run, and so the last epoch. */
const MAX_TERMS = 6;
const EPOCHS = Array.from({ length: MAX_TERMS + 1 }, (_, epoch) => epoch);

/** How many runs are tried to find one with fewer terms than one that is known. */
const SHORTER_RUNS = 2000;

/** A term ends when nothing more can happen, or after this many steps. */
const STEPS_OF_TERM = 60;

/** Actions that undo the progress of a term. Each is tried at a step with this probability. */
const RARE: Readonly<Record<string, number>> = {
  connect: 0.01,
  leave: 0.005,
  damage: 0,
  raiseAlarm: 0.08,
  withdrawAlarm: 0.02,
  hearWitnesses: 0.3,
  catchUpEpoch: 0.03,
  loseDisk: 0.005,
  dropPromise: 0.02,
};

/**
 * What goes wrong in a term: its leader or its followers never take this action, as if they had
 * crashed before it. An entry that is repeated is drawn more often.
 */
const STALLS: readonly { readonly action?: string; readonly at?: "leader" | "followers" }[] = [
  {},
  {},
  {},
  { action: "append", at: "followers" },
  { action: "append", at: "followers" },
  { action: "append", at: "followers" },
  { action: "enterEpoch", at: "followers" },
  { action: "enterEpoch", at: "followers" },
  { action: "installSnapshot", at: "followers" },
  { action: "append", at: "leader" },
  { action: "append", at: "leader" },
];

/** The actions of repair.ts. Only some runs have them, because alarms leave few voters. */
const OF_REPAIR = ["raiseAlarm", "withdrawAlarm", "hearWitnesses", "giveUpFiles", "askForTree"];

/** The actions of lost-disk.ts, which only some other runs have. */
const OF_LOST_DISK = ["loseDisk", "dropPromise"];

interface Step {
  readonly name: string;
  readonly args: Bindings;
  readonly term: Pick<Term, "leader" | "epoch">;
}

/** A run that breaks a theorem. */
export interface Finding {
  readonly theorem: string;
  readonly seed: number;
  /** The shortest such run that can be found: its steps, and then what is wrong at their end. */
  explain(): string[];
}

/**
 * Tries runs with consecutive seeds, until one breaks a theorem.
 * @returns null if none of `runs` runs does
 */
export function findRun(
  actions: Actions,
  theorems: Statements,
  runs: number,
  { firstSeed = 1, maxTerms = MAX_TERMS } = {},
): Finding | null {
  const all = Object.entries(theorems);
  const firstBroken = (state: State, candidates: typeof all) =>
    candidates.find(([, theorem]) => !holds(state, theorem));

  // A theorem about one server is cheap, and is checked after each step. The others are checked
  // after each term.
  const cheap = all.filter(([, theorem]) => freeNames(theorem).length === 1);

  for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
    const run = new RandomRun(actions, seed);

    for (let terms = 1; terms <= maxTerms; terms++) {
      run.playTerm(terms, () => firstBroken(run.state, cheap) !== undefined);

      const broken = firstBroken(run.state, all);
      if (broken === undefined) continue;

      // Removing steps cannot remove a whole epoch, because later steps name it. So a reader gets a
      // run with fewer terms, if there is one.
      const [theorem, formula] = broken;
      const explain = () =>
        findRun(actions, { [theorem]: formula }, SHORTER_RUNS, {
          maxTerms: terms - 1,
        })?.explain() ?? describeRun(run, shrink(run, formula), theorem, formula);
      return { theorem, seed, explain };
    }
  }
  return null;
}

/** The theorems with a quantifier for each name. The evaluator compiles each only once. */
const closedTheorems = new WeakMap<Formula, Formula>();

/** If the result is false, `bindings` has the values for which the theorem does not hold. */
function holds(state: State, theorem: Formula, bindings: Bindings = {}): boolean {
  if (!closedTheorems.has(theorem)) closedTheorems.set(theorem, closed(theorem));
  return state.evaluate(closedTheorems.get(theorem)!, bindings) as boolean;
}

/** Removes steps as long as the rest still breaks the theorem. */
function shrink(run: RandomRun, theorem: Formula): readonly Step[] {
  let steps = run.steps as readonly Step[];

  let hasShrunk = true;
  while (hasShrunk) {
    hasShrunk = false;
    for (let at = steps.length - 1; at >= 0; at--) {
      // Steps that depended on the removed one are refused, and go with it.
      const { state, taken } = run.replay(steps.toSpliced(at, 1));
      if (taken.length === steps.length || holds(state, theorem)) continue;

      steps = taken;
      at = Math.min(at, steps.length);
      hasShrunk = true;
    }
  }
  return steps;
}

function describeRun(
  run: RandomRun,
  steps: readonly Step[],
  name: string,
  theorem: Formula,
): string[] {
  const { interpretation, actions } = run;
  const headingOf = ({ term }: Step) => `s${term.leader} tries to lead epoch ${term.epoch}:`;
  const lines = steps.flatMap((step, at) => {
    const params = Object.values(actions[step.name]!.params);
    const line = `  ${step.name.padEnd(16)}${describeBindings(interpretation, params, step.args)}`;
    const isOfSameTerm = at > 0 && headingOf(steps[at - 1]!) === headingOf(step);
    return isOfSameTerm ? [line] : [headingOf(step), line];
  });

  const { state } = run.replay(steps);
  const bindings: Bindings = {};
  holds(state, theorem, bindings);

  const names = freeNames(theorem);
  return [
    ...lines,
    `This breaks ${name} for ${describeBindings(interpretation, names, bindings)}:`,
    ...describeReads(state, [theorem], names, bindings).map((fact) => `  ${fact}`),
  ];
}

/** The leader that is tried for a while, and the servers that it can reach, with itself. */
interface Term {
  readonly leader: number;
  readonly epoch: number;
  readonly servers: readonly number[];
  /** By action, those of the servers that take it. */
  readonly takers: ReadonlyMap<string, readonly number[]>;
  /** How many txns the leader proposes. */
  readonly txns: number;
  /**
   * Whether these are reconfigs after which the leader needs nobody else, the most dangerous kind.
   */
  readonly goesAlone: boolean;
}

class RandomRun {
  readonly actions: Actions;
  readonly interpretation: Interpretation;
  readonly state: State;
  readonly steps: Step[] = [];

  /** The checksum of a txn is the set of its voters if it is a reconfig, and otherwise 0. */
  readonly #histories = new Histories();
  readonly #random: Random;
  readonly #hasReconfigs: boolean;
  readonly #hasRepairs: boolean;
  readonly #hasLostDisks: boolean;

  /** The leader of each term so far. */
  readonly #leaders: number[] = [];

  constructor(actions: Actions, seed: number) {
    const histories = this.#histories;
    const votersOf = (config: number) =>
      SERVERS.filter((id) => config === EMPTY || isIn(id, histories.checksumOf(config)));

    this.actions = actions;
    this.#random = new Random(seed);
    this.#hasReconfigs = seed % 2 === 1;
    this.#hasRepairs = seed % 4 === 2;
    this.#hasLostDisks = seed % 8 === 0 || seed % 16 === 1;
    this.interpretation = interpret({
      servers: SERVERS,
      histories,
      isReconfig: (history) => histories.checksumOf(history) !== 0,
      isQuorumOf: (config, set) => isMajority(votersOf(config), set),
      showConfig: (config) => showServers(votersOf(config)),
      timeoutsMs: [],
      tickTimeMs: 0,
      sessionTxns: new Map(),
      domains: { Servers: SETS, Epoch: EPOCHS },
    });
    this.state = new State(this.interpretation);
  }

  /** Takes those of the steps that are possible, from the initial state. */
  replay(steps: readonly Step[]): { state: State; taken: Step[] } {
    const state = new State(this.interpretation);
    const taken = steps.filter(({ name, args }) => state.take(this.actions[name]!, args) === null);
    return { state, taken };
  }

  /**
   * Lets one server try to lead.
   * @param number counts the terms of the run from 1
   * @param mustStop is asked after each step
   */
  playTerm(number: number, mustStop: () => boolean): void {
    const random = this.#random;
    const names = Object.keys(this.actions)
      .filter((name) => this.#hasRepairs || !OF_REPAIR.includes(name))
      .filter((name) => this.#hasLostDisks || !OF_LOST_DISK.includes(name));
    const term = this.#drawTerm(number, names);

    if (this.#hasLostDisks && number > 1 && random.chance(0.5)) this.#attempt("loseDisk", term);
    for (const follower of term.servers.slice(1)) {
      this.#attempt("connect", { ...term, takers: new Map([["connect", [follower]]]) });
    }

    for (let step = 0; step < STEPS_OF_TERM; step++) {
      // A follower that has accepted the epoch promises it before it answers without a promise.
      const candidates = ["promise", ...random.shuffled(names)];
      const hasStepped = candidates.some(
        (name) => random.chance(RARE[name] ?? 1) && this.#attempt(name, term),
      );
      if (!hasStepped || mustStop()) return;
    }
  }

  #drawTerm(number: number, actions: readonly string[]): Term {
    const random = this.#random;

    // Most known bugs follow one pattern: a leader fails, another one takes over without it, and
    // then the first one comes back. So the last leader often comes last, and the one before it
    // first.
    const rankOf = (id: number) =>
      Number(id === this.#leaders.at(-1)) - Number(id === this.#leaders.at(-2));
    const order = random.shuffled(SERVERS);
    if (random.chance(0.6)) order.sort((one, other) => rankOf(one) - rankOf(other));
    const [leader = 0, ...others] = order;
    this.#leaders.push(leader);

    // After a reconfig, a server may be a quorum by itself.
    const count = random.pick(this.#hasReconfigs ? [0, 1, 1, 1, 2] : [1, 1, 1, 1, 2]);
    const followers = others.slice(0, count);
    const servers = [leader, ...followers];

    const stall = random.pick(STALLS);
    const takersOf = (action: string): readonly number[] => {
      // A leader does not connect to itself, or send itself a promise.
      if (action === "connect" || action === "promise") return followers;
      if (action !== stall.action) return servers;
      return stall.at === "leader" ? followers : [leader];
    };

    // Now and then, a leader tries an epoch that another one has tried before. An emptied server
    // may also meet a leader that is still in its old epoch.
    const epoch = number > 1 && random.chance(0.1) ? number - 1 : number;
    const goesOn =
      this.#hasLostDisks &&
      this.state.read(zab.leading.declaration, [leader]) &&
      random.chance(0.3);

    return {
      leader,
      epoch: goesOn ? Number(this.state.read(zab.acceptedEpoch.declaration, [leader])) : epoch,
      servers,
      takers: new Map(actions.map((action) => [action, takersOf(action)])),
      txns: random.pick([0, 1, 1, 1, 2, 2]),
      goesAlone: this.#hasReconfigs && random.chance(0.35),
    };
  }

  /** Takes the action with random arguments, if there are any with which it changes the state. */
  #attempt(name: string, term: Term): boolean {
    const action = this.actions[name]!;
    const params = Object.values(action.params);
    const guards = guardsOf(action);
    const args: Bindings = {};

    // Each guard is evaluated as soon as it can be, which cuts off most combinations.
    const choose = (index: number): boolean => {
      const param = params[index];
      if (param === undefined) return this.state.changes(action, args);

      return this.#valuesFor(name, param, args, term).some((value) => {
        args[param.name] = value;
        return (
          guards[index]!.every((guard) => this.state.evaluate(guard, args)) && choose(index + 1)
        );
      });
    };
    if (!choose(0)) return false;

    this.state.take(action, args);
    this.steps.push({ name, args, term });
    return true;
  }

  /** The values that are tried for a parameter, in order. `args` has those before it. */
  #valuesFor(action: string, { name, sort }: Name, args: Bindings, term: Term): readonly number[] {
    const random = this.#random;
    if (name === "l") return [term.leader];
    if (name === "e" && action !== "catchUpEpoch") return [term.epoch];

    // A follower may deliver too, but a reader would wonder how the txns got there.
    if (name === "s" && action === "deliver") return [term.leader];
    if (name === "q" && action === "hearWitnesses") return random.shuffled(MAJORITIES);
    if (name === "d" && action === "loseDisk") return EPOCHS;
    if (name === "w") return SETS;
    if (name === "s") return random.shuffled(term.takers.get(action)!);

    if (name === "h" && action === "propose") return this.#nextProposal(term);
    if (name === "h" && action === "append") {
      return this.#withTxn(Number(args["s"]), Number(args["g"]));
    }
    return random.shuffled(this.interpretation.domain(sort));
  }

  /** The leader's history with one more write or reconfig; nothing if it has proposed enough. */
  #nextProposal({ leader, epoch, txns, goesAlone }: Term): number[] {
    const histories = this.#histories;
    const last = this.state.read(zab.lastProposed.declaration, [leader]) as number;
    const zxid = histories.zxidOf(last);
    const counter = epochOf(zxid) === epoch ? counterOf(zxid) : 0;
    if (epochOf(zxid) > epoch || counter >= txns) return [];

    const isReconfig = this.#hasReconfigs && this.#random.chance(0.5);
    const anyVoters = isReconfig ? this.#random.pick(SETS) : 0;
    const voters = goesAlone ? setOf([leader]) : anyVoters;
    return [histories.extend(last, makeZxid(epoch, counter + 1), voters)];
  }

  /** The server's history with the last txn of `txn` appended; nothing if its zxid is too low. */
  #withTxn(server: number, txn: number): number[] {
    const histories = this.#histories;
    const own = this.state.read(zab.history.declaration, [server]) as number;
    if (histories.zxidOf(txn) <= histories.zxidOf(own)) return [];

    return [histories.extend(own, histories.zxidOf(txn), histories.checksumOf(txn))];
  }
}
