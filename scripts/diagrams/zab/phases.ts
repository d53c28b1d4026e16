/** Zab's phases in words, and the part of the simulated failover that belongs to each. */
import { required } from "../../../src/common/assert.ts";
import { type Failover, HOSTS, type Step } from "./failover.ts";

export interface Phase {
  /** After the election, this is the name of the state in the leader's and the follower's chart. */
  readonly name: string;

  /** What happens in the phase. */
  readonly sentence: string;

  /** What corresponds to the phase in Raft. */
  readonly inRaft: string;

  /** The guard by which the leader goes on to the next phase. The last phase ends by a failure. */
  readonly endsWhen?: { readonly guard: string; readonly meaning: string };

  /** The guard that must hold before the leader sends a certain packet in this phase. */
  readonly sendsWhen?: { readonly guard: string; readonly packet: string };
}

export const PHASES: readonly Phase[] = [
  {
    name: "election",
    sentence:
      "Each server votes for the candidate with the most recent history that it has heard of: by " +
      "that history's epoch, then its last zxid, then the server id.",
    inRaft: "like RequestVote, but a server changes its vote when it hears a better one",
    endsWhen: { guard: "quorumReached", meaning: "a quorum votes for the same server" },
  },
  {
    name: "discovery",
    sentence:
      "The winner asks a quorum for their epochs and chooses a larger one, and each follower " +
      "promises on disk to follow no older epoch. If a follower has a more recent history, the " +
      "winner gives up.",
    inRaft: "an epoch is a term, but it is chosen after the election",
    endsWhen: {
      guard: "quorumAcceptedEpoch",
      meaning: "a quorum has promised",
    },
  },
  {
    name: "synchronization",
    sentence:
      "Each follower makes its log equal to the leader's: it adds what is missing (DIFF), cuts " +
      "what the leader lacks (TRUNC), or receives a snapshot (SNAP).",
    inRaft: "logs are repaired while the leader already serves",
    endsWhen: {
      guard: "quorumStoredHistory",
      meaning: "a quorum has the leader's history on disk: the leader sends UPTODATE, and serves",
    },
  },
  {
    name: "broadcast",
    sentence:
      "The leader gives each write the next zxid and proposes it, and commits it once a quorum " +
      "has it on disk, in the order of the zxids.",
    inRaft: "AppendEntries and the commit index; a zxid is like a term and an index",
    sendsWhen: { guard: "quorumHasLogged", packet: "COMMIT" },
  },
];

/** The steps of the run, divided by the phase in which the future leader is. */
export function stepsByPhase({ steps }: Failover): { phase: Phase; steps: Step[] }[] {
  const parts = PHASES.map((phase) => ({ phase, steps: [] as Step[] }));

  let current = required(parts[0], "There is a first phase.");
  for (const step of steps) {
    if (step.kind === "state" && step.chart === "peer" && step.host === HOSTS.leader) {
      current = parts.find(({ phase }) => step.to.startsWith(`leading.${phase.name}`)) ?? current;
    }
    current.steps.push(step);
  }
  return parts;
}
