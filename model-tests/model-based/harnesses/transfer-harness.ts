/**
 * The test harness (see ../replay.ts) for the leadership-transfer chart in server 3, the
 * leader of a simulated ensemble. Server 1 is the successor. The other servers are frozen, and run
 * only until they have caused the event that the path asks for.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import { ScenarioEnsemble } from "../../../harness/in-memory/scenario-ensemble.ts";
import { connectFrame } from "../../../harness/wire/raw-client.ts";
import type {
  leadershipTransferMachine,
  TransferEvent,
} from "../../../spec/ensemble/leadership-transfer.machine.ts";
import { MAX_COUNTER, makeZxid, type ServerId, type SessionId } from "../../../spec/vocabulary.ts";
import type { Effect } from "../../../src/common/io/inputs-and-effects.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { SimServer } from "../../../src/testing/host/sim-server.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";
import type { Line } from "./isolated-server.ts";

export interface TransferVariant {
  /**
   * Whether server 2 runs, so that the leader has a quorum without its successor. If not, the
   * leader stops without a transfer, and its client has a session so that it does not stop at once.
   */
  readonly dispensable: boolean;
  /** Whether the successor has an election connection when it acknowledges the last txn. */
  readonly connected: boolean;
}

export const TRANSFER_INPUT = {
  self: 3,
  answerLimitMs: 500,
  patienceMs: 2000,
  syncLimitMs: 4000,
} as const;
const SUCCESSOR = 1 as ServerId;
/** Simulated time in which the servers must cause an event. */
const CAUSED_WITHIN_MS = 40;
const CLIENT_SOCKET = 9999;
/**
 * Facts that can become true together with another one. A leader that is stopped orders a transfer
 * itself.
 */
const MAY_FOLLOW = new Set([
  "TRANSFER_ORDERED",
  "ALL_COMMITTED",
  "ELECTION_BEGUN",
  "LEADER_FOUND",
  "QUORUM_UNREACHABLE",
]);

