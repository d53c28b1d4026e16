/**
 * One end of a login between servers, controlled by the login chart: bytes and events in, effects
 * out.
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
/** Version, sid and length, followed by the addresses. */
const INTRODUCTION_BYTES = 20;
const MAX_INTRODUCTION_BYTES = 4096;

export interface QuorumLoginOptions {
  readonly auth: QuorumAuth;
  readonly port: "election" | "quorum";
  readonly cryptography: Cryptography;
}

export type LoginInput =
  | { readonly type: "ACCEPTED" | "CONNECTED" | "ENDED" | "CLOSED" | "FINISH" }
  /** `bytes` are valid only during the step. */
  | { readonly type: "RECEIVED" | "WRITE"; readonly bytes: Buffer }
  | { readonly type: "TIMER_FIRED"; readonly id: string };

export type LoginOutput =
  | { readonly type: "socket.write" | "input.release"; readonly bytes: Buffer }
  | { readonly type: "socket.end" | "connection.announce" | "output.hold" | "output.release" }
  | Extract<LoginEffect, { reason: string }>
  | { readonly type: "timer"; readonly id: string; readonly delayMs: number | null };

interface LoginFunctions {
  /** Takes the next message from the received bytes; null if it is incomplete. */
  RECEIVED(): LoginEvent | null;
  WRITE(bytes: Buffer): void;
  FINISH(): void;
}

export class QuorumLogin {
  readonly chart: ChartRunner<typeof loginMachine, LoginEffect, LoginFunctions>;
  readonly #outputs: LoginOutput[] = [];
  readonly #held: LoginOutput[] = [];
  #received = NOTHING;
  #introduction = NOTHING;
  /** This end's answer to the last packet. */
  #token = NOTHING;
  /** The proof that the accepting end owes for this end's response. */
  #proof: Buffer | null = null;

  constructor(options: QuorumLoginOptions, machine = loginMachine) {
    const { auth, port } = options;
    this.chart = new ChartRunner(machine, {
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
   * Start the chart first. The effects are to be performed in order, and may cause further steps.
   */
  step(input: LoginInput): LoginOutput[] {
    const { chart } = this;
    if (input.type === "RECEIVED") {
      this.#received = Buffer.concat([this.#received, input.bytes]);
      for (let event = chart.hot.RECEIVED?.(); event; event = chart.hot.RECEIVED?.()) {
        chart.send(event);
      }
    } else if (input.type === "WRITE") {
      chart.hot.WRITE?.(Buffer.from(input.bytes));
    } else if (input.type === "FINISH") {
      chart.hot.FINISH?.();
    } else if (input.type === "TIMER_FIRED") {
      chart.fire(input.id);
    } else {
      chart.send({ type: input.type });
    }
    return this.#outputs.splice(0);
  }

  #handlers({ auth, cryptography }: QuorumLoginOptions): HandlersOf<LoginHot, LoginFunctions> {
    const exchange = new DigestMd5Login(QUORUM_LOGIN, auth.users, () => [], cryptography);
    return {
      "login.readIntroduction": () => {
        const received = this.#received;
        const length =
          INTRODUCTION_BYTES +
          (received.length < INTRODUCTION_BYTES ? 0 : received.readUInt32BE(16));
        if (length > MAX_INTRODUCTION_BYTES) return { type: "BAD_INTRODUCTION" };
        if (received.length < length) return null;
        this.#introduction = received.subarray(0, length);
        this.#received = received.subarray(length);
        return { type: "INTRODUCTION" };
      },
      "login.readToken": () => {
        const packet = this.#nextPacket();
        if (packet === null) return null;
        if (packet === "other") return { type: "OTHER_BYTES" };
        const step = exchange.step(packet.token);
        if (step.state === "refused") return { type: "WRONG_RESPONSE", reason: step.reason };
        this.#token = step.reply ?? NOTHING;
        return { type: step.state === "done" ? "RIGHT_RESPONSE" : "LOGIN_REQUEST" };
      },
      "login.readAnswer": () => {
        const packet = this.#nextPacket();
        if (packet === null) return null;
        if (packet === "other" || packet.status === QuorumAuthStatus.error) {
          return { type: "REFUSAL" };
        }
        if (packet.status !== QuorumAuthStatus.inProgress) {
          const fits = this.#proof !== null && isSameSecret(packet.token, this.#proof);
          return { type: "SUCCESS", proved: fits && packet.status === QuorumAuthStatus.success };
        }
        const cnonce = cryptography.randomBytes(30).toString("base64");
        const md5 = (bytes: Uint8Array) => cryptography.hash("md5", bytes);
        const answer =
          auth.login && answerChallenge(packet.token, auth.login, QUORUM_LOGIN, cnonce, md5);
        if (answer === null) return { type: "CHALLENGE", wellFormed: false };
        this.#token = answer.token;
        this.#proof = Buffer.from(answer.confirmation);
        return { type: "CHALLENGE", wellFormed: true };
      },
      "output.introduce": (bytes) => {
        this.#outputs.push({ type: "socket.write", bytes });
        this.chart.send({ type: "INTRODUCTION_SENT" });
      },
      "output.keep": (bytes) => this.#held.push({ type: "socket.write", bytes }),
      "output.keepEnd": () => this.#held.push({ type: "socket.end" }),
    };
  }

  #nextPacket(): QuorumAuthPacket | "other" | null {
    const packet = readQuorumAuthPacket(this.#received);
    if (packet !== null && packet !== "other") {
      this.#received = this.#received.subarray(packet.length);
    }
    return packet;
  }

  #perform(effect: LoginEffect): void {
    const outputs = this.#outputs;
    const send = (status: number, token: Buffer): void =>
      void outputs.push({ type: "socket.write", bytes: writeQuorumAuthPacket(status, token) });
    switch (effect.type) {
      case "request.send":
        return send(QuorumAuthStatus.inProgress, NOTHING);
      case "challenge.send":
      case "response.send":
        return send(QuorumAuthStatus.inProgress, this.#token);
      case "success.send":
        return send(QuorumAuthStatus.success, this.#token);
      case "refusal.send":
        return send(QuorumAuthStatus.error, NOTHING);
      case "output.release":
        return void outputs.push({ type: effect.type }, ...this.#held);
      case "input.release":
        return void outputs.push({
          type: effect.type,
          bytes: Buffer.concat([this.#introduction, this.#received]),
        });
      default:
        outputs.push(effect as LoginOutput);
    }
  }
}
