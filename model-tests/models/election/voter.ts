/**
 * Production's election role (src/server/replication/election/election-role.ts) as a memoised state
 * machine for the models. States, events, messages and decisions have integer ids, and the role's
 * code runs only once for each pair of a state and an event.
 */

import type { StateValueFrom } from "xstate";
import type { ElectionContext, ElectionEvent } from "../../../spec/election/counting.ts";
import {
  electionMachine,
  MIN_NOTIFICATION_INTERVAL_MS,
} from "../../../spec/election/election.machine.ts";
import type { Ballot } from "../../../spec/election/vote-order.ts";
import type {
  Decision,
  ElectionServer,
  ReceivedVote,
} from "../../../spec/invariants/election.invariants.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import type { PeerState, ServerId, Vote } from "../../../spec/vocabulary.ts";
import { assert } from "../../../src/common/assert.ts";
import { ElectionRole } from "../../../src/server/replication/election/election-role.ts";
import {
  ChartMachine,
  type ChartState,
  type TimerFired,
} from "../../model-checker/chart-machine.ts";
import { InternPool } from "../../model-checker/intern-pool.ts";
import { LocalMachine } from "../../model-checker/local-machine.ts";
import { StoredCharts } from "../zab/server/chart-slot.ts";

/** The last message from one server to another. */
export interface Message {
  readonly state: PeerState;
  readonly vote: Vote;
}

/** Outputs of a step; `message` and `decision` are ids in the pools. */
export type VoterOutput =
  | { readonly type: "sends"; readonly to: ServerId; readonly message: number }
  | { readonly type: "decides"; readonly decision: number }
  | { readonly type: "outvoted" };

type ElectionChart = typeof electionMachine;
type VoterEvent = ElectionEvent | TimerFired;

/** The machine that all servers of a model share; a server's id is part of its state. */
export class Voters {
  readonly chart: ChartMachine<ElectionChart>;
  readonly machine: LocalMachine<ChartState, VoterEvent, VoterOutput>;
  readonly messages = new InternPool<Message | null>("messages", JSON.stringify);
  readonly #decisions = new InternPool<Decision | null>("decisions", JSON.stringify);

  readonly #quorum: QuorumConfig;

  // Caches, by the id of a state.
  readonly #greetings: number[] = [];
  readonly #views: ElectionServer[] = [];
  readonly #timers: (readonly { readonly id: string; readonly event: number }[])[] = [];

  /** Notification events by sender and message. */
  readonly #notifications = new Map<number, number>();

  constructor(quorum: QuorumConfig) {
    this.#quorum = quorum;
    this.chart = new ChartMachine(electionMachine);
    this.machine = new LocalMachine({
      name: "voters",
      snapshotKey: JSON.stringify,
      eventKey: JSON.stringify,
      step: (state, event) =>
        this.#run(contextOf(state).self, state, ({ chart }) => chart.send(event as ElectionEvent)),
    });

    // Id 0 of each pool means that nothing was sent or decided.
    this.messages.intern(null);
    this.#decisions.intern(null);
  }

