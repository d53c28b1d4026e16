/**
 * The events that paths through the peer chart try in each state (see peer-harness.ts), with their
 * data: what a real server can get in that state, both valid and invalid.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import { standingShownBy } from "../../../spec/ensemble/standing.ts";
import { lacksWitnesses, type PeerContext, type PeerEvent } from "../../../spec/peer/setup.ts";
import {
  counterOf,
  epochOf,
  makeZxid,
  NO_EPOCH,
  NO_ZXID,
  type ServerId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { listedIn } from "../pair-graph.ts";
import { type DiskContent, lastZxidOf, recoveredFrom } from "./peer-disks.ts";

/** The server under test, its ensemble, and its disk at the start. */
export interface PeerVariant {
  readonly self: number;
  readonly kind: "participant" | "observer";
  readonly standalone: boolean;
  readonly voters: readonly number[];
  readonly observers: readonly number[];
  readonly disk: DiskContent;
  /** Whether a reconfig may make voters of the observers. */
  readonly promotesObservers?: true;
  /** Whether the server is an observer that waits before each election. */
  readonly delaysElections?: true;
}

/** The reason of LEADER_LOST if the election shows that the leader will not be established. */
export const OUTVOTED = "a quorum of the servers votes for another leader";

/** Maximum number of new epochs, since further elections only repeat earlier ones. */
const NEW_EPOCHS = 2;

export function peerAlphabet(
  variant: PeerVariant,
): (snapshot: AnyMachineSnapshot) => readonly EventObject[] {
  return (snapshot) => {
    const context = snapshot.context as PeerContext;

    // The harness predicts commits and elections only for the voters with which it has started.
    if (context.quorum.voters.length !== variant.voters.length) return [];

    const hasRole = snapshot.hasTag("hasRole");
    return listedIn(snapshot).flatMap((type) => {
      // Without a role there is no link that could break.
      if (type === "LEADER_LOST" && !hasRole) return [{ type, reason: OUTVOTED }];
      return payloads(type, context, variant);
    });
  };
}

/** The ELECTED that the server with these files sends to its chart. */
export function electedEvent(
  leader: number,
  { currentEpoch, lastZxid }: Pick<PeerContext, "currentEpoch" | "lastZxid">,
  { self, voters }: Pick<PeerVariant, "self" | "voters">,
): EventObject {
  const standing = standingShownBy({
    peerEpoch: currentEpoch,
    zxid: Math.min(lastZxid, 0) as Zxid,
  });
  const pastVoters = leader === self ? [{ quorum: { voters }, isUsed: lastZxid > 0 }] : [];
  return { type: "ELECTED", leader, standing, pastVoters } as EventObject;
}

/** The events of one type that are worth trying in this context; there may be none. */
function payloads(
  type: string,
  context: PeerContext,
  variant: PeerVariant,
): readonly EventObject[] {
  const { acceptedEpoch, currentEpoch, lastZxid, newEpoch } = context;
  const others = variant.voters.filter((id) => id !== variant.self) as ServerId[];
  const observer = variant.observers.find((id) => id !== variant.self) as ServerId | undefined;
  // The servers that this one needs for a quorum. A new ensemble needs all.
  const isNew = variant.disk.txns === 0;
  const needed = isNew ? others : others.slice(0, Math.floor(variant.voters.length / 2));

  switch (type as PeerEvent["type"]) {
    case "STANDALONE_REFUSED":
      return variant.disk.voters ? [{ type, message: "it has other voters" } as EventObject] : [];
    case "RECOVERED":
      if (variant.disk.voters) return [];
      if (acceptedEpoch === 0 && lastZxid === 0) return [recoveredFrom(variant.disk)];
      return [{ type, lastZxid, acceptedEpoch, currentEpoch } as EventObject];
    case "TREE_DIFFERS":
      return others.length < 2 ? [] : [{ type, zxid: lastZxid } as EventObject];
    case "EPOCH_OVERTAKEN":
      return [{ type, epoch: newEpoch + 1 } as EventObject];
    case "STORAGE_FAILED":
      return [{ type, code: "EIO", message: "injected" } as EventObject];
    case "ACCEPTED_EPOCH_WRITTEN":
      return newEpoch > acceptedEpoch ? [{ type, epoch: newEpoch } as EventObject] : [];
    case "CURRENT_EPOCH_WRITTEN":
      return newEpoch > currentEpoch ? [{ type, epoch: newEpoch } as EventObject] : [];
    case "LOG_TRUNCATED":
      return context.treeInDoubt && mayTruncate(context, variant)
        ? [{ type, lastZxid: truncationOf(context), currentEpoch } as EventObject]
        : [];
    case "SNAPSHOT_RECEIVED":
    case "SNAPSHOT_TAKEN":
      return [{ type, zxid: snapshotOf(context) } as EventObject];
    case "SNAP":
      return withRefusals({ type, zxid: snapshotOf(context) } as EventObject, context, variant);
    case "SETTLED":
      return [{ type, lastZxid, sinceElectionMs: 0 } as EventObject];
    case "LOG_APPENDED":
      return [{ type, upTo: lastZxid } as EventObject];

    case "ELECTED": {
      if (acceptedEpoch >= variant.disk.acceptedEpoch + NEW_EPOCHS) return [];
      const leaders =
        variant.kind === "observer" || currentEpoch === NO_EPOCH
          ? others.slice(0, 1)
          : [...others.slice(-1), variant.self];
      return leaders.map((leader) => electedEvent(leader, context, variant));
    }

    case "LEADER_LOST":
      return [{ type, reason: "reset" } as EventObject];
    case "LEADER_CONNECT_FAILED":
      // All connection attempts in the first following phase, one in later ones.
      return context.connectAttempts === 0 || acceptedEpoch === variant.disk.acceptedEpoch
        ? [{ type }]
        : [];
    case "LEADER_CONNECTED":
      return context.connectAttempts <= 1 ? [{ type }] : [];

    case "LEADERINFO":
      return [acceptedEpoch + 1, acceptedEpoch, acceptedEpoch - 1]
        .filter((epoch) => epoch >= 0)
        .map((epoch) => ({ type, epoch, checksWitnesses: false }) as EventObject);
    case "DIFF":
      return lastZxid === NO_ZXID ? [] : [{ type, zxid: lastZxid } as EventObject];
    case "TRUNC":
      return mayTruncate(context, variant)
        ? withRefusals({ type, zxid: truncationOf(context) } as EventObject, context, variant)
        : [];
    case "NEWLEADER":
      return [newEpoch, newEpoch + 1].map((epoch) => ({ type, epoch }) as EventObject);

    case "LEARNER_JOINED":
      return [
        ...needed.flatMap((id) => [0, acceptedEpoch + 1].map((epoch) => joined(id, true, epoch))),
        ...(observer === undefined ? [] : [joined(observer, false, 0)]),
      ];
    case "EPOCH_ACKED":
      return epochAcks(context, needed, observer);
    case "NEWLEADER_ACKED":
      return [
        ...needed.map((from) => ({ type, from, voter: true }) as EventObject),
        ...(observer === undefined ? [] : [{ type, from: observer, voter: false } as EventObject]),
      ];
    case "LEARNER_LEFT": {
      // The link broke before the learner introduced itself, or while the leader waits.
      const waits = acceptedEpoch < newEpoch && lacksWitnesses(context);
      return [-1, ...(waits ? context.joined : [])].map((from) => ({ type, from }));
    }

    case "MEMBERSHIP_CHANGED": {
      const quorum = { voters: [...variant.voters, ...variant.observers] };
      return variant.promotesObservers ? [{ type, quorum, kind: variant.kind } as EventObject] : [];
    }
    case "LISTEN_FAILED":
      return [{ type, message: "EADDRINUSE" } as EventObject];
    default:
      return [{ type }];
  }
}

