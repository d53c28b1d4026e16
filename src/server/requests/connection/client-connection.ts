/**
 * Everything that the server keeps for one client connection (NIOServerCnxn), and the buffering of
 * its output.
 *
 * Output is collected during a turn of the event loop, and passed to the socket at the end of the
 * turn. It goes through these places, in this order:
 *
 * 1. The *writer*, which the connection borrows from the `Outbox` for the turn. It writes into a
 *    *slab*, a reusable buffer.
 * 2. *Chunks*: full slabs, and ranges of memory that several connections send without copying it
 *    (watch events, long data, long lists of children).
 * 3. The socket. Its bytes count as unsent until the host answers a `socket.drain`.
 */
import type { Id, SessionId } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import type { Effects, RemoteAddress, SocketId } from "../../../common/io/inputs-and-effects.ts";
import { type Slab, slabPool, unpooledCopy } from "../../../common/io/slab.ts";
import { FrameDecoder } from "../../../common/protocol/jute/frame-decoder.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { ConnectionCounters } from "../../../common/telemetry/counters.ts";
import { threshold } from "../../../common/threshold.ts";
import type { SessionConnection } from "../../sessions/gate-options.ts";
import { Lease } from "../../sessions/lease.ts";
import { accessTable } from "../../sessions/write-access.ts";
import { Account } from "./account.ts";
import { awaitsSession, connectionTable, isPaused, isServed } from "./connection-table.ts";
import { Handshake } from "./handshake.ts";
import { Login } from "./login.ts";
import { type Outbox, SLAB_BYTES } from "./outbox.ts";
import { RequestQueue } from "./request-queue.ts";

/** A client's fields in the audit log; cached with its connection until its next login. */
export interface AuditedCaller {
  readonly session: string;
  readonly user: string;
  readonly ip: string;
  readonly ids: readonly Id[];
}

/** Number of unsent bytes above which a connection is paused. */
export const HIGH_WATER_BYTES = threshold("unsent output", 4 * 1024 * 1024, 1500);

/** From this many unsent bytes on, the host is asked to report when the socket has sent them. */
const MIN_DRAIN_BYTES = threshold("client drain", 65_536, 300);

/** Memory of a socket write that waits in the process, in addition to its bytes. */
const WAITING_WRITE_BYTES = 256;

/** Shorter output is copied: sharing is slower, and watch events would keep their buffer alive. */
const MIN_SHARED_BYTES = threshold("shared output", 16_384, 30);

/** Room for the length of a reply's data, and for its Stat. */
const DATA_FIELDS_BYTES = 72;

/**
 * A slab with this many bytes counts as full, because a reply that begins near its end would make
 * the writer grow and copy. The unused rest does not count as the client's memory, so it is small.
 */
const CHUNK_BYTES = SLAB_BYTES - 4096;

/** The reply to a ping has only a length and a header. */
const PING_REPLY_BYTES = 20;

/** Shared by all connections that have no chunks, and never modified. */
const NO_SLABS: (Slab | null)[] = [];

/** A part of a connection's output, which lies in a buffer that other connections may send too. */
export interface SharedRange {
  readonly memory: Buffer;
  readonly bytes: number;

  /** The slab of that buffer, if it has one. It is held for as long as the range counts. */
  readonly slab: Slab | null;
}

/**
 * One client's connection: its chart state, its input and output, and the requests that its session
 * waits for.
 */
export class ClientConnection implements SessionConnection {
  readonly socket: SocketId;
  readonly remote: RemoteAddress;
  readonly decoder: FrameDecoder;
  readonly counters: ConnectionCounters;
  readonly queue = new RequestQueue();

  // These parts belong to `SessionOpening`, `Logins`, `Leases` and `Scheduler`, in this order.
  readonly handshake = new Handshake();
  readonly login: Login;
  readonly lease = new Lease();
  readonly account = new Account();

  /** State in the server-connection chart. Only `Connections.step` changes it. */
  state: number = connectionTable.initial;

  // These fields belong to `SessionGate`.
  createsSession = false;
  writeAccess = accessTable.initial;
  appliedMoves = 0;

  /** The session and its negotiated timeout; 0 until the client has asked for a session. */
  sessionId = 0n as SessionId;
  timeoutMs = 0;

  /**
   * Whose form of answer to a multiRead the client expects. It is Keeper's if the client's first
   * request, apart from pings and logins, has read Keeper's feature flags. It is null before that
   * request.
   */
  dialect: "zookeeper" | "keeper" | null = null;

  /** The client's fields for the audit log, if it is enabled. */
  auditedCaller: AuditedCaller | null = null;

  /** Monotonic time in ms at which the client last sent something or accepted output. */
  lastActiveMs: number;

  /**
   * Monotonic time in ms of the last reply, and the OpCode of its request. `counters` shows the
   * same to operators, but the server must not act on those, because `crst` resets them.
   */
  lastReplyMs = 0;
  lastReplyOp = 0;
  hasUnsentReply = false;

