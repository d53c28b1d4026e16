/**
 * Translates the steps of a server's statecharts into the messages of xstate's inspection protocol,
 * as `@statelyai/inspect` sends them, so that Stately's inspector can show a running server.
 *
 * The server's charts are not xstate actors and cannot be inspected directly. Each running chart is
 * presented as a root actor of its own.
 */
import type { AnyStateMachine, EventObject } from "xstate";
import { electionMachine } from "../../../spec/election/election.machine.ts";
import { leadershipTransferMachine } from "../../../spec/ensemble/leadership-transfer.machine.ts";
import { learnerHandlerMachine } from "../../../spec/ensemble/learner-handler.machine.ts";
import { observedServerMachine } from "../../../spec/ensemble/observed-server.machine.ts";
import { reconfigMachine } from "../../../spec/ensemble/reconfig.machine.ts";
import { peerMachine } from "../../../spec/peer/peer.machine.ts";
import { servingMachine } from "../../../spec/serving/serving.machine.ts";
import { recoveryMachine } from "../../../spec/storage/recovery.machine.ts";
import { storageMachine } from "../../../spec/storage/storage.machine.ts";
import { suspicionMachine } from "../../../spec/suspicion/suspicion.machine.ts";
import type { ChartContent } from "./chart-trace.ts";

/** The version of `@statelyai/inspect` whose messages these are. */
const PROTOCOL_VERSION = "0.7.1";

/** The machines that a server runs, by the first part of a chart's name ("learner.3"). */
const MACHINES: Readonly<Record<string, AnyStateMachine>> = {
  peer: peerMachine,
  election: electionMachine,
  recovery: recoveryMachine,
  storage: storageMachine,
  serving: servingMachine,
  learner: learnerHandlerMachine,
  observed: observedServerMachine,
  suspicion: suspicionMachine,
  reconfig: reconfigMachine,
  transfer: leadershipTransferMachine,
};

export interface InspectionOptions {
  /** The id of the inspected server. */
  readonly server: number;
  wallMs(): number;
  /** Takes one message, which can be written as JSON. */
  send(message: object): void;
  /** Replaces `MACHINES`. */
  readonly machines?: Readonly<Record<string, AnyStateMachine>>;
}

/** One inspector's view of one server. States are dotted paths, such as "looking.voting". */
export class Inspection {
  readonly #options: InspectionOptions;
  /** The names of the charts for which the inspector has received an `@xstate.actor` message. */
  readonly #introduced = new Set<string>();

  constructor(options: InspectionOptions) {
    this.#options = options;
  }

  /** Introduces a running chart to the inspector, with its definition and its current state. */
  actor(chart: string, state: string, content: ChartContent): void {
    this.#introduced.add(chart);

    const machine = (this.#options.machines ?? MACHINES)[chart.split(".")[0] as string];
    this.#send("@xstate.actor", chart, {
      name: `server ${this.#options.server}: ${chart}`,
      definition: JSON.stringify(machine?.config ?? { id: chart }, nameOfFunction),
      snapshot: snapshotOf(state, content),
    });
  }

  /** A chart has processed an event. */
  step(chart: string, state: string, content: ChartContent, event: EventObject): void {
    if (!this.#introduced.has(chart)) this.actor(chart, state, content);

    this.#send("@xstate.event", chart, { event });
    this.#send("@xstate.snapshot", chart, { event, snapshot: snapshotOf(state, content) });

    // A later chart may get the same name, and must be introduced again.
    if (content.done) this.#introduced.delete(chart);
  }

  #send(type: string, chart: string, fields: object): void {
    const { server, wallMs, send } = this.#options;
    const sessionId = `${server}.${chart}`;
    const createdAt = String(Math.round(wallMs()));

    send({
      type,
      sessionId,
      rootId: sessionId,
      createdAt,
      id: null,
      _version: PROTOCOL_VERSION,
      ...fields,
    });
  }
}

/** A replacer for JSON: a machine's definition contains functions, which are shown by name. */
function nameOfFunction(_key: string, value: unknown): unknown {
  return typeof value === "function" ? { type: value.name } : value;
}

/** An xstate snapshot as JSON. `state` has the paths of the active leaves, joined by commas. */
function snapshotOf(state: string, { context, done }: ChartContent): object {
  return {
    status: done ? "done" : "active",
    value: stateValueOf(state.split(",").map((leaf) => leaf.split("."))),
    context,
    children: {},
    historyValue: {},
    tags: [],
  };
}

/**
 * Turns the paths of the active leaves into xstate's state value: `[["looking", "voting"]]` becomes
 * `{ looking: "voting" }`. Parallel states have several leaves.
 */
function stateValueOf(leaves: readonly (readonly string[])[]): string | object {
  if (leaves.length === 1 && leaves[0]?.length === 1) return leaves[0][0] as string;

  const pathsBelow = (key?: string) =>
    leaves.filter(([first]) => first === key).map((leaf) => leaf.slice(1));
  return Object.fromEntries(leaves.map(([key]) => [key, stateValueOf(pathsBelow(key))]));
}
