/** One server as it takes the actions of spec/proof. */
import type { ActionName } from "../../spec/abstract-actions.ts";
import type { Action, Declaration } from "../../spec/proof/logic.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { describeBindings, describeReads } from "../proof/describe.ts";
import { setOf } from "../proof/interpretation.ts";
import type { ArgumentsOf } from "../proof/runs.ts";
import type { State, Value } from "../proof/state.ts";

export const REFINEMENT = "Refinement";

export interface Judge {
  taken(action: ActionName): void;
  /** The step of the server is no step of the protocol. */
  wrong(action: ActionName, reason: string): void;
}

type Variable = { readonly declaration: Declaration };

export class Actor {
  readonly id: number;
  readonly #state: State;
  readonly #judge: Judge;

  constructor(id: number, state: State, judge: Judge) {
    this.id = id;
    this.#state = state;
    this.#judge = judge;
  }

  /** The server has visibly done this. */
  take<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>): void {
    const action: Action = PROTOCOL.actions[name];
    const refusal = this.#state.take(action, args);
    if (refusal === null) return this.#judge.taken(name);
    const params = Object.values(action.params);
    const guards = Object.values(action.guards);
    const guard = action.guards[refusal]!;
    const readBy = (formulas: typeof guards) =>
      describeReads(this.#state, formulas, params, args).join("; ");
    // A set of servers is too small because of the guards that follow.
    const facts = readBy([guard]) || readBy(guards.slice(guards.indexOf(guard)));
    const step = `${name}(${describeBindings(this.#state.interpretation, params, args)})`;
    this.#judge.wrong(name, `${step} needs "${refusal}". But: ${facts}.`);
  }

  /**
   * For what a server does without a message or a write, such as a leader's own ack: it counts if
   * it is possible.
   */
  attempt<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>): void {
    this.#state.take(PROTOCOL.actions[name], args);
  }

  can<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>): boolean {
    return this.#state.refusal(PROTOCOL.actions[name], args) === null;
  }

  get({ declaration }: Variable, ...args: number[]): number {
    return this.#state.read(declaration, args) as number;
  }

  is({ declaration }: Variable, ...args: number[]): boolean {
    return this.#state.read(declaration, args) as boolean;
  }

  /**
   * Changes the state without an action. The proof does not cover what follows; docs/proof.md lists
   * each use.
   */
  assume({ declaration }: Variable, args: number[], value: Value): void {
    this.#state.write(declaration, args, value);
  }

  /** A set of servers. */
  those(holds: (id: number) => boolean): number {
    return setOf(this.#state.interpretation.domain("Server").filter(holds));
  }
}
