/**
 * Transfers the leadership to a follower. New requests wait until everything that was proposed is committed. Then the
 * leader sends one more txn, which changes nothing, to the successor alone, and steps down as soon as that is
 * acknowledged. The successor has the longest history now, so it wins the election by the ordinary rules, whatever its
 * id is, and whether the servers are Zoetrope or Apache ZooKeeper. For Zab, this is a leader that failed after one
 * follower had logged its last proposal.
 *
 * If the successor does not acknowledge in time, the others receive the same txn, and the epoch continues.
 */
import { canLead, isQuorum, isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Reporter } from "../../../common/io/environment.ts";
import { PacketType } from "../../../common/protocol/quorum/quorum-packet.ts";
import type { Proposal } from "./leader-broadcast.ts";
import type { LeaderRole } from "./leader-role.ts";
import type { LearnerHandler } from "./learner-handler.ts";

export interface LeadershipTransferOptions {
  readonly self: ServerId;
  readonly quorum: QuorumConfig;
  /** The present role; null if this server does not lead. */
  leader(): LeaderRole | null;
  /** Whether there is a connection to this server's election port. */
  reaches(id: ServerId): boolean;
  /** The successor will win the next election: this server must step down. */
  ready(): void;
  /** Maximum time in ms for which requests wait. */
  readonly limitMs: number;
  /** Causes a turn, at whose end `progress` is called. */
  later(delayMs: number): void;
  nowMs(): number;
  readonly report: Reporter;
}

/** Id of the timer that `later` sets. */
export const TRANSFER_DEADLINE = "transferDeadline";

/**
 * The follower that should lead after this server has stopped. Null if none has acknowledged the proposals of the time before
 * `caughtUpSinceMs` (monotonic), or if the others are no quorum without this server.
 *
 * Of several, it is the one that connected last: if all servers are restarted in turn, that one has probably had its turn.
 */
export function successorOf(leader: LeaderRole, quorum: QuorumConfig, caughtUpSinceMs: number): ServerId | null {
  const followers = (leader.view()?.synced ?? []).filter(
    ({ id, kind }) => kind === "participant" && isVoter(quorum, id),
  );
  if (!isQuorum(quorum, (id) => followers.some((follower) => follower.id === id))) return null;
  let successor: (typeof followers)[number] | null = null;
  for (const follower of followers) {
    if (!canLead(quorum, follower.id) || (follower.unackedSinceMs ?? caughtUpSinceMs) < caughtUpSinceMs) continue;
    if (successor === null || follower.connectedAtMs > successor.connectedAtMs) successor = follower;
  }
  return successor?.id ?? null;
}

export class LeadershipTransfer {
  readonly successor: ServerId;
  /** Why this server continues to lead, as a clause; null before the end, and if the successor is ready. */
  refusal: string | null = null;
  /** Whether the transfer has ended, with or without success. */
  ended = false;
  readonly #options: LeadershipTransferOptions;
  readonly #leader: LeaderRole | null;
  readonly #untilMs: number;
  /** The txn that only the successor has, and the connection by which it was sent. */
  #last: { readonly proposal: Proposal; readonly to: LearnerHandler } | null = null;

  constructor(successor: ServerId, options: LeadershipTransferOptions) {
    this.successor = successor;
    this.#options = options;
    this.#leader = options.leader();
    this.#untilMs = options.nowMs() + options.limitMs;
    const refusal = this.#objection();
    if (refusal === null) {
      this.#leader?.primary?.pause();
      options.later(options.limitMs);
    } else {
      this.#end(refusal);
    }
  }

  /** Called at the end of each turn. */
  progress(): void {
    if (this.ended) return;
    const { successor } = this;
    const leader = this.#options.leader();
    const { primary, broadcast } = leader ?? {};
    if (leader !== this.#leader || leader === null || primary == null || broadcast == null)
      return this.#end("this server has lost the leadership meanwhile");
    const follower = leader.follower(successor);
    if (follower === undefined || (this.#last !== null && this.#last.to !== follower))
      return this.#resume(leader, `server ${successor} has lost its connection to the leader`);
    if (this.#last !== null && follower.highestAck >= this.#last.proposal.zxid) {
      this.#options.report({ level: "info", message: "transferring the leadership", data: { to: successor } });
      this.#end(null);
      return this.#options.ready();
    }
    if (this.#options.nowMs() >= this.#untilMs) {
      const { limitMs } = this.#options;
      return this.#resume(
        leader,
        `server ${successor} is not caught up: it did not acknowledge everything within ${limitMs} ms`,
      );
    }
    if (this.#last !== null || broadcast.outstandingCount > 0) return;
    if (broadcast.exhausted)
      return this.#resume(leader, "the epoch ends by itself: its transaction numbers are used up");
    const proposal = primary.emptyProposal();
    this.#last = { proposal, to: follower };
    follower.send(PacketType.PROPOSAL, proposal.zxid, proposal.entry);
  }

  #objection(): string | null {
    const { successor } = this;
    const { self, quorum, reaches } = this.#options;
    if (this.#leader?.primary == null) return "this server does not lead";
    if (successor === self) return `server ${successor} already leads`;
    if (!isVoter(quorum, successor)) return `server ${successor} is not a voting member of this ensemble`;
    if (!canLead(quorum, successor)) return `server ${successor} cannot be elected: its weight is 0`;
    if (this.#leader.follower(successor) !== undefined) return null;
    return reaches(successor)
      ? `server ${successor} is not caught up: it has not received the leader's history yet`
      : `server ${successor} is unreachable`;
  }

  /** This server continues to lead. */
  #resume(leader: LeaderRole, reason: string): void {
    this.#end(reason);
    // Its zxid must not have two meanings, so the others receive the same txn.
    if (this.#last !== null) leader.broadcast?.propose(this.#last.proposal, this.#last.to);
    leader.primary?.resume();
  }

  #end(refusal: string | null): void {
    this.ended = true;
    this.refusal = refusal;
    if (refusal === null) return;
    const data = { to: this.successor, reason: refusal };
    // Not a warning: all servers may be stopping, and an operator who ordered it gets the reason as the answer.
    this.#options.report({ level: "info", message: "the leadership was not transferred", data });
  }
}
