/**
 * The harness of the differential tests. It sends the same bytes to Zoetrope and to Apache
 * ZooKeeper, and checks that both answer the same.
 */

import { once } from "node:events";
import { expect } from "vitest";
import {
  type StandaloneClient,
  StandaloneServer,
} from "../../harness/in-memory/standalone-server.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { APACHE_VERSIONS } from "../../harness/processes/installed.ts";
import { apacheLauncher } from "../../harness/processes/launch.ts";
import { shardOf, testShard } from "../../harness/shard.ts";
import {
  type ConnectFields,
  connectFrame,
  replyIn,
  request,
} from "../../harness/wire/raw-client.ts";
import type { RawRequest } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import { type Described, describeConnectResponse, describeReply, sessionIn } from "./describe.ts";

/** The two servers that are compared. */
const SIDES = ["ours", "apache"] as const;
type Side = (typeof SIDES)[number];

/** Long enough that no session expires during the test. */
const SESSION_TIMEOUT_MS = 600_000;

/** The longest wait for Apache. What is still missing then is reported by the comparison. */
const MAX_WAIT_MS = 30_000;

/** Differences to ignore, because they are intended or cannot be avoided. */
export interface Leniency {
  /** Apache uses a zxid for a read that it cannot decode. */
  readonly zxid?: boolean;
  /**
   * The end of a session deletes its znodes in an unspecified order, and their events have the same
   * order.
   */
  readonly eventOrder?: boolean;
}

/** Our server in this process and Apache's in its own, with the same configuration. */
export interface Sides {
  readonly own: StandaloneServer;
  readonly apache: Ensemble;
  /** Whether it is 3.8. */
  readonly isOld: boolean;
}

/** The reference, and the older versions that have their turn. */
export const REFERENCES = [
  APACHE_VERSIONS[0]!,
  ...shardOf(APACHE_VERSIONS.slice(1), testShard()),
].map((reference) => ({ ...reference, isOld: reference.version === "3.8" }));
type Reference = (typeof REFERENCES)[number];

/** Starts one standalone server of each kind. `more` are additional lines of Apache's zoo.cfg. */
export async function startSides(
  { classPath, isOld }: Reference,
  more: readonly string[] = [],
): Promise<Sides> {
  const settings = [
    "tickTime=2000",
    `maxSessionTimeout=${SESSION_TIMEOUT_MS}`,
    "maxClientCnxns=0",
    ...more,
  ];
  const launcher = apacheLauncher(undefined, classPath);

  return {
    own: new StandaloneServer({ maxSessionTimeoutMs: SESSION_TIMEOUT_MS }),
    apache: await startEnsemble({
      servers: 1,
      kind: "apache",
      launcher,
      settings,
      timeoutMs: 60_000,
    }),
    isOld,
  };
}

/** One test's conversation with both servers. It opens the clients, and keeps what they share. */
export class Dialogue {
  readonly #sides: Sides;
  /** Per server, the first zxid of the test; other zxids are compared relative to it. */
  readonly bases = new Map<Side, number>();

  constructor(sides: Sides) {
    this.#sides = sides;
  }

  get isOld(): boolean {
    return this.#sides.isOld;
  }

  /** Opens a connection to each server without sending anything. */
  async open(): Promise<Pair> {
    const { own, apache } = this.#sides;
    const theirs = new TcpClient(apache.server(1).clientPort);
    await once(theirs.socket, "connect");
    return new Pair(this, own.accept(), theirs);
  }

  /** A client with its own session on each server. */
  async connect(): Promise<Pair> {
    const pair = await this.open();
    await pair.connect();
    return pair;
  }
}

/** A request whose reply has not been compared yet. */
interface Asked {
  readonly xid: number;
  readonly op: number;
}

/** One client with a connection to each server. */
export class Pair {
  readonly #dialogue: Dialogue;
  readonly #own: StandaloneClient;
  readonly #apache: TcpClient;
  readonly sessionIds: Record<Side, bigint> = { ours: 0n, apache: 0n };
  #asked: Asked[] = [];
  #nextXid = 1;

  constructor(dialogue: Dialogue, own: StandaloneClient, apache: TcpClient) {
    this.#dialogue = dialogue;
    this.#own = own;
    this.#apache = apache;
  }

  /** Sends bytes to both servers. */
  send(bytesFor: (side: Side) => Buffer): void {
    // Advances the clock, so that ctime and mtime can differ.
    this.#own.server.time.ms += 5;
    this.#own.send(bytesFor("ours"));
    this.#apache.send(bytesFor("apache"));
  }

