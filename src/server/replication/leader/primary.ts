/**
 * The server that orders writes, Zab's "primary": a leader during its epoch, or a standalone server
 * (PrepRequestProcessor, ProposalRequestProcessor, SessionTrackerImpl). It turns requests into txns
 * with zxids, has `LeaderBroadcast` commit them, and applies them. It also decides when sessions
 * expire, and which connection of a session may write.
 *
 * A "move" is a client resuming its session on a new connection. A "lease" is the time in which a
 * server knows that a session cannot expire, and may therefore answer its client. The methods of
 * `Upstream` are called for this server's own clients; `LeaderRole` calls the others for learners.
 */

import {
  type Epoch,
  epochOf,
  formatSessionId,
  MAX_EPOCH,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { RemoteAddress } from "../../../common/io/inputs-and-effects.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { MOVE_CXID, START_CXID, type Txn } from "../../../common/protocol/txn.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { Tracer } from "../../../common/telemetry/tracer.ts";
import type { TimeSlice } from "../../../common/time-slice.ts";
import type { ActiveSession, Upstream, WriteRequest } from "../../requests/base/upstream.ts";
import type { ClientService } from "../../requests/client-service.ts";
import type { Prepare } from "../../requests/write/prepare.ts";
import { reportExpiry } from "../../sessions/expiry-report.ts";
import { SessionTracker } from "../../sessions/session-tracker.ts";
import { mayBeUnreadTtl } from "../../tree/ephemeral-owner.ts";
import type { Replica } from "../replica/replica.ts";
import { ContainerManager, type ContainerRules } from "./container-manager.ts";
import type { LeaderBroadcast, Proposal } from "./leader-broadcast.ts";
import { type PingedLink, ReadIndex } from "./read-index.ts";

/** What a primary needs to know about its role. */
export interface Leadership {
  readonly mode: "leader" | "standalone";

  /** The synchronized followers, which confirm that this server still leads. */
  voters(): Iterable<PingedLink>;
  ping(link: PingedLink): void;

  /** No zxid is left in this epoch, so the role must end. */
  exhausted(): void;
}

export interface PrimaryOptions {
  readonly self: ServerId;
  readonly tickTimeMs: number;
  readonly containers: ContainerRules;
  readonly replica: Replica;
  readonly service: ClientService;
  readonly environment: Environment;
  readonly counters: ServerCounters;
  readonly logger: Logger;

  /** The time of each turn in which requests become txns. */
  readonly slice: Pick<TimeSlice, "isOver">;

  /** Requests wait while the txns that are not committed take this many bytes. */
  readonly writeBudgetBytes: number;

  /** Called for an event that a chart does not expect in its state. */
  unexpected(chart: string, state: string, event: string): void;

  /** The server's trace, if it writes one. */
  readonly tracer?: Tracer | null;

  /** Creates the object that checks requests and turns them into txns. */
  prepare(tracker: SessionTracker): Prepare;

  /**
   * The reconfig chart. A request that it does not admit is dropped, and the client's server
   * submits the request again to the next leader.
   */
  readonly reconfig: { admitsWrite(): boolean; proposed(configuration: string): void };
}

const NO_BODY = Buffer.alloc(0);

/** Used for requests that the ensemble itself creates. */
const NO_SESSION = 0n as SessionId;

/** The body of a request is valid only during the call, so a request that waits needs a copy. */
function copyOf(request: WriteRequest): WriteRequest {
  return { ...request, body: Buffer.from(request.body) };
}

/** What a deleteContainer request needs apart from the characters of its path. */
const LENGTH_AND_ZXID_BYTES = 12;

export class Primary implements Upstream {
  readonly asksQuorum = true;
  readonly mode: "leader" | "standalone";
  readonly serverId: ServerId;
  readonly broadcast: LeaderBroadcast;
  readonly readIndex: ReadIndex;
  readonly tracker: SessionTracker;

  /** Monotonic time in ms at which this server began to order writes. */
  readonly establishedAtMs: number;

  readonly #options: PrimaryOptions;
  readonly #leadership: Leadership;
  readonly #prepare: Prepare;
  readonly #containers: ContainerManager;

  /**
   * The requests that wait for a later turn, for memory or for the end of a pause, oldest first. If
   * this role ends, their servers submit them to the next leader.
   */
  #held: (() => void)[] = [];

  /** Whether a transfer of the leadership has paused the requests. */
  #isPaused = false;

  /** Number of syncs that wait for a commit or for the confirmation of the leadership. */
  #waitingSyncs = 0;

  /**
   * When sessions were last checked for expiry, and whether a quorum has answered the pings that
   * were sent up to then.
   */
  #lastExpiryCheck: { readonly atMs: number; isAnswered(): boolean };

  #hasReportedExhaustion = false;

  /**
   * Whether the next txn must be a start txn, which begins a period of the lineage that is written
   * alone. An empty history needs none, because no leader has the epoch 0.
   */
  #owesStartTxn: boolean;

  constructor(options: PrimaryOptions, broadcast: LeaderBroadcast, leadership: Leadership) {
    const { replica, environment } = options;
    this.#options = options;
    this.#leadership = leadership;
    this.broadcast = broadcast;
    this.mode = leadership.mode;
    this.#owesStartTxn = this.mode === "standalone" && replica.lastProcessed > 0;
    this.serverId = options.self;
    this.establishedAtMs = environment.monotonicMs();
    this.#lastExpiryCheck = { atMs: this.establishedAtMs, isAnswered: () => true };
    this.#containers = new ContainerManager(replica.database, options.containers);

    // All timeouts start again, because a new leader cannot know when its predecessor last heard
    // from a client. Expiring a session early would break a lease that the predecessor has granted.
    this.tracker = new SessionTracker({
      tickTimeMs: options.tickTimeMs,
      unexpected: (state, event) => options.unexpected("session", state, event),
      tracer: options.tracer,
    });
    this.tracker.restart(replica.database.sessions, this.establishedAtMs);

    this.#prepare = options.prepare(this.tracker);
    this.readIndex = new ReadIndex(options.self, broadcast, leadership.voters, leadership.ping);
  }

  get preparesKeeperWrites(): boolean {
    return this.#prepare.takesKeeperOps;
  }

  /**
   * Closes sessions that own ephemeral nodes but are missing in the list of sessions, because they
   * were lost with an old snapshot. Nothing else would ever delete their nodes.
   */
  closeLostSessions(): void {
    const { database } = this.#options.replica;
    const lost = [...database.ephemeralOwners()].filter((owner) => !database.sessions.has(owner));
    for (const owner of lost) {
      if (!mayBeUnreadTtl(owner)) this.closeSession(owner);
    }

    // Deleting a TTL node before its time would lose data.
    const ttlOwner = lost.find(mayBeUnreadTtl);
    if (ttlOwner === undefined) return;

    const [example] = database.ephemeralsOf(ttlOwner);
    this.#options.logger({
      level: "warn",
      message:
        "Some TTL nodes will never expire. If extendedTypesEnabled is off, set it to true. " +
        "Otherwise they date from ZooKeeper 3.5.3: delete them, and create them again.",
      data: { example },
    });
  }

  /** Turns a request into a txn and proposes it. A request that fails becomes an error txn. */
  submit(request: WriteRequest): void {
    if (this.#mustHold()) {
      this.#held.push(this.#propose.bind(this, copyOf(request)));
    } else {
      this.#propose(request);
    }
  }

  /** Whether a new request must wait. It must not overtake those that are waiting. */
  #mustHold(): boolean {
    return this.#isBlocked || this.#held.length > 0 || this.#options.slice.isOver();
  }

  /**
   * Whether requests wait for more than the next turn. The servers limit the bytes of their
   * clients' writes, but a short request can become a long txn, as a recursive remove does.
   */
  get #isBlocked(): boolean {
    return this.#isPaused || this.broadcast.outstandingBytes >= this.#options.writeBudgetBytes;
  }

  /** Called at the end of each turn: goes on with the requests that had to wait. */
  continueRequests(): void {
    // A held request may cause new ones, which join the end of the list.
    let count = 0;
    while (count < this.#held.length && !this.#isBlocked && !this.#options.slice.isOver()) {
      (this.#held[count++] as () => void)();
    }
    if (count > 0) this.#held = this.#held.slice(count);
  }

  /** Whether commits or requests wait for nothing but the next turn. */
  get hasWorkLeft(): boolean {
    return this.broadcast.isBehind || (this.#held.length > 0 && !this.#isBlocked);
  }

  #propose(request: WriteRequest): void {
    // In both cases this leader is stepping down. The request is dropped, and the client's server
    // submits it again to the next leader.
    if (!this.mayPropose) return;
    if (this.broadcast.exhausted && !this.#startNextEpoch()) return;

    // The start txn may take the last zxid of the epoch, so the request begins again after it.
    if (this.#owesStartTxn) {
      this.#owesStartTxn = false;
      this.#propose(this.#startRequest());
      this.#propose(request);
      return;
    }

    // The request is checked against the tree as it will be after all earlier proposals, so it need
    // not wait for their commit.
    const { environment, counters, reconfig } = this.#options;
    const zxid = this.broadcast.nextZxid();
    const { txn, entry, exceededLimit } = this.#prepare.prepare(
      request,
      zxid,
      environment.wallMs(),
    );
    if (exceededLimit !== null) {
      const data = { session: formatSessionId(request.sessionId), server: request.owner };
      this.#options.logger({
        level: "warn",
        message: `A request was rejected: ${exceededLimit}`,
        data,
      });
    }

    // The quorum rule changes before a reconfig is sent. If the old configuration alone committed
    // it, the new one could elect a leader that lacks committed txns.
    const { body } = txn;
    if (body.type === OpCode.reconfig) reconfig.proposed(body.data?.toString("utf8") ?? "");

    counters.proposals++;
    counters.proposalSize.add(entry.length);
    this.broadcast.propose({ zxid, txn, entry, proposedAtMs: environment.monotonicMs() });
  }

  #startRequest(): WriteRequest {
    const { environment, self } = this.#options;
    const sessionId = BigInt(Math.ceil(environment.random() * 2 ** 52)) as SessionId;
    const op = OpCode.error;
    return { sessionId, cxid: START_CXID, op, body: NO_BODY, authInfo: [], owner: self };
  }

  /**
   * Submits a learner's request, which fails if its session has moved since it was sent.
   * @param applied the last txn that the learner had applied when it sent the request
   */
  submitAt(request: WriteRequest, applied: Zxid): void {
    if (this.#mustHold()) {
      this.#held.push(this.#proposeAt.bind(this, copyOf(request), applied));
    } else {
      this.#proposeAt(request, applied);
    }
  }

  /** The owner is determined only now, because a move may have waited before this request. */
  #proposeAt(request: WriteRequest, applied: Zxid): void {
    const owner = this.tracker.ownerAt(request.sessionId, request.owner, applied);
    this.#propose({ ...request, owner });
  }

  /** Lets requests wait from now on, for a transfer of the leadership. */
  pause(): void {
    this.#isPaused = true;
  }

  /** The transfer has failed, so the requests that have waited go on, in their order. */
  resume(): void {
    this.#isPaused = false;
    this.continueRequests();
  }

  /**
   * False once this leader has proposed a reconfig that takes its vote. That cannot begin during a
   * pause, because the reconfig waits too.
   */
  get mayPropose(): boolean {
    return this.#options.reconfig.admitsWrite();
  }

  /**
   * Creates the next txn, which changes nothing. A transfer of the leadership sends it to the
   * successor alone, which then has the longest history. The caller must propose it to all later,
   * or end the epoch, because its zxid must not get a second meaning.
   */
  emptyProposal(): Proposal {
    assert(
      this.#isPaused,
      "A request never gets the zxid of another transaction that is still being prepared.",
    );

    const zxid = this.broadcast.nextZxid();
    const { environment, self } = this.#options;
    const request = {
      sessionId: NO_SESSION,
      cxid: 0,
      op: OpCode.error,
      body: NO_BODY,
      authInfo: [],
      owner: self,
    };
    const { txn, entry } = this.#prepare.prepare(request, zxid, environment.wallMs());
    return { zxid, txn, entry, proposedAtMs: environment.monotonicMs() };
  }

  /** A sync of one of this server's own clients. */
  sync(): void {
    this.syncFor(() => this.#options.service.synced());
  }

  /**
   * Calls `complete` when everything proposed before now is committed, and this server is known to
   * have led at some moment after the call.
   */
  syncFor(complete: () => void): void {
    // Apache's followers rely on getting the answers to their writes and syncs in their order.
    if (this.#held.length > 0) {
      this.#held.push(() => this.#awaitSync(complete));
    } else {
      this.#awaitSync(complete);
    }
  }

  #awaitSync(complete: () => void): void {
    this.#waitingSyncs++;
    this.readIndex.awaitSync(this.broadcast.lastProposed, this.broadcast.lastCommitted, () => {
      this.#waitingSyncs--;
      complete();
    });
  }

  /** A client resumes its session at this server. */
  revalidate(sessionId: SessionId, timeoutMs: number): void {
    const { service } = this.#options;
    this.revalidateFor(this.serverId, sessionId, timeoutMs, (valid) =>
      service.revalidated(sessionId, valid),
    );
  }

  /**
   * A client resumes its session at the server `owner`. From now on, writes of the session through
   * other servers are refused. `answer` is told whether the session still exists; it is never
   * called if the role ends first.
   */
  revalidateFor(
    owner: ServerId,
    sessionId: SessionId,
    timeoutMs: number,
    answer: (valid: boolean) => void,
  ): void {
    // A move is a txn, so it waits or is dropped like a write. It must not be answered without it.
    if (this.#mustHold()) {
      this.#held.push(() => this.#move(owner, sessionId, timeoutMs, answer));
    } else {
      this.#move(owner, sessionId, timeoutMs, answer);
    }
  }

  #move(
    owner: ServerId,
    sessionId: SessionId,
    timeoutMs: number,
    answer: (valid: boolean) => void,
  ): void {
    if (!this.mayPropose) return;

    const nowMs = this.#options.environment.monotonicMs();
    const valid = this.tracker.revalidate(sessionId, timeoutMs, owner, nowMs);

    // A standalone server has no other servers or later leaders that must learn of the move.
    if (this.mode === "standalone") {
      answer(valid);
      return;
    }
    if (this.broadcast.exhausted) {
      this.#reportExhaustion();
      return;
    }

    // The move is recorded as a txn, so that the session's previous server closes the old
    // connection, even if it learns of the move only from a later leader.
    if (valid) {
      this.#propose({
        sessionId,
        cxid: MOVE_CXID,
        op: OpCode.error,
        body: NO_BODY,
        authInfo: [],
        owner,
      });
      this.tracker.moved(sessionId, this.broadcast.lastProposed);
    }

    // The answer waits for the commit of the move. A refusal waits too: the end of the session may
    // not be committed yet, and a deposed leader may not know the session at all.
    this.#awaitSync(() => answer(valid));
  }

  /** Tells whether a session lives, once a quorum has confirmed the leadership. Needs no disk. */
  checkSession(
    { sessionId, timeoutMs }: ActiveSession,
    answer: (isAlive: boolean) => void,
    heardBy = this.serverId,
  ): void {
    const nowMs = this.#options.environment.monotonicMs();
    const isAlive = this.tracker.touch(sessionId, timeoutMs, nowMs, heardBy);
    this.readIndex.confirm(this.broadcast.lastCommitted, () => answer(isAlive));
  }

  /** Starts the timeouts of these sessions again. */
  keepAlive(sessions: readonly ActiveSession[]): void {
    for (const { sessionId, timeoutMs } of sessions) this.touch(sessionId, timeoutMs);
  }

  /**
   * Renews the leases of this server's own clients. The tracker already knows of their activity
   * from `touch`, but that helps only if no other leader has taken over.
   */
  renew(): void {
    this.readIndex.confirm(this.broadcast.lastCommitted, () => this.#options.service.renewed());
  }

  /** The session's client was active, so its timeout starts again. */
  touch(sessionId: SessionId, timeoutMs: number, heardBy = this.serverId): void {
    this.tracker.touch(sessionId, timeoutMs, this.#options.environment.monotonicMs(), heardBy);
  }

  /** Remembers the address of one of this server's own clients, for the log. */
  connectedFrom(sessionId: SessionId, remote: RemoteAddress): void {
    this.tracker.connectedFrom(sessionId, remote);
  }

  isExpiring(sessionId: SessionId): boolean {
    return this.tracker.hasExpired(sessionId);
  }

  /** Proposes the end of a session, which deletes its ephemeral nodes. */
  closeSession(sessionId: SessionId): void {
    const { self } = this.#options;
    this.submit({
      sessionId,
      cxid: 0,
      op: OpCode.closeSession,
      body: NO_BODY,
      authInfo: [],
      owner: self,
    });
  }

  /** Called every half tick: expires sessions, and continues the removal of containers. */
  tick(): void {
    const nowMs = this.#options.environment.monotonicMs();
    this.#removeContainers();

    if (!this.#beginExpiryCheck(nowMs)) return;

    const expired = this.tracker.expire(nowMs);
    if (expired.length === 0) return;

    // The waiting requests of these sessions will now be rejected. Their clients must not learn
    // that before the closeSession is committed, so it goes ahead of all waiting requests.
    const waiting = this.#held;
    this.#held = [];
    for (const id of expired) this.closeSession(id);
    this.#held = this.#held.concat(waiting);

    const { counters, logger } = this.#options;
    counters.sessionsExpired += expired.length;
    logger({ level: "info", message: "sessions expired", data: { count: expired.length } });
  }

  /**
   * Begins a check for expired sessions, unless a quorum has not yet answered the pings of the last
   * one. Without such answers no lease is renewed, and servers turn their clients away. These
   * clients cannot keep their sessions alive, and must not lose them for that.
   * @returns whether sessions may be expired now
   */
  #beginExpiryCheck(nowMs: number): boolean {
    const last = this.#lastExpiryCheck;
    if (!last.isAnswered()) return false;

    // The sessions get the time of the skipped checks back, also after a pause of this process.
    const intervalMs = this.#options.tickTimeMs / 2;
    const skippedChecks = Math.round((nowMs - last.atMs) / intervalMs - 1);
    this.tracker.postpone(skippedChecks * intervalMs, nowMs);

    this.#lastExpiryCheck = { atMs: nowMs, isAnswered: this.readIndex.watchPings() };
    return true;
  }

  /** Begins to remove empty containers and expired TTL nodes. */
  checkContainers(): void {
    this.#containers.beginCheck();
    this.#removeContainers();
  }

  #removeContainers(): void {
    const { environment, self } = this.#options;
    for (const { path, mzxid } of this.#containers.removable(environment.wallMs())) {
      // The request names the node's last change, so that it fails if a write comes in between.
      const body = new JuteWriter(LENGTH_AND_ZXID_BYTES + path.length);
      body.ustring(path);
      body.long(mzxid);

      this.submit({
        sessionId: NO_SESSION,
        cxid: 0,
        op: OpCode.deleteContainer,
        body: body.take(),
        authInfo: [],
        owner: self,
      });
    }
  }

  /** Applies a committed proposal, and answers whoever waits for it. */
  deliver(proposal: Proposal): void {
    const { txn, entry, zxid } = proposal;
    this.#countCommit(proposal);

    // A client may send its next write as soon as it has the answer, so the tracker must know of
    // its session before the txn is applied.
    if (txn.type === OpCode.createSession || txn.type === OpCode.closeSession) {
      this.#reportIfExpired(txn);
      this.tracker.applied(txn);
    }

    // The change stops being pending just before the tree shows it. The other order would be wrong:
    // `deliverTxn` may prepare the writes of a resumed session that have waited for this txn, and
    // they would count its bytes twice against a quota, once in the tree and once as pending.
    this.#prepare.records.applied(zxid);
    this.#options.replica.deliverTxn(txn, entry);

    // A sync is answered once everything before it is committed and applied.
    if (this.#waitingSyncs > 0) this.readIndex.advance(this.broadcast.lastCommitted);
  }

  /**
   * An expiry is described when it is committed: only then is it certain, and so is the list of its
   * nodes. Commits also come in slices, so that thousands of reports do not block the event loop.
   */
  #reportIfExpired({ sessionId, body }: Txn): void {
    if (body.type !== OpCode.closeSession) return;

    const contact = this.tracker.lastContactOfExpired(sessionId);
    if (contact === null) return;

    const paths = body.paths ?? this.#options.replica.database.ephemeralsOf(sessionId);
    const wasHeardElsewhere = contact.server !== null && contact.server !== this.serverId;
    const remote = wasHeardElsewhere ? null : contact.remote;
    reportExpiry(this.#options, sessionId, { ...contact, remote }, paths);
  }

  #countCommit({ proposedAtMs }: Proposal): void {
    const { counters, environment } = this.#options;
    counters.commits++;
    counters.quorumAckMs.add(Math.floor(environment.monotonicMs()) - Math.floor(proposedAtMs));
  }

  /**
   * The report ends the role at once, while the caller may be in the middle of a batch, such as the
   * expired sessions of one tick. The rest of that batch is dropped without another report.
   */
  #reportExhaustion(): void {
    if (this.#hasReportedExhaustion) return;

    this.#hasReportedExhaustion = true;
    this.#leadership.exhausted();
  }

  /**
   * Called when the zxids of the epoch are used up. A leader must end its role, because only an
   * election can agree on a new epoch. A standalone server continues in the next one, if any.
   * @returns whether this server can go on proposing
   */
  #startNextEpoch(): boolean {
    const nextEpoch = (epochOf(this.broadcast.lastProposed) + 1) as Epoch;
    if (this.mode === "leader" || nextEpoch > MAX_EPOCH) {
      this.#reportExhaustion();
      return false;
    }

    this.broadcast.continueInEpoch(nextEpoch);
    this.#owesStartTxn = true;
    return true;
  }
}
