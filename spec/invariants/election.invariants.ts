/**
 * Properties of elections (E1 to E7 in the project's list), for the states of the election model.
 * The comparison of votes is implemented independently here.
 */

import type { QuorumConfig } from "../quorum.ts";
import { isQuorum, isVoter } from "../quorum.ts";
import type { Epoch, PeerState, ServerId, Vote, Zxid } from "../vocabulary.ts";

/** The content of a server's disk. */
export interface ElectionHistory {
  readonly currentEpoch: Epoch;
  readonly lastZxid: Zxid;
}

export interface ElectionServer {
  readonly self: ServerId;
  /** idle: the server is down or has not started yet. */
  readonly phase: "idle" | "looking" | "settled";
  readonly round: number;
  readonly vote: Vote;
  readonly votedFor: readonly Heard[];
  readonly words: readonly Heard[];
}

/** The latest notification from one server to another. */
export interface Heard {
  readonly from: ServerId;
  readonly state: PeerState;
  readonly vote: Vote;
}

/** What a server had received when it decided. */
export interface Decision {
  readonly self: ServerId;
  readonly round: number;
  readonly vote: Vote;
  /** Votes of this round. */
  readonly ballots: readonly Heard[];
  /** Notifications of servers that have finished their election, whatever their round. */
  readonly words: readonly Heard[];
}

export interface ElectionWorld {
  readonly quorum: QuorumConfig;
  /** A history grows only when an epoch is established. */
  readonly servers: readonly ElectionServer[];
  historyOf(server: ServerId): ElectionHistory;
}

interface ElectionStep {
  readonly before: ElectionWorld;
  readonly after: ElectionWorld;
  /** The decision of the server that finished its election in this step, if any. */
  readonly decision: Decision | null;
}

export interface ElectionInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  holds(world: ElectionWorld): boolean;
}

export interface ElectionStepInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  /** Whether the step violates the property. */
  happens(step: ElectionStep): boolean;
}

export const ELECTION_INVARIANTS: readonly ElectionInvariant[] = [
  {
    id: "E4",
    name: "OnlyVotersCount",
    sentence:
      "While all servers have the same configuration, only its voters are counted or elected.",
    holds: ({ quorum, servers }) =>
      servers.every(({ phase, vote, votedFor, words }) => {
        const counted = [...votedFor, ...words];
        return (
          counted.every(
            (heard) => isVoter(quorum, heard.from) && isVoter(quorum, heard.vote.leader),
          ) &&
          (phase !== "settled" || isVoter(quorum, vote.leader))
        );
      }),
  },
  {
    id: "E5",
    name: "BallotsOfThisRound",
    sentence: "A server counts only the votes of its current round.",
    holds: ({ servers }) =>
      servers.every(({ round, votedFor }) =>
        votedFor.every(({ vote }) => vote.electionEpoch === round),
      ),
  },
];

