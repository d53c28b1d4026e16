import type { Id, SessionId } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import type { Effects, RemoteAddress, SocketId } from "../../../common/io/inputs-and-effects.ts";
import { type Slab, unpooledCopy } from "../../../common/io/slab.ts";
import { FrameDecoder } from "../../../common/protocol/jute/frame-decoder.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { ConnectionCounters } from "../../../common/telemetry/counters.ts";
import { threshold } from "../../../common/threshold.ts";
import { Account } from "../scheduler/account.ts";
import { awaitsSession, connectionTable, isPaused } from "./connection-table.ts";
import { Handshake } from "./handshake.ts";
import { Lease } from "./lease.ts";
import { Login } from "./login.ts";
import { type Outbox, SLAB_BYTES } from "./outbox.ts";
import { RequestQueue } from "./request-queue.ts";
import type { WriteAccess } from "./write-access.ts";

/** A client's fields in the audit log; cached with its connection until its next login. */
export interface AuditedCaller {
  readonly session: string;
  readonly user: string;
  readonly ip: string;
  readonly ids: readonly Id[];
}

/** Number of unsent bytes above which a connection is paused. */
export const HIGH_WATER_BYTES = 4 * 1024 * 1024;
/** Limit for output that cannot wait, mainly watch events; above it, the connection is closed. */
export const OVERFLOW_BYTES = 4 * HIGH_WATER_BYTES;
/**
 * Number of unsent bytes from which the socket is asked for a notification when they have been
 * sent.
 */
const DRAIN_ASKED_BYTES = threshold("client drain", 65_536, 300);
/** Memory of a write that waits in the process, in addition to its bytes. */
const WAITING_WRITE_BYTES = 256;
/** A reply that begins near the end of a slab would make the writer grow and copy. */
const CHUNK_BYTES = SLAB_BYTES - 4096;

const NO_SLABS: (Slab | null)[] = [];

/**
 * A shorter part of shared memory is copied, because it would keep much more than itself in memory.
 */
const MIN_SHARED_BYTES = threshold("shared output", 16_384, 30);

/**
 * One client's connection: its chart state, its input and output, and the requests that its session
 * waits for.
 */
export class ClientConnection {
  readonly socket: SocketId;
  readonly remote: RemoteAddress;
  readonly decoder: FrameDecoder;
  readonly counters: ConnectionCounters;
  readonly queue = new RequestQueue();
  readonly handshake = new Handshake();
  readonly login: Login;
  readonly lease = new Lease();
  readonly account = new Account();
  /** State in the server-connection chart. */
  state: number = connectionTable.initial;
  writeAccess: WriteAccess = "granted";
  sessionId = 0n as SessionId;
  timeoutMs = 0;
  /** The client's fields for the audit log, if it is enabled. */
  audited: AuditedCaller | null = null;
  /** Monotonic time in ms at which the client last sent something or accepted output. */
  heardMs: number;
  /** Size of the longest answer that may not have been sent yet, if it is very long. */
  longAnswerBytes = 0;
  /** The last list of children in the unsent output that other connections may have too. */
  sharedList: Buffer | null = null;

  readonly #outbox: Outbox<ClientConnection>;
  #writer: JuteWriter | null = null;
  /**
   * Full slabs of this turn with their numbers of bytes; null if there are none, which is the
   * normal case.
   */
  #chunks: Buffer[] | null = null;
  #chunkSlabs: (Slab | null)[] = NO_SLABS;
  #chunkBytes = 0;
  /**
   * Output that follows the writer's: `#shared[#sharedFrom, #sharedTo)`. Further events may extend
   * it.
   */
  #shared: Buffer | null = null;
  #sharedFrom = 0;
  #sharedTo = 0;
  /**
   * Memory of what was passed to the socket and may still be in the process, and how much of it the
   * next SOCKET_DRAINED covers.
   */
  #unsent = 0;
  #drainCovers = 0;

  constructor(
    socket: SocketId,
    remote: RemoteAddress,
    identities: readonly Id[],
    maxFrame: number,
    outbox: Outbox<ClientConnection>,
    environment: Pick<Environment, "monotonicMs" | "wallMs">,
  ) {
    this.socket = socket;
    this.remote = remote;
    this.decoder = new FrameDecoder(maxFrame);
    this.counters = new ConnectionCounters(environment.wallMs());
    this.heardMs = environment.monotonicMs();
    this.login = new Login(identities);
    this.#outbox = outbox;
  }

