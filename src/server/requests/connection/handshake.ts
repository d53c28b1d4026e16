/**
 * The first exchange on a client connection: reads the ConnectRequest and writes the
 * ConnectResponse (ZooKeeperServer.processConnectRequest). `SessionOpening` acts on the decision.
 */
import { formatZxid, type SessionId, type Zxid } from "../../../../spec/vocabulary.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import {
  ConnectRequest,
  ConnectResponse,
  type RecordOf,
} from "../../../common/protocol/records.ts";
import { PASSWORD_LENGTH } from "../../../common/protocol/session-password.ts";
import { LENGTH_PREFIX_BYTES } from "./reply.ts";

const NO_SESSION = 0n as SessionId;
const NO_PASSWORD = Buffer.alloc(PASSWORD_LENGTH);

/**
 * The last byte of the handshake. From a client: whether it accepts a read-only server. From a
 * server: whether it is read-only. null: the client is older than 3.4, does not send this byte and
 * does not expect it.
 */
export type ReadOnlyByte = boolean | null;

/** A valid ConnectRequest for an existing session. Its password has not been checked yet. */
export interface ResumeRequest {
  readonly verdict: "reattach";
  readonly readOnly: ReadOnlyByte;
  readonly timeoutMs: number;
  readonly sessionId: SessionId;
  readonly passwd: Buffer | null;
  readonly lastZxidSeen: number;
}

/** What to do with a ConnectRequest. `timeoutMs` is the negotiated session timeout. */
export type HandshakeDecision =
  /** Close the connection without an answer. `reason` is for the log. */
  | { readonly verdict: "drop"; readonly reason: string }
  | { readonly verdict: "create"; readonly readOnly: ReadOnlyByte; readonly timeoutMs: number }
  | ResumeRequest;

/** The range of session timeouts that this server grants. */
export interface SessionTimeoutLimits {
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
}

/** Decodes the ConnectRequest in `bytes[start, end)` and decides about it, without any effect. */
export function judgeConnectRequest(
  bytes: Buffer,
  start: number,
  end: number,
  lastProcessedZxid: Zxid,
  limits: SessionTimeoutLimits,
): HandshakeDecision {
  let request: RecordOf<typeof ConnectRequest>;
  try {
    request = ConnectRequest.read(new JuteReader(bytes, start, end));
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    return {
      verdict: "drop",
      reason:
        "Its first message is not a valid request for a session " +
        `(ConnectRequest): ${error.message}`,
    };
  }
  const { lastZxidSeen, timeOut, sessionId, passwd, readOnly } = request;

  // The client has seen newer data than this server has. Served here, it would go back in time.
  if (lastZxidSeen > lastProcessedZxid) {
    return {
      verdict: "drop",
      reason:
        `The client has seen zxid ${formatZxid(lastZxidSeen as Zxid)}, but this server has ` +
        `only reached ${formatZxid(lastProcessedZxid)}. The client must try another server`,
    };
  }

  const timeoutMs = Math.max(
    limits.minSessionTimeoutMs,
    Math.min(limits.maxSessionTimeoutMs, timeOut),
  );
  if (sessionId === NO_SESSION) return { verdict: "create", readOnly, timeoutMs };
  return { verdict: "reattach", readOnly, timeoutMs, sessionId, passwd, lastZxidSeen };
}

/** Writes the frame that gives a client its session. */
export function writeConnectResponse(
  writer: JuteWriter,
  sessionId: SessionId,
  passwd: Buffer | null,
  timeoutMs: number,
  readOnly: ReadOnlyByte,
): void {
  writeResponse(writer, { protocolVersion: 0, timeOut: timeoutMs, sessionId, passwd, readOnly });
}

/** Writes the frame for a client whose session has ended, or whose password is wrong. */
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
  // The frame begins with its length, which is known only at the end.
  const start = writer.offset;
  writer.int(0);
  ConnectResponse.write(writer, response);
  writer.patchInt(start, writer.offset - start - LENGTH_PREFIX_BYTES);
}

/** What `SessionOpening` knows of one connection, from its first byte to its session. */
export class Handshake {
  /** The bytes received so far, while there are fewer than four; otherwise null. */
  firstBytes: Buffer | null = null;

  /** Whether the first four bytes have arrived, and begin a frame instead of a four-letter word. */
  sendsFrames = false;

  /** Whether the client sent the readOnly byte, and so expects one in the answer (since 3.4). */
  sendsReadOnly = false;

  /**
   * Monotonic time until which requests had to wait for the move, because the client was answered
   * before the move was committed: infinity while they wait, -infinity if none had to.
   */
  heldUntilMs = Number.NEGATIVE_INFINITY;
}

/** By the protocolVersion with which ClickHouse asks for it: a setting that is not supported. */
const SETTINGS_BY_PROTOCOL_VERSION: Readonly<Record<number, string>> = {
  10: "use_compression",
  11: "use_xid_64",
  12: "pass_opentelemetry_tracing_context",
};

/**
 * For the log: what to change in ClickHouse if the ConnectRequest in `bytes[start, end)` asks for
 * another framing of the requests. Otherwise null.
 */
export function unsupportedFraming(bytes: Buffer, start: number, end: number): string | null {
  if (end - start < Int32Array.BYTES_PER_ELEMENT) return null;

  const setting = SETTINGS_BY_PROTOCOL_VERSION[bytes.readInt32BE(start)];
  if (setting === undefined) return null;

  return (
    `ClickHouse asks for ${setting}, which Zoetrope does not support. ` +
    `Set <${setting}> to false in the <zookeeper> section of ClickHouse's configuration`
  );
}