  /** The id of the state of a server that has not started. */
  idle(self: ServerId): number {
    return this.machine.snapshots.intern(this.#run(self, null, ({ chart }) => chart.start()).next);
  }

  event(event: VoterEvent): number {
    return this.machine.events.intern(event);
  }

  /** The id of the event with which a server receives this message. */
  notification(from: ServerId, message: number): number {
    const key = message * 64 + from;
    const known = this.#notifications.get(key);
    if (known !== undefined) return known;

    const { vote, state } = this.messages.get(message) as Message;
    const made = this.event({ type: "NOTIFICATION", from, vote, state });
    this.#notifications.set(key, made);
    return made;
  }

  /**
   * Id of the message with which a new channel begins instead of the latest one; 0 if there is
   * none.
   */
  greeting(state: number): number {
    const chart = this.machine.snapshots.get(state);
    if (this.#greetings[state] === undefined) {
      this.#run(contextOf(chart).self, chart, (role) => {
        this.#greetings[state] = this.messages.intern(role.greeting);
      });
    }
    return this.#greetings[state] as number;
  }

  decision(number: number): Decision | null {
    return this.#decisions.get(number);
  }

  /** Timers that may fire now. */
  timers(state: number): readonly { readonly id: string; readonly event: number }[] {
    const known = this.#timers[state];
    if (known !== undefined) return known;

    const { armed } = this.machine.snapshots.get(state);
    const made = armed.map(({ id }) => ({ id, event: this.event({ type: "TIMER_FIRED", id }) }));
    this.#timers[state] = made;
    return made;
  }

  unreachable(state: number): readonly ServerId[] {
    return contextOf(this.machine.snapshots.get(state)).unreachable;
  }

  /** What the invariants see of a server in this state. */
  view(state: number): ElectionServer {
    const known = this.#views[state];
    if (known !== undefined) return known;

    const chart = this.machine.snapshots.get(state);
    const { self, round, proposal, ballots, outOfElection } = contextOf(chart);
    const made: ElectionServer = {
      self,
      phase: phaseOf(chart),
      round,
      vote: proposal,
      ballots: receivedVotes(ballots),
      outOfElection: receivedVotes(outOfElection),
    };
    this.#views[state] = made;
    return made;
  }

  /** Executes one step of a real ElectionRole, starting from `state`; null: from its start. */
  #run(self: ServerId, state: ChartState | null, step: (role: ElectionRole) => void) {
    const outputs: VoterOutput[] = [];
    const stored = new Map(state === null ? [] : [["election", state]]);
    const charts = new StoredCharts({ election: this.chart }, stored, (text) =>
      assert(false, text),
    );

    const role: ElectionRole = new ElectionRole({
      self,
      quorum: this.#quorum,
      charts,
      notifications: {
        connect: () => {},
        send: (to, state, vote) => {
          outputs.push({ type: "sends", to, message: this.messages.intern({ state, vote }) });
        },
      },
      elected: () => {
        const { round, proposal: vote, ballots, outOfElection } = role.chart.context;
        const decision = {
          self,
          round,
          vote,
          ballots: receivedVotes(ballots),
          outOfElection: receivedVotes(outOfElection),
        };
        outputs.push({ type: "decides", decision: this.#decisions.intern(decision) });
      },
      outvoted: () => {
        outputs.push({ type: "outvoted" });
      },
    });

    step(role);
    return { next: withoutDeadMemory(charts.slot("election").stored), outputs };
  }
}

function contextOf(state: ChartState): ElectionContext {
  return state.context as ElectionContext;
}

function phaseOf(state: ChartState): ElectionServer["phase"] {
  const value = state.value as StateValueFrom<typeof electionMachine>;
  if (value === "idle") return "idle";
  return typeof value === "object" && "settled" in value ? "settled" : "looking";
}

function receivedVotes(ballots: Readonly<Record<number, Ballot>>): ReceivedVote[] {
  return Object.entries(ballots).map(([from, { state, vote }]) => ({
    from: Number(from) as ServerId,
    state,
    vote,
  }));
}

/**
 * Removes data that no later step reads: waiting times, the order in which channels ended, and, if
 * the election has finished, all received votes.
 */
function withoutDeadMemory(state: ChartState): ChartState {
  const context = contextOf(state);
  const settled = phaseOf(state) !== "looking";
  const kept: ElectionContext = {
    ...context,
    resendIntervalMs: MIN_NOTIFICATION_INTERVAL_MS,
    unreachable: [...context.unreachable].sort(),
    // The round in `initialVote` is always overwritten before it is read.
    initialVote: { ...(settled ? context.proposal : context.initialVote), electionEpoch: 0 },
    ...(settled ? { ballots: {}, outOfElection: {} } : {}),
  };
  return { ...state, context: kept };
}
