/**
 * The proof does not read the charts' delays, and the searches have only the shortest timeout. So
 * these tests compare production's times with the proof's guards, on generated timeouts.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  interpret,
  smallStructure,
} from "../../linearizability/refinement/abstract-state/interpretation.ts";
import { State } from "../../linearizability/refinement/abstract-state/state.ts";
import { hasLease, LEASE_ACTIONS } from "../../spec/proof/lease.ts";
import { established } from "../../spec/proof/zab-state.ts";
import { leaseRenewalMachine } from "../../spec/session/lease-renewal.machine.ts";
import type { ServerId, SessionId } from "../../spec/vocabulary.ts";
import { checkedGuard } from "../../src/common/charts/checked-guard.ts";
import { SessionTracker } from "../../src/server/sessions/session-tracker.ts";

const SESSION = 1n as SessionId;
const ARGS = { l: 1, s: 1, e: 1, x: 0 };

/** Up to 10 s a tick, and up to 500 ticks a timeout. */
const settings = fc.integer({ min: 1, max: 10_000 }).chain((tickTimeMs) =>
  fc.record({
    tickTimeMs: fc.constant(tickTimeMs),
    timeoutMs: fc.integer({ min: tickTimeMs, max: 500 * tickTimeMs }),
  }),
);

/** A share of the timeout. */
const share = fc.integer({ min: 0, max: 1000 }).map((perMille) => perMille / 1000);

/** The proof's state at the time 0: a leader is established, and its server has a lease. */
function stateOf(tickTimeMs: number, timeoutMs: number): State {
  return new State(interpret({ ...smallStructure([1]), tickTimeMs, timeoutsMs: [timeoutMs] }), [
    [established.declaration, [ARGS.e], true],
    [hasLease.declaration, [ARGS.s, ARGS.x], true],
  ]);
}

test.for(["CREATE_PROPOSED", "INHERITED"] as const)(
  "after %s and any signs of life, a session expires only when the proof allows it",
  async (start) => {
    const signs = fc.array(fc.tuple(share, fc.constantFrom("touch", "resume")), { maxLength: 2 });

    const property = fc.property(settings, signs, ({ tickTimeMs, timeoutMs }, signsOfLife) => {
      const state = stateOf(tickTimeMs, timeoutMs);
      const tracker = new SessionTracker({ tickTimeMs, perform: () => {} });
      const session = { sessionId: SESSION, timeoutMs };
      const server = ARGS.s as ServerId;
      let nowMs = 0;

      const take = (action: "track" | "touch" | "expire"): void => {
        state.take(LEASE_ACTIONS.wait, { t: nowMs });
        expect(state.take(LEASE_ACTIONS[action], ARGS), `${action} at ${nowMs} ms`).toBeNull();
      };

      tracker.add(start, session, null, nowMs);
      take("track");

      for (const [silence, sign] of signsOfLife) {
        nowMs += silence * timeoutMs;
        if (sign === "touch") tracker.touch(SESSION, timeoutMs, server, nowMs);
        if (sign === "resume") tracker.resume(session, server, nowMs);
        take("touch");
      }

      // A check may come at any time, so this is the earliest possible expiry.
      nowMs = Math.max(nowMs, tracker.sessions.get(SESSION)!.deadlineMs);
      take("expire");
    });
    await fc.assert(property);
  },
);

test("an owner is answered only when the proof allows it", async () => {
  const isFresh = checkedGuard(leaseRenewalMachine, null, "OUTPUT_READY");

  const property = fc.property(settings, share, ({ tickTimeMs, timeoutMs }, age) => {
    const leaseAgeMs = age * timeoutMs;
    fc.pre(isFresh({ timeoutMs, leaseAgeMs }));

    const state = stateOf(tickTimeMs, timeoutMs);
    state.take(LEASE_ACTIONS.wait, { t: leaseAgeMs });
    expect(state.refusal(LEASE_ACTIONS.answer, ARGS)).toBeNull();
  });
  await fc.assert(property, { numRuns: 1000 });
});
