/**
 * The server that orders writes, Zab's "primary": a leader during its epoch, or a standalone server
 * (PrepRequestProcessor, ProposalRequestProcessor, SessionTrackerImpl). It turns requests into txns
 * with zxids, has `LeaderBroadcast` commit them, and applies them. Its `SessionAuthority` decides
 * which sessions live.
 *
 * The methods of `Upstream` are called for this server's own clients; `LeaderRole` calls the others
 * for learners.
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
import { slabPool } from "../../../common/io/slab.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { START_CXID } from "../../../common/protocol/txn.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { TimeSlice } from "../../../common/time-slice.ts";
import type { ClientService } from "../../requests/client-service.ts";
import type { Prepare } from "../../requests/write/prepare.ts";
import {
  type AuthorityOptions,
  type Proposer,
  SessionAuthority,
} from "../../sessions/authority.ts";
import type { SessionTracker } from "../../sessions/session-tracker.ts";
import { ownRequest, type Upstream, type WriteRequest } from "../../sessions/upstream.ts";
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

export interface PrimaryOptions extends Omit<AuthorityOptions, "database" | "gate"> {
  readonly containers: ContainerRules;
  readonly replica: Replica;
  readonly service: ClientService;
  readonly counters: ServerCounters;

  /** The time of each turn in which requests become txns. */
  readonly slice: Pick<TimeSlice, "isOver">;

  /** Requests wait while the txns that are not committed take this many bytes. */
  readonly writeBudgetBytes: number;

  /** Creates the object that checks requests and turns them into txns. */
  prepare(tracker: SessionTracker): Prepare;

  /**
   * The reconfig chart. A request that it does not admit is dropped, and the client's server
   * submits the request again to the next leader.
   */
  readonly reconfig: { admitsWrite(): boolean; proposed(configuration: string): void };
}

/** Used for requests that the ensemble itself creates. */
const NO_SESSION = 0n as SessionId;

/** What a deleteContainer request needs apart from the characters of its path. */
const LENGTH_AND_ZXID_BYTES = 12;

export class Primary implements Upstream, Proposer {
  readonly asksQuorum = true;
  readonly mode: "leader" | "standalone";
  readonly serverId: ServerId;
  readonly broadcast: LeaderBroadcast;
  readonly readIndex: ReadIndex;
  readonly authority: SessionAuthority;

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

  #hasReportedExhaustion = false;

  /**
   * Whether the next txn must be a start txn, which begins a period of the lineage that is written
   * alone. An empty history needs none, because no leader has the epoch 0.
   */
  #owesStartTxn: boolean;

  constructor(options: PrimaryOptions, broadcast: LeaderBroadcast, leadership: Leadership) {
    const { replica, service, environment } = options;
    this.#options = options;
    this.#leadership = leadership;
    this.broadcast = broadcast;
    this.mode = leadership.mode;
    this.#owesStartTxn = this.mode === "standalone" && replica.lastProcessed > 0;
    this.serverId = options.self;
    this.establishedAtMs = environment.monotonicMs();
    this.#containers = new ContainerManager(replica.database, options.containers);

    const { database } = replica;
    this.authority = new SessionAuthority({ ...options, database, gate: service.sessions }, this);
    this.#prepare = options.prepare(this.authority.tracker);
    this.readIndex = new ReadIndex(options.self, broadcast, leadership.voters, leadership.ping);
  }

  get preparesKeeperWrites(): boolean {
    return this.#prepare.takesKeeperOps;
  }

  /** Turns a request into a txn and proposes it. A request that fails becomes an error txn. */
  submit(request: WriteRequest): void {
    if (this.#mustHold()) {
      this.#hold(request);
    } else {
      this.propose(request);
    }
  }

  #hold(request: WriteRequest): void {
    // The body is valid only during the call.
    const { bytes, slab } = slabPool.keep(request.body);
    const kept = { ...request, body: bytes };

