/** The messages between servers, for the live page. Not a command of Apache ZooKeeper. */
import type { ServerMessage } from "../../../common/telemetry/message-log.ts";
import { question } from "../command.ts";
import type { Json } from "../json.ts";

/**
 * `?after=N`: messages of elections and synchronizations after the Nth since the start, oldest first. Proposals, acks
 * and commits are not recorded; the difference between two answers of a leader shows how many there were.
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
