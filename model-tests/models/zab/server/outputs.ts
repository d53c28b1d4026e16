/**
 * What a server's step in the Zab model does to the other parts of the model: to its links ("up" is
 * towards the leader, "down" towards a learner), to its election, and to the ghost, which records
 * the whole run for the properties.
 */

import type { History, Txn } from "../../../../spec/invariants/zab-view.ts";
import type { Epoch, ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import type { DownPacket, UpPacket } from "./values.ts";

/**
 * A pair of servers can have two connections at a time: packets on an old one may still be in
 * transit.
 */
export type Slot = 0 | 1;
export const SLOTS: readonly Slot[] = [0, 1];

type LinkOutput =
  | { readonly type: "connect"; readonly leader: ServerId }
  | { readonly type: "up"; readonly leader: ServerId; readonly packet: UpPacket }
  | {
      readonly type: "down";
      readonly learner: ServerId;
      readonly slot: Slot;
      readonly packet: DownPacket;
    }
  /** This server closes its end. */
  | { readonly type: "learnerCloses"; readonly leader: ServerId }
  | { readonly type: "leaderCloses"; readonly learner: ServerId; readonly slot: Slot };

export type GhostOutput =
  | { readonly type: "broadcast"; readonly txn: Txn }
  | { readonly type: "established"; readonly epoch: Epoch }
  /** A leader considers this history committed. */
  | { readonly type: "committed"; readonly history: History }
  /** The step has violated a property, whose id is at the start of the text. */
  | { readonly type: "alarm"; readonly text: string };

/** Notifications from a server to its election. */
export type ElectionOutput =
  | { readonly type: "looks"; readonly zxid: Zxid; readonly currentEpoch: Epoch }
  | { readonly type: "serves"; readonly epoch: Epoch }
  | { readonly type: "dies" };

export type ServerOutput = LinkOutput | GhostOutput | ElectionOutput;
