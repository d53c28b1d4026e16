/**
 * A fake server that shows the bench what sockets alone cost in Node: `node bare-socket-server.ts
 * ZOO_CFG`. It answers each frame with the same getData reply and the frame's xid, with one write
 * per read. It has no session, no tree and no parsing beyond the frame, so no server on Node can be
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

/** The answer to the four-letter word with which the bench waits for a server to start. */
const SRVR = "Mode: standalone\n";

/** The answer to every request: a getData reply of 1 KB. */
function replyTemplate(): Buffer {
  const reply = Buffer.alloc(REPLY_BYTES, 1);
  reply.writeInt32BE(REPLY_BYTES - 4, 0); // the length of the frame
  reply.writeInt32BE(0, 16); // no error
  reply.writeInt32BE(VALUE_BYTES, 20);
  return reply;
}

/** A ConnectResponse that grants a session. */
function greeting(): Buffer {
  const bytes = Buffer.alloc(GREETING_BYTES);
  bytes.writeInt32BE(GREETING_BYTES - 4, 0); // the length of the frame
  bytes.writeInt32BE(SESSION_TIMEOUT_MS, 8);
  bytes.writeInt32BE(1, 16); // the lower half of the session id
  bytes.writeInt32BE(16, 20); // the length of the password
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
  let isConnected = false;

  /** The start of a frame whose end has not arrived yet. */
  let rest: Buffer | null = null;

  socket.setNoDelay(true);
  socket.on("error", () => socket.destroy());
  socket.on("data", (chunk: Buffer) => {
    if (!isConnected) {
      if (chunk.length === 4 && chunk.toString("latin1") === "srvr") {
        socket.end(SRVR);
      } else {
        isConnected = true;
        socket.write(greeting());
      }
      return;
    }

    const bytes: Buffer = rest === null ? chunk : Buffer.concat([rest, chunk]);
    const { count, end } = framesIn(bytes);
    rest = end === bytes.length ? null : Buffer.from(bytes.subarray(end));
    if (count === 0) return;

    const replies = Buffer.allocUnsafe(count * REPLY_BYTES);
    let frameStart = 0;
    for (let i = 0; i < count; i++) {
      template.copy(replies, i * REPLY_BYTES);
      bytes.copy(replies, i * REPLY_BYTES + XID_OFFSET, frameStart + 4, frameStart + 8);
      frameStart += 4 + bytes.readInt32BE(frameStart);
    }
    socket.write(replies);
  });
}

createServer(serve).listen({ host: "127.0.0.1", port, backlog: 4096 });
process.once("SIGTERM", () => process.exit(0));
