/**
 * Assembles what all models of an ensemble share (zab, joined and reconfig): the servers and links,
 * their possible steps, the initial state, and the view that the properties read. The models differ
 * in how leaders are elected, which they pass in as `Elections`.
 */

import { type Epoch, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import type { EmitSuccessor, Words } from "../../model-checker/model.ts";
import { AbstractStates, UNKNOWN, type ZabProperties, type ZabState } from "./abstract.ts";
import { ZabActions } from "./actions.ts";
import type { Elections } from "./elections.ts";
import { ghostWith } from "./ghost.ts";
import {
  ACTION_KINDS,
  type ActionKind,
  budgetOf,
  kindOfAction,
  serverOfAction,
  type ZabBounds,
  ZabLayout,
} from "./layout.ts";
import { NO_LINKS } from "./links.ts";
import { ZabMachines } from "./machines.ts";
import { PartialOrderReduction } from "./partial-order-reduction.ts";
import { changeTo } from "./server/configurations.ts";
import { diskWith, WIPED_DISK } from "./server/model-disk.ts";

export interface EnsembleOptions {
  readonly bounds: ZabBounds;
  readonly properties: ZabProperties;
  /** Whether every receipt of a packet is a step of its own: turns partial-order reduction off. */
  readonly everyTake: boolean;
  readonly elections: Elections;
  /** Number of words in a state, if there are others after the ensemble's. */
  readonly width?: number;
}

export class Ensemble {
  readonly at: ZabLayout;
  readonly machines: ZabMachines;
  readonly states: AbstractStates;
  readonly actions: ZabActions;
  readonly #bounds: ZabBounds;

  constructor({ bounds, properties, everyTake, elections, width }: EnsembleOptions) {
    this.#bounds = bounds;
    this.at = new ZabLayout(bounds.servers);
    this.machines = new ZabMachines(bounds, this.at, elections, width);

    const { ghosts, quorum } = this.machines;
    this.states = new AbstractStates(properties, quorum, bounds.epochs, (ghost) =>
      ghosts.snapshots.get(ghost),
    );

    const quiet = everyTake ? null : new PartialOrderReduction(this.machines, this.states);
    this.actions = new ZabActions(this.machines, bounds, quiet, elections);
  }

  /** All servers have started and look for a leader. */
  start(words: Words): void {
    const { at, machines } = this;
    const { history: txns, membership, seemsNew, apacheLearners } = this.#bounds;

    // The txns of epoch 1 that exist before the run. Their values differ from those of the run's
    // writes.
    const values = membership === undefined ? [] : [changeTo(membership.voters)];
    for (let i = 0; i < txns; i++) values.push(100 + i);
    const history = values.map((value, i) => [makeZxid(1, i + 1), value] as const);
    const epoch = (history.length === 0 ? 0 : 1) as Epoch;

    // One server may have logged a change of the configuration that was never committed.
    const ahead = membership?.ahead;
    const uncommitted =
      ahead === undefined
        ? []
        : [[makeZxid(1, values.length + 1), changeTo(ahead.change)] as const];

    // To agree on an id and a secret doubles the states, so only a new ensemble has to do that.
    const shared = !(seemsNew && epoch === 0) && {
      identity: { id: "0".repeat(16), proposedIn: null },
      secret: { key: "0".repeat(64), isInUse: !apacheLearners },
    };

    for (let id = 1; id <= at.servers; id++) {
      const log = id === ahead?.server ? [...history, ...uncommitted] : history;
      const epochMetadata =
        membership === undefined ? null : JSON.stringify([{ voters: membership.voters }]);
      const disk =
        membership?.fresh.includes(id) === true
          ? WIPED_DISK
          : { ...diskWith(log, epoch), epochMetadata, ...shared };
      words[id - 1] = machines.servers.started(id as ServerId, disk);
    }

    for (let pair = 0; pair < at.pairs; pair++) {
      words[at.servers + pair] = machines.links.snapshots.intern(NO_LINKS);
    }
    words[at.ghost] = machines.ghosts.snapshots.intern(ghostWith(history, uncommitted));
    words[at.budget] = budgetOf(this.#bounds);
  }

  /**
   * Brings some servers to the broadcast phase if the bounds require it, so that the search need
   * not explore every way to get there.
   */
  bringUp(words: Words): void {
    if (this.#bounds.serving === 0) return;

    servingStartState(words, this.#bounds, (state, emit) => this.actions.successors(state, emit));
  }

  /** Fills `state` with what the properties read of `words`. */
  read<State extends ZabState>(words: Words, state: State): State {
    const { at, machines, states } = this;
    for (let i = 0; i < at.servers; i++) {
      state.views[i] = machines.viewNumber(words[i] as number, states);
    }
    state.ghost = words[at.ghost] as number;
    state.judgement = UNKNOWN;
    state.words = words;
    return state;
  }
}

/** Steps that follow without a fault once a server leads. */
const FAULTLESS_STEPS: readonly ActionKind[] = [
  "connect",
  "log synced",
  "epoch written",
  "log truncated",
  "snapshot step",
  "leader takes",
  "learner takes",
  "hear",
  "wait's end",
];

const LEADER = 0;

/**
 * Turns `words` into a state in which the first server leads, others follow it, and nothing is in
 * transit. It executes an election, lets the followers join, and takes further steps until none is
 * left.
 */
function servingStartState(
  words: Words,
  { serving }: ZabBounds,
  successors: (words: Words, emit: EmitSuccessor) => void,
): void {
  let elected = false;
  const isWanted = (action: number): boolean => {
    const kind = ACTION_KINDS[kindOfAction(action)] as ActionKind;
    // The first election that is emitted is that by the servers with the lowest numbers.
    if (kind === "elect") return !elected && serverOfAction(action) === LEADER;
    if (kind === "join") return serverOfAction(action) < serving;
    return FAULTLESS_STEPS.includes(kind);
  };

  const next = new Int32Array(words.length);
  for (;;) {
    let found = -1;
    successors(words, (successor, action) => {
      if (found !== -1 || !isWanted(action)) return;
      found = action;
      if (ACTION_KINDS[kindOfAction(action)] === "elect") elected = true;
      next.set(successor);
    });
    if (found === -1) return;

    words.set(next);
  }
}
