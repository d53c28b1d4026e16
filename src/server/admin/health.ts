/**
 * Health of a server, derived from its peer chart: restart it if `live` is false, send traffic to
 * it if `ready` is true.
 */
import type { ServerView } from "./view.ts";

export interface Health {
  readonly live: Verdict;
  readonly ready: Verdict;
}

interface Verdict {
  readonly ok: boolean;
  /** Explanation for readers of the probe's answer. */
  readonly why: string;
}

export function healthOf(view: ServerView): Health {
  const { state, description, sinceMs, done } = view.peerChart();
  const where =
    `${state === "" ? "not started" : `in state ${state}`} for ` +
    `${seconds(view.monotonicMs() - sinceMs)}`;
  const unreachable = view
    .unreachable()
    .map(({ id, host, electionPort }) => `${id} (${host}:${electionPort})`);
  // With a full disk, reads continue. A slow one is no reason either, since all servers may have
  // it.
  const hangs = view.suspicion().hasDiskFailed && !view.diskIsFull();
  const damage = view.damage();
  const { withoutHistory } = view.suspicion();
  const why = [
    description === "" ? where : `${where}. ${description}`,
    ...(unreachable.length === 0 ? [] : [`Not connected to: server ${unreachable.join(", ")}.`]),
    ...(view.diskIsFull() ? ["Its disk is full: writes wait until there is room."] : []),
    ...(damage === null
      ? []
      : [`It has no vote until a quorum of intact servers has repaired it: ${damage}`]),
    ...(withoutHistory.length === 0
      ? []
      : [`Without a history and a vote: server ${withoutHistory.join(", ")}.`]),
    ...(hangs ? ["Its disk hangs."] : []),
    ...view.troubles(),
  ].join(" ");
  return { live: { ok: !done, why }, ready: { ok: view.mode() !== null && !hangs, why } };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(ms < 10_000 ? 1 : 0)} s`;
}
