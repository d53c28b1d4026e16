/**
 * One end of the SASL login with which a connection between two servers begins (`quorum.auth.*`;
 * ZooKeeper's SaslQuorumAuthLearner and SaslQuorumAuthServer). The mechanism is DIGEST-MD5: the
 * connecting server asks for a challenge and sends its response, and the accepting server then
 * proves that it knows the password too.
 *
 * The host puts a `QuorumLogin` between the socket and the server until the login is decided. It
 * does no I/O: events and bytes go in, and effects come out. The login chart
 * (spec/ensemble/login.machine.ts) has the phases; this file reads and writes the packets.
 */
import {
  type LoginEffect,
  type LoginEvent,
  type LoginHot,
  loginMachine,
} from "../../../spec/ensemble/login.machine.ts";
import { ChartRunner } from "../../common/charts/chart-runner.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import { type Cryptography, isSameSecret } from "../../common/io/cryptography.ts";
import { answerChallenge, QUORUM_LOGIN } from "../../common/protocol/digest-md5.ts";
import {
  type QuorumAuthPacket,
  QuorumAuthStatus,
  readQuorumAuthPacket,
  writeQuorumAuthPacket,
} from "../../common/protocol/quorum/quorum-auth-packet.ts";
import type { QuorumAuth } from "../config/security/sasl-logins.ts";
import { DigestMd5Login } from "./digest-md5-login.ts";

const NOTHING: Buffer = Buffer.alloc(0);

/**
 * On the election port, the connecting server sends an *introduction* before it logs in: a protocol
 * version (8 bytes), its id (8), the length of its addresses (4), and the addresses.
 */
const INTRODUCTION_BYTES = 20;
const ADDRESSES_LENGTH_OFFSET = 16;
const MAX_INTRODUCTION_BYTES = 4096;

/** Number of random bytes in the nonce that the connecting server adds to its response. */
const CNONCE_BYTES = 30;

export interface QuorumLoginOptions {
  readonly auth: QuorumAuth;
  readonly port: "election" | "quorum";
  readonly cryptography: Cryptography;
}

/**
 * What the host passes to a login. WRITE and FINISH come from this server, which may write to a
 * connection and end it before the login is decided. The others come from the socket and the
 * timers.
 */
export type LoginInput =
  | { readonly type: "ACCEPTED" | "CONNECTED" | "ENDED" | "CLOSED" | "FINISH" }
  /** `bytes` are valid only during the step. */
  | { readonly type: "RECEIVED" | "WRITE"; readonly bytes: Buffer }
  | { readonly type: "TIMER_FIRED"; readonly id: string };

/** What the host must do for a login. The chart describes the effects that are its own. */
export type LoginOutput =
  /** `input.release`: these received bytes are not part of the login, and go to the server. */
  | { readonly type: "socket.write" | "input.release"; readonly bytes: Buffer }
  | { readonly type: "socket.end" | "connection.announce" | "output.hold" | "output.release" }
  | Extract<LoginEffect, { reason: string }>
  /** Starts a timer, or with null, cancels it. */
  | { readonly type: "timer"; readonly id: string; readonly delayMs: number | null };

/** The chart's hot events, which change no state. Each state selects its own handlers for them. */
interface LoginFunctions {
  /** Takes the next message from the received bytes; null if it is incomplete. */
  RECEIVED(): LoginEvent | null;
  WRITE(bytes: Buffer): void;
  FINISH(): void;
}

/** The login of one connection, at the connecting or at the accepting end. */
export class QuorumLogin {
  readonly chart: ChartRunner<typeof loginMachine, LoginEffect, LoginFunctions>;

  /** The effects of the step that is in progress. */
  readonly #outputs: LoginOutput[] = [];

  /** What this server has written during the login. It is sent after the login. */
  readonly #held: LoginOutput[] = [];

  /** Received bytes that have not been parsed yet. */
  #received = NOTHING;

  /** The other server's introduction, which this server gets after the login. */
  #introduction = NOTHING;

  /** This end's answer to the last packet. */
  #token = NOTHING;

  /** At the connecting end: the proof that the accepting end must send for the response. */
  #proof: Buffer | null = null;

  constructor(options: QuorumLoginOptions) {
    const { auth, port } = options;

    this.chart = new ChartRunner(loginMachine, {
      name: "login",
      input: {
        electionPort: port === "election",
        learnerRequireSasl: auth.login !== null,
        serverRequireSasl: auth.required,
      },
      handlers: this.#handlers(options),
      perform: (effect) => this.#perform(effect),
      timer: (id, delayMs) => this.#outputs.push({ type: "timer", id, delayMs }),
      // The socket reports its end after the login too.
      unexpected: () => {},
    });
  }

  /**
   * Handles one input; the chart must have been started. The returned effects are to be performed
   * in order, and may cause further steps.
   */
  step(input: LoginInput): LoginOutput[] {
    const { chart } = this;

    switch (input.type) {
      case "RECEIVED":
        this.#receive(input.bytes);
        break;
      case "WRITE":
        chart.hot.WRITE?.(Buffer.from(input.bytes));
        break;
      case "FINISH":
        chart.hot.FINISH?.();
        break;
      case "TIMER_FIRED":
        chart.fire(input.id);
        break;
      default:
        chart.send({ type: input.type });
    }

    return this.#outputs.splice(0);
  }