    this.#held.push(() => {
      this.propose(kept);
      slab.release();
    });
  }

  inOrder(task: () => void): void {
    if (this.#mustHold()) {
      this.#held.push(task);
    } else {
      task();
    }
  }

  /** Whether a new request must wait. It must not overtake those that are waiting. */
  #mustHold(): boolean {
    return this.#held.length > 0 || !this.hasRoom;
  }

  get hasRoom(): boolean {
    return !this.#isBlocked && !this.#options.slice.isOver();
  }

  /**
   * Whether requests wait for more than the next turn. The servers limit the bytes of their
   * clients' writes, but a short request can become a long txn, as a recursive remove does.
   */
  get #isBlocked(): boolean {
    return this.#isPaused || this.broadcast.outstandingBytes >= this.#options.writeBudgetBytes;
  }

  /** Called at the end of each turn: expires sessions, and goes on with the requests that wait. */
  continueRequests(): void {
    this.authority.expireDue();

    // A held request may cause new ones, which join the end of the list.
    let count = 0;
    while (count < this.#held.length && this.hasRoom) {
      (this.#held[count++] as () => void)();
    }
    if (count > 0) this.#held = this.#held.slice(count);
  }

  /** Whether commits, requests or expiries wait for nothing but the next turn. */
  get hasWorkLeft(): boolean {
    const hasTxnsLeft = this.#held.length > 0 || this.authority.mayHaveDue;
    return this.broadcast.isBehind || (hasTxnsLeft && !this.#isBlocked);
  }

  propose(request: WriteRequest): Zxid | null {
    // In both cases this leader is stepping down. The request is dropped, and the client's server
    // submits it again to the next leader.
    if (!this.mayPropose) return null;
    if (this.broadcast.exhausted && !this.#startNextEpoch()) return null;

    // The start txn may take the last zxid of the epoch, so the request begins again after it.
    if (this.#owesStartTxn) {
      this.#owesStartTxn = false;
      this.propose(this.#startRequest());
      return this.propose(request);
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
    return zxid;
  }

  #startRequest(): WriteRequest {
    const { environment, self } = this.#options;
    const sessionId = BigInt(Math.ceil(environment.random() * 2 ** 52)) as SessionId;
    return ownRequest(self, sessionId, OpCode.error, { cxid: START_CXID });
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
   * False once this leader has used up its zxids, or has proposed a reconfig that takes its vote.
   * That cannot begin during a pause, because the reconfig waits too. The role may end in the
   * middle of a batch of requests, whose rest is then dropped.
   */
  get mayPropose(): boolean {
    return !this.#hasReportedExhaustion && this.#options.reconfig.admitsWrite();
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
    const request = ownRequest(self, NO_SESSION, OpCode.error);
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
      this.#held.push(() => this.afterCommit(complete));
    } else {
      this.afterCommit(complete);
    }
  }

  afterCommit(complete: () => void): void {
    this.#waitingSyncs++;
    this.readIndex.awaitSync(this.broadcast.lastProposed, this.broadcast.lastCommitted, () => {
      this.#waitingSyncs--;
      complete();
    });
  }

  afterQuorum(complete: () => void): void {
    this.readIndex.confirm(this.broadcast.lastCommitted, complete);
  }

  watchPings(): () => boolean {
    return this.readIndex.watchPings();
  }

  /** Called every half tick: continues the removal of containers, and checks the sessions. */
  tick(): void {
    this.#removeContainers();
    this.authority.tick();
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

      this.submit(ownRequest(self, NO_SESSION, OpCode.deleteContainer, { body: body.take() }));
    }
  }

  /** Applies a committed proposal, and answers whoever waits for it. */
  deliver(proposal: Proposal): void {
    const { txn, entry, zxid } = proposal;
    this.#countCommit(proposal);

    // A client may send its next write as soon as it has the answer, so the authority must know of
    // its session before the txn is applied.
    this.authority.committed(txn);

    // The change stops being pending just before the tree shows it. The other order would be wrong:
    // `deliverTxn` may prepare the writes of a resumed session that have waited for this txn, and
    // they would count its bytes twice against a quota, once in the tree and once as pending.
    this.#prepare.records.applied(zxid);
    this.#options.replica.deliverTxn(txn, entry);

    // A sync is answered once everything before it is committed and applied.
    if (this.#waitingSyncs > 0) this.readIndex.advance(this.broadcast.lastCommitted);
  }

  #countCommit({ proposedAtMs }: Proposal): void {
    const { counters, environment } = this.#options;
    counters.commits++;
    counters.quorumAckMs.add(Math.floor(environment.monotonicMs()) - Math.floor(proposedAtMs));
  }

  /**
   * Called when the zxids of the epoch are used up. A leader must end its role, because only an
   * election can agree on a new epoch. A standalone server continues in the next one, if any.
   * @returns whether this server can go on proposing
   */
  #startNextEpoch(): boolean {
    const nextEpoch = (epochOf(this.broadcast.lastProposed) + 1) as Epoch;
    if (this.mode === "leader" || nextEpoch > MAX_EPOCH) {
      this.#hasReportedExhaustion = true;
      this.#leadership.exhausted();
      return false;
    }

    this.broadcast.continueInEpoch(nextEpoch);
    this.#owesStartTxn = true;
    return true;
  }
}
