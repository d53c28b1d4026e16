/**
 * The election part of a model's state: the production election chart of each server, and a channel
 * for each ordered pair of servers. As in src/server/replication/election/election-channels.ts, a
 * channel keeps only the last unread message and sends the last message again after a reconnection.
 * The model that uses this class decides when servers start, look for a leader, or crash.
 *
 * A state is an array of integers, its `words`. The methods read and change them in place. `i` and
 * `j` are servers, counted from 0.
 */

import type { ElectionServer } from "../../../spec/invariants/election.invariants.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import type { Epoch, ServerId, Zxid } from "../../../spec/vocabulary.ts";
import type { Words } from "../../model-checker/model.ts";
import { Voters } from "./voter.ts";

export interface ElectionNetOptions {
  readonly quorum: QuorumConfig;
  /** Servers, voters first. */
  readonly size: number;
  /** Index of the first word of the election part. */
  readonly at: number;
}

export class ElectionNet {
  readonly voters: Voters;
  readonly size: number;
  readonly width: number;

  /** Number of the decision in the last step; 0 if there was none. */
  decision = 0;

  /**
   * Index of the server that learned in the last step that its leader will not be established; -1
   * if there is none.
   */
  outvoted = -1;

  // Indexes of words.
  /** One word for each server: the id of its chart's state. */
  readonly #at: number;
  /** One word for each channel: the id of the last message sent on it. */
  readonly #latest: number;
  /** One bit for each channel: whether its last message is in transit. */
  readonly #pending: number;
  /** One bit for each pair of servers: whether they are connected. */
  readonly #up: number;

  // Ids of states and events, by server.
  readonly #idle: readonly number[];
  readonly #channelUp: readonly number[];
  readonly #channelDown: readonly number[];

  constructor({ quorum, size, at }: ElectionNetOptions) {
    this.size = size;
    this.voters = new Voters(quorum);

    this.#at = at;
    this.#latest = at + size;
    this.#pending = this.#latest + size * size;
    this.#up = this.#pending + 1;
    this.width = this.#up + 1 - at;

    const ids = Array.from({ length: size }, (_, i) => (i + 1) as ServerId);
    this.#idle = ids.map((id) => this.voters.idle(id));
    this.#channelUp = ids.map((peer) => this.voters.event({ type: "CHANNEL_UP", peer }));
    this.#channelDown = ids.map((peer) => this.voters.event({ type: "CHANNEL_DOWN", peer }));
  }

  server(words: Words, i: number): ElectionServer {
    return this.voters.view(this.state(words, i));
  }

