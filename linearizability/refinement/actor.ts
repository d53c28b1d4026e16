/**
 * One server's access to the abstract state of the proved protocol (spec/proof), which all servers
 * of a run share. The mappings in this folder observe what a real server does, and tell its actor
 * to take the matching actions. If a guard of such an action does not hold, the server has done
 * something that the protocol does not allow, and the actor reports that to its judge.
 */
import type { ActionName } from "../../spec/abstract-actions.ts";
import type { Action, Declaration } from "../../spec/proof/logic.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { describeBindings, describeReads } from "./abstract-state/describe.ts";
import { setOf } from "./abstract-state/interpretation.ts";
import type { Bindings, State, Value } from "./abstract-state/state.ts";

/** The name of the property under which a wrong step is reported. */
export const REFINEMENT = "Refinement";

/** A value for each parameter of the action with this name. */
export type ArgumentsOf<Name extends ActionName> = Record<
  keyof (typeof PROTOCOL.actions)[Name]["params"],
  number
>;

/** Receives the result of each action that a server takes. */
export interface Judge {
  /** The guards held, and the abstract state has changed accordingly. */
  taken(action: ActionName): void;

  /** The server has done something that the protocol does not allow. */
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

  /** Takes an action that the server has visibly performed. It is an error if a guard fails. */
  take<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>): void {
    const action: Action = PROTOCOL.actions[name];
    const refusal = this.#state.take(action, args);
    if (refusal === null) {
      this.#judge.taken(name);
    } else {
      this.#refuse(name, args, refusal);
    }
  }

  /**
   * Like `take`, for a step that changes nothing. Only one of the action's guards applies to it.
   */
  expect<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>, guard: string): void {
    if (!this.meets(name, args, guard)) this.#refuse(name, args, guard);
  }

  /** Whether this one guard of the action holds. */
  meets<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>, guard: string): boolean {
    const action: Action = PROTOCOL.actions[name];
    return this.#state.evaluate(action.guards[guard]!, args) as boolean;
  }

  #refuse(name: ActionName, args: Bindings, refusal: string): void {
    const action: Action = PROTOCOL.actions[name];
    const params = Object.values(action.params);
    const guards = Object.values(action.guards);
    const guard = action.guards[refusal]!;
    const readBy = (formulas: typeof guards) =>
      describeReads(this.#state, formulas, params, args).join("; ");

    // A set q that is too small was chosen to meet the guards that follow, so what those read is
    // part of the explanation.
    const isTooSmall = refusal.startsWith("q is a quorum");
    const facts =
      readBy(isTooSmall ? guards.slice(guards.indexOf(guard)) : [guard]) || readBy(guards);
    const step = `${name}(${describeBindings(this.#state.interpretation, params, args)})`;
    this.#judge.wrong(name, `${step} needs "${refusal}". But: ${facts}.`);
  }

  /**
   * Takes the action if it is possible, and otherwise does nothing. This is for what a server does
   * without a message or a write, such as a leader's own ack.
   */
  attempt<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>): void {
    this.#state.take(PROTOCOL.actions[name], args);
  }

  /** Whether all guards of the action hold. */
  can<Name extends ActionName>(name: Name, args: ArgumentsOf<Name>): boolean {
    return this.#state.refusal(PROTOCOL.actions[name], args) === null;
  }

  /** Reads an entry of a numeric state variable. */
  get({ declaration }: Variable, ...args: number[]): number {
    return this.#state.read(declaration, args) as number;
  }

  /** Reads an entry of a boolean state variable. */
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

  /** The ids of all servers of the run. */
  get servers(): readonly number[] {
    return this.#state.interpretation.domain("Server");
  }

  /** The set of the servers for which `holds` is true, as a bit mask. */
  serversWhere(holds: (id: number) => boolean): number {
    return setOf(this.servers.filter(holds));
  }
}
