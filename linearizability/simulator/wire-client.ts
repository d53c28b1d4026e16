/**
 * A client that sends any request, and has the habits of other people's libraries. It only keeps
 * its session going; the oracle judges what it gets.
 */
import type { SessionId, Zxid } from "../../spec/vocabulary.ts";
import type { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse, ReplyHeader } from "../../src/common/protocol/records.ts";
import type { Stream } from "../../src/testing/host/network.ts";
import type { Random } from "../../src/testing/random.ts";
import { Frames } from "./oracle/frames.ts";
import { type Request, writeRequest } from "./oracle/messages.ts";
import type { RequestSource } from "./requests.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import { PORTS } from "./simulated-routes.ts";

const NO_SESSION = { sessionId: 0n as SessionId, passwd: Buffer.alloc(16) as Buffer | null };
const FIXED_XIDS: Readonly<Record<number, number>> = {
  [OpCode.ping]: Xid.ping,
  [OpCode.auth]: Xid.auth,
};
const writer = new JuteWriter(65_536);

interface Link {
  readonly stream: Stream;
  phase: "connecting" | "greeted" | "served" | "read-only";
  /** Number of requests without an answer. */
  open: number;
  heardMs: number;
  sentMs: number;
}

export class WireClient {
  readonly host: string;
  /** The server of its present or last connection. */
  server = 0;
  /** It sends nothing until then, and notices nothing. */
  silentUntilMs = 0;
  /** When it last got an answer other than a ping's from a server with a leader. */
  answeredMs = -1;
  /** The servers that it tries. */
  servers: readonly number[];
  readonly #cluster: SimulatedCluster;
  readonly #random: Random;
  readonly #requests: RequestSource | null;
  /**
   * eager: sends requests right behind the ConnectRequest, as Java's client. renumbers: begins its
   * xids anew, as kazoo.
   */
  readonly #habits: Readonly<
    Record<"eager" | "renumbers" | "patient" | "loyal" | "fickle", boolean>
  >;
  readonly #readOnly: boolean | null;
  readonly #askedMs: number;
  /** `cut`: so many bytes are missing at the end. */
  #unsent: { readonly request: Request; readonly cut: number }[] = [];
  #link: Link | null = null;
  #session = NO_SESSION;
  #timeoutMs: number;
  #lastZxidSeen = 0;
  #xid = 0;
  #failures = 0;
  #isGone = false;

  /**
   * `requests`: what it sends on each new connection, as an application that goes on with its work.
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
    const has = (share: number) => random.chance(share);
    this.#habits = {
      eager: has(0.5),
      renumbers: has(0.3),
      patient: has(0.3),
      loyal: has(0.3),
      fickle: has(0.15),
    };
    this.#readOnly = random.pick([true, true, false, null]);
    this.#askedMs = this.#timeoutMs = sessionMs * random.pick([1, 1, 1, 2]);
    this.#connect();
    this.#keepAlive();
  }

  /** Whether it has a session at a server with a leader, and waits for nothing. */
  get isIdle(): boolean {
    return this.#link?.phase === "served" && this.#link.open + this.#unsent.length === 0;
  }

  send(requests: readonly Request[], cut = 0): void {
    for (const request of requests) {
      if (this.#unsent.length < 200) this.#unsent.push({ request, cut });
    }
    this.#flush();
  }

  /**
   * Takes its session to a new connection. If it `tells` nobody, the old one stays open for a
   * while.
   */
  move(tells: boolean): void {
    const link = this.#link;
    if (link === null) return;
    this.#cluster.time.clock.after(tells ? 0 : this.#timeoutMs, () => link.stream.end());
    this.#connect();
  }

  /** Goes on with a new session, and leaves the old one to expire. */
  forgetSession(): void {
    this.#session = NO_SESSION;
    this.move(true);
  }

  /** Somebody else asks for its session, with a password that is nearly right. */
  impersonate(): void {
    const { sessionId, passwd } = this.#session;
    const wrong = Buffer.from(passwd!);
    wrong[this.#random.below(wrong.length)]! ^= 1;
    this.#greet({
      sessionId,
      passwd: this.#random.pick([wrong, wrong, passwd!.subarray(0, 8), null]),
    });
    void this.#cluster.probe(this.#random.pick(this.#cluster.servers), "client", writer.take(), 50);
  }

  /** Somebody else opens a session at its server, and leaves soon. */
  bringGuest(): void {
    this.#greet(NO_SESSION);
    void this.#cluster.probe(this.#cluster.servers[this.server - 1]!, "client", writer.take(), 20);
  }

  /** Reads nothing from its connection for so long. */
  stopReading(forMs: number): void {
    const stream = this.#link?.stream;
    stream?.pause(true);
    this.#cluster.time.clock.after(forMs, () => stream?.pause(false));
  }

