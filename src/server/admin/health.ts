/**
 * The answers to liveness and readiness probes, as Kubernetes and load balancers send them. Each
 * comes with an explanation for the operator, which begins with the state of the peer chart: the
 * statechart of the server's role (looking, following, leading, ...).
 */
import type { ServerView } from "./view.ts";

/** The results of both probes. */
export interface Health {
  /** If this is not ok, the server has stopped for good and should be restarted. */
  readonly live: Verdict;

  /** If this is ok, clients may be sent to the server. */
  readonly ready: Verdict;
}

interface Verdict {
  readonly ok: boolean;

  /** Explanation for readers of the probe's answer. */
  readonly why: string;
}

/** Evaluates both probes now. */
export function healthOf(view: ServerView): Health {
  // A server whose disk is only full stays ready, because reads continue. So does a server whose
  // disk is only slow, since all servers may have that problem at once.
  const diskHangs = view.suspicion().hasDiskFailed && !view.diskIsFull();
  const isServing = view.mode() !== null && !view.isStopping();

  const why = [describeState(view), ...describeProblems(view, { diskHangs })].join(" ");
  return {
    live: { ok: !view.peerChart().done, why },
    ready: { ok: isServing && !diskHangs && !view.lacksFiles(), why },
  };
}

/** For example "in state leading.broadcast for 12 s", followed by the chart's own description. */
function describeState(view: ServerView): string {
  const { state, description, sinceMs } = view.peerChart();
  const where = state === "" ? "not started" : `in state ${state}`;
  const summary = `${where} for ${formatSeconds(view.monotonicMs() - sinceMs)}`;

  return description === "" ? summary : `${summary}. ${description}`;
}

/** One sentence for each problem that the server knows of. */
function describeProblems(view: ServerView, { diskHangs }: { diskHangs: boolean }): string[] {
  const problems: string[] = [];

  if (view.isStopping()) problems.push("It is stopping, and admits no new client.");

  const unreachable = view
    .unreachable()
    .map(({ id, host, electionPort }) => `${id} (${host}:${electionPort})`);
  if (unreachable.length > 0) problems.push(`Not connected to: server ${unreachable.join(", ")}.`);

  if (view.diskIsFull()) problems.push("Its disk is full: writes wait for free space.");

  if (view.lacksFiles()) {
    problems.push("Its files have been removed. Do not stop it before it has written a snapshot.");
  }

  const damage = view.damage();
  if (damage !== null) {
    problems.push(`It has no vote until a quorum of intact servers has repaired it: ${damage}`);
  }

  const { withoutHistory } = view.suspicion();
  if (withoutHistory.length > 0) {
    problems.push(
      `These servers have no usable data and cannot vote: server ${withoutHistory.join(", ")}.`,
    );
  }

  if (diskHangs) problems.push("Its disk hangs.");

  return [...problems, ...view.troubles()];
}

/** With one decimal below ten seconds. */
function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(ms < 10_000 ? 1 : 0)} s`;
}
