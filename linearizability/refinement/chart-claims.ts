/**
 * Checks that one server's statecharts tell the truth about the proof. A transition or a state of a
 * chart names the abstract actions that it implements (spec/abstract-actions.ts); each such mention
 * is a "claim". It is a failure if the server takes an action that nothing claims at that moment,
 * or if a transition does not take an action that it claims.
 *
 * The claims also locate other failures: a message begins with the transition that was responsible.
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

/**
 * No chart need name these. A repair that an earlier process began can reach the disk at any time,
 * and the others belong to the charts of sessions, whose steps are not traced.
 */
const UNNAMED: readonly ActionName[] = [
  "giveUpFiles",
  "follow",
  "grantLease",
  "answer",
  "attach",
  "forward",
  "admit",
  "reportExpired",
];

/**
 * The transitions with claims that were taken in the current step of a chart. One set is enough for
 * all servers, because only one chart steps at a time.
 */
const justTaken = new Set<AnyTransitionDefinition>();

watchTransitions((transitions) => {
  for (const transition of transitions) {
    if (transition.meta !== undefined) justTaken.add(transition);
  }
});

/** For each claimed action, a description of the transition that claims it. */
type Claims = Map<ActionName, string>;

export class ChartClaims implements Judge {
  readonly #fail: (text: string) => void;

  /** Claimed by transitions. These must happen within the input that is being processed. */
  readonly #due: Claims = new Map();

  /** Claimed by states, which start work such as a write. These may happen until `settled`. */
  readonly #started: Claims = new Map();

  /** Claimed by the transitions that run without the interpreter. These may happen at any time. */
  #hot: ReadonlyMap<ActionName, string> = new Map();

  /** The current state of each chart, by the name of its runner. */
  readonly #states = new Map<string, string>();

  /** The last transition of the peer chart, which locates an action that nothing claims. */
  #lastOfPeer = "";

  constructor(fail: (text: string) => void) {
    this.#fail = fail;
  }

  /** Forgets the charts of the previous process. Work that they started may still complete. */
  processStarts(state = "recovering"): void {
    this.#states.clear();
    this.#lastOfPeer = `peer: ${state}`;
    this.#hot = new Map();
  }

  /**
   * To be called after each step of a chart, before its effects.
   * @returns the chart's state before the step
   */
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
        actionsIn(meta).map((action) => [action, `${machine.id}: ${state} on ${event}`]),
      ),
    );

    step();
    this.#hot = outer;
  }

  /**
   * Releases the transition that was just taken from these claims. This is for a case in which the
   * transition is none of these actions, such as at a server without a vote.
   */
  waive(...actions: ActionName[]): void {
    for (const action of actions) this.#due.delete(action);
  }

  /**
   * To be called before the server processes an input. Servers that nobody watches may have taken
   * transitions since the last one.
   */
  stepBegins(): void {
    justTaken.clear();
  }

  /**
   * To be called after the server has processed an input. Fails for each claim that is still due.
   */
  stepEnded(): void {
    for (const [action, where] of this.#due) {
      this.#fail(`${where}: the transition names ${action}, which has not happened.`);
    }
    this.#due.clear();
  }

  taken(action: ActionName): void {
    const wasDue = this.#due.delete(action);
    const isAllowed =
      this.#hot.has(action) || this.#started.has(action) || UNNAMED.includes(action);
    if (wasDue || isAllowed) return;

    this.wrong(action, `${action} has happened, which the charts do not name here.`);
  }

  wrong(action: ActionName, reason: string): void {
    const where = this.#due.get(action) ?? this.#hot.get(action) ?? this.#started.get(action);
    this.#fail(`${where ?? this.#lastOfPeer}: ${reason}`);
  }
}

/** The state with this dotted path and all its ancestors, beginning with the root. */
function lineage(machine: AnyStateMachine, path: string): AnyStateNode[] {
  const nodes: AnyStateNode[] = [machine.root];
  for (const key of path.split(".")) nodes.push(nodes.at(-1)!.states[key]!);
  return nodes;
}

/** The claims of the hot transitions that are active in this state of the peer chart. */
function hotClaims(state: string): Claims {
  const claims: Claims = new Map();
  const transitions = lineage(peerMachine, state).flatMap((node) =>
    [...node.transitions.values()].flat(),
  );

  for (const { meta, eventType, actions } of transitions) {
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
