import { forwardedWriteMachine } from "../../../../spec/serving/forwarded-write.machine.ts";
import type { Id } from "../../../../spec/vocabulary.ts";
import { assert, required } from "../../../common/assert.ts";
import { compileTable, UNEXPECTED } from "../../../common/charts/compiled-table.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { threshold } from "../../../common/threshold.ts";

export const writeTable = compileTable(forwardedWriteMachine);
const RECEIVED = writeTable.initial;
const MOVE = writeTable.state("move");
const SYNCED = writeTable.state("synced");

const SLAB_BYTES = threshold("kept requests", 65_536, 200);
/** Up to this length, a loop is faster than a native call. */
const SHORT_BYTES = 64;

/**
 * Copies of waiting requests, stored consecutively in slabs, because allocating memory for each
 * would cost more than copying.
 */
export class KeptBytes {
  #slab: Buffer = NOTHING;
  #used = 0;

  /**
   * Gives the request a copy of its record, because the received chunk is valid only during the
   * call.
   */
  keep(request: PendingRequest): PendingRequest {
    const { bytes, start, end } = request;
    const size = end - start;
    if (this.#slab.length - this.#used < size) {
      this.#slab = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES.value, size));
      this.#used = 0;
    }
    const at = this.#used;
    if (size > SHORT_BYTES) {
      bytes.copy(this.#slab, at, start, end);
    } else {
      for (let i = 0; i < size; i++) this.#slab[at + i] = bytes[start + i] as number;
    }
    this.#used += size;
    request.bytes = this.#slab;
    request.start = at;
    request.end = at + size;
    return request;
  }
}

const NOTHING = Buffer.alloc(0);
const NOBODY: readonly Id[] = [];

/** A request that could not be answered at once. */
export class PendingRequest {
  readonly xid: number;
  /** OpCode. */
  readonly op: number;
  readonly receivedMs: number;
  /** Its record is `bytes[start, end)`. A standalone server keeps no copy of writes. */
  bytes: Buffer;
  start: number;
  end: number;
  /**
   * Bytes that this request uses or will add to the output; they count for its connection until the
   * answer.
   */
  charge: number;
  /**
   * Microseconds that it will take (see cost.ts): to answer a read, to apply a long write; 0 for
   * all others.
   */
  work = 0;
  /** State in the forwarded-write chart. */
  state = RECEIVED;
  /** ErrorCode of the answer, if the request is not executed; otherwise OK. */
  refusal: number = ErrorCode.OK;
  /** The client's identities at the time of the request. */
  authInfo: readonly Id[] = NOBODY;
  next: PendingRequest | null = null;

  constructor(
    xid: number,
    op: number,
    receivedMs: number,
    bytes: Buffer = NOTHING,
    start = 0,
    end = 0,
  ) {
    this.xid = xid;
    this.op = op;
    this.receivedMs = receivedMs;
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.charge = end - start;
  }

  /** Lets go of the received chunk, if the record is not needed again. */
  dropRecord(): void {
    this.bytes = NOTHING;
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
 * The waiting requests of one session, in order. The first one is always a request that the
 * ensemble answers, since reads are executed as soon as nothing precedes them.
 */
export class RequestQueue {
  head: PendingRequest | null = null;
  #tail: PendingRequest | null = null;
  length = 0;
  /** Sum of the charges. */
  charge = 0;
  /** Sum of the work, which is done at once when the preceding write is applied. */
  work = 0;
  /** Number of incomplete syncs in the queue. */
  syncs = 0;

  push(request: PendingRequest): void {
    assert(request.next === null && request !== this.#tail, "A request is queued once.");
    if (this.#tail === null) {
      this.head = request;
    } else {
      this.#tail.next = request;
    }
    this.#tail = request;
    this.length++;
    this.charge += request.charge;
    this.work += request.work;
  }

  shift(): PendingRequest {
    const head = required(this.head, "Only a request that waits is answered.");
    this.head = head.next;
    if (head.next === null) this.#tail = null;
    // Otherwise the garbage collector would keep every later request, too, once this one has moved
    // to the old generation.
    head.next = null;
    this.length--;
    this.charge -= head.charge;
    this.work -= head.work;
    return head;
  }

  /** Whether all requests wait for the commit of the session's move to this connection. */
  get awaitsMove(): boolean {
    return this.head?.state === MOVE;
  }

  /** Whether a leader may have one of these writes. */
  get hasForwardedWrite(): boolean {
    for (let request = this.head; request !== null; request = request.next) {
      if (writeTable.next(request.state, writeTable.events.COMMITTED) !== UNEXPECTED) return true;
    }
    return false;
  }

  /** All requests, oldest first. */
  requests(): PendingRequest[] {
    const requests: PendingRequest[] = [];
    for (let request = this.head; request !== null; request = request.next) requests.push(request);
    return requests;
  }

  clear(): void {
    this.head = null;
    this.#tail = null;
    this.length = 0;
    this.charge = 0;
    this.work = 0;
    this.syncs = 0;
  }
}
