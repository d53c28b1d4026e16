/**
 * The requests of a connection that cannot be answered at once: writes and syncs, which the
 * ensemble answers, and the reads behind them, which must wait because replies keep the order of
 * the requests. `Requests` fills and empties the queue.
 */
import { forwardedWriteMachine } from "../../../../spec/serving/forwarded-write.machine.ts";
import type { Id } from "../../../../spec/vocabulary.ts";
import { assert, required } from "../../../common/assert.ts";
import { compileTable, UNEXPECTED } from "../../../common/charts/compiled-table.ts";
import { type Slab, slabPool } from "../../../common/io/slab.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import type { Txn } from "../../../common/protocol/txn.ts";
import { threshold } from "../../../common/threshold.ts";
import type { ApplyResult } from "../../tree/database.ts";
import { kindOf, RequestKind } from "../base/request-kinds.ts";

/**
 * The chart that says what becomes of a write or a sync, compiled so that a state is an integer.
 */
export const writeTable = compileTable(forwardedWriteMachine);
const RECEIVED = writeTable.initial;
const MOVE = writeTable.state("move");
const SYNCED = writeTable.state("synced");

const SLAB_BYTES = threshold("kept requests", 65_536, 200);

/** A slab has room for at least this many records. A longer record has a slab of its own. */
const MIN_RECORDS_PER_SLAB = 8;

/** Up to this length, a loop copies faster than a native call. */
const MAX_LOOP_COPY_BYTES = 64;

const NO_BYTES = Buffer.alloc(0);
const NO_IDENTITIES: readonly Id[] = [];

/**
 * Keeps the records of waiting requests, because the chunk in which they arrived is valid only
 * during one call. Short records lie side by side in a slab, which each of their requests holds.
 */
export class RecordCopies {
  #slab: Slab | null = null;
  #used = 0;

  /** Makes the request's record valid until its `dropRecord`, and returns the same request. */
  keep(request: PendingRequest): PendingRequest {
    const { bytes, start, end } = request;
    const size = end - start;

    if (size * MIN_RECORDS_PER_SLAB > SLAB_BYTES.value) {
      const kept = slabPool.keep(bytes.subarray(start, end));
      return request.holdRecord(kept.slab, kept.bytes, 0);
    }

    const slab = this.#slabFor(size);
    const { memory } = slab;
    const at = this.#used;
    if (size > MAX_LOOP_COPY_BYTES) {
      bytes.copy(memory, at, start, end);
    } else {
      for (let i = 0; i < size; i++) memory[at + i] = bytes[start + i] as number;
    }
    this.#used += size;

    return request.holdRecord(slab.hold(), memory, at);
  }

  /** The slab that is being filled, with room for `size` bytes from `#used` on. */
  #slabFor(size: number): Slab {
    const slab = this.#slab;
    if (slab !== null && slab.memory.length - this.#used >= size) return slab;

    slab?.release();
    this.#slab = slabPool.take(SLAB_BYTES.value);
    this.#used = 0;
    return this.#slab;
  }
}

/** A write that goes to the leader in another form than its client has sent (`KeeperWrite`). */
export interface TranslatedWrite {
  asMulti(record: Buffer): Buffer;
  writeReply(writer: JuteWriter, txn: Txn, result: ApplyResult): number;
}

/** A request that could not be answered at once. */
export class PendingRequest {
  readonly xid: number;
  /** An OpCode. */
  readonly op: number;
  readonly receivedMs: number;

  /** The request's record is `bytes[start, end)`. A standalone server keeps no copy of writes. */
  bytes: Buffer;
  start: number;
  end: number;

  /**
   * Bytes that this request occupies or will add to the output. They count towards its connection's
   * limit until the request is answered.
   */
  chargeBytes: number;

  /** State in the forwarded-write chart. A read stays in the initial state. */
  state = RECEIVED;

  /** The ErrorCode with which the request is answered instead of being executed; otherwise OK. */
  refusal: number = ErrorCode.OK;

