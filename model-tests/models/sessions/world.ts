/**
 * The state of the searches `sessions`: servers, their leader, and one client with one session.
 * steps.ts says what can happen next.
 */
import type { Environment } from "../../../src/common/io/environment.ts";
import { type Budget, FURTHER, IMMEDIATE, type SessionBounds } from "./bounds.ts";
import { Ghost } from "./ghost.ts";
import { ModelConnection } from "./model-connection.ts";
import { ModelLeader } from "./model-leader.ts";
import { isClose, ModelServer } from "./model-server.ts";
import { FIRST_TIME_MS } from "./object-graph.ts";
import { type ModelTxn, SESSION, STEP_MS, TIMEOUT_MS, type Upward } from "./vocabulary.ts";

export class World {
  nowMs = FIRST_TIME_MS;
  readonly endMs: number;
  readonly bounds: SessionBounds;
  readonly environment: Environment = Object.freeze({
    monotonicMs: () => this.nowMs,
    wallMs: () => 2 * this.nowMs,
    random: () => 0,
  });

  readonly budget: Partial<Record<keyof Budget, number>> &
    Record<"further" | "besideFurther", number>;
  readonly ghost = new Ghost();
  readonly log: ModelTxn[] = [];
  readonly servers: ModelServer[];
  leader: ModelLeader;

  /** A former leader's server may still use it, so it must be saved with the world. */
  readonly formerLeaders: ModelLeader[] = [];

  /** The client's connections. It has left all but the last. */
  readonly connections: ModelConnection[] = [];

  /** Writes of a server's earlier role, which can still reach the leader by another way. */
  strays: Upward[] = [];

  constructor(bounds: SessionBounds) {
    this.bounds = Object.freeze(bounds);
    this.endMs = FIRST_TIME_MS + (bounds.lastsMs ?? Number.POSITIVE_INFINITY);
    const { budget, besideFurther = Number.POSITIVE_INFINITY } = bounds;
    this.budget = { ...budget, further: FURTHER.possible, besideFurther };
    this.servers = Array.from({ length: bounds.servers }, (_, at) => new ModelServer(at + 1, this));
    this.leader = new ModelLeader(1, this.servers.at(-1)!, this);
    for (const server of this.servers) {
      server.serve(server === this.leader.server ? this.leader.mode : "follower");
    }

    const home = this.servers[bounds.at - 1]!;
    const connection = this.connect(TIMEOUT_MS);
    const delays = bounds.followersAreBehind ? "only the leader's messages are delayed" : undefined;
    home.gate.create(connection, SESSION);
    this.settle(delays);

    if (bounds.session === "owner") home.write(connection, "lock");
    this.settle(delays);
  }

  /** Whether no message and no commit is under way. */
  get isQuiet(): boolean {
    const isIdle = this.servers.every(
      ({ upward, downward }) => upward.length + downward.length === 0,
    );
    return isIdle && this.leader.proposals.length + this.strays.length === 0;
  }

  connect(timeoutMs: number): ModelConnection {
    const socket = this.connections.length + 1;
    const connection = new ModelConnection(socket, timeoutMs, this.nowMs);
    this.connections.push(connection);
    return connection;
  }

  commit(txn: ModelTxn): void {
    const { ghost } = this;
    this.log.push(txn);

    if (txn.write !== null && txn.write !== "close") ghost.writeIsCommitted(txn.cxid);
    if (!isClose(txn)) return;

    const isExpiry = txn.cxid === 0;
    ghost.closeIsCommitted(this.nowMs, { isExpiry });
    if (!isExpiry || this.bounds.hasLateTimers) return;

    const isReading = this.connections.some(({ wasAnsweredAsOwner }) => wasAnsweredAsOwner);
    ghost.require("OwnerIsResetInTime", !isReading);
  }

  /** Half a tick passes. */
  tick(): void {
    const { leader, ghost } = this;
    this.nowMs += STEP_MS;

    if (leader.hasQuorum) leader.authority.tick();
    const punctual = this.servers.slice(this.bounds.hasLateTimers ? 1 : 0);
    for (const server of punctual) server.tick();
    this.endTurn();
    ghost.forgetThePast(this.nowMs);

    for (const { owesReport } of punctual) ghost.require("ActivityIsReported", !owesReport);
    const lives = leader.authority.tracker.sessions.get(SESSION)?.canExpire;
    if (lives && leader.hasQuorum && leader.hasRoom) ghost.survivesCheck(this.nowMs);
  }

  /** Ends the current epoch. The next leader may have its uncommitted txns or not. */
  depose({ keepsProposals }: { readonly keepsProposals: boolean }): void {
    const proposals = this.leader.proposals.splice(0);
    this.leader.hasQuorum = false;
    this.strays = [];

    for (const server of this.servers) server.upward.length = 0;
    for (const txn of keepsProposals ? proposals : []) this.commit(txn);
  }

  /** The server becomes the leader. A former leader has lost its quorum, and drops its clients. */
  elect(server: ModelServer): void {
    server.leave({ dropsClients: server.mode === "leader" });
    this.formerLeaders.push(this.leader);
    this.leader = new ModelLeader(this.leader.epoch + 1, server, this);
    server.serve(this.leader.mode);
  }

  /** The server follows the current leader, whose epoch is new to it. */
  join(server: ModelServer): void {
    const hasMissedEpoch = server.epoch < this.leader.epoch - 1;
    server.leave({ dropsClients: server.mode === "leader" || hasMissedEpoch });
    this.leader.exchangeFloors(server);
    server.serve("follower");
  }

  endTurn(): void {
    this.leader.endTurn();
    for (const server of this.servers) server.endTurn();
  }

  /** Commits the txns and delivers the messages that are not delayed. */
  settle(delays: keyof typeof IMMEDIATE = "no delays"): void {
    const immediate = IMMEDIATE[delays];
    for (;;) {
      this.endTurn();
      const { leader } = this;
      const sender = this.servers.find(({ upward }) => upward.length > 0);
      const receiver = this.servers.find(({ downward }) => downward.length > 0);

      if (sender !== undefined && immediate.includes("upward")) {
        leader.receive(sender, sender.upward.shift()!);
      } else if (leader.proposals.length > 0 && immediate.includes("commit")) {
        leader.commit();
      } else if (receiver !== undefined && immediate.includes("downward")) {
        receiver.receive(receiver.downward.shift()!);
      } else {
        return;
      }
    }
  }
}
