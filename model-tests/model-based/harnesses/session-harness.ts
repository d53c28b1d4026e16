/**
 * The test harness (see ../replay.ts) for the session chart in a real SessionTracker. The
 * tracker runs the chart as a compiled table, in which a session's state is an integer.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { StateOf } from "../../../spec/chart-states.ts";
import type { SessionEvent, sessionMachine } from "../../../spec/session/session.machine.ts";
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { errorName } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { makeTxn } from "../../../src/common/protocol/txn.ts";
import { SessionTracker } from "../../../src/server/sessions/session-tracker.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

const SESSION = 77n as SessionId;
const TIMEOUT_MS = 6000;
const TICK_MS = 2000;

/** The events to try in a state. */
export const sessionAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).map((type) => ({ type }));

export class SessionHarness extends RecordingHarness {
  readonly timers = null;
  readonly #tracker: SessionTracker;
  #owner = 1 as ServerId;
  #nowMs = 0;

  constructor() {
    super();
    this.#tracker = new SessionTracker({
      tickTimeMs: TICK_MS,
      unexpected: (state, event) => this.outputs.push(`unexpected ${event} in ${state}`),
    });
    this.#tracker.create(SESSION, TIMEOUT_MS, this.#owner, this.#nowMs);
  }

  provoke(event: EventObject, chart: Reference): Obstacle {
    const reason = this.#provoke(event as SessionEvent);

    // The compiled table does not report its steps, so the state after the event is compared.
    if (reason === null && chart.hot(event.type) === undefined) {
      this.steps.push({ event, to: this.#state });
    }
    return reason;
  }

  get #state(): string {
    return (
      [...this.#tracker.views()][0]?.state ?? ("closed" satisfies StateOf<typeof sessionMachine>)
    );
  }

  #provoke({ type }: SessionEvent): Obstacle {
    const tracker = this.#tracker;
    switch (type) {
      case "SESSION_OPENED":
      case "SESSION_CLOSED": {
        const op = type === "SESSION_OPENED" ? OpCode.createSession : OpCode.closeSession;
        const body =
          op === OpCode.createSession
            ? { type: op, timeOut: TIMEOUT_MS }
            : { type: op, paths: null };
        tracker.applied(makeTxn(SESSION, 0, 1 as Zxid, 0, body as never, null));
        if (this.#state === "closed") this.outputs.push("tracker forgets the session");
        return null;
      }

      case "KEPT_LOCAL":
        tracker.keepLocal(SESSION);
        return null;

      case "UPGRADED":
        tracker.upgrade(SESSION);
        return null;

      case "TOUCHED":
        this.#nowMs += 100;
        this.outputs.push(`touched ${tracker.touch(SESSION, TIMEOUT_MS, this.#nowMs)}`);
        return null;

      case "WRITE":
        // One write from the server that owns the session, and one from another server.
        this.outputs.push(`write ${errorName(tracker.check(SESSION, this.#owner))}`);
        this.outputs.push(`write ${errorName(tracker.check(SESSION, 9 as ServerId))}`);
        return null;

      case "REATTACHED":
        tracker.revalidate(SESSION, TIMEOUT_MS, this.#owner, this.#nowMs);
        return null;

      case "MOVED":
        // The session alternates between the servers 1 and 2.
        this.#owner = (3 - this.#owner) as ServerId;
        tracker.revalidate(SESSION, TIMEOUT_MS, this.#owner, this.#nowMs);
        return null;

      case "CLOSE_PREPARED":
        tracker.setClosing(SESSION);
        return null;

      case "DEADLINE_PASSED": {
        const before = this.#deadlineMs;
        if (before <= this.#nowMs) return "the session's deadline has passed already";
        this.#nowMs = before + TICK_MS;
        for (const id of tracker.expire(this.#nowMs)) {
          this.outputs.push(`tracker asks to close the session ${id}`);
        }
        return null;
      }
    }
  }

  get #deadlineMs(): number {
    return [...this.#tracker.views()][0]?.deadlineMs ?? 0;
  }

  expected(effect: ChartEffect): readonly string[] {
    return effect.type === "session.requestClose"
      ? [`tracker asks to close the session ${SESSION}`]
      : ["tracker forgets the session"];
  }

  expectedOf({ type }: EventObject): readonly string[] {
    return type === "TOUCHED" ? ["touched false"] : [];
  }

  expectedHot(handler: string): readonly string[] {
    return handler === "session.touch" ? ["touched true"] : ["write OK", "write SESSIONMOVED"];
  }
}
