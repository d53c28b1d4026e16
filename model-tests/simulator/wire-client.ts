/**
 * The simulator's client: a `RawClient` on the simulated network. Unlike production's client,
 * it sends any request, even a malformed one, and it imitates the habits of other people's client
 * libraries. It only keeps its session alive and does not look at the answers: the oracle judges
 * those at the server's socket.
 */

import type { RequestSource } from "../../harness/requests/request-source.ts";
import { type Request, writeRequest } from "../../harness/wire/messages.ts";
import {
  type ConnectFields,
  connectFrame,
  RawClient,
  request as requestFrame,
} from "../../harness/wire/raw-client.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import type { ConnectResponse, RecordOf } from "../../src/common/protocol/records.ts";
import type { Stream } from "../../src/testing/host/network.ts";
import type { Random } from "../../src/testing/random.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import { PORTS } from "./simulated-routes.ts";

const NO_SESSION = { sessionId: 0n as SessionId, passwd: Buffer.alloc(16) as Buffer | null };
const FIXED_XIDS: Readonly<Record<number, number>> = {
  [OpCode.ping]: Xid.ping,
  [OpCode.auth]: Xid.auth,
};

const LOGIN = { type: OpCode.auth, kind: 0, scheme: "digest", auth: Buffer.from("guest:guest") };

/** Further requests are dropped while this many wait for a connection. */
const MAX_UNSENT = 200;

/** Like an application with a time limit, a client does not wait out a very long timeout. */
const MAX_WAIT_MS = 7000;

interface Link {
  readonly stream: Stream;
  readonly raw: RawClient;

  /** The frames that the next `#flush` sends together. */
  readonly outgoing: Buffer[];

  /** "greeted": the ConnectRequest is sent. "served": a server with a leader has answered it. */
  phase: "connecting" | "greeted" | "served" | "read-only";

  /** Number of requests without an answer. */
  unanswered: number;
  receivedMs: number;
  sentMs: number;
}

/** The ways in which client libraries differ. Each client draws its own. */
interface Habits {
  /** Sends requests right behind the ConnectRequest of a known session, as Java's client does. */
  readonly sendsEarly: boolean;

  /** Restarts its xids on each connection, as kazoo does. */
  readonly restartsXids: boolean;

  /** Gives up a silent connection only after three session timeouts, not after two thirds. */
  readonly givesUpLate: boolean;

  /** Reconnects to the same server, until that has failed several times. */
  readonly keepsServer: boolean;

  /** May ask for another session timeout on each connection. */
  readonly variesTimeout: boolean;
}

/** The server and the session timeout of a new connection. By default, the habits decide. */
interface Wish {
  readonly server?: number;
  readonly timeoutMs?: number;
}

export class WireClient {
  /** The name of the client's host in the simulated network. */
  readonly host: string;

  /** The server of the current or last connection. */
  server = 0;

  /** Until this time the client sends nothing, and does not notice a silent server. */
  silentUntilMs = 0;

  /** When a server with a leader has last answered a request other than a ping or a login. */
  answeredMs = -1;

  /** The ids of the servers to which the client may connect. */
  servers: readonly number[];

  readonly #cluster: SimulatedCluster;
  readonly #random: Random;
  readonly #requests: RequestSource | null;
  readonly #habits: Habits;

  /** Whether it accepts a read-only server; null leaves this field out of the ConnectRequest. */
  readonly #readOnly: boolean | null;

  /** The session timeout that the client asks for, and the one that it has got. */
  readonly #askedMs: number;
  #timeoutMs: number;

  #unsent: { readonly request: Request; readonly missingBytes: number }[] = [];
  #link: Link | null = null;
  #session = NO_SESSION;
  #lastZxidSeen = 0;
  #xid = 0;

  /** Grows with each failed connection, and lengthens the pause before the next one. */
  #failures = 0;
  #isGone = false;

  /**
   * Connects at once. The client draws from `requests` on each new connection, like an application
   * that goes on with its work.
   */
  constructor(
    cluster: SimulatedCluster,
    host: string,
    sessionMs: number,
    random: Random,
    requests: RequestSource | null,
  ) {
    this.#requests = requests;
    this.host = host;
    this.servers = cluster.ids;
    this.#cluster = cluster;
    this.#random = random;

    this.#habits = {
      sendsEarly: random.chance(0.5),
      restartsXids: random.chance(0.3),
      givesUpLate: random.chance(0.3),
      keepsServer: random.chance(0.3),
      variesTimeout: random.chance(0.15),
    };
    this.#readOnly = random.pick([true, true, false, null]);
    this.#askedMs = sessionMs * random.pick([1, 1, 1, 2]);
    this.#timeoutMs = this.#askedMs;

