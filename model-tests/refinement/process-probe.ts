/**
 * Watches one process of a production server, and tells the mappings what it sends, logs and
 * applies.
 */
import type { ElectionContext, ElectionEvent } from "../../spec/election/counting.ts";
import { peerStates } from "../../spec/peer/peer.machine.ts";
import type { QuorumConfig } from "../../spec/quorum.ts";
import type { Zxid } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { PacketType } from "../../src/common/protocol/quorum/quorum-packet.ts";
import { decodeTxn } from "../../src/common/protocol/txn.ts";
import { parseMembership, quorumOf } from "../../src/server/config/ensemble/membership.ts";
import { ADLER_START, adler32 } from "../../src/server/persistence/adler32.ts";
import type { LearnerHandler } from "../../src/server/replication/leader/learner-handler.ts";
import type { PacketLink } from "../../src/server/replication/packet-link.ts";
import type { Histories } from "../proof/histories.ts";
import { ElectionMapping } from "./election-mapping.ts";
import { before } from "./intercept.ts";
import { LeaseMapping, type LeaseMappingOptions } from "./lease-mapping.ts";
import type { QuorumRules } from "./quorum-rules.ts";
import type { TheoremWatch } from "./theorem-watch.ts";
import type { ZabMapping } from "./zab-mapping.ts";

const ROLES = ["looking", "leading", "following", "observing"] as const;