  /** The client's identities at the time of the request. */
  authInfo: readonly Id[] = NO_IDENTITIES;

  /** Set for a write that uses Keeper's extensions. */
  keeperWrite: TranslatedWrite | null = null;

  /** The following request in the queue. */
  next: PendingRequest | null = null;

  /** The slab that contains the record; null while that lies in the received chunk. */
  #slab: Slab | null = null;

  constructor(
    xid: number,
    op: number,
    receivedMs: number,
    bytes: Buffer = NO_BYTES,
    start = 0,
    end = 0,
  ) {
    this.xid = xid;
    this.op = op;
    this.receivedMs = receivedMs;
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.chargeBytes = end - start;
  }

  /** The record now begins at `bytes[start]`, in a slab that is held for this request. */
  holdRecord(slab: Slab, bytes: Buffer, start: number): this {
    this.#slab = slab;
    this.bytes = bytes;
    this.end += start - this.start;
    this.start = start;
    return this;
  }

  /** Lets go of the record's memory, because the record is not needed again. */
  dropRecord(): void {
    this.#slab?.release();
    this.#slab = null;
    this.bytes = NO_BYTES;
    this.start = 0;
    this.end = 0;
  }
}

/**
 * Whether this server can answer the request now: it was never submitted to the ensemble, or the
 * ensemble has answered.
 */
export function isRunnable(request: PendingRequest | null): boolean {
  return request !== null && (request.state === RECEIVED || request.state === SYNCED);
}

/**
 * The waiting requests of one connection, as a linked list, oldest first. The head is normally a
 * request that the ensemble must answer, since a read is executed as soon as nothing precedes it.
 */
export class RequestQueue {
  head: PendingRequest | null = null;
  #tail: PendingRequest | null = null;
  length = 0;

  /** Sum of the requests' `chargeBytes`. */
  chargeBytes = 0;

  /** The part of that sum which belongs to reads. */
  readBytes = 0;

  /** Number of syncs in the queue that the ensemble has not answered. */
  syncs = 0;

  push(request: PendingRequest): void {
    assert(
      request.next === null && request !== this.#tail,
      "A request is put into its connection's queue only once.",
    );

    if (this.#tail === null) {
      this.head = request;
    } else {
      this.#tail.next = request;
    }
    this.#tail = request;

    this.length++;
    this.chargeBytes += request.chargeBytes;
    if (kindOf(request.op) === RequestKind.read) this.readBytes += request.chargeBytes;
  }

  /** Removes and returns the oldest request. The queue must not be empty. */
  shift(): PendingRequest {
    const head = required(
      this.head,
      "A request that is answered is still in its connection's queue.",
    );
    this.head = head.next;
    if (head.next === null) this.#tail = null;

    // A dead request in V8's old generation would otherwise keep all later ones alive.
    head.next = null;

    this.length--;
    this.chargeBytes -= head.chargeBytes;
    if (kindOf(head.op) === RequestKind.read) this.readBytes -= head.chargeBytes;
    return head;
  }

  /**
   * Whether all requests wait for the commit of the txn that moves the session to this connection.
   * A placeholder for that move is then the head of the queue.
   */
  get awaitsMove(): boolean {
    return this.head?.state === MOVE;
  }

  /** Whether a leader may have one of these writes, so that its txn can still arrive. */
  get hasForwardedWrite(): boolean {
    for (let request = this.head; request !== null; request = request.next) {
      if (writeTable.next(request.state, writeTable.events.COMMITTED) !== UNEXPECTED) return true;
    }
    return false;
  }

  /** A copy of the queue, oldest first. */
  requests(): PendingRequest[] {
    const requests: PendingRequest[] = [];
    for (let request = this.head; request !== null; request = request.next) requests.push(request);
    return requests;
  }

  clear(): void {
    this.head = null;
    this.#tail = null;
    this.length = 0;
    this.chargeBytes = 0;
    this.readBytes = 0;
    this.syncs = 0;
  }
}
