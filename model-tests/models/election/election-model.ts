/**
 * The model of fast leader election without the rest of Zab. It combines the steps of
 * election-system.ts with the election's properties (spec/invariants/election.invariants.ts) and
 * with the texts for counterexamples. The joined model reuses the last two.
 */

import { coverageOf } from "../../../harness/chart-coverage.ts";
import {
  type Decision,
  ELECTION_INVARIANTS,
  ELECTION_STEP_INVARIANTS,
  type ElectionHistory,
  type ElectionServer,
  type ElectionView,
  EVERYONE_SETTLES,
} from "../../../spec/invariants/election.invariants.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import type { ServerId, Vote } from "../../../spec/vocabulary.ts";
import {
  always,
  type ChannelPicture,
  type ChartPicture,
  type Model,
  neverStep,
  type StateProperty,
  sometimes,
  type Words,
} from "../../model-checker/model.ts";
import type { ElectionNet } from "./election-net.ts";
import {
  ACTIONS,
  type Action,
  actionOf,
  type ElectionBounds,
  ElectionSystem,
  epochOfWord,
  FAULTS,
  zxidOfWord,
} from "./election-system.ts";

/** A situation that a search must reach in some state, or its bounds are too small. */
export interface ElectionGoal {
  readonly id: string;
  readonly name: string;
  holds(view: ElectionView): boolean;
}

export interface ElectionModelOptions {
  readonly name: string;
  readonly bounds: ElectionBounds;
  readonly goals?: readonly ElectionGoal[];
  /**
   * Whether to check AllServersDecide, which needs memory for every step; disabled for the largest
   * runs. Default true.
   */
  readonly liveness?: boolean;
}

/** A state, as the properties read it. */
export class ElectionState implements ElectionView {
  readonly quorum: QuorumConfig;
  readonly servers: ElectionServer[] = [];
  readonly histories: number[] = [];
  readonly words: Words;

  constructor(quorum: QuorumConfig, width: number) {
    this.quorum = quorum;
    this.words = new Int32Array(width);
  }

  historyOf(server: ServerId): ElectionHistory {
    const word = this.histories[server - 1] as number;
    return { currentEpoch: epochOfWord(word), lastZxid: zxidOfWord(word) };
  }
}

export function electionModel(options: ElectionModelOptions): Model<ElectionState> {
  const { name, bounds, goals = [], liveness = true } = options;
  const system = new ElectionSystem(bounds);
  const { size, voters } = system;
  const decisionOf = (action: number): Decision | null =>
    voters.decision(actionOf(action).decision);

  const decode = (words: Words, reuse: ElectionState | undefined): ElectionState => {
    const state = reuse ?? new ElectionState(system.quorum, system.width);
    state.words.set(words);
    for (let i = 0; i < size; i++) {
      state.servers[i] = system.server(words, i);
      state.histories[i] = system.history(words, i);
    }
    return state;
  };

  return {
    name,
    width: system.width,
    initial: (emit) => system.initial(emit),
    successors: (words, emit) => system.successors(words, emit),
    decode,
    properties: {
      ...electionProperties<ElectionState>({ goals, decisionOf }),
      reachable: liveness ? [settles(title(EVERYONE_SETTLES), bounds)] : [],
    },
    actionKinds: ACTIONS,
    kindOf: (action) => action & 15,
    isFault: (action) => FAULTS.includes(actionOf(action).kind),
    coverage: () => coverageOf([voters.chart.coverage]),
    display: {
      lanes: Array.from({ length: size }, (_, i) => `server ${i + 1}`),
      describe: (action) => {
        const what = actionOf(action);
        return { text: textOf(what), lane: what.server };
      },
      facts: factsOf,
      charts: ({ words }) => chartsOf(system.net, words, (i) => `server ${i + 1}`),
      channels: (state) => channelsOf(system.net, state.words),
    },
  };
}

const title = ({ id, name }: { readonly id: string; readonly name: string }): string =>
  `${id} ${name}`;

export interface ElectionPropertyOptions {
  readonly goals: readonly ElectionGoal[];
  /** The decision made by a step. */
  readonly decisionOf: (action: number) => Decision | null;
}