  /**
   * Opens a session on both servers, or continues that of the client `of`, and compares the
   * answers.
   */
  async connect({ of, ...fields }: ConnectFields & { readonly of?: Pair } = {}): Promise<void> {
    this.send((side) =>
      connectFrame({
        timeOut: SESSION_TIMEOUT_MS,
        sessionId: of?.sessionIds[side] ?? 0n,
        ...fields,
      }),
    );

    const answers = await this.#frames();
    const [ours, theirs] = SIDES.map((side) => answers[side].map(describeConnectResponse));
    expect(ours).toEqual(theirs);

    for (const side of SIDES) {
      const [response] = answers[side];
      if (response !== undefined) this.sessionIds[side] = sessionIn(response);
    }

    await this.closes();
    if (this.#dialogue.bases.size === 0 && this.sessionIds.ours !== 0n) await this.#findBases();
  }

  /**
   * Sends one request. Both servers must answer with the same frames, and either both or none must
   * close the connection.
   */
  async ask(
    [type, write]: RawRequest,
    leniency: Leniency = {},
    xid = this.#nextXid++,
  ): Promise<Described[]> {
    return this.askAll([[type, write]], leniency, xid);
  }

  /** Sends a request that contains a zxid, computed from each server's own base. */
  async askEach(make: (base: number) => RawRequest): Promise<Described[]> {
    const xid = this.#nextXid++;
    this.send((side) => {
      const [type, write] = make(this.#dialogue.bases.get(side) as number);
      if (side === "ours") this.#asked.push({ xid, op: type });
      return request(xid, type, write);
    });
    return this.compareReplies({ eventOrder: true });
  }

  /** Closes both connections without ending the sessions. */
  drop(): void {
    if (!this.#own.closed) this.#own.hangUp();
    this.#apache.drop();
  }

  /** Ends the session on both servers, ignoring the answers. */
  async leave(): Promise<void> {
    if (await this.closes()) return;
    this.send(() => request(this.#nextXid, OpCode.closeSession));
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
    this.send(() => Buffer.concat(frames));
    return this.compareReplies(leniency);
  }

  /**
   * Compares everything that has arrived from the two servers since the last call, and returns it.
   */
  async compareReplies(leniency: Leniency = {}): Promise<Described[]> {
    const answers = await this.#frames();
    const asked = this.#asked;

    // The xid of a reply finds its request, whose type says how to decode the reply.
    const [ours, theirs] = SIDES.map((side) => {
      const open = [...asked];
      return answers[side].map((bytes) => {
        const xid = bytes.readInt32BE(0);
        const index = xid === Xid.notification ? -1 : open.findIndex((one) => one.xid === xid);
        const [one] = index < 0 ? [] : open.splice(index, 1);
        const base = this.#dialogue.bases.get(side) as number;
        const reply = describeReply(bytes, one?.op, this.sessionIds[side], base);

        // The events of 3.8 have no zxid.
        return leniency.zxid === true || (xid === Xid.notification && this.#dialogue.isOld)
          ? { ...reply, zxid: "any" }
          : reply;
      });
    });
    this.#asked = [];

    if (leniency.eventOrder === true) {
      for (const replies of [ours, theirs]) sortEvents(replies as Described[]);
    }
    expect(ours, "ours, compared with Apache's").toEqual(theirs);

    await this.closes();
    if (leniency.zxid === true) await this.#findBases();
    return ours as Described[];
  }

  /** Checks that either both or none of the connections are closed, and returns which. */
  async closes(): Promise<boolean> {
    const { closed } = this.#own;
    // If Apache's connection stays open, the wait gives up and the comparison fails.
    if (closed) await this.#apache.untilOrGiveUp(() => false, MAX_WAIT_MS);
    expect(closed ? "closed" : "open").toBe(this.#apache.closed ? "closed" : "open");
    return closed;
  }

  /** The frames that have arrived from our server, and those from Apache's. */
  async #frames(): Promise<Record<Side, Buffer[]>> {
    const ours: Buffer[] = [];
    const theirs: Buffer[] = [];
    // A long pipeline is answered over several turns of the event loop.
    for (let more = this.#own.frames(); more.length > 0; more = this.#own.frames()) {
      ours.push(...more);
      if (!this.#own.closed) this.#own.server.endTurn();
    }

    // If Apache sends fewer frames, the wait gives up and the caller shows the difference.
    await this.#apache.untilOrGiveUp(
      () => theirs.push(...this.#apache.frames()) >= ours.length,
      MAX_WAIT_MS,
    );
    return { ours, apache: theirs };
  }

  /** Takes the current zxid of each server as its base. */
  async #findBases(): Promise<void> {
    if (this.#own.closed) return;
    this.send(() => request(Xid.ping, OpCode.ping));
    const answers = await this.#frames();
    for (const side of SIDES) {
      this.#dialogue.bases.set(side, replyIn(answers[side][0] as Buffer).zxid);
    }
  }
}

/**
 * Sorts each group of consecutive events separately, so that their position relative to replies is
 * preserved.
 */
function sortEvents(frames: Described[]): void {
  const text = (frame: Described): string => JSON.stringify(frame);

  for (let start = 0; start < frames.length; start++) {
    let end = start;
    while (frames[end]?.xid === Xid.notification) end++;

    const run = frames.slice(start, end).sort((a, b) => (text(a) < text(b) ? -1 : 1));
    frames.splice(start, run.length, ...run);
    start = end;
  }
}
