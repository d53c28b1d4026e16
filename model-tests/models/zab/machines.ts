/**
 * The three kinds of parts of which the Zab model consists: servers, the links between a pair of
 * servers, and the ghost (variables about the whole run, which only the properties read).
 *
 * Each part is a memoised state machine whose states and events have integer ids, and a state of
 * the model holds one such id, a "word", for each part. `ZabMachines` executes a server's step on
 * these words and passes its outputs to the links, the ghost and the election. It also caches what
 * `ZabActions` must know about a part's state to decide which steps are enabled.
 */

import type { GhostView } from "../../../spec/invariants/zab-view.ts";
import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { PeerContext } from "../../../spec/peer/setup.ts";
import { canLead, isQuorum, isVoter, type QuorumConfig } from "../../../spec/quorum.ts";
import type { Epoch, ServerId, Zxid } from "../../../spec/vocabulary.ts";
import { InternPool } from "../../model-checker/intern-pool.ts";
import type { LocalMachine } from "../../model-checker/local-machine.ts";
import type { Words } from "../../model-checker/model.ts";
import type { AbstractStates } from "./abstract.ts";
import type { AbstractSteps } from "./abstract-steps.ts";
import { ghostMachine } from "./ghost.ts";
import type { ZabBounds, ZabLayout } from "./layout.ts";
import {
  freeSlot,
  hasEnded,
  isMisplaced,
  isOpen,
  type LinkEvent,
  learnersSlot,
  linkMachine,
  type PairLinks,
} from "./links.ts";
import { Member } from "./server/member.ts";
import {
  type ElectionOutput,
  type GhostOutput,
  type ServerOutput,
  SLOTS,
  type Slot,
} from "./server/outputs.ts";
import { ServerMachine } from "./server/server-machine.ts";
import type { Charts, ServerEvent } from "./server/server-state.ts";
import { serverView } from "./server/server-view.ts";
import type { UpPacket } from "./server/values.ts";

/**
 * Decides, from a server's local state and an event, whether the timing of that step makes no
 * difference.
 */
export interface QuietSteps {
  /** Whether a learner's receipt of a packet changes nothing that others could observe. */
  isQuiet(server: number, receipt: number): boolean;

  /** Whether a leader's receipt of a packet changes nothing at all. */
  isOldNews(server: number, receipt: number): boolean;

  /** Whether it makes no difference when a leader notices the end of this learner's connection. */
  isOver(server: number, learner: number, gone: number): boolean;
}

/** Notifications from a server to the election, within the server's step. */
export interface ElectionPort {
  /** The server has no leader, and has this history. */
  looks(words: Words, server: number, zxid: Zxid, currentEpoch: Epoch): void;

  /** The server serves in this epoch. */
  serves(words: Words, server: number, epoch: Epoch): void;

  /** The server's process has died; it looks for a leader after its restart. */
  dies(words: Words, server: number): void;
}

/** The quorum rule that a server uses. */
export interface QuorumRule {
  /** For each set of servers, as a mask: whether it contains a quorum. */
  readonly quorums: readonly boolean[];

  /**
   * A server that is not in its own configuration proposes nobody, and follows the others'
   * decision.
   */
  readonly isVoter: boolean;

  readonly canLead: boolean;
}

/** The possible events of a server in a given local state. Servers count from 0 here. */
export interface ServerInfo {
  readonly looking: boolean;

  /** Whether learners can connect, because the server leads or is about to. */
  readonly listening: boolean;

  /** The leader it wants to connect to; -1: none. */
  readonly connectingTo: number;

  /** The server that it has elected, which may be itself; -1 if it has no role. */
  readonly leader: number;

  readonly vote: { readonly epoch: number; readonly zxid: number };

  /**
   * Epoch of its history: a leader's followers may have stored the new epoch before its own disk
   * has.
   */
  readonly historyEpoch: number;

  readonly acceptedEpoch: number;

  // Which operations the disk has to complete. Each completion is a step.
  readonly logSyncs: boolean;
  readonly epochWrites: boolean;
  readonly truncates: boolean;
  readonly snapshots: boolean;

  readonly mayPropose: boolean;
  readonly lacksQuorum: boolean;
  readonly hasReconfigTimer: boolean;
  readonly hasLeaderTimer: boolean;
  readonly quorumRule: QuorumRule;

  /** Number of written txns that a crash may lose. */
  readonly unsynced: number;
}

/** The possible events on the links from one learner to one leader. See `Slot` for the slots. */
export interface LinkInfo {
  /** Slot of the connection whose learner's end is open; -1: none. */
  readonly learnersSlot: number;
  readonly freeSlot: number;

  /** Id of the event for the next packet to the learner; -1: nothing is in transit. */
  readonly toLearner: number;
  readonly learnerNotices: boolean;

