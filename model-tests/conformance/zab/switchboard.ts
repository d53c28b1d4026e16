/**
 * The network of the check `zab`. The four simulated peers use it in place of sockets, and
 * it connects them by real TCP to the one real server under test. Each connection between a learner
 * and a leader becomes a `Link`. Elections are not relayed: the switchboard collects the server's
 * vote, and answers it as the player says.
 */
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { HOST, type ServerPorts } from "../../../harness/processes/ports.ts";
import { bytesOf } from "../../../harness/wire/raw-requests.ts";
import type { PeerState, ServerId, Vote } from "../../../spec/vocabulary.ts";
import { JuteError } from "../../../src/common/protocol/jute/jute-reader.ts";
import {
  ElectionDecoder,
  type Notification,
  writeNotification,
} from "../../../src/common/protocol/quorum/notification.ts";
import type { VirtualClock } from "../../../src/testing/host/clock.ts";
import type { Sockets, Stream, StreamEnd } from "../../../src/testing/host/network.ts";
import type { Accept } from "../../../src/testing/host/tcp.ts";
import { type End, Link, type LinkObserver } from "./link.ts";

/**
 * The id of the server under test. It is the highest, so the server opens all connections of the
 * election.
 */
export const SERVER = 5;

const RETRY_MS = 10;

export interface Observer extends LinkObserver {
  /** One end has closed the link by itself. */
  closed(link: Link, by: number): void;

  unreadable(error: JuteError): void;
}

export class Switchboard implements Sockets {
  /** The latest link of each learner. */
  readonly links = new Map<number, Link>();

  /** The server's latest vote in an election that has not been answered. */
  ballot: Notification | null = null;
  #answeredRound = 0;

  /** The server's connections to the peers' election ports, by peer. */
  readonly #electors = new Map<number, Socket>();

  readonly #ports: readonly ServerPorts[];
  readonly #clock: VirtualClock;
  readonly #observer: Observer;

  /** The peers' listeners, by address. */
  readonly #accepts = new Map<string, Accept>();
  readonly #listeners: Server[] = [];
  readonly #sockets = new Set<Socket>();

  constructor(ports: readonly ServerPorts[], clock: VirtualClock, observer: Observer) {
    this.#ports = ports;
    this.#clock = clock;
    this.#observer = observer;
  }

