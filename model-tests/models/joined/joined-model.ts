/**
 * The "joined" model runs elections and Zab together: the ensemble of ../zab, with production's
 * fast leader election (../election) instead of the oracle. It checks the properties of both, and
 * finds bugs in what the two tell each other.
 */

import { coverageOf } from "../../../harness/chart-coverage.ts";
import {
  type Decision,
  ELECTION_GOALS,
  type ElectionHistory,
  type ElectionServer,
  type ElectionView,
} from "../../../spec/invariants/election.invariants.ts";
import {
  ZAB_GOALS,
  ZAB_INVARIANTS,
  ZAB_LIVENESS,
  ZAB_STEP_INVARIANTS,
} from "../../../spec/invariants/zab.invariants.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import type { Epoch, ServerId, Zxid } from "../../../spec/vocabulary.ts";
import type { Model, StateProperty } from "../../model-checker/model.ts";
import {
  channelsOf,
  chartsOf,
  type ElectionGoal,
  electionProperties,
  voteText,
} from "../election/election-model.ts";
import { ElectionNet } from "../election/election-net.ts";
import { ZabState } from "../zab/abstract.ts";
import { Ensemble } from "../zab/ensemble.ts";
import {
  ACTION_KINDS,
  isFault,
  kindOfAction,
  parameterOfAction,
  type ZabBounds,
  ZabLayout,
} from "../zab/layout.ts";
import { zabTraceDisplay } from "../zab/trace-display.ts";
import { boundsText } from "../zab/zab-model.ts";
import { type VoteBounds, VotedElections } from "./voted-elections.ts";

export interface JoinedBounds extends ZabBounds, VoteBounds {
  /** AllServersConverge is only required from states in which this many rounds are left. */
  readonly spareRounds: number;
}

export interface JoinedModelOptions {
  readonly bounds: JoinedBounds;
  /** Names of the goals, both of Zab and of elections. */
  readonly goals?: readonly string[];
  /**
   * Whether to check AllServersConverge, which needs memory for every step; disabled for the
   * largest runs. Default true.
   */
  readonly liveness?: boolean;
}

/** A state as read by the properties of Zab and of elections. */
class JoinedState extends ZabState implements ElectionView {
  quorum: QuorumConfig = { voters: [] };
  readonly servers: ElectionServer[] = [];
  readonly histories: ElectionHistory[] = [];

  historyOf(server: ServerId): ElectionHistory {
    return this.histories[server - 1] as ElectionHistory;
  }
}

export function joinedModel(options: JoinedModelOptions): Model<JoinedState> {
  const { bounds, goals = [], liveness = true } = options;

  // The words of the election follow those of the ensemble.
  const at = new ZabLayout(bounds.servers);
  const quorum: QuorumConfig = {
    voters: Array.from({ length: bounds.servers }, (_, i) => (i + 1) as ServerId),
  };
  const net = new ElectionNet({ quorum, size: bounds.servers, at: at.width });
  const elections = new VotedElections(net, bounds, at);
  const width = at.width + net.width;

  const properties = {
    always: ZAB_INVARIANTS,
    neverStep: ZAB_STEP_INVARIANTS,
    sometimes: ZAB_GOALS.filter(({ name }) => goals.includes(name)),
  };
  const ensemble = new Ensemble({ bounds, properties, everyTake: false, elections, width });
  const { machines, states, actions } = ensemble;
  const zab = states.properties;

  const votes = electionProperties<JoinedState>({
    goals: ELECTION_VIEW_GOALS.filter(({ name }) => goals.includes(name)),
    decisionOf: (action): Decision | null =>
      IS_VOTE[kindOfAction(action)] ? net.voters.decision(parameterOfAction(action)) : null,
  });

  const scratch = new Int32Array(width);
  const zabDisplay = zabTraceDisplay(machines, at);

  return {
    name: "joined",
    width,
    initial: (emit) => {
      ensemble.start(scratch);
      elections.start(scratch, (server) => machines.serverInfo(scratch[server] as number).vote);
      ensemble.bringUp(scratch);
      emit(scratch);
    },
    successors: (words, emit) => actions.successors(words, emit),
    decode: (words, reuse) => {
      const state = ensemble.read(words, reuse ?? new JoinedState(states, at.servers));
      state.quorum = quorum;
      for (let i = 0; i < at.servers; i++) {
        const { vote, historyEpoch } = machines.serverInfo(words[i] as number);
        state.servers[i] = net.server(words, i);
        state.histories[i] = { currentEpoch: historyEpoch as Epoch, lastZxid: vote.zxid as Zxid };
      }
      return state;
    },
    properties: {
      always: [...zab.always, ...votes.always],
      neverStep: [...zab.neverStep, ...votes.neverStep],
      sometimes: [...zab.sometimes, ...votes.sometimes],
      reachable: liveness ? ZAB_LIVENESS.map((goal) => caughtUp(goal, bounds)) : [],
    },
    actionKinds: ACTION_KINDS,
    kindOf: kindOfAction,
    isFault,
    coverage: () =>
      coverageOf([
        machines.charts.peer.coverage,
        machines.charts.handler.coverage,
        net.voters.chart.coverage,
      ]),
    display: {
      ...zabDisplay,
      facts: (state) => {
        const facts = new Map(zabDisplay.facts(state));
        for (const { self, phase, round, vote } of state.servers) {
          facts.set(
            `s${self}.vote`,
            phase === "idle" ? "down" : `${phase}, round ${round}, for ${voteText(vote)}`,
          );
        }
        return facts;
      },
      charts: (state) => [
        ...(zabDisplay.charts?.(state) ?? []),
        ...chartsOf(net, state.words, (i) => `s${i + 1} election`),
      ],
      channels: (state) => [...zabDisplay.channels(state), ...channelsOf(net, state.words)],
    },
  };
}

const ELECTION_VIEW_GOALS: readonly ElectionGoal[] = Object.values(ELECTION_GOALS);

/** By kind of action: whether it is a step of the election, whose parameter is a decision. */
const IS_VOTE = ACTION_KINDS.map((_, kind) => kind >= ACTION_KINDS.indexOf("start"));

/** Convergence may need another election, so it is only required while rounds are left. */
function caughtUp(
  { id, name, holds }: (typeof ZAB_LIVENESS)[number],
  { rounds, spareRounds }: JoinedBounds,
): StateProperty<JoinedState> {
  return {
    name: `${id} ${name}`,
    holds: ({ view }) => holds(view),
    applies: ({ servers }) => servers.every(({ round }) => round <= rounds - spareRounds),
  };
}

export function joinedBoundsText(bounds: JoinedBounds): string {
  const { late, rounds, prompt } = bounds;
  const more = [
    ...late.map((id) => `server ${id} starts later`),
    `<= ${rounds} rounds`,
    ...(prompt ? ["settled servers hear at once"] : []),
  ];
  return [boundsText(bounds), ...more].join(", ");
}
