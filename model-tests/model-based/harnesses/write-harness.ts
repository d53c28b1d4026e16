/**
 * The test harness (see ../replay.ts) for the forwarded-write chart in a real
 * ClientService, which runs the chart as a compiled table. The chart follows one request that a
 * server forwards to its leader, across changes of the leader. The harness plays the client and the
 * leaders.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import {
  chartsWithoutTimers,
  type StandaloneClient,
  StandaloneServer,
} from "../../../harness/in-memory/standalone-server.ts";
import { getData, setData, sync } from "../../../harness/wire/raw-requests.ts";
import type { ForwardedWriteEvent } from "../../../spec/serving/forwarded-write.machine.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { writeTable } from "../../../src/server/requests/connection/request-queue.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness } from "../replay.ts";

/** What the server has when the request arrives. */
export type WriteVariant = "a leader" | "no leader" | "a read-only role";

/** The events to try in a state. */
export const writeAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).map((type) => ({ type }));

export class WriteHarness extends RecordingHarness {
  readonly timers = null;
  readonly #charts = chartsWithoutTimers();
  readonly #server = new StandaloneServer({}, null, this.#charts, false);
  readonly #variant: WriteVariant;
  readonly #sessionId: SessionId;
  #client: StandaloneClient;
  #epoch = 1;
  #hasLeader = true;
  #isWrite = false;
  #isAnswered = false;
  /** Gives the request to the leader that got it last, which then answers it. */
  #execute: (() => void) | null = null;
  /** Whether a leader has got the request in the current epoch, and in the current role. */
  #submittedInEpoch = false;
  #submittedInRole = false;

  constructor(variant: WriteVariant) {
    super();
    this.#variant = variant;

    const server = this.#server;
    server.mode = "follower";
    if (variant === "a read-only role") {
      server.service.openReadOnly(server.serverId);
    } else {
      server.service.open(server, this.#epoch);
    }

    this.#client = server.accept();
    this.#sessionId = this.#client.connect({ readOnly: true })!.sessionId as SessionId;

    // The request reaches the leader only when the path says so.
    for (const name of ["submit", "sync"] as const) {
      const original = server[name].bind(server);
      server[name] = (request) => this.#submitted(() => original(request));
    }
    if (variant === "no leader") this.#provoke({ type: "LEADER_LOST" });
  }

  provoke(event: EventObject): Obstacle {
    // The compiled table does not report its steps, but each step asks the table for its effects.
    const { effects } = writeTable;
    writeTable.effects = (from, column) => {
      const type = Object.keys(writeTable.events)[column]!;
      this.steps.push({ event: { type }, to: writeTable.states[writeTable.next(from, column)]! });
      return effects.call(writeTable, from, column);
    };

    try {
      const reason = this.#provoke(event as ForwardedWriteEvent);
      this.#server.endTurn();
      if (reason === null) this.#observe(event);
      return reason;
    } finally {
      writeTable.effects = effects;
    }
  }

  #provoke({ type }: ForwardedWriteEvent): Obstacle {
    const { service } = this.#server;
    switch (type) {
      case "WRITE_QUEUED":
      case "SYNC_QUEUED":
        this.#isWrite = type === "WRITE_QUEUED";
        this.#client.pipeline([this.#isWrite ? setData("/", "x") : sync("/")]);
        return null;

      case "MOVE_QUEUED":
        if (this.#variant !== "a leader")
          return "a session can be confirmed only while there is a leader";
        this.#server.revalidates = false;
        this.#client = this.#server.accept();
        this.#client.connect({ sessionId: this.#sessionId });
        this.#charts.timers.fire(`client.${this.#client.socket}:move`);
        this.#server.endTurn();
        if (this.#client.connectResponse() === null)
          this.outputs.push("error: the client is not answered");
        this.#client.pipeline([getData("/")]);
        this.#submittedInRole = true;
        return null;

      case "MOVE_CONFIRMED":
        service.sessions.revalidated(this.#sessionId, true);
        return null;

      case "LEADER_PRESENT":
      case "ANSWERED_HERE":
        return "this event comes only in the same step as the request";

      case "LEADER_LOST":
        this.#hasLeader = false;
        service.suspend(1000);
        return null;

      case "EPOCH_CHANGED":
      case "EPOCH_CONTINUED":
        this.#hasLeader = true;
        this.#submittedInRole = false;
        this.#submittedInEpoch &&= type === "EPOCH_CONTINUED";
        if (type === "EPOCH_CHANGED") this.#epoch++;
        service.open(this.#server, this.#epoch);
        return null;

      case "COMMITTED":
      case "SYNCED":
        this.#execute?.();
        // Output is held while the history of the next leader arrives.
        if (!this.#hasLeader) {
          this.#epoch++;
          service.open(this.#server, this.#epoch);
        }
        return null;

      case "CONNECTION_ENDED":
        this.#client.hangUp();
        return null;
    }
  }

  #submitted(execute: () => void): void {
    this.outputs.push("leader gets the request");
    if (this.#isWrite && this.#submittedInEpoch) {
      this.outputs.push("error: a write is submitted twice in one epoch");
    }
    this.#submittedInEpoch = true;
    this.#submittedInRole = true;
    this.#execute = execute;
  }

  /** Records what the client sees, and as an error what no version of the chart may do. */
  #observe({ type }: EventObject): void {
    const client = this.#client;
    for (const _ of client.replies()) {
      this.#isAnswered = true;
      this.outputs.push("client gets a reply");
    }
    if (client.closed && type !== "CONNECTION_ENDED") this.outputs.push("client is disconnected");

    if (this.#hasLeader && !client.closed && !this.#isAnswered && !this.#submittedInRole) {
      this.outputs.push("error: the request waits for nobody");
    }

    const mayCommit =
      type === "MOVE_QUEUED" || (this.#isWrite && this.#submittedInEpoch && !this.#isAnswered);
    // When a role starts, the server stops waiting for the txns of closed connections.
    if (type !== "EPOCH_CONTINUED" && this.#server.service.isEverythingAnswered === mayCommit) {
      this.outputs.push(`error: the server ${mayCommit ? "has forgotten" : "still expects"} a txn`);
    }
  }

  expected({ type }: ChartEffect): readonly string[] {
    if (type === "connection.end") return ["client is disconnected"];
    return type === "request.submit" && this.#variant !== "a read-only role"
      ? ["leader gets the request"]
      : [];
  }

  expectedOf({ type }: EventObject): readonly string[] {
    return ["COMMITTED", "SYNCED", "ANSWERED_HERE", "MOVE_CONFIRMED"].includes(type)
      ? ["client gets a reply"]
      : [];
  }

  override mayFollow({ type }: EventObject): boolean {
    return ["LEADER_PRESENT", "ANSWERED_HERE", "CONNECTION_ENDED"].includes(type);
  }
}
