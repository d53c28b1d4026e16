/**
 * The test harness (see ../replay.ts) for the contender chart in a real call of
 * `acquireLock`. A real client talks to a real server, at which a rival holds the lock. The harness
 * plays the application, the rival, the clock and the network, which holds each request back until
 * an event needs its answer.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { AnyMachineSnapshot, EventObject } from "xstate";
import { ScriptedClientRuntime } from "../../../harness/in-memory/scripted-client-runtime.ts";
import {
  type StandaloneClient,
  StandaloneServer,
} from "../../../harness/in-memory/standalone-server.ts";
import * as op from "../../../harness/wire/raw-requests.ts";
import type { ContenderEvent, LossReason } from "../../../spec/recipes/contender.machine.ts";
import { LeaseLost, NoAuth } from "../../../src/client/errors.ts";
import { acquireLock, type Lease } from "../../../src/client/recipes/index.ts";
import { ChartRunner } from "../../../src/common/charts/chart-runner.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { GetChildren2Response } from "../../../src/common/protocol/records.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

const LOCK = "/lock";
const RIVALS_NODE = "rival-lock-0000000000";
const TIMEOUT_MS = 30_000;

/** A lock has one node that Curator recognizes, and one that kazoo does. */
const LOCK_NODES = 2;

/** A confirmation of this age leaves too little of the lease. */
const LATE_MS = TIMEOUT_MS / 2;

/** The clock advances in steps of this length, so that the client can act in between. */
const TICK_MS = 500;

/** A call that has failed waits this long for the removal of its node before it rejects. */
const CLEANUP_WAIT_MS = 1000;

/** More inputs than any event needs. */
const MAX_INPUTS = 50;

/** A word of the message with which a holder learns of each kind of loss. */
const LOSS_WORDS: Readonly<Record<LossReason, string>> = {
  lease: "in time",
  node: "deleted",
  session: "expired",
  refusal: "rejected",
  client: "client has ended",
};

/** The events to try in a state. */
export const contenderAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) => {
    if (type !== "CONFIRMED") return [{ type }];

    const ages = snapshot.matches("contending") ? [0, LATE_MS] : [0];
    return ages.map((ageMs) => ({ type, timeoutMs: TIMEOUT_MS, ageMs }));
  });

/** A request of the client that the network holds back. */
interface HeldRequest {
  readonly xid: number;
  readonly bytes: Buffer;
  readonly sentMs: number;
  readonly isSync: boolean;
}

