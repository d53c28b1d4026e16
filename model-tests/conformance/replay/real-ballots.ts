/**
 * The election messages between the real servers of a replay (zab-replay.ts), kept as the models
 * keep them: only the last message from one server to another that has not been delivered. Servers
 * are named by their index, which is their id minus one.
 *
 * In the models, a server that has crashed takes no part in elections until a separate step starts
 * it. The real server restarts at once, so its messages are held back until that step.
 */
import type { PeerState, Vote } from "../../../spec/vocabulary.ts";
import {
  ElectionDecoder,
  type Notification,
} from "../../../src/common/protocol/quorum/notification.ts";
import { voteText } from "../../models/election/election-model.ts";
import type { RealMember } from "./real-member.ts";

export class RealBallots {
  readonly #members: () => readonly RealMember[];
  /** By "from to". */
  readonly #inTransit = new Map<string, Notification>();
  /** By sender and receiver: the held messages of servers that take no part in elections now. */
  readonly #silent = new Map<number, Map<number, Notification>>();

  constructor(members: () => readonly RealMember[]) {
    this.#members = members;
  }

  /** Called when a server wrote to a socket that is not a learner's. */
  sent(from: number, socket: number, bytes: Buffer | null): void {
    const to = this.#member(from).peerOf(socket);
    // The first message of a connection begins with a negative number.
    if (to === null || bytes === null || bytes.readInt32BE(0) < 0) return;

    const decoder = new ElectionDecoder("initiator");
    decoder.push(bytes);
    const message = decoder.next();
    if (message?.type !== "NOTIFICATION") return;

    const silent = this.#silent.get(from);
    if (silent !== undefined) {
      silent.set(to, message.notification);
    } else {
      this.#inTransit.set(`${from} ${to}`, message.notification);
    }
  }

  /** To be called before the server is restarted: its messages are held back from now on. */
  dies(server: number): void {
    this.#silent.set(server, new Map());
    for (const from of this.#members().keys()) this.#inTransit.delete(`${from} ${server}`);
  }

  /** Called for a server that starts late: none of its messages has been delivered. */
  isLate(server: number): void {
    const sent = new Map<number, Notification>();
    for (const to of this.#members().keys()) {
      const notification = this.#inTransit.get(`${server} ${to}`);
      if (notification !== undefined) sent.set(to, notification);
      this.#inTransit.delete(`${server} ${to}`);
    }
    this.dies(server);
    this.#silent.set(server, sent);
  }

  /** The server takes part again; its connections to the others are opened again. */
  starts(server: number, gather: () => void): void {
    const sent = this.#silent.get(server) ?? new Map<number, Notification>();
    this.#silent.delete(server);
    for (const [to, notification] of sent) this.#inTransit.set(`${server} ${to}`, notification);

    // The other servers send their votes again when the new channels open.
    for (const from of this.#members().keys()) {
      this.#inTransit.delete(`${from} ${server}`);
      if (from === server || this.#silent.has(from)) continue;
      this.#member(from).reopenChannel(server + 1);
      gather();
    }
  }

  /** Delivers the message in transit to a server. @returns why that is impossible, or null */
  deliver(server: number, from: number): string | null {
    const notification = this.#inTransit.get(`${from} ${server}`);
    if (notification === undefined) return "nothing was said to it";
    this.#inTransit.delete(`${from} ${server}`);
    this.#member(server).receive(from + 1, notification);
    return null;
  }

  isRunning(server: number): boolean {
    return !this.#silent.has(server);
  }

  /** The message in transit as text ("LOOKING …"), or null. */
  inTransit(from: number, to: number): string | null {
    const notification = this.#inTransit.get(`${from} ${to}`);
    return notification === undefined ? null : ballotText(notification);
  }

  #member(index: number): RealMember {
    return this.#members()[index] as RealMember;
  }
}

/** A notification as text, in the form that the models use. */
export const ballotText = ({
  state,
  vote,
}: {
  readonly state: PeerState;
  readonly vote: Vote;
}): string => `${state} ${voteText(vote)}`;