/** Properties of elections, used by all models that contain them. */
export function electionProperties<State extends ElectionView>({
  goals,
  decisionOf,
}: ElectionPropertyOptions) {
  return {
    always: ELECTION_INVARIANTS.map((one) =>
      always<State>(title(one), (state) => one.holds(state)),
    ),
    neverStep: ELECTION_STEP_INVARIANTS.map((one) =>
      neverStep<State>(title(one), (before, after, action) =>
        one.happens({ before, after, decision: decisionOf(action) }),
      ),
    ),
    sometimes: goals.map((one) => sometimes<State>(title(one), (state) => one.holds(state))),
  };
}

/** Only required while rounds are left: otherwise servers cannot start another election. */
function settles(
  name: string,
  { rounds, spareRounds }: ElectionBounds,
): StateProperty<ElectionState> {
  return {
    name,
    holds: (state) => EVERYONE_SETTLES.holds(state),
    applies: (state) =>
      state.servers.every(({ round }) => round <= rounds - spareRounds) &&
      EVERYONE_SETTLES.applies(state),
  };
}

function textOf({ kind, server, other }: Action): string {
  const here = server + 1;
  const there = other + 1;

  switch (kind) {
    case "Deliver":
      return `server ${here} hears server ${there}`;
    case "Connect":
      return `a channel between servers ${here} and ${there} comes up`;
    case "Break":
      return `the channel between servers ${here} and ${there} breaks`;
    case "NoticeDown":
      return `server ${here} finds server ${there} out of reach`;
    case "Repeat":
      return `server ${here} repeats itself`;
    case "EndWait":
      return `server ${here} has waited long enough`;
    case "LookAnew":
      return `server ${here} has nobody to follow and looks anew`;
    case "Establish":
      return `server ${here} is in a new epoch`;
    case "Start":
      return `server ${here} starts`;
    case "Crash":
      return `server ${here} crashes`;
  }
}

export function voteText({ leader, peerEpoch, zxid, electionEpoch }: Vote): string {
  return `${leader} (epoch ${peerEpoch}, zxid ${zxid}) in round ${electionEpoch}`;
}

/** The state of each server's election chart, for the page of a counterexample. */
export function chartsOf(
  net: ElectionNet,
  words: Words,
  nameOf: (server: number) => string,
): ChartPicture[] {
  return Array.from({ length: net.size }, (_, lane) => {
    const { value } = net.voters.machine.snapshots.get(net.state(words, lane));
    return { name: nameOf(lane), lane, chart: "election", value };
  });
}

function factsOf(state: ElectionState): Map<string, string> {
  const facts = new Map<string, string>();
  for (const { self, phase, round, vote } of state.servers) {
    facts.set(
      `server ${self}`,
      phase === "idle" ? "down" : `${phase}, round ${round}, votes ${voteText(vote)}`,
    );
    const { currentEpoch, lastZxid } = state.historyOf(self);
    facts.set(`disk ${self}`, `epoch ${currentEpoch}, zxid ${lastZxid}`);
  }
  return facts;
}

/** The votes in transit. */
export function channelsOf(net: ElectionNet, words: Words): ChannelPicture[] {
  const pictures: ChannelPicture[] = [];
  for (let from = 0; from < net.size; from++) {
    for (let to = 0; to < net.size; to++) {
      const message = from === to ? null : net.voters.messages.get(net.underWay(words, from, to));
      if (message === null) continue;
      pictures.push({ from, to, packets: [`${message.state} ${voteText(message.vote)}`] });
    }
  }
  return pictures;
}

export function electionBoundsText(bounds: ElectionBounds): string {
  const {
    voters,
    observers,
    asleep,
    histories,
    start,
    crashes,
    breaks,
    epochs,
    rounds,
    timersOutlastMessages,
  } = bounds;

  const combinations = histories.reduce((product, { length }) => product * length, 1);
  const text = [
    `${voters} voters`,
    observers > 0 ? `${observers} observer` : "",
    asleep > 0 ? `${asleep} of them never up` : "",
    combinations === 1 ? "1 history" : `${combinations} histories`,
    start === "apart" ? "starting in any order" : "",
    crashes > 0 ? `${crashes} crash` : "",
    breaks > 0 ? `${breaks} break` : "",
    epochs > 0 ? `${epochs} new epoch` : "",
    `<= ${rounds} rounds`,
    timersOutlastMessages ? "timers outlast messages" : "",
  ];
  return text.filter((part) => part !== "").join(", ");
}
