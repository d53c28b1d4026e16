/**
 * The part of the simulator's oracle that knows which answers a leader must respect when it expires
 * a session. A client that gets an answer may rely on its whole timeout from its request on.
 *
 * Under faults that cannot hold for every answer, here or in Apache ZooKeeper: a follower that is
 * cut off answers readers of whom its leader never learns. So an answer counts in three cases:
 *
 * 1. The leader has given the answer itself.
 * 2. A learner has given it, and has since had the time and a working link to report its client.
 * 3. It was given under an earlier leader that a server has given up on suspicion, while Apache
 *    would still have followed that leader.
 *
 * The oracle never looks at the reports themselves. It learns that a link works from its pings.
 */
import type { LearnerHandler } from "../../../src/server/replication/leader/learner-handler.ts";
import type { Server } from "../../../src/server/server.ts";
import type { Facts } from "./facts.ts";

/** One term of a server as a leader or a learner: the object that the server has for that role. */
type Role = object;

/** An answer that a client has received. */
export interface SignOfLife {
  /** When its request arrived at the server. */
  readonly arrivedMs: number;

  /** The role of that server, and its epoch. The role is null between two leaders. */
  readonly role: Role | null;
  readonly epoch: number;
}

/** For each role, a time at which it was running, and from which on its packets have arrived. */
type Contacts = Map<Role, number>;

/** A test of the link to one learner. */
interface Probe {
  /** What the learner's master will know once the test has succeeded. */
  readonly contacts: Contacts;

  /** The number of the ping whose answer is awaited, and whether that is the second one. */
  readonly ping: number;
  readonly isSecond: boolean;
}

/** A learner has given up its leader on suspicion. */
interface Abandonment {
  readonly server: Server;
  readonly epoch: number;

  /** When an Apache server in its place would have given up that leader, at the earliest. */
  readonly apacheWaitsUntilMs: number;

  /** The roles in which that server has served since. */
  readonly laterRoles: Set<Role>;
}

export class SignsOfLife {
  readonly #facts: Facts;

  /** By the role that has made the contacts. */
  readonly #contacts = new WeakMap<Role, Contacts>();
  readonly #probes = new WeakMap<LearnerHandler, Probe>();
  readonly #abandonments: Abandonment[] = [];

  /** When a leader was last given up on suspicion, after which sessions may live longer. */
  lastAbandonedMs = Number.NEGATIVE_INFINITY;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  /** The record of an answer that this server gives now. */
  signAt(server: Server, arrivedMs: number): SignOfLife {
    return { arrivedMs, role: roleOf(server), epoch: server.member.peer.context.currentEpoch };
  }

  /** @param heardMs when this learner has last heard the leader that it gives up */
  abandons(server: Server, heardMs: number): void {
    const { clock, config, drift } = this.#facts;
    const syncLimitMs = config.syncLimitTicks * config.tickTimeMs;

    this.lastAbandonedMs = clock.nowMs;
    this.#abandonments.push({
      server,
      epoch: server.member.peer.context.currentEpoch,
      apacheWaitsUntilMs: heardMs + syncLimitMs * (1 - drift),
      laterRoles: new Set(),
    });
  }

  /**
   * To be called at the end of each turn of a server.
   * @param serverOf returns the running process with an id
   */
  turnEnded(server: Server, serverOf: (id: number) => Server | undefined): void {
    const role = roleOf(server);
    if (role === null) return;

    for (const abandonment of this.#abandonments) {
      if (abandonment.server === server) abandonment.laterRoles.add(role);
    }

    for (const handler of server.member.learnerMaster?.streaming() ?? []) {
      this.#probe(role, handler, serverOf(handler.sid));
    }
  }

  /** The arrival of the last request among these answers that this leader must respect. */
  lastBindingMs(answers: readonly SignOfLife[], leader: Server): number {
    const { config } = this.#facts;
    const ownRole = roleOf(leader);
    const contacts = this.#contactsOf(ownRole);

    // Case 3 needs a server that the leader is in contact with. If the others have elected the
    // leader without that server, Apache's would have done so too.
    const abandonments = this.#abandonments.filter(
      ({ server, laterRoles }) =>
        server === leader || [...laterRoles].some((role) => contacts.has(role)),
    );

    let lastMs = 0;
    for (const { arrivedMs, role, epoch } of answers) {
      // A learner reports its clients every half tick. The other half allows for a slow clock.
      const isReported = arrivedMs + config.tickTimeMs <= (contacts.get(role!) ?? 0);
      if (role === ownRole || isReported) lastMs = Math.max(lastMs, arrivedMs);

      for (const abandonment of abandonments) {
        if (abandonment.epoch !== epoch) continue;
        lastMs = Math.max(lastMs, Math.min(arrivedMs, abandonment.apacheWaitsUntilMs));
      }
    }
    return lastMs;
  }

  /**
   * Advances the test of the link to a learner. The test takes two pings, one after the other: a
   * learner that wakes from a pause may answer the first one before it sends an overdue report.
   */
  #probe(master: Role, handler: LearnerHandler, learner: Server | undefined): void {
    const probe = this.#probes.get(handler);
    if (probe !== undefined && handler.pingsAnswered < probe.ping) return;

    const ping = handler.pingsSent + 1;
    if (probe?.isSecond === false) {
      this.#probes.set(handler, { ...probe, ping, isSecond: true });
      return;
    }

    const known = this.#contactsOf(master);
    for (const [role, atMs] of probe?.contacts ?? []) known.set(role, atMs);

    // A follower passes on the reports of its observers, so their contacts travel with its own.
    const role = learner === undefined ? null : roleOf(learner);
    const contacts = new Map(this.#contactsOf(role));
    if (role !== null) contacts.set(role, this.#facts.clock.nowMs);
    this.#probes.set(handler, { contacts, ping, isSecond: false });
  }

  #contactsOf(role: Role | null): Contacts {
    if (role === null) return new Map();

    if (!this.#contacts.has(role)) this.#contacts.set(role, new Map());
    return this.#contacts.get(role)!;
  }
}

/** The role in which the server serves; null if it has none. */
function roleOf({ member }: Server): Role | null {
  const { learner } = member.roles;
  return member.primary ?? (learner?.broadcast ? learner : null);
}
