/**
 * The latest steps of a server's charts, and its load: all that the live page asks for each second,
 * because a request costs more than its answer. Not a command of Apache ZooKeeper.
 */
import type { TracedStep } from "../../../common/charts/chart-trace.ts";
import type { ServerMessage } from "../../../common/telemetry/message-log.ts";
import { question } from "../command.ts";
import { Double, type Json } from "../json.ts";

/**
 * `?after=N`: steps after the Nth since the start, oldest first, as far as the server still has
 * them. A client that passes the last answer's `steps_written` misses nothing, unless the server's
 * buffer overflowed in between.
 */
const charts = question({
  names: ["charts"],
  whileNotServing: "all",
  run: (view, args) => {
    const after = Number(args("after") ?? 0);
    const { written, lines } = view.chartSteps();
    // A larger number was received before the last restart of this server.
    const fresh =
      after > written ? lines : lines.slice(Math.max(0, lines.length - (written - after)));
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
function stepJson({ atMs, chart, from, event, to, reason }: TracedStep): Json {
  return [
    Math.round(atMs * 10) / 10,
    chart,
    from,
    event,
    to,
    ...(typeof reason === "string" ? [reason] : []),
  ];
}

export const CHART_COMMANDS = [charts];

// The messages between servers, for the live page. Not a command of Apache ZooKeeper.

/**
 * `?after=N`: messages of elections and synchronizations after the Nth since the start, oldest
 * first. Proposals, acks and commits are not recorded; the difference between two answers of a
 * leader shows how many there were.
 */
const messages = question({
  names: ["messages"],
  whileNotServing: "all",
  run: (view, args) => ({ view, ...view.messages(Number(args("after") ?? 0)) }),
  json: ({ view, written, messages }) => {
    const leader = view.leader();
    return {
      server: view.config.serverId,
      monotonic_ms: tenths(view.monotonicMs()),
      messages_written: written,
      messages: messages.map(messageJson),
      last_proposed: leader?.lastProposed ?? null,
      last_committed: view.lastProcessedZxid(),
      learners: (leader?.synced ?? []).map(({ id, kind, unackedTxns, traffic }) => ({
        id,
        kind,
        unacked_txns: unackedTxns,
        requests: traffic.requests,
      })),
    };
  },
});

function messageJson({ atMs, sent, peer, name, zxid, count }: ServerMessage): Json {
  return [tenths(atMs), sent ? "to" : "from", peer, name, zxid, count];
}

function tenths(ms: number): number {
  return Math.round(ms * 10) / 10;
}

export const MESSAGE_COMMANDS = [messages];
