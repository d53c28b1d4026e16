/**
 * Mutants of the Zab model with bugs in discovery: which epoch servers promise, and whether they
 * store it. The faulty parts come first; the list at the end gives each the invariant that must
 * detect it (see zab-mutant.ts).
 */

import { peerMachine } from "../../spec/peer/peer.machine.ts";
import { peerSetup } from "../../spec/peer/setup.ts";
import { LeaderRole } from "../../src/server/replication/leader/leader-role.ts";
import { Peer } from "../../src/server/replication/peer.ts";
import { changed, withGuards } from "./chart-variants.ts";
import type { ZabMutant } from "./zab-mutant.ts";

interface Context {
  readonly context: {
    readonly newEpoch: number;
    readonly currentEpoch: number;
    readonly lastZxid: number;
  };
}

/** The leader relies on its epoch without having written it to disk. */
const unwrittenByLeader = changed(peerMachine, {
  "leading.discovery.awaitingEpochAcks": (node) => {
    node.entry = [
      peerSetup.assign({ acceptedEpoch: ({ context }) => context.newEpoch }),
      {
        type: "learners.announceEpoch",
        params: ({ context }: Context) => ({ epoch: context.newEpoch }),
      },
    ];
  },
});

/** A follower promises the epoch without having written it to disk. */
const unwrittenByFollower = changed(peerMachine, {
  "following.discovery.persistingAcceptedEpoch": (node) => {
    delete node.entry;
    node.always = {
      target: "#peer.following.synchronization",
      actions: {
        type: "packet.send",
        params: ({ context }: Context) => ({
          packet: "ACKEPOCH",
          epoch: context.currentEpoch,
          zxid: context.lastZxid,
        }),
      },
    };
  },
});

/** Sends the promise while it is being written. */
class EarlyPromisePeer extends Peer {
  protected override perform(effect: Parameters<Peer["perform"]>[0]): void {
    super.perform(effect);
    if (effect.type !== "acceptedEpoch.write" || !this.chart.matches("following")) return;

    const { currentEpoch, lastZxid } = this.chart.context;
    this.sendToLeader({
      type: "packet.send",
      packet: "ACKEPOCH",
      epoch: currentEpoch,
      zxid: lastZxid,
    });
  }
}

/** A leader starts an epoch that a server has accepted before. */
const acceptsAnyEpoch = withGuards(peerMachine, { epochAboveAccepted: () => true });

/** The leader alone counts as a quorum. */
const leadsWithoutQuorum = peerMachine.provide({
  guards: {
    quorumReportedEpochs: () => true,
    quorumAcceptedEpoch: ({ context }) => context.acceptedEpoch === context.newEpoch,
    quorumStoredHistory: ({ context }) => context.currentEpoch === context.newEpoch,
  },
});

/** The leader counts itself while its disk is still writing the epoch. */
const countsUnwrittenEpoch = peerMachine.provide({
  guards: { quorumAcceptedEpoch: ({ context }) => context.epochAcked.length > 0 },
});

/** The leader does not check whether a quorum still follows. */
class UncheckedQuorumLeader extends LeaderRole {
  override get hasQuorum(): boolean {
    return true;
  }
}

export const EPOCH_MUTANTS: readonly ZabMutant[] = [
  {
    name: "zab: a leader does not store its epoch",
    story:
      "ZOOKEEPER-335, -790, -1081: " +
      "after a crash the epoch is used again, so different txns have the same zxids.",
    parts: { peer: unwrittenByLeader },
    killer: "I5 EpochDiscipline",
    depth: 6,
  },
  {
    name: "zab: a leader relies on its epoch before it is stored",
    story: "After a crash of the leader another server can lead in the same epoch.",
    parts: { peer: countsUnwrittenEpoch },
    killer: "I5 EpochDiscipline",
    depth: 6,
  },
  {
    name: "zab: a follower does not store its accepted epoch",
    story:
      "The follower forgets the epoch that it accepted, " +
      "and helps a second leader to establish the same epoch.",
    parts: { peer: unwrittenByFollower },
    bounds: { serving: 2 },
    killer: "Z9 Leadership2",
    depth: 11,
    checksKillerOnly: true,
  },
  {
    name: "zab: an epoch is accepted before it is stored",
    story: "The leader relies on it, but after a crash the old epoch is on disk.",
    parts: { Peer: EarlyPromisePeer },
    killer: "I5 EpochDiscipline",
    depth: 4,
  },
  {
    name: "zab: an older epoch is accepted",
    story: "A follower follows a leader of an older epoch, and its acceptedEpoch decreases.",
    parts: { peer: acceptsAnyEpoch },
    bounds: { serving: 2, breaks: 1, epochs: 3, txns: 0 },
    killer: "I5 EpochsNeverDecrease",
    depth: 9,
    checksKillerOnly: true,
  },
  {
    name: "zab: a leader needs no quorum",
    story: "Two servers lead at the same time, in the same epoch.",
    parts: { peer: leadsWithoutQuorum },
    bounds: { crashes: 1, epochs: 2 },
    killer: "Z8 Leadership1",
    depth: 6,
    checksKillerOnly: true,
  },
  {
    name: "zab: a leader without a quorum does not step down",
    story: "A leader whose last follower has left continues to lead alone, without end.",
    parts: { LeaderRole: UncheckedQuorumLeader },
    bounds: { txns: 0, crashes: 1, epochs: 3 },
    killer: "L1 AllServersConverge",
    depth: 13,
    checksKillerOnly: true,
  },
];
