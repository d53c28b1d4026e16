/**
 * Frames of a SASL login (opcode 102), exchanged after the handshake and before all other requests.
 */
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import type { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { ClientLogin } from "../system/digest-login.ts";
import { frame } from "./request.ts";
import { StreamError } from "./request-stream.ts";

const NO_TOKEN = Buffer.alloc(0);
/** No other request is pending during a login. */
const LOGIN_XID = 0;

export class LoginFrames {
  readonly #login: ClientLogin;

  constructor(login: ClientLogin) {
    this.#login = login;
  }

  first(): Buffer {
    return frameOf(NO_TOKEN);
  }

  /**
   * Returns the next frame to send, or the outcome.
   * @throws StreamError if the server's answer is invalid
   */
  next(reader: JuteReader): Buffer | "complete" | "refused" | "unrelated" {
    if (reader.int() !== LOGIN_XID) return "unrelated";
    reader.long();
    if (reader.int() !== ErrorCode.OK) return "refused";
    const token = reader.buffer() ?? NO_TOKEN;
    try {
      const answer = this.#login.step(token);
      return answer === null ? "complete" : frameOf(answer);
    } catch (error) {
      throw new StreamError(`SASL login: ${(error as Error).message}`);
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
