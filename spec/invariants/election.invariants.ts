/**
 * The properties of fast leader election, which the model checker evaluates on the election
 * statecharts of a few servers. There are four kinds: invariants of each state, invariants of each
 * step, one liveness property, and goals that some run must reach.
 *
 * Servers exchange notifications, which carry a vote and the sender's state. A server has "settled"
 * once it has left LOOKING. It settles if a quorum casts the same vote in its round, or if a quorum
 * of settled servers names a leader that it can join.
 *
 * Votes are compared by code of this file, so that a mistake in production's comparison is noticed.
 */

import type { QuorumConfig } from "../quorum.ts";
import { isQuorum, isVoter } from "../quorum.ts";
import type { Epoch, PeerState, ServerId, Vote, Zxid } from "../vocabulary.ts";

/** How far a server's history reaches, according to its disk. */
export interface ElectionHistory {
  readonly currentEpoch: Epoch;
  readonly lastZxid: Zxid;
}

/** The election state of one server. */
export interface ElectionServer {
  readonly self: ServerId;

  /** idle: the server is down or has not started yet. */
  readonly phase: "idle" | "looking" | "settled";

  /** The logical clock of the election. */
  readonly round: number;

  /** The server's own vote; once it has settled, its decision. */
  readonly vote: Vote;

  /** The votes that the server has counted in this round. */
  readonly ballots: readonly ReceivedVote[];

  /** Notifications from servers that have settled, whatever their round. */
  readonly outOfElection: readonly ReceivedVote[];
}

/** The latest notification that a server has received from another one. */
export interface ReceivedVote {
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
  readonly ballots: readonly ReceivedVote[];
  /** Notifications from servers that have settled, whatever their round. */
  readonly outOfElection: readonly ReceivedVote[];
}

/** The state of all servers. */
export interface ElectionView {
  readonly quorum: QuorumConfig;
  readonly servers: readonly ElectionServer[];
  /** In the election model, a history grows only when an epoch is established. */
  historyOf(server: ServerId): ElectionHistory;
}

/** One transition of the model. */
interface ElectionStep {
  readonly before: ElectionView;
  readonly after: ElectionView;
  /** The decision of the server that finished its election in this step, if any. */
  readonly decision: Decision | null;
}

/** A property of every state. `id` and `name` appear in reports; `sentence` states the property. */
export interface ElectionInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  holds(view: ElectionView): boolean;
}

/** A property of every transition. */
export interface ElectionStepInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  /** Whether the step violates the property. */
  happens(step: ElectionStep): boolean;
}

/** These must hold in every state. */
export const ELECTION_INVARIANTS: readonly ElectionInvariant[] = [
  {
    id: "E4",
    name: "OnlyVotersCount",
    sentence:
      "While all servers have the same configuration, only its voters are counted or elected.",
    holds: ({ quorum, servers }) =>
      servers.every(({ phase, vote, ballots, outOfElection }) => {
        const countsOnlyVoters = [...ballots, ...outOfElection].every(
          (received) => isVoter(quorum, received.from) && isVoter(quorum, received.vote.leader),
        );
        return countsOnlyVoters && (phase !== "settled" || isVoter(quorum, vote.leader));
      }),
  },
  {
    id: "E5",
    name: "BallotsOfThisRound",
    sentence: "A server counts only the votes of its current round.",
    holds: ({ servers }) =>
      servers.every(({ round, ballots }) =>
        ballots.every(({ vote }) => vote.electionEpoch === round),
      ),
  },
];

