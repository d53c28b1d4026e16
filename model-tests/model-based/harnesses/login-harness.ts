/**
 * The test harness (see ../replay.ts) for the login chart in a real QuorumLogin, the SASL
 * login with which a connection between two servers begins. The harness plays the other end and the
 * server behind the login, and compares the packets and effects.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { LeavesOf } from "../../../spec/chart-states.ts";
import type {
  LoginEvent,
  LoginSettings,
  loginMachine,
} from "../../../spec/ensemble/login.machine.ts";
import { QUORUM_LOGIN, writeChallenge } from "../../../src/common/protocol/digest-md5.ts";
import {
  QuorumAuthStatus,
  writeQuorumAuthPacket,
} from "../../../src/common/protocol/quorum/quorum-auth-packet.ts";
import {
  type LoginInput,
  type LoginOutput,
  QuorumLogin,
} from "../../../src/server/auth/quorum-login.ts";
import { simCryptography } from "../../../src/testing/host/sim-cryptography.ts";
import { answerOf } from "../../models/login/impostor.ts";
import { bytesOf, INTRODUCTION, MESSAGE } from "../../models/login/login-end.ts";
import { MEMBER } from "../../models/login/login-settings.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

const { inProgress, success, error } = QuorumAuthStatus;
const packet = (status: number, token: Buffer | string = "") =>
  writeQuorumAuthPacket(status, Buffer.from(token));

/**
 * With `simCryptography`, both ends always choose this nonce, so all packets are known in advance.
 */
const NONCE = simCryptography.randomBytes(30).toString("base64");
const CHALLENGE = writeChallenge(QUORUM_LOGIN, NONCE);
const ANSWER = answerOf(CHALLENGE, MEMBER.username, MEMBER.password, NONCE);

/** The bytes of each packet, by the effect that sends it. */
const PACKETS: Readonly<Record<string, Buffer>> = {
  "request.send": packet(inProgress),
  "challenge.send": packet(inProgress, CHALLENGE),
  "response.send": packet(inProgress, ANSWER?.token),
  "success.send": packet(success, ANSWER?.confirmation),
  "refusal.send": packet(error),
};

const PAYLOADS: Readonly<Record<string, readonly object[]>> = {
  WRONG_RESPONSE: [{ reason: 'SASL user "zk" has a wrong password' }],
  CHALLENGE: [{ wellFormed: true }, { wellFormed: false }],
  SUCCESS: [{ proved: true }, { proved: false }],
};

/** The events to try in a state. */
export const loginAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) =>
    (PAYLOADS[type] ?? [{}]).map((payload) => ({ type, ...payload })),
  );

export class LoginHarness extends RecordingHarness {
  readonly timers = "login";
  readonly #login: QuorumLogin;
  /** The outputs for what the server has written, which the login must hold back until it ends. */
  readonly #held: string[] = [];
  /** What the other end has sent for the server, which the login must keep until then. */
  #kept = "";

  constructor({ electionPort, learnerRequireSasl, serverRequireSasl }: LoginSettings) {
    super();
    const users = new Map([[MEMBER.username, MEMBER.password]]);
    const auth = { login: learnerRequireSasl ? MEMBER : null, users, required: serverRequireSasl };
    this.#login = new QuorumLogin({
      auth,
      port: electionPort ? "election" : "quorum",
      cryptography: simCryptography,
    });
    this.#login.chart.start();
    this.#login.chart.onTransition = (_, event, to) => this.steps.push({ event, to });
  }

  provoke(event: EventObject, { state }: Reference<typeof loginMachine>): Obstacle {
    const input = event.type.startsWith("xstate.after.")
      ? ({ type: "TIMER_FIRED", id: `login:${event.type}` } as const)
      : this.#inputFor(event as LoginEvent, state);
    if (typeof input === "string") return input;

    this.outputs.push(...this.#login.step(input).map(describe));
    return input.type === "TIMER_FIRED" && this.steps.length === 0
      ? "the timer has fired already"
      : null;
  }

  /** @returns the input that causes the event, or the reason why there is none */
  #inputFor(event: LoginEvent, state: LeavesOf<typeof loginMachine>): LoginInput | string {
    const received = (bytes: Buffer | undefined) =>
      ({ type: "RECEIVED", bytes: bytes ?? Buffer.alloc(0) }) as const;
    const kept = (text: string) => {
      this.#kept += text;
      return received(bytesOf(text));
    };

    switch (event.type) {
      case "ACCEPTED":
      case "CONNECTED":
      case "ENDED":
      case "CLOSED":
        return { type: event.type };
      case "RECEIVED":
        return received(undefined);
      case "WRITE":
      case "INTRODUCTION_SENT":
        if (state === "connecting.introducing") {
          return { type: "WRITE", bytes: bytesOf(INTRODUCTION) };
        }
        this.#held.push(describe({ type: "socket.write", bytes: bytesOf(MESSAGE) }));
        return { type: "WRITE", bytes: bytesOf(MESSAGE) };
      case "FINISH":
        this.#held.push("out socket.end");
        return { type: "FINISH" };
      case "INTRODUCTION":
        return kept(INTRODUCTION);
      case "BAD_INTRODUCTION":
        return received(Buffer.alloc(20, 0x7f));
      case "OTHER_BYTES":
        return state === "accepting.awaitingIntroduction"
          ? "in this state, any bytes are read as the introduction"
          : kept(MESSAGE);
      case "LOGIN_REQUEST":
        return received(PACKETS["request.send"]);
      case "RIGHT_RESPONSE":
        return received(PACKETS["response.send"]);
      case "WRONG_RESPONSE":
        return received(packet(inProgress, answerOf(CHALLENGE, MEMBER.username, "guess")?.token));
      case "CHALLENGE":
        return received(event.wellFormed ? PACKETS["challenge.send"] : packet(inProgress, "?"));
      case "SUCCESS":
        if (!event.proved) return received(packet(success, "rspauth=0"));
        return state === "connecting.awaitingProof"
          ? received(PACKETS["success.send"])
          : "the login has not yet reached the step that proves the password";
      case "REFUSAL":
        return received(PACKETS["refusal.send"]);
    }
  }

  override mayFollow({ type }: EventObject): boolean {
    return type === "INTRODUCTION_SENT";
  }

  expectedOf({ type }: EventObject): readonly string[] {
    return type === "INTRODUCTION_SENT"
      ? [describe({ type: "socket.write", bytes: bytesOf(INTRODUCTION) })]
      : [];
  }

  expected(effect: ChartEffect): readonly string[] {
    const bytes = PACKETS[effect.type];
    if (bytes !== undefined) return [describe({ type: "socket.write", bytes })];
    if (effect.type === "input.release") {
      return [describe({ type: effect.type, bytes: bytesOf(this.#kept) })];
    }
    return [
      describe(effect as LoginOutput),
      ...(effect.type === "output.release" ? this.#held : []),
    ];
  }
}

function describe(output: LoginOutput): string {
  if (output.type === "timer") return `timer ${output.id} ${output.delayMs ?? "off"}`;
  if ("bytes" in output) {
    return `out ${output.type} ${JSON.stringify(output.bytes.toString("latin1"))}`;
  }
  return "reason" in output ? `out ${output.type} ${output.reason}` : `out ${output.type}`;
}
