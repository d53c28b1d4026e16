/**
 * One of the floor's three servers. A write is forwarded to the leader, synced by two servers, and
 * applied in order. Between servers, a txn is the frame of its request, with the number of its
 * client in place of the xid. An acknowledgement or a commit is a _note_: a frame with only a zxid.
 */
import type { Socket } from "node:net";
import { crc32 } from "node:zlib";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { Client, type Znode } from "./client.ts";
import { LENGTH_BYTES, Link } from "./link.ts";
import { Log } from "./log.ts";

/** Offsets in a request. Its path and its data each begin with their length. */
const XID_AT = 4;
const OP_AT = 8;
const PATH_AT = 16;

const NOTE_BYTES = 8;

export class Replica {
  readonly #log: Log;
  readonly #tree = new Map<string, Znode>();
  readonly #clients = new Map<number, Client>();
  #lastClient: number;

  /** null at the leader. */
  #leader: Link | null = null;
  readonly #followers: Link[] = [];

  /** At the leader: what it has synced itself, and then what each follower has. */
  readonly #durable = [0, 0, 0];
  #applied = 0;

  #linksWithOutput: Link[] = [];
  #isTurnEnding = false;

  constructor(id: number, logFile: string) {
    this.#lastClient = id << 24;
    this.#log = new Log(logFile, (zxid) => {
      if (this.#leader === null) {
        this.#acknowledged(0, zxid);
      } else {
        sendNote(this.#leader, zxid);
      }
      this.#endTurnSoon();
    });
  }

  addClient(socket: Socket): Link {
    const link = this.#linkOf(socket);
    const number = ++this.#lastClient;
    socket.on("close", () => this.#clients.delete(number));

    // The first frame is the ConnectRequest.
    link.onFrame = () => {
      const client = new Client(link);
      this.#clients.set(number, client);
      link.onFrame = (bytes, start, end) => this.#request(client, number, bytes, start, end);
    };
    return link;
  }

  addFollower(socket: Socket): Link {
    const link = this.#linkOf(socket);
    const place = this.#followers.push(link);

    link.onFrame = (bytes, start, end) => {
      if (end - start === NOTE_BYTES) {
        this.#acknowledged(place, bytes.readInt32BE(start + LENGTH_BYTES));
      } else {
        this.#append(bytes, start, end);
      }
    };
    return link;
  }

  follow(socket: Socket): Link {
    this.#leader = this.#linkOf(socket);

    this.#leader.onFrame = (bytes, start, end) => {
      if (end - start === NOTE_BYTES) {
        this.#apply(bytes.readInt32BE(start + LENGTH_BYTES));
      } else {
        this.#append(bytes, start, end);
      }
    };
    return this.#leader;
  }

  #request(client: Client, number: number, bytes: Buffer, start: number, end: number): void {
    const xid = bytes.readInt32BE(start + XID_AT);
    const op = bytes.readInt32BE(start + OP_AT);

    if (op === OpCode.getData) {
      client.read(xid, this.#tree.get(pathOf(bytes, start))!, this.#applied);
    } else if (op === OpCode.setData || op === OpCode.create) {
      client.awaitWrite(xid);
      bytes.writeInt32BE(number, start + XID_AT);
      if (this.#leader === null) {
        this.#append(bytes, start, end);
      } else {
        this.#leader.append(bytes.subarray(start, end));
      }
    } else {
      client.reply(xid, null, this.#applied);
    }
  }

  /** Logs a txn, and proposes it to the followers, if there are any. */
  #append(bytes: Buffer, start: number, end: number): void {
    const txn = this.#log.append(bytes, start, end);
    for (const follower of this.#followers) follower.append(txn);
    this.#endTurnSoon();
  }

  #acknowledged(place: number, zxid: number): void {
    this.#durable[place] = zxid;
    const committed = this.#durable.toSorted((one, other) => one - other)[1]!;
    if (committed <= this.#applied) return;

    for (const follower of this.#followers) sendNote(follower, committed);
    this.#apply(committed);
  }

  #apply(committed: number): void {
    const { memory } = this.#log;

    while (this.#applied < committed) {
      const start = this.#log.offsetOf(++this.#applied);
      const path = pathOf(memory, start);
      const dataAt = start + PATH_AT + path.length + LENGTH_BYTES;
      const dataBytes = memory.readInt32BE(dataAt - LENGTH_BYTES);

      const znode = this.#tree.getOrInsertComputed(path, emptyZnode);
      if (znode.data.length !== dataBytes) znode.data = Buffer.allocUnsafeSlow(dataBytes);
      memory.copy(znode.data, 0, dataAt, dataAt + dataBytes);
      znode.checksum = crc32(znode.data);

      this.#clients.get(memory.readInt32BE(start + XID_AT))?.written(this.#applied);
    }
  }

  #linkOf(socket: Socket): Link {
    return new Link(socket, (link) => {
      this.#linksWithOutput.push(link);
      this.#endTurnSoon();
    });
  }

  /** All txns of a turn of the event loop share a sync, and all output of a link shares a write. */
  #endTurnSoon(): void {
    if (this.#isTurnEnding) return;

    this.#isTurnEnding = true;
    setImmediate(() => {
      const links = this.#linksWithOutput;
      this.#linksWithOutput = [];
      this.#isTurnEnding = false;

      this.#log.flush();
      for (const link of links) link.send();
    });
  }
}

function emptyZnode(): Znode {
  return { data: Buffer.alloc(0), checksum: 0 };
}

function pathOf(bytes: Buffer, start: number): string {
  const pathAt = start + PATH_AT;
  return bytes.toString("latin1", pathAt, pathAt + bytes.readInt32BE(pathAt - LENGTH_BYTES));
}

function sendNote(link: Link, zxid: number): void {
  const at = link.reserve(NOTE_BYTES);
  link.bytes.writeInt32BE(NOTE_BYTES - LENGTH_BYTES, at);
  link.bytes.writeInt32BE(zxid, at + LENGTH_BYTES);
}
