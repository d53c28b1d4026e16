/**
 * The test harness (see ../replay.ts) for the session chart in a real SessionTracker. The
 * tracker runs the chart as a compiled table, in which a session's state is an integer.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { SessionEvent } from "../../../spec/session/session.machine.ts";
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { errorName } from "../../../src/common/protocol/error-codes.ts";
import {
  SessionTracker,
  type TrackedSession,
} from "../../../src/server/sessions/session-tracker.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

const SESSION = { sessionId: 77n as SessionId, timeoutMs: 6000 };
const TIMES = { timeoutMs: SESSION.timeoutMs, tickTimeMs: 2000 };
const OWNER = 1 as ServerId;
const STRANGER = 9 as ServerId;

/** The timeout and half a tick. */
const LIFETIME_MS = 7000;

const PAYLOADS: Readonly<Record<string, readonly object[]>> = {
  CREATE_PROPOSED: [TIMES],
  INHERITED: [TIMES],
  KEPT_LOCAL: [TIMES],
};

const OUTPUTS_OF_HANDLERS: Readonly<Record<string, readonly string[]>> = {
  "session.touch": [`deadline in ${LIFETIME_MS} ms`],
  "session.move": [`deadline in ${LIFETIME_MS} ms`],
  "session.write": ["write OK", "write SESSIONMOVED", "write OK", "write SESSIONMOVED"],
  "session.prolong": [`deadline in ${LIFETIME_MS + 50} ms`],
  "session.postpone": [`deadline in ${LIFETIME_MS} ms`],
};

/** The events to try in a state. */
export const sessionAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) => (PAYLOADS[type] ?? [{}]).map((data) => ({ type, ...data })));

export class SessionHarness extends RecordingHarness {
  readonly timers = null;
  readonly #tracker = new SessionTracker({
    tickTimeMs: TIMES.tickTimeMs,
    perform: (effect) => this.outputs.push(`tracker asks for ${effect}`),
    unexpected: (state, event) => this.outputs.push(`unexpected ${event} in ${state}`),
  });
  #session: TrackedSession | undefined;
  #nowMs = 0;

  provoke(event: EventObject, chart: Reference): Obstacle {
    this.#nowMs += 100;
    this.#provoke(event as SessionEvent);
    this.#session ??= this.#tracker.sessions.get(SESSION.sessionId);
    if (this.#tracker.sessions.size === 0) this.outputs.push("tracker forgets the session");

    // The compiled table does not report its steps, so the state after the event is compared.
    if (chart.hot(event.type) === undefined) {
      this.steps.push({ event, to: this.#session!.stateName });
    } else if (event.type !== "WRITE") {
      this.outputs.push(`deadline in ${this.#session!.deadlineMs - this.#nowMs} ms`);
    }
    return null;
  }

  #provoke(event: SessionEvent): void {
    const tracker = this.#tracker;
    const { sessionId, timeoutMs } = SESSION;

    switch (event.type) {
      case "CREATE_PROPOSED":
      case "INHERITED":
      case "KEPT_LOCAL":
        return tracker.add(event.type, SESSION, OWNER, this.#nowMs);
      case "TOUCHED":
        return tracker.touch(sessionId, timeoutMs, OWNER, this.#nowMs);
      case "RESUMED":
        tracker.resume(SESSION, OWNER, this.#nowMs);
        return;
      case "WRITE":
        return this.#write();
      case "FLOOR_RAISED":
        return tracker.raiseFloor(this.#nowMs + 50);
      case "TIME_LOST":
        return tracker.postpone(60_000, this.#nowMs);
      default:
        if (event.type.startsWith("xstate.after")) return this.#waitForDeadline();
        tracker.send(sessionId, event);
    }
  }

  /** Writes after and before a move, and writes without a zxid from the owner and a stranger. */
  #write(): void {
    const { sessionId } = SESSION;
    this.#tracker.moved(sessionId, 5 as Zxid);

    for (const write of [
      { owner: OWNER, appliedZxid: 5 as Zxid },
      { owner: OWNER, appliedZxid: 4 as Zxid },
      { owner: OWNER },
      { owner: STRANGER },
    ]) {
      this.outputs.push(
        `write ${errorName(this.#tracker.check({ sessionId, cxid: 1, ...write }))}`,
      );
    }
  }

  /** Deadlines are checked every half tick. */
  #waitForDeadline(): void {
    const { deadlineMs } = this.#session!;
    if (this.#tracker.expireNext(deadlineMs - 1)) this.outputs.push("error: an early expiry");

    this.#nowMs = deadlineMs - 1 + TIMES.tickTimeMs / 2;
    this.#tracker.expireNext(this.#nowMs);
  }

  expected({ type }: ChartEffect): readonly string[] {
    return [type === "session.forget" ? "tracker forgets the session" : `tracker asks for ${type}`];
  }

  expectedHot(handler: string): readonly string[] {
    return OUTPUTS_OF_HANDLERS[handler]!;
  }
}