  /** Listens on the real quorum and election ports of all peers. */
  async open(): Promise<void> {
    for (const { id, quorum, election } of this.#ports.filter((ports) => ports.id !== SERVER)) {
      this.#listeners.push(
        createServer((socket) => this.#serverFollows(id, this.#own(socket))).listen(quorum, HOST),
        createServer((socket) => this.#serverVotes(id, this.#own(socket))).listen(election, HOST),
      );
    }
    await Promise.all(this.#listeners.map((listener) => once(listener, "listening")));
  }

  close(): void {
    for (const link of this.links.values()) link.close();
    for (const listener of this.#listeners) listener.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Whether the server waits for the result of an election. */
  get isAsked(): boolean {
    return this.ballot !== null && this.#electors.size === SERVER - 1;
  }

  /** Answers the server's ballot: each of these peers sends its state, and this vote. */
  answer(states: ReadonlyMap<number, PeerState>, vote: Omit<Vote, "electionEpoch">): void {
    const {
      version,
      config,
      vote: { electionEpoch },
    } = this.ballot!;
    this.ballot = null;
    this.#answeredRound = electionEpoch;

    for (const [id, state] of states) {
      // The peers name no past voters, so that the server may vote while it is still empty.
      const past = { sender: { sid: id as ServerId, ensemble: null }, pastVoters: [] };
      const notification = { state, version, config, vote: { ...vote, electionEpoch }, ...past };
      this.#electors.get(id)!.write(bytesOf((writer) => writeNotification(writer, notification)));
    }
  }

  /** Forgets the server's process. Its next one counts the rounds of elections anew. */
  serverEnded(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#electors.clear();
    this.ballot = null;
    this.#answeredRound = 0;
  }

  listen(address: string, _host: string, accept: Accept): boolean {
    this.#accepts.set(address, accept);
    return true;
  }

  unlisten(address: string): void {
    this.#accepts.delete(address);
  }

  /** Closes the links of a peer that has crashed. Hosts are named by their ids. */
  crash(host: string): void {
    for (const link of this.links.values()) {
      if ([link.leader, link.learner].includes(Number(host))) link.close();
    }
  }

  /** A simulated peer connects to a quorum port or an election port. */
  connect(address: string, end: StreamEnd): Stream {
    const leader = this.#ports.find(({ quorum }) => address.endsWith(`:${quorum}`));

    // The path decides the elections, so the peers' votes reach nobody.
    if (leader === undefined) {
      return streamOf(
        () => {},
        () => {},
      );
    }

    const link = this.#link(Number(end.host), leader.id, this.#simulated(end), () =>
      this.#clock.after(0, () => end.connected()),
    );
    return streamOf(
      (bytes) => link.learnerWrote(bytes),
      () => this.#closed(link, link.learner),
    );
  }

  /** The server has connected to the quorum port of this peer. */
  #serverFollows(leader: number, socket: Socket): void {
    const link = this.#link(SERVER, leader, real(socket), () => {});
    this.#read(socket, (bytes) => link.learnerWrote(bytes));
    socket.on("close", () => this.#closed(link, SERVER));
  }

  /** Makes the link of a learner, and connects it to the leader, which is real or simulated. */
  #link(learner: number, leader: number, learnersEnd: End, connected: () => void): Link {
    const ends = { learner: learnersEnd, leader: { write: () => {}, close: () => {} } as End };
    const link = new Link(learner, leader, ends, this.#observer);
    this.links.set(learner, link);

    const { quorum } = this.#ports[leader - 1]!;

    // A leader begins to listen only some time after its election, so this tries until it does.
    const dial = (): void => {
      if (!link.isOpen) return;
      const socket = this.#own(connect(quorum, HOST));
      const again = () => setTimeout(dial, RETRY_MS);
      ends.leader = real(socket);
      socket.once("error", again).once("connect", () => {
        socket.off("error", again).on("close", () => this.#closed(link, leader));
        this.#read(socket, (bytes) => link.leaderWrote(bytes));
        connected();
      });
    };

    if (leader === SERVER) {
      dial();
    } else {
      const stream = streamOf(
        (bytes) => link.leaderWrote(bytes),
        () => this.#closed(link, leader),
      );
      const accepted = this.#accepts.get(`${leader}:${quorum}`)?.(String(learner), stream);
      if (accepted === undefined) {
        link.close();
      } else {
        ends.leader = this.#simulated(accepted);
      }
      connected();
    }
    return link;
  }

  #closed(link: Link, by: number): void {
    if (link.isOpen) this.#observer.closed(link, by);
    link.close();
  }

  /** The server has connected to the election port of this peer. */
  #serverVotes(peer: number, socket: Socket): void {
    const decoder = new ElectionDecoder("acceptor");
    this.#electors.set(peer, socket);
    this.#read(socket, (bytes) => {
      decoder.push(bytes);
      for (let message = decoder.next(); message !== null; message = decoder.next()) {
        if (message.type !== "NOTIFICATION") continue;
        const { state, vote } = message.notification;
        if (state === "LOOKING" && vote.electionEpoch > this.#answeredRound) {
          this.ballot = message.notification;
        }
      }
    });
  }

  #read(socket: Socket, take: (bytes: Buffer) => void): void {
    socket.on("data", (bytes: Buffer) => {
      try {
        take(bytes);
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
        this.#observer.unreadable(error);
      }
    });
  }

  /** Registers a socket, so that it is destroyed with the switchboard. */
  #own(socket: Socket): Socket {
    this.#sockets.add(socket);
    // "close" follows every error.
    return socket
      .setNoDelay()
      .on("error", () => {})
      .on("close", () => this.#sockets.delete(socket));
  }

  /** The end of a link at a simulated peer. It gets its input when the peers' clock runs. */
  #simulated(end: StreamEnd): End {
    return {
      write: (bytes) => this.#clock.after(0, () => end.data(bytes)),
      close: () => this.#clock.after(0, () => end.closed()),
    };
  }
}

/** The end of a link at the real server. What was written before `close` still arrives. */
const real = (socket: Socket): End => ({
  write: (bytes) => socket.write(bytes),
  close: () => socket.end(),
});

const streamOf = (write: Stream["write"], end: () => void): Stream => ({
  write,
  end,
  destroy: end,
  pause: () => {},
});
