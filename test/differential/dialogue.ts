/** Sends the same bytes to two servers and checks that both answer the same. */
import { expect } from "vitest";
import type { SessionId } from "../../spec/vocabulary.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import { sessionPassword } from "../../src/common/protocol/session-password.ts";
import { frame, request } from "../../src/testing/support/raw-client.ts";
import type { RawRequest } from "../../src/testing/support/raw-requests.ts";
import { type Described, describeConnectResponse, describeReply, sessionIn, zxidIn } from "./describe.ts";
import type { Peer, PeerConnection } from "./peers.ts";

/** Long enough that no session expires during the test. */
export const SESSION_TIMEOUT_MS = 600_000;

/** Differences to ignore, because they are intended or cannot be avoided. */
export interface Leniency {
  /** Apache uses a zxid for a read that it cannot decode. */
  readonly zxid?: boolean;
  /** The end of a session deletes its znodes in an unspecified order, and their events have the same order. */
  readonly eventOrder?: boolean;
}

export class Dialogue {
  readonly peers: readonly Peer[];
  /** Per server, the first zxid of the test; other zxids are compared relative to it. */
  readonly bases: number[] = [];

  constructor(peers: readonly Peer[]) {
    this.peers = peers;
  }

  /** Opens a connection to each server without sending anything. */
  async open(): Promise<Pair> {
    return new Pair(this, await Promise.all(this.peers.map((peer) => peer.open())));
  }

  /** A client with its own session on each server. */
  async connect(): Promise<Pair> {
    const pair = await this.open();
    await pair.connect();
    return pair;
  }
}

interface Asked {
  readonly xid: number;
  readonly op: number;
}

/** One client with a connection to each server. */
export class Pair {
  readonly #dialogue: Dialogue;
  readonly #connections: readonly PeerConnection[];
  readonly sessionIds: bigint[] = [0n, 0n];
  #asked: Asked[] = [];
  #nextXid = 1;

  constructor(dialogue: Dialogue, connections: readonly PeerConnection[]) {
    this.#dialogue = dialogue;
    this.#connections = connections;
  }