    this.#connect();
    this.#keepAlive();
  }

  /** Whether it has a session at a server with a leader, and waits for nothing. */
  get isIdle(): boolean {
    return this.#link?.phase === "served" && this.#link.unanswered + this.#unsent.length === 0;
  }

  /** Sends requests as soon as it can. `missingBytes` cuts each short, to make it malformed. */
  send(requests: readonly Request[], missingBytes = 0): void {
    for (const request of requests) {
      if (this.#unsent.length < MAX_UNSENT) this.#unsent.push({ request, missingBytes });
    }
    this.#flush();
  }

  /**
   * Takes the session to a new connection. The old connection is closed either at once or only
   * after a session timeout. `wish` applies to the first attempt only.
   */
  move({ closesAtOnce, ...wish }: { closesAtOnce: boolean } & Wish): void {
    const link = this.#link;
    if (link === null) return;

    this.#cluster.time.clock.after(closesAtOnce ? 0 : this.#timeoutMs, () => link.stream.end());
    this.#connect(wish);
  }

  /** Goes on with a new session, and leaves the old one to expire. */
  forgetSession(wish: Wish = {}): void {
    this.#session = NO_SESSION;
    this.move({ closesAtOnce: true, ...wish });
  }

  /** Another client asks for this client's session, with a password that is nearly right. */
  impersonate(): void {
    const { sessionId, passwd } = this.#session;
    const wrong = Buffer.from(passwd!);
    wrong[this.#random.below(wrong.length)]! ^= 1;

    const guess = this.#random.pick([wrong, wrong, passwd!.subarray(0, 8), null]);
    const frame = connectFrame(this.#connectFields({ sessionId, passwd: guess }));
    void this.#cluster.probe(this.#random.pick(this.#cluster.servers), "client", frame, 50);
  }

  /** Another client opens a session at this client's server, and leaves soon. */
  bringGuest(): void {
    const frame = connectFrame(this.#connectFields(NO_SESSION));
    void this.#cluster.probe(this.#cluster.servers[this.server - 1]!, "client", frame, 20);
  }

  /** Reads nothing from the connection for this time. */
  stopReading(forMs: number): void {
    const stream = this.#link?.stream;
    stream?.pause(true);
    this.#cluster.time.clock.after(forMs, () => stream?.pause(false));
  }

  /** Disconnects for good, without closing the session. */
  vanish(): void {
    this.#isGone = true;
    this.#link?.stream.end();
    this.#link = null;
  }

  get #nowMs(): number {
    return this.#cluster.time.nowMs();
  }

  #connect({ server, timeoutMs }: Wish = {}): void {
    const { network, time } = this.#cluster;
    this.#link = null;
    if (this.#isGone) return;
    if (this.#nowMs < this.silentUntilMs) {
      time.clock.after(20, () => this.#connect());
      return;
    }

    const mayStay = this.#habits.keepsServer && this.servers.includes(this.server);
    if (!mayStay || this.#failures > 3) {
      this.server = this.#random.pick(this.servers);
    }
    this.server = server ?? this.server;
    if (this.#habits.restartsXids) this.#xid = 0;

    // The callbacks ignore a connection that the client has left.
    const stream = network.connect(`s${this.server}:${PORTS.client}`, {
      host: this.host,
      connected: () => {
        if (this.#link !== link) return;
        link.phase = "greeted";
        link.raw.connect(this.#connectFields(this.#session, timeoutMs));

        const hasNothingToSend = this.#unsent.length === 0;
        if (this.#cluster.oracle.config.enforceAuth && this.#random.chance(0.9)) {
          this.#unsent.unshift({ request: LOGIN, missingBytes: 0 });
        }
        this.send(hasNothingToSend ? (this.#requests?.first(this.#random) ?? []) : []);
      },
      data: (chunk) => {
        if (this.#link === link) this.#received(link, chunk);
      },
      closed: () => {
        if (this.#link !== link) return;
        this.#link = null;

        const maxPauseMs = Math.min(2 * 3 ** this.#failures, 150);
        this.#failures++;
        time.clock.after(maxPauseMs * this.#random.next(), () => this.#connect());
      },
    });

    const link: Link = {
      stream,
      raw: new RawClient((frame) => link.outgoing.push(frame)),
      outgoing: [],
      phase: "connecting",
      unanswered: 0,
      receivedMs: this.#nowMs,
      sentMs: this.#nowMs,
    };
    this.#link = link;
  }

  #connectFields(session: typeof NO_SESSION, timeoutMs?: number): ConnectFields {
    const usualMs = this.#habits.variesTimeout
      ? this.#random.pick([1, this.#askedMs, 1e6])
      : this.#askedMs;

    return {
      ...session,
      lastZxidSeen: this.#lastZxidSeen,
      timeOut: timeoutMs ?? usualMs,
      readOnly: this.#readOnly,
    };
  }

  /** Sends the outgoing frames, and the waiting requests if the client may send them now. */
  #flush(): void {
    const link = this.#link;
    if (link === null || link.phase === "connecting") return;

    const awaitsSession =
      link.phase === "greeted" && !(this.#habits.sendsEarly && this.#session !== NO_SESSION);
    const isSilent = this.#nowMs < this.silentUntilMs;
    if (!awaitsSession && !isSilent) {
      for (const { request, missingBytes } of this.#unsent.splice(0)) {
        link.unanswered++;
        link.raw.send(this.#frameOf(request, missingBytes));
      }
    }
    if (link.outgoing.length === 0) return;

    // Sometimes the first bytes go one by one, so that the server gets a frame's length in pieces.
    link.sentMs = this.#nowMs;
    const bytes = Buffer.concat(link.outgoing.splice(0));
    const singleBytes = this.#random.chance(0.03) ? 6 : 0;
    for (let at = 0; at < singleBytes; at++) link.stream.write(bytes.subarray(at, at + 1));
    link.stream.write(bytes.subarray(singleBytes));
  }

  #frameOf(request: Request, missingBytes: number): Buffer {
    const xid = FIXED_XIDS[request.type] ?? ++this.#xid;

    return requestFrame(xid, request.type, (writer) => {
      const bodyAt = writer.offset;
      writeRequest(writer, request);
      if (request.type !== OpCode.auth) {
        writer.truncate(Math.max(bodyAt, writer.offset - missingBytes));
      }
    });
  }

  #received(link: Link, chunk: Buffer): void {
    link.raw.received.push(Buffer.from(chunk));

    const response = link.raw.connectResponse();
    if (response !== null) this.#sessionAnswered(link, response);
    if (this.#link !== link) return;

    for (const { xid, zxid } of link.raw.replies()) {
      link.receivedMs = this.#nowMs;
      this.#lastZxidSeen = Math.max(this.#lastZxidSeen, zxid);
      if (xid !== Xid.notification) link.unanswered--;
      if (xid > 0 && link.phase === "served") this.answeredMs = this.#nowMs;
    }
  }

  #sessionAnswered(link: Link, response: RecordOf<typeof ConnectResponse>): void {
    const { sessionId, passwd, timeOut, readOnly } = response;
    link.receivedMs = this.#nowMs;

    // A timeout of 0 says that the session has expired.
    if (timeOut === 0) {
      this.forgetSession();
      return;
    }

    link.phase = readOnly ? "read-only" : "served";
    this.#session = { sessionId, passwd };
    this.#timeoutMs = timeOut;
    this.#failures = 0;

    if (this.#random.chance(0.04)) {
      this.move({ closesAtOnce: true });
    } else {
      this.#flush();
    }
  }

  /** Runs regularly: sends a ping when one is due, and leaves a server that is silent. */
  #keepAlive(): void {
    const link = this.#link;
    if (this.#isGone) return;
    this.#cluster.time.clock.after(Math.min(50, this.#timeoutMs / 12), () => this.#keepAlive());
    if (link === null || this.#nowMs < this.silentUntilMs) return;

    const waitsLong = this.#habits.givesUpLate && link.phase === "served";
    const maxSilenceMs = this.#timeoutMs * (waitsLong ? 3 : 2 / 3);
    const waitedMs = this.isIdle ? 0 : this.#nowMs - Math.max(link.sentMs, link.receivedMs);
    if (this.#nowMs - link.receivedMs > maxSilenceMs || waitedMs > MAX_WAIT_MS) {
      this.#failures += 2;
      this.move({ closesAtOnce: true });
    } else if (link.phase !== "connecting" && link.phase !== "greeted") {
      this.send(this.#nowMs - link.sentMs > this.#timeoutMs / 4 ? [{ type: OpCode.ping }] : []);
    }
  }
}
