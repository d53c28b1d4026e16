/**
 * Election messages between real servers in the form of the models: the last message from one
 * server to another that has not been delivered. After a crash, a server sends nothing until it
 * restarts, and its channels are new then.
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
  readonly #underWay = new Map<string, Notification>();
  /** Messages of servers that do not take part in elections at present. */
  readonly #silent = new Map<number, Map<number, Notification>>();

  constructor(members: () => readonly RealMember[]) {
    this.#members = members;
  }

  /** Called when a server wrote to a socket that is not a learner's. */
  said(from: number, socket: number, bytes: Buffer | null): void {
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
      this.#underWay.set(`${from} ${to}`, message.notification);
    }
  }

  /** To be called before the server is restarted: its messages are held back from now on. */
  dies(server: number): void {
    this.#silent.set(server, new Map());
    for (const from of this.#members().keys()) this.#underWay.delete(`${from} ${server}`);
  }

  /** Called for a server that starts late: none of its messages has been delivered. */
  isLate(server: number): void {
    const said = new Map<number, Notification>();
    for (const to of this.#members().keys()) {
      const notification = this.#underWay.get(`${server} ${to}`);
      if (notification !== undefined) said.set(to, notification);
      this.#underWay.delete(`${server} ${to}`);
    }
    this.dies(server);
    this.#silent.set(server, said);
  }

  /** The server takes part again; its connections to the others are opened again. */
  starts(server: number, gather: () => void): void {
    const said = this.#silent.get(server) ?? new Map<number, Notification>();
    this.#silent.delete(server);
    for (const [to, notification] of said) this.#underWay.set(`${server} ${to}`, notification);
    for (const from of this.#members().keys()) {
      this.#underWay.delete(`${from} ${server}`);
      if (from === server || this.#silent.has(from)) continue;
      this.#member(from).calledAnew(server + 1);
      gather();
    }
  }

  /** @returns an error, or null */
  hears(server: number, from: number): string | null {
    const notification = this.#underWay.get(`${from} ${server}`);
    if (notification === undefined) return "nothing was said to it";
    this.#underWay.delete(`${from} ${server}`);
    this.#member(server).hear(from + 1, notification);
    return null;
  }

  isRunning(server: number): boolean {
    return !this.#silent.has(server);
  }

  /** "LOOKING …", or null. */
  underWay(from: number, to: number): string | null {
    const notification = this.#underWay.get(`${from} ${to}`);
    return notification === undefined ? null : ballotText(notification);
  }

  #member(index: number): RealMember {
    return this.#members()[index] as RealMember;
  }
}

export const ballotText = ({
  state,
  vote,
}: {
  readonly state: PeerState;
  readonly vote: Vote;
}): string => `${state} ${voteText(vote)}`;