  /** By slot: id of the next packet to the leader; -1: nothing is in transit. */
  readonly toLeader: readonly [number, number];
  readonly leaderNotices: readonly [boolean, boolean];
  readonly open: readonly [boolean, boolean];

  /** Whether the leader has something to receive or to notice. */
  readonly callsLeader: boolean;
  /** Whether the only connection is in the second slot, and must move to the first. */
  readonly misplaced: boolean;
}

/** Ids of link events whose only data is a slot. */
export interface LinkEvents {
  readonly takenDown: number;
  readonly takenUp: readonly [number, number];
  readonly open: readonly [number, number];
  readonly cut: readonly [number, number];
}

/** Ids of a leader's events with one of its learners, by slot. */
export interface LearnerEvents {
  readonly accept: readonly [number, number];
  readonly gone: readonly [number, number];
}

/** The outputs of a server's step, as ids of the events that they cause in the other parts. */
interface CompiledOutputs {
  /** Triples: the other server, 1 if this one is the learner, id of the link event. */
  readonly links: Int32Array;
  readonly ghosts: Int32Array;
  readonly votes: readonly ElectionOutput[];
  readonly connectTo: number;
}

export class ZabMachines {
  readonly servers: ServerMachine;
  readonly links: LocalMachine<PairLinks, LinkEvent, never>;
  readonly ghosts: LocalMachine<GhostView, GhostOutput, never>;
  readonly quorum: QuorumConfig;
  readonly charts: Charts;
  readonly width: number;

  /** If this is set, the word after the ensemble's is a state of spec/proof. */
  abstract: AbstractSteps | null = null;

  readonly #at: ZabLayout;
  readonly #elections: ElectionPort;

  // Caches, by the id of a state or a transition.
  readonly #serverInfos: ServerInfo[] = [];
  readonly #linkInfos: LinkInfo[] = [];
  readonly #views: number[] = [];
  readonly #compiled: CompiledOutputs[] = [];

  /** By server and configuration. */
  readonly #rules = new Map<string, QuorumRule>();
  readonly #upPackets = new InternPool<UpPacket>("up packets", JSON.stringify);
  readonly #upEvents: number[] = [];

  readonly linkEvents: LinkEvents;

  /** By learner, counted from 0. */
  readonly learnerEvents: readonly LearnerEvents[];

  readonly #moved: number;
  readonly #renumbered: readonly number[];

