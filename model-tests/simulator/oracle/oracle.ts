/**
 * The oracle judges a simulated run while it happens, so that the first failure is the cause and
 * not a consequence. rules.ts lists what it requires. The rules that real runs are checked against
 * too, and the errors that are tolerated, are in linearizability/server-rules.
 *
 * This class intercepts what the servers do, and hands it to the parts that judge it: txns to the
 * `Ledger`, which keeps a reference tree for each zxid; the bytes of each client connection to a
 * `Conversation`; the disk of each server to `Files`; and its synchronizations to
 * `Fallbacks`. It judges trees, leaders and log messages itself.
 *
 * An ensemble is "quiet" while it has no fault and all servers serve. It is "calm" when it has been
 * quiet for so long that no server can still be reacting to a fault.
 */

import { REFINEMENT } from "../../../linearizability/refinement/actor.ts";
import { before } from "../../../linearizability/refinement/intercept.ts";
import { Refinement } from "../../../linearizability/refinement/refinement.ts";
import {
  codeOf,
  reportsError,
  reportsRepairedFile,
} from "../../../linearizability/server-rules/complaints.ts";
import { differenceAfter, treeDifference } from "../../../linearizability/server-rules/replicas.ts";
import {
  checkCommitPoint,
  watchElectionRate,
  watchLinks,
} from "../../../linearizability/server-rules/replication.ts";
import { watchDeadlines } from "../../../linearizability/server-rules/session-deadlines.ts";
import { SignsOfLife } from "../../../linearizability/server-rules/signs-of-life.ts";
import { ErrorTolerance } from "../../../linearizability/server-rules/tolerated-errors.ts";
import type { ElectionContext } from "../../../spec/election/counting.ts";
import {
  counterOf,
  epochOf,
  type SessionId,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import type { LogMessage } from "../../../src/common/io/environment.ts";
import { decodeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import { patienceMsOf, type ServerConfig } from "../../../src/server/config/config.ts";
import { isServed } from "../../../src/server/requests/connection/connection-table.ts";
import type { Server } from "../../../src/server/server.ts";
import { CLIENT_PORT } from "../../../src/testing/ensemble-config.ts";
import type { VirtualClock } from "../../../src/testing/host/clock.ts";
import type { FakeDisk } from "../../../src/testing/host/fake-disk.ts";
import type { Tap } from "../../../src/testing/host/network.ts";
import { formQuorum, type Groups } from "../groups.ts";
import { Conversation } from "./conversation.ts";
import { Deadlines } from "./deadlines.ts";
import { type Call, describeCall, describeVersion, type Facts, hex, Session } from "./facts.ts";
import { Fallbacks } from "./fallbacks.ts";
import { Files } from "./files.ts";
import { Ledger } from "./ledger.ts";
import { unlessMalformed } from "./messages.ts";
import { monitoringDifference } from "./monitoring.ts";
import { Verdict } from "./rules.ts";

/** For this time after a fault, a server may still act on what it has noticed. */
const aftermathMsOf = ({ suspectAfterMs }: ServerConfig) => Math.max(1200, 2.4 * suspectAfterMs);

/** For how long a voter without a leader may keep its clients, in the hope of a quick election. */
const MAX_WITHOUT_LEADER_MS = 1000;

/** The bytes of a link that was held back arrive within this time after its release. */
const RELEASE_MS = 100;

/** A committed log of up to this many txns is read at each txn. */
const SHORT_COMMITTED_LOG = 2;

/** Warnings that a client's request can cause, even without a fault. */
const ABOUT_A_REQUEST = /^a (client's|request was rejected|reconfig was rejected)|^client auth/i;

export interface OracleOptions extends Pick<Facts, "config" | "clock" | "addToTimeline"> {
  /** The ids of the first voters. */
  readonly voters: readonly number[];
  readonly groups: Groups | undefined;

  /** The longest time for a request without faults. */
  readonly answerMs: number;
}

/** What is known of a running process. */
interface Watched {
  readonly server: Server;
  readonly conversations: Set<Conversation>;
  readonly fallbacks: Fallbacks;

  /** As `srvr` reports it, such as "leader" or "read-only"; null while it does not serve. */
  mode: string | null;

  /** The epoch in which the server serves, or has last served. */
  epoch: number;

  /** The zxid of the tree that the process has last loaded, from its disk or from its leader. */
  loadedZxid: number;

  /** When a voter has stopped serving, by its own clock; null while it serves. */
  lostLeaderMs: number | null;

  /** The server's latest broadcast as a leader. It may have ended within the last step. */
  broadcast: { readonly exhausted: boolean } | null;

  /** How many large requests the server had refused at its last step. */
  largeRequestsRejected: number;
}

/** What is known of one epoch. */
interface EpochRecord {
  /** The established leader, and since when it leads. */
  leader: Watched | null;
  sinceMs: number;

  /** By server id: the time of the last step that the server has taken while serving this epoch. */
  readonly workedMs: number[];
}

export class Oracle implements Facts {
  readonly config: ServerConfig;
  readonly clock: VirtualClock;
  readonly addToTimeline: Facts["addToTimeline"];
  readonly verdict = new Verdict();
  readonly tolerance = new ErrorTolerance(
    () => this.clock.nowMs,
    (name) => this.verdict.count(name),
  );
  readonly ledger: Ledger;
  readonly signsOfLife = new SignsOfLife(this);

  /** Checks that each step of a server is an action of the proved protocol (docs/proof.md). */
  readonly refinement: Refinement;

  /** By server id. */
  readonly files = new Map<number, Files>();

  quietSinceMs = Number.POSITIVE_INFINITY;
  drift = 0;
  isBesideApache = false;

  /**
   * The reference tree is copied for each txn. Runs with a large tree do without it, and judge only
   * refinement and complaints.
   */
  hasReferenceTree = true;

  readonly #deadlines: Deadlines;
  readonly #sessions = new Map<SessionId, Session>();
  readonly #watched = new Map<number, Watched>();
  readonly #epochs = new Map<number, EpochRecord>();
  readonly #groups: Groups | undefined;

  /** With groups: by zxid, the servers that have begun to log the txn. */
  readonly #loggers = new Map<number, number[]>();

  /** The servers whose trees were made wrong, until they have right ones again. */
  readonly #wrongTrees = new Set<number>();
  #hadWrongTree = false;

  /** The txns that a leader with a wrong tree has made. They carry the digests of that tree. */
  readonly #wrongDigests = new Set<number>();

  /** The quorum links that were held back. `untilMs` is infinite while they still are. */
  readonly #heldLinks: { learner: number; leader: number; untilMs: number }[] = [];

  #aftermathMs = 0;
  #isStopped = false;

  /** Whether the latest fault began in a quiet ensemble, and has not hit any server yet. */
  #isOnlyFault = false;

  /** The server that has been told to stop, for as long as that is the only fault. */
  #plannedStop: { readonly id: number; readonly sinceMs: number } | null = null;

  constructor({ config, clock, addToTimeline, voters, groups, answerMs }: OracleOptions) {
    this.#groups = groups;
    this.config = config;
    this.clock = clock;
    this.addToTimeline = addToTimeline;
    this.ledger = new Ledger(this, voters);
    this.#deadlines = new Deadlines(this, this.ledger, answerMs);
    this.refinement = new Refinement({
      tickTimeMs: config.tickTimeMs,
      voters,
      nowMs: () => clock.nowMs,
      failed: (detail) => this.verdict.fail(REFINEMENT, detail),
    });

    // The proof is about servers that acknowledge only what is durable.
    if (!config.forceSync) this.refinement.stop();
  }

  /** Whether these servers are a quorum of the current voters. */
  formQuorum(ids: readonly number[]): boolean {
    return formQuorum(ids, this.ledger.voters, this.#groups);
  }

  /** To be called when the tree of a server is made wrong. It must then repair itself. */
  spoiled(id: number): void {
    this.#wrongTrees.add(id);
    this.#hadWrongTree = true;
    this.tolerance.record(id, "damage", Number.POSITIVE_INFINITY);
    for (const other of this.files.keys()) {
      this.tolerance.record(other, "wrong tree", Number.POSITIVE_INFINITY);
    }
  }

  /** Whether the tree of this server was made wrong, and has not been replaced yet. */
  hasWrongTree(id: number): boolean {
    return this.#wrongTrees.has(id);
  }

  /** To be called when a quorum link is held back. Call the result when the link is released. */
  holdsLink(learner: number, leader: number): () => void {
    const held = { learner, leader, untilMs: Number.POSITIVE_INFINITY };
    this.#heldLinks.push(held);

    return () => {
      held.untilMs = Math.min(held.untilMs, this.clock.nowMs + RELEASE_MS);
    };
  }

  session(id: SessionId): Session {
    if (!this.#sessions.has(id)) this.#sessions.set(id, new Session(id));
    return this.#sessions.get(id)!;
  }

  /**
   * Ends the judging of the history, as a restore from a backup requires. From now on, only the
   * errors that servers log count.
   */
  stop(): void {
    this.#isStopped = true;
    this.refinement.stop();
    this.#watched.clear();
  }

  /** To be called when a fault begins, or goes on. */
  disturbed(): void {
    this.#isOnlyFault = this.quietSinceMs <= this.clock.nowMs;
    this.#plannedStop = null;
    this.quietSinceMs = Number.POSITIVE_INFINITY;
    this.#aftermathMs = aftermathMsOf(this.config) + this.config.tickTimeMs;
  }

  /** To be called regularly while no fault is left and all servers serve. */
  quiet(): void {
    this.quietSinceMs = Math.min(this.quietSinceMs, this.clock.nowMs);
    if (!this.#isStopped) {
      this.#deadlines.check(
        [...this.#watched.values()].flatMap(({ conversations }) => [...conversations]),
      );
    }
  }

  /** To be called for each new process. */
  started(id: number, server: Server, disk: FakeDisk): void {
    if (this.#isStopped) return;
    this.refinement.watch(server, disk);
    watchElectionRate(server, this);
    if (!this.hasReferenceTree) return;

    const files = this.files.get(id) ?? new Files(this, this.ledger, id, disk);
    const watched: Watched = {
      server,
      conversations: new Set(),
      fallbacks: new Fallbacks(this, this.ledger, files, id, server),
      mode: null,
      epoch: 0,
      loadedZxid: 0,
      lostLeaderMs: null,
      broadcast: null,
      largeRequestsRejected: 0,
    };
    this.#watched.set(id, watched);
    this.files.set(id, files);
    files.watch(server);
    watchLinks(server, this);
    watchDeadlines(server, this);

    before(server.storage.log, "append", (zxid, entry) => {
      if (this.#groups) this.#loggers.set(zxid, [...(this.#loggers.get(zxid) ?? []), id]);

      // A standalone server uses the zxids again that a crash has lost.
      if (this.config.standalone || this.ledger.at(zxid) === undefined) {
        this.#proposed(id, decodeTxn(Buffer.from(entry)));
      }
    });

    before(server.replica, "deliverTxn", ({ zxid }) => {
      const isLeader = server.member.primary !== null;
      if (isLeader) this.#committed(id, zxid);
      if (isLeader && watched.mode !== null) this.#checkGroups(id, zxid);
      this.#checkCommittedLog(id, server);
    });
    if (this.config.reconfigEnabled) this.#watchElections(server);
    before(server.replica, "receive", () => this.#wrongTrees.delete(id));
    before(server.service.sessions.fence, "treeReplaced", () => {
      if (!this.config.standalone) watched.loadedZxid = server.database.lastProcessedZxid;
    });
    before(server.service, "committed", (txn) => {
      // While a fuzzy snapshot is being completed, the tree need not match any zxid.
      if (watched.mode !== null && server.database.exact) this.#applied(id, server, txn);
    });
  }

  /** To be called when a server is told to stop, as by SIGTERM. */
  toldToStop(id: number): void {
    this.#plannedStop = this.#isOnlyFault ? { id, sinceMs: this.clock.nowMs } : null;
    this.#isOnlyFault = false;
  }

  ended(id: number): void {
    for (const conversation of this.#watched.get(id)?.conversations ?? []) {
      this.#checkPlannedStop(id, conversation);
    }

    this.#isOnlyFault = false;
    this.#plannedStop = null;
    this.#watched.delete(id);
  }

  /** To be called after each step of a server, before its effects. */
  stepped(id: number): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;

    this.#checkLargeRequests(id, watched);
    this.signsOfLife.stepped(watched.server);

    const { server, mode: previousMode } = watched;
    const mode = server.view.mode();

    // A leader without zxids steps down at the next write, which clients see as a fault.
    watched.broadcast = server.member.primary?.broadcast ?? watched.broadcast;
    if (previousMode === "leader" && watched.broadcast?.exhausted) this.disturbed();
    if (mode === "leader" && this.config.reconfigEnabled) checkCommitPoint(server, this);

    if (previousMode !== null && previousMode !== "read-only") {
      this.#epoch(watched.epoch).workedMs[id] = this.clock.nowMs;
    }

    if (mode === previousMode) return;
    watched.mode = mode;

    if (mode === null) {
      if (previousMode !== "observer") {
        this.verdict.require("Calm", !this.isCalm, () => `s${id} is no longer a ${previousMode}`);
      }
      return;
    }

    // The server begins to serve.
    watched.lostLeaderMs = null;
    watched.epoch = this.config.standalone ? 0 : server.member.peer.context.newEpoch;
    if (mode !== "read-only") this.#epoch(watched.epoch).workedMs[id] = this.clock.nowMs;

    if (server.member.primary !== null) this.#established(id, watched);
    this.#checkTree(id, server, "begins to serve");
  }

  /**
   * Requires that a voter without a leader lets its clients go in time. `nowMs` is the server's
   * monotonic clock.
   */
  turnEnded(id: number, nowMs: number): void {
    const watched = this.#watched.get(id);
    if (watched === undefined || watched.mode !== null) return;

    const { member, service } = watched.server;
    watched.lostLeaderMs =
      member.peer.context.kind === "observer" ? null : (watched.lostLeaderMs ?? nowMs);
    const leaderlessMs = Math.floor(nowMs - (watched.lostLeaderMs ?? nowMs));
    if (leaderlessMs <= MAX_WITHOUT_LEADER_MS) return;

    const hasClients = [...service.connections()].some(({ state }) => isServed[state]);
    this.verdict.require(
      "LeaderlessServerLetsGo",
      !hasClients,
      () => `s${id} has clients after ${leaderlessMs} ms`,
    );
  }

  /** To be called when a server gives a file its final name. */
  renames(id: number, from: string, to: string): void {
    // The reference tree does not show what a wrong tree makes of later txns and digests.
    if (this.#watched.has(id) && !this.#hadWrongTree) this.files.get(id)!.renames(from, to);
  }

  /** Judges a message that a server has logged. */
  logged(id: number, logMessage: LogMessage): void {
    const { level, message, data } = logMessage;
    const code = codeOf(logMessage);

    if (code === "PURGE" && !this.#isStopped) {
      this.files.get(id)!.purges(data!["files"] as string[]);
    }

    if (data?.["plan"] === "SNAP") {
      const [learner, learnerZxid, upTo] = ["sid", "learnerZxid", "upTo"].map((it) =>
        Number(data[it]),
      );
      this.#watched.get(id)?.fallbacks.sendsTree(learner!, learnerZxid!, upTo!);
    }

    if (code.startsWith("SCRUB_")) {
      this.files.get(id)?.scrubbed(code === "SCRUB_REPAIRED" ? null : String(data!["file"]));
    }

    // Only the link to the leader that the message names can explain a stalled synchronization.
    const isLinkHeld = () =>
      this.#heldLinks.some(
        ({ learner, leader, untilMs }) =>
          learner === id && leader === data?.["leader"] && this.clock.nowMs <= untilMs,
      );
    if (code === "SYNC_STALLED" && isLinkHeld()) this.tolerance.record(id, "held link");

    // The first election has an aftermath too: until the next heartbeat, an observer knows only the
    // heartbeats from before that election.
    const isSettled =
      this.isCalm && this.clock.nowMs > aftermathMsOf(this.config) && !this.#isStopped;
    const isNeedless = level === "warn" && isSettled && !ABOUT_A_REQUEST.test(message);
    const isComplaint =
      reportsError(logMessage) ||
      isNeedless ||
      (reportsRepairedFile(logMessage) && !this.#isStopped);

    if (this.quietSinceMs > this.clock.nowMs) this.tolerance.record(id, "fault in the ensemble");
    this.verdict.require("NoComplaint", !isComplaint || this.tolerance.allows(id, code), () => {
      const version = this.ledger.at(Number(data?.["zxid"]));
      return (
        `s${id} reports: ${message} ` +
        `${version ? `at ${describeVersion(version)}` : JSON.stringify(data ?? {})}`
      );
    });
  }

  /** Compares each server's tree and monitoring with the model. All servers must be serving. */
  checkServers(): void {
    for (const [id, { server, conversations }] of this.#watched) {
      this.#checkTree(id, server, "ends the run");

      // Monitoring is predictable only if nothing is pending, and the oracle knows all connections.
      const open = [...conversations];
      const isBusy = open.some(({ awaited, mayBeClosed }) => awaited !== null || mayBeClosed);
      if (isBusy || server.service.connectionCount !== open.length) continue;

      const version = this.ledger.at(server.database.lastProcessedZxid)!;
      for (const conversation of open) conversation.advance(version);
      const wrong = monitoringDifference(server, version, open, {
        voters: this.ledger.voters.length,
        hadWrongTree: this.#hadWrongTree,
      });
      this.verdict.require("MonitoringFollowsModel", wrong === null, () => `on s${id}, ${wrong}`);
    }
  }

  /** Lets a `Conversation` see the bytes of each client connection that a server accepts. */
  readonly tap: Tap = (address, connection, accept) => (peer, stream) => {
    const [server, port] = address.slice("s".length).split(":").map(Number) as [number, number];
    const watched = this.#watched.get(server);
    if (watched === undefined || port !== CLIENT_PORT) return accept(peer, stream);

    const { conversations } = watched;
    const { maxClientCnxns } = this.config;
    const conversation = new Conversation({
      facts: this,
      ledger: this.ledger,
      server,
      process: watched.server,
      connection,
      isOneTooMany: maxClientCnxns > 0 && conversations.size >= maxClientCnxns,
      loadedZxid: () => watched.loadedZxid,
      synced: (call, zxid) => this.#synced(call, zxid),
    });

    const isOpen = () => this.#watched.get(server) === watched && conversations.has(conversation);
    const closes = (): void => {
      if (isOpen()) this.addToTimeline?.(`← s${server} closes connection ${connection}`);
      if (isOpen() && this.isCalm) {
        this.verdict.require(
          "NoLossWithoutFault",
          conversation.mayBeClosed,
          () => `${conversation} is closed`,
        );
      }
      if (isOpen()) this.#checkPlannedStop(server, conversation);
      conversation.closedByServer();
      conversations.delete(conversation);
    };

    conversations.add(conversation);
    before(stream, "write", (bytes) => {
      if (isOpen()) conversation.sent(bytes);
    });
    before(stream, "end", closes);
    before(stream, "destroy", closes);
    const end = accept(peer, stream);
    before(end, "data", (chunk) => {
      if (!isOpen()) return;
      conversation.received(chunk);

      const large = [...conversations].filter(({ largeBytes }) => largeBytes > 0);
      const totalBytes = large.reduce((sum, { largeBytes }) => sum + largeBytes, 0);
      for (const other of large)
        other.mayLackRoom ||= totalBytes > this.config.largeRequestMaxBytes;
    });
    before(end, "closed", () => conversations.delete(conversation));
    return end;
  };

  /** If the server has just refused a large request, there must have been no room for it. */
  #checkLargeRequests(id: number, watched: Watched): void {
    const { largeRequestsRejected } = watched.server.counters;
    const hasRefused = largeRequestsRejected > watched.largeRequestsRejected;
    watched.largeRequestsRejected = largeRequestsRejected;

    // A server that has been paused may read requests from connections that have ended since.
    if (!hasRefused || this.quietSinceMs > this.clock.nowMs) return;
    this.verdict.require(
      "LargeRequestsFit",
      [...watched.conversations].some(({ mayLackRoom }) => mayLackRoom),
      () => `s${id} refuses one`,
    );
  }

  /** A short committed log releases memory all the time, and must not lose its own txns by that. */
  #checkCommittedLog(id: number, { replica }: Server): void {
    if (this.config.commitLogCount > SHORT_COMMITTED_LOG) return;

    for (const { zxid, entry } of replica.committedLog.after(ZERO_ZXID)) {
      this.verdict.require(
        "LogsAreWhole",
        unlessMalformed(() => decodeTxn(entry))?.zxid === zxid,
        () => `s${id} has other bytes in its memory of ${hex(zxid)}`,
      );
    }
  }

  /**
   * Zab is safe whoever wins an election, so the refinement check accepts a quorum of any
   * configuration. But a leader that the new voters have not elected may be unable to lead.
   */
  #watchElections({ trace, member }: Server): void {
    let wasLooking = false;

    trace.watchers.add((chart, state, { context }, event) => {
      if (chart !== "election") return;
      const hasEnded = wasLooking && state.startsWith("settled");
      wasLooking = state.startsWith("looking");

      // The successor of a leadership transfer is appointed without an election.
      const { self, proposal, ballots, outOfElection } = context as ElectionContext;
      if (!hasEnded || proposal.leader !== self || event.type === "APPOINTED") return;

      // The server may have heard of a configuration that replaces the one in its log.
      const reconfig = this.ledger.lastReconfigUpTo(proposal.zxid);
      if (reconfig === null || member.membership.current.version > reconfig.zxid) return;

      const electors = [...Object.entries(ballots), ...Object.entries(outOfElection)]
        .filter(([, { vote }]) => vote.leader === self)
        .map(([id]) => Number(id));

      // No run has both groups and reconfigs, so a quorum is a majority.
      this.verdict.require(
        "NewVotersElect",
        formQuorum([self, ...electors], reconfig.voters, undefined),
        () => `the servers ${electors.join(", ")} elect s${self} after ${hex(reconfig.zxid)}`,
      );
    });
  }

  /** The leader `id` commits one of its own proposals. */
  #checkGroups(id: number, zxid: Zxid): void {
    if (this.#groups === undefined) return;

    const loggers = this.#loggers.get(zxid) ?? [];
    const hasWeight = this.#groups.flat().some((it) => it.id === id && it.weight > 0);
    this.verdict.require(
      "GroupsDecide",
      hasWeight && this.formQuorum(loggers),
      () => `s${id} commits ${hex(zxid)}, which the servers ${loggers.join(", ")} have logged`,
    );
  }

  /** Server `id` ends a connection. If that is for a planned stop, it must fail no request. */
  #checkPlannedStop(id: number, conversation: Conversation): void {
    // For so long, a server that is stopped waits for its clients. Then it may give up on them.
    const waitsMs = patienceMsOf(this.config) / 2;
    const stop = this.#plannedStop;
    if (stop?.id !== id || this.clock.nowMs - stop.sinceMs >= waitsMs) return;

    const { awaited, mayBeClosed, handshake, context } = conversation;
    if (mayBeClosed || handshake.response === null) return;

    // A former leader that gets a whole tree cannot tell which writes that tree contains.
    if (context.process.member.peer.context.treeInDoubt) return;

    this.verdict.require(
      "StopFailsNoRequest",
      awaited === null,
      () => `${conversation} ends without an answer to ${awaited?.what()}`,
    );
  }

  /** Whether the last fault is so long ago that no server can still be reacting to it. */
  get isCalm(): boolean {
    return this.clock.nowMs >= this.quietSinceMs + this.#aftermathMs;
  }

  #epoch(epoch: number): EpochRecord {
    if (!this.#epochs.has(epoch)) {
      this.#epochs.set(epoch, { leader: null, sinceMs: 0, workedMs: [] });
    }
    return this.#epochs.get(epoch)!;
  }

  /** A leader is established. That commits its whole history, which must lack no committed txn. */
  #established(id: number, leader: Watched): void {
    const { member, database } = leader.server;
    const epoch = this.#epoch(this.config.standalone ? 0 : member.peer.context.newEpoch);
    if (epoch.leader === leader) return;

    epoch.leader = leader;
    epoch.sinceMs = this.clock.nowMs;

    // The servers may have started on prepared files, with an empty tree at a later zxid.
    const zxid = database.lastProcessedZxid;
    if (this.ledger.latest.zxid === 0 && zxid > 0) this.ledger.begin(zxid);

    // An operator may have restarted the servers with other members.
    if (!this.config.reconfigEnabled && !this.config.standalone) {
      this.ledger.voters = member.quorum.voters;
    }

    // A leader whose epoch has already been overtaken may lack the txns of the later epoch.
    const { committed } = this.ledger;
    const isDeposed =
      !this.config.standalone &&
      [...this.#epochs.keys()].some((later) => later > member.peer.context.newEpoch);
    this.verdict.require(
      "Durability",
      zxid >= committed.zxid || isDeposed,
      () => `s${id} leads without ${describeVersion(committed)}`,
    );

    this.#committed(id, zxid);
    if (this.config.standalone) this.ledger.latest = this.ledger.committed;
  }

  /** Server `id` is the first to log this txn. The ledger judges it against the txn before. */
  #proposed(id: number, txn: Txn): void {
    const { ledger, config } = this;
    const watched = this.#watched.get(id);
    if (watched === undefined) return;

    // A leader may propose within the very step that establishes it. And the server need not be the
    // leader: a successor logs the txn of a leadership transfer before its leader does.
    if (watched.server.member.primary !== null) this.#established(id, watched);

    const { leader, sinceMs } = this.#epoch(config.standalone ? 0 : epochOf(txn.zxid));
    const appliedZxid = leader!.server.database.lastProcessedZxid;
    const previous = config.standalone
      ? ledger.latest
      : ledger.at(counterOf(txn.zxid) > 1 ? txn.zxid - 1 : appliedZxid);
    const hasPrevious = this.verdict.require(
      "LogsAreWhole",
      previous !== undefined,
      () => `nobody has logged the txn before ${hex(txn.zxid)}`,
    );
    if (!hasPrevious) return;
    if (this.hasWrongTree(leader!.server.config.serverId)) this.#wrongDigests.add(txn.zxid);

    ledger.proposed(txn, previous!, {
      id: leader!.server.config.serverId || id,
      process: leader!.server,
      appliedZxid,
      leadsSinceMs: sinceMs,
    });
  }

  #committed(id: number, zxid: Zxid): void {
    const version = this.ledger.at(zxid);
    if (version === undefined) {
      this.verdict.require(
        "TxnHasRequest",
        this.#isStopped,
        () => `s${id} has applied ${hex(zxid)}, which nobody has logged`,
      );
    } else {
      this.ledger.commit(version);
    }
  }

  /** Compares a server's digest, and the node that a txn has changed, with the reference tree. */
  #applied(id: number, { database }: Server, txn: Txn): void {
    const { zxid, digest } = txn;
    const version = this.ledger.at(zxid);
    if (version === undefined || this.hasWrongTree(id)) return;

    let wrong =
      database.agreesWith(digest) || this.#wrongDigests.has(zxid)
        ? null
        : (treeDifference(database, version.tree) ??
          "all nodes are right, and the digest in the txn is not theirs");
    wrong ??= differenceAfter(database, version.tree, txn);

    this.verdict.require(
      "TreeFollowsModel",
      wrong === null,
      () => `when s${id} has applied ${describeVersion(version)}, ${wrong}`,
    );
  }

  #checkTree(id: number, { database }: Server, when: string): void {
    if (this.hasWrongTree(id)) return;

    const version = this.ledger.at(database.lastProcessedZxid);
    // Only a read-only server can be ahead of the first leader.
    const wrong = treeDifference(database, (version ?? this.ledger.committed).tree);
    this.verdict.require(
      "TreeFollowsModel",
      wrong === null,
      () => `when s${id} ${when} at ${hex(database.lastProcessedZxid)}, ${wrong}`,
    );
  }

  /**
   * Judges the answer to a sync. A stale answer is rare: a new leader must commit a write before
   * the old one notices anything. So the cause is judged too, which is a sync that no quorum has
   * confirmed.
   */
  #synced(call: Call, zxid: number): void {
    const { after, arrivedMs, server } = call;
    const answered = () => `${describeCall(call)} is answered at ${hex(zxid)}`;
    this.verdict.require(
      "SyncSeesAcknowledgedWrites",
      zxid >= after.zxid,
      () => `${answered()}, and ${hex(after.zxid)} was committed before`,
    );

    const isConfirmed = [...this.#epochs.values()].some(({ workedMs }) => {
      const worked = (id: number) => (workedMs[id] ?? -1) >= arrivedMs;
      return worked(server) && formQuorum(call.voters.filter(worked), call.voters, this.#groups);
    });

    // With a reconfig in between, it is not known whose quorum was asked.
    if (call.voters.join() === this.ledger.voters.join()) {
      this.verdict.require("SyncAsksQuorum", isConfirmed, answered);
    }
  }
}
