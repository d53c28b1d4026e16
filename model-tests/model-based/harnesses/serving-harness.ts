/**
 * The test harness (see ../replay.ts) for the serving chart in a real ClientService. That
 * chart decides what happens to clients between two roles of their server, so the harness watches a
 * client that reads after each step.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import { StandaloneServer } from "../../../harness/in-memory/standalone-server.ts";
import type { RawClient } from "../../../harness/wire/raw-client.ts";
import { getData } from "../../../harness/wire/raw-requests.ts";
import type { ServingEvent, servingMachine } from "../../../spec/serving/serving.machine.ts";
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { ChartRunners } from "../../../src/common/charts/chart-runners.ts";
import type { Effects } from "../../../src/common/io/inputs-and-effects.ts";
import { Timers } from "../../../src/common/io/timers.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { makeTxn } from "../../../src/common/protocol/txn.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

/** The events to try in a state. */
export function servingAlphabet(snapshot: AnyMachineSnapshot): readonly EventObject[] {
  const epoch = (snapshot.context.epoch as number | null) ?? 0;
  const payloads: Readonly<Record<string, readonly object[]>> = {
    ROLE_STARTED: [
      { mode: "read-only", epoch: 0 },
      { mode: "leader", epoch: epoch + 1 },
      ...[0, 1, 2].map((later) => ({ mode: "follower", epoch: epoch + later })),
    ],
    LEADER_LOST: [{ keepMs: 1000 }],
  };
  return listedIn(snapshot).flatMap((type) =>
    (payloads[type] ?? [{}]).map((payload) => ({ type, ...payload })),
  );
}

export class ServingHarness extends RecordingHarness {
  readonly timers = "serving";
  readonly #server: StandaloneServer;
  #client: RawClient | null = null;

  constructor(leaderServes: boolean) {
    super();
    let recording = false;
    const charts = new ChartRunners({
      timers: new Timers(
        (id, delayMs) =>
          id.startsWith("serving:") && this.outputs.push(`timer ${id} ${delayMs ?? "off"}`),
      ),
      unexpected: (_, state, event) => this.outputs.push(`unexpected ${event} in ${state}`),
      stepped: (_, __, event, to) => recording && this.steps.push({ event, to }),
    });
    this.#server = new StandaloneServer({ leaderServes }, null, charts, false);
    recording = true;
  }

  provoke(event: EventObject, chart: Reference<typeof servingMachine>): Obstacle {
    const server = this.#server;
    const { state } = chart;

    // Each event meets a client with a session, if the state admits one.
    if (this.#client?.closed !== false) {
      this.#client = state === "serving.open" ? this.#connect() : null;
    }

    const effects: Effects = [];
    if (event.type.startsWith("xstate.after.")) {
      server.service.chart.fire(`serving:${event.type}`);
    } else {
      this.#provoke(event as ServingEvent, effects);
    }
    server.perform(effects);
    server.endTurn();
    this.#observe();
    return null;
  }

  #connect(): RawClient | null {
    const client = this.#server.accept();
    return client.connect() === null ? null : client;
  }

  #provoke(event: ServingEvent, effects: Effects): void {
    const server = this.#server;
    const { service } = server;

    switch (event.type) {
      case "ROLE_STARTED":
        if (event.mode === "read-only") {
          service.openReadOnly(server.serverId);
        } else {
          server.mode = event.mode;
          service.open(server, event.epoch);
        }
        return;
      case "ROLE_ENDING":
        return service.pauseRequests();
      case "LEADER_LOST":
        return service.suspend(event.keepMs);
      case "ROLE_ENDED":
        return service.close(effects);
      case "TXN_APPLIED":
        server.zxid = (server.zxid + 1) as Zxid;
        server.apply(
          makeTxn(0n as SessionId, 0, server.zxid, 0, { type: OpCode.error, err: 0 }, null),
        );
    }
  }

  /**
   * Records whether the client was dropped. A client that stays must get an answer to its read
   * unless the chart holds the output, and only a deviation from that is recorded.
   */
  #observe(): void {
    const client = this.#client;
    if (client === null) return;
    if (client.closed) {
      this.outputs.push("client dropped");
      return;
    }

    const isHeld = this.#server.service.chart.matches("leaderless.output.held");
    const isAnswered = client.ask(...getData("/")).length > 0;
    if (isAnswered === isHeld) this.outputs.push(`client ${isAnswered ? "is" : "is not"} answered`);
  }

  expected({ type }: ChartEffect): readonly string[] {
    return this.#client !== null && (type === "clients.drop" || type === "sessions.drop")
      ? ["client dropped"]
      : [];
  }
}