  /** Sends the same bytes to both servers, or the result of `bytesFor` for each one's session. */
  say(bytesFor: (sessionId: bigint) => Buffer): void {
    for (const [at, connection] of this.#connections.entries())
      connection.send(bytesFor(this.sessionIds[at] as bigint));
  }

  async connect(fields: ConnectFields = {}): Promise<void> {
    const sessionIds = fields.of?.sessionIds ?? [0n, 0n];
    for (const [at, connection] of this.#connections.entries()) {
      connection.send(connectFrame(sessionIds[at] as bigint, fields));
    }
    const answers = await this.#frames();
    expect(answers.map((frames) => frames.map(describeConnectResponse))[1]).toEqual(
      answers.map((frames) => frames.map(describeConnectResponse))[0],
    );
    for (const [at, frames] of answers.entries()) {
      if (frames[0] === undefined) continue;
      this.sessionIds[at] = sessionIn(frames[0]);
    }
    await this.closes();
    if (this.#dialogue.bases.length === 0 && this.sessionIds[0] !== 0n) await this.#findBases();
  }

  /**
   * Sends one request. Both servers must answer with the same frames, and either both or none must close the
   * connection.
   */
  async ask([type, write]: RawRequest, leniency: Leniency = {}, xid = this.#nextXid++): Promise<Described[]> {
    return this.askAll([[type, write]], leniency, xid);
  }

  /** Sends a request that contains a zxid, computed from each server's own base. */
  async askEach(make: (base: number) => RawRequest): Promise<Described[]> {
    const xid = this.#nextXid++;
    for (const [at, connection] of this.#connections.entries()) {
      const [type, write] = make(this.#dialogue.bases[at] as number);
      if (at === 0) this.#asked.push({ xid, op: type });
      connection.send(request(xid, type, write));
    }
    return this.hear({ eventOrder: true });
  }

  /** Closes both connections without ending the sessions. */
  drop(): void {
    for (const connection of this.#connections) connection.drop();
  }

  /** Ends the session on both servers, ignoring the answers. */
  async leave(): Promise<void> {
    if (await this.closes()) return;
    this.say(() => request(this.#nextXid++, OpCode.closeSession));
    await this.#frames();
    this.drop();
  }

  /** Sends several requests with one write. */
  async askAll(
    requests: readonly RawRequest[],
    leniency: Leniency = {},
    firstXid = this.#nextXid,
  ): Promise<Described[]> {
    this.#nextXid = Math.max(this.#nextXid, firstXid + requests.length);
    const frames = requests.map(([type, write], at) => {
      const xid = firstXid + at;
      this.#asked.push({ xid: type === OpCode.ping ? Xid.ping : xid, op: type });
      return request(xid, type, write);
    });
    this.say(() => Buffer.concat(frames));
    return this.hear(leniency);
  }

  /** Everything that arrived from both servers since the last call. */
  async hear(leniency: Leniency = {}): Promise<Described[]> {
    const answers = await this.#frames();
    const asked = this.#asked;
    const [ours, theirs] = answers.map((frames, at) => {
      const open = [...asked];
      return frames.map((bytes) => {
        const xid = bytes.readInt32BE(0);
        const index = xid === Xid.notification ? -1 : open.findIndex((one) => one.xid === xid);
        const [one] = index < 0 ? [] : open.splice(index, 1);
        const base = this.#dialogue.bases[at] as number;
        const told = describeReply(bytes, one?.op, this.sessionIds[at] as bigint, base);
        return leniency.zxid === true ? { ...told, zxid: "any" } : told;
      });
    });
    this.#asked = [];
    if (leniency.eventOrder === true) for (const told of [ours, theirs]) sortEvents(told as Described[]);
    expect(ours, "ours, compared with Apache's").toEqual(theirs);
    await this.closes();
    if (leniency.zxid === true) await this.#findBases();
    return ours as Described[];
  }

  /** Checks that either both or none of the connections are closed, and returns which. */
  async closes(): Promise<boolean> {
    const [own, apache] = this.#connections as [PeerConnection, PeerConnection];
    const expected = await own.closes(false);
    expect(expected ? "closed" : "open").toBe((await apache.closes(expected)) ? "closed" : "open");
    return expected;
  }

  async #frames(): Promise<readonly Buffer[][]> {
    const [own, apache] = this.#connections as [PeerConnection, PeerConnection];
    const ours = await own.frames(0);
    return [ours, await apache.frames(ours.length)];
  }

  /** Determines the present zxid of both servers. */
  async #findBases(): Promise<void> {
    if (await (this.#connections[0] as PeerConnection).closes(false)) return;
    this.say(() => request(Xid.ping, OpCode.ping));
    const answers = await this.#frames();
    for (const [at, frames] of answers.entries()) this.#dialogue.bases[at] = zxidIn(frames[0] as Buffer);
  }
}

export interface ConnectFields {
  /** The client whose session to continue. */
  readonly of?: Pair;
  readonly timeOut?: number;
  readonly lastZxidSeen?: bigint;
  /** undefined: the correct password. */
  readonly passwd?: Buffer | null;
  /** undefined: not sent, as by clients before 3.4. */
  readonly readOnly?: boolean | null;
}

function connectFrame(sessionId: bigint, fields: ConnectFields): Buffer {
  const right = sessionId === 0n ? Buffer.alloc(16) : sessionPassword(sessionId as SessionId);
  return frame((w) => {
    w.int(0);
    w.int64(fields.lastZxidSeen ?? 0n);
    w.int(fields.timeOut ?? SESSION_TIMEOUT_MS);
    w.int64(sessionId);
    w.buffer(fields.passwd === undefined ? right : fields.passwd);
    if (fields.readOnly !== null) w.bool(fields.readOnly ?? false);
  });
}

/** Sorts each group of consecutive events separately, so that their position relative to replies is preserved. */
function sortEvents(told: Described[]): void {
  const text = (one: Described): string => JSON.stringify(one);
  for (let start = 0; start < told.length; start++) {
    let end = start;
    while (told[end]?.xid === Xid.notification) end++;
    const run = told.slice(start, end).sort((a, b) => (text(a) < text(b) ? -1 : 1));
    told.splice(start, run.length, ...run);
    start = end;
  }
}
