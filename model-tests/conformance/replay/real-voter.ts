/**
 * One server in a replay of the election model (election-replay.ts): a real election role for the
 * life of one process, and its ends of the election channels.
 */
import type { Epoch, ServerId, Vote, Zxid } from "../../../spec/vocabulary.ts";
import type { Effect } from "../../../src/common/io/inputs-and-effects.ts";
import { Timers } from "../../../src/common/io/timers.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import { writeInitialMessage } from "../../../src/common/protocol/quorum/notification.ts";
import type { ElectionRole } from "../../../src/server/replication/election/election-role.ts";
import {
  type Electorate,
  IsolatedElectionRole,
  peerAt,
} from "../../model-based/rigs/isolated-election-role.ts";

/**
 * Whether a message is a server's introduction, which begins with a negative number, rather than a
 * notification.
 */
const isIntroduction = (bytes: Buffer): boolean => bytes.readInt32BE(0) < 0;

export class RealVoter {
  readonly #self: number;
  readonly #election: IsolatedElectionRole;
  readonly #effects: Effect[] = [];
  readonly #timers = new Set<string>();
  /** By peer: the socket of the current channel. */
  readonly #channels = new Map<number, number>();
  /** By peer: the socket of a connection that the role has requested. */
  readonly #dialled = new Map<number, number>();
  readonly #sent: (to: number, bytes: Buffer) => void;
  /** Whether the role has requested a new election since the last LOOK. */
  outvoted = false;
  #nextAccepted = 1;

  /** @param sent receives the notifications that the role writes to a channel */
  constructor(electorate: Electorate, sent: (to: number, bytes: Buffer) => void) {
    this.#self = electorate.self;
    this.#sent = sent;

    this.#election = new IsolatedElectionRole(electorate, {
      effects: () => this.#effects,
      timers: new Timers((id, delayMs) => {
        if (delayMs === null) {
          this.#timers.delete(id);
        } else {
          this.#timers.add(id);
        }
      }),
      unexpected: () => {},
      elected: () => {},
      outvoted: () => {
        this.outvoted = true;
      },
      tracer: null,
      stepped: () => {},
    });
    this.#perform();
  }

  get ballot(): { readonly phase: string; readonly round: number; readonly vote: Vote } {
    const { context } = this.#election.role.chart;
    return {
      phase: electionPhase(this.#election.role.chart),
      round: context.round,
      vote: context.proposal,
    };
  }

  /** Begins an election with this history. */
  look(zxid: Zxid, epoch: Epoch): void {
    this.outvoted = false;
    this.#election.role.look(zxid, epoch);
    this.#perform();
  }

  established(epoch: Epoch): void {
    this.#election.role.established(epoch);
    this.#perform();
  }

  /** @returns false if no such timer is running */
  fire(name: string): boolean {
    const id = [...this.#timers].find((timer) => timer.includes(name));
    if (id === undefined) return false;
    this.#timers.delete(id);
    this.#election.role.chart.fire(id);
    this.#perform();
    return true;
  }

  receive(from: number, bytes: Buffer): void {
    const socket = this.#channels.get(from);
    if (socket !== undefined) this.#election.port.channels.data(socket, bytes);
    this.#perform();
  }

  /**
   * The role's connection to a server with a smaller id succeeds. If the role still considers an
   * old channel open, the peer must connect first.
   */
  reach(peer: number): void {
    if (this.#channels.has(peer)) this.#introduce(peer);
    this.#channels.delete(peer);

    const socket = this.#dial(peer);
    this.#dialled.delete(peer);
    this.#channels.set(peer, socket);
    this.#election.port.channels.connected(socket);
    this.#perform();
  }

  /** A server with a larger id has connected, and this connection becomes their channel. */
  reached(peer: number): void {
    this.#channels.set(peer, this.#introduce(peer));
    this.#perform();
  }

  /** The channel has ended, or the connection attempt has failed. */
  lose(peer: number): void {
    const socket = this.#channels.get(peer) ?? this.#dial(peer);
    if (!this.#channels.delete(peer)) this.#dialled.delete(peer);
    this.#election.port.channels.closed(socket);
    this.#perform();
  }

  /** The socket with which the role connects to the peer; it is made to connect if it has not. */
  #dial(peer: number): number {
    this.#perform();
    if (!this.#dialled.has(peer)) this.#election.port.channels.connect(peer as ServerId);
    this.#perform();
    const socket = this.#dialled.get(peer);
    if (socket === undefined) throw new Error(`Server ${this.#self} does not call server ${peer}.`);
    return socket;
  }

  /** The peer connects and introduces itself. @returns the socket */
  #introduce(peer: number): number {
    const socket = this.#nextAccepted;
    this.#nextAccepted += 2;

    const writer = new JuteWriter(64);
    writeInitialMessage(writer, { sid: peer as ServerId, addresses: [`s${peer}:3888`] });
    if (peer > this.#self) this.#channels.set(peer, socket);
    this.#election.port.channels.accepted(socket, `s${peer}:40000`);
    this.#election.port.channels.data(socket, writer.take());
    return socket;
  }

  #perform(): void {
    for (const effect of this.#effects.splice(0)) {
      if (effect.type === "socket.connect") this.#dialled.set(peerAt(effect.host), effect.socket);
      if (effect.type !== "socket.write" || isIntroduction(effect.bytes)) continue;
      for (const [peer, socket] of this.#channels) {
        if (socket === effect.socket) this.#sent(peer, effect.bytes);
      }
    }
  }
}

/** The chart's state in the terms of the model, which has no substates. */
export function electionPhase(chart: ElectionRole["chart"]): string {
  return (["looking", "settled"] as const).find((phase) => chart.matches(phase)) ?? chart.state;
}
