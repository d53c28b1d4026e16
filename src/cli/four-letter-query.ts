/**
 * A client for ZooKeeper's "four-letter words": monitoring commands such as `srvr`, which are sent
 * as plain text to a server's client port. The server answers and closes the connection.
 */
import { connect, isIP, type Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { PATIENT_CONNECT } from "../common/protocol/connect-options.ts";

/** Returns the whole answer. Rejects if the connection fails, or is silent for `timeoutMs`. */
export function askFourLetterWord(
  host: string,
  port: number,
  word: string,
  timeoutMs = 2000,
  tls?: ConnectionOptions,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket =
      tls === undefined
        ? connect({ ...PATIENT_CONNECT, host, port })
        : connectWithTls(host, port, tls);
    socket.setTimeout(timeoutMs, () =>
      socket.destroy(new Error(`nothing arrived within ${timeoutMs} ms`)),
    );

    socket.on(tls === undefined ? "connect" : "secureConnect", () => socket.write(word));
    socket.on("data", (chunk: Buffer) => chunks.push(chunk));
    socket.on("error", reject);
    socket.on("close", () => resolve(Buffer.concat(chunks).toString()));
  });
}

function connectWithTls(host: string, port: number, tls: ConnectionOptions): Socket {
  // Server Name Indication takes only names, not addresses.
  const servername = isIP(host) === 0 ? { servername: host } : {};

  return process
    .getBuiltinModule("node:tls")
    .connect({ rejectUnauthorized: true, ...PATIENT_CONNECT, ...servername, ...tls, host, port });
}

/**
 * The `Mode:` line in the answer to `srvr`, such as "leader" or "follower"; null while the server
 * is not up or not serving.
 */
export async function modeOf(host: string, port: number): Promise<string | null> {
  try {
    const answer = await askFourLetterWord(host, port, "srvr");
    return /^Mode: (.+)$/m.exec(answer)?.[1] ?? null;
  } catch {
    return null;
  }
}