export class ContenderHarness extends RecordingHarness {
  readonly timers = null;
  readonly #server = new StandaloneServer();
  readonly #rival = this.#server.connect();
  readonly #runtime = new ScriptedClientRuntime("a:1", {
    sessionTimeoutMs: TIMEOUT_MS,
    renewSession: true,
  });

  /** The server's end of the client's connection; null while there is none. */
  #link: StandaloneClient | null = null;
  readonly #held: HeldRequest[] = [];
  /** When the client sent the last sync that has reached the server. */
  #syncSentMs = 0;

  /** The application ends its wait with this, and gets the lease otherwise. */
  readonly #abort = new AbortController();
  #lease: Lease | null = null;
  #waitsForRelease = false;
  #expectsReleaseError = false;

  /** The times of the steps that the chart has not repeated yet, and of the chart's timers. */
  readonly #stepTimesMs: number[] = [];
  readonly #timerDueMs = new Map<string, number>();
  #sideEvents: readonly string[] = [];

  constructor() {
    super();
    this.#rival.one(...op.create(LOCK));
    this.#rival.one(...op.create(`${LOCK}/rival-lock-`, { flags: 3 }));
    this.#transmit();

    // The contender does not expose its chart, so the harness catches it when it starts.
    const { start } = ChartRunner.prototype;
    const observe = (_from: string, event: EventObject, to: string) => this.#onStep(event, to);
    ChartRunner.prototype.start = function (this: ChartRunner<never>): void {
      start.call(this);
      this.onTransition = observe;
    };

    try {
      acquireLock(this.#runtime.zk, LOCK, { signal: this.#abort.signal }).then(
        (lease) => this.#onGranted(lease),
        (error: unknown) => this.#onError(error),
      );
    } finally {
      ChartRunner.prototype.start = start;
    }
  }

  /** Time passes for many events, and a holder renews its lease meanwhile. */
  override mayFollow({ type }: EventObject): boolean {
    return type.startsWith("xstate.after.renewal") || this.#sideEvents.includes(type);
  }

  /** The age of a confirmation depends on the time that has passed; `#onStep` checks it. */
  override payloadIsOpen(type: string): boolean {
    return type === "CONFIRMED";
  }

  environmentKey(): string {
    return this.#held.length > 0 ? "request under way" : "";
  }

  async provoke(event: EventObject, chart: Reference): Promise<Obstacle> {
    this.#sideEvents = [];
    await this.#settle();
    this.#expectsReleaseError = this.#waitsForRelease;

    if (!event.type.startsWith("xstate.after"))
      return this.#provoke(event as ContenderEvent, chart);

    // A holder whose renewal is not answered tries another connection.
    this.#sideEvents = ["DISCONNECTED"];
    if (!this.#timerDueMs.has(event.type)) return "that timer has fired already";
    return this.#until(event.type, () => this.#runtime.advance(TICK_MS));
  }

  async #provoke(event: ContenderEvent, chart: Reference): Promise<Obstacle> {
    const { type } = event;
    switch (event.type) {
      case "CREATED":
      case "NODES_REMOVED":
        return this.#until(type, () => this.#deliverOrWait());

      case "ANSWER_LOST":
        return this.#loseAnswer();

      case "TURN_CAME":
        // The contender gets every chance to take its turn too early.
        while (this.steps.length === 0 && this.#deliver()) await this.#settle();
        this.#remove([RIVALS_NODE]);
        return this.#until(type, () => this.#deliver());

      case "CONFIRMED":
        if (this.#held.length === 0) return "the holder has not asked for a confirmation";
        await this.#wait(event.ageMs);
        return this.#until(type, () => this.#deliver());

      case "NODE_DELETED":
        if (chart.matches("contending.creating") || chart.matches("contending.inDoubt")) {
          return "the contender knows no node of its own";
        }
        if (this.#ownNodes().length === 0) return "the node is gone already";

        // Each node has its own watch.
        this.#sideEvents = [type];
        this.#remove(this.#queue());
        return this.#until(type, () => this.#deliver());

      case "DISCONNECTED":
      case "SESSION_ENDED":
        this.#sideEvents = ["DISCONNECTED", "ANSWER_LOST"];
        await this.#breakConnection({ endsSession: type === "SESSION_ENDED" });
        return null;

      case "REFUSED":
        return this.#refuse(chart);

      case "RELEASE_REQUESTED":
        return this.#release();

      case "CLIENT_ENDED":
        this.#sideEvents = ["DISCONNECTED", "ANSWER_LOST"];
        void this.#runtime.zk.close();
        return this.#until(type, () => this.#dropLink());
    }
  }

  /** Gives inputs until the chart has got the event. If it never does, the replay says so. */
  async #until(type: string, giveInput: () => unknown): Promise<null> {
    const hasHappened = () => this.steps.some(({ event }) => event.type === type);

    await this.#settle();
    for (let i = 0; i < MAX_INPUTS && !hasHappened(); i++) {
      giveInput();
      await this.#settle();
    }
    return null;
  }

  async #wait(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += TICK_MS) {
      this.#runtime.advance(TICK_MS);
      await this.#settle();
    }
  }

  // ---- the application

  async #release(): Promise<Obstacle> {
    if (this.#lease !== null) {
      this.#waitsForRelease = true;
      this.#lease
        .release()
        .catch((error: unknown) => this.#onError(error))
        .finally(() => {
          this.#waitsForRelease = false;
        });
    } else if (this.#abort.signal.aborted) {
      return "the application has given up already";
    } else {
      this.#abort.abort();
    }

    await this.#settle();
    return null;
  }

  #onGranted(lease: Lease): void {
    this.#lease = lease;
    this.outputs.push("application gets the lock");

    const { lost } = lease;
    lost.addEventListener("abort", () => {
      const text = lost.reason instanceof LeaseLost ? lost.reason.message : "";
      const [reason] = Object.entries(LOSS_WORDS).find(([, word]) => text.includes(word)) ?? [];
      this.outputs.push(`application must stop (${reason})`);
    });
  }

  #onError(error: unknown): void {
    // The call has ended, so the application has nothing left to give up.
    this.#abort.abort();
    if (error instanceof NoAuth) this.outputs.push("application gets NoAuth");
  }

  // ---- the network

  /** Lets the client run, and passes on all that need not wait, until nothing moves any more. */
  async #settle(): Promise<void> {
    do {
      await nextTurn();
    } while (this.#transmit());
  }

  /** @returns whether the client has received anything */
  #transmit(): boolean {
    const runtime = this.#runtime;
    if (runtime.socket.state === "connecting") {
      this.#dropLink({ tellsClient: false });
      this.#link = this.#server.accept();
      runtime.accept();
      for (const bytes of this.#takeFrames()) this.#link.send(bytes);
    }

    const link = this.#link;
    if (link === null || runtime.socket.state !== "open") return false;

    // Pings and the watches of a new connection have negative xids, and are not held back.
    for (const bytes of this.#takeFrames()) {
      const xid = bytes.readInt32BE(4);
      const isSync = bytes.readInt32BE(8) === OpCode.sync;
      if (xid < 0) {
        link.send(bytes);
      } else {
        this.#held.push({ xid, bytes, isSync, sentMs: runtime.nowMs });
      }
    }

    const answers = link.received.splice(0);
    for (const bytes of answers) runtime.receive(bytes);
    return answers.length > 0;
  }

  /** The frames that the client has written, each with its length in front. */
  #takeFrames(): Buffer[] {
    this.#runtime.endTurn();

    const { received } = this.#runtime.socket;
    const frames: Buffer[] = [];
    while (received.next()) {
      const length = Buffer.alloc(4);
      length.writeInt32BE(received.end - received.start);
      frames.push(Buffer.concat([length, received.bytes.subarray(received.start, received.end)]));
    }
    return frames;
  }

  /** Passes the oldest request to the server. @returns false if there is none */
  #deliver(): boolean {
    const request = this.#held.shift();
    if (request === undefined) return false;

    if (request.isSync) this.#syncSentMs = request.sentMs;
    this.#link?.send(request.bytes);
    return true;
  }

  /** The contender pauses between its attempts. */
  #deliverOrWait(): void {
    if (!this.#deliver()) this.#runtime.advance(TICK_MS);
  }

  async #awaitRequest(): Promise<void> {
    for (let i = 0; i < MAX_INPUTS && this.#held.length === 0; i++) await this.#wait(TICK_MS);
  }

  /** The server creates the node, and the connection breaks before the answer arrives. */
  async #loseAnswer(): Promise<null> {
    this.#sideEvents = ["DISCONNECTED"];
    await this.#awaitRequest();

    while (this.#deliver()) {}
    await this.#breakConnection({ endsSession: false });
    return null;
  }

  /** Answers the contender's requests with NoAuth. */
  async #refuse(chart: Reference): Promise<Obstacle> {
    if (chart.matches("held") && this.#held.length === 0) return "no request is under way";

    // A call that is refused gives up its place by itself.
    this.#sideEvents = ["RELEASE_REQUESTED"];
    await this.#until("REFUSED", () => {
      const request = this.#held.shift();
      if (request === undefined) {
        this.#runtime.advance(TICK_MS);
      } else {
        this.#runtime.reply(request, { zxid: 0, err: ErrorCode.NOAUTH });
      }
    });

    if (chart.matches("contending")) await this.#wait(CLEANUP_WAIT_MS);
    return null;
  }

  /** Breaks the connection, and waits until the client has a new one. */
  async #breakConnection({ endsSession }: { readonly endsSession: boolean }): Promise<void> {
    const { zk } = this.#runtime;
    const { sessionId } = zk;
    this.#dropLink();

    if (endsSession) {
      const impostor = this.#server.accept();
      impostor.connect({ sessionId });
      impostor.ask(...op.closeSession);
    }

    for (let i = 0; i < MAX_INPUTS && !zk.core.isServing; i++) {
      await this.#settle();
      if (this.#link?.closed) this.#dropLink();
      if (!zk.core.isServing) this.#runtime.advance(TICK_MS / 5);
    }
    await this.#settle();
  }

  #dropLink({ tellsClient = true } = {}): void {
    if (this.#link?.closed === false) this.#link.hangUp();
    this.#link = null;
    this.#held.length = 0;

    if (tellsClient && this.#runtime.socket.state === "open") this.#runtime.disconnect("reset");
  }

  // ---- the server

  /** The names of the lock's children, in the order of their sequence numbers. */
  #queue(): string[] {
    const { body } = this.#rival.one(...op.getChildren(LOCK, false, OpCode.getChildren2));
    const { children } = GetChildren2Response.read(new JuteReader(body));
    return children.toSorted((a, b) => a.slice(-10).localeCompare(b.slice(-10)));
  }

  #ownNodes(): string[] {
    return this.#queue().filter((name) => name !== RIVALS_NODE);
  }

  #remove(names: readonly string[]): void {
    for (const name of names) this.#rival.one(...op.remove(`${LOCK}/${name}`));
  }

  // ---- the comparison

  /** Notes a step, and what the server and the clock show at that moment. */
  #onStep(event: EventObject, to: string): void {
    const { nowMs } = this.#runtime;
    const step = event as ContenderEvent;
    this.steps.push({ event, to });
    this.#stepTimesMs.push(nowMs);

    if (step.type === "CREATED" || step.type === "NODES_REMOVED") {
      this.outputs.push(`queue has ${this.#ownNodes().length} nodes of the contender`);
    } else if (step.type === "TURN_CAME") {
      const isFirst = this.#queue()[0] !== RIVALS_NODE;
      this.outputs.push(`queue begins with the ${isFirst ? "contender" : "rival"}`);
    } else if (step.type === "CONFIRMED" && nowMs - step.ageMs > this.#syncSentMs) {
      this.outputs.push("error: the lease counts from a time after its request was sent");
    } else if (event.type.startsWith("xstate.after")) {
      this.outputs.push(`clock shows ${nowMs} ms`);
    }
  }

  expectedOf({ type }: EventObject, chart: Reference): readonly string[] {
    const dueMs = this.#timerDueMs.get(type);
    this.#timerDueMs.delete(type);

    // The timers that the chart sets count from the time of the object's step.
    const nowMs = this.#stepTimesMs.shift() ?? 0;
    for (const timer of chart.timers) {
      const [id = "", delay] = timer.split(" ");
      if (delay !== "off") this.#timerDueMs.set(id, nowMs + Number(delay));
    }

    switch (type) {
      case "CREATED":
        return [`queue has ${LOCK_NODES} nodes of the contender`];
      case "NODES_REMOVED":
        return ["queue has 0 nodes of the contender"];
      case "TURN_CAME":
        return ["queue begins with the contender"];
      default:
        return dueMs === undefined ? [] : [`clock shows ${dueMs} ms`];
    }
  }

  /** An effect that starts work is checked by the event with which that work must end. */
  expected(effect: ChartEffect, chart: Reference): readonly string[] {
    switch (effect.type) {
      case "caller.grant":
        return ["application gets the lock"];
      case "caller.refuse":
        return !chart.done || this.#expectsReleaseError ? ["application gets NoAuth"] : [];
      case "holder.stop":
        return [`application must stop (${effect["reason"]})`];
      default:
        return [];
    }
  }
}
