/**
 * Requests encoded before the load starts: sessions send parts of a ring of frames, so that sending costs the load
 * generator very little.
 */

import { type SessionId, ZERO_ZXID } from "../../spec/vocabulary.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { ConnectRequest, CreateRequest, GetDataRequest, SetDataRequest } from "../../src/common/protocol/records.ts";
import { Random } from "../../src/testing/random.ts";

export const ROOT = "/bench";
export const OPEN_ACL = [{ perms: 31, scheme: "world", id: "anyone" }];
const PASSWORD_BYTES = 16;

/** Number of requests in a ring. Rings of small requests are longer, so that reads cover many znodes. */
const READS_IN_RING = 4096;
const MIXED_IN_RING = 1024;
const LEAST_IN_RING = 128;
const BYTES_IN_RING = 16 * 2 ** 20;

/** The requests of a load. */
export interface Mix {
  /** Percentage of getData, 0 to 100; the rest are setData. */
  readonly readPercent: number;
  readonly valueBytes: number;
  /** Number of znodes that are read and written: `ROOT`/000000 … */
  readonly nodes: number;
}

/** Consecutive frames; frame i extends from `offsets[i]` to `offsets[i + 1]` and has xid i. */
export interface RequestRing {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
  readonly length: number;
  /** 1 for each frame that is a write. */
  readonly writes: Uint8Array;
}

export function nodePath(index: number): string {
  return `${ROOT}/${String(index).padStart(6, "0")}`;
}

/** Reads and writes in a pseudo-random order that depends only on the seed. */
export function mixedRing({ readPercent, valueBytes, nodes }: Mix, seed: number): RequestRing {
  const random = new Random(seed);
  const value = dataOf(valueBytes);
  const length = readPercent === 100 ? Math.max(READS_IN_RING, Math.ceil(nodes / 4)) : writesInRing(valueBytes);
  return ring(length, (writer, xid) => {
    const path = nodePath(random.below(nodes));
    // Evenly distributed, so that short runs have the right percentage too.
    const reads = Math.floor(((xid + 1) * readPercent) / 100) > Math.floor((xid * readPercent) / 100);
    writer.int(reads ? OpCode.getData : OpCode.setData);
    if (reads) GetDataRequest.write(writer, { path, watch: false });
    else SetDataRequest.write(writer, { path, data: value, version: -1 });
    return !reads;
  });
}

/** Creates `ROOT` and its children. */
export function preparingRing({ valueBytes, nodes }: Mix): RequestRing {
  const value = dataOf(valueBytes);
  return ring(nodes + 1, (writer, xid) => {
    const path = xid === 0 ? ROOT : nodePath(xid - 1);
    writer.int(OpCode.create);
    CreateRequest.write(writer, { path, data: value, acl: OPEN_ACL, flags: 0 });
    return true;
  });
}

/** Number of requests with a value in a ring. */
export function writesInRing(valueBytes: number): number {
  return Math.max(LEAST_IN_RING, Math.min(MIXED_IN_RING, Math.floor(BYTES_IN_RING / valueBytes)));
}

/** The credentials with which a client continues its session. */
export interface SessionTicket {
  readonly sessionId: SessionId;
  readonly passwd: Buffer;
}

const NO_SESSION: SessionTicket = { sessionId: 0n as SessionId, passwd: Buffer.alloc(PASSWORD_BYTES) };

export function connectFrame(timeoutMs: number, { sessionId, passwd } = NO_SESSION): Buffer {
  const writer = new JuteWriter();
  writer.int(0);
  ConnectRequest.write(writer, {
    protocolVersion: 0,
    lastZxidSeen: ZERO_ZXID,
    timeOut: timeoutMs,
    sessionId,
    passwd,
    readOnly: false,
  });
  writer.patchInt(0, writer.offset - 4);
  return writer.take();
}

export function closeFrame(xid: number): Buffer {
  const writer = new JuteWriter();
  for (const int of [8, xid, OpCode.closeSession]) writer.int(int);
  return writer.take();
}

/** `body` writes the request's type and record, and returns whether it is a write. */
export function ring(length: number, body: (writer: JuteWriter, xid: number) => boolean): RequestRing {
  const writer = new JuteWriter();
  const offsets = new Uint32Array(length + 1);
  const writes = new Uint8Array(length);
  for (let xid = 0; xid < length; xid++) {
    const at = writer.offset;
    writer.int(0);
    writer.int(xid);
    if (body(writer, xid)) writes[xid] = 1;
    writer.patchInt(at, writer.offset - at - 4);
    offsets[xid + 1] = writer.offset;
  }
  return { bytes: writer.take(), offsets, length, writes };
}

/** A single request as a frame. */
export function frame(xid: number, type: number, write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter();
  for (const int of [0, xid, type]) writer.int(int);
  write(writer);
  writer.patchInt(0, writer.offset - 4);
  return writer.take();
}

/** Data without runs of zeros, so that nothing on the way can compress or skip them. */
export function dataOf(bytes: number): Buffer {
  return new Random(bytes + 1).bytes(bytes);
}
