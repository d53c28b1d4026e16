/**
 * Real clients and servers that execute the steps of the session models: servers 1 and 2 follow and serve clients,
 * server 3 leads. As in the models, only the leader's clock runs, and heartbeats overtake all other packets.
 */
import { counterOf, type Zxid } from "../../../spec/vocabulary.ts";
import { isHeartbeat } from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { decodeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import type { Database } from "../../../src/server/tree/database.ts";
import type { FakeDisk } from "../../../src/testing/host/fake-disk.ts";
import { connectFrame, request } from "../../../src/testing/support/raw-client.ts";
import { create, type RawRequest } from "../../../src/testing/support/raw-requests.ts";
import { ClientCore, type ClientEvent, OPERATIONS, type Operation } from "../../models/sessions/client-core.ts";
import { TICK_MS } from "../../models/sessions/leader-core.ts";
import { framesOf } from "../../models/sessions/server-core.ts";
import type { SessionBounds } from "../../models/sessions/session-model.ts";
import { isConnectRequest, patched, SESSION_AT } from "../../models/sessions/session-rules.ts";
import { type Line, PacketReader } from "../paths/rigs/isolated-server.ts";
import { diskWith, EMPTY } from "../paths/rigs/peer-disks.ts";
import { RealEnsemble } from "./real-ensemble.ts";
import type { Parcel, RealLink } from "./real-link.ts";
import { isLogWrite } from "./real-member.ts";

const LEADER = 2;
const FOLLOWERS = [0, 1];
/** Deadlines are rounded up to ticks, so the clock starts at a tick. */
const BEGIN_MS = 100 * TICK_MS;
const OTHER_TIMEOUT_MS = 40_000;

export interface RealWire {
  readonly client: number;
  readonly server: number;
  /** The server's socket number; null before it has accepted the connection. */
  socket: number | null;
  readonly up: string[];
  down: string[];
  /** The client has disconnected. */
  cut: boolean;
  /** The server has closed the connection. */
  ended: boolean;
}

const isNamed =
  (...names: string[]) =>
  ({ name }: Parcel): boolean =>
    names.includes(name);
const isBeat = (parcel: Parcel): boolean =>
  isNamed("PING", "REVALIDATE")(parcel) && new PacketReader().read(parcel.bytes).every(isHeartbeat);
const isForLeader = (parcel: Parcel): boolean => isNamed("REQUEST", "REVALIDATE")(parcel) && !isBeat(parcel);

export class RealSessions {
  readonly clients: readonly ClientCore[];
  wires: RealWire[] = [];
  readonly called: number[];
  /** Txns in the order of their proposals, including those before the start of the models. */
  readonly log: Txn[] = [];
  committed = 0;
  readonly applied: number[] = [0, 0];
  readonly #bounds: SessionBounds;
  readonly #ensemble: RealEnsemble;
  #otherSocket = -1;
  #othersXid = 0;
  #nowMs = BEGIN_MS;

  constructor(bounds: SessionBounds) {
    this.#bounds = bounds;
    this.called = bounds.scripts.map(() => 0);
    const config = ["initLimit=1000", "syncLimit=1000"];
    this.#ensemble = new RealEnsemble({ servers: 3, config, pings: true, disk: freshDisk }, (member, socket, bytes) =>
      this.#told(member, socket, bytes),
    );
    for (const { world } of this.#ensemble.members) world.clock.nowMs = BEGIN_MS;
    this.#ensemble.bringUp(LEADER, FOLLOWERS);
    this.#open();
    this.clients = bounds.scripts.map((_, i) => new ClientCore((i % 2) + 1, (hex) => hex));
    for (const i of this.clients.keys()) this.tell(i, { type: "start" });
  }

  database(server: number): Database {
    return this.#ensemble.member(server).world.server.database;
  }

  /** Opens the session of the client that is not part of the models, and creates the znodes that the scripts need. */
  #open(): void {
    const { world } = this.#ensemble.member(LEADER);
    this.#otherSocket = world.accept("client");
    this.#atLeader(connectFrame({ timeOut: OTHER_TIMEOUT_MS }));
    this.#everywhere();
    for (const path of ["/a", "/b"]) {
      this.otherWrites({ text: "", path, request: create(path) });
      this.#everywhere();
    }
  }

  #everywhere(): void {
    while (this.committed < this.log.length) this.commit();
    for (const s of FOLLOWERS) while ((this.applied[s] as number) < this.committed) this.apply(s);
  }

  #atLeader(frame: Buffer): void {
    const leader = this.#ensemble.member(LEADER);
    leader.world.data(this.#otherSocket, frame);
    leader.look();
    this.#gather();
  }

  // --- clients

  tell(i: number, event: ClientEvent): void {
    const client = this.clients[i] as ClientCore;
    for (const output of client.step(event)) {
      const wire = this.wireOf(i);
      if (output.type === "connect")
        this.wires.push({
          client: i,
          server: output.server - 1,
          socket: null,
          up: [],
          down: [],
          cut: false,
          ended: false,
        });
      else if (output.type === "write") wire?.up.push(this.#said(i, output.hex));
      else if (output.type === "drop") this.#cut(i);
    }
    this.#tidy();
  }

  /** An intruder requests the first client's session without its password. */
  #said(i: number, hex: string): string {
    if (!this.#bounds.intruder || i !== this.clients.length - 1 || !isConnectRequest(hex)) return hex;
    const session = this.sessionOf(0);
    return session === "0" ? hex : patched(hex, SESSION_AT, session.padStart(16, "0"));
  }

  sessionOf(i: number): string {
    return (JSON.parse((this.clients[i] as ClientCore).view()) as [string, string])[1];
  }

  /** The client's present connection. */
  wireOf(i: number): RealWire | undefined {
    return this.wires.find(({ client, cut }) => client === i && !cut);
  }

  call(i: number): void {
    const letter = (this.#bounds.scripts[i] as string)[this.called[i] as number] as string;
    this.called[i] = (this.called[i] as number) + 1;
    this.tell(i, letter === "X" ? { type: "close" } : { type: "call", operation: letter });
  }

  connect(wire: RealWire): void {
    const member = this.#ensemble.member(wire.server);
    wire.socket = member.world.accept("client");
    member.look();
    this.#gather();
    this.tell(wire.client, { type: "connected" });
  }

  clientReads(wire: RealWire): void {
    const [frame, ...rest] = wire.down;
    if (frame === undefined) return;
    wire.down = rest;
    this.tell(wire.client, { type: "data", hex: frame });
  }

  /** The client's connection breaks. */
  loses(i: number): void {
    this.#cut(i);
    this.tell(i, { type: "closed" });
  }

  #cut(i: number): void {
    const wire = this.wireOf(i);
    if (wire === undefined) return;
    wire.cut = true;
    wire.down = [];
  }

  #tidy(): void {
    this.wires = this.wires.filter(({ cut, socket, ended }) => !(cut && (socket === null || ended)));
  }

  // --- servers

  serverReads(wire: RealWire): void {
    const frame = wire.up.shift();
    if (frame === undefined || wire.socket === null) return;
    const chunk = Buffer.from(frame, "hex");
    this.#ensemble.member(wire.server).input({ type: "SOCKET_DATA", socket: wire.socket, chunk });
    this.#gather();
  }

  serverLoses(wire: RealWire): void {
    this.wires = this.wires.filter((other) => other !== wire);
    this.#closed(wire.server, wire.socket as number);
  }

  #closed(server: number, socket: number): void {
    this.#ensemble.member(server).input({ type: "SOCKET_CLOSED", socket });
    this.#gather();
  }

  /** Number of its messages that the leader has not received. */
  toLeader(s: number): number {
    return this.#link(s).up.underWay.filter(isForLeader).length;
  }

  asksFirst(s: number): boolean {
    return this.#link(s).up.underWay.find(isForLeader)?.name === "REVALIDATE";
  }

  /** @returns whether there was a txn to apply */
  apply(s: number): boolean {
    if (!this.#ensemble.deliver(this.#link(s), "down", isNamed("COMMIT"))) return false;
    this.applied[s] = (this.applied[s] as number) + 1;
    this.#gather();
    return true;
  }

  // --- the leader

  lead(s: number): void {
    this.#ensemble.deliver(this.#link(s), "up", isForLeader);
    this.#gather();
  }

  /** A quorum logs and acknowledges the next txn. */
  commit(): void {
    for (const s of FOLLOWERS) {
      this.#ensemble.deliver(this.#link(s), "down", isNamed("PROPOSAL"));
      this.#ensemble.member(s).answerAll();
    }
    const isLogged = (lines: readonly Line[]) =>
      lines.some(([, what, fact]) => what === "disk" && fact === "LOG_APPENDED");
    this.#ensemble.member(LEADER).answer(isLogWrite, isLogged);
    this.#gather();
    for (const s of FOLLOWERS) this.#ensemble.deliver(this.#link(s), "up", isNamed("ACK"));
    this.committed++;
    this.#gather();
  }

  otherWrites({ request: [op, write] }: Operation | { readonly request: RawRequest }): void {
    this.#atLeader(request(++this.#othersXid, op, write));
  }

  /**
   * The leader's machine fails, restarts with the first `kept` of the uncommitted txns, and leads again.
   * @returns false if its disk cannot contain exactly those
   */
  changeLeader(kept: number): boolean {
    const leader = this.#ensemble.member(LEADER);
    this.#ensemble.died(LEADER);
    leader.crash(kept);
    leader.world.clock.nowMs = this.#nowMs;
    for (const link of [...this.#ensemble.links]) this.#ensemble.close(link, "learner");
    this.#ensemble.gather();
    for (const s of FOLLOWERS) this.#ensemble.member(s).answerAll();
    // What the followers submit again arrives in later steps.
    this.#ensemble.bringUp(LEADER, FOLLOWERS, (_, parcel) => isForLeader(parcel));
    this.log.length = Math.min(this.log.length, this.committed + kept);
    this.committed = this.log.length;
    this.applied.fill(this.log.length);
    this.#tidy();
    return this.database(LEADER).lastProcessedZxid === this.log.at(-1)?.zxid;
  }

  /** A follower loses its connection to the leader and reconnects; it is synchronized before it serves again. */
  tear(s: number): void {
    const lost = this.#link(s);
    this.#ensemble.close(lost, "leader");
    this.#ensemble.close(lost, "learner");
    this.#ensemble.gather();
    this.#ensemble.member(s).answerAll();
    this.#ensemble.member(s).elect(LEADER + 1);
    // Its acks are counted when the model's leader commits.
    const isAck = ({ name, zxid }: Parcel) => name === "ACK" && counterOf(zxid as Zxid) > 0;
    this.#ensemble.runOut((link, parcel) => link.learner !== s || isAck(parcel));
    this.applied[s] = this.committed;
    this.#gather();
  }

  tick(): void {
    // Followers report their clients' activity.
    for (const s of FOLLOWERS) this.#ensemble.member(s).fire("tick");
    this.#gather();
    const leader = this.#ensemble.member(LEADER);
    // A leader that missed a half tick would take that for a pause, and extend the sessions.
    for (let half = 0; half < 2; half++) {
      this.#nowMs += TICK_MS / 2;
      leader.world.clock.nowMs = this.#nowMs;
      leader.fire("tick");
      this.#gather();
    }
  }

  /** Delivers a packet that is no step of the models: a heartbeat, or an answer about a session that no commit precedes. */
  #deliverInstant(link: RealLink): boolean {
    const ensemble = this.#ensemble;
    if (ensemble.deliver(link, "up", isBeat) || ensemble.deliver(link, "down", isBeat)) return true;
    const next = link.down.underWay.find(isNamed("COMMIT", "REVALIDATE"));
    return next?.name === "REVALIDATE" && ensemble.deliver(link, "down", isNamed("REVALIDATE"));
  }

  #link(s: number): RealLink {
    return this.#ensemble.between(s, LEADER)[0] as RealLink;
  }

  // --- outputs of the servers

  #proposalsSeen = new Set<number>();

  #gather(): void {
    do this.#ensemble.gather();
    while (FOLLOWERS.some((s) => this.#ensemble.between(s, LEADER).some((link) => this.#deliverInstant(link))));
    // There is no link while a new leader takes over.
    for (const { name, zxid, bytes } of this.#ensemble.between(0, LEADER)[0]?.down.underWay ?? []) {
      if (name !== "PROPOSAL" || this.#proposalsSeen.has(zxid)) continue;
      this.#proposalsSeen.add(zxid);
      const [packet] = new PacketReader().read(bytes);
      this.log.push(decodeTxn(packet?.data as Buffer));
    }
    this.#tidy();
  }

  #told(server: number, socket: number, bytes: Buffer | null): void {
    const wire = this.wires.find((one) => one.server === server && one.socket === socket && !one.ended);
    if (wire === undefined) return;
    if (bytes !== null) {
      if (!wire.cut) wire.down.push(...framesOf(bytes));
      return;
    }
    wire.ended = true;
    this.#closed(server, socket);
  }
}

export const operationOf = (letter: string): Operation => OPERATIONS[letter] as Operation;

function freshDisk(): FakeDisk {
  const disk = diskWith(EMPTY);
  disk.put("data", "initialize", Buffer.alloc(0));
  return disk;
}
