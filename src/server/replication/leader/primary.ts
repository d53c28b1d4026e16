/**
 * The server that orders writes: a leader during its epoch, or a standalone server. It turns
 * requests into txns with zxids, and manages sessions and their expiry. (Zab's "primary";
 * PrepRequestProcessor, ProposalRequestProcessor, SessionTrackerImpl.)
 */
import {
  type Epoch,
  epochOf,
  formatSessionId,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { MOVE_CXID } from "../../../common/protocol/txn.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { ClientService } from "../../requests/client-service.ts";
import type { ActiveSession, Upstream, WriteRequest } from "../../requests/upstream.ts";
import type { Prepare } from "../../requests/write/prepare.ts";
import { SessionTracker } from "../../sessions/session-tracker.ts";
import type { Replica } from "../replica.ts";
import { ContainerManager, type ContainerRules } from "./container-manager.ts";
import type { LeaderBroadcast, Proposal } from "./leader-broadcast.ts";
import { LeadershipProof, type PingedLink } from "./leadership-proof.ts";

/** What a primary needs to know about its role. */
export interface Leadership {
  readonly mode: "leader" | "standalone";
  /**
   * Synchronized voters, which must confirm that this server still leads before a sync is answered.
   */
  voters(): Iterable<PingedLink>;
  ping(link: PingedLink): void;
  /** No zxid is left in this epoch, so a new one is needed. */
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
  unexpected(chart: string, state: string, event: string): void;
  /** Creates what turns requests into txns. */
  prepare(tracker: SessionTracker): Prepare;
  /**
   * The reconfig chart. A request that it does not admit is dropped, and its server submits it to
   * the next leader.
   */
  readonly reconfig: { admitsWrite(): boolean; proposed(configuration: string): void };
}

const NO_BODY = Buffer.alloc(0);
/** Used for requests that the ensemble itself creates. */
const NO_SESSION = 0n as SessionId;

/** The body of a request is valid only during the call. */
function copyOf(request: WriteRequest): WriteRequest {
  return { ...request, body: Buffer.from(request.body) };
}

export class Primary implements Upstream {
  readonly asksQuorum = true;
  readonly mode: "leader" | "standalone";
  readonly serverId: ServerId;
  readonly broadcast: LeaderBroadcast;
  readonly proof: LeadershipProof;
  readonly tracker: SessionTracker;
  readonly establishedAtMs: number;
  readonly #options: PrimaryOptions;
  readonly #leadership: Leadership;
  readonly #prepare: Prepare;
  readonly #containers: ContainerManager;
  /**
   * Requests that wait for the next leader, or for the end of a failed transfer; null if there is
   * no reason to wait.
   */
  #held: (() => void)[] | null = null;
  /** Number of syncs that wait for a commit or for the confirmation of the leadership. */
  #syncs = 0;
  /**
   * When sessions were last checked for expiry, and whether a quorum has answered the pings of that
   * tick.
   */
  #lastCheck: { readonly atMs: number; isAnswered(): boolean };

  constructor(options: PrimaryOptions, broadcast: LeaderBroadcast, leadership: Leadership) {
    this.#options = options;
    this.#leadership = leadership;
    this.broadcast = broadcast;
    this.mode = leadership.mode;
    this.serverId = options.self;
    const { replica, environment } = options;
    this.establishedAtMs = environment.monotonicMs();
    this.#lastCheck = { atMs: this.establishedAtMs, isAnswered: () => true };
    this.#containers = new ContainerManager(replica.database, options.containers);
    this.tracker = new SessionTracker({
      tickTimeMs: options.tickTimeMs,
      unexpected: (state, event) => options.unexpected("session", state, event),
    });
    // Timeouts start again, because a leader cannot know how long a client has been silent under
    // its predecessor (S7).
    this.tracker.restart(replica.database.sessions, this.establishedAtMs);
    this.#prepare = options.prepare(this.tracker);
    this.proof = new LeadershipProof(options.self, broadcast, leadership.voters, leadership.ping);
  }

  /**
   * Closes sessions that own znodes but are missing in the session map, because they were lost with
   * an old snapshot.
   */
  closeLostSessions(): void {
    const { database } = this.#options.replica;
    for (const owner of [...database.ephemeralOwners()]) {
      if (!database.sessions.has(owner)) this.closeSession(owner);
    }
  }

  submit(request: WriteRequest): void {
    if (this.#held !== null) return void this.#held.push(this.submit.bind(this, copyOf(request)));
    const { environment, counters, reconfig } = this.#options;
    if (!this.mayPropose || (this.broadcast.exhausted && !this.#startNextEpoch())) return;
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
        message: `A request is refused: ${exceededLimit}`,
        data,
      });
    }
    const { body } = txn;
    // Before the proposal is sent, because it also needs a quorum of the new configuration.
    if (body.type === OpCode.reconfig) reconfig.proposed(body.data?.toString("utf8") ?? "");
    counters.proposals++;
    counters.proposalSize.add(entry.length);
    this.broadcast.propose({ zxid, txn, entry, proposedAtMs: environment.monotonicMs() });
  }

  /**
   * Submits a learner's request. `applied`: the last txn that the learner had applied when it sent
   * it.
   */
  submitAt(request: WriteRequest, applied: Zxid): void {
    if (this.#held !== null) {
      this.#held.push(this.submitAt.bind(this, copyOf(request), applied));
    } else {
      this.submit({
        ...request,
        owner: this.tracker.ownerAt(request.sessionId, request.owner, applied),
      });
    }
  }

  /**
   * Requests wait from now on. If this role ends before `resume`, their servers submit them to the
   * next leader.
   */
  pause(): void {
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const submit of held) {
      const { exhausted } = this.broadcast;
      submit();
      // Submitting this request has ended the role.
      if (exhausted && this.mode === "leader") return;
    }
  }

  /**
   * false if a reconfig takes this leader's vote. That cannot begin during a pause, because the
   * reconfig waits too.
   */
  get mayPropose(): boolean {
    return this.#options.reconfig.admitsWrite();
  }

  /**
   * Creates the next txn, which changes nothing. The caller must have it proposed, or end the
   * epoch.
   */
  emptyProposal(): Proposal {
    assert(this.#held !== null, "No request takes the zxid of a txn that is not proposed yet.");
    const { environment, self } = this.#options;
    const zxid = this.broadcast.nextZxid();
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

  sync(): void {
    this.syncFor(() => this.#options.service.synced());
  }

  /**
   * Calls `complete` when everything proposed before now is committed, and this server is known to
   * have led at some moment after the call.
   */
  syncFor(complete: () => void): void {
    this.#syncs++;
    this.proof.await(this.broadcast.lastProposed, this.broadcast.lastCommitted, () => {
      this.#syncs--;
      complete();
    });
  }

  revalidate(sessionId: SessionId, timeoutMs: number): void {
    const { service } = this.#options;
    this.revalidateFor(this.serverId, sessionId, timeoutMs, (valid) =>
      service.revalidated(sessionId, valid),
    );
  }

  /**
   * A client reconnected through `owner`; from now on, writes of its session through other servers
   * are refused. It is answered when the move is committed, so that every later leader's history
   * has it. A refusal waits like a sync, because only a leader that still leads knows that a
   * session has ended.
   */
  revalidateFor(
    owner: ServerId,
    sessionId: SessionId,
    timeoutMs: number,
    answer: (valid: boolean) => void,
  ): void {
    if (this.#held !== null) {
      return void this.#held.push(() => this.revalidateFor(owner, sessionId, timeoutMs, answer));
    }
    if (!this.mayPropose) return;
    const valid = this.tracker.revalidate(
      sessionId,
      timeoutMs,
      owner,
      this.#options.environment.monotonicMs(),
    );
    if (this.mode === "standalone") return answer(valid);
    if (this.broadcast.exhausted) return this.#leadership.exhausted();
    if (valid) {
      this.submit({
        sessionId,
        cxid: MOVE_CXID,
        op: OpCode.error,
        body: NO_BODY,
        authInfo: [],
        owner,
      });
      this.tracker.moved(sessionId, this.broadcast.lastProposed);
    }
    this.syncFor(() => answer(valid));
  }

  checkSession({ sessionId, timeoutMs }: ActiveSession, answer: (isAlive: boolean) => void): void {
    const isAlive = this.tracker.touch(
      sessionId,
      timeoutMs,
      this.#options.environment.monotonicMs(),
    );
    this.proof.confirm(this.broadcast.lastCommitted, () => answer(isAlive));
  }

  keepAlive(sessions: readonly ActiveSession[]): void {
    for (const { sessionId, timeoutMs } of sessions) this.touch(sessionId, timeoutMs);
  }

  /** The tracker knows this server's clients from `touch`. */
  renew(): void {
    this.proof.confirm(this.broadcast.lastCommitted, () => this.#options.service.renewed());
  }

  touch(sessionId: SessionId, timeoutMs: number): void {
    this.tracker.touch(sessionId, timeoutMs, this.#options.environment.monotonicMs());
  }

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

  tick(): void {
    const nowMs = this.#options.environment.monotonicMs();
    this.#removeContainers();
    if (this.mode === "leader" && !this.#hearsClients(nowMs)) return;
    const expired = this.tracker.expire(nowMs);
    for (const id of expired) {
      this.#options.counters.sessionsExpired++;
      this.closeSession(id);
    }
    if (expired.length > 0) {
      this.#options.logger({
        level: "info",
        message: "sessions expired",
        data: { count: expired.length },
      });
    }
  }

  /**
   * Whether a quorum has answered the pings of the last check of sessions. Without that no lease is
   * renewed, and servers turn their clients away. So a delay of the check, also by a pause of this
   * process, is added to their sessions.
   */
  #hearsClients(nowMs: number): boolean {
    const last = this.#lastCheck;
    if (!last.isAnswered()) return false;
    const intervalMs = this.#options.tickTimeMs / 2;
    this.tracker.postpone(Math.round((nowMs - last.atMs) / intervalMs - 1) * intervalMs, nowMs);
    this.#lastCheck = { atMs: nowMs, isAnswered: this.proof.watchPings() };
    return true;
  }

  checkContainers(): void {
    this.#containers.beginCheck();
    this.#removeContainers();
  }

  #removeContainers(): void {
    const { environment, self } = this.#options;
    for (const { path, mzxid } of this.#containers.removable(environment.wallMs())) {
      const body = new JuteWriter(12 + path.length);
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

  /** Called for each committed proposal. */
  deliver(proposal: Proposal): void {
    const { replica, counters, environment } = this.#options;
    counters.commits++;
    counters.quorumAckMs.add(
      Math.floor(environment.monotonicMs()) - Math.floor(proposal.proposedAtMs),
    );
    // The tracker is updated first, because a client may send its next write immediately after the
    // answer.
    const { type } = proposal.txn;
    if (type === OpCode.createSession || type === OpCode.closeSession) {
      this.tracker.applied(proposal.txn);
    }
    replica.deliverTxn(proposal.txn, proposal.entry);
    this.#prepare.records.applied(proposal.zxid);
    if (this.#syncs > 0) this.proof.progress(this.broadcast.lastCommitted);
  }

  /** A leader must end its epoch; a standalone server continues in the next one. */
  #startNextEpoch(): boolean {
    if (this.mode === "leader") {
      this.#leadership.exhausted();
      return false;
    }
    this.broadcast.continueInEpoch((epochOf(this.broadcast.lastProposed) + 1) as Epoch);
    return true;
  }
}
