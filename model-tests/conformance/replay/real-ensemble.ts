/**
 * Real servers and the links between leaders and learners, for replaying a model's run
 * (zab-replay.ts). Nothing happens by itself: each packet is delivered on request, and each side of
 * a link notices its end on request. Servers are named by their index, which is their id minus one.
 */
import type { FakeDisk } from "../../../src/testing/host/fake-disk.ts";
import { type Direction, type LinkDirection, type LinkPacket, RealLink } from "./real-link.ts";
import { QUORUM_PORT, RealMember } from "./real-member.ts";

export interface RealEnsembleOptions {
  readonly servers: number;
  /** Configuration lines in addition to those that every ensemble needs. */
  readonly config: readonly string[];
  /** Whether time advances, so that leaders send pings. */
  readonly pings?: boolean;
  disk(): FakeDisk;
}

export class RealEnsemble {
  readonly members: RealMember[] = [];
  links: RealLink[] = [];
  /** Broken links whose end at least one side has not noticed yet. */
  readonly #broken = new Set<RealLink>();
  readonly #pings: boolean;
  /** Receives output on other sockets: bytes for clients, and closed connections. */
  readonly elsewhere: (member: number, socket: number, bytes: Buffer | null) => void;

  constructor(
    { servers, config, pings = false, disk }: RealEnsembleOptions,
    elsewhere: (member: number, socket: number, bytes: Buffer | null) => void = () => {},
  ) {
    this.elsewhere = elsewhere;
    this.#pings = pings;

    for (let id = 1; id <= servers; id++) {
      const lines = ["tickTime=2000", "dataDir=/data", "clientPort=2181", "preAllocSize=64"];
      lines.push("standaloneEnabled=false", "db.autocreate=false", ...config);
      for (let other = 1; other <= servers; other++) {
        lines.push(`server.${other}=s${other}:${QUORUM_PORT}:3888`);
      }
      this.members.push(new RealMember(id, servers, lines, disk()));
    }
  }

  member(index: number): RealMember {
    return this.members[index] as RealMember;
  }

  between(learner: number, leader: number): RealLink[] {
    return this.links.filter((link) => link.learner === learner && link.leader === leader);
  }

  /** Breaks a link: what either side writes from now on is lost. */
  cut(link: RealLink): void {
    this.#broken.add(link);
  }

