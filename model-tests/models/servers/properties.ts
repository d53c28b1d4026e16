/**
 * What the `servers` searches check in every run of whole servers and clients: the invariants that
 * clients rely on, four properties of the run itself, and the goals that a search must reach.
 */
import { CLIENT_INVARIANTS } from "../../../spec/invariants/client.invariants.ts";
import { SERVICE_INVARIANTS } from "../../../spec/invariants/service.invariants.ts";
import { SESSION_INVARIANTS } from "../../../spec/invariants/session.invariants.ts";
import { SYNC_INVARIANTS } from "../../../spec/invariants/sync.invariants.ts";
import { WATCH_INVARIANTS } from "../../../spec/invariants/watch.invariants.ts";

export const INVARIANTS = [
  ...SERVICE_INVARIANTS,
  ...CLIENT_INVARIANTS,
  ...SESSION_INVARIANTS,
  ...WATCH_INVARIANTS,
  ...SYNC_INVARIANTS,
];

/**
 * No assertion fails, no server reports an error, and no chart gets an event that it does not
 * expect.
 */
export const NO_COMPLAINT = "NoComplaint";

/**
 * Within half a minute after the last fault, all servers serve in their roles and all clients are
 * answered or have expired.
 */
export const RECOVERS = "Recovers";

/** The first leader stays, or is replaced in time, as the setting says. */
export const CALM = "Calm";

/** No session expires that Apache's servers would keep under the same faults. */
export const SESSIONS_SURVIVE = "SessionsSurvive";

/** Situations that show that a search has reached the race that it was written for. */
export type Goal =
  | "DIFF"
  | "TRUNC"
  | "SNAP"
  | "a kept connection's write is submitted again"
  | "the next history answers a kept connection's write"
  | "a client moves"
  | "an unanswered write takes effect"
  | "the lock passes to the other client"
  | "s1 leads"
  | "the observer learns from a follower"
  | "the observer changes its master"
  | "a local session is resumed"
  | "a local session is upgraded"
  | "a client reads without a leader"
  | "a reconfig is committed"
  | "the next epoch completes a reconfig";
