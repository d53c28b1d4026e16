/** The election role of a server during the life of one process, and its ends of the channels. */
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
} from "../paths/rigs/isolated-election-role.ts";

/**
 * Whether a message is a server's introduction, which begins with a negative number, or a
 * notification.
 */
const isIntroduction = (bytes: Buffer): boolean => bytes.readInt32BE(0) < 0;

export class RealVoter {
  readonly #self: number;
  readonly #voice: IsolatedElectionRole;
  readonly #effects: Effect[] = [];
  readonly #timers = new Set<string>();
  /** By peer: the socket of the present channel, and the one with which it connects. */
  readonly #channels = new Map<number, number>();
  readonly #dialled = new Map<number, number>();
  readonly #said: (to: number, bytes: Buffer) => void;
  /** Whether the role has requested a new election since the last LOOK. */
  outvoted = false;
  #nextAccepted = 1;

  /** `said`: receives the messages that it writes to a channel. */
  constructor(electorate: Electorate, said: (to: number, bytes: Buffer) => void) {
    this.#self = electorate.self;
    this.#said = said;
    this.#voice = new IsolatedElectionRole(electorate, {
      effects: () => this.#effects,
      timers: new Timers(
        (id, delayMs) => void (delayMs === null ? this.#timers.delete(id) : this.#timers.add(id)),
      ),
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
    const { context } = this.#voice.role.chart;
    return {
      phase: electionPhase(this.#voice.role.chart),
      round: context.round,
      vote: context.proposal,
    };
  }

  look(zxid: Zxid, epoch: Epoch): void {
    this.outvoted = false;
    this.#voice.role.look(zxid, epoch);
    this.#perform();
  }

  established(epoch: Epoch): void {
    this.#voice.role.established(epoch);
    this.#perform();
  }

  /** @returns false if no such timer is running */
  fire(name: string): boolean {
    const id = [...this.#timers].find((timer) => timer.includes(name));
    if (id === undefined) return false;
    this.#timers.delete(id);
    this.#voice.role.chart.fire(id);
    this.#perform();
    return true;
  }

  hear(from: number, bytes: Buffer): void {
    const socket = this.#channels.get(from);
    if (socket !== undefined) this.#voice.port.channels.data(socket, bytes);
    this.#perform();
  }

  /**
   * Its connection to a server with a smaller id succeeds. If it still considers an old channel
   * open, the peer must connect first.
   */
  reach(peer: number): void {
    if (this.#channels.has(peer)) this.#introduce(peer);
    this.#channels.delete(peer);
    const socket = this.#dial(peer);
    this.#dialled.delete(peer);
    this.#channels.set(peer, socket);
    this.#voice.port.channels.connected(socket);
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
    this.#voice.port.channels.closed(socket);
    this.#perform();
  }

  #dial(peer: number): number {
    this.#perform();
    if (!this.#dialled.has(peer)) this.#voice.port.channels.connect(peer as ServerId);
    this.#perform();
    const socket = this.#dialled.get(peer);
    if (socket === undefined) throw new Error(`Server ${this.#self} does not call server ${peer}.`);
    return socket;
  }

  #introduce(peer: number): number {
    const socket = this.#nextAccepted;
    this.#nextAccepted += 2;
    const writer = new JuteWriter(64);
    writeInitialMessage(writer, { sid: peer as ServerId, addresses: [`s${peer}:3888`] });
    if (peer > this.#self) this.#channels.set(peer, socket);
    this.#voice.port.channels.accepted(socket, `s${peer}:40000`);
    this.#voice.port.channels.data(socket, writer.take());
    return socket;
  }

  #perform(): void {
    for (const effect of this.#effects.splice(0)) {
      if (effect.type === "socket.connect") this.#dialled.set(peerAt(effect.host), effect.socket);
      if (effect.type !== "socket.write" || isIntroduction(effect.bytes)) continue;
      for (const [peer, socket] of this.#channels) {
        if (socket === effect.socket) this.#said(peer, effect.bytes);
      }
    }
  }
}

export function electionPhase(chart: ElectionRole["chart"]): string {
  return (["looking", "settled"] as const).find((phase) => chart.matches(phase)) ?? chart.state;
}
