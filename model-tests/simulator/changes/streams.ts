/**
 * Decodes the bytes of a recorded connection into named messages, so that a difference can be told
 * as "the version in the answer to setData", and not as "byte 52".
 */

import { Frames } from "../../../harness/wire/frames.ts";
import { QuorumStream } from "../../../harness/wire/quorum-stream.ts";
import type { ListenPort } from "../../../src/common/io/inputs-and-effects.ts";
import type { JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import { opName, Xid } from "../../../src/common/protocol/opcodes.ts";
import { ElectionDecoder } from "../../../src/common/protocol/quorum/notification.ts";
import {
  isHeartbeat,
  PacketType,
  packetName,
  type QuorumPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import * as R from "../../../src/common/protocol/records.ts";
import { decodeTxn } from "../../../src/common/protocol/txn.ts";
import { readAnswer, readRequest } from "../oracle/messages.ts";

/** A packet, a request or an answer. */
interface Message {
  /** Such as "PROPOSAL" or "the response to getData". */
  readonly name: string;
  readonly content: object;

  /** Whether it is sent all the time, and so says little about what has led to something. */
  readonly isRoutine?: boolean;
}

type Decode = (chunk: Buffer) => Iterable<Message>;

/** Both directions of a connection, as one server sees them. Each gets its chunks in order. */
export interface Streams {
  received(chunk: Buffer): Message[];
  sent(chunk: Buffer): Message[];
}

export function streamsOf(port: ListenPort, side: "acceptor" | "initiator"): Streams {
  const [received, sent] = decodersOf(port, side);
  return { received: orPlainBytes(received), sent: orPlainBytes(sent) };
}

function decodersOf(port: ListenPort, side: "acceptor" | "initiator"): [Decode, Decode] {
  if (port === "client" || port === "secureClient") return clientDecoders();
  if (port !== "election") return [quorumDecoder(), quorumDecoder()];

  // What this server sends is read by the other side.
  return [electionDecoder(side), electionDecoder(side === "acceptor" ? "initiator" : "acceptor")];
}

/** Faults garble streams on purpose, and a bug may do so too. */
function orPlainBytes(decode: Decode): (chunk: Buffer) => Message[] {
  let isReadable = true;
  return (chunk) => {
    try {
      if (isReadable) return [...decode(chunk)];
    } catch {
      isReadable = false;
    }
    return [{ name: "bytes that are no message", content: { bytes: chunk } }];
  };
}

function quorumDecoder(): Decode {
  const stream = new QuorumStream();
  return function* (chunk) {
    for (const part of stream.read(chunk)) {
      yield Buffer.isBuffer(part)
        ? { name: "a part of a snapshot", content: { bytes: part } }
        : { name: packetName(part.type), content: contentOf(part), isRoutine: isHeartbeat(part) };
    }
  };
}

function contentOf({ type, zxid, data, authinfo }: QuorumPacket): object {
  const hasTxn = type === PacketType.PROPOSAL || type === PacketType.INFORM;
  return {
    zxid,
    ...(data && (hasTxn ? { txn: decodeTxn(Buffer.from(data)) } : { bytes: Buffer.from(data) })),
    ...(authinfo && { authinfo }),
  };
}

function electionDecoder(reader: "acceptor" | "initiator"): Decode {
  const decoder = new ElectionDecoder(reader);
  return function* (chunk) {
    decoder.push(chunk);
    for (let message = decoder.next(); message !== null; message = decoder.next()) {
      if (message.type === "MALFORMED") throw message.error;

      if (message.type === "HEARTBEAT") {
        yield { name: "a heartbeat", content: message.heartbeat, isRoutine: true };
      } else if (message.type === "NOTIFICATION") {
        yield { name: "a vote", content: message.notification };
      } else {
        yield { name: "the initial message of an election channel", content: message.initial };
      }
    }
  };
}

/** Longer than any frame of a run. Four letters, read as a length, are longer still. */
const MAX_FRAME_BYTES = 2 ** 28;

/** An answer does not say what it answers, so both directions share the opcodes by xid. */
function clientDecoders(): [Decode, Decode] {
  const opcodes = new Map<number, number>();

  const request = (reader: JuteReader): Message => {
    const { xid, type } = R.RequestHeader.read(reader);
    opcodes.set(xid, type);

    const { type: _, ...fields } = readRequest(type, reader) ?? { type };
    return { name: opName(type), content: { xid, ...fields }, isRoutine: xid === Xid.ping };
  };

  const answer = (reader: JuteReader): Message => {
    const { xid, zxid, err } = R.ReplyHeader.read(reader);
    if (xid === Xid.notification) {
      const { type: event, ...fields } = R.WatcherEvent.read(reader);
      return { name: "a watch event", content: { event, ...fields, zxid } };
    }

    const opcode = opcodes.get(xid)!;
    const body = readAnswer(opcode, err, reader) ?? { isMalformed: true };
    const content = { xid, err, zxid, ...(typeof body === "object" && body) };
    return { name: `the response to ${opName(opcode)}`, content, isRoutine: xid === Xid.ping };
  };

  return [
    frameDecoder(
      (reader) => ({ name: "a handshake", content: R.ConnectRequest.read(reader) }),
      request,
    ),
    frameDecoder(
      (reader) => ({
        name: "the response to a handshake",
        content: R.ConnectResponse.read(reader),
      }),
      answer,
    ),
  ];
}

type ReadFrame = (reader: JuteReader) => Message;

function frameDecoder(readFirst: ReadFrame, readFurther: ReadFrame): Decode {
  const frames = new Frames();
  let read = readFirst;

  return function* (chunk) {
    for (const reader of frames.of(chunk, MAX_FRAME_BYTES)) {
      yield read(reader);
      read = readFurther;
    }
    if (frames.isBroken) throw new Error("The stream has an impossible length.");
  };
}