export interface ProbeOptions extends LeaseMappingOptions {
  readonly zab: ZabMapping;
  readonly histories: Histories;
  readonly rules: QuorumRules;
  readonly theorems: TheoremWatch;
  /** Of all servers. */
  readonly latest: { establishedEpoch: number };
  /** The peer chart has entered one of these states. */
  entered(state: (typeof ROLES)[number]): void;
}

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
  /** The configuration in its files, if no txn can change that. */
  readonly #listed: QuorumConfig | null;

  /** The process must not have read its disk yet. */
  constructor(options: ProbeOptions) {
    const { server, actor, zab, claims, rules } = options;
    const election = new ElectionMapping(actor, zab, claims);
    this.#options = options;
    this.#leases = new LeaseMapping(options);
    this.#listed = server.config.reconfigEnabled
      ? null
      : quorumOf(server.member.membership.current);
    if (this.#listed !== null) rules.list(this.#listed);
    claims.processStarts();
    server.trace.watchers.add((chart, to, { context }, event) => {
      const from = claims.chartStepped(chart, to, event.type);
      if (chart === "election") {
        election.stepped(from, event as ElectionEvent, to, context as ElectionContext);
      } else if (chart === "peer") {
        this.#peerStepped(from, event.type);
      } else if (chart === "serving") {
        this.#leases.watchTracker();
      } else if (event.type === "ACKEPOCH") {
        this.#watchLearner(server.member.leaderRole?.handler(Number(chart.split(".")[1])));
      }
    });
    before(
      server.storage.log,
      "append",
      (zxid, entry) => this.#peer.matches("leading") && this.#proposes(zxid, entry),
    );
    before(server.replica, "deliverTxn", ({ zxid }, entry) => this.#applies(zxid, entry));
    const step = server.step.bind(server);
    server.step = (input, effects) => {
      const earlier = effects.length;
      claims.stepBegins();
      step(input, effects);
      if (effects.length > earlier) this.#leases.wrote(effects.slice(earlier));
      claims.stepEnded();
    };
  }

  get #peer() {
    return this.#options.server.member.peer;
  }

  get #epoch(): number {
    return this.#peer.context.newEpoch;
  }

  get #tree(): number {
    return this.#options.zab.named(this.#options.server.database.lastProcessedZxid);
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
    if (enters("looking")) zab.looks();
    // A damaged server leaves its files alone, so they may have writes of an earlier process that
    // are not synced.
    if (enters("looking") && !peer.context.damaged) claims.settled();
    if (enters("looking.readOnly")) zab.shows(latest.establishedEpoch, this.#tree);
    if (event === "LEADER_CONNECTED" && peer.matches("following")) {
      this.#watchLeader(server.member.roles.learner!.connection.link);
    }
    if (gains("epochAccepted")) {
      this.#decides(this.#tree, false, () => zab.leads(e, peer.context.epochAcked, this.#tree));
      theorems.led(claims, server.config.serverId, e);
    }
    if (!gains("established")) return;
    if (peer.matches("leading")) this.#decides(this.#tree, true, () => zab.establishes(e));
    latest.establishedEpoch = Math.max(latest.establishedEpoch, e);
    this.#shows(this.#tree);
    this.#leases.serves(e, peer.matches("leading"));
  }

  #watchLeader(link: PacketLink): void {
    const { zab, claims } = this.#options;
    const { leader } = this.#peer.context;
    before(link, "send", (type, zxid, data) => {
      if (
        type === PacketType.ACKEPOCH &&
        !zab.sendsAckEpoch(leader!, this.#epoch, data!.readInt32BE(), zxid as Zxid)
      ) {
        claims.waive("promise");
      }
      if (type === PacketType.ACK) zab.sendsAck(this.#epoch, zxid as Zxid);
      if (type === PacketType.ACK || type === PacketType.PING) this.#leases.follows(this.#epoch);
    });
  }

  #watchLearner(handler: LearnerHandler | undefined): void {
    if (handler === undefined) return;
    const { zab, histories } = this.#options;
    const e = this.#epoch;
    /** What the learner has after the txns of a DIFF so far. */
    let afterDiff: number | null = null;
    const endsHistory = (): void => {
      if (afterDiff !== null) zab.offers(e, handler.sid, afterDiff);
      afterDiff = null;
    };
    before(handler.link, "sendBulk", (type, zxid, data) => {
      if (type === PacketType.TRUNC || type === PacketType.SNAP) {
        zab.offers(e, handler.sid, zab.named(zxid as Zxid));
      } else if (type === PacketType.DIFF) {
        afterDiff = zab.named(handler.chart.context.learnerZxid);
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
    before(handler.link, "send", (type, zxid, data) => {
      if (type === PacketType.NEWLEADER) {
        endsHistory();
      } else if (type === PacketType.PROPOSAL) {
        this.#proposes(zxid as Zxid, data!);
      } else if (COMMITS.includes(type)) {
        this.#commits(zab.named(zxid as Zxid));
      }
    });
  }

  #proposes(zxid: Zxid, entry: Buffer): void {
    const { zab, rules } = this.#options;
    const history = zab.newProposal(this.#epoch, zxid, () => checksumOf(entry));
    if (history === null) return;
    const txn = decodeTxn(entry);
    if (txn.body.type === OpCode.reconfig) {
      rules.proposed(history, quorumOf(parseMembership(String(txn.body.data))!));
    }
    this.#leases.proposes(history, txn);
    zab.proposes(this.#epoch, history);
  }

  #commits(history: number): void {
    this.#decides(history, true, () => this.#options.zab.commits(this.#epoch, history));
  }

  /** What a server applies before it serves, it shows only when it begins to. */
  #applies(zxid: Zxid, entry: Buffer): void {
    const { histories } = this.#options;
    if (!this.#peer.hasTag("established")) return;
    const tree = histories.extend(this.#tree, zxid, checksumOf(entry));
    if (this.#peer.matches("leading")) this.#commits(tree);
    this.#shows(tree);
  }

  #shows(tree: number): void {
    const { zab, theorems, claims } = this.#options;
    zab.shows(this.#epoch, tree);
    theorems.delivered(claims, this.#epoch, tree);
  }

  #decides(history: number, commits: boolean, step: () => void): void {
    const { rules } = this.#options;
    if (this.#listed !== null) rules.list(this.#listed);
    rules.decide(history, step, { commits });
  }
}
