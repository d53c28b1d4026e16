/**
 * Rules about elections, links and commits. A server that breaks one of them still ends up with the
 * right data, so such a bug would break no other rule, and only cost time.
 */
import { isQuorum } from "../../spec/quorum.ts";
import { formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import type { Server } from "../../src/server/server.ts";
import { before } from "../refinement/intercept.ts";
import type { RuleJudge } from "./rules.ts";
import type { ErrorTolerance } from "./tolerated-errors.ts";

/** The peer chart's waits allow up to 17. A server that does not back off begins hundreds. */
const MAX_ELECTIONS_PER_SECOND = 20;

/** What these rules need of a simulated or a real run. */
interface Run {
  readonly verdict: RuleJudge;
  readonly tolerance: ErrorTolerance;
  readonly clock: { readonly nowMs: number };
}

/** Counts the elections that a process has begun within the last second. */
export function watchElectionRate({ trace, config }: Server, { verdict, clock }: Run): void {
  let begunMs: readonly number[] = [];
  let wasLooking = false;

  trace.watchers.add((chart, state) => {
    if (chart !== "peer") return;
    const hasBegun = !wasLooking && state.startsWith("looking");
    wasLooking = state.startsWith("looking");
    if (!hasBegun) return;

    const { nowMs } = clock;
    begunMs = [...begunMs.filter((atMs) => atMs > nowMs - 1000), nowMs];
    verdict.require(
      "NoElectionStorm",
      begunMs.length <= MAX_ELECTIONS_PER_SECOND,
      () =>
        `s${config.serverId} has begun ${begunMs.length} ` +
        `within ${Math.ceil(nowMs - begunMs[0]!)} ms`,
    );
  });
}

/** Two right servers never send each other a packet for which the receiver drops the link. */
export function watchLinks(server: Server, { verdict, tolerance }: Run): void {
  const { member, trace } = server;
  const id = server.config.serverId;

  // The event with which a chart would drop the link whose bytes the server is reading.
  let rejection: string | null = null;
  before(server, "step", (input) => {
    rejection = null;
    if (input.type !== "SOCKET_DATA") return;

    if (input.socket === member.roles.learner?.connection.link.socket) rejection = "LEADER_LOST";
    if (member.learnerMaster?.handler(input.socket)?.streaming) rejection = "BAD_PACKET";
  });

  trace.watchers.add((chart, _state, _content, event) => {
    // A learner that gets another role by a reconfig must connect again.
    if (chart === "reconfig") rejection = null;
    if (rejection === null) return;

    verdict.require(
      "NoPacketIsRejected",
      event.type !== rejection || tolerance.allows(id, "rejected packet"),
      () => `s${id} drops a link: ${(event as { reason?: string }).reason}`,
    );
  });
}

/**
 * To be called after a step of a leader. When the quorum changes, a txn can become committed
 * without a new acknowledgement.
 */
export function checkCommitPoint({ member, config }: Server, { verdict }: Run): void {
  const broadcast = member.primary?.broadcast;
  if (broadcast === undefined || broadcast.outstandingCount === 0) return;

  const acked = new Map(broadcast.state.ackedUpTo);
  const hasQuorum = (zxid: Zxid) =>
    isQuorum(broadcast.quorum, (voter) => (acked.get(voter) ?? -1) >= zxid);
  const reached = Math.max(-1, ...[...acked.values()].filter(hasQuorum)) as Zxid;
  verdict.require(
    "CommitNotLate",
    reached <= broadcast.lastCommitted || broadcast.isBehind,
    () => `s${config.serverId} has not committed ${formatZxid(reached)}`,
  );
}