  /** Whether the link has ended, and this side has not noticed that yet. */
  hasEnded(link: RealLink, end: "learner" | "leader"): boolean {
    const isOpenHere = end === "leader" ? link.leaderOpen : link.learnerOpen;
    const isOpenThere = end === "leader" ? link.learnerOpen : link.leaderOpen;
    return isOpenHere && (this.#broken.has(link) || !isOpenThere);
  }

  /** Delivers the oldest packet that `which` selects. @returns false if there is none */
  deliver(
    link: RealLink,
    way: Direction,
    which: (packet: LinkPacket) => boolean = () => true,
  ): boolean {
    const { inTransit } = link[way];
    const at = inTransit.findIndex(which);
    const packet = inTransit[at];
    if (packet === undefined) return false;
    inTransit.splice(at, 1);

    const chunk = packet.bytes;
    if (way === "up" && link.leaderOpen) {
      this.member(link.leader).input({ type: "SOCKET_DATA", socket: link.leaderSocket, chunk });
    } else if (way === "down" && link.learnerOpen) {
      this.member(link.learner).input({ type: "SOCKET_DATA", socket: link.learnerSocket, chunk });
    }
    return true;
  }

  /** One side notices that the link has ended. The packets on their way to it are lost. */
  close(link: RealLink, end: "learner" | "leader"): void {
    if (end === "leader") {
      link.leaderOpen = false;
      link.up.inTransit.length = 0;
      this.member(link.leader).input({
        type: "SOCKET_CLOSED",
        socket: link.leaderSocket,
        error: "reset",
      });
    } else {
      link.learnerOpen = false;
      link.down.inTransit.length = 0;
      this.member(link.learner).input({
        type: "SOCKET_CLOSED",
        socket: link.learnerSocket,
        error: "reset",
      });
    }
  }

  /** A process has died, which closes its side of all links. */
  died(server: number): void {
    for (const link of this.links) {
      if (link.learner === server) {
        link.learnerOpen = false;
        link.down.inTransit.length = 0;
      } else if (link.leader === server) {
        link.leaderOpen = false;
        link.up.inTransit.length = 0;
      }
    }
  }

  /** Opens the connection that a learner has asked for. @returns why it is impossible, or null */
  connect(learner: number): string | null {
    const member = this.member(learner);
    const { dialled } = member;
    if (dialled === null) return "it has not asked for a connection";

    const leader = dialled.leader - 1;
    member.dialled = null;
    const accepted = this.member(leader).isolated.accept("quorum");
    this.links.push(new RealLink(learner, leader, dialled.socket, accepted, this.#pings));
    this.member(leader).collectEffects();
    member.input({ type: "SOCKET_CONNECTED", socket: dialled.socket });
    return this.gather();
  }

  /**
   * Collects packets that the servers have sent, and links that they have closed.
   *
   * @returns null, which is the result of a step that was possible
   */
  gather(): null {
    for (const [index, member] of this.members.entries()) {
      for (const effect of member.effects.splice(0)) {
        if (effect.type === "socket.write") {
          if (!this.#isLink(index, effect.socket)) {
            this.elsewhere(index, effect.socket, Buffer.from(effect.bytes));
          } else {
            this.#wayOf(index, effect.socket)?.write(effect.bytes);
          }
        } else if (effect.type === "socket.destroy" || effect.type === "socket.close") {
          if (!this.#isLink(index, effect.socket)) {
            this.elsewhere(index, effect.socket, null);
          } else {
            this.#closedBy(index, effect.socket);
          }
        }
      }
    }

    this.links = this.links.filter((link) => link.learnerOpen || link.leaderOpen);
    return null;
  }

  /** Notifies the servers one by one that `leader` leads, until all serve. */
  bringUp(
    leader: number,
    followers: readonly number[],
    isHeld?: (link: RealLink, packet: LinkPacket) => boolean,
  ): void {
    const quorum = Math.floor(this.members.length / 2) + 1;
    for (const [at, index] of [leader, ...followers].entries()) {
      this.member(index).elect(leader + 1);
      this.gather();
      if (at + 1 >= quorum) this.deliverAll(isHeld);
    }
  }

  /** Delivers everything in transit, except for packets that are held back. */
  deliverAll(isHeld: (link: RealLink, packet: LinkPacket) => boolean = () => false): void {
    for (let moved = true; moved; ) {
      moved = false;
      for (const [index, member] of this.members.entries()) {
        if (member.dialled !== null) {
          this.connect(index);
          moved = true;
        }
        if (member.isolated.pendingDiskOps.length > 0) {
          member.answerAll();
          this.gather();
          moved = true;
        }
      }

      for (const link of [...this.links]) {
        for (const way of ["up", "down"] as const) {
          while (this.deliver(link, way, (packet) => !isHeld(link, packet))) {
            this.gather();
            moved = true;
          }
        }
      }
    }
  }

  #isLink(server: number, socket: number): boolean {
    return this.links.some(
      ({ learner, leader, learnerSocket, leaderSocket }) =>
        (learner === server && learnerSocket === socket) ||
        (leader === server && leaderSocket === socket),
    );
  }

  /** Where the bytes go that a server writes to a socket; undefined if they are lost. */
  #wayOf(server: number, socket: number): LinkDirection | undefined {
    for (const link of this.links) {
      // After a restart, a server reuses socket numbers.
      if (link.learner === server && link.learnerSocket === socket && link.learnerOpen) {
        return this.#broken.has(link) || !link.leaderOpen ? undefined : link.up;
      }
      if (link.leader === server && link.leaderSocket === socket && link.leaderOpen) {
        return this.#broken.has(link) || !link.learnerOpen ? undefined : link.down;
      }
    }
    return undefined;
  }

  #closedBy(server: number, socket: number): void {
    for (const link of this.links) {
      if (link.learner === server && link.learnerSocket === socket && link.learnerOpen) {
        link.learnerOpen = false;
        link.down.inTransit.length = 0;
      } else if (link.leader === server && link.leaderSocket === socket && link.leaderOpen) {
        link.leaderOpen = false;
        link.up.inTransit.length = 0;
      }
    }
  }
}
