import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import {
  ConnectRequest,
  ConnectResponse,
  type RecordOf,
} from "../../../common/protocol/records.ts";
import { PASSWORD_LENGTH } from "../../../common/protocol/session-password.ts";

const NO_SESSION = 0n as SessionId;
const NO_PASSWORD = Buffer.alloc(PASSWORD_LENGTH);

/**
 * The last byte of the handshake. From a client: whether it accepts a read-only server. From a
 * server: whether it is read-only. null: the client is older than 3.4, does not send this byte and
 * does not expect it.
 */
export type ReadOnlyByte = boolean | null;

/** What to do with a ConnectRequest (ZooKeeperServer.processConnectRequest). Times in ms. */
export type HandshakeDecision =
  /** Close without an answer. */
  | { readonly verdict: "drop"; readonly reason: string }
  | { readonly verdict: "create"; readonly readOnly: ReadOnlyByte; readonly timeoutMs: number }
  | {
      readonly verdict: "reattach";
      readonly readOnly: ReadOnlyByte;
      readonly timeoutMs: number;
      readonly sessionId: SessionId;
      readonly passwd: Buffer | null;
      readonly lastZxidSeen: number;
    };

export interface GreetingLimits {
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
}

export function judgeConnectRequest(
  bytes: Buffer,
  start: number,
  end: number,
  lastProcessedZxid: Zxid,
  limits: GreetingLimits,
): HandshakeDecision {
  let request: RecordOf<typeof ConnectRequest>;
  try {
    request = ConnectRequest.read(new JuteReader(bytes, start, end));
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    return { verdict: "drop", reason: `The first frame is not a ConnectRequest: ${error.message}` };
  }
  const { lastZxidSeen, timeOut, sessionId, passwd, readOnly } = request;
  // The client has seen newer data than this server has, so it must not be served here (C4).
  if (lastZxidSeen > lastProcessedZxid) {
    return {
      verdict: "drop",
      reason: `The client has seen zxid ${lastZxidSeen}, this server ${lastProcessedZxid}`,
    };
  }
  const timeoutMs = Math.max(
    limits.minSessionTimeoutMs,
    Math.min(limits.maxSessionTimeoutMs, timeOut),
  );
  if (sessionId === 0n) return { verdict: "create", readOnly, timeoutMs };
  return { verdict: "reattach", readOnly, timeoutMs, sessionId, passwd, lastZxidSeen };
}

/** Writes the frame that contains a client's session. */
export function writeConnectResponse(
  writer: JuteWriter,
  sessionId: SessionId,
  passwd: Buffer | null,
  timeoutMs: number,
  readOnly: ReadOnlyByte,
): void {
  writeResponse(writer, { protocolVersion: 0, timeOut: timeoutMs, sessionId, passwd, readOnly });
}

/** The frame for a client whose session has ended or belongs to another client. */
export function writeSessionRefusal(writer: JuteWriter, readOnly: ReadOnlyByte): void {
  writeResponse(writer, {
    protocolVersion: 0,
    timeOut: 0,
    sessionId: NO_SESSION,
    passwd: NO_PASSWORD,
    readOnly,
  });
}

function writeResponse(writer: JuteWriter, response: RecordOf<typeof ConnectResponse>): void {
  const at = writer.offset;
  writer.int(0);
  ConnectResponse.write(writer, response);
  writer.patchInt(at, writer.offset - at - 4);
}

/** What `SessionOpening` knows of one connection, from its first byte to its session. */
export class Handshake {
  /** Bytes received before the first four are complete. */
  firstBytes: Buffer | null = null;
  /** Whether the first four bytes were checked and are not a four-letter word. */
  greeted = false;
  /** Whether the session was created for this connection, rather than continued by the client. */
  createsSession = false;
  /** The client sent the readOnly byte, so it expects one in the answer (3.4 and later). */
  sendsReadOnly = false;
  /**
   * Moves of its session that were applied since it asked for the session. One of them is its own.
   */
  moves = 0;
  /** Monotonic time in ms until which its requests have waited for its move. */
  heldUntilMs = Number.NEGATIVE_INFINITY;
}