export const ELECTION_STEP_INVARIANTS: readonly ElectionStepInvariant[] = [
  {
    id: "E1",
    name: "VoteNeverShrinks",
    sentence:
      "Within a round a server moves only to a larger vote: by epoch, then zxid, then server id.",
    happens: anyServer(({ quorum }, before, after) => {
      if (before.phase !== "looking" || after.phase !== "looking" || before.round !== after.round) {
        return false;
      }
      return isVoter(quorum, after.self) && compareVotes(after.vote, before.vote) < 0;
    }),
  },
  {
    id: "E2",
    name: "DecidesWithQuorum",
    sentence: "A server leaves LOOKING only when a quorum votes for the same leader.",
    happens: ({ after: { quorum }, decision }) =>
      decision !== null && !hasEqualVotes(quorum, decision) && !isNamedByQuorum(quorum, decision),
  },
  {
    id: "E2",
    name: "JoinsConfirmedLeader",
    sentence: "A server joins a running ensemble only if the leader itself confirms that it leads.",
    happens: ({ before: { servers, quorum }, decision }) => {
      if (
        decision === null ||
        hasEqualVotes(quorum, decision) ||
        !isNamedByQuorum(quorum, decision)
      ) {
        return false;
      }
      const { self, vote, words } = decision;
      // If other servers name this one as leader, this refers to the present round, or to one
      // before its restart.
      if (vote.leader === self) {
        return servers.some((one) => one.self === self && one.round !== vote.electionEpoch);
      }
      return !words.some(({ from, state }) => from === vote.leader && state === "LEADING");
    },
  },
  {
    id: "E2",
    name: "DecidedVoteUnchanged",
    sentence: "After its decision, a server changes its vote only by starting a new election.",
    happens: anyServer((_, before, after) => {
      if (before.phase !== "settled" || after.phase !== "settled") return false;
      return before.vote.leader !== after.vote.leader || before.round !== after.round;
    }),
  },
  {
    id: "E3",
    name: "ElectedIsMostRecent",
    sentence:
      "No server of the quorum that elects a leader has a more recent history: " +
      "a later epoch, or a larger zxid of the same epoch.",
    happens: ({ before, decision }) => {
      if (decision === null) return false;
      // Servers that have finished their election may have joined later, so their notifications are
      // not votes for the leader.
      const ballots = decision.ballots.filter(({ state }) => state === "LOOKING");
      if (!hasEqualVotes(before.quorum, { ...decision, ballots })) return false;
      const { vote } = decision;
      // If a server has changed since, its history at that time is unknown: it may follow another
      // leader, or have stored the epoch of this one.
      const stands = (id: ServerId): boolean => {
        const {
          phase,
          round,
          vote: now,
        } = before.servers.find(({ self }) => self === id) as ElectionServer;
        const isSame = phase === "looking" || (phase === "settled" && id === vote.leader);
        return isSame && round === vote.electionEpoch && now.leader === vote.leader;
      };
      return ballots.some(({ from, vote: theirs }) => {
        if (!isSameVote(theirs, vote) || !stands(from) || !stands(vote.leader)) return false;
        return compareHistories(before.historyOf(from), before.historyOf(vote.leader)) > 0;
      });
    },
  },
  {
    id: "E5",
    name: "ClockNeverGoesBack",
    sentence:
      "The round of a running server never decreases, " +
      "except that a non-voter begins each election in round 0.",
    happens: anyServer(({ quorum }, before, after) => {
      if (!isVoter(quorum, after.self) && before.phase === "settled" && after.round === 0) {
        return false;
      }
      return before.phase !== "idle" && after.phase !== "idle" && after.round < before.round;
    }),
  },
];

/** E6: reachable without a further fault from every state in which a quorum is running. */
export const EVERYONE_SETTLES = {
  id: "E6",
  name: "AllServersDecide",
  sentence: "While a quorum is running, all running servers eventually follow one running leader.",
  applies: ({ quorum, servers }: ElectionWorld): boolean =>
    isQuorum(quorum, (id) => isRunning(servers, id)),
  holds: ({ quorum, servers }: ElectionWorld): boolean => {
    const running = servers.filter(({ phase }) => phase !== "idle");
    const leader = running[0]?.vote.leader;
    return (
      isQuorum(quorum, (id) => isRunning(servers, id)) &&
      running.every(({ phase, vote }) => phase === "settled" && vote.leader === leader) &&
      running.some(({ self }) => self === leader)
    );
  },
} as const;