  vanish(): void {
    this.#isGone = true;
    this.#link?.stream.end();
    this.#link = null;
  }

  get #nowMs(): number {
    return this.#cluster.time.nowMs();
  }

  #connect(): void {
    const { network, time } = this.#cluster;
    this.#link = null;
    if (this.#isGone) return;
    if (this.#nowMs < this.silentUntilMs) return void time.clock.after(20, () => this.#connect());
    if (this.server === 0 || !this.#habits.loyal || this.#failures > 3) {
      this.server = this.#random.pick(this.servers);
    }
    if (this.#habits.renumbers) this.#xid = 0;
    const frames = new Frames();
    const stream = network.connect(`s${this.server}:${PORTS.client}`, {
      host: this.host,
      connected: () => {
        if (this.#link !== link) return;
        link.phase = "greeted";
        this.#greet(this.#session);
        this.send((this.#unsent.length === 0 && this.#requests?.first(this.#random)) || []);
      },
      data: (chunk) => {
        for (const frame of frames.of(chunk, 2 ** 28)) {
          if (this.#link === link) this.#received(link, frame);
        }
      },
      closed: () => {
        if (this.#link !== link) return;
        this.#link = null;
        time.clock.after(Math.min(2 * 3 ** this.#failures++, 150) * this.#random.next(), () =>
          this.#connect(),
        );
      },
    });
    const link: Link = {
      stream,
      phase: "connecting",
      open: 0,
      heardMs: this.#nowMs,
      sentMs: this.#nowMs,
    };
    this.#link = link;
  }

  #greet(session: typeof NO_SESSION): void {
    const timeOut = this.#habits.fickle
      ? this.#random.pick([1, this.#askedMs, 1e6])
      : this.#askedMs;
    const lastZxidSeen = this.#lastZxidSeen as Zxid;
    framed(() =>
      ConnectRequest.write(writer, {
        protocolVersion: 0,
        lastZxidSeen,
        timeOut,
        ...session,
        readOnly: this.#readOnly,
      }),
    );
  }

  #flush(): void {
    const link = this.#link;
    if (link === null || link.phase === "connecting") return;
    const isEarly =
      link.phase === "greeted" && !(this.#habits.eager && this.#session !== NO_SESSION);
    for (const { request, cut } of isEarly || this.#nowMs < this.silentUntilMs
      ? []
      : this.#unsent.splice(0)) {
      link.open++;
      framed(() => {
        writer.int(FIXED_XIDS[request.type] ?? ++this.#xid);
        writer.int(request.type);
        const at = writer.offset;
        writeRequest(writer, request);
        if (request.type !== OpCode.auth) writer.truncate(Math.max(at, writer.offset - cut));
      });
    }
    if (writer.offset === 0) return;
    link.sentMs = this.#nowMs;
    let bytes = writer.take();
    for (
      let single = this.#random.chance(0.03) ? 6 : 0;
      single > 0;
      single--, bytes = bytes.subarray(1)
    ) {
      link.stream.write(bytes.subarray(0, 1));
    }
    link.stream.write(bytes);
  }

  #received(link: Link, frame: JuteReader): void {
    link.heardMs = this.#nowMs;
    if (link.phase !== "greeted") {
      const { xid, zxid } = ReplyHeader.read(frame);
      this.#lastZxidSeen = Math.max(this.#lastZxidSeen, zxid);
      if (xid !== Xid.notification) link.open--;
      if (xid > 0 && link.phase === "served") this.answeredMs = this.#nowMs;
      return;
    }
    const { sessionId, passwd, timeOut, readOnly } = ConnectResponse.read(frame);
    if (timeOut === 0) return this.forgetSession();
    link.phase = readOnly ? "read-only" : "served";
    this.#session = { sessionId, passwd };
    this.#timeoutMs = timeOut;
    this.#failures = 0;
    if (this.#random.chance(0.04)) {
      this.move(true);
    } else {
      this.#flush();
    }
  }

  #keepAlive(): void {
    const link = this.#link;
    if (this.#isGone) return;
    this.#cluster.time.clock.after(Math.min(50, this.#timeoutMs / 12), () => this.#keepAlive());
    if (link === null || this.#nowMs < this.silentUntilMs) return;
    if (
      this.#nowMs - link.heardMs >
      this.#timeoutMs * (this.#habits.patient && link.phase === "served" ? 3 : 2 / 3)
    ) {
      this.#failures += 2;
      this.move(true);
    } else if (link.phase !== "connecting" && link.phase !== "greeted") {
      this.send(this.#nowMs - link.sentMs > this.#timeoutMs / 4 ? [{ type: OpCode.ping }] : []);
    }
  }
}

function framed(write: () => void): void {
  const at = writer.offset;
  writer.int(0);
  write();
  writer.patchInt(at, writer.offset - at - 4);
}
