/**
 * A minimal socket loop: answers each frame with the same bytes and its xid, with one write per
 * read. It has no session, no tree and no parsing beyond the frame, so no server on Node can be
 * faster.
 */
import { readFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";

const VALUE_BYTES = 1024;
const STAT_BYTES = 68;
const GREETING_BYTES = 41;
const SESSION_TIMEOUT_MS = 30_000;

/** Length, header (xid, zxid, err), the value with its length, and the stat. */
const REPLY_BYTES = 4 + 16 + 4 + VALUE_BYTES + STAT_BYTES;
/** Offset of the xid in a reply. */
const XID_OFFSET = 4;
const SRVR = "Mode: standalone\n";

/** The answer to every request: a getData reply of 1 KB. */
function replyTemplate(): Buffer {
  const reply = Buffer.alloc(REPLY_BYTES, 1);
  reply.writeInt32BE(REPLY_BYTES - 4, 0);
  reply.writeInt32BE(0, 16);
  reply.writeInt32BE(VALUE_BYTES, 20);
  return reply;
}

function greeting(): Buffer {
  const bytes = Buffer.alloc(GREETING_BYTES);
  bytes.writeInt32BE(GREETING_BYTES - 4, 0);
  bytes.writeInt32BE(SESSION_TIMEOUT_MS, 8);
  bytes.writeInt32BE(1, 16);
  bytes.writeInt32BE(16, 20);
  return bytes;
}

/** Number of complete frames, and the end of the last one. */
function framesIn(bytes: Buffer): { readonly count: number; readonly end: number } {
  let count = 0;
  let end = 0;
  while (bytes.length - end >= 4 && bytes.length - end >= 4 + bytes.readInt32BE(end)) {
    end += 4 + bytes.readInt32BE(end);
    count++;
  }
  return { count, end };
}

const config = readFileSync(process.argv[2] ?? "", "utf8");
const port = Number(/^clientPort=(\d+)$/m.exec(config)?.[1]);
const template = replyTemplate();

function serve(socket: Socket): void {
  let greeted = false;
  let rest: Buffer | null = null;
  socket.setNoDelay(true);
  socket.on("error", () => socket.destroy());
  socket.on("data", (chunk) => {
    if (!greeted) {
      if (chunk.length === 4 && chunk.toString("latin1") === "srvr") return void socket.end(SRVR);
      greeted = true;
      socket.write(greeting());
      return;
    }
    const bytes: Buffer = rest === null ? chunk : Buffer.concat([rest, chunk]);
    const { count, end } = framesIn(bytes);
    rest = end === bytes.length ? null : Buffer.from(bytes.subarray(end));
    if (count === 0) return;
    const replies = Buffer.allocUnsafe(count * REPLY_BYTES);
    for (let i = 0, at = 0; i < count; i++, at += 4 + bytes.readInt32BE(at)) {
      template.copy(replies, i * REPLY_BYTES);
      bytes.copy(replies, i * REPLY_BYTES + XID_OFFSET, at + 4, at + 8);
    }
    socket.write(replies);
  });
}

createServer(serve).listen({ host: "127.0.0.1", port, backlog: 4096 });
process.once("SIGTERM", () => process.exit(0));