  /** How long the client was silent before its latest requests. A stopping server plans by it. */
  previousSilenceMs = 0;

  readonly #outbox: Outbox<ClientConnection>;

  /** null while the connection has no output to flush. */
  #writer: JuteWriter | null = null;

  /** Output that precedes the writer's; null if there is none, which is the normal case. */
  #chunks: Buffer[] | null = null;
  /** The slab of each chunk; null for a chunk that lies in no slab. */
  #chunkSlabs: (Slab | null)[] = NO_SLABS;
  /** Total size of the chunks and of the shared range below. */
  #chunkBytes = 0;

  /**
   * Output that follows the writer's: `#shared[#sharedFrom, #sharedTo)`. Further watch events may
   * extend this range.
   */
  #shared: Buffer | null = null;
  #sharedSlab: Slab | null = null;
  #sharedFrom = 0;
  #sharedTo = 0;

  /** The earlier shared ranges that may be unsent, oldest first; null if there are none. */
  #sharedRanges: SharedRange[] | null = null;
  #sharedRangeBytes = 0;

  /** Memory of the output that was passed to the socket and may still be in the process. */
  #socketBytes = 0;

  /** The part of that memory which the pending `socket.drain` covers; 0 if none is pending. */
  #drainingBytes = 0;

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
    this.lastActiveMs = environment.monotonicMs();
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
   * To be called after each complete message. Sets a full slab aside as a chunk, so that the writer
   * does not grow.
   */
  endMessage(): void {
    const writer = this.#writer;
    if (writer === null || writer.offset < CHUNK_BYTES) return;

    const chunk = writer.take();
    this.#addChunk(chunk, writer.takenSlab);
  }

  /**
   * Whether the current reply should share this much data instead of copying it. The only reply of
   * a turn should not, because it would take three writes instead of one. A later reply should if
   * the data is long, or if the writer would have to grow to a slab that stays half empty.
   */
  prefersSharing(bytes: number): boolean {
    if (!this.hasUnsentReply) return false;

    const end = this.output().offset + bytes + DATA_FIELDS_BYTES;
    return bytes >= MIN_SHARED_BYTES.value || end > SLAB_BYTES;
  }

  /**
   * Appends `memory[from, to)` to the output without copying it. Other connections may send the
   * same range, so it must not change. If it lies in a `slab`, the connection releases that.
   */
  share(memory: Buffer, from: number, to: number, slab: Slab | null = null): void {
    const extendsLastRange = memory === this.#shared && from === this.#sharedTo;
    if (!extendsLastRange) {
      // This ends the last range, and has the connection flushed at the end of the turn.
      this.output();
      this.#shared = memory;
      this.#sharedSlab = slab;
      this.#sharedFrom = from;
    }

    this.#sharedTo = to;
    this.#chunkBytes += to - from;
  }

