/**
 * The two AdminServer commands that feed the live page, which shows the protocol of a running
 * ensemble in a browser: `charts` lists the latest steps of the server's statecharts, and
 * `messages` the latest messages between servers. Apache ZooKeeper has neither.
 *
 * The page polls every second. Each answer includes everything else that the page needs, such as
 * the server's load, because another request would cost more than the longer answer.
 */
import type { TracedStep } from "../../../common/charts/chart-trace.ts";
import type { ServerMessage } from "../../../common/telemetry/message-log.ts";
import { query } from "../command.ts";
import { Double, type Json } from "../json.ts";

/**
 * `?after=N`: steps after the Nth since the start, oldest first, as far as the server still has
 * them. A client that passes the last answer's `steps_written` misses nothing, unless the server's
 * buffer overflowed in between. `last_changes` then tells how each chart came into its state.
 */
const charts = query({
  names: ["charts"],
  whileNotServing: "all",
  run: (view, args) => {
    const after = Number(args("after") ?? 0);
    const { written, lines, lastChanges } = view.chartSteps();

    // The buffer has only the latest steps. If `after` is beyond all steps, the client got that
    // number before this server restarted, and has seen none of them.
    const firstUnseen = after > written ? 0 : Math.max(0, lines.length - (written - after));
    const hasGap = written - (after > written ? 0 : after) > lines.length;
    return { view, written, unseen: lines.slice(firstUnseen), changes: hasGap ? lastChanges : [] };
  },
  json: ({ view, written, unseen, changes }) => ({
    server: view.config.serverId,
    mode: view.mode(),
    leader: view.leaderId(),
    last_zxid: view.lastProcessedZxid(),
    monotonic_ms: roundToTenths(view.monotonicMs()),
    packets_received: view.counters.packetsReceived,
    avg_latency: new Double(view.counters.latency.average()),
    members: view.members().map(({ id, host, kind }) => ({ id, host, kind })),
    steps_written: written,
    steps: unseen.map(stepJson),
    last_changes: changes.map(stepJson),
  }),
});

/** A step is an array instead of an object, since an answer can have a thousand of them. */
function stepJson({ atMs, chart, from, event, to, reason }: TracedStep): Json {
  const step = [roundToTenths(atMs), chart, from, event, to];
  return typeof reason === "string" ? [...step, reason] : step;
}

/**
 * `?after=N`: messages of elections and synchronizations after the Nth since the start, oldest
 * first. Proposals, acks and commits are not recorded; the difference between two answers of a
 * leader shows how many there were.
 */
const messages = query({
  names: ["messages"],
  whileNotServing: "all",
  run: (view, args) => ({ view, ...view.messages(Number(args("after") ?? 0)) }),
  json: ({ view, written, messages }) => {
    const leader = view.leader();
    return {
      server: view.config.serverId,
      monotonic_ms: roundToTenths(view.monotonicMs()),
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
  return [roundToTenths(atMs), sent ? "to" : "from", peer, name, zxid, count];
}

function roundToTenths(ms: number): number {
  return Math.round(ms * 10) / 10;
}

/** The commands of this file, for the list of all commands. */
export const INSPECTION_COMMANDS = [charts, messages];
