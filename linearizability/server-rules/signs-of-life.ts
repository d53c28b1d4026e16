/**
 * Knows which answers a leader must respect when it expires a session, for the rule ExpiryNotEarly.
 * A client that gets an answer may rely on its whole timeout from its request on.
 *
 * Under faults that cannot hold for every answer, here or in Apache ZooKeeper: a follower that is
 * cut off answers readers of whom its leader never learns. So an answer counts in three cases:
 *
 * 1. The leader has given the answer itself.
 * 2. A learner has given it, and has since had the time and a working link to report its client.
 * 3. A server of an earlier epoch has given it, less than syncLimit after the fault for which that
 *    epoch's leader was voted out. Apache would not have had a new leader by then.
 *
 * This looks at the links, the roles and the pre-votes, and never at the reports themselves.
 */
import type { ServerConfig } from "../../src/server/config/config.ts";
import type { Server } from "../../src/server/server.ts";

/** One term of a server as a leader or a learner: the object that the server has for that role. */
export type Role = object;

/** An answer that a client has received. */
export interface SignOfLife {
  /** When its request arrived at the server. */
  readonly arrivedMs: number;

  /** The role of that server, and its epoch. The role is null between two leaders. */
  readonly role: Role | null;
  readonly epoch: number;
}

/** For each learner's role: the last time at which its link had worked for a whole tick. */
type Contacts = Map<Role, number>;

/** A serving server has begun to vote for the replacement of its leader. */
interface PreVote {
  readonly server: Server;
  readonly epoch: number;

  /** When an Apache server in its place would have given up that leader, at the earliest. */
  readonly apacheWaitsUntilMs: number;

  /** The roles in which that server has served in later epochs, until that time. */
  readonly laterRoles: Set<Role>;
}

export type Timing = Pick<ServerConfig, "tickTimeMs" | "syncLimitTicks" | "suspectAfterMs">;

/** What is needed of a simulated or a real run. */
interface Run {
  readonly config: Timing;
  readonly clock: { readonly nowMs: number };
  readonly drift: number;
}

export class SignsOfLife {
  readonly #run: Run;

  /** For each leader or observer master: its contacts with its learners, and with theirs. */
  readonly #contacts = new WeakMap<Role, Contacts>();

  /** By the role of a learner: since when its packets arrive at its master without delay. */
  readonly #worksSinceMs = new WeakMap<Role, number>();

  readonly #preVotes: PreVote[] = [];

  /** The processes that were pre-voting at their last step. */
  readonly #preVoting = new WeakSet<Server>();

  /** The newest epoch in which any server has served. */
  #latestEpoch = 0;

  /** When a server was last pre-voting. Sessions may live for syncLimit longer after that. */
  lastPreVoteMs = Number.NEGATIVE_INFINITY;

  constructor(run: Run) {
    this.#run = run;
  }

  /** The record of an answer that this server gives now. */
  signAt(server: Server, arrivedMs: number): SignOfLife {
    return { arrivedMs, role: roleOf(server), epoch: server.member.peer.context.currentEpoch };
  }

  /** To be called after each step of a server. */
  stepped(server: Server): void {
    const { peer, suspicion } = server.member;
    const role = roleOf(server);
    const epoch = peer.context.currentEpoch;

    if (role !== null) {
      this.#latestEpoch = Math.max(this.#latestEpoch, epoch);
      for (const preVote of this.#preVotes) {
        // A server that joins only afterwards cannot make its leader wait for what is past.
        const isInTime = this.#run.clock.nowMs <= preVote.apacheWaitsUntilMs;
        const isLaterRole = preVote.server === server && preVote.epoch < epoch;
        if (isLaterRole && isInTime) preVote.laterRoles.add(role);
      }
    }

    const hasPreVoted = this.#preVoting.delete(server);
    if (!suspicion.chart.hasTag("preVotes")) return;

    this.#preVoting.add(server);
    this.lastPreVoteMs = this.#run.clock.nowMs;
    if (!hasPreVoted && role !== null && epoch === this.#latestEpoch) this.#preVoted(server);
  }

  /** A serving server begins to pre-vote against a leader that is not replaced yet. */
  #preVoted(server: Server): void {
    const { clock, config, drift } = this.#run;
    const syncLimitMs = config.syncLimitTicks * config.tickTimeMs;

    // The fault has begun about `suspectAfter` earlier.
    this.#preVotes.push({
      server,
      epoch: server.member.peer.context.currentEpoch,
      apacheWaitsUntilMs: clock.nowMs - config.suspectAfterMs + syncLimitMs * (1 - drift),
      laterRoles: new Set(),
    });
  }

  /**
   * To be called for each simulated server, several times per tick.
   * @param master the server that it learns from, if both run and nothing delays the packets that
   * it sends there; otherwise null
   */
  observe(server: Server, master: Server | null): void {
    const { clock, config } = this.#run;
    const role = roleOf(server);
    if (role === null) return;

    // The master may have ended its role, or dropped the learner, without the learner knowing it.
    const learners = master?.member.learnerMaster?.views() ?? [];
    if (master === null || !learners.some(({ id }) => id === server.config.serverId)) {
      this.#worksSinceMs.delete(role);
      return;
    }

    const sinceMs = this.#worksSinceMs.get(role) ?? clock.nowMs;
    this.#worksSinceMs.set(role, sinceMs);
    if (clock.nowMs - sinceMs < config.tickTimeMs) return;

    this.reached(master, role, clock.nowMs);
  }

  /** The master has received all that the learner in this role has sent until `untilMs`. */
  reached(master: Server, role: Role, untilMs: number): void {
    // A follower passes on the reports of its observers, so their contacts travel with its own.
    const contacts = this.#contactsOf(roleOf(master));
    contacts.set(role, untilMs);
    for (const [observer, atMs] of this.#contactsOf(role)) contacts.set(observer, atMs);
  }

  /** The arrival of the last request among these answers that this leader must respect. */
  lastBindingMs(answers: readonly SignOfLife[], leader: Server): number {
    const { config } = this.#run;
    const ownRole = roleOf(leader);
    const contacts = this.#contactsOf(ownRole);

    // Case 3 needs a server that the leader is in contact with. If the others have elected the
    // leader without that server, Apache's would have done so too.
    const preVotes = this.#preVotes.filter(({ laterRoles }) =>
      [...laterRoles].some((role) => role === ownRole || contacts.has(role)),
    );

    let lastMs = 0;
    for (const { arrivedMs, role, epoch } of answers) {
      // A learner reports its clients every half tick. The other half allows for their way.
      const isReported = arrivedMs + config.tickTimeMs <= (contacts.get(role!) ?? 0);
      if (role === ownRole || isReported) lastMs = Math.max(lastMs, arrivedMs);

      for (const preVote of preVotes) {
        if (preVote.epoch !== epoch) continue;
        lastMs = Math.max(lastMs, Math.min(arrivedMs, preVote.apacheWaitsUntilMs));
      }
    }
    return lastMs;
  }

  #contactsOf(role: Role | null): Contacts {
    if (role === null) return new Map();

    if (!this.#contacts.has(role)) this.#contacts.set(role, new Map());
    return this.#contacts.get(role)!;
  }
}

/** The role in which the server serves; null if it has none. */
export function roleOf({ member }: Server): Role | null {
  const { learner } = member.roles;
  return member.primary ?? (learner?.broadcast ? learner : null);
}
