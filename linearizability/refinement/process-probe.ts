/**
 * Connects one process of a production server to the refinement check. The probe intercepts what
 * the process sends, logs and applies, and the steps of its charts. It passes these to the mappings
 * for Zab, elections, leases and moves, which take the matching actions of spec/proof.
 *
 * A history is a number in `Histories`, and a `tree` is the history that a data tree has applied.
 */
import type { ElectionContext, ElectionEvent } from "../../spec/election/counting.ts";
import { sameSettledVote } from "../../spec/election/vote-order.ts";
import { peerStates } from "../../spec/peer/peer.machine.ts";
import { reportedZxid } from "../../spec/peer/setup.ts";
import type { QuorumConfig } from "../../spec/quorum.ts";
import { epochOf, NO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { PacketType } from "../../src/common/protocol/quorum/quorum-packet.ts";
import { decodeTxn } from "../../src/common/protocol/txn.ts";
import { parseMembership, quorumOf } from "../../src/server/config/ensemble/membership.ts";
import { ADLER_START, adler32 } from "../../src/server/persistence/adler32.ts";
import type { LearnerHandler } from "../../src/server/replication/leader/learner-handler.ts";
import type { PacketLink } from "../../src/server/replication/links/packet-link.ts";
import { EMPTY, type Histories } from "./abstract-state/histories.ts";
import { beginsAnew } from "./begins-anew.ts";
import type { Configurations } from "./configurations.ts";
import { ElectionMapping } from "./election-mapping.ts";
import { before } from "./intercept.ts";
import { LeaseMapping, type LeaseMappingOptions } from "./lease-mapping.ts";
import { MoveMapping } from "./move-mapping.ts";
import type { TheoremWatch } from "./theorem-watch.ts";
import type { ZabMapping } from "./zab-mapping.ts";

const ROLES = ["looking", "leading", "following", "observing"] as const;

export interface ProbeOptions extends LeaseMappingOptions {
  readonly zab: ZabMapping;
  readonly histories: Histories;
  readonly configurations: Configurations;
  readonly theorems: TheoremWatch;

  /** The newest epoch that any server has established. All probes share this object. */
  readonly latest: { establishedEpoch: number };

  /** Whether the check has ended. The abstract state is then out of date. */
  isStopped(): boolean;

  /** Called when the peer chart has entered one of these states. */
  entered(state: (typeof ROLES)[number]): void;
}

/** The packets with which a leader tells a learner that a txn is committed. */
const COMMITS: readonly number[] = [
  PacketType.COMMIT,
  PacketType.COMMITANDACTIVATE,
  PacketType.INFORM,
  PacketType.INFORMANDACTIVATE,
];

const checksumOf = (entry: Buffer): number => adler32(ADLER_START, entry, 0, entry.length);

export class ProcessProbe {
  readonly #options: ProbeOptions;
  readonly #leases: LeaseMapping;
  readonly #moves: MoveMapping;

  /** The configuration in the server's files; null if reconfig txns can change it. */
  readonly #listed: QuorumConfig | null;

  /** The last epoch in which the process has served. */
  #servedEpoch = 0;

  /** Observes the calls of a method until the check ends. */
  readonly #before: typeof before = (object, key, observe) =>
    before(object, key, (...args) => {
      if (!this.#options.isStopped()) observe(...args);
    });

  /** The process must not have read its disk yet. */
  constructor(options: ProbeOptions) {
    const { server, actor, zab, claims } = options;
    const election = new ElectionMapping(actor, zab, claims, options.leaveOut);
    this.#options = options;
    this.#leases = new LeaseMapping(options);
    this.#moves = new MoveMapping({
      ...options,
      epoch: () => this.#servedEpoch,
      tree: () => this.#tree,
    });

    this.#listed = server.config.reconfigEnabled
      ? null
      : quorumOf(server.member.membership.current);
    this.#useListedConfiguration();
    claims.processStarts();

    server.trace.watchers.add((chart, to, { context }, event) => {
      if (options.isStopped()) return;

      const from = claims.chartStepped(chart, to, event.type);
      if (chart === "election") {
        election.stepped(from, event as ElectionEvent, to, context as ElectionContext);
        if (from.startsWith("looking") && to.startsWith("settled")) {
          this.#electionEnded(context as ElectionContext);
        }
      } else if (chart === "peer") {
        this.#peerStepped(from, event.type);
      } else if (chart === "serving") {
        this.#leases.watchTracker();
      } else if (event.type === "ACKEPOCH") {
        // The chart of a learner's handler is named "learner.N".
        this.#watchLearner(server.member.leaderRole?.handler(Number(chart.split(".")[1])));
      }
    });

    this.#before(server.storage.log, "append", (zxid, entry) => {
      if (this.#peer.matches("leading")) this.#proposes(zxid, entry);
    });
    this.#before(server.replica, "deliverTxn", ({ zxid }, entry) => this.#applies(zxid, entry));

    // What a transition claims must happen within the same input.
    const step = server.step.bind(server);
    server.step = (input, effects) => {
      const earlier = effects.length;
      claims.stepBegins();
      step(input, effects);
      if (effects.length > earlier) {
        const added = effects.slice(earlier);
        this.#leases.wrote(added);
        this.#moves.wrote(added);
      }
      claims.stepEnded();
    };
  }

  get #peer() {
    return this.#options.server.member.peer;
  }

  get #epoch(): number {
    return this.#peer.context.newEpoch;
  }

  /** The history that the server has applied. */
  get #tree(): number {
    return this.#options.zab.historyAt(this.#options.server.database.lastProcessedZxid);
  }

  #peerStepped(from: string, event: string): void {
    const { server, zab, claims, theorems, latest, entered } = this.#options;
    const peer = this.#peer;
    const e = this.#epoch;
    const enters = (state: Parameters<typeof peer.matches>[0]) =>
      peer.matches(state) && !peerStates.matches(from, state);
    const gains = (tag: Parameters<typeof peer.hasTag>[0]) =>
      peer.hasTag(tag) && !peerStates.hasTag(from, tag);

    for (const state of ROLES) if (enters(state)) entered(state);
    if (enters("observing")) zab.assumeUnconnected();
    if (enters("looking")) zab.looks();
    if (enters("looking") && peer.context.kind !== "observer") {
      zab.judgesFiles({ hasHistory: reportedZxid(peer.context) !== NO_ZXID });
    }

    // A damaged server leaves its files alone, so they may have writes of an earlier process that
    // are not synced.
    if (enters("looking") && !peer.context.damaged) claims.settled();
    if (enters("looking.readOnly") || enters("leading.discovery.readOnly"))
      zab.shows(latest.establishedEpoch, this.#tree);

    if (event === "LEADER_CONNECTED" && peer.matches("following")) {
      this.#watchLeader(server.member.roles.learner!.connection.link);
    }

    // A quorum has promised to follow this leader: discovery is complete.
    if (gains("epochAccepted")) {
      this.#useListedConfiguration();
      zab.leads(e, peer.context.epochAcked, this.#tree, { beginsAnew: this.#beginsAnew() });
      theorems.led(claims, server.config.serverId, e);
    }

    // Synchronization is complete: the history is committed, and clients may see it.
    if (!gains("established")) return;
    if (peer.matches("leading")) {
      this.#useListedConfiguration();
      zab.establishes(e);
    }
    latest.establishedEpoch = Math.max(latest.establishedEpoch, e);
    this.#servedEpoch = e;
    this.#shows(this.#tree);
    this.#leases.serves(e, { isLeader: peer.matches("leading") });
  }

  /** Whether this leader may do without the witnesses that the proof asks for. */
  #beginsAnew(): boolean {
    const { context } = this.#peer;

    // After an edit of zoo.cfg, it asks the former voters, which the proof does not know.
    const areMembersEdited = this.#listed !== null && this.#options.configurations.haveChanged;
    return areMembersEdited || beginsAnew(context, context.epochAcked, this.#tree);
  }

  /** Tells the mapping on whose word a damaged server will give up its files. */
  #electionEnded({ proposal, ballots, outOfElection }: ElectionContext): void {
    const { zab, configurations } = this.#options;

    // The proof has this rule only for an ensemble that keeps its configuration.
    if (configurations.haveChanged) {
      zab.assumeWitnesses();
      return;
    }

    const senders = [...Object.entries(ballots), ...Object.entries(outOfElection)]
      .filter(([, { vote }]) => sameSettledVote(vote, proposal))
      .map(([id]) => Number(id));
    zab.hearsOfLeader(senders);
  }

  /** Observes the packets that this follower sends to its leader. */
  #watchLeader(link: PacketLink): void {
    const { zab, claims } = this.#options;
    const { leader } = this.#peer.context;

    this.#before(link, "send", (type, zxid, data) => {
      if (type === PacketType.FOLLOWERINFO) zab.sendsInfo(leader!, epochOf(zxid as Zxid));
      if (type === PacketType.ACKEPOCH) {
        const isPromise = zab.sendsAckEpoch(
          leader!,
          this.#epoch,
          data!.readInt32BE(),
          zxid as Zxid,
        );
        if (!isPromise) claims.waive("promise");
      }
      if (type === PacketType.ACK) zab.sendsAck(this.#epoch, zxid as Zxid);
      if (type === PacketType.ACK || type === PacketType.PING) this.#leases.follows(this.#epoch);
    });
  }

  /** Observes the packets that this leader sends to one learner. */
  #watchLearner(handler: LearnerHandler | undefined): void {
    if (handler === undefined) return;

    const { zab, histories } = this.#options;
    const e = this.#epoch;

    // A DIFF is one action, which is taken when NEWLEADER shows that all its txns were sent.
    /** What the learner has after the txns of a DIFF so far. */
    let afterDiff: number | null = null;
    const endsHistory = (): void => {
      if (afterDiff !== null) zab.sendsPlan("DIFF", e, handler.sid, afterDiff);
      afterDiff = null;
    };

    this.#before(handler.link, "sendBulk", (type, zxid, data) => {
      if (type === PacketType.TRUNC || type === PacketType.SNAP) {
        const plan = type === PacketType.TRUNC ? "TRUNC" : "SNAP";
        zab.sendsPlan(plan, e, handler.sid, zab.historyAt(zxid as Zxid));
      } else if (type === PacketType.DIFF) {
        afterDiff = zab.historyAt(handler.chart.context.learnerZxid);
      } else if (type === PacketType.NEWLEADER) {
        endsHistory();
      } else if (
        type === PacketType.PROPOSAL &&
        afterDiff !== null &&
        zxid > histories.zxidOf(afterDiff)
      ) {
        afterDiff = histories.extend(afterDiff, zxid as Zxid, checksumOf(data!));
      }
    });

    this.#before(handler.link, "send", (type, zxid, data) => {
      if (type === PacketType.NEWLEADER) {
        endsHistory();
      } else if (type === PacketType.PROPOSAL) {
        this.#proposes(zxid as Zxid, data!);
      } else if (COMMITS.includes(type)) {
        this.#commits(zab.historyAt(zxid as Zxid));
      }
    });
  }

  /** The leader logs or sends a txn. Only the first time is the action `propose`. */
  #proposes(zxid: Zxid, entry: Buffer): void {
    const { zab, configurations } = this.#options;
    const history = zab.newProposal(this.#epoch, zxid, () => checksumOf(entry));
    if (history === null) return;

    const txn = decodeTxn(entry);
    if (txn.body.type === OpCode.reconfig) {
      configurations.add(history, quorumOf(parseMembership(String(txn.body.data))!));
    }

    this.#moves.proposes(history, txn);
    this.#leases.proposes(txn);
    zab.proposes(this.#epoch, history);
  }

  #commits(history: number): void {
    this.#useListedConfiguration();
    this.#options.zab.commits(this.#epoch, history);
  }

  /**
   * The server applies a txn. Before its epoch is established no client sees that, so it is no
   * action.
   */
  #applies(zxid: Zxid, entry: Buffer): void {
    const { histories } = this.#options;
    if (!this.#peer.hasTag("established")) return;

    const tree = histories.extend(this.#tree, zxid, checksumOf(entry));
    if (this.#peer.matches("leading")) this.#commits(tree);
    this.#shows(tree);
  }

  /** Clients can see this history from now on. */
  #shows(tree: number): void {
    const { zab, theorems, claims } = this.#options;
    zab.shows(this.#epoch, tree);
    theorems.delivered(claims, this.#epoch, tree);
  }

  /** Without `reconfigEnabled`, a step needs a quorum of the members in this server's own files. */
  #useListedConfiguration(): void {
    if (this.#listed !== null) this.#options.configurations.add(EMPTY, this.#listed);
  }
}
