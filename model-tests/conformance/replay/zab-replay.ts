/**
 * Replays a run of the Zab model, as the model checker found it, on real servers: each of the
 * model's steps is an input to one of them. After each step, servers and model must agree about
 * states, epochs on disk, the tree, and packets in transit. Servers are named by their index, which
 * is their id minus one.
 */

import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { Epoch } from "../../../spec/vocabulary.ts";
import type { DiskEffect } from "../../../src/common/io/disk-io.ts";
import { FakeDisk } from "../../../src/testing/host/fake-disk.ts";
import { Random } from "../../../src/testing/random.ts";
import type { Model } from "../../checker/model.ts";
import type { TraceStep } from "../../checker/trace.ts";
import { changesOf } from "../../checker/trace-changes.ts";
import type { Line } from "../../model-based/rigs/isolated-server.ts";
import { isLogWrite } from "../../model-based/rigs/isolated-server.ts";
import { diskWith, EMPTY } from "../../model-based/rigs/peer-disks.ts";
import type { VoteBounds } from "../../models/joined/voted-elections.ts";
import {
  ACTION_KINDS,
  type ActionKind,
  kindOfAction,
  parameterOfAction,
  peerOfAction,
  serverOfAction,
} from "../../models/zab/layout.ts";
import { RealBallots } from "./real-ballots.ts";
import { RealEnsemble } from "./real-ensemble.ts";
import type { Direction, RealLink } from "./real-link.ts";
import { isLogCut, type RealMember } from "./real-member.ts";
import { channelsOf, differences } from "./zab-differences.ts";

/** A file or a trace that cannot be replayed. */
export class ReplayError extends Error {
  override readonly name = "ReplayError";
}

export interface ReplayedStep {
  readonly text: string;
  /** The changes of the model's step. */
  readonly changed: string;
  /** Differences of the real servers; empty if they agree. */
  readonly differences: readonly string[];
}

export interface ReplayResult {
  readonly steps: readonly ReplayedStep[];
  /** Index of the first step with a difference; null if there was none. */
  readonly departedAt: number | null;
}

/** The parts of the model's bounds that the servers need. */
export interface RealBounds {
  readonly servers: number;
  /** Number of txns that every disk has at the start. */
  readonly history: number;
  /** The setting commitLogCount. */
  readonly committedLog: number;
  /** Number of servers that serve at the start, with server 1 as their leader. */
  readonly serving: number;
}

/**
 * Parses the text "N=3, 1 txns, …, 2 txns before, 3 serve, commitLog 1" (models/zab/zab-model.ts).
 */
export function realBounds(text: string): RealBounds {
  const number = (pattern: RegExp, otherwise: number): number =>
    Number(pattern.exec(text)?.[1] ?? otherwise);
  return {
    servers: number(/N=(\d+)/, 3),
    history: number(/(\d+) txns before/, 0),
    committedLog: number(/commitLog (\d+)/, 500),
    serving: number(/(\d+) serve/, 0),
  };
}

export class ZabReplay {
  readonly #ensemble: RealEnsemble;
  /** Session → number of the write that opened it, by which the model identifies it. */
  readonly #values = new Map<bigint, number>();

  /** Set if real votes elect the leader. */
  readonly #ballots: RealBallots | null;
  /** Whether a server that has finished its election gets each vote at once. */
  #prompt = false;

  /** @param votes set if the servers elect by themselves */
  constructor(
    { servers, history, committedLog, serving }: RealBounds,
    votes: VoteBounds | null = null,
  ) {
    const config = ["initLimit=5", "syncLimit=2", `commitLogCount=${committedLog}`];
    const ballots = votes === null ? null : new RealBallots(() => this.#ensemble.members);
    this.#ballots = ballots;
    this.#ensemble = new RealEnsemble(
      { servers, config, disk: () => initialDisk(history) },
      (...sent) => ballots?.sent(...sent),
    );

    if (ballots === null) {
      if (serving > 0) this.#ensemble.bringUp(0, [...this.#members.keys()].slice(1, serving));
      return;
    }

    this.#gather();
    for (const id of votes?.late ?? []) ballots.isLate(id - 1);
    this.#prompt = votes?.prompt ?? false;
  }