  /**
   * The parts of the `heldBytes` that were not copied: watch events, long data and long lists.
   * `ClientMemory` counts each of their buffers only once.
   */
  sharedRanges(): readonly SharedRange[] {
    const earlier = this.#sharedRanges ?? [];
    if (this.#shared === null) return earlier;

    const bytes = this.#sharedTo - this.#sharedFrom;
    return [...earlier, { memory: this.#shared, bytes, slab: this.#sharedSlab }];
  }

  get awaitsSession(): boolean {
    return awaitsSession[this.state] as boolean;
  }

  get isServed(): boolean {
    return isServed[this.state] as boolean;
  }

  get awaitsMove(): boolean {
    return this.queue.awaitsMove;
  }

  get isOpening(): boolean {
    return this.awaitsSession || this.awaitsMove;
  }

  get isBusy(): boolean {
    return this.queue.length > 0 || this.account.deferred !== null;
  }

  get hasOnlyPingReply(): boolean {
    return this.lastReplyOp === OpCode.ping && this.unflushedBytes <= PING_REPLY_BYTES;
  }

  /** Bytes that have not been passed to the socket. */
  get unflushedBytes(): number {
    return this.unsentBytes - this.#socketBytes;
  }

  /** Bytes written for this client that may not have left the process. */
  get unsentBytes(): number {
    return this.#socketBytes + this.#chunkBytes + (this.#writer === null ? 0 : this.#writer.offset);
  }

  /**
   * The unsent bytes that count as memory. Without a backlog, the socket has got only a little
   * since its last report, and has nearly always sent it at once.
   */
  get heldBytes(): number {
    return this.hasBacklog ? this.unsentBytes : this.unflushedBytes;
  }

  /** Unsent bytes, plus the memory that waiting requests use or will use for their answers. */
  get reservedBytes(): number {
    return this.unsentBytes + this.queue.chargeBytes;
  }

  /** Whether a part of a request has arrived, and its rest has not. */
  get hasPartialRequest(): boolean {
    return this.decoder.pendingBytes > 0 || this.decoder.awaitedFrameBytes > 0;
  }

  /** Passes all output to the socket, and returns the writer to the outbox. */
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
      this.#socketBytes += bytes.length + WAITING_WRITE_BYTES;
    }

    if (writer.offset > 0) {
      const bytes = writer.take();
      effects.push({ type: "socket.write", socket, bytes, slab: writer.takenSlab });
      this.#socketBytes += bytes.length + WAITING_WRITE_BYTES;
    }

    // The host does not report each write that it has sent. It is asked when there is much output.
    if (this.#drainingBytes === 0) this.#askForDrain(effects);

    this.#releaseWriter(writer);
    this.#forgetSentRanges();
  }

  /** Discards all output, because the socket is destroyed. */
  discard(): void {
    this.#socketBytes = 0;
    this.#drainingBytes = 0;
    this.#sharedRanges = null;
    this.#sharedRangeBytes = 0;
    if (this.#writer === null) return;

    this.#shared = null;
    this.#sharedSlab = null;
    this.#releaseWriter(this.#writer);
  }

  /** The socket has sent everything that was written before the last `socket.drain`. */
  drained(effects: Effects): void {
    this.#socketBytes -= this.#drainingBytes;
    this.#drainingBytes = 0;

    this.#askForDrain(effects);
    this.#forgetSentRanges();
  }

  /** Whether reading is not paused, as the command `cons` shows it. */
  get isReading(): boolean {
    return !isPaused[this.state];
  }

  /** Whether the socket has a backlog: a `socket.drain` is unanswered. */
  get hasBacklog(): boolean {
    return this.#drainingBytes > 0;
  }

  /** Whether the client has left so much output unread that it cannot be resumed. */
  get isSlowReader(): boolean {
    return this.hasBacklog && this.unsentBytes > HIGH_WATER_BYTES.value / 2;
  }

  /**
   * Whether input is received, although it cannot be executed yet. A slow reader may need longer
   * than its session timeout to take its output, so its pings must be noticed meanwhile.
   */
  get mayReceiveWhilePaused(): boolean {
    return this.isSlowReader && this.decoder.pendingBytes < HIGH_WATER_BYTES.value / 4;
  }

  #askForDrain(effects: Effects): void {
    // A paused connection is resumed below half of the high water, so a drain must come by then.
    if (this.#socketBytes < Math.min(MIN_DRAIN_BYTES.value, HIGH_WATER_BYTES.value / 2)) return;

    effects.push({ type: "socket.drain", socket: this.socket });
    this.#drainingBytes = this.#socketBytes;
  }

  /** Keeps only the shared ranges that can be among the `heldBytes`. */
  #forgetSentRanges(): void {
    const ranges = this.#sharedRanges;
    if (ranges === null) return;

    while (this.#sharedRangeBytes > this.heldBytes) {
      const { bytes, slab } = ranges.shift() as SharedRange;
      this.#sharedRangeBytes -= bytes;
      slab?.release();
    }
    if (ranges.length === 0) this.#sharedRanges = null;
  }

  /** Gives the shared range its place in the output, so that other output can follow it. */
  #endShared(writer: JuteWriter, memory: Buffer): void {
    const length = this.#sharedTo - this.#sharedFrom;
    const slab = this.#sharedSlab;
    this.#shared = null;
    this.#sharedSlab = null;
    this.#chunkBytes -= length;

    // A few watch events are cheaper in the writer than as a socket write of their own.
    const isShort = slab === null && length < MIN_SHARED_BYTES.value;
    if (isShort && (writer.offset > 0 || length < WAITING_WRITE_BYTES)) {
      writer.rawRange(memory, this.#sharedFrom, this.#sharedTo);
      return;
    }

    // The writer's content precedes the range, so it becomes a chunk first. It is often only the
    // head of a reply, which must not hold a whole slab.
    if (writer.offset > 0) {
      const before = slabPool.keep(writer.bytes());
      this.#addChunk(before.bytes, before.slab);
      writer.discard();
    }

    const part = memory.subarray(this.#sharedFrom, this.#sharedTo);
    if (isShort) {
      this.#addChunk(unpooledCopy(part), null);
      return;
    }

    this.#addChunk(part, slab?.hold() ?? null);
    this.#sharedRanges ??= [];
    this.#sharedRanges.push({ memory, bytes: length, slab });
    this.#sharedRangeBytes += length;
  }

  #addChunk(chunk: Buffer, slab: Slab | null): void {
    if (this.#chunks === null) {
      this.#chunks = [];
      this.#chunkSlabs = [];
    }

    this.#chunks.push(chunk);
    this.#chunkSlabs.push(slab);
    this.#chunkBytes += chunk.length;
  }

  #releaseWriter(writer: JuteWriter): void {
    this.#outbox.giveBack(writer);
    this.#writer = null;
    this.hasUnsentReply = false;

    if (this.#chunks !== null) {
      this.#chunks = null;
      this.#chunkSlabs = NO_SLABS;
    }
    this.#chunkBytes = 0;
  }
}
