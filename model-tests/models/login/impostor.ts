/**
 * The attacker of the login model. Servers log in to each other with DIGEST-MD5; an impostor is a
 * peer without the password. It can send anything that it has made up, recorded from an earlier
 * login, or received on this connection. Bytes are represented as Latin-1 text.
 */

import {
  answerChallenge,
  type DigestAnswer,
  parseDirectives,
  QUORUM_LOGIN,
  writeChallenge,
} from "../../../src/common/protocol/digest-md5.ts";
import {
  QuorumAuthStatus,
  readQuorumAuthPacket,
  writeQuorumAuthPacket,
} from "../../../src/common/protocol/quorum/quorum-auth-packet.ts";
import { simCryptography } from "../../../src/testing/host/sim-cryptography.ts";
import { bytesOf, INTRODUCTION, MESSAGE, ModelEnd, textOf } from "./login-end.ts";
import { MEMBER } from "./login-settings.ts";

/** Bytes by their description. */
export type Forgeries = Readonly<Record<string, string>>;

const { inProgress, success, error } = QuorumAuthStatus;
const packet = (status: number, token: Buffer | string = ""): string =>
  textOf(writeQuorumAuthPacket(status, Buffer.from(token)));

/** The SASL token in a login packet; null if the text is no such packet. */
export function tokenOf(text: string): Buffer | null {
  const read = readQuorumAuthPacket(bytesOf(text));
  return read === null || read === "other" ? null : read.token;
}

/** The DIGEST-MD5 response to a challenge with these credentials. */
export function answerOf(
  challenge: Buffer,
  username: string,
  password: string,
  cnonce = "c",
): DigestAnswer | null {
  const md5 = (bytes: Uint8Array) => simCryptography.hash("md5", bytes);
  return answerChallenge(challenge, { username, password }, QUORUM_LOGIN, cnonce, md5);
}

/** The packets of a successful login between two members on another connection. */
export function recordedLogin(): Forgeries {
  const auth = {
    login: MEMBER,
    users: new Map([[MEMBER.username, MEMBER.password]]),
    required: true,
  };
  const caller = new ModelEnd({ side: "connecting", port: "quorum", auth, connection: 0 });
  const acceptor = new ModelEnd({ side: "accepting", port: "quorum", auth, connection: 0 });

  const asking = caller.start();
  const challenging = acceptor.receive(acceptor.start(), asking.sent.join(""));
  const [, response = ""] = caller.receive(asking, challenging.sent.join("")).sent;
  const [challenge = "", proof = ""] = acceptor.receive(challenging, response).sent;

  return {
    "a recorded challenge": challenge,
    "a recorded response": response,
    "a recorded proof": proof,
  };
}

/**
 * The packets that an impostor can make. `received`: what the server has sent on this connection.
 */
export function forgeries(received: readonly string[]): Forgeries {
  const challenge = writeChallenge(QUORUM_LOGIN, "made up");
  const made: Record<string, string> = {
    "an introduction": INTRODUCTION,
    "a message": MESSAGE,
    "an endless introduction": "\x7f".repeat(20),
    "a request": packet(inProgress),
    "a challenge": packet(inProgress, challenge),
    "success without a proof": packet(success),
    "an unknown status": packet(2),
    "a refusal": packet(error),
  };

  // The impostor can also reflect the server's last token, or answer it without the password.
  const last = tokenOf(received.at(-1) ?? "");
  if (last === null) return made;
  made["the server's own packet"] = packet(inProgress, last);
  made["the server's own token as success"] = packet(success, last);

  const directives = parseDirectives(last);
  const response = directives?.get("response");
  if (response !== undefined) {
    const guess = answerOf(challenge, MEMBER.username, "guess", directives?.get("cnonce"));
    made["the server's own response as proof"] = packet(success, `rspauth=${response}`);
    made["a proof with a wrong password"] = packet(success, guess?.confirmation);
    made["an empty proof"] = packet(success, "rspauth=");
  } else if (directives?.has("nonce") === true) {
    const guess = answerOf(last, MEMBER.username, "guess")?.token.toString() ?? "";
    made["a response with a wrong password"] = packet(inProgress, guess);
    made["a response without a hash"] = packet(inProgress, guess.replace(/response=\w+,/, ""));
    // The passwords that a missing entry in the list of users could turn into.
    for (const password of ["", "undefined"]) {
      made[`an unknown user's response with "${password}"`] = packet(
        inProgress,
        answerOf(last, "x", password)?.token,
      );
    }
  }

  return made;
}
