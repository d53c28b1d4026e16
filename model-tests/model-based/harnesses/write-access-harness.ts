/**
 * The test harness (see ../replay.ts) for the write-access chart in a real WriteFence, which runs
 * the chart as a compiled table. The harness plays the connection.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { WriteAccessEvent } from "../../../spec/session/write-access.machine.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import type { Clients, SessionConnection } from "../../../src/server/sessions/gate-options.ts";
import { accessTable, WriteFence } from "../../../src/server/sessions/write-access.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness } from "../replay.ts";

const FRESH = { socket: 3, newestSocket: 3, lastZxidSeen: 7, lastMoveZxid: 7 };
const PAYLOADS: Readonly<Record<string, readonly object[]>> = {
  RESUMED: [FRESH, { ...FRESH, newestSocket: 5 }, { ...FRESH, lastZxidSeen: 6 }],
  MOVE_APPLIED: [
    { isOpening: true, appliedMoves: 1, isBusy: true },
    { isOpening: true, appliedMoves: 2, isBusy: false },
    { isOpening: false, appliedMoves: 1, isBusy: false },
    { isOpening: false, appliedMoves: 1, isBusy: true },
  ],
};

/** The events to try in a state. */
export const writeAccessAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) => (PAYLOADS[type] ?? [{}]).map((data) => ({ type, ...data })));

const connectionAt = (socket: number): SessionConnection =>
  ({ socket, writeAccess: accessTable.initial }) as SessionConnection;

export class WriteAccessHarness extends RecordingHarness {
  readonly timers = null;
  readonly #connection = connectionAt(FRESH.socket);
  readonly #fence = new WriteFence({
    oldestUnreadSocket: () => 0,
    end: () => this.outputs.push("fence connection.end"),
  } as unknown as Clients<SessionConnection>);

  /** Each event gets a new session, of which the fence knows only what the event says. */
  #sessionId = 0n as SessionId;

  provoke(event: EventObject): Obstacle {
    this.#sessionId++;
    this.#provoke(event as WriteAccessEvent);
    this.steps.push({ event, to: accessTable.states[this.#connection.writeAccess]! });
    return null;
  }

  #provoke(event: WriteAccessEvent): void {
    const fence = this.#fence;
    const connection = this.#connection;
    const sessionId = this.#sessionId;

    if (event.type === "RESUMED") {
      fence.moved({ sessionId, zxid: event.lastMoveZxid } as Txn, undefined);
      fence.resumed(connectionAt(event.newestSocket), sessionId, event.lastMoveZxid);
      fence.resumed(connection, sessionId, event.lastZxidSeen);
    } else if (event.type === "MOVE_APPLIED") {
      const { isOpening, isBusy, appliedMoves } = event;
      Object.assign(connection, { isOpening, isBusy, appliedMoves: appliedMoves - 1 });
      fence.moved({ sessionId, zxid: 1 } as Txn, connection);
    } else {
      const verdict = fence.send(connection, event);
      if (verdict?.startsWith("write.")) this.outputs.push(`fence ${verdict}`);
    }
  }

  expected({ type }: ChartEffect): readonly string[] {
    return [`fence ${type}`];
  }
}