  /** The writer for replies and events, whose content is sent at the end of the turn. */
  output(): JuteWriter {
    if (this.#writer === null) this.#writer = this.#outbox.lend(this);
    if (this.#shared !== null) this.#endShared(this.#writer, this.#shared);
    return this.#writer;
  }

  /**
   * Called after a complete message. Full slabs are set aside, so that the writer does not grow.
   */
  written(): void {
    const writer = this.#writer;
    if (writer === null || writer.offset < CHUNK_BYTES) return;
    const chunk = writer.take();
    this.#setAside(chunk, writer.takenSlab);
  }

  /** Adds `memory[from, to)`, which other connections may send too, and which never changes. */
  share(memory: Buffer, from: number, to: number): void {
    if (memory !== this.#shared || from !== this.#sharedTo) {
      this.output();
      this.#shared = memory;
      this.#sharedFrom = from;
    }
    this.#sharedTo = to;
    this.#chunkBytes += to - from;
  }

  /**
   * Whether the ensemble has yet to commit the creation of its session, or the move to this
   * connection.
   */
  get isOpening(): boolean {
    return awaitsSession[this.state] || this.queue.awaitsMove;
  }

  /** Bytes that have not been passed to the socket. */
  get outputOfTurn(): number {
    return this.unsent - this.#unsent;
  }

  /** Bytes written for this client that have not left the process. */
  get unsent(): number {
    return this.#unsent + this.#chunkBytes + (this.#writer === null ? 0 : this.#writer.offset);
  }

  /** Unsent bytes, plus the memory that waiting requests use or will use for their answers. */
  get owed(): number {
    return this.unsent + this.queue.charge;
  }

  /**
   * Whether the client has too much unread output. One long answer does not count, because it takes
   * a while to read.
   */
  get overflows(): boolean {
    return this.unsent - this.longAnswerBytes > OVERFLOW_BYTES;
  }

  /** A read was answered with so many bytes. */
  answeredWith(bytes: number): void {
    if (bytes > HIGH_WATER_BYTES) this.longAnswerBytes = Math.max(this.longAnswerBytes, bytes);
  }

  /**
   * All complete requests have been read. Unless a part of another request has arrived, whatever
   * follows was not sent together with the ConnectRequest, and shows that the client still uses
   * this connection.
   */
  inputExhausted(): void {
    if (this.writeAccess !== "unproven") return;

    const hasPartialRequest = this.decoder.pendingBytes > 0 || this.decoder.awaitedFrameBytes > 0;
    if (!hasPartialRequest) this.writeAccess = "granted";
  }

  /** Passes everything written to the socket. */
  flush(effects: Effects): void {
    const { socket } = this;
    const writer = this.#writer;
    if (writer === null) return;
    if (this.#shared !== null) this.#endShared(writer, this.#shared);
    const chunks = this.#chunks;
    for (let i = 0; chunks !== null && i < chunks.length; i++) {
      const slab = this.#chunkSlabs[i] as Slab | null;
      const bytes = chunks[i] as Buffer;
      effects.push({ type: "socket.write", socket, bytes, slab });
      this.#unsent += bytes.length + WAITING_WRITE_BYTES;
    }
    if (writer.offset > 0) {
      const bytes = writer.take();
      effects.push({ type: "socket.write", socket, bytes, slab: writer.takenSlab });
      this.#unsent += bytes.length + WAITING_WRITE_BYTES;
    }
    if (this.#unsent >= DRAIN_ASKED_BYTES.value && this.#drainCovers === 0) {
      effects.push({ type: "socket.drain", socket });
      this.#drainCovers = this.#unsent;
    }
    this.#giveBack(writer);
  }

  /** Discards output that was not passed to the socket. */
  discard(): void {
    this.sharedList = null;
    if (this.#writer === null) return;
    this.#shared = null;
    this.#writer.reset();
    this.#giveBack(this.#writer);
  }

  /**
   * Everything before the last `socket.drain` has been sent. Asks again if there is much more
   * output.
   */
  drained(effects: Effects): void {
    this.#unsent -= this.#drainCovers;
    this.#drainCovers = 0;
    if (this.unsent < this.longAnswerBytes) this.longAnswerBytes = 0;
    if (this.sharedList !== null && this.unsent < this.sharedList.length) this.sharedList = null;
    if (this.#unsent < DRAIN_ASKED_BYTES.value) return;
    effects.push({ type: "socket.drain", socket: this.socket });
    this.#drainCovers = this.#unsent;
  }

  /** For `cons`: whether reading is not paused, and whether output waits for the socket. */
  get reading(): boolean {
    return !isPaused[this.state];
  }

  get writing(): boolean {
    return this.#drainCovers > 0;
  }

  #endShared(writer: JuteWriter, memory: Buffer): void {
    const length = this.#sharedTo - this.#sharedFrom;
    this.#shared = null;
    this.#chunkBytes -= length;
    const isShort = length < MIN_SHARED_BYTES.value;
    if (isShort && (writer.offset > 0 || length < WAITING_WRITE_BYTES)) {
      return writer.rawRange(memory, this.#sharedFrom, this.#sharedTo);
    }
    if (writer.offset > 0) this.#setAside(writer.take(), writer.takenSlab);
    const part = memory.subarray(this.#sharedFrom, this.#sharedTo);
    this.#setAside(isShort ? unpooledCopy(part) : part, null);
  }

  #setAside(chunk: Buffer, slab: Slab | null): void {
    if (this.#chunks === null) {
      this.#chunks = [];
      this.#chunkSlabs = [];
    }
    this.#chunks.push(chunk);
    this.#chunkSlabs.push(slab);
    this.#chunkBytes += chunk.length;
  }

  #giveBack(writer: JuteWriter): void {
    this.#outbox.giveBack(writer);
    this.#writer = null;
    if (this.#chunks !== null) {
      this.#chunks = null;
      this.#chunkSlabs = NO_SLABS;
    }
    this.#chunkBytes = 0;
  }
}
