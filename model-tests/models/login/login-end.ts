/**
 * One end of a connection in the login model: production's `QuorumLogin`, with a model of the host
 * and the server around it. The end's state is plain data. `QuorumLogin` cannot be copied, so the
 * state holds its inputs so far, which are executed again for each step.
 */

import type { LoginEnd } from "../../../spec/invariants/login.invariants.ts";
import type { Cryptography } from "../../../src/common/io/cryptography.ts";
import {
  type LoginInput,
  type LoginOutput,
  QuorumLogin,
} from "../../../src/server/auth/quorum-login.ts";
import type { QuorumAuth } from "../../../src/server/config/security/sasl-logins.ts";
import { simCryptography } from "../../../src/testing/host/sim-cryptography.ts";

/** Its random bytes are the same in every run, and differ between ends and between connections. */
const cryptographyOf = (side: LoginEnd["side"], connection: number): Cryptography => ({
  ...simCryptography,
  randomBytes: (count) => Buffer.alloc(count, `${side} ${connection}`),
});

/** States hold bytes as Latin-1 text. */
export const textOf = (bytes: Buffer): string => bytes.toString("latin1");
export const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");

/**
 * The first message on the election port: version and sid, the length of the addresses, and the
 * addresses.
 */
export const INTRODUCTION = `${"\0".repeat(19)}\x03h:1`;
export const MESSAGE = "a vote or a txn";

export type EndInput =
  | Exclude<LoginInput, { bytes: Buffer }>
  | { readonly type: "RECEIVED" | "WRITE"; readonly text: string };

export interface EndState {
  /** The inputs from which the login is restored; null once the chart is in a final state. */
  readonly inputs: readonly EndInput[] | null;

  readonly chart: string;
  readonly timer: string | null;
  /** Whether the server has been told of the connection. */
  readonly announced: boolean;

  /** Whether output and input pass through the login. */
  readonly holdsOutput: boolean;
  readonly holdsInput: boolean;

  /**
   * What the server has written, whether it has closed the connection, and what it has received.
   */
  readonly written: readonly string[];
  readonly finished: boolean;
  readonly received: string;

  /** What is on the wire. */
  readonly sent: readonly string[];
  readonly socket: "open" | "ended" | "destroyed";
}

export const NOT_CONNECTED: EndState = {
  inputs: [],
  chart: "idle",
  timer: null,
  announced: false,
  holdsOutput: false,
  holdsInput: true,
  written: [],
  finished: false,
  received: "",
  sent: [],
  socket: "open",
};

export interface EndOptions {
  readonly side: LoginEnd["side"];
  readonly port: "election" | "quorum";
  /** null: the host does not use a login. */
  readonly auth: QuorumAuth | null;
  readonly connection: number;
}

interface LoginStep {
  readonly outputs: readonly LoginOutput[];
  readonly chart: string;
  readonly done: boolean;
}

const WITHOUT_LOGIN: LoginStep = {
  outputs: [{ type: "connection.announce" }, { type: "input.release", bytes: Buffer.alloc(0) }],
  chart: "no login",
  done: true,
};

/** The steps of one end. Each method returns a new state. */
export class ModelEnd {
  readonly options: EndOptions;
  readonly #steps = new Map<string, LoginStep>();

  constructor(options: EndOptions) {
    this.options = options;
  }

  start(): EndState {
    return this.step(NOT_CONNECTED, {
      type: this.options.side === "accepting" ? "ACCEPTED" : "CONNECTED",
    });
  }

  /** The server writes its next message. */
  write(state: EndState): EndState {
    const { side, port } = this.options;
    const text =
      side === "connecting" && port === "election" && state.written.length === 0
        ? INTRODUCTION
        : MESSAGE;
    const next = { ...state, written: [...state.written, text] };
    return state.holdsOutput
      ? this.step(next, { type: "WRITE", text })
      : { ...next, sent: [...state.sent, text] };
  }

  /** The server closes the connection. */
  finish(state: EndState): EndState {
    const next = { ...state, finished: true };
    return state.holdsOutput ? this.step(next, { type: "FINISH" }) : { ...next, socket: "ended" };
  }

  receive(state: EndState, text: string): EndState {
    return state.holdsInput
      ? this.step(state, { type: "RECEIVED", text })
      : { ...state, received: state.received + text };
  }

  /** Passes an input to the login, and applies its outputs. */
  step(state: EndState, input: EndInput): EndState {
    if (state.inputs === null) return state;

    const inputs = [...state.inputs, input];
    const key = JSON.stringify(inputs);
    const step = this.#steps.get(key) ?? this.#run(inputs);
    this.#steps.set(key, step);

    return step.outputs.reduce(performed, {
      ...state,
      inputs: step.done ? null : inputs,
      chart: step.chart,
    });
  }

  #run(inputs: readonly EndInput[]): LoginStep {
    const { side, port, auth, connection } = this.options;
    if (auth === null) return WITHOUT_LOGIN;

    const login = new QuorumLogin({ auth, port, cryptography: cryptographyOf(side, connection) });
    login.chart.start();

    let outputs: readonly LoginOutput[] = [];
    for (const input of inputs) {
      outputs = login.step(
        "text" in input ? { type: input.type, bytes: bytesOf(input.text) } : input,
      );
    }
    return { outputs, chart: login.chart.state, done: login.chart.done };
  }
}

function performed(state: EndState, output: LoginOutput): EndState {
  switch (output.type) {
    case "socket.write":
      return { ...state, sent: [...state.sent, textOf(output.bytes)] };
    case "socket.end":
      return { ...state, socket: "ended" };
    case "connection.announce":
      return { ...state, announced: true };
    case "output.hold":
    case "output.release":
      return { ...state, holdsOutput: output.type === "output.hold" };
    case "input.release":
      return { ...state, holdsInput: false, received: textOf(output.bytes) };
    case "connection.refuse":
    case "connection.abandon":
      return { ...state, socket: "destroyed" };
    case "timer":
      return { ...state, timer: output.delayMs === null ? null : output.id };
  }
}