  get #members(): readonly RealMember[] {
    return this.#ensemble.members;
  }

  /** Performs the trace's steps up to the first one after which the real servers differ. */
  run<State>(model: Model<State>, trace: readonly TraceStep[]): ReplayResult {
    const changes = changesOf(model, trace);
    const steps: ReplayedStep[] = [];
    let departedAt: number | null = null;
    const first = trace[0];
    if (first !== undefined) {
      const differences = this.#differences(model, first);
      if (differences.length > 0) {
        return { steps: [{ text: "at the start", changed: "", differences }], departedAt: 0 };
      }
    }

    for (const [at, step] of trace.slice(1).entries()) {
      const { text, facts, sent, lost } = changes[at] as (typeof changes)[number];
      const changed = [
        ...facts.map(({ name, from, to }) => `${name} ${from} → ${to}`),
        ...sent.map((move) => `sends ${move.packet}`),
        ...lost.map((move) => `loses ${move.packet}`),
      ];

      const impossible = this.#perform(step.action as number);
      this.#align(model, step);
      if (this.#prompt) this.#deliverVotesAtOnce();
      const differences = [
        ...(impossible === null ? [] : [impossible]),
        ...this.#differences(model, step),
      ];

      steps.push({ text, changed: changed.join("; "), differences });
      if (differences.length > 0) {
        departedAt = at;
        break;
      }
    }
    return { steps, departedAt };
  }

  #differences<State>(model: Model<State>, step: TraceStep): string[] {
    return differences(
      model,
      step,
      { members: this.#members, links: this.#ensemble.links, values: this.#values },
      this.#ballots,
    );
  }

  #member(index: number): RealMember {
    return this.#ensemble.member(index);
  }

  // --- the model's steps

  /** @returns why real servers cannot do this */
  #perform(action: number): string | null {
    const kind = ACTION_KINDS[kindOfAction(action)] as ActionKind;
    const server = serverOfAction(action);
    const peer = peerOfAction(action);
    const parameter = parameterOfAction(action);
    const member = this.#member(server);

    switch (kind) {
      case "elect":
        // The parameter has one bit for each server that joins the new leader.
        member.elect(server + 1);
        this.#gather();
        for (let other = 0; other < this.#members.length; other++) {
          if (other === server || (parameter & (1 << other)) === 0) continue;
          this.#member(other).elect(server + 1);
          this.#gather();
        }
        return null;

      case "join":
        member.elect(peer + 1);
        return this.#gather();

      case "connect":
        return this.#connect(server);

      case "give up connecting":
        while (peerStates.hasTag(member.path, "unconnected")) {
          if (!peerStates.hasTag(member.path, "dialing")) {
            member.fire("peer:xstate.after.connectRetry");
          } else if (member.dialled !== null) {
            member.input({
              type: "SOCKET_CLOSED",
              socket: member.dialled.socket,
              error: "refused",
            });
          } else {
            break;
          }
        }
        return this.#gather();

      case "log synced":
        member.answer(isLogWrite, hasDiskFact("LOG_APPENDED"));
        return this.#gather();

      case "epoch written":
        member.answer(isAboutEpochFile, hasDiskFact("EPOCH_WRITTEN"));
        return this.#gather();

      case "log truncated":
        member.answer(() => true, hasDiskFact("RECOVERED"));
        return this.#gather();

      case "snapshot step":
        this.#snapshotStep(member);
        return this.#gather();

      case "propose":
        this.#values.set(member.propose(), this.#values.size + 1);
        return this.#gather();

      case "quorum lost":
        for (let i = 0; i < 2 && member.path === "leading.broadcast"; i++) member.fire("tick");
        return this.#gather();

      case "reconfig timer":
        return "the configuration of these servers does not change";

      case "leader times out":
        return member.fire("peer:xstate.after.initLimit")
          ? this.#gather()
          : "its timer does not run";

      case "leader takes":
        return this.#deliverPacket(peer, server, "up");
      case "learner takes":
        return this.#deliverPacket(server, peer, "down");

      case "leader notices":
        return this.#noticeEnd(peer, server, "leader");
      case "learner notices":
        return this.#noticeEnd(server, peer, "learner");

      case "crash":
      case "wipe":
        return this.#crash(server, kind === "wipe" ? null : parameter);

      case "cut":
        for (const link of this.#ensemble.between(server, peer)) this.#ensemble.cut(link);
        return null;

      case "append lost":
        return "a disk that fails stops its server: no append is reported that is not durable";

      case "start":
        this.#ballots?.starts(server, () => this.#gather());
        return this.#gather();
      case "hear":
        return this.#ballots?.deliver(server, peer) ?? this.#gather();

      case "repeat":
        return member.fire("election:xstate.after.interval")
          ? this.#gather()
          : "it has nothing to repeat";

      case "wait's end":
        return member.fire("election:xstate.after.finalizeWait")
          ? this.#gather()
          : "it does not wait";
    }
  }

  /** Lets the disk cut the log if that is pending, and otherwise complete the snapshot. */
  #snapshotStep(member: RealMember): void {
    const { pendingDiskOps } = member.isolated;
    if (pendingDiskOps.some(isLogCut)) {
      member.answer(isLogCut);
    } else {
      member.answer(() => true, hasDiskFact("SNAPSHOT_TAKEN"));
    }
  }

  /** Delivers the next packet between a learner and its leader. */
  #deliverPacket(learner: number, leader: number, way: Direction): string | null {
    const delivered = this.#ensemble
      .between(learner, leader)
      .some((link) => this.#ensemble.deliver(link, way));
    return delivered
      ? this.#gather()
      : `nothing is under way from ${way === "up" ? "the learner" : "the leader"}`;
  }

  /** One side notices the end of its link. */
  #noticeEnd(learner: number, leader: number, end: "learner" | "leader"): string | null {
    const ended = this.#ensemble
      .between(learner, leader)
      .find((link) => this.#ensemble.hasEnded(link, end));
    if (ended === undefined) return "no link between the two has ended";
    this.#ensemble.close(ended, end);
    return this.#gather();
  }

  /** @param kept how many of the txns being written reach the disk; null: the disk is emptied */
  #crash(server: number, kept: number | null): string | null {
    this.#ensemble.died(server);
    this.#ballots?.dies(server);
    const member = this.#member(server);
    if (kept === null) {
      member.wipe(new FakeDisk({ random: new Random(1) }));
      return this.#gather();
    }
    const written = member.crash(kept);
    this.#gather();
    return written < kept
      ? `${kept} txns were kept, but only ${written} had been handed to the disk`
      : null;
  }

  #connect(learner: number): string | null {
    return this.#ensemble.connect(learner);
  }

  #gather(): null {
    return this.#ensemble.gather();
  }

  // --- events that are part of the model's steps

  /** Delivers votes to servers that have finished their election. */
  #deliverVotesAtOnce(): void {
    let hasDelivered = false;
    for (const [to, member] of this.#members.entries()) {
      for (const from of this.#members.keys()) {
        if (this.#ballots?.isRunning(to) !== true || member.ballot.phase !== "settled") continue;
        if (this.#ballots.inTransit(from, to) === null) continue;
        this.#ballots.deliver(to, from);
        this.#gather();
        hasDelivered = true;
      }
    }
    if (hasDelivered) this.#deliverVotesAtOnce();
  }

  /**
   * Executes what the model includes in a step: connections that open at once, packets that are
   * received at once, and pending disk operations.
   */
  #align<State>(model: Model<State>, step: TraceStep): void {
    const state = model.decode(step.words, undefined);
    const facts = model.storyboard.facts(state);
    const kind = ACTION_KINDS[kindOfAction(step.action as number)] as ActionKind;

    const losesPackets = kind === "cut" || kind === "crash" || kind === "wipe";
    for (let round = 0; round < 20; round++) {
      let moved = false;
      for (const [index, member] of this.#members.entries()) {
        const wanted = facts.get(`s${index + 1}`) ?? "";
        const { path } = member;
        if (path === wanted) continue;
        if (peerStates.hasTag(path, "dialing") && member.dialled !== null) {
          this.#connect(index);
        } else if (path === "settling" || path === "recovering") {
          member.answerAll();
        } else {
          continue;
        }
        this.#gather();
        moved = true;
      }

      for (const { from, to, packets } of channelsOf(model, state)) {
        if (this.#alignWay(from, to, packets.length, { losesPackets })) moved = true;
      }

      if (!moved && !this.#alignEnds(facts)) return;
    }
  }

  /**
   * Lets a leader notice the end of a link that it no longer has in the model.
   * @returns whether one did
   */
  #alignEnds(facts: ReadonlyMap<string, string>): boolean {
    const { links } = this.#ensemble;
    const ended = links.find((link) => {
      if (!this.#ensemble.hasEnded(link, "leader")) return false;
      const known = facts.get(`s${link.leader + 1}.learners`)?.split(" ") ?? [];
      const isSame = ({ learner, leader, leaderOpen }: RealLink) =>
        leaderOpen && learner === link.learner && leader === link.leader;
      return (
        links.filter(isSame).length > known.filter((name) => name === `s${link.learner + 1}`).length
      );
    });

    if (ended === undefined) return false;
    this.#ensemble.close(ended, "leader");
    this.#gather();
    return true;
  }

  /**
   * Reduces the packets in transit towards the model's `count`: by delivering the oldest one or,
   * after a fault, by dropping the newest ones.
   *
   * @returns whether a packet was delivered
   */
  #alignWay(
    from: number,
    to: number,
    count: number,
    { losesPackets }: { losesPackets: boolean },
  ): boolean {
    const ways = this.#ensemble.links.flatMap((link): [RealLink, Direction][] => {
      const direction = link.directionOf(from, to);
      return direction === null ? [] : [[link, direction]];
    });

    const total = () => ways.reduce((sum, [link, way]) => sum + link[way].inTransit.length, 0);
    if (total() <= count) return false;

    if (losesPackets) {
      for (const [link, way] of [...ways].reverse()) {
        const packets = link[way].inTransit;
        while (total() > count && packets.length > 0) packets.pop();
      }
      return false;
    }

    const next = ways.find(([link, way]) => link[way].inTransit.length > 0);
    if (next === undefined) return false;
    this.#ensemble.deliver(...next);
    this.#gather();
    return true;
  }
}

/** A test of whether a server's trace has this fact of its storage. */
function hasDiskFact(type: string): (lines: readonly Line[]) => boolean {
  return (lines) => lines.some(([, kind, fact]) => kind === "disk" && fact === type);
}

function isAboutEpochFile(effect: DiskEffect): boolean {
  if ("file" in effect) return effect.file.includes("Epoch");
  return "from" in effect && effect.from.includes("Epoch");
}

/** A disk with this many txns. An empty one has the file `initialize`, as a new ensemble's has. */
function initialDisk(history: number): FakeDisk {
  if (history > 0) {
    return diskWith({ txns: history, acceptedEpoch: 1 as Epoch, currentEpoch: 1 as Epoch });
  }
  const disk = diskWith(EMPTY);
  disk.put("data", "initialize", Buffer.alloc(0));
  return disk;
}
