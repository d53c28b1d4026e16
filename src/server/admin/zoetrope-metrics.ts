/**
 * Metrics that Apache ZooKeeper does not have: latency by operation, the state of each chart, and the lag of each
 * learner.
 */
import { OpCode } from "../../common/protocol/opcodes.ts";
import { BOUNDS_MS } from "../../common/telemetry/series.ts";
import { gauge, type Metric, metricsOf } from "./metrics.ts";
import type { ServerView } from "./view.ts";

const BOUNDS_SECONDS = BOUNDS_MS.map((ms) => ms / 1000);

/** All metrics for the Prometheus endpoint. */
export function* exportedMetrics(view: ServerView): Generator<Metric> {
  yield* metricsOf(view);
  yield* operationTimes(view);
  yield* chartStates(view);
  yield* learnerLags(view);
  yield gauge("zoetrope_disk_full", view.diskIsFull() ? 1 : 0);
}

/** Time from the arrival of a request to its answer. */
function* operationTimes({ counters: { operations } }: ServerView): Generator<Metric> {
  for (const [operation, opCode] of Object.entries(OpCode)) {
    const times = operations.of(opCode);
    if (times === undefined) continue;
    yield {
      type: "histogram",
      name: "zoetrope_request_seconds",
      labels: { operation },
      boundsSeconds: BOUNDS_SECONDS,
      counts: times.counts,
      sumSeconds: times.sumMs / 1000,
    };
  }
}

/** One series with value 1 for the present state of each chart. */
function* chartStates(view: ServerView): Generator<Metric> {
  for (const { name, state } of view.charts()) yield gauge("zoetrope_chart_state", 1, { chart: name, state });
}

function* learnerLags(view: ServerView): Generator<Metric> {
  const learners = view.leader()?.synced ?? [];
  const nowMs = view.monotonicMs();
  const lag = (name: string, value: (learner: (typeof learners)[number]) => number): Metric[] =>
    learners.map((learner) => gauge(name, value(learner), { learner: String(learner.id) }));
  yield* lag("zoetrope_learner_unacked_txns", ({ unackedTxns }) => unackedTxns);
  yield* lag("zoetrope_learner_lag_seconds", ({ unackedSinceMs: since }) =>
    since === null ? 0 : (nowMs - since) / 1000,
  );
  yield* lag("zoetrope_learner_unsent_bytes", ({ unsentBytes }) => unsentBytes);
}