/** These must hold for every step: `happens` must never return true. */
export const ELECTION_STEP_INVARIANTS: readonly ElectionStepInvariant[] = [
  {
    id: "E1",
    name: "VoteNeverShrinks",
    sentence:
      "Within a round a server moves only to a larger vote: by epoch, then zxid, then server id.",
    happens: anyServer(({ quorum }, before, after) => {
      const staysInRound =
        before.phase === "looking" && after.phase === "looking" && before.round === after.round;
      if (!staysInRound) return false;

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
      if (decision === null) return false;

      // A server "joins" if it decides without having counted a quorum of equal votes itself.
      const joins = !hasEqualVotes(quorum, decision) && isNamedByQuorum(quorum, decision);
      if (!joins) return false;

      // If the others name this server as leader, they may mean an election from before its
      // restart. The server may believe them only if they name its current round.
      const { self, vote, outOfElection } = decision;
      if (vote.leader === self) {
        return servers.some(
          (server) => server.self === self && server.round !== vote.electionEpoch,
        );
      }

      return !outOfElection.some(({ from, state }) => from === vote.leader && state === "LEADING");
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

      // Servers that have settled may have joined the leader later, so their notifications are not
      // votes for it.
      const ballots = decision.ballots.filter(({ state }) => state === "LOOKING");
      if (!hasEqualVotes(before.quorum, { ...decision, ballots })) return false;

      const { vote } = decision;
      return ballots.some(({ from, vote: ballot }) => {
        if (!isSameVote(ballot, vote)) return false;

        // If a server has moved on since it voted, its history at that time is unknown: it may
        // follow another leader, or have stored the epoch of this one.
        if (!stillVotes(before, from, vote) || !stillVotes(before, vote.leader, vote)) return false;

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
      const isNonVoterStarting =
        !isVoter(quorum, after.self) && before.phase === "settled" && after.round === 0;
      if (isNonVoterStarting) return false;

      return before.phase !== "idle" && after.phase !== "idle" && after.round < before.round;
    }),
  },
];

/**
 * Liveness. From every state in which `applies` is true, a state in which `holds` is true must be
 * reachable without a further fault.
 */
export const EVERYONE_SETTLES = {
  id: "E6",
  name: "AllServersDecide",
  sentence: "While a quorum is running, all running servers eventually follow one running leader.",
  applies: ({ quorum, servers }: ElectionView): boolean =>
    isQuorum(quorum, (id) => isRunning(servers, id)),
  holds: ({ quorum, servers }: ElectionView): boolean => {
    const running = servers.filter(({ phase }) => phase !== "idle");
    const leader = running[0]?.vote.leader;
    return (
      isQuorum(quorum, (id) => isRunning(servers, id)) &&
      running.every(({ phase, vote }) => phase === "settled" && vote.leader === leader) &&
      running.some(({ self }) => self === leader)
    );
  },
} as const;

/**
 * States that some run must reach. Otherwise the bounds of the search are too small to prove
 * anything.
 */
export const ELECTION_GOALS = {
  quorum: {
    id: "E7",
    name: "QuorumFollows",
    sentence: "A quorum follows one leader.",
    holds: ({ quorum, servers }: ElectionView) => hasLeader(quorum, servers),
  },
  withoutOne: {
    id: "E7",
    name: "QuorumWithoutOne",
    sentence: "A quorum follows one leader while a server is down.",
    holds: ({ quorum, servers }: ElectionView) =>
      servers.some(({ phase }) => phase === "idle") && hasLeader(quorum, servers),
  },
  again: {
    id: "E7",
    name: "ElectedAgain",
    sentence: "A quorum follows a leader of a later round.",
    holds: ({ quorum, servers }: ElectionView) =>
      hasLeader(quorum, servers, ({ vote }) => vote.electionEpoch > 1),
  },
  late: {
    id: "E7",
    name: "JoinsLate",
    sentence: "A server joins an ensemble that was elected in an earlier round.",
    holds: ({ servers }: ElectionView) =>
      servers.some(({ phase, round, vote }) => phase === "settled" && vote.electionEpoch < round),
  },
  laterEpoch: {
    id: "E7",
    name: "ElectedInLaterEpoch",
    sentence: "A quorum elects a leader for an epoch that an earlier leader established.",
    holds: ({ quorum, servers }: ElectionView) =>
      hasLeader(
        quorum,
        servers,
        ({ vote }) => vote.electionEpoch > 1 && vote.peerEpoch > LAST_START_EPOCH,
      ),
  },
} as const;

/** In the initial states of the model, no server has a later epoch than this. */
const LAST_START_EPOCH = 1;

/** Whether a quorum has settled on a leader that has settled too, and that `isWanted` accepts. */
function hasLeader(
  quorum: QuorumConfig,
  servers: readonly ElectionServer[],
  isWanted: (leader: ElectionServer) => boolean = () => true,
): boolean {
  return servers.some((leader) => {
    if (!hasSettledOn(leader, leader.self) || !isWanted(leader)) return false;

    return isQuorum(quorum, (id) =>
      servers.some((server) => server.self === id && hasSettledOn(server, leader.self)),
    );
  });
}

function hasSettledOn({ phase, vote }: ElectionServer, leader: ServerId): boolean {
  return phase === "settled" && vote.leader === leader;
}

/**
 * Whether the server `id` still supports the leader of `vote` in the same round, and has not begun
 * to follow it.
 */
function stillVotes({ servers }: ElectionView, id: ServerId, vote: Vote): boolean {
  const server = servers.find(({ self }) => self === id) as ElectionServer;
  const isLookingOrLeader =
    server.phase === "looking" || (server.phase === "settled" && id === vote.leader);

  return (
    isLookingOrLeader && server.round === vote.electionEpoch && server.vote.leader === vote.leader
  );
}

function isRunning(servers: readonly ElectionServer[], id: ServerId): boolean {
  return servers.some(({ self, phase }) => self === id && phase !== "idle");
}

/** Turns a check of one server's change into a check of a step: did it happen to any server? */
function anyServer(
  happens: (view: ElectionView, before: ElectionServer, after: ElectionServer) => boolean,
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
    ballots.some((ballot) => ballot.from === id && isSameVote(ballot.vote, vote)),
  );
}

/**
 * Whether a quorum names the leader. The quorum consists either of the voters of this round, or of
 * servers that have settled in any round.
 */
function isNamedByQuorum(quorum: QuorumConfig, decision: Decision): boolean {
  const isQuorumOf = (notifications: readonly ReceivedVote[]) =>
    isQuorum(quorum, (id) =>
      notifications.some(({ from, vote }) => from === id && isSameLeader(vote, decision.vote)),
    );

  return isQuorumOf(votesOfRound(decision)) || isQuorumOf(decision.outOfElection);
}

/**
 * The votes of the decision's round. The notification of a server that settled in it counts as one.
 */
function votesOfRound({ ballots, outOfElection, round }: Decision): readonly ReceivedVote[] {
  return [...ballots, ...outOfElection.filter(({ vote }) => vote.electionEpoch === round)];
}

/** Compares leader and epoch, but not the round: servers may have settled in different rounds. */
function isSameLeader(a: Vote, b: Vote): boolean {
  return a.leader === b.leader && a.peerEpoch === b.peerEpoch;
}

function isSameVote(a: Vote, b: Vote): boolean {
  return isSameLeader(a, b) && a.zxid === b.zxid && a.electionEpoch === b.electionEpoch;
}

/** Orders votes by epoch, then zxid, then server id. The result is positive if `a` wins. */
function compareVotes(a: Vote, b: Vote): number {
  return a.peerEpoch - b.peerEpoch || a.zxid - b.zxid || a.leader - b.leader;
}

/** The result is positive if `a` is more recent. */
function compareHistories(a: ElectionHistory, b: ElectionHistory): number {
  return a.currentEpoch - b.currentEpoch || a.lastZxid - b.lastZxid;
}
