/**
 * The latest steps of a server's charts, and its load: all that the live page asks for each second, because a request
 * costs more than its answer. Not a command of Apache ZooKeeper.
 */
import type { TraceLine } from "../../../common/charts/chart-trace.ts";
import { question } from "../command.ts";
import { Double, type Json } from "../json.ts";

/**
 * `?after=N`: steps after the Nth since the start, oldest first, as far as the server still has them. A client that
 * passes the last answer's `steps_written` misses nothing, unless the server's buffer overflowed in between.
 */
const charts = question({
  names: ["charts"],
  whileNotServing: "all",
  run: (view, args) => {
    const after = Number(args("after") ?? 0);
    const { written, lines } = view.chartSteps();
    // A larger number was received before the last restart of this server.
    const fresh = after > written ? lines : lines.slice(Math.max(0, lines.length - (written - after)));
    return { view, written, fresh };
  },
  json: ({ view, written, fresh }) => ({
    server: view.config.serverId,
    mode: view.mode(),
    leader: view.leaderId(),
    last_zxid: view.lastProcessedZxid(),
    monotonic_ms: Math.round(view.monotonicMs() * 10) / 10,
    packets_received: view.counters.packetsReceived,
    avg_latency: new Double(view.counters.latency.average()),
    members: view.members().map(({ id, host, kind }) => ({ id, host, kind })),
    steps_written: written,
    steps: fresh.map(stepJson),
  }),
});

/** An array instead of an object, since there can be a thousand of them. */
function stepJson({ atMs, chart, from, event, to }: TraceLine): Json {
  return [Math.round(atMs * 10) / 10, chart, from, event, to];
}

export const CHART_COMMANDS = [charts];