/** A TRUNC or SNAP, and the same packet from leaders that have none of this server's txns. */
function withRefusals(event: EventObject, context: PeerContext, { disk }: PeerVariant) {
  // Only the first leader is tried, because later ones would repeat the same steps.
  const { lastZxid, acceptedEpoch } = context;
  const isFirstLeader = acceptedEpoch === disk.acceptedEpoch && lastZxid === lastZxidOf(disk);
  if (!isFirstLeader || lastZxid <= 0) return [event];

  const refused = [true, false].map((isLeaderEstablished) => ({
    ...event,
    comparison: { lastAcknowledged: lastZxid, lastCommon: 0, isLeaderEstablished },
  }));
  return [event, ...refused];
}

const joined = (from: ServerId, voter: boolean, acceptedEpoch: number): EventObject =>
  ({
    type: "LEARNER_JOINED",
    from,
    voter,
    acceptedEpoch,
    standing: acceptedEpoch > 0 ? "member" : "empty",
  }) as EventObject;

/** ACKEPOCHs of learners whose history equals the leader's, is older, or is more recent. */
function epochAcks(
  { currentEpoch, lastZxid, newEpoch }: PeerContext,
  voters: readonly ServerId[],
  observer: ServerId | undefined,
): EventObject[] {
  const ack = (from: ServerId, isVoter: boolean, epoch: number, zxid: number): EventObject =>
    ({
      type: "EPOCH_ACKED",
      from,
      voter: isVoter,
      currentEpoch: epoch,
      lastZxid: zxid,
    }) as EventObject;

  const acks: EventObject[] = [];
  for (const voter of voters) {
    acks.push(ack(voter, true, currentEpoch, lastZxid));
    acks.push(ack(voter, true, -1, lastZxid));
    acks.push(ack(voter, true, currentEpoch, NO_ZXID));
    acks.push(ack(voter, true, currentEpoch, lastZxid + 1));
    acks.push(ack(voter, true, currentEpoch + 1, 0));
  }
  if (observer !== undefined) {
    acks.push(ack(observer, false, currentEpoch, lastZxid));
    acks.push(ack(observer, false, currentEpoch + 1, lastZxid + 1));
  }

  // A server that has promised an epoch was not in a later one; the leader refuses a learner that
  // claims this.
  return acks.filter((event) => (event as unknown as PeerContext).currentEpoch <= newEpoch);
}

/** Whether the log ends in the txns that the disk began with, and has more than one of them. */
const mayTruncate = ({ lastZxid }: PeerContext, { disk }: PeerVariant): boolean =>
  counterOf(lastZxid) > 1 && lastZxid <= lastZxidOf(disk) && epochOf(lastZxid) === 1;

/** For a leader that lacks this server's last txn. */
const truncationOf = ({ lastZxid }: PeerContext): Zxid => (lastZxid - 1) as Zxid;

/** For a leader whose history cannot be reached from this server's log. */
const snapshotOf = ({ lastZxid }: PeerContext): Zxid => Math.max(lastZxid, makeZxid(1, 9)) as Zxid;