  /** `width`: number of words in a state; `at` has the positions of the ensemble's words. */
  constructor(bounds: ZabBounds, at: ZabLayout, elections: ElectionPort, width = at.width) {
    this.width = width;
    this.#elections = elections;

    this.quorum = { voters: Array.from({ length: bounds.servers }, (_, i) => (i + 1) as ServerId) };
    this.servers = new ServerMachine(bounds, this.quorum);
    this.charts = this.servers.setting.charts;
    this.links = linkMachine();
    this.ghosts = ghostMachine();
    this.#at = at;

    // The events that every search needs are interned once, so that steps only pass ids.
    const bySlot = (event: (slot: Slot) => number): [number, number] => [event(0), event(1)];
    this.linkEvents = {
      takenDown: this.linkEvent({ type: "taken down" }),
      takenUp: bySlot((slot) => this.linkEvent({ type: "taken up", slot })),
      open: bySlot((slot) => this.linkEvent({ type: "open", slot })),
      cut: bySlot((slot) => this.linkEvent({ type: "cut", slot })),
    };
    this.learnerEvents = this.quorum.voters.map((from) => ({
      accept: bySlot((slot) => this.serverEvent({ type: "ACCEPT", from, slot })),
      gone: bySlot((slot) => this.serverEvent({ type: "LEARNER_GONE", from, slot })),
    }));
    this.#moved = this.linkEvent({ type: "moved" });
    this.#renumbered = this.quorum.voters.map((from) =>
      this.serverEvent({ type: "RENUMBERED", from }),
    );
  }

  serverEvent(event: ServerEvent): number {
    return this.servers.machine.events.intern(event);
  }

  linkEvent(event: LinkEvent): number {
    return this.links.events.intern(event);
  }

  /** The leader's event for a packet received through a learner's connection. */
  upEvent(learner: number, slot: Slot, packet: number): number {
    const key = (packet * 2 + slot) * 8 + learner;
    const known = this.#upEvents[key];
    if (known !== undefined) return known;

    const from = (learner + 1) as ServerId;
    const event = this.serverEvent({
      type: "FROM_LEARNER",
      from,
      slot,
      packet: this.#upPackets.get(packet),
    });
    this.#upEvents[key] = event;
    return event;
  }

  /** Executes an event of one server. @returns the server it wants to connect to, or -1 */
  step(words: Words, server: number, event: number): number {
    const { machine } = this.servers;
    const transition = machine.step(words[server] as number, event);

    // The refinement check needs the server's state before the step, so it comes first.
    const { width } = this.#at;
    if (this.abstract !== null) {
      words[width] = this.abstract.step(words[width]!, words[server]!, event);
    }
    words[server] = machine.next(transition);

    const compiled = this.#compiled[transition] ?? this.#compile(transition);
    const { links, ghosts } = compiled;
    for (let i = 0; i < links.length; i += 3) {
      const other = links[i] as number;
      const pair = links[i + 1] === 1 ? this.#at.pair(server, other) : this.#at.pair(other, server);
      this.stepLink(words, pair, links[i + 2] as number);
    }

    for (let i = 0; i < ghosts.length; i++) {
      const step = this.ghosts.step(words[this.#at.ghost] as number, ghosts[i] as number);
      words[this.#at.ghost] = this.ghosts.next(step);
    }

    for (const vote of compiled.votes) this.#notifyElection(words, server, vote);

    return compiled.connectTo;
  }

  #notifyElection(words: Words, server: number, vote: ElectionOutput): void {
    switch (vote.type) {
      case "looks":
        return this.#elections.looks(words, server, vote.zxid, vote.currentEpoch);
      case "serves":
        return this.#elections.serves(words, server, vote.epoch);
      case "dies":
        return this.#elections.dies(words, server);
    }
  }

  /**
   * Executes all steps whose timing makes no difference (see partial-order-reduction.ts), which
   * avoids trying them in every order.
   */
  takeQuietly(words: Words, quiet: QuietSteps): void {
    const { servers } = this.#at;
    for (let learner = 0; learner < servers; learner++) {
      for (let leader = 0; leader < servers; leader++) {
        if (leader === learner) continue;
        const pair = this.#at.pair(learner, leader);

        for (;;) {
          const packet = this.linkInfo(words[pair] as number).toLearner;
          if (packet === -1 || !quiet.isQuiet(words[learner] as number, packet)) break;
          this.stepLink(words, pair, this.linkEvents.takenDown);
          this.step(words, learner, packet);
        }

        if (this.linkInfo(words[pair] as number).callsLeader) {
          for (const slot of SLOTS) this.#attendQuietly(words, learner, leader, slot, quiet);
        }
      }
    }
  }

  /** Executes the leader's steps on one connection for as long as their timing is irrelevant. */
  #attendQuietly(
    words: Words,
    learner: number,
    leader: number,
    slot: Slot,
    quiet: QuietSteps,
  ): void {
    const pair = this.#at.pair(learner, leader);
    for (;;) {
      const { toLeader, leaderNotices } = this.linkInfo(words[pair] as number);
      const packet = toLeader[slot];

      if (packet === -1) {
        const { gone } = this.learnerEvents[learner] as LearnerEvents;
        if (leaderNotices[slot] && quiet.isOver(words[leader] as number, learner, gone[slot])) {
          this.step(words, leader, gone[slot]);
        }
        return;
      }

      if (!quiet.isOldNews(words[leader] as number, this.upEvent(learner, slot, packet))) return;
      this.stepLink(words, pair, this.linkEvents.takenUp[slot]);
    }
  }

  /** Moves a pair's only connection to the first slot. */
  renumber(words: Words): void {
    const { servers } = this.#at;
    for (let learner = 0; learner < servers; learner++) {
      for (let leader = 0; leader < servers; leader++) {
        if (leader === learner) continue;
        const pair = this.#at.pair(learner, leader);
        if (!this.linkInfo(words[pair] as number).misplaced) continue;

        this.stepLink(words, pair, this.#moved);
        this.step(words, leader, this.#renumbered[learner] as number);
      }
    }
  }

  stepLink(words: Words, pair: number, event: number): void {
    words[pair] = this.links.next(this.links.step(words[pair] as number, event));
  }

  serverInfo(id: number): ServerInfo {
    const known = this.#serverInfos[id];
    if (known !== undefined) return known;

    const info = this.#describeServer(id);
    this.#serverInfos[id] = info;
    return info;
  }

  linkInfo(id: number): LinkInfo {
    const known = this.#linkInfos[id];
    if (known !== undefined) return known;

    const info = this.#describeLinks(this.links.snapshots.get(id));
    this.#linkInfos[id] = info;
    return info;
  }

  /** The id of what the properties see of a server's state. */
  viewNumber(id: number, states: AbstractStates): number {
    const known = this.#views[id];
    if (known !== undefined) return known;

    const view = states.serverView(
      serverView(this.servers.setting, this.servers.machine.snapshots.get(id)),
    );
    this.#views[id] = view;
    return view;
  }

  #compile(transition: number): CompiledOutputs {
    const links: number[] = [];
    const ghosts: number[] = [];
    const votes: ElectionOutput[] = [];
    let connectTo = -1;

    for (const output of this.servers.machine.outputs(transition)) {
      switch (output.type) {
        case "connect":
          connectTo = output.leader - 1;
          break;
        case "up":
          links.push(output.leader - 1, 1, this.linkEvent({ type: "up", packet: output.packet }));
          break;
        case "learnerCloses":
          links.push(output.leader - 1, 1, this.linkEvent({ type: "learnerCloses" }));
          break;
        case "down": {
          const { learner, slot, packet } = output;
          links.push(learner - 1, 0, this.linkEvent({ type: "down", slot, packet }));
          break;
        }
        case "leaderCloses":
          links.push(
            output.learner - 1,
            0,
            this.linkEvent({ type: "leaderCloses", slot: output.slot }),
          );
          break;
        case "looks":
        case "serves":
        case "dies":
          votes.push(output);
          break;
        default:
          ghosts.push(this.ghosts.events.intern(output as Extract<ServerOutput, GhostOutput>));
      }
    }

    const compiled = {
      links: Int32Array.from(links),
      ghosts: Int32Array.from(ghosts),
      votes,
      connectTo,
    };
    this.#compiled[transition] = compiled;
    return compiled;
  }

  #describeServer(id: number): ServerInfo {
    const { setting, machine } = this.servers;
    const state = machine.snapshots.get(id);
    const path = setting.charts.peer.path(setting.charts.peer.parts.snapshots.intern(state.peer));
    const context = state.peer.context as PeerContext;

    const { disk, stopped } = state;
    const serving = path === "leading.broadcast" && !stopped;
    const lacksQuorum = serving && new Member(setting, state).lacksQuorum;

    return {
      looking: peerStates.matches(path, "looking") && !stopped,
      listening: peerStates.matches(path, "leading") && !stopped,
      connectingTo:
        path === "following.discovery.connecting" && context.leader !== null
          ? context.leader - 1
          : -1,
      leader: context.leader === null ? -1 : context.leader - 1,
      vote: { epoch: context.currentEpoch, zxid: context.lastZxid },
      historyEpoch: path === "leading.synchronization" ? context.newEpoch : context.currentEpoch,
      acceptedEpoch: Math.max(
        disk.acceptedEpoch,
        peerStates.matches(path, "leading") ? context.newEpoch : 0,
      ),
      logSyncs: disk.writing.length > 0 && !stopped,
      epochWrites: disk.epochWrites.length > 0 && !stopped,
      truncates: disk.truncateTo !== null && !stopped,
      snapshots: disk.snapshot !== null && !stopped,
      mayPropose: serving,
      lacksQuorum,
      hasReconfigTimer: state.members !== null && state.members.chart.armed.length > 0 && !stopped,
      hasLeaderTimer:
        peerStates.matches(path, "leading") && state.peer.armed.length > 0 && !stopped,
      quorumRule: this.#quorumRuleOf(context),
      unsynced: disk.writing.length + disk.gathered.length,
    };
  }

  #quorumRuleOf({ self, quorum }: PeerContext): QuorumRule {
    const key = `${self} ${JSON.stringify(quorum)}`;
    const known = this.#rules.get(key);
    if (known !== undefined) return known;

    const quorums = Array.from({ length: 1 << this.#at.servers }, (_, mask) =>
      isQuorum(quorum, (id) => (mask & (1 << (id - 1))) !== 0),
    );
    const rule = { quorums, isVoter: isVoter(quorum, self), canLead: canLead(quorum, self) };
    this.#rules.set(key, rule);
    return rule;
  }

  #describeLinks(links: PairLinks): LinkInfo {
    const slot = learnersSlot(links);
    const link = slot === null ? null : links[slot];
    const packet = link?.down[0];

    const next = (slot: Slot): number => {
      const first = links[slot]?.up[0];
      return first === undefined ? -1 : this.#upPackets.intern(first);
    };
    const toLeader = [next(0), next(1)] as const;
    const leaderNotices = [hasEnded(links[0]), hasEnded(links[1])] as const;

    return {
      learnersSlot: slot ?? -1,
      freeSlot: freeSlot(links) ?? -1,
      toLearner: packet === undefined ? -1 : this.serverEvent({ type: "FROM_LEADER", packet }),
      learnerNotices: link != null && (link.cut || !link.leaderEnd),
      toLeader,
      leaderNotices,
      callsLeader: toLeader.some((packet) => packet !== -1) || leaderNotices.includes(true),
      open: [isOpen(links[0]), isOpen(links[1])],
      misplaced: isMisplaced(links),
    };
  }
}