  /** Each message may change the state, and with it the handler that reads the next message. */
  #receive(bytes: Buffer): void {
    this.#received = Buffer.concat([this.#received, bytes]);

    let event = this.chart.hot.RECEIVED?.();
    while (event) {
      this.chart.send(event);
      event = this.chart.hot.RECEIVED?.();
    }
  }

  #handlers(options: QuorumLoginOptions): HandlersOf<LoginHot, LoginFunctions> {
    // A server has no identities for ACLs.
    const { auth, cryptography } = options;
    const exchange = new DigestMd5Login(QUORUM_LOGIN, auth.users, () => [], cryptography);

    return {
      "login.readIntroduction": () => this.#readIntroduction(),
      "login.readToken": () => this.#readToken(exchange),
      "login.readAnswer": () => this.#readAnswer(options),
      "output.introduce": (bytes) => {
        this.#outputs.push({ type: "socket.write", bytes });
        this.chart.send({ type: "INTRODUCTION_SENT" });
      },
      "output.keep": (bytes) => this.#held.push({ type: "socket.write", bytes }),
      "output.keepEnd": () => this.#held.push({ type: "socket.end" }),
    };
  }

  /** At the accepting end: sets the introduction aside, to get at the login behind it. */
  #readIntroduction(): LoginEvent | null {
    const received = this.#received;
    if (received.length < INTRODUCTION_BYTES) return null;

    const length = INTRODUCTION_BYTES + received.readUInt32BE(ADDRESSES_LENGTH_OFFSET);
    if (length > MAX_INTRODUCTION_BYTES) return { type: "BAD_INTRODUCTION" };
    if (received.length < length) return null;

    this.#introduction = received.subarray(0, length);
    this.#received = received.subarray(length);
    return { type: "INTRODUCTION" };
  }

  /** At the accepting end: reads the request for a challenge, or the response to the challenge. */
  #readToken(exchange: DigestMd5Login): LoginEvent | null {
    const packet = this.#nextPacket();
    if (packet === null) return null;
    if (packet === "other") return { type: "OTHER_BYTES" };

    const step = exchange.step(packet.token);
    if (step.state === "refused") return { type: "WRONG_RESPONSE", reason: step.reason };

    this.#token = step.reply ?? NOTHING;
    return { type: step.state === "done" ? "RIGHT_RESPONSE" : "LOGIN_REQUEST" };
  }

  /** At the connecting end: reads the challenge, or the verdict about the response. */
  #readAnswer({ auth, cryptography }: QuorumLoginOptions): LoginEvent | null {
    const packet = this.#nextPacket();
    if (packet === null) return null;
    if (packet === "other" || packet.status === QuorumAuthStatus.error) return { type: "REFUSAL" };

    // Anybody can claim success. Only a server that knows the password can send the proof.
    if (packet.status !== QuorumAuthStatus.inProgress) {
      const hasProof = this.#proof !== null && isSameSecret(packet.token, this.#proof);
      return { type: "SUCCESS", proved: hasProof && packet.status === QuorumAuthStatus.success };
    }

    const cnonce = cryptography.randomBytes(CNONCE_BYTES).toString("base64");
    const md5 = (bytes: Uint8Array) => cryptography.hash("md5", bytes);
    const answer =
      auth.login && answerChallenge(packet.token, auth.login, QUORUM_LOGIN, cnonce, md5);
    if (answer === null) return { type: "CHALLENGE", wellFormed: false };

    this.#token = answer.token;
    this.#proof = Buffer.from(answer.confirmation);
    return { type: "CHALLENGE", wellFormed: true };
  }

  /** Takes the next packet. null: it is incomplete. "other": the bytes are not a login packet. */
  #nextPacket(): QuorumAuthPacket | "other" | null {
    const packet = readQuorumAuthPacket(this.#received);
    if (packet !== null && packet !== "other") {
      this.#received = this.#received.subarray(packet.length);
    }

    return packet;
  }

  #perform(effect: LoginEffect): void {
    switch (effect.type) {
      case "request.send":
        this.#sendPacket(QuorumAuthStatus.inProgress, NOTHING);
        return;

      case "challenge.send":
      case "response.send":
        this.#sendPacket(QuorumAuthStatus.inProgress, this.#token);
        return;

      case "success.send":
        this.#sendPacket(QuorumAuthStatus.success, this.#token);
        return;

      case "refusal.send":
        this.#sendPacket(QuorumAuthStatus.error, NOTHING);
        return;

      case "output.release":
        this.#outputs.push({ type: effect.type }, ...this.#held);
        return;

      case "input.release": {
        const bytes = Buffer.concat([this.#introduction, this.#received]);
        this.#outputs.push({ type: effect.type, bytes });
        return;
      }

      default:
        // The host performs all other effects as they are.
        this.#outputs.push(effect as LoginOutput);
    }
  }

  #sendPacket(status: number, token: Buffer): void {
    this.#outputs.push({ type: "socket.write", bytes: writeQuorumAuthPacket(status, token) });
  }
}