  /** Id of a server's chart state. */
  state(words: Words, i: number): number {
    return words[this.#at + i] as number;
  }

  isRunning(words: Words, i: number): boolean {
    return this.server(words, i).phase !== "idle";
  }

  /** Number of the message in transit between two servers; 0 if there is none. */
  underWay(words: Words, from: number, to: number): number {
    const channel = from * this.size + to;
    return ((words[this.#pending] as number) >> channel) & 1
      ? (words[this.#latest + channel] as number)
      : 0;
  }

  /** Whether any message to this server is in transit. */
  isAddressed(words: Words, to: number): boolean {
    for (let from = 0; from < this.size; from++) {
      if (from !== to && this.underWay(words, from, to) !== 0) return true;
    }
    return false;
  }

  isUp(words: Words, one: number, other: number): boolean {
    return (((words[this.#up] as number) >> this.#pair(one, other)) & 1) === 1;
  }

  /** Whether a running server can still notice that another one is unreachable. */
  mayNotice(words: Words, i: number, j: number): boolean {
    return !this.voters.unreachable(this.state(words, i)).includes((j + 1) as ServerId);
  }

  // ---- steps

  /** Resets the state: no server is running, and no channel is open. */
  clear(words: Words): void {
    words.fill(0, this.#at, this.#at + this.width);
    for (let i = 0; i < this.size; i++) words[this.#at + i] = this.#idle[i] as number;
  }

  /** Passes an event to a server's chart, and puts the messages that it sends on its channels. */
  step(words: Words, i: number, event: number): void {
    const { machine } = this.voters;
    const transition = machine.step(this.state(words, i), event);
    words[this.#at + i] = machine.next(transition);

    for (const output of machine.outputs(transition)) {
      if (output.type === "decides") {
        this.decision = output.decision;
        continue;
      }
      if (output.type === "outvoted") {
        this.outvoted = i;
        continue;
      }

      const to = output.to - 1;
      const channel = i * this.size + to;
      words[this.#latest + channel] = output.message;

      // An unread message is replaced by the next one, because only the last one matters.
      if (this.isUp(words, i, to)) {
        words[this.#pending] = (words[this.#pending] as number) | (1 << channel);
      }
    }
  }

  /** The server starts an election with this history. */
  look(words: Words, i: number, zxid: Zxid, currentEpoch: Epoch): void {
    this.step(words, i, this.voters.event({ type: "LOOK", zxid, currentEpoch }));
  }

  /** Late joiners must see votes of the epoch in which the ensemble runs. */
  established(words: Words, i: number, epoch: Epoch): void {
    this.step(words, i, this.voters.event({ type: "EPOCH_ESTABLISHED", epoch }));
  }

  /**
   * The server's process was restarted, so its earlier messages are forgotten. Other servers
   * replace their channels to the old process when the new one connects.
   */
  disconnect(words: Words, i: number): void {
    for (let j = 0; j < this.size; j++) {
      if (j === i) continue;
      this.hangUp(words, i, j);
      words[this.#latest + i * this.size + j] = 0;
    }
  }

  crash(words: Words, i: number): void {
    words[this.#at + i] = this.#idle[i] as number;
    for (let j = 0; j < this.size; j++) {
      if (j === i) continue;
      this.#drop(words, j, i);
      // Messages of a crashed server may still arrive until the other side notices the end of the
      // connection.
      if (this.underWay(words, i, j) === 0) words[this.#latest + i * this.size + j] = 0;
      if (!this.isRunning(words, j)) this.hangUp(words, i, j);
    }
  }

  connect(words: Words, i: number, j: number): void {
    this.raise(words, i, j);
    this.step(words, i, this.#channelUp[j] as number);
    this.step(words, j, this.#channelUp[i] as number);
    this.resend(words, i, j);
    this.resend(words, j, i);
  }

  /** Marks the channel as open without notifying the servers. */
  raise(words: Words, i: number, j: number): void {
    words[this.#up] = (words[this.#up] as number) | (1 << this.#pair(i, j));
  }

  /** Server `i` notices that `j` is unreachable. */
  notice(words: Words, i: number, j: number): void {
    this.hangUp(words, i, j);
    this.step(words, i, this.#channelDown[j] as number);
  }

  deliver(words: Words, to: number, from: number): void {
    const message = this.underWay(words, from, to);
    this.#drop(words, from, to);
    this.step(words, to, this.voters.notification((from + 1) as ServerId, message));
  }

  /** Closes the connection without notifying the servers. Messages in transit are lost. */
  hangUp(words: Words, i: number, j: number): void {
    words[this.#up] = (words[this.#up] as number) & ~(1 << this.#pair(i, j));
    this.#drop(words, i, j);
    this.#drop(words, j, i);
  }

  /**
   * A new channel begins with the server's greeting if it has one, or else with its last message.
   */
  resend(words: Words, from: number, to: number): void {
    const channel = from * this.size + to;
    const latest = words[this.#latest + channel] as number;
    if (latest === 0) return;

    words[this.#latest + channel] = this.voters.greeting(this.state(words, from)) || latest;
    words[this.#pending] = (words[this.#pending] as number) | (1 << channel);
  }

  /**
   * A delivered message is sent again only over a new channel. If no new channel can be needed, the
   * message is removed, so that equal states compare as equal.
   */
  forget(words: Words): void {
    const { size } = this;
    for (let i = 0; i < size; i++) {
      for (let j = 0; j < size; j++) {
        if (i === j || !this.isUp(words, i, j) || this.underWay(words, i, j) !== 0) continue;
        if (this.isRunning(words, i) && this.isRunning(words, j)) {
          words[this.#latest + i * size + j] = 0;
        }
      }
    }
  }

  #pair(i: number, j: number): number {
    return i < j ? i * this.size + j : j * this.size + i;
  }

  #drop(words: Words, from: number, to: number): void {
    words[this.#pending] = (words[this.#pending] as number) & ~(1 << (from * this.size + to));
  }
}
