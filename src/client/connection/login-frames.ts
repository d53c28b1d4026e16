/**
 * The wire format of a client's SASL login. After the handshake, and before any other request,
 * client and server exchange tokens in requests with the opcode `sasl`. The content of the tokens
 * is up to the mechanism (`ClientLogin`).
 */
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import type { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { ClientLogin } from "../system/digest-login.ts";
import { frame } from "./request.ts";
import { StreamError } from "./request-stream.ts";

const NO_TOKEN = Buffer.alloc(0);

/** Any xid will do, because no other request is pending during a login. */
const LOGIN_XID = 0;

/** One login on one connection. */
export class LoginFrames {
  readonly #login: ClientLogin;

  constructor(login: ClientLogin) {
    this.#login = login;
  }

  /** The frame that begins the login. Its empty token asks the server for a challenge. */
  first(): Buffer {
    return frameOf(NO_TOKEN);
  }

  /**
   * Reads a frame from the server.
   * @returns the next frame to send, the outcome of the login, or "unrelated" if the frame is no
   * part of the login
   * @throws StreamError if the server's token is invalid
   */
  next(reader: JuteReader): Buffer | "complete" | "refused" | "unrelated" {
    if (reader.int() !== LOGIN_XID) return "unrelated";
    reader.long(); // the zxid
    if (reader.int() !== ErrorCode.OK) return "refused";

    const token = reader.buffer() ?? NO_TOKEN;
    try {
      const answer = this.#login.step(token);
      return answer === null ? "complete" : frameOf(answer);
    } catch (error) {
      throw new StreamError(`SASL authentication failed: ${(error as Error).message}`);
    }
  }
}

function frameOf(token: Buffer): Buffer {
  return frame((writer) => {
    writer.int(LOGIN_XID);
    writer.int(OpCode.sasl);
    writer.buffer(token);
  });
}
