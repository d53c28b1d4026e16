/**
 * Mutants of fast leader election: known bugs, as variants of production's election chart. `killer`
 * is the property that must detect a mutant, and `depth` the length of the shortest counterexample.
 */

import { assign } from "xstate";
import {
  beatsProposal,
  type ElectionContext,
  type ElectionEvent,
} from "../../spec/election/counting.ts";
import { electionMachine } from "../../spec/election/election.machine.ts";
import { beats, sameSettledVote, sameVote } from "../../spec/election/vote-order.ts";
import { ELECTION_GOALS } from "../../spec/invariants/election.invariants.ts";
import { isQuorum, isVoter } from "../../spec/quorum.ts";
import type { Epoch } from "../../spec/vocabulary.ts";
import type { Mutant } from "../checker/search.ts";
import { electionBoundsText, electionModel } from "../models/election/election-model.ts";
import { CALM, MIXED } from "../models/election/election-searches.ts";
import type { ElectionBounds } from "../models/election/election-system.ts";
import type { ElectionChart } from "../models/election/voter.ts";
import { type ChartNode, changed } from "./chart-variants.ts";

interface ElectionMutant {
  readonly story: string;
  readonly chart: ElectionChart;
  readonly bounds?: Partial<ElectionBounds>;
  readonly killer: string;
  readonly depth: number;
  /** Whether to check only the assigned property, because another one fails in fewer steps. */
  readonly checksKillerOnly?: boolean;
}

const SMALL: ElectionBounds = { ...CALM, histories: MIXED, timersOutlastMessages: true };

function mutant(
  name: string,
  { chart, bounds, checksKillerOnly, ...known }: ElectionMutant,
): Mutant {
  const all = { ...SMALL, ...bounds };
  const goals = Object.values(ELECTION_GOALS);
  const load = async () => {
    const only = checksKillerOnly === true ? known.killer : undefined;
    return electionModel({
      name,
      bounds: all,
      chart,
      goals: checksKillerOnly === true ? goals : [],
      only,
    });
  };
  return { name, bounds: electionBoundsText(all), load, ...known };
}

/** What xstate passes to a guard or an assignment. */
type Step = { readonly context: ElectionContext; readonly event: ElectionEvent };
type Assigner = (step: Step) => Partial<ElectionContext>;
interface Transition {
  readonly guard?: string;
  readonly actions?: unknown;
  readonly [key: string]: unknown;
}

/** The production chart with other guards. */
function guarded(guards: Readonly<Record<string, (step: Step) => boolean>>): ElectionChart {
  return electionMachine.provide({ guards } as never) as ElectionChart;
}

/** Changes the result of an `assign` action of the chart. */
function reassigned(
  action: unknown,
  change: (made: Partial<ElectionContext>, step: Step) => Partial<ElectionContext>,
) {
  const production = (action as { readonly assignment: Assigner }).assignment;
  return assign((args) => {
    const step = args as unknown as Step;
    return change(production(step), step) as never;
  });
}

/** Changes one transition of a node, identified by its guard. */
function transitionWith(
  node: ChartNode,
  event: string,
  guard: string,
  change: (old: Transition) => Transition,
): void {
  const transitions = node.on?.[event] as Transition[];
  node.on = {
    ...node.on,
    [event]: transitions.map((old) => (old.guard === guard ? change(old) : old)),
  };
}

/**
 * The node's child states without their transitions, so that the node handles every notification.
 */
const withoutAnswers = ({ states = {} }: ChartNode): Record<string, ChartNode> =>
  Object.fromEntries(Object.entries(states).map(([name, state]) => [name, { ...state, on: {} }]));

/** The step's notification if its sender is in one of these states; otherwise null. */
const notificationFrom = ({ event }: Step, ...states: string[]) =>
  event.type === "NOTIFICATION" && states.includes(event.state) ? event : null;

const isForVoter = ({ context, event }: Step) =>
  event.type === "NOTIFICATION" && isVoter(context.quorum, event.vote.leader);

const unanimous = ({ context }: Step): boolean =>
  context.quorum.voters.every((id) => {
    const ballot = context.ballots[id];
    return ballot !== undefined && sameVote(ballot.vote, context.proposal);
  });

