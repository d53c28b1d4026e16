/**
 * Compares the consecutive states of a trace, to tell what each step has changed: values, and
 * packets that were sent, delivered or lost. The terminal output and the sequence diagram of a
 * counterexample both show the result. A "lane" is the index of a server or another acting part.
 */

import type { ChannelPicture, Model } from "./model.ts";
import type { TraceStep } from "./trace.ts";

/** A packet on its way from one lane to another. */
export interface PacketMove {
  readonly from: number;
  readonly to: number;
  readonly packet: string;
}

export interface StepChanges {
  /** The action with its servers. */
  readonly text: string;
  /** Index of the acting lane; null for the environment. */
  readonly lane: number | null;
  /** The named values of the state that the step has changed. */
  readonly facts: readonly { readonly name: string; readonly from: string; readonly to: string }[];
  readonly sent: readonly PacketMove[];
  readonly delivered: readonly PacketMove[];
  readonly lost: readonly PacketMove[];
}

/** One entry per step, excluding the initial state. */
export function changesOf<State>(model: Model<State>, trace: readonly TraceStep[]): StepChanges[] {
  const { display } = model;
  const picture = ({ words }: TraceStep) => {
    const state = model.decode(words, undefined);
    return { facts: display.facts(state), channels: display.channels(state) };
  };

  const first = trace[0];
  if (first === undefined) return [];

  const changes: StepChanges[] = [];
  let before = picture(first);
  for (const step of trace.slice(1)) {
    const after = picture(step);
    const { text, lane } =
      step.action === null ? { text: "", lane: null } : display.describe(step.action);
    const moves = movesOf(before.channels, after.channels, lane);
    changes.push({ text, lane, facts: differences(before.facts, after.facts), ...moves });
    before = after;
  }

  return changes;
}

function differences(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): StepChanges["facts"] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names]
    .map((name) => ({ name, from: before.get(name) ?? "-", to: after.get(name) ?? "-" }))
    .filter(({ from, to }) => from !== to);
}

/** Infers from the channels before and after a step of `lane` what has happened to packets. */
function movesOf(
  before: readonly ChannelPicture[],
  after: readonly ChannelPicture[],
  lane: number | null,
) {
  const moves = {
    sent: [] as PacketMove[],
    delivered: [] as PacketMove[],
    lost: [] as PacketMove[],
  };
  const channelsBefore = new Map(before.map((channel) => [keyOf(channel), channel.packets]));
  const channelsAfter = new Map(after.map((channel) => [keyOf(channel), channel.packets]));
  const channels = new Map([...before, ...after].map((channel) => [keyOf(channel), channel]));

  for (const [key, { from, to }] of channels) {
    const packetsBefore = channelsBefore.get(key) ?? [];
    const packetsAfter = channelsAfter.get(key) ?? [];
    const toMove = (packet: string) => ({ from, to, packet });

    // Channels are FIFO: packets are removed at the front and added at the end.
    let gone = 0;
    while (gone < packetsBefore.length && !startsWith(packetsAfter, packetsBefore.slice(gone))) {
      gone += 1;
    }
    const removed = packetsBefore.slice(0, gone).map(toMove);
    const added = packetsAfter.slice(packetsBefore.length - gone).map(toMove);

    // A single packet removed by the receiver's own step was delivered; all others were lost.
    if (gone === 1 && lane === to) {
      moves.delivered.push(...removed);
    } else {
      moves.lost.push(...removed);
    }
    moves.sent.push(...added);
  }

  return moves;
}

function keyOf({ from, to }: ChannelPicture): string {
  return `${from}>${to}`;
}

function startsWith(list: readonly string[], prefix: readonly string[]): boolean {
  return prefix.length <= list.length && prefix.every((packet, i) => list[i] === packet);
}
