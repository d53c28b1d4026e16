/**
 * Holds one server to the actions that its charts name (spec/abstract-actions.ts), and says where a
 * wrong step has happened.
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { type ActionName, actionsIn } from "../../spec/abstract-actions.ts";
import { learnerHandlerMachine } from "../../spec/ensemble/learner-handler.machine.ts";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import { recoveryMachine } from "../../spec/storage/recovery.machine.ts";
import { watchTransitions } from "../../src/common/charts/chart-step.ts";
import type { Judge } from "./actor.ts";

/** Charts whose states name actions, by the beginning of their runners' names. */
const MACHINES: Readonly<Record<string, AnyStateMachine>> = {
  peer: peerMachine,
  learner: learnerHandlerMachine,
  recovery: recoveryMachine,
};

/** No chart decides these: damage can come at any time, and the others depend on times alone. */
const UNNAMED: readonly ActionName[] = ["loseHistory", "wait", "follow", "grantLease", "answer"];

/**
 * The transitions with actions that the chart which is stepping has taken. One chart steps at a
 * time.
 */
const justTaken = new Set<AnyTransitionDefinition>();

watchTransitions((transitions) => {
  for (const transition of transitions) {
    if (transition.meta !== undefined) justTaken.add(transition);
  }
});

/** An action, and the transition that names it, in words. */
type Claims = Map<ActionName, string>;

export class ChartClaims implements Judge {
  readonly #fail: (text: string) => void;
  /** Of the present step of the server. */
  readonly #due: Claims = new Map();
  readonly #started: Claims = new Map();
  #hot: ReadonlyMap<ActionName, string> = new Map();
  readonly #states = new Map<string, string>();
  #lastOfPeer = "";

  constructor(fail: (text: string) => void) {
    this.#fail = fail;
  }

  processStarts(): void {
    this.#states.clear();
    this.#lastOfPeer = "peer: recovering";
    this.#hot = new Map();
  }

  /** To be called after each step of a chart, before its effects. @returns the state from before */
  chartStepped(chart: string, to: string, event: string): string {
    const from = this.#states.get(chart) ?? "";
    const machine = MACHINES[chart.split(".", 1)[0]!];
    this.#states.set(chart, to);
    if (justTaken.size === 0 && (machine === undefined || from === to)) return from;
    const where = `${chart}: ${from} --${event}--> ${to}`;
    for (const { meta } of justTaken) {
      for (const action of actionsIn(meta)) this.#due.set(action, where);
    }
    justTaken.clear();
    if (machine === peerMachine) {
      this.#hot = hotClaims(to);
      this.#lastOfPeer = `after ${where}`;
    }
    for (const { meta } of machine === undefined ? [] : lineage(machine, to)) {
      for (const action of actionsIn(meta)) this.#started.set(action, `after ${where}`);
    }
    return from;
  }

  /** The server looks for a leader, so all that its states have started must be over. */
  settled(): void {
    this.#started.clear();
  }

  /**
   * Runs `step` as a transition of a chart that is compiled to a table. It may take its actions for
   * any number of clients.
   */
  during(machine: AnyStateMachine, state: string, event: string, step: () => void): void {
    const outer = this.#hot;
    const transitions = lineage(machine, state).flatMap(
      (node) => node.transitions.get(event) ?? [],
    );
    this.#hot = new Map(
      transitions.flatMap(({ meta }) =>
        actionsIn(meta).map((it) => [it, `${machine.id}: ${state} on ${event}`]),
      ),
    );
    step();
    this.#hot = outer;
  }

  /**
   * The transition has happened at a server for which it is none of these actions, such as one
   * without a vote.
   */
  waive(...actions: ActionName[]): void {
    for (const action of actions) this.#due.delete(action);
  }

  /** Servers that nobody watches may have stepped since the last time. */
  stepBegins(): void {
    justTaken.clear();
  }

  stepEnded(): void {
    for (const [action, where] of this.#due) {
      this.#fail(`${where}: the transition names ${action}, which has not happened.`);
    }
    this.#due.clear();
  }

  taken(action: ActionName): void {
    if (
      this.#due.delete(action) ||
      this.#hot.has(action) ||
      this.#started.has(action) ||
      UNNAMED.includes(action)
    ) {
      return;
    }
    this.wrong(action, `${action} has happened, which the charts do not name here.`);
  }

  wrong(action: ActionName, reason: string): void {
    const where = this.#due.get(action) ?? this.#hot.get(action) ?? this.#started.get(action);
    this.#fail(`${where ?? this.#lastOfPeer}: ${reason}`);
  }
}

/** The state and those around it. */
function lineage(machine: AnyStateMachine, path: string): AnyStateNode[] {
  const nodes: AnyStateNode[] = [machine.root];
  for (const key of path.split(".")) nodes.push(nodes.at(-1)!.states[key]!);
  return nodes;
}

function hotClaims(state: string): Claims {
  const claims: Claims = new Map();
  for (const { meta, eventType, actions } of lineage(peerMachine, state).flatMap((node) =>
    [...node.transitions.values()].flat(),
  )) {
    if (!actions.some((action) => typeof action === "object" && action.type === "hot")) continue;
    for (const action of actionsIn(meta)) {
      claims.set(
        action,
        claims.has(action)
          ? `${claims.get(action)} or ${eventType}`
          : `peer: ${state} on ${eventType}`,
      );
    }
  }
  return claims;
}
