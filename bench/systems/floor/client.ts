/** A client of the floor: it gets its replies in the order of its requests. */
import type { Link } from "./link.ts";

export interface Znode {
  data: Buffer;

  /** Nobody reads it. It stands for the digest that a real server keeps. */
  checksum: number;
}

/** The length of a frame, and then the xid, the zxid and the error code. */
const HEADER_BYTES = 20;
const STAT_BYTES = 68;

/** Answered requests are removed from the queue after this many entries. */
const COMPACT_AFTER = 256;

/** A ConnectResponse with a timeout of 30 s, the session id 1, and a password of zeros. */
const GREETING = Buffer.alloc(41);
GREETING.writeInt32BE(GREETING.length - 4, 0);
GREETING.writeInt32BE(30_000, 8);
GREETING.writeInt32BE(1, 16);
GREETING.writeInt32BE(16, 20);

export class Client {
  readonly #link: Link;

  /** The waiting requests from `#head` on: their xids, and the znodes of those that are reads. */
  readonly #xids: number[] = [];
  readonly #znodes: (Znode | null)[] = [];
  #head = 0;

  constructor(link: Link) {
    this.#link = link;
    link.append(GREETING);
  }

  /** A read waits for the client's earlier writes. */
  read(xid: number, znode: Znode, zxid: number): void {
    if (this.#head < this.#xids.length) {
      this.#xids.push(xid);
      this.#znodes.push(znode);
    } else {
      this.reply(xid, znode, zxid);
    }
  }

  awaitWrite(xid: number): void {
    this.#xids.push(xid);
    this.#znodes.push(null);
  }

  /** Replies to the oldest write, and to the reads behind it. */
  written(zxid: number): void {
    const xids = this.#xids;
    const znodes = this.#znodes;
    do {
      this.reply(xids[this.#head]!, znodes[this.#head]!, zxid);
      this.#head++;
    } while (this.#head < xids.length && znodes[this.#head] !== null);

    if (this.#head > COMPACT_AFTER || this.#head === xids.length) {
      xids.splice(0, this.#head);
      znodes.splice(0, this.#head);
      this.#head = 0;
    }
  }

  /** A reply has the size of a real one, and a Stat of zeros. */
  reply(xid: number, znode: Znode | null, zxid: number): void {
    const frameBytes = HEADER_BYTES + (znode === null ? 0 : 4 + znode.data.length) + STAT_BYTES;
    const at = this.#link.reserve(frameBytes);
    const { bytes } = this.#link;

    bytes.writeInt32BE(frameBytes - 4, at);
    bytes.writeInt32BE(xid, at + 4);
    bytes.writeInt32BE(0, at + 8);
    bytes.writeInt32BE(zxid, at + 12);
    bytes.writeInt32BE(0, at + 16);
    bytes.fill(0, at + frameBytes - STAT_BYTES, at + frameBytes);
    if (znode === null) return;

    bytes.writeInt32BE(znode.data.length, at + HEADER_BYTES);
    bytes.set(znode.data, at + HEADER_BYTES + 4);
  }
}