/** The events to try in a state. */
export function transferAlphabet({ dispensable, connected }: TransferVariant) {
  return (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
    listedIn(snapshot).flatMap((type): EventObject[] => {
      if (type === "SUCCESSOR_ACKED") return [{ type, dispensable, connected } as EventObject];
      if (type === "LEADER_FOUND") {
        return [{ type, leader: snapshot.context.refusal === null ? SUCCESSOR : 3 } as EventObject];
      }
      if (type === "STOP") return [{ type, hasSessions: !dispensable } as EventObject];
      if (type !== "TRANSFER_ORDERED") return [{ type }];
      return [
        { type, successor: SUCCESSOR, objection: null } as EventObject,
        { type, successor: 3, objection: "server 3 already leads" } as EventObject,
      ];
    });
}

export class TransferHarness extends RecordingHarness {
  readonly timers = "transfer";
  readonly #ensemble: ScenarioEnsemble;
  readonly #leader: SimServer;
  readonly #dispensable: boolean;
  /**
   * Whether the last txn has been sent, and whether the successor's vote has arrived, in the
   * current transfer.
   */
  #lastSent = false;
  #voted = false;
  #lastLine: Line | null = null;

  constructor({ dispensable, connected }: TransferVariant) {
    super();
    this.#dispensable = dispensable;

    const ensemble = new ScenarioEnsemble({
      seed: 1,
      servers: 3,
      config: "preAllocSize=64",
      network: { minDelayMs: 1, maxDelayMs: 1 },
      disk: { minDelayMs: 1, maxDelayMs: 1 },
      observed: ({ id }, _, effects) => {
        if (id === 3) for (const effect of effects) this.#effect(effect);
      },
      traced: (id, line) => {
        if (id === 3) this.#line(JSON.parse(line) as Line);
      },
    });
    this.#ensemble = ensemble;
    this.#leader = ensemble.server(3);

    ensemble.start();
    this.#run([], () => ensemble.serving().length === 3, 1000);
    if (!dispensable) ensemble.server(2).crash({ losesPower: false });
    this.#run([1, 2], () => false);

    // A client is connected, so that a leader that stops has a connection to wait for.
    const remote = { host: "c1", port: 1 };
    this.#leader.input({
      type: "SOCKET_ACCEPTED",
      socket: CLIENT_SOCKET,
      port: "client",
      remote,
      tls: null,
    });
    if (!dispensable) {
      this.#leader.input({ type: "SOCKET_DATA", socket: CLIENT_SOCKET, chunk: connectFrame() });
      this.#run([1], () => false);
    }

    // The leader replaces a broken election connection within milliseconds, so the harness hides it
    // instead.
    const { member } = this.#leader.server!;
    const reaches = member.reaches.bind(member);
    member.reaches = (id) => reaches(id) && (connected || id !== SUCCESSOR);

    this.#watchRequests();
    this.takeSteps();
    this.takeOutputs();
  }

  get #primary() {
    return this.#leader.server?.member.primary ?? null;
  }

  get #isFollowed(): boolean {
    return this.#leader.server?.member.leaderRole?.follower(SUCCESSOR) !== undefined;
  }

  environmentKey(): string {
    return `${this.#primary !== null} ${this.#isFollowed}`;
  }

  provoke(event: EventObject, chart: Reference<typeof leadershipTransferMachine>): Obstacle {
    const reason = this.#provoke(event as TransferEvent, chart);
    if (reason !== null) return reason;

    // Only the servers that the event needs may run.
    const happened = (): boolean => this.steps.some((step) => step.event.type === event.type);
    const voter = this.#dispensable ? 2 : 1;
    const running = {
      ALL_COMMITTED: [voter],
      SUCCESSOR_ACKED: [1],
      SUCCESSOR_VOTED: [1],
      LEADER_FOUND: [1, 2],
    };
    this.#run(running[event.type as keyof typeof running] ?? [], happened);
    return happened() ? null : "the other servers do not cause this event now";
  }

  /** Gives the leader what starts the event. @returns why it cannot be caused now, or null */
  #provoke(event: TransferEvent, chart: Reference<typeof leadershipTransferMachine>): Obstacle {
    const leader = this.#leader;
    const primary = this.#primary;

    switch (event.type) {
      case "TRANSFER_ORDERED":
        if (primary === null) {
          return "this server does not lead, so it would refuse for that reason";
        }
        if (event.objection === null && !this.#isFollowed) return "the successor does not follow";
        if (primary.broadcast.exhausted) return "the epoch has no zxids left";
        if (chart.matches("running.transfer.idle")) this.#write();
        leader.input({ type: event.type, successor: event.successor });
        return null;

      case "STOP":
        if (chart.matches("running.transfer.idle") && this.#dispensable && this.#isFollowed) {
          return "the leader would choose its successor itself";
        }
        leader.input({ type: "STOP" });
        return null;

      case "LEADER_FOUND":
        return chart.matches("running.transfer.paused")
          ? "other events of the transfer come before this one"
          : null;

      case "COUNTER_EXHAUSTED": {
        // As after four billion writes.
        const last = makeZxid(1, MAX_COUNTER);
        this.#beginTurn();
        primary?.broadcast.resume(
          { ackedUpTo: [], outstanding: [], lastProposed: last, lastCommitted: last },
          [],
        );
        return null;
      }

      case "LEADERSHIP_LOST":
        // Followers must be silent for longer than a transfer lasts before the leader misses its
        // quorum.
        this.#beginTurn();
        leader.server?.member.peer.send({ type: "QUORUM_LOST" });
        return null;

      case "SUCCESSOR_LOST":
      case "SUCCESSOR_UNREACHABLE":
        this.#ensemble.server(1).crash({ losesPower: false });
        return null;

      case "QUORUM_UNREACHABLE":
        if (chart.matches("running.transfer.paused")) {
          return "the leader notices first that it has lost the successor";
        }
        for (const id of [1, 2]) this.#ensemble.server(id).crash({ losesPower: false });
        return null;

      case "CLIENTS_DISCONNECTED":
        leader.input({ type: "SOCKET_CLOSED", socket: CLIENT_SOCKET });
        return null;

      default:
        if (event.type.startsWith("xstate.after.")) {
          leader.input({ type: "TIMER", id: `transfer:${event.type}` });
        }
        return null;
    }
  }

  /** Begins a turn of the leader with an input that does nothing, before a direct call. */
  #beginTurn(): void {
    this.#leader.input({ type: "LISTENING", port: "client" });
  }

  /** A write that stays uncommitted until a follower runs. */
  #write(): void {
    this.#beginTurn();
    const request = {
      sessionId: 0n as SessionId,
      cxid: 0,
      op: OpCode.error,
      body: Buffer.alloc(0),
      authInfo: [],
    };
    this.#primary?.submit({ ...request, owner: 3 as ServerId });
    this.takeOutputs();
  }

  /**
   * Lets these servers run beside the leader until the condition is true and its turn has ended.
   */
  #run(ids: readonly number[], condition: () => boolean, withinMs = CAUSED_WITHIN_MS): void {
    const { clock } = this.#ensemble;
    for (const id of ids) this.#ensemble.server(id).resume();
    const endMs = clock.nowMs + withinMs;
    while (!condition()) {
      if (!clock.next(endMs)) break;
    }

    for (const id of [1, 2]) this.#ensemble.server(id).pause();
    while (clock.next(clock.nowMs)) {
      // Everything that is due at this moment happens.
    }
  }

  /** Records when the leader pauses and resumes its requests. */
  #watchRequests(): void {
    const primary = this.#primary!;
    for (const name of ["pause", "resume"] as const) {
      const original = primary[name].bind(primary);
      primary[name] = () => {
        this.outputs.push(`requests ${name}`);
        original();
      };
    }
  }

  /** Turns a line of the leader's trace into a step or an output. */
  #line(line: Line): void {
    const before = this.#lastLine;
    this.#lastLine = line;
    if (line[1] === "out" && line[3] === "PROPOSAL") {
      const socket = Number(String(line[2]).split(".")[1]);
      this.outputs.push(`proposal ${this.#leader.peers.get(socket)}`);
    }

    if (line[1] !== "step") return;
    const event = line[4] as EventObject;
    if (line[2] === "transfer") {
      this.steps.push({ event, to: line[5] as string });
    } else if (event.type === "LEADERSHIP_TRANSFERRED") {
      this.outputs.push("peer steps down");
    } else if (
      event.type === "NOTIFICATION" &&
      before?.[2] === "transfer" &&
      String(before[3]).includes("settling")
    ) {
      this.outputs.push("election hears the successor");
    }
  }

  #effect(effect: Effect): void {
    if (effect.type === "process.exit") {
      this.outputs.push(`exit ${effect.code}`);
    } else if (effect.type === "unlisten" && effect.port !== "quorum") {
      this.outputs.push(`unlisten ${effect.port}`);
    } else if (effect.type === "timer.set" || effect.type === "timer.clear") {
      const delay = effect.type === "timer.set" ? effect.delayMs : "off";
      if (effect.id.startsWith("transfer:")) this.outputs.push(`timer ${effect.id} ${delay}`);
    } else if (effect.type === "logger.write") {
      const { message, data } = effect.logMessage;
      if (message === "the leadership was not transferred") {
        this.outputs.push(`refusal ${data?.["reason"]}`);
      }
      if (data?.["reason"] === "it is disconnected so that it can be elected as the next leader") {
        this.outputs.push(`disconnected ${data["sid"]}`);
      }
    }
  }

  expectedOf({ type }: EventObject): readonly string[] {
    if (type === "SUCCESSOR_VOTED") this.#voted = true;
    return [];
  }

  expected(
    { type }: ChartEffect,
    chart: Reference<typeof leadershipTransferMachine>,
  ): readonly string[] {
    switch (type) {
      case "requests.pause":
        this.#lastSent = false;
        this.#voted = false;
        return ["requests pause"];
      case "lastTxn.send":
        this.#lastSent = true;
        return ["proposal s1"];
      case "successor.disconnect":
        return ["disconnected 1"];
      case "requests.resume":
        if (String(chart.context["refusal"]).includes("lost the leadership")) return [];
        return [...(this.#lastSent && this.#dispensable ? ["proposal s2"] : []), "requests resume"];
      case "refusal.report":
        return [`refusal ${chart.context["refusal"]}`];
      case "leader.stepDown":
        return ["peer steps down"];
      case "vote.deliver":
        return this.#voted ? ["election hears the successor"] : [];
      case "clientPorts.close":
        return ["unlisten client", "unlisten secureClient"];
      case "server.stop":
        return ["exit 0"];
      default:
        throw new Error(`The harness does not know the effect ${type}.`);
    }
  }

  /** The client may have been disconnected before the server is told to stop. */
  override payloadIsOpen(type: string): boolean {
    return type === "STOP";
  }

  override mayFollow({ type }: EventObject): boolean {
    return MAY_FOLLOW.has(type);
  }
}