export const ELECTION_MUTANTS: readonly Mutant[] = [
  mutant("election: a smaller vote is adopted", {
    story: "A server adopts each vote that it receives, even one that is smaller than its own.",
    chart: changed(
      electionMachine.provide({
        guards: {
          betterVoteOfThisRound: ({ context, event }) => {
            const notification = notificationFrom({ context, event }, "LOOKING");
            return notification !== null && notification.vote.leader !== context.proposal.leader;
          },
        },
      }) as ElectionChart,
      {
        looking: (node) =>
          transitionWith(node, "NOTIFICATION", "betterVoteOfThisRound", (old) => {
            const [assigned, ...rest] = old.actions as unknown[];
            const adopting = reassigned(assigned, (made, { event }) =>
              event.type === "NOTIFICATION" ? { ...made, proposal: event.vote } : made,
            );
            return { ...old, actions: [adopting, ...rest] };
          }),
      },
    ),
    killer: "E1 VoteNeverShrinks",
    depth: 2,
  }),
  mutant("election: a server settles with its own vote", {
    story: "The server stops looking without waiting for a quorum.",
    chart: guarded({ quorumReached: () => true, quorumLost: () => false }),
    killer: "E2 DecidesWithQuorum",
    depth: 4,
  }),
  mutant("election: a server decides after it has lost its quorum", {
    story:
      "Found by this model: " +
      "a voter changed its vote while the server waited, and the server decided nevertheless.",
    chart: guarded({ quorumLost: () => false }),
    bounds: { timersOutlastMessages: false },
    killer: "E2 DecidesWithQuorum",
    depth: 7,
  }),
  mutant("election: followers' votes suffice without the leader's", {
    story:
      "A server joins a leader that has not confirmed itself that it leads: " +
      "it may be dead, or be this server.",
    chart: guarded({
      quorumFollowsALeader: ({ context, event }) => {
        const notification = notificationFrom({ context, event }, "FOLLOWING", "LEADING");
        if (notification === null) return false;
        const ballots = {
          ...context.outOfElection,
          [notification.from]: { vote: notification.vote, state: notification.state },
        };
        return isQuorum(context.quorum, (id) => {
          const ballot = ballots[id];
          return ballot !== undefined && sameSettledVote(ballot.vote, notification.vote);
        });
      },
    }),
    bounds: { crashes: 1 },
    killer: "E2 JoinsConfirmedLeader",
    depth: 14,
  }),
  mutant("election: a vote changes after the election has ended", {
    story:
      "A server that has decided receives a better vote and adopts it, " +
      "while its peer already connects to the old leader.",
    chart: changed(electionMachine, {
      settled: (node) => {
        const better = {
          guard: ({ context, event }: Step) => {
            const notification = notificationFrom({ context, event }, "LOOKING");
            return (
              notification !== null && beats(context.quorum, notification.vote, context.proposal)
            );
          },
          actions: assign(
            ({ event }) => (event.type === "NOTIFICATION" ? { proposal: event.vote } : {}) as never,
          ),
        };
        node.on = {
          ...node.on,
          NOTIFICATION: [better, ...((node.on?.["NOTIFICATION"] ?? []) as unknown[])],
        };
        node.states = withoutAnswers(node);
      },
    }),
    killer: "E2 DecidedVoteUnchanged",
    depth: 8,
  }),
  mutant("election: votes carry the election epoch instead of the peer epoch", {
    story:
      "The server confuses the two epochs of a vote: " +
      "it sends its election round instead of its history's epoch.",
    chart: changed(electionMachine, {
      looking: (node) => {
        const [assigned, ...rest] = node.entry as unknown[];
        const mixed = reassigned(assigned, (made, { context }) => {
          if (made.proposal === undefined) return made;
          const vote = { ...made.proposal, peerEpoch: made.proposal.electionEpoch as Epoch };
          const ballots = { [context.self]: { vote, state: "LOOKING" as const } };
          return { ...made, initialVote: vote, proposal: vote, ballots };
        });
        node.entry = [mixed, ...rest];
      },
    }),
    killer: "E3 ElectedIsMostRecent",
    depth: 3,
  }),
  mutant("election: observers are counted", {
    story: "The votes of all servers are counted, also of those that are not voters.",
    chart: guarded({
      voteOfThisRound: (step) => notificationFrom(step, "LOOKING") !== null && isForVoter(step),
    }),
    bounds: { voters: 2, observers: 1 },
    killer: "E4 OnlyVotersCount",
    depth: 4,
  }),
  mutant("election: the logical clock goes back", {
    story:
      "As in Apache ZooKeeper: " +
      "a server that joins a running ensemble adopts its round, even if its own round is later.",
    chart: changed(electionMachine, {
      looking: (node) =>
        transitionWith(node, "NOTIFICATION", "quorumFollowsALeader", (old) => ({
          ...old,
          actions: reassigned(old.actions, (made, { event }) =>
            event.type === "NOTIFICATION" ? { ...made, round: event.vote.electionEpoch } : made,
          ),
        })),
    }),
    killer: "E5 ClockNeverGoesBack",
    depth: 11,
  }),
  mutant("election: a vote of an earlier round is counted", {
    story: "A delayed vote of the previous election replaces this round's vote of the same server.",
    chart: guarded({
      voteOfOlderRound: () => false,
      betterVoteOfThisRound: (step) => {
        const notification = notificationFrom(step, "LOOKING");
        return notification !== null && beatsProposal(step.context, notification);
      },
      voteOfThisRound: (step) => notificationFrom(step, "LOOKING") !== null,
    }),
    killer: "E5 BallotsOfThisRound",
    depth: 5,
  }),
  mutant("election: a server that has decided answers nobody", {
    story:
      "ZOOKEEPER-569, -1419: " +
      "a server that is looking on its own never learns that an ensemble exists.",
    chart: changed(electionMachine, {
      settled: (node) => {
        node.on = { ...node.on, NOTIFICATION: {} };
        node.states = withoutAnswers(node);
      },
    }),
    bounds: { start: "apart" },
    killer: "E6 AllServersDecide",
    depth: 9,
  }),
  mutant("election: followers do not report the new epoch", {
    story:
      "ZOOKEEPER-1732: followers' votes keep the election's epoch, but the leader's does not, " +
      "so a new server finds no quorum.",
    chart: changed(electionMachine, {
      settled: (node) => {
        const established = node.on?.["EPOCH_ESTABLISHED"] as Transition;
        const leads = ({ context }: Step) => context.proposal.leader === context.self;
        node.on = { ...node.on, EPOCH_ESTABLISHED: [{ ...established, guard: leads }, {}] };
      },
    }),
    bounds: { start: "apart", epochs: 1 },
    killer: "E6 AllServersDecide",
    depth: 10,
  }),
  mutant("election: all voters must agree", {
    story: "A quorum consists of all voters: if one server is down, nobody can be elected.",
    chart: guarded({ quorumReached: unanimous, quorumLost: (step) => !unanimous(step) }),
    bounds: { start: "apart" },
    killer: "E7 QuorumWithoutOne",
    depth: 36,
    checksKillerOnly: true,
  }),
];
