/**
 * The rule that sessions do expire. A real machine can be slow at any time, so the rule compares
 * the leader's deadlines only with the times of its own checks.
 */
import { max, min } from "d3-array";
import type { Server } from "../../src/server/server.ts";
import type { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import { before } from "../refinement/intercept.ts";
import type { RuleJudge } from "./rules.ts";

export function watchDeadlines(server: Server, { verdict }: { readonly verdict: RuleJudge }): void {
  let watched: SessionTracker | undefined;

  before(server, "step", () => {
    const tracker = server.member.primary?.authority.tracker;
    if (tracker !== undefined && tracker !== watched) watchChecks(tracker, server.config, verdict);
    watched = tracker;
  });
}

/** Calls `observe` once for each check of the deadlines, when no session is due any more. */
export function afterEachCheck(
  tracker: SessionTracker,
  observe: (checkedAtMs: number) => void,
): void {
  const mayHaveDue = tracker.mayHaveDue.bind(tracker);
  let observedMs: number | undefined;

  tracker.mayHaveDue = (checkedAtMs) => {
    const isUnfinished = mayHaveDue(checkedAtMs);
    if (isUnfinished || checkedAtMs === observedMs) return isUnfinished;

    observedMs = checkedAtMs;
    observe(checkedAtMs);
    return false;
  };
}

function watchChecks(tracker: SessionTracker, config: Server["config"], verdict: RuleJudge): void {
  const { serverId, tickTimeMs, syncLimitTicks, maxSessionTimeoutMs } = config;

  // From the last check: the latest time from which a session's timeout was counted.
  let latestStartMs = Number.NEGATIVE_INFINITY;

  afterEachCheck(tracker, (checkedAtMs) => {
    const live = [...tracker.sessions.values()].filter(({ canExpire }) => canExpire);
    const overdueMs = checkedAtMs - (min(live, ({ deadlineMs }) => deadlineMs) ?? checkedAtMs);
    verdict.require(
      "DeadlinesAreKept",
      overdueMs <= tickTimeMs,
      () => `s${serverId} keeps a session ${Math.round(overdueMs)} ms after its deadline`,
    );

    const aheadMs = latestStartMs - checkedAtMs;
    verdict.require(
      "DeadlinesAreKept",
      aheadMs <= syncLimitTicks * tickTimeMs,
      () => `at s${serverId}, a session's timeout begins only in ${Math.round(aheadMs)} ms`,
    );

    // Twice the longest timeout is more than any lifetime.
    const starts = live.map(
      ({ deadlineMs, timeoutMs }) =>
        deadlineMs - 2 * Math.max(timeoutMs, maxSessionTimeoutMs, tickTimeMs),
    );
    latestStartMs = max(starts) ?? Number.NEGATIVE_INFINITY;
  });
}
