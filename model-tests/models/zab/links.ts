/**
 * The connections between two servers, one of which is the learner. They are FIFO in each direction
 * without loss. A connection ends when one end closes it or it breaks. The other end may notice at
 * any time, before or after receiving what is in transit, so any suffix can be lost. Everything
 * that this end sends afterwards is lost.
 *
 * When a new connection is open, packets on an old one may still be in transit to the leader. So a
 * pair has two "slots", each for one connection. "Up" is towards the leader, "down" towards the
 * learner.
 */

import { LocalMachine } from "../../model-checker/local-machine.ts";
import type { Slot } from "./server/outputs.ts";
import type { DownPacket, UpPacket } from "./server/values.ts";

export interface Link {
  /** Packets in transit to the leader, and to the learner; oldest first. */
  readonly up: readonly UpPacket[];
  readonly down: readonly DownPacket[];

  // Whether each end still has the connection open.
  readonly learnerEnd: boolean;
  readonly leaderEnd: boolean;

  /** Whether the network has broken the connection. */
  readonly cut: boolean;
}

export type PairLinks = readonly [Link | null, Link | null];

export type LinkEvent =
  | { readonly type: "up"; readonly packet: UpPacket }
  | { readonly type: "down"; readonly slot: Slot; readonly packet: DownPacket }
  | { readonly type: "open" | "taken up" | "cut" | "leaderCloses"; readonly slot: Slot }
  | { readonly type: "taken down" | "learnerCloses" }
  /** The only remaining connection moves to the first slot. */
  | { readonly type: "moved" };

export const NO_LINKS: PairLinks = [null, null];

const OPEN: Link = { up: [], down: [], learnerEnd: true, leaderEnd: true, cut: false };

export function linkMachine(): LocalMachine<PairLinks, LinkEvent, never> {
  return new LocalMachine({
    name: "links",
    snapshotKey: JSON.stringify,
    eventKey: JSON.stringify,
    step: (links, event) => ({ next: step(links, event), outputs: [] }),
  });
}

/** The connection whose learner's end is open; there is at most one. */
export function learnersSlot(links: PairLinks): Slot | null {
  if (links[0]?.learnerEnd === true) return 0;
  return links[1]?.learnerEnd === true ? 1 : null;
}

export function freeSlot(links: PairLinks): Slot | null {
  if (links[0] === null) return 0;
  return links[1] === null ? 1 : null;
}

/**
 * The older connection has ended. Slots only distinguish two connections, so the remaining one must
 * move to the first slot.
 */
export const isMisplaced = (links: PairLinks): boolean => links[0] === null && links[1] !== null;

function step(links: PairLinks, event: LinkEvent): PairLinks {
  if (event.type === "moved") return [links[1], null];

  const slot = "slot" in event ? event.slot : learnersSlot(links);
  if (slot === null) return links;
  const link = event.type === "open" ? OPEN : links[slot];
  if (link === null) return links;

  const next = tidy(changed(link, event));
  return slot === 0 ? [next, links[1]] : [links[0], next];
}

function changed(link: Link, event: Exclude<LinkEvent, { type: "moved" }>): Link {
  const passes = !link.cut && link.learnerEnd && link.leaderEnd;
  switch (event.type) {
    case "open":
      return link;
    case "up":
      return passes ? { ...link, up: [...link.up, event.packet] } : link;
    case "down":
      return passes ? { ...link, down: [...link.down, event.packet] } : link;
    case "taken up":
      return { ...link, up: link.up.slice(1) };
    case "taken down":
      return { ...link, down: link.down.slice(1) };
    case "cut":
      return { ...link, cut: true };
    case "learnerCloses":
      return { ...link, learnerEnd: false };
    case "leaderCloses":
      return { ...link, leaderEnd: false };
  }
}

/** Packets to a closed end are removed, and the reason for a connection's end is not kept. */
function tidy(link: Link): Link | null {
  const { learnerEnd, leaderEnd } = link;
  if (!learnerEnd && !leaderEnd) return null;
  return {
    up: leaderEnd ? link.up : [],
    down: learnerEnd ? link.down : [],
    learnerEnd,
    leaderEnd,
    cut: link.cut && learnerEnd && leaderEnd,
  };
}

/** Whether both ends are open and the connection is not broken. */
export const isOpen = (link: Link | null): boolean =>
  link?.learnerEnd === true && link.leaderEnd && !link.cut;

/** Whether the leader's end has not noticed the end of the connection yet. */
export const hasEnded = (link: Link | null): boolean =>
  link?.leaderEnd === true && (link.cut || !link.learnerEnd);