/** E7: goals that must be reached in some run; otherwise the bounds prove nothing. */
export const ELECTION_GOALS = {
  quorum: {
    id: "E7",
    name: "QuorumFollows",
    sentence: "A quorum follows one leader.",
    holds: ({ quorum, servers }: ElectionWorld) => isEnsemble(quorum, servers, () => true),
  },
  withoutOne: {
    id: "E7",
    name: "QuorumWithoutOne",
    sentence: "A quorum follows one leader while a server is down.",
    holds: ({ quorum, servers }: ElectionWorld) =>
      servers.some(({ phase }) => phase === "idle") && isEnsemble(quorum, servers, () => true),
  },
  again: {
    id: "E7",
    name: "ElectedAgain",
    sentence: "A quorum follows a leader of a later round.",
    holds: ({ quorum, servers }: ElectionWorld) =>
      isEnsemble(quorum, servers, ({ vote }) => vote.electionEpoch > 1),
  },
  late: {
    id: "E7",
    name: "JoinsLate",
    sentence: "A server joins an ensemble that was elected in an earlier round.",
    holds: ({ servers }: ElectionWorld) =>
      servers.some(({ phase, round, vote }) => phase === "settled" && vote.electionEpoch < round),
  },
  laterEpoch: {
    id: "E7",
    name: "ElectedInLaterEpoch",
    sentence: "A quorum elects a leader for an epoch that an earlier leader established.",
    holds: ({ quorum, servers }: ElectionWorld) =>
      isEnsemble(
        quorum,
        servers,
        ({ vote }) => vote.electionEpoch > 1 && vote.peerEpoch > LAST_START_EPOCH,
      ),
  },
} as const;

/** Servers start with epochs up to this one. */
const LAST_START_EPOCH = 1;

function isEnsemble(
  quorum: QuorumConfig,
  servers: readonly ElectionServer[],
  leads: (leader: ElectionServer) => boolean,
): boolean {
  return servers.some((leader) => {
    if (leader.phase !== "settled" || leader.vote.leader !== leader.self || !leads(leader)) {
      return false;
    }
    return isQuorum(quorum, (id) =>
      servers.some(
        ({ self, phase, vote }) =>
          self === id && phase === "settled" && vote.leader === leader.self,
      ),
    );
  });
}

function isRunning(servers: readonly ElectionServer[], id: ServerId): boolean {
  return servers.some(({ self, phase }) => self === id && phase !== "idle");
}

/** For steps that concern a single server: checks each server that changed. */
function anyServer(
  happens: (world: ElectionWorld, before: ElectionServer, after: ElectionServer) => boolean,
) {
  return ({ before, after }: ElectionStep): boolean =>
    before.servers.some((server, i) => {
      const next = after.servers[i] as ElectionServer;
      return next !== server && happens(before, server, next);
    });
}

/** Whether a quorum cast exactly this vote in the round in which it is counted. */
function hasEqualVotes(quorum: QuorumConfig, { ballots, vote, round }: Decision): boolean {
  if (vote.electionEpoch !== round) return false;
  return isQuorum(quorum, (id) =>
    ballots.some((one) => one.from === id && isSameVote(one.vote, vote)),
  );
}

/**
 * Whether a quorum names the leader: servers that have finished their election, either alone or
 * together with the voters of this round.
 */
function isNamedByQuorum(quorum: QuorumConfig, decision: Decision): boolean {
  const named = (heard: readonly Heard[]) =>
    isQuorum(quorum, (id) =>
      heard.some((one) => one.from === id && isSameLeader(one.vote, decision.vote)),
    );
  return named(inRound(decision)) || named(decision.words);
}

/** The notification of a server that finished its election in this round is also its vote in it. */
function inRound({ ballots, words, round }: Decision): readonly Heard[] {
  return [...ballots, ...words.filter(({ vote }) => vote.electionEpoch === round)];
}

/** Servers may have finished their election in different rounds. */
function isSameLeader(a: Vote, b: Vote): boolean {
  return a.leader === b.leader && a.peerEpoch === b.peerEpoch;
}

function isSameVote(a: Vote, b: Vote): boolean {
  return isSameLeader(a, b) && a.zxid === b.zxid && a.electionEpoch === b.electionEpoch;
}

/** The order of votes, and of the histories that they represent. */
function compareVotes(a: Vote, b: Vote): number {
  return a.peerEpoch - b.peerEpoch || a.zxid - b.zxid || a.leader - b.leader;
}

function compareHistories(a: ElectionHistory, b: ElectionHistory): number {
  return a.currentEpoch - b.currentEpoch || a.lastZxid - b.lastZxid;
}
